// Reads one level of JSON from outside: an object's fields or an array's items, each with its original text.
//
// So numbers keep all their digits, and objects the order of their fields. Deeper levels are not stored, so that no text
// exhausts memory or stack; another call reads an item that is an object or array. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "messages/json/reader.hpp"

namespace kahuna::json {

inline constexpr std::size_t elements_max = 100'000;  // of the outermost object or array

struct element {
  std::string name{};                 // of a field; empty in an array
  std::string_view raw{};             // the value's original text
  std::optional<std::string> text{};  // for a string: its value without quotes and escapes
};

struct element_list {
  bool is_object = false;
  std::vector<element> items{};  // in their order

  // Returns the last field with this name, or nullptr.
  const element* find(std::string_view name) const;

  // Returns a field's bytes as messages/json/bytes.hpp writes them: base64 under NAME_base64, else text under NAME. Other
  // values, such as numbers and objects, give their original text. nullopt: no such field, or invalid base64.
  std::optional<std::string> bytes_of(const std::string& name) const;
};

// The text must outlive `raw`.
std::variant<element_list, flaw> read_elements(std::string_view text);

// Returns a byte's column as editors count it: in characters, from 1. Bytes of invalid UTF-8 count one each.
std::size_t column_of(std::string_view text, std::size_t at);

}  // namespace kahuna::json
