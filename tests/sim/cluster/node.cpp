#include "tests/sim/cluster/node.hpp"

#include <algorithm>
#include <utility>

#include "core/base/test_hooks/sometimes.hpp"
#include "core/api/operation_routing.hpp"
#include "core/routing/history_horizon.hpp"
#include "core/routing/history_pressure.hpp"
#include "core/routing/membership/placement.hpp"
#include "tests/support/index_checks.hpp"

namespace kahuna::testing {

namespace {

// Sooner than in the product, so that more is done in little time.
constexpr disk_pace_options disk_options{std::chrono::milliseconds(300), std::chrono::milliseconds(3'000), std::chrono::milliseconds(100)};

}  // namespace

node::node(switchboard& board, int number, map_pointer formed, bool is_founder)
    : board_(board), number_(number), formed_(std::move(formed)), is_founder_(is_founder), remembered_(formed_), is_upgraded_(board.w.options.upgrade_interval_ms == 0 && (board.w.options.only_replaces || board.w.options.has_standby)), log_(board.w),
      directories_(board.w.options.never_started != 0 ? 0 : 1),
      clock_dice_(board.w.options.seed * 64 + static_cast<std::uint64_t>(number)),
      reads_(~(board.w.options.seed * 64 + static_cast<std::uint64_t>(number)), static_cast<std::uint64_t>(board.w.options.failed_read_one_in)),
      disk_pace_(disk_options) {
  auto& w = board.w;
  steady_offset_us_ = w.draw(0, 1'000'000'000);
  rate_ppm_ += w.draw(-w.options.drift_percent * 10'000, w.options.drift_percent * 10'000);
  wall_offset_ms_ = w.draw(-w.options.skew_ms_max, w.options.skew_ms_max);
  if (!has_right_clock()) wall_offset_ms_ = w.draw(-wrong_by_ms_max, wrong_by_ms_max);
}

world& node::shared_world() { return board_.w; }
observer& node::watch() { return board_.watch; }
coordination_history& node::coordination() { return board_.coordination; }

instant node::steady_now() const {
  return instant(duration(steady_offset_us_ + seen_now() * rate_ppm_ / 1'000'000));
}

// --- its life -----------------------------------------------------------------------------------------------------

void node::start() {
  ++life_;
  is_up_ = true;
  // Nodes are upgraded at different times, and some go back to the previous release, unless their directory forbids it.
  const auto program = is_upgraded_ ? 3 : (life_ + static_cast<std::uint64_t>(number_)) % 4;
  const auto noted = remembered_->noted_level;
  speaks_ = program == 0 || (board_.w.options.upgrade_interval_ms != 0 && !is_upgraded_) ? noted : format_level_max;
  has_heard_time_ = false;
  begin_meetings();
  start_clock();
  log_.start({[this](std::int64_t delay, event what) { post(delay, std::move(what)); },
              [this] { crash(board_.w.draw(1'000, 800'000)); },
              [this](partition_id partition, std::uint64_t number) {
                if (auto* r = find_home(partition)) r->take_persisted(number);
              },
              [this](partition_id partition, bool is_hosted) { take_recorded(partition, is_hosted); },
              [this] { return dies_at_a_point(2'000); }});
  replica_states_ = {};
  rounds_ = std::make_unique<raft::leadership_rounds>(id(), 300 / board_.w.options.tick_ms + 1);
  askable_.clear();
  is_drain_sent_ = false;
  members_ = std::make_unique<node_members>(*this, remembered_);
  // The stores of the simulation write at the newest level. This leaves the data as an older release would.
  if (program < 2 && life_ > 1) program == 0 ? erase_index(*data_) : empty_index(*data_);
  data_->cool(static_cast<std::size_t>(board_.w.options.cold_one_in));
  // A run cannot report a violation while it is being set up, so the very first start reads without errors.
  if (board_.w.options.failed_read_one_in != 0) post(0, [this] { data_->read_through([this] { return read_disk(); }); });
  cache_ = std::make_shared<kv::node_cache>(board_.w.options.cold_one_in != 0 ? 1'000 : 8 << 20);
  open_replicas();
  // There may be something to do at once: the last life ended before it was done.
  if (board_.w.options.has_members()) take_map(remembered_);
  post(board_.w.draw(0, board_.w.options.tick_ms * 1'000), [this] { tick(); });
  if (board_.w.options.flush_interval_ms != 0) flush_now_and_then();
}

void node::crash(std::int64_t down_us) {
  if (!is_up()) return;
  auto& w = board_.w;
  ++life_;
  w.note(life_ * 16 + static_cast<std::uint64_t>(number_));
  for (auto* r : replicas()) r->note_crash();
  is_up_ = false;
  replicas_.clear();
  stopping_.clear();
  hosting_.reset();
  members_.reset();
  log_.crash();
  // The data is written out now and then, whoever asked for it or not.
  if (w.dice.chance(1, 3)) static_cast<void>(data_->flush());
  data_->lose_unsynced();
  held_.clear();
  start_clocks_of_machine();
  is_paused_ = false;
  eras_.clear();
  waiting_for_flush_.clear();
  is_flushing_ = false;
  disk_pace_ = disk_pace(disk_options);
  start_in(down_us);
  // Its connections break; now and then nobody notices.
  for (auto& other : board_.nodes)
    if (other.get() != this && other->is_up() && w.dice.chance(3, 4))
      other->post(w.draw(100, 5'000), [peer = other.get(), me = id()] {
        peer->members_->take_connection_lost(me);
        for (auto* r : peer->replicas()) r->take_connection_lost(me);
      });
}

void node::start_in(std::int64_t delay_us) { starts_at_ = board_.w.now() + delay_us; }

void node::upgrade() {
  is_upgraded_ = true;
  crash(20'000);
}

void node::end_for_good() {
  crash(0);
  is_gone_ = true;
}

bool node::is_due_to_start() const { return !is_up() && !is_gone_ && board_.w.now() >= starts_at_; }

void node::pause(std::int64_t length_us) {
  if (!is_up() || is_paused_) return;
  is_paused_ = true;
  paused_at_ = board_.w.now();
  board_.w.at(length_us, [this, life = life_] {
    if (life_ == life) resume();
  });
}

void node::pause_machine(std::int64_t length_us) {
  if (!is_up() || is_paused_) return;
  pause(length_us);
  is_machine_paused_ = true;
  is_unreached_ = board_.w.dice.chance(1, 3);
}

void node::resume() {
  if (!std::exchange(is_paused_, false)) return;
  start_clocks_of_machine();
  board_.coordination.take_pause(id(), paused_at_, board_.w.now());
  for (auto& what : std::exchange(held_, {})) post(0, std::move(what));
}

void node::post(std::int64_t delay_us, event what, code_place where) {
  board_.w.at(delay_us, [this, life = life_, what = std::move(what)] {
    if (life_ != life) return;
    if (is_paused_)
      held_.push_back(what);
    else
      what();
  }, where);
}

void node::deliver(event what) {
  if (!is_up()) return;
  if (is_paused_)
    held_.push_back(std::move(what));
  else
    what();
}

void node::hang_disk(std::int64_t length_us) {
  if (log_.is_hanging()) return;
  log_.hang();
  board_.w.at(length_us, [this] { answer_disk(); });
}

// Not while the process is stopped: what it hears of its disk it hears later.
void node::answer_disk() {
  if (!log_.is_hanging()) return;
  if (!is_up()) return log_.answer();
  deliver([this] { log_.answer(); });
}

// The cores get the error too, so the run may end sooner with a wrong answer.
bool node::read_disk() {
  if (reads_.read()) return true;
  board_.w.at(0, [this] { throw violation("a read fails for a moment, and node " + std::to_string(id().value) + ' ' + reads_.verdict()); });
  return false;
}

// As node/monitoring/disk_latency_monitor.cpp and actors/cluster/cluster_actor.cpp do it.
void node::watch_disk() {
  const auto before = disk_pace_.reading();
  disk_pace_.look(log_.calls(), {}, duration(board_.w.now() - std::exchange(disk_seen_at_, board_.w.now())));
  const auto reading = disk_pace_.reading();
  if (reading.has_state_of(before)) return;
  if (reading.is_late && !reading.is_hanging) KAHUNA_SOMETIMES("disk.taken_for_late");
  if (reading.is_hanging) KAHUNA_SOMETIMES("disk.taken_for_hanging");
  for (auto* r : replicas()) r->tell_raft(raft::storage_state{reading.is_hanging, reading.is_late});
}

kahuna::replica::node_report node::report() const {
  const auto& options = board_.w.options;
  const auto disk = disk_pace_.reading().is_hanging ? disk_verdict::hanging : is_disk_slow_ ? disk_verdict::slow : disk_verdict::well;
  const bool may_share_logs = options.log_interval_ms != 0 && (!options.disagrees_on_logs || id().value % 2 != 0);
  return {disk, is_disk_full_, true, may_share_logs};
}

void node::slow_disk_down(std::int64_t extra_us, std::int64_t length_us) {
  log_.slow_down(extra_us);
  board_.w.at(length_us, [this] { log_.slow_down(0); });
}

void node::fill_disk(std::int64_t length_us) {
  is_disk_full_ = true;
  board_.w.at(length_us, [this] { empty_disk(); });
}

// As actors/cluster/cluster_disk.cpp does it; what other nodes say of their disks is heard at once.
void node::tell_rooms() {
  if (board_.w.options.full_interval_ms == 0) return;
  std::map<node_id, routing::disk_room> rooms;
  std::set<node_id> away;
  for (const auto& other : board_.nodes) {
    rooms[other->id()] = other->is_disk_full_ ? routing::disk_room::full : routing::disk_room::enough;
    if (!other->is_up()) away.insert(other->id());
  }
  const auto& placements = known_map()->placements;
  // Where history may be collected at all, that of every rule is needed to help.
  routing::disk_shortage shortage{.helpful_bytes = board_.w.history_rules.rules.size() + 1, .is_nearly_full = true};
  if (board_.w.options.revisions_max != 0) shortage.history.push_back({.disk_bytes = 1});
  for (const auto& rule : board_.w.history_rules.rules) shortage.history.push_back({.prefix = rule.prefix, .disk_bytes = 1});
  std::map<node_id, routing::disk_shortage> shortages;
  for (const auto& [node, room] : rooms)
    if (room != routing::disk_room::enough) shortages[node] = shortage;
  const auto is_half_short = [&](const std::vector<node_id>& voters) {
    return !voters.empty() && 2 * std::ranges::count_if(voters, [&](node_id node) { return shortages.contains(node); }) >= std::ssize(voters);
  };
  for (auto* r : replicas()) {
    const auto& held = placements.at(r->id().value);
    auto room = routing::room_of(held, rooms, away);
    routing::press_history(room, held, shortages, board_.w.history_rules);
    // No run is long enough for a longer horizon.
    for (auto& [prefix, kept_ms] : room.pressed) kept_ms = routing::history_horizons::kept_ms_min;
    // A log tells all partitions that it carries.
    if (is_half_short(held.voters) || is_half_short(held.target))
      for (std::uint32_t partition = 0; partition < placements.size(); ++partition) board_.coordination.removals.take_short_disks(partition_id{partition});
    r->take_room(room, !is_disk_full_);
  }
}

void node::tick() {
  watch_disk();
  tell_rooms();
  if (takes_part())
    for (auto* r : replicas()) r->tick();
  else
    meet_all();
  look_who_can_be_asked();
  rounds_->tick();
  if (rounds_->waiting() != 0) settle_rounds();
  if (board_.w.options.has_members()) members_->tick();
  // RocksDB writes a full table out by itself.
  if (board_.w.dice.chance(1, 200)) static_cast<void>(data_->flush());
  post(board_.w.options.tick_ms * 1'000, [this] { tick(); });
}

// --- the data keeper ----------------------------------------------------------------------------------------------

void node::flush_now_and_then() {
  post(board_.w.draw(1'000, board_.w.options.flush_interval_ms * 2'000), [this] {
    for (auto* r : replicas()) r->prepare_to_flush();
    flush_now_and_then();
  });
}

void node::flush_data(partition_id partition) {
  waiting_for_flush_.push_back(partition);
  if (std::exchange(is_flushing_, true)) return;
  post(extra_flush_us_ + board_.w.draw(100, board_.w.options.disk_ms_max * 3'000), [this] { finish_flush(); });
}

void node::finish_flush() {
  const auto all = replicas();
  const bool is_any_installing = std::any_of(all.begin(), all.end(), [](const replica* r) { return r->is_installing(); });
  static_cast<void>(data_->flush());
  // The log has not heard of it.
  if (dies_at_a_point(is_any_installing ? 3 : 100)) {
    if (is_any_installing) KAHUNA_SOMETIMES("died.when_a_snapshot_was_flushed");
    return;
  }
  is_flushing_ = false;
  for (const auto partition : std::exchange(waiting_for_flush_, {}))
    if (auto* r = find_replica(partition)) r->take_flushed();
}

bool node::note_applied(partition_id partition, log_index index) {
  auto& highest = highest_applied_[partition];
  if (index < highest) return false;
  highest = index;
  return true;
}

// --- talking ------------------------------------------------------------------------------------------------------

void node::send_to_peer(node_id peer, partition_id partition, std::vector<raft::message_body> bodies) {
  if (!members_->is_peer(peer) || !is_connected_to(*board_.nodes[peer.value - 1])) return;
  send_to_node(peer, [partition, life = board_.nodes[peer.value - 1]->life_, now = clock_->told_to_nodes(), from = id(), bodies = std::move(bodies)](node& there) {
    // A connection does not outlive the process. A late message would else set the clocks back of nodes that all start again.
    if (there.life_ == life || there.board_.w.options.lock_clients == 0) there.take_told(from, now);
    if (!there.takes_part()) return;
    if (auto* r = there.find_replica(partition)) r->take_peer_messages(from, bodies);
  });
}

void node::send_to_node(node_id to, std::function<void(node&)> what) {
  const auto place = to.value - 1;
  std::shared_ptr<const std::vector<routing::acquaintance>> known;
  if (board_.w.options.has_introductions()) {
    if (place >= board_.nodes.size() || !has_met(*board_.nodes[place])) return;
    known = std::make_shared<const std::vector<routing::acquaintance>>(known_->all());
  }
  board_.net.send(number_, static_cast<int>(place), network::copies::maybe_two, [this, place, known, what = std::move(what)] {
    if (place >= board_.nodes.size()) return;
    auto& receiver = *board_.nodes[place];
    if (receiver.is_unreached_) return;
    receiver.deliver([&receiver, known, what, from = id()] {
      if (known != nullptr && !receiver.take_introduction(from, *known)) return;
      if (routing::is_former(*receiver.members().map(), from)) return receiver.members().send_map(from);
      receiver.members().note_heard(from);
      what(receiver);
    });
  });
}

void node::reply(std::uint64_t origin, kv::operation_response response) {
  if (kahuna::replica::is_from_system(origin)) return members_->take_system_answer(origin & ~kahuna::replica::system_origin, response);
  const auto era = eras_.find(origin);
  board_.reply(number_, origin, {std::move(response), clock_->told_to_nodes(), era == eras_.end() ? term_id{} : era->second});
}

void node::refuse(std::uint64_t origin, partition_id partition) {
  reply(origin, error{errc::not_leader, "this node does not hold partition " + std::to_string(partition.value)});
}

routing::partition_leader node::leader_of(partition_id partition) {
  if (board_.w.options.has_members()) return members_->leader_of(partition);
  return find_replica(partition)->leader();
}

void node::ask_remote(kv::remote_request asked, std::function<void(kv::partition_reply)> done) {
  const auto partition = *kv::partition_of(routing::partition_map{0, static_cast<std::uint32_t>(board_.w.options.partitions), 1, {}}, asked.op);
  const auto leader = leader_of(partition).leader;
  auto to = leader != no_node ? static_cast<int>(leader.value) - 1
                              : static_cast<int>(board_.w.dice.below(board_.nodes.size()));
  // Nobody answers.
  if (!has_met(*board_.nodes[static_cast<std::size_t>(to)])) to = static_cast<int>(board_.nodes.size());
  kv::partition_request request;
  request.op = std::move(asked.op);
  board_.ask(number_, to, partition, std::move(request), clock_->observed(), std::min<std::int64_t>(asked.budget_ms, 1'000) * 1'000,
             [this, life = life_, done = std::move(done), token = asked.token](const answer& a) {
               if (life_ == life)
                 deliver([this, done, token, a] {
                   observe_remote(a.now);
                   done({token, a.response});
                 });
             });
}

std::optional<partition_id> node::partition_asked(std::uint64_t origin) const { return board_.partition_asked(origin); }

void node::serves_now(partition_id partition, term_id term) {
  board_.watch.serves(partition, term, id());
  for (const auto& other : board_.nodes)
    if (const auto* rival = other->find_replica(partition);
        other.get() != this && rival != nullptr && rival->answers_by_any_lease() && rival->led().term < term)
      throw violation("lease: partition " + std::to_string(partition.value) + ", node " + std::to_string(id().value) + " serves it in term " +
                      std::to_string(term.value) + " while node " + std::to_string(other->id().value) + " may answer by the lease of term " +
                      std::to_string(rival->led().term.value));
}

// A new leader is struck while it takes over, in runs that are meant so: before it has said anything, or in the next moments. One
// that nobody hears keeps what it has put into its log since, which others may overwrite, or may not any more.
void node::leads_now(partition_id partition, term_id term) {
  auto& w = board_.w;
  for (const auto& other : board_.nodes)
    if (const auto* rival = other->find_replica(partition); other.get() != this && rival != nullptr && rival->answers_by_lease() && rival->role().term < term)
      throw violation("lease: partition " + std::to_string(partition.value) + ", node " + std::to_string(id().value) +
                      " is elected in term " + std::to_string(term.value) + " while node " + std::to_string(other->id().value) +
                      " may answer by the lease of term " + std::to_string(rival->role().term.value));
  if (!w.is_faulty || !w.percent(w.options.strike_percent)) return;
  if (w.dice.chance(1, 3)) return board_.net.mute(number_, static_cast<int>(board_.nodes.size()), w.draw(200, 1'200) * 1'000);
  const auto how = w.dice.below(3);
  post(w.dice.chance(1, 2) ? w.draw(0, 8'000) : w.draw(0, 80'000), [this, how] {
    auto& shared = board_.w;
    if (!shared.is_faulty) return;
    if (how == 0) return crash(shared.draw(1'000, 400'000));
    if (how == 1) return pause(shared.draw(50'000, 900'000));
    board_.net.mute(number_, static_cast<int>(board_.nodes.size()), shared.draw(200, 1'200) * 1'000);
  });
}

void node::has_old_entries_at_a_majority() {
  auto& w = board_.w;
  if (w.is_faulty && w.percent(w.options.strike_percent)) board_.net.mute(number_, static_cast<int>(board_.nodes.size()), w.draw(300, 1'500) * 1'000);
}

// A voter that dies before its vote is on disk, and is back while candidates of the same term still ask.
void node::has_voted() {
  auto& w = board_.w;
  if (!w.is_faulty || !w.percent(w.options.strike_percent / 3)) return;
  post(w.draw(0, 1'500), [this] {
    if (board_.w.is_faulty) crash(board_.w.draw(1'000, 20'000));
  });
}

// Before it is flushed, or before the log has heard of it.
void node::has_installed_a_snapshot() {
  auto& w = board_.w;
  const bool may_crash = w.options.crash_interval_ms != 0 || w.options.strike_percent != 0;
  if (!w.is_faulty || !may_crash || !w.dice.chance(1, 2)) return;
  post(w.draw(0, w.options.disk_ms_max * 3'000), [this] {
    if (board_.w.is_faulty) crash(board_.w.draw(1'000, 400'000));
  });
}

void node::has_moved(partition_id partition) {
  auto& w = board_.w;
  if (!w.is_faulty || !w.percent(w.options.move_strike_percent)) return;
  enum class strike : std::uint8_t { cut, leader, all, all_after_a_hang };
  const auto how = static_cast<strike>(w.dice.below(4));
  const auto leads = [partition](node& n) {
    const auto* r = n.find_replica(partition);
    return r != nullptr && r->raft().role() == raft::role_kind::leader;
  };
  if (how == strike::cut) {
    // Another node lacks entries of both logs when it is back, and then the partition returns: it is sent snapshots of both.
    const auto count = static_cast<int>(board_.nodes.size());
    const auto length = w.draw(300, 1'500) * 1'000;
    const auto alone = (number_ + 1) % count;
    board_.net.deafen(alone, count, length);
    board_.net.cut(number_, alone, length + 300'000);
    board_.logs_rest_until = w.now() + length + 200'000;
    return w.at(length + w.draw(0, 200'000), [&board = board_, partition] {
      for (const auto& n : board.nodes)
        if (auto* home = n->is_paused() ? nullptr : n->find_replica(partition))
          if (auto* shared = n->find_replica(home->last_host())) {
            // A node orders no return by a map that is older than the log's voters, or that changes them.
            const auto& map = *n->known_map();
            if (map.version >= shared->raft().members().change_id && map.placements[shared->id().value].is_settled())
              shared->return_to_own_log(partition, shared->raft().members());
          }
    });
  }
  auto delay = w.draw(0, 20'000);
  if (how == strike::all_after_a_hang) {
    // The others go on in the shared log meanwhile.
    delay = w.draw(50'000, 600'000);
    for (const auto& n : board_.nodes)
      if (leads(*n)) n->hang_disk(delay);
  }
  w.at(delay, [&board = board_, how, leads] {
    auto& shared = board.w;
    if (!shared.is_faulty) return;
    for (const auto& n : board.nodes)
      if (how != strike::leader || leads(*n)) n->crash(shared.draw(1'000, 400'000));
  });
}

bool node::dies_at_a_point(std::uint64_t once_in) {
  auto& w = board_.w;
  if (!w.is_faulty || !w.options.dies_at_points || !w.dice.chance(1, once_in)) return false;
  crash(w.draw(1'000, 400'000));
  return true;
}

// --- the switchboard ----------------------------------------------------------------------------------------------

void switchboard::arrive(int to, partition_id partition, kv::partition_request request, timestamp clock, std::int64_t budget_us) {
  if (static_cast<std::size_t>(to) >= nodes.size()) return;
  auto& asked = *nodes[static_cast<std::size_t>(to)];
  asked.deliver([&asked, partition, clock, budget_us, request = std::move(request)] {
    asked.observe_remote(clock);
    auto arrived = request;
    arrived.deadline = asked.steady_now() + duration(budget_us);
    auto* r = asked.find_replica(partition);
    r != nullptr ? r->take_operations({std::move(arrived)}) : asked.refuse(arrived.origin, partition);
  });
}

node_view switchboard::view_of(int number) {
  node_view view{*at(number).known_map(), {}};
  for (std::uint32_t p = 0; p < view.map.partitions; ++p) {
    auto& known = view.leaders.emplace_back(at(number).leader_of(partition_id{p}));
    known.partition = partition_id{p};
    // A gateway hears that its node has been deposed no sooner than the partition does.
    if (const auto* own = at(number).find_replica(known.partition); own != nullptr && own->led().role == raft::role_kind::leader)
      known = {known.partition, own->led().term, at(number).id()};
  }
  return view;
}

map_pointer switchboard::newest_map() const {
  auto newest = nodes.front()->known_map();
  for (const auto& n : nodes)
    if (n->known_map()->version > newest->version) newest = n->known_map();
  return newest;
}

void switchboard::heal() {
  net.heal();
  for (auto& n : nodes) {
    n->resume();
    n->answer_disk();
    n->empty_disk();
    if (!n->is_up() && !n->is_gone() && !n->is_held_back()) n->start();
  }
}

map_pointer form_simulated_cluster(const cluster_options& options, const std::string& prefix) {
  std::vector<std::pair<std::string, std::string>> founders;
  for (int i = 1; i <= options.nodes; ++i) founders.emplace_back(prefix + std::to_string(i), prefix + std::to_string(i) + ":1");
  const auto replicas = options.has_members() ? options.replication : options.nodes;
  auto formed = routing::form_cluster(founders, static_cast<std::uint32_t>(options.partitions), static_cast<std::uint32_t>(replicas));
  // The level changes nothing but the map, so this one stands for that of a previous release.
  formed.level = formed.noted_level = format_level_max - 1;
  return std::make_shared<const routing::partition_map>(options.is_formed_as_planned ? kahuna::replica::formed_as_planned(formed) : formed);
}

}  // namespace kahuna::testing
