// A request as JSON, one per line, for programs. It needs no quotes of this language, and a word never becomes two.
//
//   {"id":7,"command":["set","notes/7","two\nlines"]}
//
// 1. `command` has the words of the command line, each as a string or a number, or {"base64":"//4="} for bytes that are not
// UTF-8.
// 2. `id` is a string or a 64-bit integer. It is the answer's first field; without it the answer has none.
// 3. An invalid request is answered with its id, if that can be read.
// 4. `password` is a string, only for `user add NAME with password` and `user password NAME`.
// 5. Reading ends at the first mistake, however deep or long the rest is, and keeps nothing of the rest.
//
// Pure.
#pragma once

#include <cstddef>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "messages/json/bytes.hpp"

namespace kahuna::shell {

struct json_request {
  json::value id = nullptr;  // null: none
  std::vector<std::string> words{};
  std::optional<std::string> password{};
};

struct malformed_request {
  json::value id = nullptr;
  std::string message{};
};

// Whether the line is a JSON request: it begins with a brace, unlike commands.
bool is_json_request(std::string_view line);

std::expected<json_request, malformed_request> read_json_request(std::string_view line);

}  // namespace kahuna::shell
