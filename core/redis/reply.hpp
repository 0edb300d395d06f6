// The reply to a command, and its encoding in RESP2 and RESP3.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/shared_bytes.hpp"

namespace kahuna::redis {

enum class reply_kind : std::uint8_t { null, status, error, integer, bulk, array, map };

struct reply {
  reply_kind kind = reply_kind::null;
  std::int64_t number = 0;
  shared_bytes text{};
  std::vector<reply> items{};  // a map has names and values in turns
};

inline reply status(shared_bytes text) { return {reply_kind::status, 0, std::move(text)}; }
// The text begins with a code, such as ERR.
inline reply failure(std::string text) { return {reply_kind::error, 0, std::move(text)}; }
inline reply integer(std::int64_t number) { return {reply_kind::integer, number}; }
inline reply bulk(shared_bytes text) { return {reply_kind::bulk, 0, std::move(text)}; }
reply ok();

// Appends a line such as "*3\r\n".
void put_head(std::string& out, char mark, std::int64_t number);
void put_bulk(std::string& out, std::string_view text);
void put(std::string& out, const reply& what, bool is_resp3);
std::string encode(const reply& what, bool is_resp3);

// Counts its texts, which may share their memory, and the least that frames them.
std::size_t bytes_of(const reply& what);

}  // namespace kahuna::redis
