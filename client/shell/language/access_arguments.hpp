// Parses the arguments of commands about users and roles (access_language.hpp). Pure.
#pragma once

#include <string>
#include <string_view>

#include "client/shell/language/access_language.hpp"
#include "client/shell/language/argument_reader.hpp"

namespace kahuna::shell {

// `what`: "the name of a user".
bool take_access_name(argument_reader& in, std::string_view what, std::string& name);

// Takes everything after `grant` or `revoke`; the order's empty access::give_rights or access::take_rights shows which.
bool take_rights(argument_reader& in, access_order& order);

// Takes "off", or a rate of requests, one of bytes, or both: 500/s 5MiB/s.
bool take_rates(argument_reader& in, access::rate_limits& limits);

// Replaces the commas between the rights of `grant` and `revoke` by blanks, which keeps all columns.
std::string without_commas(std::string_view line);

}  // namespace kahuna::shell
