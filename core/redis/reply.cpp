#include "core/redis/reply.hpp"

#include <iterator>

namespace kahuna::redis {

reply ok() { return status(shared_bytes::copy_of("OK")); }

void put_head(std::string& out, char mark, std::int64_t number) {
  out += mark;
  out += std::to_string(number);
  out += "\r\n";
}

void put_bulk(std::string& out, std::string_view text) {
  put_head(out, '$', std::ssize(text));
  out.reserve(out.size() + text.size() + 2);
  out += text;
  out += "\r\n";
}

void put(std::string& out, const reply& what, bool is_resp3) {
  switch (what.kind) {
    case reply_kind::null:
      out += is_resp3 ? "_\r\n" : "$-1\r\n";
      return;
    case reply_kind::status:
    case reply_kind::error:
      out += what.kind == reply_kind::status ? '+' : '-';
      // The text may quote the caller, and a line break would begin another reply.
      for (const char c : what.text.view()) out += c == '\r' || c == '\n' ? ' ' : c;
      out += "\r\n";
      return;
    case reply_kind::integer:
      return put_head(out, ':', what.number);
    case reply_kind::bulk:
      return put_bulk(out, what.text.view());
    case reply_kind::array:
    case reply_kind::map:
      const bool has_pairs = is_resp3 && what.kind == reply_kind::map;
      put_head(out, has_pairs ? '%' : '*', std::ssize(what.items) / (has_pairs ? 2 : 1));
      for (const auto& item : what.items) put(out, item, is_resp3);
  }
}

std::string encode(const reply& what, bool is_resp3) {
  std::string out;
  put(out, what, is_resp3);
  return out;
}

std::size_t bytes_of(const reply& what) {
  auto bytes = 3 + what.text.size();
  for (const auto& item : what.items) bytes += bytes_of(item);
  return bytes;
}

}  // namespace kahuna::redis
