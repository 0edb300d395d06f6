// Confirms reads for all partitions of a node, like actors/partition/confirmer_actor.cpp and the gateways that answer it.
#include <utility>

#include "tests/sim/cluster/node.hpp"

namespace kahuna::testing {

bool node::confirms_reads() const { return board_.w.options.reads == raft::read_mode::read_index; }

void node::confirm(raft::leadership_rounds::reads_of reads) {
  for (const auto& read : reads.reads) board_.watch.read_came(id(), reads.led, read);
  rounds_->on_reads(reads);
  settle_rounds();
}

// A broken link loses its open questions.
void node::look_who_can_be_asked() {
  for (const auto& other : board_.nodes) {
    if (other.get() == this) continue;
    const bool can_be_asked = other->is_up();
    const auto known = askable_.find(other->id());
    if (can_be_asked ? known != askable_.end() && known->second == other->life_ : known == askable_.end()) continue;
    can_be_asked ? static_cast<void>(askable_[other->id()] = other->life_) : static_cast<void>(askable_.erase(other->id()));
    rounds_->on_peer(other->id(), can_be_asked);
  }
}

// Sometimes processes waiting messages first.
void node::settle_rounds() {
  if (is_drain_sent_) return;
  if (!board_.w.dice.chance(1, 4)) return honour_rounds();
  is_drain_sent_ = true;
  post(board_.w.draw(0, 200), [this] {
    is_drain_sent_ = false;
    honour_rounds();
  });
}

void node::honour_rounds() {
  auto outputs = rounds_->take_outputs(replica_states_);
  for (auto& [peer, question] : outputs.questions) ask(peer, std::move(question));
  for (const auto& reads : outputs.confirmed)
    for (const auto& read : reads.reads) board_.watch.read_confirmed(id(), reads.led, read);
  for (auto& reads : outputs.confirmed)
    if (auto* r = find_replica(reads.led.partition)) r->take_judged(std::move(reads), true);
  for (auto& reads : outputs.passed_on)
    if (auto* r = find_replica(reads.led.partition)) r->take_judged(std::move(reads), false);
}

// The answer uses the same connection, so another life of the node drops it.
void node::ask(node_id peer, raft::leadership_question question) {
  send_to_node(peer, [from = id(), asked_in = life_, question = std::move(question)](node& there) {
    const auto said = there.takes_part() ? there.replica_states_.answer(question) : raft::replica_states().answer(question);
    there.send_to_node(from, [by = there.id(), asked_in, answer = said](node& asking) {
      if (asking.life_ != asked_in) return;
      asking.rounds_->on_answer(by, answer);
      asking.settle_rounds();
    });
  });
}

}  // namespace kahuna::testing
