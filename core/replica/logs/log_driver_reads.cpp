// Reads at followers (follower_reads.hpp): the follower's questions, and the leader's answers.
#include <utility>

#include "core/replica/logs/log_driver.hpp"

namespace kahuna::replica {

bool log_driver::take_for_follower(partition_id partition, kv::partition_request& request, timestamp stamp, instant now) {
  if (request.is_for_follower) {
    auto& c = carried_.at(partition);
    const bool follows = role_.role != raft::role_kind::leader && role_.leader != no_node && belongs_here(c);
    if (follows) c.reads.add(std::move(request));
    return follows;
  }
  const auto* asked = std::get_if<kv::participant_request>(&request.op);
  const auto* question = asked != nullptr ? std::get_if<kv::read_point_request>(&asked->body) : nullptr;
  if (question == nullptr || question->log != settings_.log || !leads_in(question->term) || own() == nullptr) return false;
  // The question is the follower's confirmation of this leadership (core/raft/leadership_rounds.hpp). Of three voters, two
  // suffice.
  const auto state = settings_.raft_state();
  const auto confirms = [&](node_id node) { return node == settings_.self || node == question->follower ? 1 : 0; };
  const bool is_confirmed = state.term == role_.term && !state.members.voters.empty() && state.members.agreed(confirms) == 1;
  find(partition)->follower_reads().name_read_index(request.origin, {own()->core->applied_index(), role_.term}, is_confirmed,
                                                    stamp, now);
  return true;
}

void log_driver::on_read_indexes(const std::vector<kv::partition_reply>& answers, instant now) {
  for (const auto& answer : answers) {
    const auto* point = std::get_if<kv::read_point>(std::get_if<kv::participant_response>(&answer.response));
    for (auto& [partition, c] : carried_)
      if (c.reads.take_answer(answer.origin, point, now) && point != nullptr && point->applied > c.core->applied_index())
        pending_.inputs.emplace_back(raft::known_committed{{point->log_applied, point->log_term}});
  }
  serve_due_reads(now);
}

// Is called after each entry, because the next one may take a partition past its read index.
void log_driver::serve_due_reads(instant now) {
  for (auto& [partition, c] : carried_) {
    if (!c.reads.is_due(last_added(c))) continue;
    step_added(now);
    auto due = c.reads.take_due(c.core->applied_index(), now);
    evaluate_in_turn(partition, due, nullptr, {}, now);
  }
}

void log_driver::ask_for_read_points(instant now) {
  serve_due_reads(now);
  for (auto& [partition, c] : carried_) {
    if (c.reads.is_idle()) continue;
    if (c.reads.wants_question()) {
      c.reads.note_question(++last_question_, now);
      const kv::read_point_request question{settings_.self, settings_.log, settings_.raft_state().term};
      pending_.questions.push_back(
          {last_question_, kv::participant_request{partition, {}, {}, {}, 0, question}, follower_reads::timeout.count()});
    }
    refuse_reads(c.reads.take_refused(now));
  }
}

void log_driver::refuse_reads(const std::vector<kv::partition_request>& reads) {
  for (const auto& read : reads)
    pending_.replies.push_back(
        {read.origin, error{errc::not_leader, "this follower cannot answer the read now; ask the leader"}});
}

}  // namespace kahuna::replica
