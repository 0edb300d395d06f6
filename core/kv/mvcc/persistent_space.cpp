#include "core/kv/mvcc/persistent_space.hpp"

#include <algorithm>
#include <utility>

#include "core/api/collected_history.hpp"
#include "core/base/check.hpp"

namespace kahuna::kv {

namespace {

std::uint64_t needed_from_ms(const read_view& view) { return std::min(unix_ms(view.visible), view.judged_ms); }

}  // namespace

result<bounded_version> persistent_space::applied(const std::string& key, std::uint32_t value_bytes_max) {
  if (auto cached = cache_->find(owner_, key, loaded_ == 0); cached && cached->serves(value_bytes_max)) {
    loaded_ == 0 ? ++cache_hits_ : --loaded_;
    cached->omit_above(value_bytes_max);
    return std::move(*cached);
  }
  loaded_ == 0 ? ++cache_misses_ : --loaded_;
  auto stored = store_.latest_within(key, value_bytes_max);
  if (!stored) return stored;
  stored->omit_above(value_bytes_max);
  cache_->put(owner_, key, *stored);
  return stored;
}

// The key's next reader reports damage.
attempted_version persistent_space::load(const std::string& key, std::uint32_t value_bytes_max) {
  auto attempted = store_.attempt_latest(key, value_bytes_max);
  if (!attempted.found) return attempted;
  attempted.found->omit_above(value_bytes_max);
  on_loaded(key, *attempted.found);
  return attempted;
}

void persistent_space::on_loaded(const std::string& key, bounded_version newest) {
  ++cache_misses_;
  ++loaded_;
  cache_->put(owner_, key, std::move(newest));
}

result<written_version> persistent_space::written(const std::string& key, std::uint32_t value_bytes_max) {
  if (const auto under_way = overlay_.find(key); under_way != overlay_.end()) {
    written_version found{{under_way->second.newest}, under_way->second.proposal};
    found.omit_above(value_bytes_max);
    return found;
  }
  auto newest = applied(key, value_bytes_max);
  if (!newest) return newest.error();
  return written_version{std::move(*newest), 0};
}

void persistent_space::write(const std::string& key, version newest, proposal_number proposal, std::uint64_t judged_ms) {
  auto& under_way = overlay_[key];
  if (under_way.proposal == 0) under_way.judged_ms = judged_ms;
  under_way.newest = std::move(newest);
  under_way.proposal = proposal;
}

// Judges expiry as of now. If a modification of the key is under way, judges as of its evaluation: it may extend a live key,
// which is then never absent, so no read may report it expired. The time is never below the applied stamp, since reads may have
// reported expiries up to there.
result<readable_version> persistent_space::readable(const std::string& key, std::uint32_t value_bytes_max,
                                                    std::uint64_t now_ms) {
  auto judged_ms = now_ms;
  if (const auto under_way = overlay_.find(key); under_way != overlay_.end())
    judged_ms = std::max(unix_ms(store_.applied_stamp()), std::min(now_ms, under_way->second.judged_ms));
  auto newest = applied(key, value_bytes_max);
  if (!newest) return newest.error();
  return readable_version{std::move(*newest), judged_ms};
}

result<std::optional<version>> persistent_space::at_revision(const std::string& key, std::int64_t revision) {
  return store_.at_revision(key, revision);
}

proposal_number persistent_space::last_change_within(std::string_view prefix) const {
  proposal_number last = 0;
  for (const auto& [key, under_way] : overlay_)
    if (key.starts_with(prefix)) last = std::max(last, under_way.proposal);
  return last;
}

// A view at the applied stamp does not change, since later modifications get higher stamps, unless versions that it sees are
// collected. Expiry is judged as for a single key.
result<read_view> persistent_space::open_view(std::string_view prefix, const read_view& asked, std::uint64_t now_ms) {
  auto judged_ms = now_ms;
  for (const auto& [key, under_way] : overlay_)
    if (key.starts_with(prefix)) judged_ms = std::min(judged_ms, under_way.judged_ms);
  judged_ms = std::max(unix_ms(store_.applied_stamp()), judged_ms);

  if (asked.visible == timestamp{}) return read_view{store_.applied_stamp(), judged_ms};
  if (asked.visible > store_.applied_stamp())
    return error{errc::unavailable, "this replica has not applied what the list's first page saw; retry"};
  return read_view{asked.visible, std::min(asked.judged_ms, judged_ms)};
}

std::optional<error> persistent_space::why_view_is_lost(const read_keys& keys, const read_view& view) const {
  if (needed_from_ms(view) >= held_.readable_from_ms(store_, keys)) return std::nullopt;
  return view_collected();
}

std::optional<error> persistent_space::keep_view(const read_keys& keys, std::string_view, std::string_view,
                                                 const read_view& view, std::uint64_t) {
  held_.hold(needed_from_ms(view), keys);
  return std::nullopt;
}

void persistent_space::on_applied(const write_batch& batch, bool is_cached) {
  for (const auto& removal : batch.removals) cache_->drop(owner_, removal.key);
  for (const auto& mutation : batch.mutations) {
    if (is_cached)
      cache_->put(owner_, mutation.key, {mutation.version});
    else
      cache_->drop(owner_, mutation.key);
  }
}

void persistent_space::on_proposal_applied(const write_batch& batch, proposal_number proposal) {
  for (const auto& mutation : batch.mutations)
    if (const auto found = overlay_.find(mutation.key); found != overlay_.end() && found->second.proposal == proposal)
      overlay_.erase(found);
}

void persistent_space::check_invariants(proposal_number first, proposal_number last) const {
  for (const auto& [key, under_way] : overlay_)
    KAHUNA_CHECK(under_way.proposal >= first && under_way.proposal <= last, key, under_way.proposal, first, last);
}

}  // namespace kahuna::kv
