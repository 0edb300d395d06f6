#include "actors/partition/confirmer_actor.hpp"

#include <utility>

#include "actors/fatal.hpp"
#include "actors/post.hpp"

namespace kahuna::actors {

namespace {

using self_pointer = network_pointer<confirmer_handle, confirmer_state>;

void honour(self_pointer self) {
  auto& state = self->state;
  auto outputs =
      state.settings.replica_states->read([&](const raft::replica_states& own) { return state.rounds->take_outputs(own); });
  for (auto& [peer, question] : outputs.questions) post(self, state.links.at(peer), std::move(question));
  const auto tell = [&](std::vector<raft::leadership_rounds::reads_of>& all, bool is_confirmed) {
    for (auto& reads : all) {
      const auto& to = state.partitions.at(reads.led.partition);
      post(self, to, reads_judged{std::move(reads), is_confirmed});
    }
  };
  tell(outputs.confirmed, true);
  tell(outputs.passed_on, false);
}

// Called after every input. If other messages wait, asks after them, so that they share a question.
void settle(self_pointer self) { drain_after_mailbox<confirmer_message>(self, honour); }

}  // namespace

confirmer_handle::behavior_type confirmer_actor(self_pointer self, confirmer_settings settings) {
  die_on_exceptions(self);
  auto& state = self->state;
  state.rounds = std::make_unique<raft::leadership_rounds>(settings.self, settings.timeout);
  state.settings = std::move(settings);
  return {on_each<confirmer_message>(
      [=](reads_to_confirm& asked) {
        auto& current = self->state;
        current.partitions[asked.reads.led.partition] = std::move(asked.by);
        current.rounds->on_reads(asked.reads);
        settle(self);
      },
      [=](const leadership_answered& answered) {
        self->state.rounds->on_answer(answered.peer, answered.answer);
        settle(self);
      },
      [=](const link_askable& news) {
        auto& current = self->state;
        current.rounds->on_peer(news.peer, static_cast<bool>(news.link));
        if (news.link)
          current.links[news.peer] = news.link;
        else
          current.links.erase(news.peer);
        settle(self);
      },
      [=](const node_tick&) {
        self->state.rounds->tick();
        if (self->state.rounds->waiting() != 0) settle(self);
      },
      [=](const drain&) {
        self->state.is_drain_sent = false;
        honour(self);
      },
      [=](const stop&) { self->quit(); })};
}

}  // namespace kahuna::actors
