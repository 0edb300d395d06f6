// Keys as JSON lines, for `export` and `import`:
//
//   {"key":"services/auth/i1","value":"10.0.0.7:8080","revision":3,"expires":1763860000123,"modified":"115596328968060933"}
//
// The fields are those of a list's items (output.hpp). Only `key` and `value` are required, so other programs can write such
// lines. A value that is not a string is kept as written. A key of a session ends with "session":true. The last line of a whole
// export ends with "export":{"prefix":"services/","keys":1204}. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "cli/transfer/foreign_formats.hpp"
#include "core/api/operation.hpp"

namespace kahuna::cli {

// Enough for a key, and a value of 16 MiB in which every byte is escaped.
inline constexpr std::size_t key_line_bytes_max = 100 << 20;

// Marks a whole export: the file has this many lines, all keys with the prefix at that moment.
struct export_mark {
  std::string prefix{};
  std::uint64_t keys = 0;

  friend bool operator==(const export_mark&, const export_mark&) = default;
};

struct key_line {
  std::string key{};
  std::string value{};
  std::uint64_t expires_at_ms = 0;     // Unix time; 0 = never
  bool is_null = false;                // the value is JSON's null, and so the text "null"
  bool is_of_session = false;          // its program sets it again
  std::vector<std::string> unknown{};  // ignored fields that keys do not have
  std::optional<export_mark> mark{};
};

// Ends with a newline.
std::string write_key_line(const kv::listed_key& item, const std::optional<export_mark>& mark = std::nullopt);

// Returns nothing for a blank line, and a mistake with advice for a line that is not a key. An expiry under another name, such
// as `ttl`, is a mistake, since the key would never expire, unless `left_out` has that name.
std::expected<std::optional<key_line>, line_mistake> read_key_line(std::string_view line,
                                                                   const std::set<std::string>& left_out = {});

inline constexpr std::string_view no_expiry_in_etcd =
    "keys of etcd's clients expire only with leases; to import this one without expiry, add: without expires";

std::string unknown_field_remark(std::string_view name);
inline constexpr std::string_view null_remark =
    "\"value\" is null, and stored as the text null; if there is no value, leave out the line, or write \"\"";

}  // namespace kahuna::cli
