#include "core/kv/mvcc/ephemeral_space.hpp"

#include "core/base/refusals.hpp"

namespace kahuna::kv {

result<written_version> ephemeral_space::written(const std::string& key, std::uint32_t value_bytes_max) {
  store_->touch(key);
  written_version found{{*store_->latest(key)}, 0};
  found.omit_above(value_bytes_max);
  return found;
}

result<readable_version> ephemeral_space::readable(const std::string& key, std::uint32_t value_bytes_max,
                                                   std::uint64_t now_ms) {
  return readable_version{*written(key, value_bytes_max), now_ms};
}

result<std::optional<version>> ephemeral_space::at_revision(const std::string& key, std::int64_t revision) {
  store_->touch(key);
  return store_->at_revision(key, revision);
}

// The first page gets a new stamp, so that no two lists share a registered view.
result<read_view> ephemeral_space::open_view(std::string_view prefix, const read_view& asked, std::uint64_t now_ms) {
  if (asked.visible == timestamp{}) return read_view{clock_.next(), now_ms};
  if (store_->is_view_intact(prefix, asked.visible)) return asked;
  return error{errc::view_lost, "keys that the list needs are gone with their leader or were evicted; begin it again"};
}

// A registered view keeps the versions that it sees, or records their loss.
std::optional<error> ephemeral_space::keep_view(const read_keys&, std::string_view prefix, std::string_view after,
                                                const read_view& view, std::uint64_t now_ms) {
  if (store_->keep_view(prefix, after, view.visible, now_ms)) return std::nullopt;
  return overloaded_for(std::chrono::milliseconds(1000),
                        "partition " + std::to_string(id_.value) + " has too many lists under way");
}

}  // namespace kahuna::kv
