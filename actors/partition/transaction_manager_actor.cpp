#include "actors/partition/transaction_manager_actor.hpp"

#include <utility>

#include "actors/fatal.hpp"
#include "actors/post.hpp"
#include "actors/partition/raft_peer_actor.hpp"

namespace kahuna::actors {

namespace {

using self_pointer = evaluating_pointer<transaction_manager_handle, transaction_manager_state>;

// The one place that asks and answers. Whatever is lost from here on is asked again, or answered by a deadline.
void honour(self_pointer self) {
  auto& state = self->state;
  auto ready = state.core->take_ready();
  if (!ready.own.empty()) post(self, state.carrier, client_operations{std::move(ready.own), state.settings.options.self});
  for (auto& wanted : ready.joint) post(self, state.carrier, joint_commit_asked{std::move(wanted)});
  if (!ready.remote.empty()) post(self, state.gateway, manager_requests{std::move(ready.remote), transaction_manager_handle(self)});
  if (!ready.replies.empty()) post(self, state.gateway, partition_replies{std::move(ready.replies)});
}

// At once where nothing else waits, else behind what does, so that it all goes together.
void step(self_pointer self, kv::manager_input input) {
  auto& state = self->state;
  state.core->step(std::move(input), state.settings.clock->now(), now_of(*self));
  // After a pause, so that the other actors of this thread come first.
  if (state.core->has_running_scripts() && !std::exchange(state.is_turn_sent, true))
    post_to_self<transaction_manager_message>(self, pause_ended{}, std::chrono::microseconds(100));
  drain_after_mailbox<transaction_manager_message>(self, honour);
}

}  // namespace

transaction_manager_handle::behavior_type transaction_manager_actor(self_pointer self, transaction_manager_settings settings,
                                                                    partition_handle partition, gateway_handle gateway) {
  die_on_exceptions(self);
  auto& state = self->state;
  state.core = std::make_unique<kv::transaction_manager_core>(settings.options, prng(settings.seed));
  self->report_turns_to(settings.load);
  state.settings = std::move(settings);
  state.carrier = std::move(partition);
  state.gateway = std::move(gateway);
  return {on_each<transaction_manager_message>(
      [=](manager_update& update) {
        self->state.carrier = caf::actor_cast<partition_handle>(self->current_sender());
        step(self, std::move(update.news));
      },
      [=](manager_answers& answers) { step(self, kv::remote_answers{std::move(answers.replies)}); },
      [=](const drain&) {
        self->state.is_drain_sent = false;
        honour(self);
      },
      [=](const node_tick&) {
        step(self, kv::manager_tick{});
        self->state.settings.metrics->transactions_ended(self->state.core->take_counts());
      },
      [=](const pause_ended&) {
        self->state.is_turn_sent = false;
        step(self, kv::manager_turn{});
      })};
}

}  // namespace kahuna::actors
