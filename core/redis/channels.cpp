#include "core/redis/channels.hpp"

#include <algorithm>
#include <utility>

#include "core/redis/storage.hpp"
#include "core/redis/words.hpp"
#include "core/routing/internal_keys.hpp"

namespace kahuna::redis {

namespace {

// A slash would begin another bucket. No escaped name has a percent sign before anything but a digit.
std::string escaped_channel(std::string_view name) {
  std::string escaped;
  for (const char& c : name) escaped += c == '\0' ? "%00" : c == '%' ? "%25" : c == '/' ? "%2F" : std::string_view(&c, 1);
  return escaped;
}

}  // namespace

std::string channel_key(std::string_view channel) {
  return std::string(routing::channel_bucket) + '/' + escaped_channel(channel);
}

std::string key_of(const topic& of) { return channel_key(of.is_pattern ? literal_start(of.name) : of.name); }

std::optional<reply> why_invalid(const topic& what) {
  if (what.name.size() > channel_bytes_max)
    return failure("ERR a channel or pattern has at most " + std::to_string(channel_bytes_max) + " bytes; use a shorter one");
  return what.is_pattern ? why_too_wild(what.name) : std::nullopt;
}

// Redis lets a star match an empty key, but no empty channel.
bool matches_channel(std::string_view pattern, std::string_view channel) {
  return channel.empty() ? pattern.empty() : matches(pattern, channel);
}

std::string stored_message(std::int64_t number, std::string_view channel, std::string_view payload) {
  std::string stored;
  put_counted(stored, std::to_string(number));
  put_counted(stored, channel);
  put_counted(stored, payload);
  return stored;
}

std::vector<message> messages_in(const std::vector<kv::key_change>& changes) {
  const auto key_of_all = channel_key("");
  std::vector<message> messages;
  for (const auto& change : changes) {
    if (change.kind != kv::change_kind::set) continue;
    for (auto rest = change.value.view(); !rest.empty();) {
      const auto number = integer_in(take_counted(rest).value_or(""));
      const auto channel = take_counted(rest);
      const auto payload = take_counted(rest);
      if (!number || !channel || !payload || channel->size() > channel_bytes_max) break;
      if (change.key != key_of_all && change.key != channel_key(*channel)) break;
      messages.push_back({change.modified, *number, change.value.share(*channel), change.value.share(*payload)});
    }
  }
  std::ranges::stable_sort(messages, {}, [](const message& one) { return std::pair(one.committed, one.number); });
  return messages;
}

std::string counts_prefix(bool is_pattern) { return channel_key("") + (is_pattern ? "%p" : "%c"); }

std::string count_prefix(const topic& of) { return counts_prefix(of.is_pattern) + escaped_channel(of.name) + "%:"; }

std::string name_in_count_key(std::string_view key) {
  std::string name;
  for (auto rest = key.substr(counts_prefix(false).size()); !rest.empty() && !rest.starts_with("%:");) {
    name += rest.starts_with("%00") ? '\0' : rest.starts_with("%2F") ? '/' : rest[0];
    rest.remove_prefix(rest[0] == '%' ? std::min<std::size_t>(3, rest.size()) : 1);
  }
  return name;
}

}  // namespace kahuna::redis
