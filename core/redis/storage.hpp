// How Redis's databases, strings and hashes are stored as ordinary keys and values (docs/internals/redis.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/api/key_operation.hpp"

namespace kahuna::redis {

constexpr bool is_database(std::int64_t number) { return (number >= 0 && number <= 15) || (number >= 100 && number <= 115); }
constexpr kv::durability space_of(std::uint8_t database) {
  return database >= 100 ? kv::durability::ephemeral : kv::durability::persistent;
}
// Returns "redis3:NAME", in which a name with NUL is escaped. If one name begins with another, so do their keys.
std::string stored_key(std::uint8_t database, std::string_view name);
// Returns the name that a client sees. `stored` is a key without the prefix of its database.
std::string name_of_key(std::string_view stored);

// These append "LENGTH:BYTES" to the text, and remove it from its start.
void put_counted(std::string& text, std::string_view bytes);
std::optional<std::string_view> take_counted(std::string_view& text);

inline constexpr std::size_t hash_fields_max = 10'000;
inline constexpr const char* wrong_type = "WRONGTYPE Operation against a key holding the wrong kind of value";

// Names with their values, in ascending order of the names.
using hash_fields = std::vector<std::pair<std::string_view, std::string_view>>;

bool is_hash(const shared_bytes& stored);
inline const char* type_of(const shared_bytes& stored) { return is_hash(stored) ? "hash" : "string"; }
shared_bytes stored_string(const shared_bytes& text);
shared_bytes stored_hash(const hash_fields& fields);
// Returns the bytes that a field takes in the stored form. An absent field takes none.
std::size_t field_bytes(std::string_view name, const std::optional<shared_bytes>& value);
// Requires !is_hash(stored).
shared_bytes string_in(const shared_bytes& stored);
// Requires is_hash(stored), and returns views into it. nullopt: another interface has written something that is no hash.
std::optional<hash_fields> hash_in(const shared_bytes& stored);

}  // namespace kahuna::redis
