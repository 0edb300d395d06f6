// The commands that exist only as arguments of kahuna-cli, such as import and backup, as `help` describes them. Other files
// parse them. Pure.
#pragma once

#include <string_view>
#include <vector>

#include "client/shell/language/command_table.hpp"

namespace kahuna::shell {

struct program_row {
  command_row row;           // has only the parts that help shows
  std::string_view after{};  // what follows the options: " -- COMMAND"
};

const std::vector<program_row>& program_rows();

}  // namespace kahuna::shell
