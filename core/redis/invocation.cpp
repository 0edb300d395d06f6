#include "core/redis/invocation.hpp"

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

void invocation::check_size(const shared_bytes& stored) const {
  if (const auto wrong = kv::validate_value(stored, "value", keys_.bounds)) refuse("ERR " + wrong->message);
}

void invocation::store(slot& key, shared_bytes stored) const {
  check_size(stored);
  auto next = key;
  next.value = std::move(stored);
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
  keys_.replace(key, {.value = key.value, .modified = key.modified, .is_set = key.is_set, .has_new_lifetime = true});
  return true;
}

std::int64_t sum_of(std::int64_t a, std::int64_t b) {
  if (__builtin_add_overflow(a, b, &a)) refuse("ERR increment or decrement would overflow");
  return a;
}

}  // namespace kahuna::redis
