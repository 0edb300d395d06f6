#include "core/redis/storage.hpp"

#include "core/redis/words.hpp"

namespace kahuna::redis {

namespace {

// These are on disk: never change them.
constexpr std::string_view any_marker = "\xffKAHUNA";
constexpr std::string_view hash_marker = "\xffKAHUNA\x01";
constexpr std::string_view string_marker = "\xffKAHUNA\x02";

// Removes "LENGTH:BYTES" from the text.
std::optional<std::string_view> take_counted(std::string_view& text) {
  const auto colon = text.find(':');
  const auto size = colon != std::string_view::npos ? integer_in(text.substr(0, colon)) : std::nullopt;
  if (!size || static_cast<std::size_t>(*size) >= text.size() - colon) return std::nullopt;
  const auto bytes = text.substr(colon + 1, static_cast<std::size_t>(*size));
  text.remove_prefix(colon + 1 + bytes.size());
  return bytes;
}

}  // namespace

std::string stored_key(std::uint8_t database, std::string_view name) {
  auto key = "redis" + std::to_string(database) + ':';
  key += name;
  return key;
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
    for (const auto bytes : {name, value}) stored.append(std::to_string(bytes.size())).append(":").append(bytes);
  return shared_bytes::copy_of(stored);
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
