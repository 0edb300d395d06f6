#include "cli/transfer/redis/redis_keys.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

#include "cli/progress.hpp"
#include "core/redis/commands.hpp"
#include "core/redis/storage.hpp"
#include "persistence/backup/backup_file.hpp"

namespace kahuna::cli {

namespace {

// A text has a frame in a reply, and a number in a hash takes more bytes there than in Redis's memory.
constexpr std::uint64_t text_frame_bytes = 32;
// Redis's memory holds a hash in less than twice its bytes, and this much for each field and for the key.
constexpr std::uint64_t field_memory_bytes = 256, key_memory_bytes = 16 << 10;
constexpr std::uint64_t assumed_field_name_bytes = 256, unknown_hash_bytes = 64 << 10;

constexpr const char* value_too_large = "it is larger than the nodes' --max-value-size allows";

std::string why_too_many_fields(std::uint64_t fields) {
  if (fields <= redis::hash_fields_max) return {};
  return "it has " + with_commas(fields) + " fields, and a hash may have " + with_commas(redis::hash_fields_max);
}

std::string why_value_too_large(std::uint64_t bytes, const kv::limits& bounds) {
  if (bytes <= bounds.value_bytes_max) return {};
  return "it has " + with_commas(bytes) + " bytes, and the nodes' --max-value-size allows " +
         with_commas(bounds.value_bytes_max);
}

std::string why_name_unsupported(const redis::reply& name, std::uint8_t into) {
  if (name.number != 0)
    return "key has " + std::to_string(redis::stored_key(into, "").size() + name.number) + " bytes; at most " +
           std::to_string(kv::key_bytes_max) + " are allowed";
  const auto wrong = redis::check_key(into, name.text.view());
  return wrong ? std::string(wrong->text.view().substr(std::string_view("ERR ").size())) : "";
}

void find_key_types(redis_connection& server, std::span<scanned_key> keys) {
  for (const auto& key : keys)
    if (key.is_wanted()) server.put({"TYPE", key.entry.name});
  for (auto& key : keys) {
    if (!key.is_wanted()) continue;
    const auto type = server.next().text.str();
    key.is_hash = type == "hash";
    key.is_gone = type == "none";
    if (!key.is_hash && type != "string")
      key.entry.obstacle = "its type is " + backup::printable(type) + ", and Kahuna has only strings and hashes";
  }
}

void find_key_lengths(redis_connection& server, std::span<scanned_key> keys, const kv::limits& bounds) {
  for (const auto& key : keys)
    if (key.is_wanted()) server.put({key.is_hash ? "HLEN" : "STRLEN", key.entry.name});
  for (auto& key : keys) {
    if (!key.is_wanted()) continue;
    const auto length = static_cast<std::uint64_t>(server.next_about_value().number);
    key.entry.obstacle = key.is_hash ? why_too_many_fields(length) : why_value_too_large(length, bounds);
    if (!key.is_wanted()) continue;
    key.fields = key.is_hash ? length : 0;
    key.reply_bytes = (key.is_hash ? length * assumed_field_name_bytes : length) + 2 * text_frame_bytes;
  }
}

void note_hash_bytes(scanned_key& key, std::uint64_t bytes, bool is_too_large) {
  if (is_too_large) key.entry.obstacle = value_too_large;
  key.reply_bytes = is_too_large ? 0 : bytes + 2 * (key.fields + 1) * text_frame_bytes;
}

// Returns false if the server does not tell.
bool size_hashes_by_memory(redis_connection& server, std::span<scanned_key> keys, const kv::limits& bounds) {
  for (const auto& key : keys)
    if (key.is_wanted() && key.is_hash) server.put({"MEMORY", "USAGE", key.entry.name, "SAMPLES", "0"});
  bool is_served = true;
  for (auto& key : keys) {
    if (!key.is_wanted() || !key.is_hash) continue;
    const auto usage = server.next_if_served();
    const auto bytes = static_cast<std::uint64_t>(usage.number);
    if (usage.kind == redis::reply_kind::error)
      is_served = false;
    else
      note_hash_bytes(key, bytes, bytes > 2 * bounds.value_bytes_max + key.fields * field_memory_bytes + key_memory_bytes);
  }
  return is_served;
}

// This costs a command for each field, and has to assume that the names of fields are short. If the server does not tell the
// length of a field either, the hash counts as a large string.
void size_hashes_by_fields(redis_connection& server, std::span<scanned_key> keys, const kv::limits& bounds) {
  std::vector<std::pair<scanned_key*, redis::reply>> hashes;
  for (auto& key : keys) {
    if (!key.is_wanted() || !key.is_hash) continue;
    server.put({"HKEYS", key.entry.name});
    hashes.emplace_back(&key, redis::reply{});
  }
  for (auto& [key, names] : hashes) names = server.next_about_value();
  for (const auto& [key, names] : hashes)
    for (const auto& name : names.items) server.put({"HSTRLEN", key->entry.name, name.text.view()});
  for (const auto& [key, names] : hashes) {
    std::uint64_t bytes = 0;
    bool is_known = true;
    for (const auto& name : names.items) {
      const auto length = server.next_if_served();
      is_known = is_known && length.kind == redis::reply_kind::integer;
      bytes += name.text.size() + static_cast<std::uint64_t>(length.number);
    }
    note_hash_bytes(*key, is_known ? bytes : std::max<std::uint64_t>(bytes, unknown_hash_bytes),
                    bytes > bounds.value_bytes_max || names.text.view() == reply_reader::too_long);
  }
}

void note_key_value(scanned_key& key, const redis::reply& value, const kv::limits& bounds) {
  auto& entry = key.entry;
  const auto stored = stored_form_of(value);
  const auto fields = value.items.size() / 2;
  if (stored)
    entry.obstacle =
        fields > redis::hash_fields_max ? why_too_many_fields(fields) : why_value_too_large(stored->size(), bounds);
  else if (value.text.view() == reply_reader::too_long)
    entry.obstacle = value_too_large;
  else
    key.is_gone = true;
  if (key.is_wanted()) entry.stored = *stored;
}

// PTTL answers -1 for a key without expiry, and -2 for an absent one.
void note_key_lifetime(scanned_key& key, std::int64_t left_ms, std::chrono::steady_clock::time_point asked_at) {
  const std::chrono::milliseconds left(left_ms);
  if (left_ms > kv::expires_ms_max)
    key.entry.obstacle = "it expires in more than 100 years";
  else if (left_ms >= 0)
    key.entry.expiry = {asked_at + left, std::chrono::steady_clock::now() + left};
  else if (left_ms != -1)
    key.is_gone = true;
}

void find_expiring_fields(redis_connection& server, std::span<scanned_key> keys) {
  std::vector<redis_entry*> hashes;
  for (auto& key : keys) {
    const auto fields = key.is_wanted() && redis::is_hash(key.entry.stored) ? redis::hash_in(key.entry.stored) : std::nullopt;
    if (!fields) continue;
    const auto count = std::to_string(fields->size());
    std::vector<std::string_view> words{"HPTTL", key.entry.name, "FIELDS", count};
    for (const auto& field : *fields) words.push_back(field.first);
    server.put(words);
    hashes.push_back(&key.entry);
  }
  for (auto* entry : hashes)
    if (std::ranges::any_of(server.next_about_value().items, [](const redis::reply& left) { return left.number >= 0; }))
      entry->obstacle = "some of its fields expire, and Kahuna expires only whole keys";
}

}  // namespace

scanned_page scan_redis_keys(redis_connection& server, const redis_selection& wanted, const std::string& cursor,
                             std::uint64_t count, std::uint64_t batch_bytes) {
  std::string pattern;
  for (const char c : wanted.prefix) pattern += {'\\', c};
  server.put({"SCAN", cursor, "MATCH", pattern + '*', "COUNT", std::to_string(count)});
  const auto found = server.next(kv::key_bytes_max);
  server.require(found.items.size() == 2 && found.items[1].kind == redis::reply_kind::array);
  if (server.failure()) return {};
  scanned_page page{found.items[0].text.str()};
  for (const auto& name : found.items[1].items) {
    page.keys.push_back({{name.text.str(), why_name_unsupported(name, wanted.into)}});
    page.reply_bytes += std::max<std::uint64_t>(name.text.size(), name.number) + text_frame_bytes;
  }
  find_key_types(server, page.keys);
  find_key_lengths(server, page.keys, wanted.bounds);
  if (!size_hashes_by_memory(server, page.keys, wanted.bounds))
    for (std::span rest(page.keys); !rest.empty();)
      size_hashes_by_fields(server, take_key_batch(rest, batch_bytes), wanted.bounds);
  return page;
}

std::span<scanned_key> take_key_batch(std::span<scanned_key>& rest, std::uint64_t bytes_max) {
  std::size_t count = 0;
  for (std::uint64_t bytes = 0; count < rest.size(); ++count) {
    bytes += rest[count].reply_bytes;
    if (count != 0 && bytes > bytes_max) break;
  }
  return std::exchange(rest, rest.subspan(count)).first(count);
}

std::vector<redis_entry> read_redis_values(redis_connection& server, const redis_selection& wanted,
                                           std::vector<scanned_key> keys) {
  for (const auto& key : keys) {
    if (!key.is_wanted()) continue;
    server.put({key.is_hash ? "HGETALL" : "GET", key.entry.name});
    server.put({"PTTL", key.entry.name});
  }
  const auto asked_at = std::chrono::steady_clock::now();
  for (auto& key : keys) {
    if (!key.is_wanted()) continue;
    note_key_value(key, server.next_about_value(), wanted.bounds);
    note_key_lifetime(key, server.next().number, asked_at);
  }
  if (wanted.database.has_expiring_fields) find_expiring_fields(server, keys);
  std::vector<redis_entry> batch;
  for (auto& key : keys)
    if (!key.is_gone) batch.push_back(std::move(key.entry));
  return batch;
}

}  // namespace kahuna::cli
