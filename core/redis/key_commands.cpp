#include <algorithm>

#include "core/redis/invocation.hpp"
#include "core/redis/storage.hpp"
#include "core/redis/words.hpp"

namespace kahuna::redis {

namespace {

reply run_del(invocation& call) {
  std::int64_t count = 0;
  for (std::size_t place = 1; place < call.words.size(); ++place) count += call.erase(call.key(place));
  return integer(count);
}

reply run_exists(invocation& call) {
  std::int64_t count = 0;
  for (std::size_t place = 1; place < call.words.size(); ++place) count += call.key(place).is_live;
  return integer(count);
}

reply run_type(invocation& call) {
  const auto& key = call.key();
  return status(key.is_live ? type_of(key.value) : "none");
}

reply run_rename(invocation& call) {
  auto& from = call.key(1);
  auto& to = call.key(2);
  if (!from.is_live) refuse("ERR no such key");
  if (&from == &to) return ok();
  if (from.hash != nullptr) call.count_all_of(*from.hash);
  call.store(to, from.stored());
  call.set_expiry(to, from.expires_at_ms);
  call.erase(from);
  return ok();
}

template <const time_unit& Unit>
reply run_ttl(invocation& call) {
  const auto& key = call.key();
  if (key.expires_at_ms == 0) return integer(key.is_live ? -1 : -2);
  const auto left_ms = key.expires_at_ms - std::min(key.expires_at_ms, static_cast<std::uint64_t>(call.now_ms()));
  return integer(static_cast<std::int64_t>((left_ms + Unit.ms / 2) / Unit.ms));
}

reply run_persist(invocation& call) {
  auto& key = call.key();
  if (key.expires_at_ms == 0) return integer(0);
  call.set_expiry(key, 0);
  return integer(1);
}

template <const time_unit& Unit>
reply run_expire(invocation& call) {
  bool nx = false, xx = false, gt = false, lt = false;
  for (const auto& word : call.words.subspan(3)) {
    auto* option = is_word(word, "nx") ? &nx : is_word(word, "xx") ? &xx : is_word(word, "gt") ? &gt : &lt;
    if (option == &lt && !is_word(word, "lt")) refuse("ERR Unsupported option " + std::string(word.view().substr(0, 64)));
    *option = true;
  }
  if (nx && (xx || gt || lt)) refuse("ERR NX and XX, GT or LT options at the same time are not compatible");
  if (gt && lt) refuse("ERR GT and LT options at the same time are not compatible");
  const auto at_ms = call.time_at(2, Unit, false);
  auto& key = call.key();
  const auto before_ms = static_cast<std::int64_t>(key.expires_at_ms);
  const bool is_prevented = before_ms == 0 ? xx || gt : nx || (gt && at_ms <= before_ms) || (lt && at_ms >= before_ms);
  if (!key.is_live || is_prevented) return integer(0);
  call.expire(key, at_ms);
  return integer(1);
}

constexpr command_row key_rows[] = {
    {"del", -2, key_layout::all, key_use::write, run_del, key_need::name},
    {"unlink", -2, key_layout::all, key_use::write, run_del, key_need::name},
    {"exists", -2, key_layout::all, key_use::read, run_exists, key_need::name},
    {"type", 2, key_layout::first, key_use::read, run_type},
    {"rename", 3, key_layout::all, key_use::both, run_rename},
    {"ttl", 2, key_layout::first, key_use::read, run_ttl<in_seconds>, key_need::name},
    {"pttl", 2, key_layout::first, key_use::read, run_ttl<in_milliseconds>, key_need::name},
    {"persist", 2, key_layout::first, key_use::write, run_persist},
    {"expire", -3, key_layout::first, key_use::write, run_expire<in_seconds>},
    {"pexpire", -3, key_layout::first, key_use::write, run_expire<in_milliseconds>},
    {"expireat", -3, key_layout::first, key_use::write, run_expire<at_second>},
    {"pexpireat", -3, key_layout::first, key_use::write, run_expire<at_millisecond>},
};

}  // namespace

std::span<const command_row> key_commands() { return key_rows; }

}  // namespace kahuna::redis
