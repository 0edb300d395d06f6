#include "core/redis/storage.hpp"

#include <algorithm>

#include "core/redis/words.hpp"

namespace kahuna::redis {

namespace {

// These are on disk: never change them.
constexpr std::string_view any_marker = "\xffKAHUNA";
constexpr std::string_view hash_marker = "\xffKAHUNA\x01";
constexpr std::string_view string_marker = "\xffKAHUNA\x02";
// Version 0.2 stores every name without NUL as it is, so no short escape is free. These digits were drawn at random afterwards.
constexpr std::string_view escape_marker = "\xffKAHUNA1beee1011ecc13dd";

// Returns where the escaped part of a name begins; npos: it has none.
std::size_t escaped_from(std::string_view name) { return std::min(name.find('\0'), name.find(escape_marker)); }

}  // namespace

void put_counted(std::string& text, std::string_view bytes) {
  text.append(std::to_string(bytes.size())).append(":").append(bytes);
}

std::optional<std::string_view> take_counted(std::string_view& text) {
  const auto colon = text.find(':');
  const auto size = colon != std::string_view::npos ? integer_in(text.substr(0, colon)) : std::nullopt;
  if (!size || static_cast<std::size_t>(*size) >= text.size() - colon) return std::nullopt;
  const auto bytes = text.substr(colon + 1, static_cast<std::size_t>(*size));
  text.remove_prefix(colon + 1 + bytes.size());
  return bytes;
}

std::string stored_key(std::uint8_t database, std::string_view name) {
  auto key = "redis" + std::to_string(database) + ':';
  const auto from = escaped_from(name);
  key += name.substr(0, from);
  if (from == std::string_view::npos) return key;
  key += escape_marker;
  for (const char& c : name.substr(from)) key += c == '\0' ? "%00" : c == '%' ? "%25" : std::string_view(&c, 1);
  return key;
}

std::string name_of_key(std::string_view stored) {
  const auto from = stored.find(escape_marker);
  std::string name(stored.substr(0, from));
  if (from == std::string_view::npos) return name;
  for (auto rest = stored.substr(from + escape_marker.size()); !rest.empty();) {
    const bool is_nul = rest.starts_with("%00");
    name += is_nul ? '\0' : rest[0];
    rest.remove_prefix(is_nul || rest.starts_with("%25") ? 3 : 1);
  }
  return name;
}

bool is_hash(const shared_bytes& stored) { return stored.view().starts_with(hash_marker); }

shared_bytes stored_string(const shared_bytes& text) {
  return text.view().starts_with(any_marker) ? shared_bytes(std::string(string_marker) + text.str()) : text;
}

shared_bytes string_in(const shared_bytes& stored) {
  return stored.view().starts_with(string_marker) ? stored.share(stored.view().substr(string_marker.size())) : stored;
}

shared_bytes stored_hash(const hash_fields& fields) {
  std::string stored(hash_marker);
  for (const auto& [name, value] : fields)
    for (const auto bytes : {name, value}) put_counted(stored, bytes);
  return shared_bytes::copy_of(stored);
}

std::size_t field_bytes(std::string_view name, const std::optional<shared_bytes>& value) {
  const auto counted = [](std::size_t size) { return std::to_string(size).size() + 1 + size; };
  return value ? counted(name.size()) + counted(value->size()) : 0;
}

std::optional<hash_fields> hash_in(const shared_bytes& stored) {
  hash_fields fields;
  for (auto text = stored.view().substr(hash_marker.size()); !text.empty();) {
    const auto name = take_counted(text);
    const auto value = take_counted(text);
    if (!name || !value || fields.size() == hash_fields_max || (!fields.empty() && fields.back().first >= *name))
      return std::nullopt;
    fields.emplace_back(*name, *value);
  }
  return fields;
}

}  // namespace kahuna::redis
