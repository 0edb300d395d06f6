// A script and its answer (docs/reference/scripts.md). A script is the only step of its transaction
// (transaction_operation.hpp).
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/api/key_operation.hpp"
#include "core/base/fields.hpp"

namespace kahuna::kv {

inline constexpr std::size_t script_text_bytes_max = 64 << 10;
inline constexpr std::size_t script_nesting_max = 256;
inline constexpr std::size_t script_parameters_max = 256;
inline constexpr std::size_t script_names_max = 256;  // of keys and buckets
inline constexpr std::uint64_t script_steps_max = 1'000'000;
inline constexpr std::size_t script_memory_bytes_max = 16 << 20;
inline constexpr std::size_t script_array_elements_max = 100'000;
inline constexpr std::size_t script_result_bytes_max = 1 << 20;  // counted by bytes_of()

struct script_parameter {
  std::string name{};  // without the @
  shared_bytes value{};

  KAHUNA_FIELDS(script_parameter, name, value)
};

struct script_step {
  shared_bytes text{};
  std::vector<script_parameter> parameters{};
  bool is_of_original = false;  // it came by the original's protocol, so misleading forms are run

  friend bool operator==(const script_step&, const script_step&) = default;

  // Digests use class version 1, and must be the same in all releases.
  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive & text & parameters;
    if (class_version >= 2) archive & is_of_original;
  }
};

// SET with KEEPTTL: the key keeps its expiry and its session. It is evaluated where the script runs, and is never sent.
struct set_keeping_lifetime : set_request {};

// The numbers of these three enumerations are on the wire: never change or reuse one.
enum class script_type : std::uint8_t { null = 0, boolean = 1, integer = 2, floating = 3, string = 4, array = 5 };

enum class script_outcome : std::uint8_t {
  committed = 0,
  rolled_back = 1,  // by ROLLBACK, or by leaving BEGIN without COMMIT
  thrown = 2,
  failed = 3,   // by an error while it ran, or by exceeding a bound
  invalid = 4,  // it was not run: its text is wrong, or a parameter is missing
};

// What the result is: a value that was computed, or the answer of the statement that produced it.
enum class script_status : std::uint8_t {
  value = 0,
  found = 1,
  not_found = 2,
  exists = 3,
  set = 4,
  not_set = 5,
  deleted = 6,
  extended = 7,
};

constexpr std::uint64_t enum_minimum(script_type) { return 0; }
constexpr std::uint64_t enum_maximum(script_type) { return static_cast<std::uint64_t>(script_type::array); }
constexpr std::uint64_t enum_minimum(script_outcome) { return 0; }
constexpr std::uint64_t enum_maximum(script_outcome) { return static_cast<std::uint64_t>(script_outcome::invalid); }
constexpr std::uint64_t enum_minimum(script_status) { return 0; }
constexpr std::uint64_t enum_maximum(script_status) { return static_cast<std::uint64_t>(script_status::extended); }

// One value of a result. An array is followed by its elements, so nothing recurses when a result is decoded or destroyed.
struct script_value {
  script_type type = script_type::null;
  std::int64_t number = 0;  // of a boolean: 0 or 1; of a float: its bits; of an array: how many elements it has
  shared_bytes text{};

  // Of a value that was read, or of the answer to a write. The key of a computed value is empty.
  std::string key{};
  std::int64_t revision = no_revision;
  std::uint64_t expires_at_ms = 0;
  timestamp modified{};     // if the script has written the key: the commit timestamp, or 0 if it has not committed
  bool is_written = false;  // by this script, before the value was taken

  double floating() const { return std::bit_cast<double>(number); }

  KAHUNA_FIELDS(script_value, type, number, text, key, revision, expires_at_ms, modified, is_written)
};

inline std::size_t bytes_of(const script_value& value) { return 8 + value.key.size() + value.text.size(); }

// Answers before format level 10, which receipts keep, may have these.
struct script_remark {
  std::string message{};
  std::uint32_t line = 0;
  std::uint32_t column = 0;

  KAHUNA_FIELDS(script_remark, message, line, column)
};

struct script_response {
  bool is_done() const { return outcome == script_outcome::committed; }

  script_outcome outcome = script_outcome::committed;
  timestamp modified{};  // committed: the commit timestamp

  // Of a script that has committed or rolled back: the result is result.front(). An array's elements follow it in order, each
  // with its own elements.
  script_status status = script_status::value;
  std::vector<script_value> result{};
  // This answers a repeated request, and the first answer was too long to be kept: `result` is empty.
  bool is_result_omitted = false;

  // Of a script that has thrown, has failed or is invalid. The place counts from 1; the column counts bytes.
  std::string message{};
  std::uint32_t line = 0;
  std::uint32_t column = 0;

  friend bool operator==(const script_response&, const script_response&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive & outcome & modified & status & result & is_result_omitted & message & line & column;
    std::vector<script_remark> ignored;
    if (class_version >= 1) archive & ignored;
  }
};

// The words for people and for JSON.
constexpr std::string_view to_string(script_outcome outcome) {
  constexpr std::string_view words[] = {"committed", "rolled back", "thrown", "failed", "invalid"};
  return words[static_cast<std::size_t>(outcome)];
}

constexpr std::string_view to_string(script_status status) {
  constexpr std::string_view words[] = {"value", "found", "not found", "exists", "set", "not set", "deleted", "extended"};
  return words[static_cast<std::size_t>(status)];
}

}  // namespace kahuna::kv
