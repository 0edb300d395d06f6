// Keys in a std::map, on which the model and the machine run scripts, and a way to compare their answers.
#pragma once

#include <charconv>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/api/script_operation.hpp"

namespace kahuna::testing {

struct stored_key {
  std::optional<std::string> value{};       // nullopt: absent
  std::int64_t revision = kv::no_revision;  // it outlives the value
  bool expires = false;

  friend bool operator==(const stored_key&, const stored_key&) = default;
};

// It has no history, and no key expires while it is used. Keys that were never set have no entry.
using script_store = std::map<std::pair<kv::durability, std::string>, stored_key>;

// "14", "2.0", "['x', null]", "found '10' (a r0)", "set null (a r1 written)", "rolled back 1", "thrown at line 2: no", "failed
// at line 2". It leaves out times, columns and the messages of errors.
inline std::string summary_of(const kv::script_response& response) {
  using enum kv::script_outcome;
  std::string text = response.outcome == committed ? "" : std::string(to_string(response.outcome)) + ' ';
  if (response.outcome != committed && response.outcome != rolled_back)
    return text + "at line " + std::to_string(response.line) + (response.outcome == thrown ? ": " + response.message : "");
  if (response.status != kv::script_status::value) text += std::string(to_string(response.status)) + ' ';
  std::vector<std::int64_t> missing;  // elements, for each open array
  for (const auto& value : response.result) {
    if (!missing.empty()) --missing.back();
    char digits[32];
    switch (value.type) {
      case kv::script_type::null:
        text += "null";
        break;
      case kv::script_type::boolean:
        text += value.number != 0 ? "true" : "false";
        break;
      case kv::script_type::integer:
        text += std::to_string(value.number);
        break;
      case kv::script_type::floating: {
        const std::string number(digits, std::to_chars(digits, digits + sizeof digits, value.floating()).ptr);
        text += number + (number.find_first_of(".e") == std::string::npos ? ".0" : "");
        break;
      }
      case kv::script_type::string:
        text += '\'' + value.text.str() + '\'';
        break;
      case kv::script_type::array:
        text += '[';
        missing.push_back(value.number);
    }
    if (!value.key.empty())
      text += " (" + value.key + " r" + std::to_string(value.revision) + (value.is_written ? " written)" : ")");
    for (; !missing.empty() && missing.back() == 0; missing.pop_back()) text += ']';
    if (!missing.empty() && (value.type != kv::script_type::array || value.number == 0)) text += ", ";
  }
  return text;
}

}  // namespace kahuna::testing
