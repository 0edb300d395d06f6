#include "core/redis/invocation.hpp"

#include "core/redis/channels.hpp"
#include "core/redis/storage.hpp"
#include "core/redis/words.hpp"

namespace kahuna::redis {

slot& invocation::key(std::size_t place) const {
  return keys_.at(space_of(database_), stored_key(database_, words[place].view()));
}

std::int64_t invocation::integer_at(std::size_t place) const {
  const auto number = integer_in(words[place].view());
  if (!number) refuse(not_an_integer);
  return *number;
}

std::int64_t invocation::time_at(std::size_t place, time_unit unit, bool must_be_positive) const {
  const auto invalid = [&] { return "ERR invalid expire time in '" + std::string(row_.name) + "' command"; };
  auto time = integer_at(place);
  if ((must_be_positive && time <= 0) || __builtin_mul_overflow(time, unit.ms, &time) ||
      __builtin_add_overflow(time, unit.is_absolute ? 0 : now_ms(), &time))
    refuse(invalid());
  if (time > now_ms() + kv::expires_ms_max)
    refuse(invalid() + "; give at most " + std::to_string(kv::expires_ms_max) + " ms, which is 100 years");
  return time;
}

void invocation::require_arity(bool is_right) const {
  if (!is_right) refuse(wrong_arity(row_.name));
}

void invocation::check_size(std::size_t stored_bytes, const char* what) const {
  if (const auto bytes_max = keys_.bounds.value_bytes_max; stored_bytes > bytes_max)
    refuse("ERR " + std::string(what) + " has " + std::to_string(stored_bytes) + " bytes; at most " +
           std::to_string(bytes_max) + " are allowed");
}

void invocation::count_all_of(const hash_value& hash) const {
  constexpr std::size_t bytes_per_step = 64;
  steps += hash.size() + hash.stored_bytes() / bytes_per_step;
}

void invocation::keep_parsed(slot& key, std::shared_ptr<hash_value> hash) const {
  keys_.parsed_bytes += hash->size() * sizeof(hash_fields::value_type);
  key.hash = std::move(hash);
}

void invocation::store(slot& key, shared_bytes stored) const {
  check_size(stored.size());
  auto next = key;
  next.written_bytes = stored.size();
  next.value = std::move(stored);
  next.hash.reset();
  next.is_live = next.is_set = true;
  keys_.replace(key, std::move(next));
}

void invocation::store(slot& key, std::shared_ptr<hash_value> hash) const {
  auto next = key;
  next.written_bytes = hash->stored_bytes();
  if (!key.is_live) next.value = stored_hash({});
  next.hash = std::move(hash);
  next.is_live = next.is_set = true;
  keys_.replace(key, std::move(next));
}

void invocation::set_expiry(slot& key, std::uint64_t expires_at_ms) const {
  auto next = key;
  next.expires_at_ms = expires_at_ms;
  next.has_new_lifetime = true;
  keys_.replace(key, std::move(next));
}

void invocation::expire(slot& key, std::int64_t at_ms) const {
  if (at_ms > now_ms())
    set_expiry(key, static_cast<std::uint64_t>(at_ms));
  else
    erase(key);
}

bool invocation::erase(slot& key) const {
  if (!key.is_live) return false;
  auto next = key;
  next.expires_at_ms = 0;
  next.is_live = false;
  next.has_new_lifetime = true;
  keys_.replace(key, std::move(next));
  return true;
}

void invocation::publish(std::string key) const {
  constexpr std::size_t bytes_per_step = 512;
  auto& written = keys_.at(kv::durability::persistent, std::move(key));
  const auto added = stored_message(++keys_.published, words[1].view(), words[2].view());
  steps += added.size() / bytes_per_step;
  check_size(written.written_bytes + added.size(), "what this command or transaction publishes to the channel");
  auto next = written;
  if (next.messages == nullptr) next.messages = std::make_shared<std::string>();
  next.written_bytes = next.messages->erase(written.written_bytes).append(added).size();
  next.is_live = next.is_set = true;
  keys_.replace(written, std::move(next));
  expire(written, now_ms() + message_lifetime_ms);
}

bool is_comparison(const shared_bytes& word) { return is_word(word, "ifeq") || is_word(word, "ifne"); }

std::int64_t sum_of(std::int64_t a, std::int64_t b) {
  if (__builtin_add_overflow(a, b, &a)) refuse("ERR increment or decrement would overflow");
  return a;
}

}  // namespace kahuna::redis
