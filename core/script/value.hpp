// The values of a running script. They are immutable, so a copy shares its string or its elements and takes constant time.
//
// An array has at most script_array_elements_max elements, counting those of the arrays within it, and is at most
// script_nesting_max deep. That bounds every walk through it, and the recursion of its destructor.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/api/key_operation.hpp"
#include "core/api/script_operation.hpp"
#include "core/script/meter.hpp"

namespace kahuna::script {

using kv::script_type;

// The key that a value was read from, or that a write has answered for.
struct origin {
  kv::listed_key item;
  bool is_written = false;  // by this script, before the value was taken
  bool is_of_exists = false;
};

class value {
 public:
  value() = default;
  static value boolean(bool truth) { return {script_type::boolean, truth ? 1 : 0}; }
  static value integer(std::int64_t number) { return {script_type::integer, number}; }
  // Fails unless the number is finite.
  static value floating(double number);
  // A string whose bytes outlive the value.
  static value literal(std::string_view text);
  // A copy of `text`.
  static value string(meter& counted, std::string_view text);
  // Null, whether the key of `from` is present, or the string that it holds.
  static value of_key(meter& counted, script_type type, origin from);

  script_type type() const { return type_; }
  bool is(script_type type) const { return type_ == type; }

  // Each requires its type.
  bool as_boolean() const { return integer_ != 0; }
  std::int64_t as_integer() const { return integer_; }
  double as_floating() const { return floating_; }
  std::string_view as_string() const { return {bytes_, size_}; }
  std::span<const value> as_array() const;

  // A string that shares the bytes of this one. `part` lies within as_string().
  value substring(std::string_view part) const;
  // nullptr if the value was computed.
  const origin* source() const;
  // 1, and for an array the number of all values within it.
  std::size_t weight() const { return is(script_type::array) ? 1 + std::size_t{size_} : 1; }

 private:
  friend class string_builder;
  friend class array_builder;

  value(script_type type, std::int64_t number) : type_(type), integer_(number) {}

  script_type type_ = script_type::null;
  bool has_origin_ = false;
  std::uint16_t depth_ = 0;  // of an array: 1 if it contains no array
  std::uint32_t size_ = 0;   // of a string: its bytes; of an array: all values within it
  union {
    std::int64_t integer_ = 0;
    double floating_;
    const char* bytes_;
  };
  std::shared_ptr<const void> owner_;
};

// A part of a value on the heap, and the claim for its memory.
template <class Content>
struct counted_part {
  // What the allocator and the reference counts add, roughly.
  static constexpr std::size_t overhead_bytes = 48;

  explicit counted_part(meter& counted, std::size_t more_bytes = 0)
      : memory(counted, sizeof(*this) + overhead_bytes + more_bytes) {}

  claim memory;
  Content content{};
};

// The builders count memory. Their callers count the steps.
class string_builder {
 public:
  string_builder(meter& counted, std::size_t capacity);

  // Returns the copy, which the caller may change until the next call.
  std::span<char> append(std::string_view text);
  std::size_t size() const { return part_->content.size(); }
  value finish();

 private:
  std::shared_ptr<counted_part<std::string>> part_;
};

class array_builder {
 public:
  array_builder(meter& counted, std::uint64_t capacity);

  void append(value element);
  value finish();

 private:
  std::shared_ptr<counted_part<std::vector<value>>> part_;
  std::size_t weight_ = 0;
  std::uint16_t depth_ = 1;
};

// Visits a value and all values within it, each array before its elements, without recursion. The value must outlive it.
class value_walk {
 public:
  explicit value_walk(const value& root) : rest_(&root, 1) {}

  // nullptr at the end of each array, and at the end of the walk.
  const value* next();
  bool has_ended() const { return rest_.empty() && outer_.empty(); }

 private:
  std::span<const value> rest_;
  std::vector<std::span<const value>> outer_;
};

}  // namespace kahuna::script
