#include "core/kv/coordination/watch_feed.hpp"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "core/base/check.hpp"
#include "core/base/refusals.hpp"
#include "core/base/test_hooks/sometimes.hpp"

namespace kahuna::kv {

namespace {

// The time that a request waits beyond its own for the stamp that it needs, and a new watch for transactions that write in its
// range.
constexpr duration timeout = std::chrono::seconds(1);

}  // namespace

// --- requests -----------------------------------------------------------------------------------------------------

void watch_feed::evaluate(const partition_request& request, instant now) {
  const auto& asked = std::get<changes_request>(request.op);
  // Replaces the watch's earlier request, whose answer is no longer awaited.
  if (const auto earlier = waits_.waiting_for(request.client, asked.watch)) {
    KAHUNA_SOMETIMES("watch.replaced");
    reply(*earlier, answer_of_replaced(waits_.take(*earlier)->asked), now);
  }
  if (auto early = judge(asked)) return reply(request.origin, std::move(*early), now);

  watch_table::wait w;
  w.origin = request.origin;
  w.client = request.client;
  w.asked = asked;
  w.over = now + std::min<duration>(std::chrono::milliseconds(asked.wait_ms), wait_max());
  if (asked.after == timestamp{}) {
    // Everything acknowledged precedes the watch, also writes of transactions that are not done here yet.
    const auto begins_at = begin_watch(asked);
    if (!begins_at) return host_.reply_now(request.origin, begins_at.error());
    w.awaited = *begins_at;
    w.over = std::max(w.over, now + timeout);
    if (const auto reached = resolved(asked); reached >= w.awaited) return answer_reached(w, reached, now);
  } else {
    const auto reached = resolved(asked);
    if (!is_known_quiet(asked)) {
      auto found = page(asked, asked.after, reached);
      if (!found || is_to_be_told(*found)) return reply(request.origin, std::move(found), now);
    }
    if (asked.until != timestamp{}) {
      if (reached >= asked.until) return answer_reached(w, reached, now);
      position(asked.until);
      w.awaited = asked.until;
    } else if (asked.wait_ms == 0) {
      w.awaited = position();
      if (w.awaited <= newest()) return answer_reached(w, reached, now);
    }
  }
  if (request.deadline != instant{}) w.over = std::max(now, std::min(w.over, request.deadline - reply_margin));
  if (waits_.size() >= waiting_watches_max)
    return host_.reply_now(request.origin,
                           overloaded_for(std::chrono::milliseconds(1000), "too many watches wait at this partition"));

  auto& range = waits_.add(std::move(w));
  if (asked.after == timestamp{}) return;
  // A request that leaves out some keys has not seen their changes.
  if (asked.except.empty()) range.quiet_from = std::min(range.quiet_from, asked.after);
  const auto reached = resolved(asked);
  if (reached >= newest()) return;
  // Changes after `reached` must not be reported yet.
  range.last_change = std::max(range.last_change, newest());
  waits_.note_unsettled(range, reached + 1);
}

// Whether the range is unchanged since the position, by what is known of other requests for it.
bool watch_feed::is_known_quiet(const changes_request& asked) const {
  const auto* others = waits_.find(asked);
  return asked.wait_ms != 0 && asked.until == timestamp{} && !asked.with_extensions && others != nullptr &&
         asked.after >= others->quiet_from && asked.after >= others->last_change && asked.after >= kept_after(asked);
}

std::optional<error> watch_feed::refuse_future(const changes_request& asked) const {
  if (unix_ms(std::max(asked.after, asked.until)) <= unix_ms(host_.last_stamp()) + position_ahead_ms_max) return std::nullopt;
  return position_in_future();
}

void watch_feed::refuse_all(const error& why) {
  for (const auto origin : waits_.origins()) {
    waits_.take(origin);
    host_.reply_now(origin, why);
  }
  is_settled_ = false;
}

// --- answers ------------------------------------------------------------------------------------------------------

changes_response watch_feed::nothing_upto(timestamp upto) {
  changes_response response;
  response.upto = upto;
  return response;
}

void watch_feed::reply(std::uint64_t origin, result<changes_response> response, instant now) {
  if (!response) return host_.reply_now(origin, response.error());
  told_ += response->changes.size();
  response->term = term_;
  const bool is_held_back = !response->has_more && response->upto != timestamp{} && response->upto < newest();
  if (is_held_back) response->held_back_ms = unix_ms(host_.last_stamp()) - unix_ms(response->upto);
  send(origin, std::move(*response), now);
}

// Requires that all requested changes up to `reached` were sent.
void watch_feed::answer_reached(const watch_table::wait& of, timestamp reached, instant now) {
  if (of.asked.after != timestamp{}) return reply(of.origin, nothing_upto(std::max(of.asked.after, reached)), now);
  auto first = first_answer(of, reached);
  if (!first) return host_.reply_now(of.origin, first.error());
  first->term = term_;
  for (const auto& change : first->changes) state_bytes_ += change.value.size();
  host_.answer_when_certain(0, of.origin, std::move(*first), now);
}

// Requests for the same range share a page, since only the latest changes are new to them.
void watch_feed::tell(watch_table::range& range, instant now) {
  struct computed {
    timestamp after;
    const changes_request* asked;
    result<changes_response> page;
  };
  std::vector<computed> pages;
  std::vector<std::pair<std::uint64_t, result<changes_response>>> answers;

  const auto changed_from = std::exchange(range.changed_from, watch_table::never);
  const auto reached = resolved(range.asked);
  for (const auto& [origin, w] : range.waits) {
    const auto& asked = w.asked;
    if (asked.after == timestamp{}) continue;
    const auto after = std::max(asked.after, changed_from - 1);
    if (after >= reached) continue;
    auto same = std::find_if(pages.begin(), pages.end(), [&](const computed& c) {
      return c.after == after && c.asked->with_previous == asked.with_previous && c.asked->latest == asked.latest &&
             c.asked->with_extensions == asked.with_extensions && c.asked->except == asked.except;
    });
    if (same == pages.end()) {
      auto refusal = host_.why_no_more_answers();
      same = pages.insert(same, computed{after, &asked, refusal ? std::move(*refusal) : page(asked, after, reached)});
    }
    if (!same->page || is_to_be_told(*same->page)) answers.emplace_back(origin, same->page);
  }
  if (reached < newest()) waits_.note_unsettled(range, std::max(changed_from, reached + 1));

  for (auto& [origin, answer] : answers) {
    waits_.take(origin);  // the last one removes the range
    reply(origin, std::move(answer), now);
  }
}

void watch_feed::answer_due(instant now) {
  for (auto* range : waits_.take_due()) tell(*range, now);
  if (std::exchange(is_settled_, false)) answer_awaiting(now);
}

// Requires that all changes up to newest() were sent, except those held back by transactions.
void watch_feed::answer_awaiting(instant now) {
  std::vector<std::pair<std::uint64_t, timestamp>> reached_by;
  for (const auto& [stamp, origin] : waits_.awaiting()) {
    if (stamp > newest()) break;
    const auto& w = *waits_.find(origin);
    const auto reached = resolved(w.asked);
    // A request whose time is over does not wait for transactions.
    if (reached >= stamp || (w.is_over && w.asked.after != timestamp{})) reached_by.emplace_back(origin, reached);
  }
  const auto slice_end = state_bytes_ + limits_.bytes_max;
  for (const auto& [origin, reached] : reached_by) {
    if (state_bytes_ >= slice_end) {
      is_settled_ = true;
      return;
    }
    answer_reached(*waits_.take(origin), reached, now);
  }
}

void watch_feed::end_waits(instant now) {
  for (const auto& end : waits_.take_over(now, now + timeout)) {
    if (waits_.find(end.origin)->asked.after == timestamp{}) {
      // Its start is unknown: a transaction that writes here is undecided, or no entry gets committed.
      waits_.take(end.origin);
      host_.reply_now(end.origin, error{errc::unavailable, "a transaction that writes here is undecided; retry"});
    } else if (const auto stamp = end.is_again ? newest() : position(); stamp > newest()) {
      waits_.await(end.origin, stamp);
    } else {
      const auto over = *waits_.take(end.origin);
      answer_reached(over, resolved(over.asked), now);
    }
  }
}

void watch_feed::check_invariants() const {
  waits_.check_invariants();
  KAHUNA_CHECK(waits_.size() <= waiting_watches_max, waits_.size());
}

}  // namespace kahuna::kv
