// Typed access to the fields of a caller's JSON object. Keeps the first mistake, with its field's name. Pure.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/errc.hpp"
#include "messages/json/elements.hpp"

namespace kahuna::ports::common {

class json_fields {
 public:
  // `what` names the object in messages. The text must outlive this.
  json_fields(std::string_view text, std::string what);

  bool has(std::string_view name) const;
  // A missing field gives nothing, an empty text, 0 or false.
  std::string text(const std::string& name);
  std::optional<std::string> bytes(const std::string& name);  // also reads NAME_base64
  std::optional<std::int64_t> number(const std::string& name);
  std::int64_t time_ms(const std::string& name);  // "30s", or a number of ms
  bool flag(const std::string& name);
  std::vector<std::string_view> items(const std::string& name);  // as written
  std::vector<json::element> members(const std::string& name);   // of an object

  // Refuses other fields: a misspelt condition must not be ignored.
  void allow(std::initializer_list<std::string_view> names);
  void wrong(std::string message);
  const std::optional<error>& failure() const { return failure_; }

 private:
  json::element_list fields_;
  std::string what_;
  std::optional<error> failure_;
};

}  // namespace kahuna::ports::common
