#include "core/raft/leadership_rounds.hpp"

#include <algorithm>
#include <limits>
#include <tuple>

#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"

namespace kahuna::raft {

// --- states ----------------------------------------------------------------------------------------------------

void replica_states::take(partition_id partition, const ready& news) {
  if (!is_changed_by(news)) return;
  auto& known = of_[partition];
  if (news.role) {
    known.term = news.role->term;
    known.leader = news.role->leader;
  }
  if (news.configuration) known.members = news.configuration->members;
}

const replica_state* replica_states::find(partition_id partition) const {
  const auto found = of_.find(partition);
  return found == of_.end() ? nullptr : &found->second;
}

leadership_answer replica_states::answer(const leadership_question& question) const {
  leadership_answer said{question.number, {}};
  for (const auto& led : question.led) {
    const auto* own = find(led.partition);
    const bool is_newer = own != nullptr && own->term > led.term && !KAHUNA_PLANTED("read.newer_term_not_told");
    if (own == nullptr || is_newer) said.unconfirmed.push_back(led.partition);
  }
  return said;
}

// --- the rounds ---------------------------------------------------------------------------------------------------

void leadership_rounds::on_reads(const reads_of& asked) {
  const auto& led = asked.led;
  if (asked.reads.empty()) return;
  auto& of = waiting_[led.partition];
  // Reads of an earlier leadership were refused when it ended, and its answers do not count for this one.
  if (of.term != led.term) of = {led.term, {}, {}};
  for (const auto& one : asked.reads) of.reads.push_back({one, last_question_, ticks_});
}

void leadership_rounds::on_answer(node_id from, const leadership_answer& answer) {
  const auto found = peers_.find(from);
  if (found == peers_.end() || found->second.asked != answer.number || answer.number == 0) {
    KAHUNA_SOMETIMES("read.answer_to_an_earlier_question");
    return;
  }
  auto& asked = found->second;
  for (const auto& led : asked.led) {
    const auto of = waiting_.find(led.partition);
    if (of == waiting_.end() || of->second.term != led.term) continue;
    const bool is_confirmed = std::ranges::find(answer.unconfirmed, led.partition) == answer.unconfirmed.end();
    auto& said = of->second.words[from];
    (is_confirmed ? said.confirmed : said.unconfirmed) = answer.number;
  }
  asked.asked = 0;
  asked.led.clear();
  asked.is_silent = false;
  if (!is_race() || asked.raced_in_tick == ticks_) return;
  asked.raced_in_tick = ticks_;
  asked.place = answered_in_race_++;
}

void leadership_rounds::on_peer(node_id peer, bool is_askable) {
  // A question under way may be lost with the connection.
  peers_.erase(peer);
  if (is_askable) peers_[peer];
}

void leadership_rounds::tick() {
  ++ticks_;
  if (is_race()) answered_in_race_ = 0;
  for (auto& [node, asked] : peers_)
    if (asked.asked != 0 && ticks_ - asked.asked_in_tick > timeout_) {
      asked.asked = 0;
      asked.led.clear();
      asked.is_silent = true;
    }
}

leadership_rounds::outputs leadership_rounds::take_outputs(const replica_states& own) {
  outputs out;
  std::map<node_id, std::vector<leadership>> wanted;
  for (auto it = waiting_.begin(); it != waiting_.end();) {
    auto& [partition, of] = *it;
    const leadership led{partition, of.term};
    const auto* replica_state = own.find(partition);
    const bool is_leading =
        replica_state != nullptr && replica_state->term == of.term && !replica_state->members.voters.empty();
    if (is_leading)
      if (auto confirmed = take_confirmed(of, replica_state->members); !confirmed.empty())
        out.confirmed.push_back({led, std::move(confirmed)});
    if (!of.reads.empty() && (!is_leading || is_hopeless(of, replica_state->members))) {
      KAHUNA_SOMETIMES("read.passed_on_to_the_group");
      auto& rest = out.passed_on.emplace_back(reads_of{led, {}}).reads;
      for (const auto& waiting : std::exchange(of.reads, {})) rest.push_back(waiting.asked);
    }
    if (of.reads.empty()) {
      it = waiting_.erase(it);
      continue;
    }
    ask(led, of, replica_state->members, wanted);
    ++it;
  }
  for (auto& [node, led] : wanted) {
    auto& asked = peers_.at(node);
    asked.asked = ++last_question_;
    asked.asked_in_tick = ticks_;
    asked.led = std::move(led);
    out.questions.emplace_back(node, leadership_question{asked.asked, asked.led});
  }
  return out;
}

// Takes the reads that came before a question which a majority confirmed. This replica counts as confirming.
std::vector<read> leadership_rounds::take_confirmed(group& of, const configuration& members) const {
  constexpr auto now = std::numeric_limits<std::uint64_t>::max();
  const auto reached = members.agreed([&](node_id node) {
    if (node == self_) return now;
    const auto said = of.words.find(node);
    return said == of.words.end() ? 0 : said->second.confirmed;
  });
  const auto end = std::ranges::find_if(of.reads, [&](const waiting_read& waiting) {
    return KAHUNA_PLANTED("read.confirmed_by_an_earlier_round") ? waiting.came_after > reached : waiting.came_after >= reached;
  });
  std::vector<read> confirmed;
  for (auto at = of.reads.begin(); at != end; ++at) confirmed.push_back(at->asked);
  of.reads.erase(of.reads.begin(), end);
  return confirmed;
}

bool leadership_rounds::is_hopeless(const group& of, const configuration& members) const {
  const auto& oldest = of.reads.front();
  if (ticks_ - oldest.came_in_tick > timeout_) return true;
  const auto may_confirm = members.agreed([&](node_id node) {
    if (node == self_) return 1;
    const auto said = of.words.find(node);
    const bool has_refused = said != of.words.end() && said->second.unconfirmed > oldest.came_after;
    return peers_.contains(node) && !has_refused ? 1 : 0;
  });
  return may_confirm == 0;
}

void leadership_rounds::ask(const leadership& led, const group& of, const configuration& members,
                            std::map<node_id, std::vector<leadership>>& wanted) const {
  std::vector<node_id> useful;
  for (const auto voter : members.all_voters()) {
    const auto askable = peers_.find(voter);
    if (askable == peers_.end() || askable->second.asked != 0) continue;
    const auto said = of.words.find(voter);
    const auto last = said == of.words.end() ? 0 : std::max(said->second.confirmed, said->second.unconfirmed);
    if (last <= of.reads.back().came_after) useful.push_back(voter);
  }
  if (useful.empty()) return;
  const auto quickest = is_race() ? useful : quickest_majority(of, members);
  for (const auto voter : useful)
    if (std::ranges::find(quickest, voter) != quickest.end()) wanted[voter].push_back(led);
}

// Returns all voters that can be asked if those likely to confirm are no majority.
std::vector<node_id> leadership_rounds::quickest_majority(const group& of, const configuration& members) const {
  std::vector<std::tuple<bool, std::size_t, node_id>> by_place;  // first those likely to confirm
  for (const auto voter : members.all_voters()) {
    const auto askable = peers_.find(voter);
    if (askable == peers_.end()) continue;
    const auto said = of.words.find(voter);
    const bool has_refused = said != of.words.end() && said->second.unconfirmed > of.reads.front().came_after;
    by_place.emplace_back(has_refused || is_late(askable->second), askable->second.place, voter);
  }
  std::ranges::sort(by_place);
  std::vector<node_id> quickest;
  const auto is_counted = [&](node_id node) {
    return node == self_ || std::ranges::find(quickest, node) != quickest.end() ? 1 : 0;
  };
  bool is_likely_enough = true;
  for (const auto& [is_unlikely, place, voter] : by_place) {
    if (is_likely_enough && members.agreed(is_counted) == 1) break;
    is_likely_enough = is_likely_enough && !is_unlikely;
    quickest.push_back(voter);
  }
  return quickest;
}

}  // namespace kahuna::raft
