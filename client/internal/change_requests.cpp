#include "client/internal/change_requests.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include "core/routing/history_rules.hpp"
#include "messages/frame_table.hpp"

namespace kahuna::client {

namespace {

// The pause between attempts; shorter if the node asked does not lead.
constexpr std::chrono::milliseconds retry_interval{250};
constexpr std::chrono::milliseconds not_leader_pause{20};

std::uint64_t token_of(const change_requests::request& asked) {
  return std::visit([](const auto& request) { return request.token; }, asked);
}

bool changes_anything(const change_requests::request& asked) {
  const auto* access = std::get_if<messages::access_request>(&asked);
  return access == nullptr || !access::only_reads(access->what);
}

}  // namespace

void change_requests::add(request asked, instant deadline, answered done) {
  changes_.push_back({std::move(asked), deadline, {}, {}, false, {}, std::move(done)});
}

template <class Wanted>
std::vector<change_requests::change> change_requests::extract(Wanted wanted) {
  std::vector<change> found;
  std::erase_if(changes_, [&](change& one) {
    if (!wanted(one)) return false;
    found.push_back(std::move(one));
    return true;
  });
  return found;
}

void change_requests::reply_came(node_slot slot, std::uint64_t token, result<messages::access_reply> reply, instant now) {
  const auto found =
      std::find_if(changes_.begin(), changes_.end(), [&](const change& c) { return token_of(c.asked) == token; });
  if (found == changes_.end()) return;
  const auto code = reply ? std::nullopt : std::optional(reply.error().code);
  if (const auto at = found->at.find(slot); at != found->at.end() && --at->second == 0) found->at.erase(at);
  // Partition 0 may have taken the change nevertheless.
  found->is_outcome_unknown |= code == errc::leadership_lost;
  const bool is_for_another = code == errc::not_leader || code == errc::leadership_lost || code == errc::overloaded;
  if (is_for_another) found->sent_at = now - retry_interval + not_leader_pause;
  if (code == errc::unavailable) found->refusal = reply.error();
  const bool is_answered = !is_for_another && code != errc::unavailable;
  if (!is_answered && !is_refused(*found)) return;
  const auto one = std::move(*found);
  changes_.erase(found);
  if (is_answered) return one.done(std::move(reply));
  refuse(one, *one.refusal);
}

void change_requests::node_lost(node_slot slot) {
  for (auto& one : changes_) one.is_outcome_unknown |= one.at.erase(slot) != 0;
}

bool change_requests::may_be_taken(const change& one) {
  return changes_anything(one.asked) && (one.is_outcome_unknown || !one.at.empty());
}

bool change_requests::is_refused(const change& one) { return one.refusal && (one.at.empty() || !changes_anything(one.asked)); }

void change_requests::refuse(const change& one, const error& why) {
  one.done(may_be_taken(one) ? error{errc::timeout, "the change may already have been accepted: " + why.message} : why);
}

void change_requests::end(std::vector<change> late) {
  for (const auto& one : late) {
    if (one.refusal)
      refuse(one, *one.refusal);
    else if (one.sent_at == instant{})
      one.done(error{errc::unavailable, "no node could be reached in time"});
    else if (may_be_taken(one))
      one.done(error{errc::timeout,
                     "partition 0 did not answer in time; the change may have been accepted, so repeat it to be sure"});
    else
      one.done(error{errc::unavailable, "no leader of partition 0 answered in time; see kahuna-cli status, then retry"});
  }
}

void change_requests::end_late(instant now) {
  end(extract([&](const change& one) { return now >= one.deadline || is_refused(one); }));
}

void change_requests::end_all() { end(std::exchange(changes_, {})); }

void change_requests::refuse_all(const error& why) {
  for (const auto& one : std::exchange(changes_, {})) refuse(one, why);
}

std::vector<change_requests::request> change_requests::take_due(node_slot slot, instant now) {
  std::vector<request> due;
  for (auto& one : changes_) {
    // A repetition that the deadline cuts off would turn a certain failure into an unknown outcome.
    if (one.refusal || (one.sent_at != instant{} && std::min(now - one.sent_at, one.deadline - now) < retry_interval)) continue;
    one.sent_at = now;
    ++one.at[slot];
    due.push_back(one.asked);
  }
  return due;
}

}  // namespace kahuna::client
