#include "actors/partition/raft_peer_actor.hpp"

#include <utility>

#include "actors/fatal.hpp"
#include "actors/post.hpp"

namespace kahuna::actors {

namespace {

using self_pointer = network_pointer<raft_peer_handle, raft_peer_state>;

void look_at_exit(self_pointer self) {
  using outcome = replica::log_exit::outcome;
  auto& state = self->state;
  const auto now = now_of(*self);
  const auto found = state.exit.look(*state.core, now);
  if (found == outcome::leaves)
    state.core->step(raft::propose{state.core->term(), {state.exit.last_entry()}}, now);
  else if (found == outcome::stays)
    post(self, state.partition, raft_events{.stays = true});
}

void tell_rest(self_pointer self, bool is_resting) {
  self->state.is_resting = is_resting;
  post(self, self->state.cluster, log_rests{self->state.settings.partition, is_resting});
}

void step(self_pointer self, raft::raft_input input) {
  auto& state = self->state;
  if (state.is_out_of_service) return;
  const auto now = now_of(*self);
  state.exit.note_input(input, now);
  state.core->step(std::move(input), now);
  state.commits.note(state.core->commit_index(), now);
  look_at_exit(self);
  if (state.is_resting && !state.exit.rests(*state.core, now)) tell_rest(self, false);
}

void receive(self_pointer self, raft::receive received) {
  auto& state = self->state;
  const auto& message = received.message;
  const auto is_to_take_over = [&](const raft::replica_states& all) { return state.exit.is_to_take_over(message, all); };
  if (replica::log_exit::is_late_campaign(*state.core, message) && state.settings.replica_states->read(is_to_take_over))
    step(self, raft::take_over{});
  step(self, std::move(received));
}

// The one place that persists, sends and tells the partition; in which order and why is said in core/replica/outputs.hpp.
void honour(self_pointer self, raft::ready ready) {
  auto& state = self->state;
  const auto partition = state.settings.partition;
  state.settings.replica_states->take(partition, ready);
  if (ready.role && !ready.leadership_reason.empty())
    state.settings.elections->write(severity::info, ready.role->role == raft::role_kind::leader ? "leadership gained" : "leadership lost",
                                    {{"log", std::to_string(partition.value)}, {"term", std::to_string(ready.role->term.value)}, {"reason", std::string(ready.leadership_reason)}});
  if (auto report = state.orders->take_news(ready)) post(self, state.partition, group_reported{report->to, std::move(report->report)});
  for (const auto& message : ready.messages)
    if (const auto* append = std::get_if<raft::append_request>(&message.body); append != nullptr && !append->entries.empty())
      state.settings.metrics->append_sent(append->entries.size());

  auto outputs = replica::sort_out(partition, std::move(ready));
  if (outputs.write) post(self, state.log_writer, append_to_log{partition, std::move(*outputs.write)});
  for (auto& [peer, bodies] : outputs.messages)
    if (const auto link = state.links.find(peer); link != state.links.end())
      post(self, link->second, peer_output{partition, std::move(bodies)});
  if (const auto ended = state.exit.note_committed(outputs.events.committed, now_of(*self))) state.core->step(*ended, now_of(*self));
  // The leader of a partition that has left is that of the shared log.
  if (outputs.leader && !state.exit.is_left()) post(self, state.cluster, leaders_changed{{*outputs.leader}});
  if (!outputs.events.is_empty()) post(self, state.partition, std::move(outputs.events));
  if (!outputs.snapshots.is_empty()) post(self, state.partition, std::move(outputs.snapshots));
  for (auto& order : outputs.fetches) {
    const raft::fetched done{order.number};
    state.settings.reading->run(std::move(order), [to = raft_peer_handle(self), done] { post(to, raft_inputs{{done}}); });
  }
}

void honour_all(self_pointer self) {
  auto& state = self->state;
  while (!state.is_out_of_service && state.core->has_ready()) honour(self, state.core->take_ready());
}

// Ends every input: at once where nothing else waits, else after what does, so that it all goes together.
void settle(self_pointer self) {
  if (self->state.core->has_ready()) drain_after_mailbox<raft_peer_message>(self, honour_all);
}

// Whether a follower's wait for its silent leader may end before the next tick.
bool is_election_near(self_pointer self) {
  const auto& core = *self->state.core;
  const auto left = core.election_deadline() - now_of(*self);
  return core.role() == raft::role_kind::follower && left > duration{} && left < self->state.settings.options.heartbeat_interval;
}

void tick_at_election_deadline(self_pointer self) {
  const auto deadline = self->state.core->election_deadline();
  if (std::exchange(self->state.extra_tick_at, deadline) == deadline) return;
  post_to_self<raft_peer_message>(self, node_tick{}, std::max(deadline - now_of(*self), duration{}));
}

replica_status status_of(const raft_peer_state& state, instant now) {
  const auto& core = *state.core;
  const auto role = state.is_out_of_service ? raft::role_kind::follower : core.role();
  return {state.settings.partition, role,                 core.term(),     state.is_out_of_service ? no_node : core.leader(),
          core.commit_index(),      core.applied_index(), core.describe(), core.last_index(), core.match_indexes(),
          core.members().is_voter(state.settings.self), !state.is_out_of_service && core.has_caught_up(), core.received_snapshot_bytes(),
          state.commits.long_committed(now)};
}

}  // namespace

raft_peer_handle::behavior_type raft_peer_actor(self_pointer self, raft_peer_settings settings, partition_handle partition,
                                                log_writer_handle log_writer, cluster_handle cluster,
                                                std::map<node_id, link_handle> links) {
  die_on_exceptions(self);
  auto& state = self->state;
  state.core = std::make_unique<raft::raft_core>(settings.self, settings.voters, settings.options, settings.found,
                                                 *settings.log, prng(settings.seed), now_of(*self));
  state.orders = std::make_unique<replica::voter_changes>(settings.partition);
  state.exit = replica::log_exit(settings.is_left, settings.options.election_timeout);
  state.settings = std::move(settings);
  state.partition = std::move(partition);
  state.log_writer = std::move(log_writer);
  state.cluster = std::move(cluster);
  state.links = std::move(links);

  return {on_each<raft_peer_message>(
      [=](partition_outputs& outputs) {
        if (outputs.is_out_of_service) self->state.is_out_of_service = true;
        if (outputs.has_left) self->state.exit.note_left();
        const auto leaves = outputs.leaves;
        const auto term = outputs.proposal_term;
        replica::pass_on(std::move(outputs), [=](raft::raft_input input) { step(self, std::move(input)); });
        // After all that the partition has proposed.
        if (leaves) self->state.exit.begin(*leaves, term, now_of(*self));
        if (!self->state.is_out_of_service) look_at_exit(self);
        settle(self);
      },
      [=](peer_input& input) {
        for (auto& message : input.messages) receive(self, std::move(message));
        settle(self);
      },
      [=](const log_persisted& done) {
        step(self, raft::persisted{done.write_number});
        settle(self);
      },
      [=](const drain&) {
        self->state.is_drain_sent = false;
        honour_all(self);
      },
      [=](raft_inputs& news) {
        const auto deadline = self->state.core->election_deadline();
        for (auto& input : news.inputs) step(self, std::move(input));
        // A campaign that was put forward is not to wait for the next tick.
        if (self->state.core->election_deadline() < deadline) tick_at_election_deadline(self);
        settle(self);
      },
      [=](group_ordered& ordered) {
        auto& current = self->state;
        if (current.is_out_of_service || current.core->role() != raft::role_kind::leader) return;
        current.exit.note_change(ordered.order.version);
        for (auto& input : current.orders->take(ordered.by, std::move(ordered.order))) step(self, std::move(input));
        settle(self);
      },
      [=](const links_changed& news) { self->state.links = news.links; },
      [=](const node_tick&) {
        self->state.settings.metrics->mailbox_seen(self->name(), self->mailbox().size());
        if (self->state.exit.rests(*self->state.core, now_of(*self))) return tell_rest(self, true);
        step(self, raft::tick{});
        if (is_election_near(self)) tick_at_election_deadline(self);
        settle(self);
      }),
      [=](const get_status&) { return status_of(self->state, now_of(*self)); }};
}

}  // namespace kahuna::actors
