// Makes the credentials for an order that adds a user or changes a login.
#pragma once

#include <string>
#include <string_view>

#include "client/shell/language/access_language.hpp"
#include "core/access/access_record.hpp"
#include "core/base/errc.hpp"

namespace kahuna::shell {

struct made_login {
  access::verifier checked_by;
  std::string secret{};  // drawn, and shown once; "": a password, which the user knows
};

// Draws a secret if the order needs one; else uses the password, which takes about 0.3 s. Error: the password is too short.
result<made_login> login_for(const access_order& order, std::string_view password);

// Adds only the verifier, so nodes never receive the password or secret. Requires an order that needs a login.
void put_login(access_order& order, const made_login& made);

}  // namespace kahuna::shell
