// Leases of etcd's key space: granted, renewed, revoked, and ended by silence.
#include <algorithm>
#include <utility>

#include "core/base/test_hooks/sometimes.hpp"
#include "core/etcd/errors.hpp"
#include "core/etcd/state_machine.hpp"

namespace kahuna::etcd {

namespace {

constexpr std::size_t leases_ended_per_sweep_max = 100;

}  // namespace

result<state_machine::written> state_machine::grant(std::string_view message, timestamp stamp, instant now) {
  const auto asked = protobuf::decode<lease_grant_request>(message);
  if (!asked) return error_of(failure::malformed);
  if (asked->id == 0) return error_of(failure::lease_not_found);
  if (asked->ttl > lease_ttl_max) return error_of(failure::lease_ttl_too_large);
  if (leases_.contains(asked->id)) return error_of(failure::lease_exists);
  const auto ttl = std::max(asked->ttl, lease_ttl_min);
  add_lease(asked->id, ttl, stamp, now);
  return written{protobuf::encode(lease_grant_response{{}, asked->id, ttl}), true};
}

void state_machine::add_lease(std::int64_t id, std::int64_t ttl, timestamp stamp, instant now) {
  auto name = lease_name(id);
  std::string value;
  protobuf::append_varint(value, static_cast<std::uint64_t>(ttl));
  const auto& entry = open_entry(name.size() + value.size());
  put_record(std::move(name), std::move(value), stamp);
  leases_[id] = {ttl, entry.proposal};
  silence_.heard(static_cast<std::uint64_t>(id), std::chrono::seconds(ttl), now);
}

result<state_machine::written> state_machine::revoke(std::string_view message, timestamp stamp) {
  auto asked = protobuf::decode<lease_revoke_request>(message);
  if (!asked) return error_of(failure::malformed);
  std::ranges::sort(asked->keys);
  const auto found = leases_.find(asked->id);
  if (found == leases_.end()) return error_of(failure::lease_not_found);
  // The marks of the lease must be stored first, so that all are found.
  if (found->second.changed > host_.view().applied_proposals) {
    is_to_wait_ = true;
    return written{};
  }
  if (const auto why = end_lease(asked->id, &*asked, stamp)) return *why;
  return written{{}, true};
}

std::optional<error> state_machine::read_keys_of_lease(std::int64_t id, const layered_state::changes& newer) {
  auto& found = lease_keys_ ? *lease_keys_ : lease_keys_.emplace(lease_keys{id, applied_revision_});
  const auto prefix = leased_names(id);
  const auto keys_max = host_.view().slice_keys;
  std::vector<std::string> marked;
  std::string last;
  auto marks = present_names(kv::keys_between(prefix, found.after));
  marks.cut = &last;
  const auto unread = store_.walk_range(marks, [&](std::string_view name, const kv::version*) {
    marked.push_back(key_of_stored(name.substr(prefix.size())));
    if (marked.size() < keys_max) return kv::version_reader::step{};
    last = name;
    return kv::version_reader::step{kv::version_reader::walk::stop, {}};
  });
  if (unread) return unread;
  std::vector<bool> are_attached(marked.size());
  std::size_t at = 0;
  const auto damage = applied_.find_each(marked, [&](key_value&& one) {
    while (marked[at] != one.key) ++at;
    are_attached[at] = one.lease == id;
  });
  if (damage) return damage;
  for (at = 0; at < marked.size(); ++at) {
    const auto changed = newer.find(marked[at]);
    if (changed == newer.end() ? are_attached[at] : changed->second && changed->second->lease == id)
      found.attached.push_back(std::move(marked[at]));
    else
      found.outdated.push_back(leased_name(id, marked[at]));
  }
  is_unfinished_ = !last.empty();
  found.after = std::move(last);
  return std::nullopt;
}

result<std::vector<std::string>> state_machine::outer_keys_of_lease(std::int64_t id, std::uint64_t count) const {
  const auto prefix = leased_names(id);
  std::string first, last;
  std::uint64_t marks = 0;
  using walk = kv::version_reader::walk;
  auto all = present_names(range_of_prefix(prefix));
  auto unread = store_.walk_range(all, [&](std::string_view name, const kv::version*) {
    if (marks++ == 0) first = name.substr(prefix.size());
    return kv::version_reader::step{marks > count ? walk::stop : walk::next, {}};
  });
  if (unread) return *unread;
  if (marks <= count) return std::vector<std::string>();
  all.is_reversed = true;
  unread = store_.walk_range(all, [&](std::string_view name, const kv::version*) {
    last = name.substr(prefix.size());
    return kv::version_reader::step{walk::stop, {}};
  });
  if (unread) return *unread;
  return std::vector{key_of_stored(first), key_of_stored(last)};
}

// The keys of a lease that is too large for one revision are deleted in several.
std::optional<error> state_machine::end_lease(std::int64_t id, const lease_revoke_request* named, timestamp stamp) {
  const auto damage = read_keys_of_lease(id, ahead_);
  if (is_unfinished_) return std::nullopt;
  auto found = *std::exchange(lease_keys_, std::nullopt);
  if (damage) return damage;
  if (named != nullptr) {
    const auto range = named->range ? std::optional(range_of(named->range->key, named->range->range_end)) : std::nullopt;
    const auto is_named = [&](const std::string& key) {
      return (range && range->contains(key)) || std::ranges::binary_search(named->keys, key);
    };
    if (!std::ranges::all_of(found.attached, is_named)) return error_of(failure::not_all_keys_named);
  }

  const auto bytes_max = revision_bytes_max();
  std::vector<key_change> changes;
  std::size_t bytes = 0;
  for (auto& key : found.attached) {
    key_change change{std::move(key), std::nullopt, id};
    const auto more = entry_bytes_of(change);
    if (bytes + more > bytes_max) {
      write(std::exchange(changes, {}), stamp);
      stamp = host_.next_stamp({});
      bytes = 0;
    }
    bytes += more;
    changes.push_back(std::move(change));
  }
  if (!changes.empty()) write(std::move(changes), stamp);
  found.outdated.push_back(lease_name(id));
  for (auto& name : found.outdated) {
    open_entry(name.size());
    remove_record(std::move(name));
  }
  leases_.erase(id);
  silence_.forget(static_cast<std::uint64_t>(id));
  return std::nullopt;
}

void state_machine::end_silent_leases(instant now) {
  // While the partition is closed to them, clients can't renew leases: each gets its whole time afterwards.
  if (kv::has_guest(host_.view().mode)) {
    are_leases_kept_ = true;
    return;
  }
  if (std::exchange(are_leases_kept_, false))
    for (const auto& [id, one] : leases_) silence_.heard(static_cast<std::uint64_t>(id), std::chrono::seconds(one.ttl), now);
  silence_.look(now);
  for (std::size_t ended = 0; ended < leases_ended_per_sweep_max && !host_.view().is_busy; ++ended) {
    const auto number = silence_.take_silent();
    if (number == 0) return;
    const auto id = static_cast<std::int64_t>(number);
    const auto found = leases_.find(id);
    // take_silent() returns it again soon.
    if (found == leases_.end() || found->second.changed > host_.view().applied_proposals) continue;
    KAHUNA_SOMETIMES("etcd.lease_ended_by_silence");
    end_silent_lease(id);
  }
}

void state_machine::end_silent_lease(std::int64_t id) {
  if (const auto damage = end_lease(id, nullptr, host_.next_stamp({}))) return host_.fail(*damage);
  if (!std::exchange(is_unfinished_, false)) return;
  lease_keys_->is_silent = true;
  host_.continue_later(nullptr);
}

bool state_machine::go_on_ending_lease() {
  if (!lease_keys_ || !lease_keys_->is_silent) return false;
  end_silent_lease(lease_keys_->id);
  return true;
}

result<std::string> state_machine::keep_alive(std::string_view message, instant now) {
  const auto asked = protobuf::decode<lease_request>(message);
  if (!asked) return error_of(failure::malformed);
  const auto found = leases_.find(asked->id);
  if (found == leases_.end()) return protobuf::encode(lease_keep_alive_response{{}, asked->id, 0});
  silence_.heard(static_cast<std::uint64_t>(asked->id), std::chrono::seconds(found->second.ttl), now);
  return protobuf::encode(lease_keep_alive_response{{}, asked->id, found->second.ttl});
}

result<std::string> state_machine::time_to_live(std::string_view message, instant now) {
  const auto asked = protobuf::decode<lease_request>(message);
  if (!asked) return error_of(failure::malformed);
  const auto found = leases_.find(asked->id);
  if (found == leases_.end()) return protobuf::encode(lease_time_to_live_response{{}, asked->id, -1, 0, {}});
  const auto left = std::chrono::floor<std::chrono::seconds>(silence_.left(static_cast<std::uint64_t>(asked->id), now));
  lease_time_to_live_response answer{{}, asked->id, left.count(), found->second.ttl, {}};
  // The applied state changes between slices, as long as earlier proposals are under way.
  if (lease_keys_ && lease_keys_->revision != applied_revision_) lease_keys_.reset();
  if (asked->keys && asked->keys_max != 0 && !lease_keys_) {
    auto outer = outer_keys_of_lease(asked->id, asked->keys_max);
    if (!outer) return outer.error();
    answer.keys = std::move(*outer);
    answer.is_abridged = !answer.keys.empty();
  }
  if (asked->keys && !answer.is_abridged) {
    const auto damage = read_keys_of_lease(asked->id, {});
    if (!is_unfinished_) answer.keys = std::exchange(lease_keys_, std::nullopt)->attached;
    if (damage) return *damage;
  }
  return protobuf::encode(answer);
}

std::string state_machine::list_leases(instant now) const {
  std::vector<std::pair<duration, std::int64_t>> by_expiry;
  by_expiry.reserve(leases_.size());
  for (const auto& [id, one] : leases_) by_expiry.emplace_back(silence_.left(static_cast<std::uint64_t>(id), now), id);
  std::ranges::sort(by_expiry);
  lease_leases_response answer;
  for (const auto& [left, id] : by_expiry) answer.leases.push_back({id});
  return protobuf::encode(answer);
}

}  // namespace kahuna::etcd
