#include "actors/partition/partition_actor.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "actors/fatal.hpp"
#include "actors/post.hpp"
#include "actors/partition/transaction_manager_actor.hpp"
#include "core/base/overloaded.hpp"
#include "core/replica/logs/joint_entry.hpp"
#include "core/replica/logs/log_moves.hpp"
#include "core/routing/leader_setting.hpp"
#include "messages/codec/codec.hpp"
#include "messages/codec/receipts.hpp"
#include "messages/connection/caf_logger.hpp"

namespace kahuna::actors {

namespace {

using self_pointer = evaluating_pointer<partition_handle, partition_state>;

// A partition and the log of its number are looked for in two places at most while it moves from one to the other.
constexpr std::uint32_t passed_on_max = 3;
// About 2,000 small writes.
constexpr std::size_t applied_bytes_max = 256 << 10;

partition_id partition_of(const partition_state& state) { return state.settings.raft.partition; }

void take_system_operation(self_pointer self, system_operation& asked) {
  auto& state = self->state;
  auto* core = state.driver->find(partition_of(state));
  if (core == nullptr) return;
  const auto now = state.settings.clock->now();
  kv::operations work;
  work.stamp = now;
  work.requests.push_back(replica::system_request(asked.token, std::move(asked.op), now));
  core->step(std::move(work), now_of(*self));
}

// --- partitions that come and go

void honour(self_pointer self, replica::driver_outputs outputs);

// Empty handles: that replica is not known here.
home_of_carried home_of(self_pointer self, partition_id partition) {
  const auto& state = self->state;
  if (partition == partition_of(state)) return {partition_handle(self), state.transaction_manager};
  const auto found = state.homes.find(partition);
  auto known = found == state.homes.end() ? home_of_carried{} : found->second;
  if (state.logs != nullptr) known.home = partition.value < state.logs->size() ? (*state.logs)[partition.value] : partition_handle();
  return known;
}

// Where to look for a partition that is not carried here; none: nowhere.
partition_handle other_log_of(self_pointer self, partition_id partition) {
  if (partition != partition_of(self->state)) return home_of(self, partition).home;
  return partition == replica::shared_log ? partition_handle() : home_of(self, self->state.moves->host()).home;
}

void deliver_moves(self_pointer self) {
  for (auto& output : self->state.moves->take_ready())
    std::visit(overloaded{
                   [&](replica::addressed_message& sent) {
                     const auto home = home_of(self, sent.message.partition);
                     if (const auto to = home_of(self, sent.to).home) post(self, to, move_step{std::move(sent.message), home});
                   },
                   [&](const replica::carrier_change& change) {
                     if (const auto by = home_of(self, change.log).home) post(self, self->state.gateway, partition_carried{change.partition, by, change.log});
                   },
                   [&](replica::driver_outputs& outputs) { honour(self, std::move(outputs)); },
               },
               output);
}

// The log's Raft peer falls silent, and so cannot say that this node no longer leads.
void withdraw_leaderships(self_pointer self) {
  const auto& driver = *self->state.driver;
  leaders_changed withdrawn;
  for (const auto partition : driver.partitions())
    if (const auto role = driver.role_of(partition); role.role == raft::role_kind::leader)
      withdrawn.partitions.push_back({partition, role.term, no_node});
  if (!withdrawn.partitions.empty()) post(self, self->state.cluster, std::move(withdrawn));
}

void report_fault(self_pointer self) {
  auto& state = self->state;
  if (state.is_fault_told) return;
  const auto fault = state.driver->fault();
  if (!fault) return;
  state.is_fault_told = true;
  partition_outputs last_words;
  last_words.is_out_of_service = true;
  post(self, state.raft_peer, std::move(last_words));
  state.settings.damages->note(fault->message);
  state.settings.events->write(severity::error, "partition out of service", {{"partition", std::to_string(partition_of(state).value)}, {"reason", fault->message}});
  withdraw_leaderships(self);
}

// The one place that proposes, asks and answers. A reply is in the cores' output only when what it was computed from is
// applied here; lost after that, the client asks again and the request window answers.
void honour(self_pointer self, replica::driver_outputs outputs) {
  auto& state = self->state;
  auto& events = *state.settings.events;
  const auto log = partition_of(state);
  state.settings.clock->observe(state.driver->last_stamp());
  if (state.confirmer && !outputs.raft.reads.empty())
    post(self, state.confirmer,
               reads_to_confirm{{{log, state.driver->role().term}, std::exchange(outputs.raft.reads, {})}, partition_handle(self)});
  if (!outputs.raft.is_empty()) post(self, state.raft_peer, std::move(outputs.raft));
  if (!outputs.questions.empty()) post(self, state.gateway, manager_requests{std::move(outputs.questions), partition_handle(self)});
  for (auto& [partition, order] : outputs.fetches) {
    const order_fetched done{partition, order.number};
    state.settings.raft.reading->run(std::move(order), [to = partition_handle(self), done] { post(to, done); });
  }
  for (auto& [partition, news] : outputs.managers) {
    post(self, partition == log ? state.transaction_manager : state.homes.at(partition).manager, manager_update{std::move(news)});
  }
  std::erase_if(outputs.replies, [&](kv::partition_reply& reply) {
    const auto* failure = std::get_if<error>(&reply.response);
    if (failure != nullptr && failure->code == errc::data_corrupted) state.settings.damages->note(failure->message);
    if (!replica::is_from_system(reply.origin)) return false;
    post(self, state.cluster, system_answer{reply.origin & ~system_origin, std::move(reply.response)});
    return true;
  });
  if (!outputs.replies.empty()) post(self, state.gateway, partition_replies{std::move(outputs.replies)});

  for (const auto& input : outputs.inputs)
    if (const auto* opened = std::get_if<raft::snapshot_opened>(&input))
      events.write(severity::info, "sending a snapshot",
                   {{"partition", std::to_string(log.value)},
                    {"to", std::to_string(opened->peer.value)},
                    {"index", std::to_string(opened->index.value)}});
  if (!outputs.inputs.empty()) post(self, state.raft_peer, raft_inputs{std::move(outputs.inputs)});
  for (const auto& [partition, index] : outputs.installed) {
    if (index != outputs.returned_at)
      events.write(severity::info, "snapshot installed",
                   {{"partition", std::to_string(partition.value)}, {"index", std::to_string(index.value)}});
    if (partition == log) post(self, state.data_keeper, flush_data{false});
  }
  state.moves->on_outputs(outputs, now_of(*self));
  deliver_moves(self);
  if (outputs.transactions != kv::transaction_counts{}) state.settings.metrics->transactions_ended(outputs.transactions);
  if (!outputs.leaders.empty()) {
    post(self, state.cluster, leaders_changed{std::move(outputs.leaders)});
    if (state.is_fault_told) withdraw_leaderships(self);
  }
  report_fault(self);
}

partition_status status_of(const partition_state& state, partition_id partition) {
  const auto* core = state.driver->find(partition);
  if (core == nullptr) return {partition, {}, "changing its log", partition};
  return {partition, core->look(), core->describe(), partition_of(state)};
}

// Judges transactions by the present time: a lease may have ended since they came.
void finish_turn(self_pointer self) {
  auto& state = self->state;
  honour(self, state.driver->finish_turn(std::exchange(state.joint_commits, {}), state.settings.clock->now(), now_of(*self)));
  const auto pause = state.driver->next_turn();
  if (pause == duration{} && !std::exchange(state.is_drain_sent, true)) post_to_self<partition_message>(self, drain{});
  if (pause > duration{} && !std::exchange(state.is_pause_timed, true)) post_to_self<partition_message>(self, pause_ended{}, *pause);
}

// Ends every input: at once where nothing else waits, else after what does, so that it all goes together.
void settle(self_pointer self) { drain_after_mailbox<partition_message>(self, finish_turn); }

replica::carried_partition carried_of(const partition_settings& settings) {
  replica::carried_partition carried;
  carried.partition = settings.raft.partition;
  carried.store = settings.store;
  carried.continue_after = settings.continue_after;
  auto options = settings.options;
  options.slices = settings.manager.options.slices;
  options.receipts = settings.manager.options.receipts;
  carried.make_core = [id = carried.partition, options, store = settings.store] {
    return std::make_unique<kv::partition_core>(
        id, options, *store, [](std::string_view payload) { return messages::decode<kv::write_batch>(payload); });
  };
  return carried;
}

raft::replica_state raft_state_of(const partition_state& state) {
  return state.settings.raft.replica_states->read([&](const raft::replica_states& all) {
    const auto* own = all.find(partition_of(state));
    return own != nullptr ? *own : raft::replica_state{};
  });
}

replica::driver_settings driver_settings_of(self_pointer self, const partition_settings& settings) {
  replica::driver_settings driver;
  driver.log = settings.raft.partition;
  driver.encode = [level = settings.level](const kv::write_batch& batch) { return messages::encode(batch, level->get()); };
  driver.take_permit = [permits = settings.snapshot_permits]() -> std::shared_ptr<void> {
    if (!permits->try_take()) return nullptr;
    return {permits.get(), [permits](void*) { permits->give_back(); }};
  };
  driver.piece_bytes_max = [bytes = settings.snapshot_piece_bytes](std::uint64_t) { return bytes; };
  driver.timeout_with_transactions = std::chrono::seconds(3);
  driver.clock = [self] { return now_of(*self); };
  if (settings.time != nullptr) driver.budget = settings.time;
  driver.applied_bytes_max = applied_bytes_max;
  driver.pressure = settings.pressure;
  driver.self = settings.raft.self;
  driver.raft_state = [self] { return raft_state_of(self->state); };
  return driver;
}

// --- operations

// Steps what is carried here, and passes on what is not.
template <class Message, class Step>
void take_for(self_pointer self, Message& message, const Step& step) {
  auto& state = self->state;
  const auto partition = message.partition.value_or(partition_of(state));
  if (state.driver->find(partition) != nullptr) return step(partition);
  const auto to = other_log_of(self, partition);
  if constexpr (requires { message.passed_on; })
    if (!to || ++message.passed_on > passed_on_max) {
      partition_replies refused;
      for (const auto& request : message.requests)
        if (!kv::is_from_manager(request.origin))
          refused.replies.push_back({request.origin, error{errc::not_leader, "the partition is changing its log; retry"}});
      if (!refused.replies.empty()) post(self, state.gateway, std::move(refused));
      return;
    }
  message.partition = partition;
  if (to) post(self, to, std::move(message));
}

void take_operations(self_pointer self, client_operations& operations) {
  auto& state = self->state;
  take_for(self, operations, [&](partition_id partition) {
    state.driver->admit(partition, std::move(operations.requests), operations.held, state.settings.clock->now(), now_of(*self));
  });
}

// --- logs

void change_log(self_pointer self, const replica::log_move& move) {
  auto& state = self->state;
  const auto now = now_of(*self);
  if (move.members.voters.empty()) return honour(self, state.driver->begin_to_leave({move.version, move.shared_term, move.host}, now));
  if (move.partition == partition_of(state)) {
    // An older version would lower the log's change_id, and so permit an outdated order to join a former host.
    if (move.version < raft_state_of(state).members.change_id) return;
    if (const auto host = other_log_of(self, move.partition)) post(self, host, log_move_ordered{move});
    return;
  }
  // An older partition map may name former voters, or those that are being replaced.
  if (const auto members = raft_state_of(state).members; members.voters != move.members.voters || move.version < members.change_id) return;
  honour(self, state.driver->begin_to_return(move.partition, move.members, state.settings.clock->now(), now));
}

// One partition at a time, so that operations of the others come in between.
void sweep(self_pointer self, const sweep_tick& due) {
  auto& state = self->state;
  const auto all = state.driver->partitions();
  const auto at = std::lower_bound(all.begin(), all.end(), due.partition.value_or(partition_id{}));
  if (at == all.end()) return state.sweeps.end();
  const auto began = now_of(*self);
  state.driver->find(*at)->step(kv::sweep{state.settings.clock->now(), due.history}, began);
  const auto pause = state.sweeps.note_step(began, now_of(*self));
  auto& work = state.driver->find(*at)->background();
  if (work.take_history_news())
    post(self, state.cluster, history_measured{*at, work.census().usage(), work.census().has_seen_shortage(), work.sweep_progress()});
  if (const auto is_building = work.take_index_news())
    state.settings.events->write(severity::info, *is_building ? "building the index" : "index built", {{"partition", std::to_string(at->value)}});
  const auto next = std::next(at);
  if (next == all.end()) return state.sweeps.end();
  sweep_tick rest{due.history, *next};
  pause == duration{} ? post_to_self<partition_message>(self, std::move(rest)) : post_to_self<partition_message>(self, std::move(rest), pause);
}

}  // namespace

partition_state::partition_state() = default;
partition_state::~partition_state() = default;

partition_handle::behavior_type partition_actor(self_pointer self, partition_settings settings, partition_peers peers,
                                                std::function<void(raft_peer_handle)> announce) {
  die_on_exceptions(self);
  auto& state = self->state;
  settings.manager.options.receipts = messages::receipts();
  settings.manager.load = settings.load;
  self->report_turns_to(settings.load);
  state.driver = std::make_unique<replica::log_driver>(driver_settings_of(self, settings));
  state.driver->carry({carried_of(settings), nullptr, std::nullopt}, now_of(*self));
  state.moves = std::make_unique<replica::log_moves>(settings.raft.partition, *state.driver, *settings.store, *settings.raft.log);
  state.data_keeper = std::move(peers.data_keeper);
  state.gateway = peers.gateway;
  state.cluster = peers.cluster;
  state.confirmer = peers.confirmer;
  const messages::logger_guard logger;
  state.raft_peer = self->spawn<caf::linked>(raft_peer_actor, settings.raft, partition_handle(self), peers.log_writer,
                                             peers.cluster, std::move(peers.links));
  state.transaction_manager =
      self->spawn<caf::linked>(transaction_manager_actor, settings.manager, partition_handle(self), std::move(peers.gateway));
  state.settings = std::move(settings);
  announce(state.raft_peer);

  return {on_each<partition_message>(
      [=](client_operations& operations) {
        take_operations(self, operations);
        settle(self);
      },
      [=](carried_operations& carried) {
        for (auto& operations : carried.by_partition) take_operations(self, operations);
        settle(self);
      },
      [=](const drain&) {
        self->state.is_drain_sent = false;
        finish_turn(self);
      },
      [=](joint_commit_asked& asked) {
        auto& current = self->state;
        const auto anchor = std::get<kv::participant_request>(asked.wanted.parts.front().op).partition;
        if (current.driver->find(anchor) != nullptr)
          current.joint_commits.push_back(std::move(asked.wanted));
        else if (const auto shared = other_log_of(self, anchor); shared && anchor == partition_of(current))
          post(self, shared, std::move(asked));
        settle(self);
      },
      [=](raft_events& events) {
        auto& current = self->state;
        if (events.role && events.role->role == raft::role_kind::leader) current.settings.clock->begin();
        if (auto outputs = current.driver->take(std::move(events), now_of(*self))) honour(self, std::move(*outputs));
        settle(self);
      },
      [=](reads_judged& judged) {
        auto& current = self->state;
        if (judged.is_confirmed) {
          current.driver->on_confirmed(judged.reads);
        } else if (current.driver->leads_in(judged.reads.led.term)) {
          partition_outputs asked;
          asked.reads = std::move(judged.reads.reads);
          post(self, current.raft_peer, std::move(asked));
        }
        settle(self);
      },
      [=](const manager_answers& answers) {
        self->state.driver->on_read_indexes(answers.replies, now_of(*self));
        settle(self);
      },
      [=](const order_fetched& done) {
        self->state.driver->on_fetched(done.partition, done.number, self->state.settings.clock->now(), now_of(*self));
        settle(self);
      },
      [=](const pause_ended&) {
        self->state.is_pause_timed = false;
        settle(self);
      },
      [=](requesters_gone& gone) {
        take_for(self, gone, [&](partition_id partition) { self->state.driver->forget(partition, std::move(gone.origins), now_of(*self)); });
        settle(self);
      },
      [=](const move_step& step) {
        auto& current = self->state;
        if (step.message.partition != partition_of(current)) current.homes[step.message.partition] = step.home;
        current.moves->take(step.message, now_of(*self));
        deliver_moves(self);
        settle(self);
      },
      [=](const logs_told& news) {
        auto& current = self->state;
        current.logs = news.logs;
        std::vector<bool> is_held;
        for (const auto& log : *news.logs) is_held.push_back(static_cast<bool>(log));
        // Before a partition that was damaged at the start leaves for the shared log.
        report_fault(self);
        current.moves->take_hosted(std::move(is_held), now_of(*self));
        deliver_moves(self);
        settle(self);
      },
      [=](const log_move_ordered& ordered) { change_log(self, ordered.move); },
      [=](group_ordered& ordered) {
        if (self->state.driver->prepare_to_change_voters(ordered.order.voters, ordered.guests)) post(self, self->state.raft_peer, std::move(ordered));
        settle(self);
      },
      [=](group_reported& reported) {
        if (self->state.driver->leads_at_home()) post(self, self->state.cluster, std::move(reported));
      },
      [=](system_operation& asked) {
        take_system_operation(self, asked);
        settle(self);
      },
      [=](snapshot_work& work) {
        honour(self, self->state.driver->take(std::move(work), now_of(*self)));
        settle(self);
      },
      [=](const prepare_flush&) {
        self->state.driver->prepare_to_flush();
        post(self, self->state.data_keeper, flush_data{true});
      },
      [=](const data_flushed&) { honour(self, self->state.driver->take_flushed()); },
      [=](const room_changed& news) { self->state.driver->on_room(news.room, news.takes_snapshots, now_of(*self)); },
      [=](const sweep_tick& due) {
        auto& current = self->state;
        if (due.partition) {
          sweep(self, due);
          return settle(self);
        }
        honour(self, current.driver->go_on_storing(now_of(*self)));
        current.moves->tick(now_of(*self));
        deliver_moves(self);
        post(self, current.transaction_manager, node_tick{});
        current.settings.metrics->mailbox_seen(self->name(), self->mailbox().size());
        if (current.sweeps.begin(now_of(*self))) sweep(self, due);
        finish_turn(self);
      },
      // What was proposed and not heard of was promised to nobody.
      [=](const stop&) {
        self->state.moves->stop(now_of(*self));
        deliver_moves(self);
        self->quit(caf::exit_reason::user_shutdown);
      }),
      [=](const get_status&) -> caf::result<partition_status> {
        const auto& current = self->state;
        const auto shared = other_log_of(self, partition_of(current));
        if (current.driver->find(partition_of(current)) == nullptr && shared)
          return self->delegate(shared, get_status_of{partition_of(current)});
        return status_of(current, partition_of(current));
      },
      [=](const get_status_of& asked) { return status_of(self->state, asked.partition); }};
}

}  // namespace kahuna::actors
