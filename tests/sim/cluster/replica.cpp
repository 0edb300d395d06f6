#include "tests/sim/cluster/replica.hpp"

#include <algorithm>
#include <utility>

#include "core/base/check.hpp"
#include "core/replica/logs/epoch.hpp"
#include "core/replica/logs/joint_entry.hpp"
#include "messages/codec/codec.hpp"
#include "messages/codec/receipts.hpp"
#include "tests/sim/cluster/node.hpp"
#include "tests/sim/cluster/partition_entries.hpp"

namespace kahuna::testing {

namespace {

// The states of replicas are compared at every so many entries.
constexpr std::uint64_t compared_every = 32;

raft::raft_options options_of(const cluster_options& given) {
  raft::raft_options options;
  options.reads = given.reads;
  // As node/node_settings.cpp has them.
  options.lease_drift_bound = options.election_timeout / 5;
  options.held_up_min = options.election_timeout / 2;
  // Shorter than there, so that a node that is gone holds up the snapshots for others only briefly.
  options.silence_max = 5 * options.election_timeout;
  options.reconnection_max = 3 * options.election_timeout;
  if (!given.has_small_bounds) return options;
  options.append_bytes_max = 400;
  options.inflight_appends_max = 4;
  options.inflight_bytes_max = 1'600;
  options.handed_bytes_max = 700;
  options.cached_log_bytes_max = 900;
  options.awaited_log_bytes_max = 300;
  options.inflight_pieces_max = 2;
  options.log_bytes_max = static_cast<std::size_t>(given.log_bytes_max);
  options.log_bytes_kept = std::min<std::size_t>(1'000, options.log_bytes_max / 20);
  return options;
}

// As node/node_replicas.cpp has them.
kv::manager_options manager_options_of(partition_id id, const cluster_options& given) {
  kv::manager_options options{id, {static_cast<std::uint32_t>(given.partitions)}};
  options.bounds.is_lua_allowed = true;
  options.may_commit_jointly = true;
  options.receipts = messages::receipts();
  return options;
}

}  // namespace

replica::replica(node& host, partition_id id, const kahuna::replica::beginning& first)
    : host_(host), id_(id), world_(host.shared_world()), orders_(id) {
  const auto& options = world_.options;
  const auto unwritten = static_cast<std::size_t>(options.unwritten_bytes);
  auto opened = persistence::data_store::open(host.data(), id, [](const error& e) { KAHUNA_CHECK(false, e.message); }, {unwritten, unwritten / 5 + 1});
  KAHUNA_CHECK(opened.has_value());
  store_ = std::move(*opened);
  if (const auto start = first.start_of_store(store_->applied_index())) store_->continue_after(*start);
  if (options.slice_keys != 0) store_->limit_index({static_cast<std::size_t>(options.slice_keys), 300, 4});
  host.observe_own(store_->applied_stamp());
  driver_ = std::make_unique<kahuna::replica::log_driver>(driver_settings());
  driver_->carry({carried_settings(), nullptr, std::nullopt}, host.steady_now());
  manager_ = std::make_unique<kv::transaction_manager_core>(manager_options_of(id, options),
                                                            prng(world_.dice.next()));
  auto& disk = host.log().visible(id);
  moves_ = std::make_unique<kahuna::replica::log_moves>(id, *driver_, *store_, disk);
  exit_ = kahuna::replica::log_exit(kahuna::replica::is_shared_epoch(kahuna::replica::epoch_of(store_->applied_index())), options_of(options).election_timeout);
  disk.applied_index = exit_.is_left() ? disk.start.index : store_->applied_index();
  disk.snapshot = exit_.is_left() ? raft::log_start{} : store_->snapshot();
  disk.cold_one_in = static_cast<std::uint64_t>(options.cold_one_in);
  log_ = disk;
  if (first.founders.voters.empty() && disk.last_index() == log_index{}) promised_before_ = disk.state.term;
  raft_ = std::make_unique<raft::raft_core>(host.id(), first.founders, first.applied_to(options_of(options)), disk.found(), disk, prng(world_.dice.next()),
                                            host.steady_now());
}

void replica::send(channel& to, event what, code_place where) {
  // Most are there at once; now and then the threads are busy.
  const auto at = world_.now() + (world_.dice.chance(1, 60) ? world_.draw(100, 6'000) : world_.draw(1, 20));
  to.last_at = std::max(to.last_at, at);
  host_.post(to.last_at - world_.now(), [life = std::weak_ptr(life_), what = std::move(what)] {
    if (!life.expired()) what();
  }, where);
}

// The reading threads. A disk usually takes a few milliseconds, and now and then longer than an election.
void replica::fetch_later(fetch_order order, event done) {
  const auto delay = world_.dice.chance(1, 100) ? world_.draw(10'000, 600'000) : world_.draw(50, 3'000);
  host_.post(delay, [this, life = std::weak_ptr(life_), order = std::move(order), done = std::move(done)] {
    if (life.expired()) return;
    for (const auto& one : order.fetches) one();
    host_.post(world_.draw(1, 3'000), [life, done] {
      if (!life.expired()) done();
    });
  });
}

// --- raft_peer ----------------------------------------------------------------------------------------------------

void replica::step_raft(raft::raft_input input) {
  if (partition().fault()) return;
  const auto term = raft_->term();
  const auto commit_index = raft_->commit_index();
  exit_.note_input(input, host_.steady_now());
  raft_->step(std::move(input), host_.steady_now());
  raft_->check_invariants();
  KAHUNA_CHECK(raft_->term() >= term && raft_->commit_index() >= commit_index, raft_->describe());
  look_at_exit();
}

// What waits behind in the mailbox is taken first, now and then.
void replica::settle_raft() {
  if (to_raft_.is_drain_sent) return;
  if (!world_.dice.chance(1, 4)) return honour_raft();
  to_raft_.is_drain_sent = true;
  send(to_raft_, [this] {
    to_raft_.is_drain_sent = false;
    honour_raft();
  });
}

void replica::honour_raft() {
  while (raft_->has_ready()) {
    auto ready = raft_->take_ready();
    raft_->check_invariants();
    host_.take_replica_state(id_, ready);
    if (ready.configuration) host_.watch().is_in_force(id_, *ready.configuration);
    if (auto report = orders_.take_news(ready); report && driver_->leads_at_home()) host_.members().send_report(report->to, report->report);
    auto outputs = kahuna::replica::sort_out(id_, std::move(ready));
    if (outputs.write) {
      host_.watch().written(id_, *outputs.write, log_, raft_->role() == raft::role_kind::leader ? raft_->term() : term_id{});
      if (raft_->role() == raft::role_kind::leader)
        for (const auto& entry : outputs.write->entries)
          for (const auto& part : kahuna::replica::entries_of(id_, entry))
            host_.coordination().take_proposed(part.partition, part.entry, host_.id(), world_.now());
      log_.write(*outputs.write);
      host_.log().append(id_, std::move(*outputs.write));
    }
    if (outputs.leader) {
      world_.note((outputs.leader->term.value << 8) + (id_.value << 4) + host_.id().value);
      if (world_.options.has_members() && !exit_.is_left())
        host_.post(0, [&host = host_, word = *outputs.leader] { host.members().take_own_leader(word); });
      if (outputs.events.role->role == raft::role_kind::leader) {
        host_.watch().leads(id_, outputs.leader->term, host_.id(), log_);
        committed_at_election_ = raft_->commit_index();
        host_.leads_now(id_, outputs.leader->term);
      }
    }
    for (const auto& entry : outputs.events.committed) {
      host_.watch().committed(id_, raft_->term(), entry);
      world_.note(entry.payload.view());
      for (const auto& part : kahuna::replica::entries_of(id_, entry))
        host_.coordination().take_committed(part.partition, part.entry, world_.now());
    }
    if (const auto ended = exit_.note_committed(outputs.events.committed, host_.steady_now())) raft_->step(*ended, host_.steady_now());
    for (const auto& [peer, bodies] : outputs.messages)
      for (const auto& body : bodies)
        if (const auto* vote = std::get_if<raft::vote_response>(&body); vote != nullptr && vote->is_granted && !vote->is_pre_vote)
          host_.has_voted();
    for (auto& [peer, bodies] : outputs.messages) host_.send_to_peer(peer, id_, std::move(bodies));
    for (const auto& order : outputs.fetches) fetch_later(order, [this, number = order.number] { tell_raft(raft::fetched{number}); });
    if (!outputs.events.is_empty())
      send(to_partition_, [this, events = std::move(outputs.events)] { take_raft_events(events); });
    if (!outputs.snapshots.is_empty())
      send(to_partition_, [this, work = std::move(outputs.snapshots)] {
        auto done = driver_->take(work, host_.steady_now());
        check_partition();
        honour(std::move(done));
        settle_partition();
      });
  }
}

void replica::take_peer_messages(node_id from, const std::vector<raft::message_body>& bodies) {
  for (const auto& body : bodies) {
    note_second_life(body);
    raft::peer_message message{from, body};
    using kahuna::replica::log_exit;
    if (log_exit::is_late_campaign(*raft_, message) && exit_.is_to_take_over(message, host_.replica_states())) step_raft(raft::take_over{});
    step_raft(raft::receive{std::move(message)});
  }
  strike_where_old_entries_reach_a_majority();
  settle_raft();
}

// The moment of [Ongaro14 §3.6.2, figure 3.7]: entries of older terms are at a majority, and none of this term. Should the leader go
// now, they may be overwritten still.
void replica::strike_where_old_entries_reach_a_majority() {
  if (world_.options.strike_percent == 0 || raft_->role() != raft::role_kind::leader || struck_in_ == raft_->term()) return;
  std::vector<log_index> matches;
  for (const auto& [peer, match] : raft_->match_indexes()) matches.push_back(match);
  if (matches.empty()) return;
  std::sort(matches.begin(), matches.end());
  // With the leader itself that is a majority.
  const auto agreed = matches[matches.size() / 2];
  if (agreed <= committed_at_election_ || agreed <= log_.start.index || log_.term_at(agreed) == raft_->term()) return;
  struck_in_ = raft_->term();
  host_.has_old_entries_at_a_majority();
}

void replica::take_persisted(std::uint64_t write_number) {
  step_raft(raft::persisted{write_number});
  settle_raft();
}

void replica::take_connection_lost(node_id peer) {
  step_raft(raft::connection_lost{peer});
  settle_raft();
}

void replica::transfer_leadership(node_id to, raft::handover_kind kind) {
  step_raft(raft::transfer_leadership{to, kind});
  settle_raft();
}

void replica::tell_raft(raft::raft_input input) {
  send(to_raft_, [this, news = std::move(input)] {
    step_raft(news);
    settle_raft();
  });
}

// --- partition ----------------------------------------------------------------------------------------------------

void replica::check_partition() {
  moves_->check_invariants();
  for (const auto carried : driver_->partitions()) {
    const auto& core = *driver_->find(carried);
    KAHUNA_CHECK(!core.fault(), core.describe());
    // Entries that have waited for a partition are applied when it arrives, not when they are committed.
    host_.note_effects(carried, core.applied_index() + (core.is_storing_ahead() ? 1 : 0));
    const auto term = driver_->role_of(carried).term;
    // A leadership may have served and be handing over already.
    if (const auto from = core.ephemeral_keys().handed_by(); from != term_id{}) host_.watch().keeps_keys({carried, term}, from);
    if (core.is_serving() && std::exchange(served_in_[carried], term) != term) host_.serves_now(carried, term);
  }
}

void replica::take_operations(std::vector<kv::partition_request> requests) {
  auto* there = holder();
  if (there == nullptr) {
    // On its way to another log. What the manager asks ends with the leadership.
    for (const auto& request : requests)
      if (!kv::is_from_manager(request.origin)) host_.refuse(request.origin, id_);
    return;
  }
  const auto stamp = host_.stamp();
  const auto leading = led();
  for (const auto& request : requests) {
    host_.note_era(request.origin, leading.term);
    if (leading.role == raft::role_kind::leader) host_.coordination().take_asked(id_, leading.term, partition().is_serving(), request, std::max(stamp, partition().last_stamp()), world_.now());
    // The map may place a partition on other nodes while it is still in the shared log, whose disks then get its data.
    const bool is_full = !room_.takes_data && !there->room_.takes_data;
    // Until the replica serves, its stamps may be below that of an earlier attempt, which was taken while there was room.
    if (is_full && partition().is_serving() && !request.is_internal && kv::adds_data(request.op))
      asked_without_room_[request.origin] = std::max(stamp - 1, partition().last_stamp());
  }
  there->driver_->admit(id_, std::move(requests), nullptr, stamp, host_.steady_now());
  there->check_partition();
  there->settle_partition();
}

// One by one, in the driver's order, to look at what each came to.
void replica::take_raft_events(kahuna::replica::raft_events events) {
  const auto take = [this](kahuna::replica::raft_events part) {
    driver_->take(std::move(part), host_.steady_now());
    check_partition();
  };
  if (const auto& news = events.role) {
    const bool is_leader = news->role == raft::role_kind::leader;
    if (!is_leader || news->term != role().term) lease_.reset();
    is_handing_over_ = false;
    if (is_leader) host_.begin_time();
    take({.role = news});
  }
  if (events.handover) hand_over(*events.handover);
  if (events.lease) {
    take({.lease = events.lease});
    if (!is_handing_over_) lease_ = events.lease;
  }
  if (!events.committed.empty()) apply_committed(std::move(events.committed));
  if (!events.reads.empty()) take({.reads = std::move(events.reads)});
  if (events.stays) take({.stays = true});
  settle_partition();
}

void replica::apply_committed(std::vector<raft::log_entry> entries) {
  // A comparison writes down how far the log was applied, and these runs are to find it applied from its first entry on again.
  const bool is_compared = !world_.options.only_replaces || world_.options.flush_interval_ms != 0;
  kahuna::replica::raft_events part;
  const auto take = [&] {
    driver_->take(std::exchange(part, {}), host_.steady_now());
    check_partition();
  };
  for (auto& entry : entries) {
    const auto index = entry.index;
    part.committed.push_back(std::move(entry));
    if (index.value % compared_every != 0) continue;
    take();
    // What was applied before a crash may be in the store ahead of the index that it starts from.
    note_applied(is_compared);
  }
  if (!part.committed.empty()) take();
  note_applied(false);
}

void replica::note_applied(bool is_compared) {
  for (const auto carried : driver_->partitions()) {
    const auto index = driver_->find(carried)->applied_index();
    if (host_.note_applied(carried, index) && is_compared)
      host_.watch().applied(carried, index, host_.find_home(carried)->state_digest(), host_.id());
  }
}

void replica::hand_over(const raft::handover& change) {
  auto outputs = driver_->take({.handover = change}, host_.steady_now());
  check_partition();
  if (!change.is_under_way) is_handing_over_ = false;
  const auto* prepared = outputs->inputs.empty() ? nullptr : std::get_if<raft::handover_prepared>(&outputs->inputs.front());
  const auto* own = driver_->find(id_);
  const bool is_declined = prepared != nullptr && prepared->is_declined;
  if (change.is_under_way && !is_declined && (own == nullptr || !own->is_serving())) {
    lease_.reset();
    is_handing_over_ = true;
  }
  honour(std::move(*outputs));
}

void replica::take_room(const routing::partition_room& room, bool takes_snapshots) {
  if (room == room_ && takes_snapshots == takes_snapshots_) return;
  room_ = room;
  takes_snapshots_ = takes_snapshots;
  if (room.takes_data) asked_without_room_.clear();
  driver_->on_room(room, takes_snapshots, host_.steady_now());
  check_partition();
}

bool replica::answers_by_lease() const {
  const auto* own = driver_->find(id_);
  return lease_ && lease_->term == role().term && role().role == raft::role_kind::leader && own != nullptr && own->is_serving() &&
         host_.steady_now() < lease_->until;
}

bool replica::answers_by_any_lease() const {
  const auto* there = holder();
  return there != nullptr && partition().is_serving() && there->lease_ && there->lease_->term == there->role().term &&
         host_.steady_now() < there->lease_->until;
}

void replica::settle_partition() {
  if (to_partition_.is_drain_sent) return;
  if (!world_.dice.chance(1, 4)) return honour_partition();
  to_partition_.is_drain_sent = true;
  send(to_partition_, [this] {
    to_partition_.is_drain_sent = false;
    honour_partition();
  });
}

void replica::honour_partition() {
  auto outputs = driver_->finish_turn(std::exchange(joint_commits_, {}), host_.stamp(), host_.steady_now());
  if (world_.options.slice_keys != 0) check_partition();
  honour(std::move(outputs));
  const auto pause = driver_->next_turn();
  if (!pause || std::exchange(is_pause_timed_, true)) return;
  host_.post(pause->count(), [this, life = std::weak_ptr(life_)] {
    if (life.expired()) return;
    send(to_partition_, [this] {
      is_pause_timed_ = false;
      honour_partition();
    });
  });
}

void replica::honour(kahuna::replica::driver_outputs outputs) {
  for (const auto carried : driver_->partitions()) host_.observe_own(driver_->find(carried)->last_stamp());
  if (host_.confirms_reads() && !outputs.raft.reads.empty())
    host_.confirm({{id_, role().term}, std::exchange(outputs.raft.reads, {})});
  if (!outputs.raft.is_empty())
    send(to_raft_, [this, outputs = std::move(outputs.raft)] {
      kahuna::replica::pass_on(outputs, [this](raft::raft_input input) { step_raft(std::move(input)); });
      if (outputs.has_left) exit_.note_left();
      if (outputs.leaves) exit_.begin(*outputs.leaves, outputs.proposal_term, host_.steady_now());
      look_at_exit();
      settle_raft();
    });
  for (auto& [partition, news] : outputs.managers)
    if (auto* of = host_.find_home(partition))
      of->send(of->to_manager_, [of, news = std::move(news)] { of->step_manager(news); });
  for (auto& question : outputs.questions)
    host_.ask_remote(std::move(question), [this, life = std::weak_ptr(life_)](const kv::partition_reply& answer) {
      if (life.expired()) return;
      send(to_partition_, [this, answer] {
        driver_->on_read_indexes({answer}, host_.steady_now());
        settle_partition();
      });
    });
  for (const auto& [of, order] : outputs.fetches)
    fetch_later(order, [this, partition = of, number = order.number] {
      send(to_partition_, [this, partition, number] {
        driver_->on_fetched(partition, number, host_.stamp(), host_.steady_now());
        check_partition();
        settle_partition();
      });
    });
  for (auto& answered : outputs.replies) reply(std::move(answered));
  for (auto& input : outputs.inputs) {
    if (const auto* opened = std::get_if<raft::snapshot_opened>(&input)) {
      host_.watch().sends_state(id_, opened->index, host_.effects_upto(id_));
      for (const auto carried : driver_->partitions())
        host_.watch().sends_state(carried, driver_->find(carried)->applied_index(), host_.effects_upto(carried));
    }
    tell_raft(std::move(input));
  }
  for (const auto& [partition, index] : outputs.installed) note_installed(partition, index);
  if (!outputs.installed.empty() || !outputs.moving.empty()) {
    moves_->on_outputs(outputs, host_.steady_now());
    deliver_moves();
  }
  if (world_.options.has_members())
    for (const auto& word : outputs.leaders) host_.post(0, [&host = host_, word] { host.members().take_own_leader(word); });
}

// An answer that the request window kept says when its write was done, which may be before the disks were full.
void replica::reply(kv::partition_reply reply) {
  if (const auto meant = host_.partition_asked(reply.origin); meant && *meant != id_)
    if (auto* of = host_.find_home(*meant)) return of->reply(std::move(reply));
  if (const auto* failure = std::get_if<error>(&reply.response); failure != nullptr && failure->code == errc::data_corrupted)
    throw violation("damage is reported, though no disk has any: " + failure->message);
  const auto asked = asked_without_room_.extract(reply.origin);
  const auto* set = std::get_if<kv::set_response>(&reply.response);
  if (asked && set != nullptr && set->is_set && set->modified > asked.mapped())
    throw violation("disks: partition " + std::to_string(id_.value) + " takes data, though most disks under it are full");
  host_.coordination().take_answered(id_, reply.origin, reply.response, world_.now());
  host_.reply(reply.origin, std::move(reply.response));
}

void replica::take_judged(raft::leadership_rounds::reads_of reads, bool is_confirmed) {
  send(to_partition_, [this, reads = std::move(reads), is_confirmed] {
    if (is_confirmed) {
      driver_->on_confirmed(reads);
      check_partition();
    } else if (driver_->leads_in(reads.led.term)) {
      send(to_raft_, [this, reads] {
        for (const auto& asked : reads.reads) step_raft(asked);
        settle_raft();
      });
    }
    settle_partition();
  });
}

// --- transaction manager ------------------------------------------------------------------------------------------

void replica::step_manager(kv::manager_input input) {
  manager_->step(std::move(input), host_.stamp(), host_.steady_now());
  manager_->check_invariants();
  auto ready = manager_->take_ready();
  if (manager_->has_running_scripts()) send(to_manager_, [this] { step_manager(kv::manager_turn{}); });
  if (!ready.own.empty())
    send(to_partition_, [this, own = std::move(ready.own)] {
      auto* there = holder();
      if (there == nullptr) return;
      there->driver_->admit(id_, own, nullptr, host_.stamp(), host_.steady_now());
      there->check_partition();
      there->settle_partition();
    });
  for (auto& wanted : ready.joint)
    send(to_partition_, [this, wanted = std::move(wanted)] {
      auto* there = holder();
      if (there == nullptr) return;
      there->joint_commits_.push_back(wanted);
      there->settle_partition();
      there->check_partition();
    });
  for (auto& reply : ready.replies) host_.reply(reply.origin, std::move(reply.response));
  for (auto& asked : ready.remote)
    host_.ask_remote(std::move(asked), [&host = host_, id = id_](kv::partition_reply answer) {
      if (auto* asker = host.find_replica(id)) asker->take_remote_answer(answer.origin, std::move(answer.response));
    });
}

void replica::take_remote_answer(std::uint64_t token, kv::operation_response response) {
  kv::remote_answers answers;
  answers.replies.push_back({token, std::move(response)});
  send(to_manager_, [this, answers = std::move(answers)] { step_manager(answers); });
}

// --- time ---------------------------------------------------------------------------------------------------------

void replica::tick() {
  if (!exit_.rests(*raft_, host_.steady_now())) step_raft(raft::tick{});
  settle_raft();
  send(to_manager_, [this] { step_manager(kv::manager_tick{}); });
  if (++ticks_ % 4 != 0) return;
  send(to_partition_, [this] {
    honour(driver_->go_on_storing(host_.steady_now()));
    moves_->tick(host_.steady_now());
    deliver_moves();
    const kv::sweep due{host_.stamp(), world_.history_rules};
    for (const auto carried : driver_->partitions()) driver_->find(carried)->step(due, host_.steady_now());
    if (world_.options.verifies)
      for (const auto carried : driver_->partitions()) host_.watch().verified(carried, driver_->find(carried)->look().digest, host_.id());
    check_partition();
    honour_partition();
  });
}

}  // namespace kahuna::testing
