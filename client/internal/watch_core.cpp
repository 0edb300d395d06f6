#include "client/internal/watch_core.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "client/history_pin.hpp"
#include "client/internal/answers.hpp"
#include "core/base/check.hpp"
#include "core/base/refusals.hpp"

namespace kahuna::client {

namespace {

// With order::all, a part's next page is asked for once it holds half a page or less.
constexpr std::size_t held_changes_max = kv::changes_rows_max / 2;
constexpr std::size_t held_bytes_max = kv::page_bytes_max / 2;

constexpr std::chrono::milliseconds failure_pause_min{20};
constexpr std::chrono::milliseconds failure_pause_max{1'000};
// The pause after an empty answer that came earlier than expected.
constexpr std::chrono::milliseconds idle_pause{20};

// Keeps a node's answer from overflowing the clock.
constexpr std::uint64_t held_back_ms_max = std::uint64_t{1} << 32;

std::size_t bytes_of_change(const kv::key_change& change) {
  const auto previous = change.previous && change.previous->value ? change.previous->value->size() : 0;
  return change.key.size() + change.value.size() + previous;
}

}  // namespace

watch_core::watch_core(watch_query query, const routing::hash_slices& slices, std::uint64_t watch)
    : query_(std::move(query)), slices_(slices), watch_(watch), dice_(watch) {
  KAHUNA_CHECK(watch != 0 && slices.partitions != 0, watch, slices.partitions);
  const auto take_range = [&](const std::optional<std::string>& name, kv::watched_kind kind) {
    if (!name) return;
    kind_ = kind;
    name_ = *name;
  };
  take_range(query_.key, kv::watched_kind::key);
  take_range(query_.bucket, kv::watched_kind::bucket);
  take_range(query_.prefix, kv::watched_kind::prefix);
  take_range(query_.lock, kv::watched_kind::lock);
  // One final slash is optional, as in lists.
  if (kind_ == kv::watched_kind::bucket && name_.ends_with('/')) name_.pop_back();
  const bool is_in_etcd = query_.space == kv::durability::etcd;
  if (kind_ == kv::watched_kind::prefix && !is_in_etcd) {
    parts_.resize(slices.partitions);
    for (std::uint32_t p = 0; p < slices.partitions; ++p) parts_[p].partition = partition_id{p};
  } else if (is_in_etcd) {
    parts_.resize(1);
    parts_.front().partition = routing::partition_of_bucket(slices, routing::etcd_prefix);
  } else {
    parts_.resize(1);
    parts_.front().partition = kind_ == kv::watched_kind::bucket ? routing::partition_of_bucket(slices, name_)
                                                                 : routing::partition_of_key(slices, name_);
  }
  is_state_due_ = query_.with_state;
  failure_ = find_wrong();
  if (!failure_ && query_.after) start_at(*query_.after);
}

std::optional<error> watch_core::find_wrong() const {
  const auto wrong = [](std::string message) { return std::optional(error{errc::invalid_argument, std::move(message)}); };
  const auto ranges = int{query_.key.has_value()} + int{query_.bucket.has_value()} + int{query_.prefix.has_value()} +
                      int{query_.lock.has_value()};
  if (ranges != 1)
    return wrong("a watch needs exactly one key, bucket, prefix or lock; " + std::to_string(ranges) + " are given");
  if (query_.every < std::chrono::milliseconds(0))
    return wrong("`every` is negative; give a time of 0 or more, or leave it out");
  if (query_.heartbeat < std::chrono::milliseconds(0))
    return wrong("`heartbeat` is negative; give a time of 0 or more, or leave it out");
  if (query_.begin_within < std::chrono::milliseconds(0))
    return wrong("`begin_within` is negative; give a time of 0 or more, or leave it out");
  if (!query_.after) return std::nullopt;
  if (query_.with_state) return wrong("a watch begins with the state or after a position; leave one of them out");
  const auto terms = query_.after->terms.size();
  if (terms != 0 && terms != parts_.size())
    return wrong("the position has " + std::to_string(terms) + " leaders, so it belongs to another watch; this one has " +
                 std::to_string(parts_.size()));
  const auto stamps = query_.after->stamps.size();
  if (stamps == 0)
    return wrong("the position is empty: it was taken before the whole state was reported; begin again with the state");
  if (stamps == 1 || stamps == parts_.size()) return std::nullopt;
  return wrong("the position has " + std::to_string(stamps) + " stamps, so it belongs to another watch; this one has " +
               std::to_string(parts_.size()));
}

void watch_core::start_at(const watch_position& position) {
  for (std::size_t i = 0; i < parts_.size(); ++i) {
    auto& p = parts_[i];
    // On the wire 0 means from now on, but a program that passes 0 wants everything.
    p.upto = std::max(timestamp{1}, position.stamps.size() == 1 ? position.stamps.front() : position.stamps[i]);
    p.told = p.upto;
    if (is_ephemeral() && !position.terms.empty()) p.term = position.terms[i];
    p.has_more = true;
  }
  phase_ = phase::following;
}

std::uint64_t watch_core::number_for(std::size_t index, bool is_clock) {
  return (++requests_ * parts_.size() + index) * 2 + (is_clock ? 1 : 0);
}

// --- asking --------------------------------------------------------------------------------------------------------

std::vector<watch_request> watch_core::take_requests(instant now) {
  std::vector<watch_request> requests;
  next_look_.reset();
  if (failure_) return requests;
  highest_ = {};
  if (is_ordered() && phase_ == phase::following)
    for (const auto& p : parts_)
      if (!p.held.empty()) highest_ = std::max(highest_, p.held.back().modified);
  for (std::size_t i = 0; i < parts_.size(); ++i) {
    auto& p = parts_[i];
    if (auto op = wanted(i, now)) {
      const auto* changes = std::get_if<kv::changes_request>(&*op);
      p.asked = number_for(i, false);
      p.until = changes != nullptr ? changes->until : timestamp{};
      p.is_waiting = changes != nullptr && changes->wait_ms != 0;
      requests.push_back({p.asked, std::move(*op), p.has_answered ? std::chrono::milliseconds(0) : query_.begin_within});
    }
    if (auto op = wanted_clock(i, now)) {
      p.clock_asked = number_for(i, true);
      requests.push_back({p.clock_asked, std::move(*op)});
    }
    // Its answer is ignored.
    if (auto op = wanted_hold(i, now)) requests.push_back({number_for(i, false), std::move(*op)});
  }
  return requests;
}

bool watch_core::is_early(instant when, instant now) {
  if (when <= now) return false;
  next_look_ = next_look_ ? std::min(*next_look_, when) : when;
  return true;
}

std::uint32_t watch_core::wait_ms() const {
  return static_cast<std::uint32_t>((query_.heartbeat.count() != 0 ? std::min(query_.heartbeat, wait) : wait).count());
}

kv::changes_request watch_core::request_of(std::size_t index) const {
  const auto& p = parts_[index];
  kv::changes_request request;
  request.kind = kind_;
  request.name = name_;
  request.space = query_.space;
  if (kind_ == kv::watched_kind::prefix) request.partition = p.partition;
  request.after = p.upto;
  request.term = p.term;
  request.watch = watch_;
  request.with_previous = query_.with_previous;
  request.latest = query_.latest;
  return request;
}

std::optional<kv::operation> watch_core::wanted(std::size_t index, instant now) {
  switch (phase_) {
    case phase::beginning:
      return wanted_to_begin(index, now);
    case phase::listing:
      return wanted_page(index, now);
    case phase::following:
      return wanted_changes(index, now);
  }
  return std::nullopt;
}

std::optional<kv::operation> watch_core::wanted_to_begin(std::size_t index, instant now) {
  const auto& p = parts_[index];
  const bool has_begun = p.upto != timestamp{} && p.upto >= moment_;
  if (p.asked != 0 || has_begun || is_early(p.paused_until, now)) return std::nullopt;
  auto request = request_of(index);
  if (p.upto == timestamp{}) {
    // The leader keeps the state of an ephemeral list at that moment until it was read.
    request.with_state = is_state_due_ && (!is_list() || is_ephemeral());
  } else {
    request.until = moment_;
    request.wait_ms = wait_ms();
  }
  return request;
}

std::optional<kv::operation> watch_core::wanted_page(std::size_t index, instant now) {
  const auto& p = parts_[index];
  if (p.asked != 0 || p.is_listed || p.held_bytes >= held_bytes_max || is_early(p.paused_until, now)) return std::nullopt;
  const kv::read_view view{p.upto, unix_ms(p.upto)};
  if (kind_ == kv::watched_kind::bucket) return kv::get_by_bucket_request{name_, query_.space, p.listed_to, 0, view, {}};
  return kv::scan_by_prefix_request{name_, query_.space, p.partition, p.listed_to, 0, view};
}

std::optional<kv::operation> watch_core::wanted_changes(std::size_t index, instant now) {
  auto& p = parts_[index];
  if (is_full(p)) return std::nullopt;
  const bool is_synced = sync_ == sync_phase::reaching && p.upto < sync_until_;
  const bool is_closed = p.upto < highest_;
  auto request = request_of(index);
  if ((is_synced || is_closed) && !p.is_until_refused) {
    const auto until = std::max(is_synced ? sync_until_ : timestamp{}, highest_);
    // A request to resolve a stamp is not replaced, except for a sync, which is rare.
    const bool is_under_way = p.asked != 0 && (is_synced ? p.until >= sync_until_ : p.until != timestamp{});
    if (is_under_way) return std::nullopt;
    const auto from = is_synced ? instant{} : std::max(p.closed_at + closings_pause, p.asked != 0 ? instant{} : p.ask_from);
    if (!is_early(std::max(from, p.paused_until), now)) {
      p.closed_at = now;
      request.until = until;
      request.wait_ms = wait_ms();
      return request;
    }
  }
  if (p.asked != 0 || is_early(std::max(p.ask_from, p.paused_until), now)) return std::nullopt;
  // Changes that exist already are answered at once, so only the next request waits.
  if (!p.has_more && !p.is_until_refused) request.wait_ms = wait_ms();
  return request;
}

// A program may read a state slowly, and the changes made meanwhile are reported after it.
std::optional<kv::operation> watch_core::wanted_hold(std::size_t index, instant now) {
  auto& p = parts_[index];
  const bool is_pausing = phase_ == phase::following && p.held.empty() && p.ask_from > now;
  if (query_.space != kv::durability::persistent || p.asked != 0 || !(phase_ == phase::listing || is_pausing) ||
      is_early(p.hold_from, now))
    return std::nullopt;
  p.hold_from = now + history_held_again_after;
  if (names_.empty()) {
    const auto all = name_in_each_partition(slices_, kind_ == kv::watched_kind::prefix ? name_ : "");
    for (const auto& one : parts_) names_.push_back(all[one.partition.value]);
    if (kind_ == kv::watched_kind::key) names_.front() = name_;
    if (kind_ == kv::watched_kind::bucket) names_.front() = name_ + "/m";
  }
  const auto held = kind_ == kv::watched_kind::key ? range_of_key(name_)
                    : kind_ == kv::watched_kind::lock
                        ? range_of_key(kv::lock_key(name_))
                        : range_of_prefix(kind_ == kv::watched_kind::bucket ? name_ + '/' : name_);
  return kv::exists_request{.key = names_[index], .as_of = p.upto, .held = held};
}

std::optional<kv::operation> watch_core::wanted_clock(std::size_t index, instant now) {
  const auto& p = parts_[index];
  if (sync_ != sync_phase::reading_clocks || p.has_clock || p.clock_asked != 0 || is_early(p.paused_until, now))
    return std::nullopt;
  return kv::read_clock_request{p.partition, std::nullopt};
}

bool watch_core::is_full(const part& p) const {
  if (!is_ordered()) return !p.held.empty();
  return p.held.size() >= held_changes_max || p.held_bytes >= held_bytes_max;
}

// --- answers -------------------------------------------------------------------------------------------------------

void watch_core::answer_came(std::uint64_t number, kv::operation_response answer, instant now) {
  if (failure_) return;
  auto& p = parts_[number / 2 % parts_.size()];
  if (number % 2 == 1) {
    if (p.clock_asked == number) on_clock(p, answer, now);
    return;
  }
  if (p.asked != number) return;
  p.asked = 0;
  if (auto* failure = std::get_if<error>(&answer)) return on_failure(p, std::move(*failure), now);
  p.failures = 0;
  p.has_answered = true;
  p.is_told = true;
  p.is_until_refused = false;
  p.hold_from = now + history_held_first_after;
  auto* changes = std::get_if<kv::changes_response>(&answer);
  auto* page = std::get_if<kv::list_response>(&answer);
  if (phase_ == phase::listing ? page == nullptr : changes == nullptr) {
    failure_ = wrong_reply();
    return;
  }
  if (page != nullptr) return on_page(p, std::move(*page));
  if (changes->oldest != timestamp{}) return on_collected(changes->oldest, now);
  on_changes(p, std::move(*changes), now);
}

void watch_core::on_changes(part& p, kv::changes_response answer, instant now) {
  if (answer.is_reset) return on_reset(now);
  if (answer.upto < p.upto || answer.upto == timestamp{}) {
    failure_ = error{errc::internal, "a node answered with changes older than those it was asked for"};
    return;
  }
  p.term = answer.term;
  const bool is_idle = p.is_waiting && answer.changes.empty() && answer.upto == p.upto;
  if (is_idle) p.paused_until = now + idle_pause;
  if (!answer.has_more)
    p.last_complete = {answer.upto, now - std::chrono::milliseconds(std::min(answer.held_back_ms, held_back_ms_max))};
  if (!p.first_complete) p.first_complete = p.last_complete;
  if (phase_ == phase::beginning) {
    // Changes up to the common moment are in the state, or older than the watch.
    if (p.upto == timestamp{} && is_state_due_) hold(p, std::move(answer.changes));
    p.upto = answer.upto;
    return end_beginning();
  }
  hold(p, std::move(answer.changes));
  p.upto = answer.upto;
  p.has_more = answer.has_more;
  if (!p.has_more) p.ask_from = now + query_.every;
  note_complete(p);
}

// A busy part of an ordered watch always holds some changes, so its newest answer is seldom given out as a whole.
void watch_core::note_complete(part& p) {
  for (auto* answer : {&p.first_complete, &p.last_complete})
    if (*answer && (p.held.empty() || p.held.front().modified > (*answer)->upto))
      p.complete_at = std::exchange(*answer, std::nullopt)->at;
  if (!p.first_complete) p.first_complete = p.last_complete;
}

std::optional<std::chrono::steady_clock::time_point> watch_core::complete_at() const {
  const auto oldest = std::ranges::min_element(parts_, {}, &part::complete_at)->complete_at;
  if (!oldest) return std::nullopt;
  return std::chrono::steady_clock::time_point(oldest->time_since_epoch());
}

void watch_core::hold(part& p, std::vector<kv::key_change> changes) {
  for (const auto& change : changes) p.held_bytes += bytes_of_change(change);
  p.held.insert(p.held.end(), std::make_move_iterator(changes.begin()), std::make_move_iterator(changes.end()));
}

void watch_core::end_beginning() {
  const auto has_begun = [&](const part& p) { return p.upto != timestamp{} && p.upto >= moment_; };
  if (!std::all_of(parts_.begin(), parts_.end(), has_begun)) return;
  if (is_ordered() && !is_ephemeral() && moment_ == timestamp{}) {
    for (const auto& p : parts_) moment_ = std::max(moment_, p.upto);
    if (!std::all_of(parts_.begin(), parts_.end(), has_begun)) return;
  }
  for (auto& p : parts_) {
    if (moment_ != timestamp{}) p.upto = moment_;
    p.told = p.upto;
    p.is_listed = !is_list();
  }
  phase_ = is_state_due_ ? phase::listing : phase::following;
}

void watch_core::on_page(part& p, kv::list_response page) {
  std::vector<kv::key_change> present;
  present.reserve(page.items.size());
  for (auto& item : page.items) {
    // It expires before that moment, and no change will report that.
    if (item.expires_at_ms != 0 && item.expires_at_ms <= unix_ms(p.upto)) continue;
    kv::key_change change;
    change.kind = kv::change_kind::present;
    change.key = std::move(item.key);
    change.revision = item.revision;
    change.value = std::move(item.value);
    change.expires_at_ms = item.expires_at_ms;
    change.modified = item.modified;
    present.push_back(std::move(change));
  }
  hold(p, std::move(present));
  p.listed_to = std::move(page.continue_after);
  p.is_listed = p.listed_to.empty();
}

void watch_core::on_clock(part& p, const kv::operation_response& answer, instant now) {
  p.clock_asked = 0;
  if (const auto* failure = std::get_if<error>(&answer)) return on_failure(p, *failure, now);
  const auto* clock = std::get_if<kv::clock_response>(&answer);
  if (clock == nullptr) {
    failure_ = wrong_reply();
    return;
  }
  p.has_clock = true;
  p.failures = 0;
  sync_until_ = std::max(sync_until_, clock->now);
  if (std::all_of(parts_.begin(), parts_.end(), [](const part& one) { return one.has_clock; })) sync_ = sync_phase::reaching;
}

void watch_core::on_failure(part& p, error failure, instant now) {
  if (failure.code == errc::view_lost) return begin_anew(now);
  if (failure.code == errc::history_collected) return on_collected({}, now);
  const bool is_late = query_.begin_within.count() != 0 && !p.has_answered && failure.code == errc::unavailable;
  if (is_late || is_cluster_left(failure)) {
    failure_ = std::move(failure);
    return;
  }
  // The query was accepted before, so one of two stamps is wrong. Either the one to resolve is ahead of a slow clock, or the
  // position is from another cluster, whose clock is ahead. A request without the stamp to resolve shows which.
  const bool is_too_soon = failure.code == errc::invalid_argument && p.until != timestamp{};
  if (failure.code == errc::invalid_argument && !is_too_soon && p.is_told && phase_ == phase::following)
    return on_collected({}, now);
  p.is_until_refused = is_too_soon && phase_ == phase::following;
  if (!is_retryable(failure.code) && failure.code != errc::read_only && !is_too_soon) {
    failure_ = std::move(failure);
    return;
  }
  p.failure = std::move(failure);
  // Random and growing, so that many watches do not retry at the same time.
  const auto most = std::min<duration>(failure_pause_max, failure_pause_min * (1 << std::min(++p.failures, 6u)));
  p.paused_until = now + duration(dice_.between(static_cast<std::uint64_t>(duration(failure_pause_min).count()),
                                                static_cast<std::uint64_t>(most.count())));
}

// `oldest`: where the history begins; 0: unknown.
void watch_core::on_collected(timestamp oldest, instant now) {
  if (query_.with_state || phase_ != phase::following) return begin_anew(now);
  failure_ = changes_collected(oldest);
}

// The next leader may have none of the reported ephemeral keys.
void watch_core::on_reset(instant now) {
  is_state_due_ = true;
  is_reset_due_ |= phase_ == phase::following;
  begin_anew(now);
}

// Ignores answers under way. Begins after a pause, since the cause may last.
void watch_core::begin_anew(instant now) {
  for (auto& p : parts_) {
    part fresh;
    fresh.partition = p.partition;
    fresh.paused_until = now + failure_pause_min;
    fresh.has_clock = p.has_clock;
    fresh.clock_asked = p.clock_asked;
    fresh.has_answered = p.has_answered;
    p = std::move(fresh);
  }
  phase_ = phase::beginning;
  moment_ = {};
  is_reset_due_ |= is_anything_told_;
}

// --- reporting -----------------------------------------------------------------------------------------------------

std::optional<result<watch_batch>> watch_core::take_batch() { return sync_ == sync_phase::none ? take_one() : take_synced(); }

std::optional<result<watch_batch>> watch_core::take_one() {
  std::optional<watch_batch> batch;
  if (phase_ == phase::listing) batch = take_state();
  if (phase_ == phase::following && !batch) batch = is_ordered() ? take_resolved() : take_from_one_part();
  const bool is_beginning_due = query_.with_beginning && !is_anything_told_ && phase_ == phase::following && !failure_;
  if (!batch && is_beginning_due && std::ranges::all_of(parts_, &part::has_answered)) batch.emplace();
  if (!batch) return failure_ ? std::optional<result<watch_batch>>(*failure_) : std::nullopt;
  batch->is_reset = std::exchange(is_reset_due_, false);
  batch->position = position();
  batch->is_current = is_current();
  if (phase_ == phase::following) std::ranges::for_each(parts_, note_complete);
  batch->complete_at = complete_at();
  is_anything_told_ = true;
  return std::move(*batch);
}

std::optional<watch_batch> watch_core::take_state() {
  const bool is_complete = std::all_of(parts_.begin(), parts_.end(), [](const part& p) { return p.is_listed; });
  std::size_t bytes = 0;
  for (const auto& p : parts_) bytes += p.held_bytes;
  const bool is_anyone_full =
      std::any_of(parts_.begin(), parts_.end(), [](const part& p) { return p.held_bytes >= held_bytes_max; });
  if (!is_complete && !is_anyone_full && bytes < kv::page_bytes_max) return std::nullopt;
  watch_batch batch;
  for (auto& p : parts_) {
    batch.changes.insert(batch.changes.end(), std::make_move_iterator(p.held.begin()), std::make_move_iterator(p.held.end()));
    p.held.clear();
    p.held_bytes = 0;
  }
  if (parts_.size() > 1)
    std::sort(batch.changes.begin(), batch.changes.end(), [](const auto& a, const auto& b) { return a.key < b.key; });
  if (is_complete) {
    phase_ = phase::following;
    is_state_due_ = query_.with_state;
  }
  return batch;
}

std::optional<watch_batch> watch_core::take_from_one_part() {
  for (std::size_t i = 0; i < parts_.size(); ++i) {
    auto& p = parts_[(next_part_ + i) % parts_.size()];
    if (p.held.empty()) {
      p.told = p.upto;
      continue;
    }
    next_part_ = (next_part_ + i + 1) % parts_.size();
    watch_batch batch;
    batch.changes = std::exchange(p.held, {});
    p.held_bytes = 0;
    p.told = p.upto;
    return batch;
  }
  return std::nullopt;
}

timestamp watch_core::resolved() const {
  auto least = parts_.front().upto;
  for (const auto& p : parts_) least = std::min(least, p.upto);
  return least;
}

std::optional<watch_batch> watch_core::take_resolved() {
  const auto upto = resolved();
  watch_batch batch;
  for (auto& p : parts_) {
    const auto end = std::find_if(p.held.begin(), p.held.end(), [&](const kv::key_change& c) { return c.modified > upto; });
    for (auto change = p.held.begin(); change != end; ++change) {
      p.held_bytes -= bytes_of_change(*change);
      batch.changes.push_back(std::move(*change));
    }
    p.held.erase(p.held.begin(), end);
    p.told = std::max(p.told, upto);
  }
  if (batch.changes.empty()) return std::nullopt;
  std::stable_sort(batch.changes.begin(), batch.changes.end(),
                   [](const auto& a, const auto& b) { return a.modified < b.modified; });
  return batch;
}

std::vector<partition_id> watch_core::partitions() const {
  std::vector<partition_id> all;
  for (const auto& p : parts_) all.push_back(p.partition);
  return all;
}

void watch_core::begin_sync() {
  sync_ = sync_phase::reading_clocks;
  sync_until_ = {};
  gathered_ = {};
  for (auto& p : parts_) {
    p.has_clock = false;
    p.clock_asked = 0;
  }
}

std::optional<result<watch_batch>> watch_core::take_synced() {
  while (auto one = take_one()) {
    if (!*one) return one;
    auto& batch = one->value();
    if (batch.is_reset) {
      gathered_.changes.clear();
      gathered_.is_reset = true;
    }
    gathered_.changes.insert(gathered_.changes.end(), std::make_move_iterator(batch.changes.begin()),
                             std::make_move_iterator(batch.changes.end()));
  }
  if (sync_ != sync_phase::reaching || phase_ != phase::following || resolved() < sync_until_) return std::nullopt;
  sync_ = sync_phase::none;
  gathered_.position = position();
  gathered_.is_current = true;
  gathered_.complete_at = complete_at();
  return std::exchange(gathered_, {});
}

watch_position watch_core::position() const {
  watch_position where;
  if (phase_ != phase::following) return where;
  for (const auto& p : parts_) where.stamps.push_back(p.told);
  const bool is_one =
      std::all_of(where.stamps.begin(), where.stamps.end(), [&](timestamp t) { return t == where.stamps.front(); });
  if (is_one) where.stamps.resize(1);
  if (is_ephemeral())
    for (const auto& p : parts_) where.terms.push_back(p.term);
  return where;
}

bool watch_core::is_current() const {
  return phase_ == phase::following && std::none_of(parts_.begin(), parts_.end(), [](const part& p) {
           return p.has_more || !p.held.empty() || p.failures != 0;
         });
}

watch_batch watch_core::standing() const {
  watch_batch batch;
  batch.position = position();
  batch.is_current = is_current();
  batch.complete_at = complete_at();
  for (const auto& p : parts_) {
    if (p.has_answered) continue;
    batch.has_begun = false;
    if (p.failure) batch.held_up = p.failure;
  }
  return batch;
}

// A request of the same watch that does not wait replaces the waiting one.
std::vector<kv::operation> watch_core::take_farewell() {
  std::vector<kv::operation> requests;
  for (std::size_t i = 0; i < parts_.size(); ++i)
    if (std::exchange(parts_[i].asked, 0) != 0 && parts_[i].is_waiting) requests.emplace_back(request_of(i));
  return requests;
}

void watch_core::check_invariants() const {
  for (const auto& p : parts_) {
    KAHUNA_CHECK(p.told <= p.upto, p.told, p.upto);
    KAHUNA_CHECK(phase_ != phase::following || p.upto != timestamp{}, p.partition);
    KAHUNA_CHECK(phase_ == phase::following || p.told == timestamp{} || p.told == p.upto, p.told);
    std::size_t bytes = 0;
    for (const auto& change : p.held) bytes += bytes_of_change(change);
    KAHUNA_CHECK(bytes == p.held_bytes, bytes, p.held_bytes);
  }
}

}  // namespace kahuna::client
