#include "core/kv/coordination/ephemeral_feed.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "core/base/check.hpp"
#include "core/base/test_hooks/planted_bug.hpp"

namespace kahuna::kv {

namespace {

bool is_listed(const changes_request& range) {
  return range.kind == watched_kind::bucket || range.kind == watched_kind::prefix;
}

}  // namespace

void ephemeral_feed::begin(term_id term) {
  term_ = term;
  began_ = host_.last_stamp();
}

void ephemeral_feed::end(const error& why) {
  refuse_all(why);
  changes_.end();
}

watch_feed::early_answer ephemeral_feed::judge(const changes_request& asked) {
  if (!changes_.is_kept()) told_from_ = host_.last_stamp();
  changes_.begin();
  if (asked.after == timestamp{}) return std::nullopt;
  if (is_of_another_leadership(asked)) {
    auto response = nothing_upto(host_.last_stamp());
    response.is_reset = !KAHUNA_PLANTED("watch.reset_not_told");
    return response;
  }
  if (auto refusal = refuse_future(asked)) return *refusal;
  if (host_.last_stamp() < asked.until) host_.next_stamp(asked.until);
  changes_.note_expiries();
  return std::nullopt;
}

// A position without a term was chosen by the client, or is from a clock ahead of this one. A former cluster had the same
// terms, at earlier stamps.
bool ephemeral_feed::is_of_another_leadership(const changes_request& asked) const {
  if (asked.term != term_id{}) return asked.term != term_ || asked.after < told_from_;
  return unix_ms(asked.after) <= unix_ms(began_) + position_ahead_ms_max;
}

timestamp ephemeral_feed::resolved(const changes_request& range) const {
  const auto open = transactions_.earliest_ephemeral_write([&](std::string_view key) { return is_watched(range, key); });
  return open ? std::min(newest(), *open - 1) : newest();
}

// A list is read as of the moment for which its view is kept.
result<timestamp> ephemeral_feed::begin_watch(const changes_request& asked) {
  if (!asked.with_state || !is_listed(asked)) return newest();
  const auto prefix = asked.kind == watched_kind::bucket ? asked.name + '/' : asked.name;
  const auto now_ms = unix_ms(newest());
  const auto view = keys_.open_view(prefix, {}, now_ms);
  if (!view) return view.error();
  if (auto refusal = keys_.keep_view({range_of_prefix(prefix)}, prefix, "", *view, now_ms)) return std::move(*refusal);
  return view->visible;
}

result<changes_response> ephemeral_feed::first_answer(const watch_table::wait& of, timestamp reached) const {
  auto response = nothing_upto(is_listed(of.asked) ? of.awaited : reached);
  if (!of.asked.with_state || of.asked.kind != watched_kind::key) return response;
  // A transaction that holds `reached` back by this key also holds the key: there is no newer version.
  const auto newest = keys_.store().latest(of.asked.name);
  if (newest && *newest && (*newest)->is_live(unix_ms(reached)))
    response.changes.push_back(present_key(of.asked.name, **newest));
  return response;
}

void ephemeral_feed::send(std::uint64_t origin, changes_response response, instant now) {
  host_.answer_when_certain(0, origin, std::move(response), now);
}

// The entry may have ended a transaction.
void ephemeral_feed::on_applied() {
  is_settled_ = true;
  waits_.wake_unsettled();
}

void ephemeral_feed::answer_due(instant now) {
  if (!changes_.is_kept()) return;
  if (!waits_.is_empty()) {
    changes_.note_expiries();
    watch_feed::answer_due(now);
  }
  changes_.trim();
}

void ephemeral_feed::sweep(instant now) {
  answer_due(now);
  end_waits(now);
}

void ephemeral_feed::check_invariants() const {
  watch_feed::check_invariants();
  changes_.check_invariants();
  KAHUNA_CHECK(waits_.is_empty() || changes_.is_kept(), waits_.size());
}

}  // namespace kahuna::kv
