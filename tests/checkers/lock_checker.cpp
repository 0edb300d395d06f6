#include "tests/checkers/lock_checker.hpp"

#include <algorithm>
#include <sstream>

namespace kahuna::testing {

namespace {

std::string describe_claim(const lock_claim& claim) {
  return "claim " + std::to_string(claim.number) + " of session " + std::to_string(claim.session);
}

bool exclude_each_other(const sure_hold& a, const sure_hold& b) {
  return a.lock == b.lock && (a.mode == kv::claim_mode::exclusive || b.mode == kv::claim_mode::exclusive);
}

}  // namespace

void lock_checker::note(const std::string& lock, const std::string& what) {
  if (wrong_.empty()) wrong_ = "locks: " + lock + ' ' + what;
}

void lock_checker::on_record(partition_id partition, const std::string& lock, const std::vector<holder>& holders,
                             std::uint32_t places, std::int64_t committed, timestamp written, std::uint64_t free_from_ms) {
  const auto is_exclusive = [](const holder& one) { return one.mode == kv::claim_mode::exclusive; };
  const auto is_counted = [](const holder& one) { return one.mode == kv::claim_mode::counted; };
  if (holders.size() > 1 && std::any_of(holders.begin(), holders.end(), is_exclusive))
    note(lock, "is held by one alone, and by others");
  if (std::any_of(holders.begin(), holders.end(), is_counted) && holders.size() > places)
    note(lock, "has " + std::to_string(places) + " places, and " + std::to_string(holders.size()) + " holders");
  if (std::exchange(partitions_.try_emplace(lock, partition).first->second, partition) != partition)
    delayed_until_[lock] -= std::min(delayed_until_[lock], standby_lag_ms_);
  const auto delayed_before = delayed_until_[lock];
  take_lost_holders(lock, holders, written);
  // One entry may grant one place of a counted lock, and then lose the holder of another. A grant ends the record's delay, so a
  // delay that is still there came after all of the record's grants.
  const auto delayed_until = free_from_ms != 0 ? delayed_before : delayed_until_[lock];
  const auto highest_before = highest_[lock];
  for (const auto& one : holders) {
    const auto known = tokens_.find(one.claim);
    if (known != tokens_.end() && known->second == one.token) continue;
    if (known != tokens_.end()) note(lock, "is granted twice to " + describe_claim(one.claim));
    if (one.token <= highest_before)
      note(lock, "is granted with token " + std::to_string(one.token.value) + " after " + std::to_string(highest_before.value));
    if (unix_ms(one.token) < delayed_until)
      note(lock, "is granted to " + describe_claim(one.claim) + ' ' + std::to_string(delayed_until - unix_ms(one.token)) +
                     " ms before the delay is over that a lost holder had asked for");
    take_new_holder(partition, lock, one, committed);
  }
}

void lock_checker::take_lost_holders(const std::string& lock, const std::vector<holder>& holders, timestamp written) {
  for (const auto& before : std::exchange(holders_[lock], holders)) {
    const auto is_same = [&](const holder& one) { return one.claim == before.claim; };
    const bool is_let_go = tokens_let_go_.contains(before.token) || claims_let_go_.contains(before.claim) ||
                           sessions_let_go_.contains(before.claim.session);
    if (before.delay_ms == 0 || is_let_go || std::any_of(holders.begin(), holders.end(), is_same)) continue;
    ++delays_;
    auto& until = delayed_until_[lock];
    until = std::max(until, unix_ms(written) + before.delay_ms);
  }
}

void lock_checker::take_new_holder(partition_id partition, const std::string& lock, const holder& one, std::int64_t committed) {
  if (ended_sessions_.contains({partition, one.claim.session}))
    note(lock, "is granted to " + describe_claim(one.claim) + ", which has ended");
  tokens_[one.claim] = one.token;
  granted_at_.emplace(one.claim, committed);
  highest_[lock] = std::max(highest_[lock], one.token);
}

void lock_checker::take_end_answered(partition_id partition, std::uint64_t session) {
  for (const auto& [lock, holders] : holders_)
    for (const auto& one : holders)
      if (one.claim.session == session && partitions_.at(lock) == partition)
        note(lock, "is held by " + describe_claim(one.claim) + ", whose client was told that the session has ended");
}

void lock_checker::take_fenced_write(const std::string& lock, timestamp token) {
  auto& last = written_[lock];
  if (token < last)
    note(lock, "is written under by token " + std::to_string(token.value) + " after " + std::to_string(last.value));
  last = std::max(last, token);
}

std::uint64_t lock_checker::take_arrival(const leadership& at, const std::string& lock, const lock_claim& claim,
                                         timestamp asked_at, timestamp now) {
  first_arrivals_.emplace(std::tuple(at, lock, claim), arrival{++last_arrival_, asked_at, now});
  return last_arrival_;
}

void lock_checker::take_granted(const leadership& at, const std::string& lock, const lock_claim& claim, timestamp asked_at,
                                std::uint64_t arrival, timestamp token) {
  granted_[{at, lock}].push_back({claim, asked_at, arrival, token});
}

std::string lock_checker::find_passed() const {
  for (const auto& [queue, grants] : granted_)
    for (const auto& younger : grants)
      for (const auto& older : grants) {
        const auto& first = first_arrivals_.at(std::tuple(queue.first, queue.second, younger.claim));
        // Granted by an earlier leader; the answer was lost.
        if (younger.token <= first.now) continue;
        if (older.asked_at < first.asked_at && older.arrival < first.number && older.token > younger.token)
          return "locks: " + queue.second + ": " + describe_claim(younger.claim) + " passes " + describe_claim(older.claim) +
                 ", which is older and was waiting";
      }
  return "";
}

std::string lock_checker::find_overlap() const {
  for (auto a = holds_.begin(); a != holds_.end(); ++a) {
    std::set<lock_claim> beside{a->claim};  // holders when `a` begins
    for (auto b = holds_.begin(); b != holds_.end(); ++b) {
      const bool is_beside =
          a->claim != b->claim && a->lock == b->lock && b->from <= a->from && a->from < b->until && a->from < a->until;
      if (!is_beside) continue;
      beside.insert(b->claim);
      if (!exclude_each_other(*a, *b)) continue;
      std::ostringstream out;
      out << "locks: " << a->lock << ": " << describe_claim(b->claim) << " was sure to hold it from " << b->from << " to "
          << b->until << ", and " << describe_claim(a->claim) << " from " << a->from << " to " << a->until;
      return out.str();
    }
    if (a->mode == kv::claim_mode::counted && beside.size() > a->places)
      return "locks: " + a->lock + " has " + std::to_string(a->places) + " places, and " + std::to_string(beside.size()) +
             " were sure to hold it";
  }
  return "";
}

std::string lock_checker::check() const {
  if (!wrong_.empty()) return wrong_;
  for (const auto& hold : holds_) {
    const auto granted = tokens_.find(hold.claim);
    if (granted == tokens_.end() || granted->second != hold.token)
      return "locks: " + hold.lock + ": " + describe_claim(hold.claim) + " was told token " + std::to_string(hold.token.value) +
             ", and " +
             (granted == tokens_.end() ? "is in no record" : "has " + std::to_string(granted->second.value) + " in the record");
  }
  for (const auto& [claim, answered] : taken_back_) {
    const auto granted = granted_at_.find(claim);
    if (granted != granted_at_.end() && granted->second > answered)
      return "locks: " + describe_claim(claim) + " was taken back, and locks";
  }
  const auto overlap = find_overlap();
  return overlap.empty() ? find_passed() : overlap;
}

}  // namespace kahuna::testing
