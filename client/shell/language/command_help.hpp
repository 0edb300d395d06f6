// The texts of `help`, from the command table and the topics. Pure.
#pragma once

#include <string>
#include <string_view>

namespace kahuna::shell {

// One line per command, by groups.
std::string help_overview();

// Describes all commands whose name is `topic` or begins with it, in any case, and then the topic of that name; empty: there
// is neither.
std::string help_on(std::string_view topic);

}  // namespace kahuna::shell
