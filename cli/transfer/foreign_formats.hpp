// Explains why a line is not a key of a file of JSON lines, and what to do. Pure.
//
// No advice here passes the data through another program. jq 1.6, for example, rounds long numbers.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "messages/json/elements.hpp"

namespace kahuna::cli {

struct line_mistake {
  std::size_t column = 0;  // in characters, from 1; 0: the whole line
  std::string message{};
};

inline constexpr std::string_view whole_value_advice = "to store the whole file as one value: kahuna-cli set KEY - < FILE";
inline constexpr std::string_view exact_needs_export =
    "exact needs a file of kahuna-cli export, because no other format shows that it is complete; import the file without "
    "exact, which deletes nothing";

// For a line that is not UTF-8 text. The message is empty if the line is. Only a file's first line can show its compression.
line_mistake why_no_text(std::string_view line, bool is_first);

// For a line that is not a JSON object; `wrong` is the parser's error.
line_mistake why_no_object(std::string_view line, const json::flaw& wrong);

line_mistake why_no_array();

// Whether this is a key in etcd's output, which is in base64.
bool is_of_etcd(const json::element_list& object);

// Whether this is a key in Consul's export, with a value that is valid base64 or null.
bool is_of_consul(const json::element_list& object);
line_mistake why_no_consul_line();

// For an object without the fields of a key, or with those of another program.
line_mistake why_no_key(const json::element_list& object);

}  // namespace kahuna::cli
