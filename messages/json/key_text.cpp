#include "messages/json/key_text.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <system_error>
#include <utility>

#include "core/base/text/utf8.hpp"
#include "messages/json/bytes.hpp"
#include "messages/json/escapes.hpp"

namespace kahuna::json {

namespace {

// ASCII characters that JSON does not escape.
constexpr auto plain_bytes = [] {
  std::array<bool, 256> table{};
  for (std::size_t c = 0x20; c < 0x7F; ++c) table[c] = c != '"' && c != '\\';
  return table;
}();

bool is_plain(std::string_view text) {
  return std::all_of(text.begin(), text.end(), [](char c) { return plain_bytes[static_cast<unsigned char>(c)]; });
}

// As put_bytes() does.
void append_bytes(std::string& out, std::string_view name, std::string_view bytes) {
  out += '"';
  out += name;
  if (is_plain(bytes)) {
    out += "\":\"";
    out += bytes;
  } else if (is_utf8(bytes)) {
    out += "\":\"";
    append_escaped(out, bytes);
  } else {
    out += "_base64\":\"";
    out += to_base64(bytes);
  }
  out += '"';
}

template <class Number>
void append_number(std::string& out, Number number) {
  std::array<char, 24> digits{};
  auto* end = std::to_chars(digits.data(), digits.data() + digits.size(), number).ptr;
  out.append(digits.data(), end);
}

class key_reader {
 public:
  explicit key_reader(std::string_view text) : rest_(text) {}

  bool skip(std::string_view expected) {
    if (!rest_.starts_with(expected)) return false;
    rest_.remove_prefix(expected.size());
    return true;
  }

  template <class Number>
  bool take_number(Number& number) {
    const auto [end, code] = std::from_chars(rest_.data(), rest_.data() + rest_.size(), number);
    rest_.remove_prefix(static_cast<std::size_t>(end - rest_.data()));
    return code == std::errc();
  }

  // Reads a field after its first quote.
  bool take_bytes(std::string_view name, std::string& bytes) {
    if (!skip(name)) return false;
    if (skip("\":\"")) return take_text(bytes);
    std::string encoded;
    if (!skip("_base64\":\"") || !take_text(encoded)) return false;
    auto decoded = from_base64(encoded);
    if (decoded) bytes = std::move(*decoded);
    return decoded.has_value();
  }

  bool is_at_end() const { return rest_.empty(); }

 private:
  // Reads up to the closing quote.
  bool take_text(std::string& text) {
    for (auto quote = rest_.find('"'); quote != std::string_view::npos;) {
      const auto before = rest_.substr(0, quote);
      const auto slash = before.find('\\');
      text.append(before.substr(0, slash));
      if (slash == std::string_view::npos) {
        rest_.remove_prefix(quote + 1);
        return true;
      }
      const auto left = rest_.size();
      rest_.remove_prefix(slash + 1);
      if (!take_escape(text)) return false;
      const auto taken = left - rest_.size();
      quote = taken > quote ? rest_.find('"') : quote - taken;
    }
    return false;
  }

  // Reads the escapes that append_escaped() writes. The general reader knows all others.
  bool take_escape(std::string& text) {
    if (rest_.empty()) return false;
    if (const auto known = escape_letters.find(rest_.front()); known != std::string_view::npos) {
      text += named_characters[known];
      rest_.remove_prefix(1);
      return true;
    }
    unsigned code = 0;
    if (!skip("u00") || rest_.size() < 2) return false;
    const auto [end, failure] = std::from_chars(rest_.data(), rest_.data() + 2, code, 16);
    if (failure != std::errc() || end != rest_.data() + 2 || (code >= 0x20 && code < 0x7F) || code > 0x9F) return false;
    if (code > 0x7F) text += '\xc2';
    text += static_cast<char>(code);
    rest_.remove_prefix(2);
    return true;
  }

  std::string_view rest_;
};

}  // namespace

void append_key(std::string& out, const kv::listed_key& key) {
  out += '{';
  append_bytes(out, "key", key.key);
  out += ',';
  append_bytes(out, "value", key.value.view());
  out += ",\"revision\":";
  append_number(out, key.revision);
  if (key.expires_at_ms != 0) {
    out += ",\"expires\":";
    append_number(out, key.expires_at_ms);
  }
  out += ",\"modified\":\"";
  append_number(out, key.modified.value);
  out += '"';
  if (key.is_of_session) out += ",\"session\":true";
  out += '}';
}

std::optional<kv::listed_key> read_key(std::string_view text) {
  key_reader in(text);
  kv::listed_key key;
  std::string value;
  if (!in.skip("{\"") || !in.take_bytes("key", key.key) || !in.skip(",\"") || !in.take_bytes("value", value) ||
      !in.skip(",\"revision\":") || !in.take_number(key.revision))
    return std::nullopt;
  if (in.skip(",\"expires\":") && !in.take_number(key.expires_at_ms)) return std::nullopt;
  if (!in.skip(",\"modified\":\"") || !in.take_number(key.modified.value) || !in.skip("\"")) return std::nullopt;
  key.is_of_session = in.skip(",\"session\":true");
  if (!in.skip("}") || !in.is_at_end()) return std::nullopt;
  key.value = shared_bytes(std::move(value));
  return key;
}

}  // namespace kahuna::json
