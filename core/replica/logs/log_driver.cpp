#include "core/replica/logs/log_driver.hpp"

#include <algorithm>
#include <charconv>
#include <iterator>
#include <limits>
#include <ranges>

#include "core/base/check.hpp"
#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "core/replica/beginning.hpp"
#include "core/replica/logs/joint_entry.hpp"
#include "core/replica/system_records.hpp"

namespace kahuna::replica {

namespace {

constexpr log_index never{std::numeric_limits<std::uint64_t>::max()};
// Limits an entry with parts of several partitions, unless one part or one transaction alone is larger.
constexpr std::size_t joint_bytes_max = 1 << 20;

// The key in the host that has the epoch in which a partition has left the shared log.
std::string left_key(partition_id partition) { return "__kahuna:left:" + std::to_string(partition.value); }

// Leaves out the spare capacity of a small payload: Raft's cache keeps it, and counts only its size.
shared_bytes payload_from(std::string encoded) {
  constexpr std::size_t small_bytes_max = 256;
  return encoded.size() <= small_bytes_max ? shared_bytes::copy_of(encoded) : shared_bytes(std::move(encoded));
}

// The payloads of entries that are proposed together.
class joint_entries {
 public:
  // `is_bound`: the only part goes into the first entry, however large that becomes.
  void add_own(std::vector<std::string> payloads, bool is_bound) {
    std::size_t at = 0;
    for (auto& payload : payloads) entry_for(at, payload.size(), is_bound).own = std::move(payload);
  }
  void add(partition_id partition, const std::vector<std::pair<log_index, std::string>>& parts, bool is_bound) {
    std::size_t at = 0;
    for (const auto& [index, payload] : parts)
      append_part(entry_for(at, payload.size(), is_bound).others, {partition, index, payload});
  }
  void move_to(partition_id own, std::vector<shared_bytes>& proposals) {
    for (auto& entry : entries_) {
      if (entry.own && !entry.others.empty()) append_part(entry.others, {own, {}, *entry.own});
      proposals.push_back(payload_from(entry.others.empty() ? std::move(*entry.own) : std::move(entry.others)));
    }
  }

 private:
  struct entry {
    std::optional<std::string> own;
    std::string others;
  };

  // Returns the first entry from `at` on that has room, and moves `at` past it: an entry has at most one part of a partition,
  // and the parts stay in order.
  entry& entry_for(std::size_t& at, std::size_t bytes, bool is_bound) {
    const auto is_full = [&](const entry& e) {
      return e.others.size() + (e.own ? e.own->size() : 0) + bytes > joint_bytes_max;
    };
    while (!is_bound && at < entries_.size() && is_full(entries_[at])) ++at;
    if (at == entries_.size()) entries_.emplace_back();
    return entries_[at++];
  }

  std::vector<entry> entries_;
};

}  // namespace

result<log_place> find_log(partition_id partition, log_index applied, const kv::partition_store* of_host, partition_id host) {
  const auto epoch = epoch_of(applied);
  if (of_host == nullptr || partition == host) return log_place{partition, epoch};
  const auto note = of_host->latest(left_key(partition));
  if (!note) return note.error();
  const auto text = *note ? (*note)->value.view() : std::string_view();
  std::uint64_t left_in = 0;
  std::from_chars(text.data(), text.data() + text.size(), left_in);
  const bool has_left = left_in > epoch && !KAHUNA_PLANTED("logs.astray_partition_served");
  return log_place{is_shared_epoch(epoch) && !has_left ? host : partition, std::max(epoch, left_in)};
}

log_driver::log_driver(driver_settings settings) : settings_(std::move(settings)) {}

// --- the partitions here ------------------------------------------------------------------------------------------

driver_outputs log_driver::carry(moving_partition arrived, instant now) {
  const auto partition = arrived.what.partition;
  KAHUNA_CHECK(!carried_.contains(partition) && partition >= settings_.log, partition, settings_.log);
  elsewhere_.erase(partition);
  auto outputs = take_ready();
  // It would get only the rest of a copy that has begun.
  drop_copied();
  auto& c = carried_[partition];
  c.settings = std::move(arrived.what);
  c.core = arrived.core ? std::move(arrived.core) : c.settings.make_core();
  c.kept = std::move(arrived.kept);
  if (is_shared()) static_cast<void>(place_of(c));
  c.core->step(room_, now);
  tell_role(c, now);
  if (arrived.start) {
    flushing_.emplace_back(raft::snapshot_installed{*arrived.start, arrived.turn});
    outputs.installed.emplace_back(partition, arrived.start->at.index);
    outputs.returned_at = arrived.start->at.index;
  }
  store_pieces(outputs, now);
  apply_committed(now);
  return outputs;
}

std::optional<moving_partition> log_driver::release(partition_id partition) {
  auto found = carried_.extract(partition);
  if (found.empty()) return std::nullopt;
  if (partition == settings_.log) incoming_.forget();
  auto& c = found.mapped();
  elsewhere_[partition] = epoch_of(c.core->applied_index());
  refuse_reads(c.reads.take_all());
  c.core->leave_log();
  return moving_partition{std::move(c.settings), std::move(c.core), std::nullopt, std::move(c.kept)};
}

// For the shared log. nullopt: the host can't tell, so the partition is taken out of service; another log may serve it.
std::optional<log_place> log_driver::place_of(carried& c) {
  const auto place = find_log(c.settings.partition, c.core->applied_index(), own() == nullptr ? nullptr : own()->settings.store,
                              settings_.log);
  if (place) return *place;
  c.core->fail(place.error());
  return std::nullopt;
}

void log_driver::note_elsewhere(partition_id partition, std::uint64_t epoch, instant now) {
  if (carried_.contains(partition)) return;
  elsewhere_[partition] = epoch;
  apply_committed(now);
}

std::uint64_t log_driver::own_epoch() const {
  if (const auto* core = find(settings_.log)) return epoch_of(core->applied_index());
  const auto known = elsewhere_.find(settings_.log);
  return known == elsewhere_.end() ? 0 : known->second;
}

kv::partition_core* log_driver::find(partition_id partition) {
  const auto found = carried_.find(partition);
  return found == carried_.end() ? nullptr : found->second.core.get();
}

const kv::partition_core* log_driver::find(partition_id partition) const {
  const auto found = carried_.find(partition);
  return found == carried_.end() ? nullptr : found->second.core.get();
}

std::vector<partition_id> log_driver::partitions() const {
  std::vector<partition_id> all;
  for (const auto& [partition, c] : carried_) all.push_back(partition);
  return all;
}

log_driver::carried* log_driver::own() {
  const auto found = carried_.find(settings_.log);
  return found == carried_.end() ? nullptr : &found->second;
}

bool log_driver::leads_at_home() const {
  const auto found = carried_.find(settings_.log);
  return found != carried_.end() && belongs_here(found->second) && !found->second.is_leaving &&
         found->second.core->is_in_charge();
}

// A log to which a partition has returned has terms of the partition's epoch.
bool log_driver::belongs_here(const carried& c) const {
  const auto* host = find(settings_.log);
  return host != nullptr && epoch_of(host->applied_index()) == epoch_of(role_.term) &&
         (c.settings.partition == settings_.log || is_shared_epoch(epoch_of(c.core->applied_index())));
}

// --- Raft's events ------------------------------------------------------------------------------------------------

raft::role_change log_driver::role_of(partition_id partition) const {
  const auto found = carried_.find(partition);
  return found == carried_.end() ? raft::role_change{} : told_role(found->second);
}

// A core whose `no_op_index` is above 1 assumes an earlier leadership, and keeps all history for the readers of that.
raft::role_change log_driver::told_role(const carried& c) const {
  if (!belongs_here(c)) return {raft::role_kind::follower, role_.term, no_node, {}};
  if (c.settings.partition == settings_.log) return role_;
  const auto applied = c.core->applied_index();
  const auto term = KAHUNA_PLANTED("logs.term_does_not_rise") ? role_.term : term_in_epoch(epoch_of(applied), role_.term);
  const bool is_first = role_.no_op_index == log_index{1} && has_begun_as_guest(c.settings.store->snapshot());
  return {role_.role, term, role_.leader, !serves_others_ ? never : is_first ? log_index{} : applied};
}

void log_driver::tell_role(carried& c, instant now) {
  c.proposed = {};
  c.is_leaving = false;
  c.shared_term = {};
  c.return_wait = {};
  refuse_reads(c.reads.take_all());
  const auto role = told_role(c);
  c.core->enter_log(leadership_);
  c.core->step(role, now);
  pass_on_handover_keys(c, role);
  if (is_handing_over_) pause(c, true, now);
  // It may serve at once.
  if (c.core->is_serving()) c.core->step(kv::committed_entries{}, now);
  if (belongs_here(c)) pending_.leaders.push_back({c.settings.partition, role.term, role.leader});
}

std::optional<driver_outputs> log_driver::take(raft_events events, instant now) {
  std::optional<driver_outputs> outputs;
  if (events.role) on_role_change(*events.role, now);
  if (events.handover) outputs = hand_over(*events.handover, now);
  if (events.lease && !is_handing_over_) leadership_.on_lease(*events.lease);
  if (!events.committed.empty()) {
    committed_.insert(committed_.end(), std::make_move_iterator(events.committed.begin()),
                      std::make_move_iterator(events.committed.end()));
    apply_committed(now);
  }
  for (const auto& answer : events.reads) release_answers(answer.read_id, answer.is_safe);
  if (auto* c = own(); events.stays && c != nullptr && std::exchange(c->is_leaving, false) && !is_handing_over_)
    pause(*c, false, now);
  return outputs;
}

void log_driver::on_confirmed(const raft::leadership_rounds::reads_of& reads) {
  if (!leads_in(reads.led.term)) return;
  for (const auto& read : reads.reads) release_answers(read.read_id, true);
}

// A partition that has left has taken its answers with it.
void log_driver::release_answers(std::uint64_t read_id, bool is_safe) {
  for (auto& answer : leadership_.take_answers_of_read(read_id))
    carried_.at(answer.partition).core->on_confirmation(answer, is_safe, pending_.replies);
}

void log_driver::on_role_change(const raft::role_change& role, instant now) {
  if (role.role == raft::role_kind::leader && leads_in(role.term)) return;
  outgoing_.close_all();
  serves_others_ = has_all_guests_ = false;
  is_handing_over_ = false;
  copy_.end();
  // A copy that was not sent must not become an entry of a later term.
  pending_.raft.proposals.clear();
  leaves_later_.reset();
  leave_wait_ = {};
  handover_wait_ = {};
  leadership_.on_role(role);
  for (auto& [partition, c] : carried_) tell_role(c, now);
}

// Everything that earlier leaders acknowledged of the other partitions is applied now, so they can be served.
void log_driver::serve_others(instant now) {
  if (serves_others_ || role_.role != raft::role_kind::leader || own() == nullptr || !belongs_here(*own())) return;
  if (own()->core->applied_index() < role_.no_op_index) return;
  serves_others_ = true;
  for (auto& [partition, c] : carried_) {
    KAHUNA_CHECK(!c.lacks_entries, partition);
    if (partition != settings_.log) tell_role(c, now);
  }
}

// --- applying -----------------------------------------------------------------------------------------------------

void log_driver::apply_committed(instant now) {
  // Damage stops all partitions: one of them could otherwise move to its next log without the damaged entries.
  is_applying_ = false;
  for (std::size_t bytes = 0; !committed_.empty() && !fault();) {
    auto& entry = committed_.front();
    const auto index = entry.index;
    is_applying_ =
        bytes >= settings_.applied_bytes_max || settings_.pressure() == store_pressure::full || !store_ahead(entry, now);
    if (is_applying_ || fault()) break;
    bytes += entry.payload.size();
    const bool is_last = entry.kind == raft::entry_kind::command && is_leave(entry.payload.view());
    if (!apply(entry, now)) break;
    pending_.raft.applied = index;
    if (is_last) left_at_ = index;
    committed_.pop_front();
    if (last_question_ != 0) serve_due_reads(now);
  }
  is_stopped_by_damage_ = !committed_.empty() && fault();
  step_added(now);
  if (std::ranges::any_of(carried_, [](const auto& c) { return c.second.core->wants_checkpoint(); })) checkpoint();
  serve_others(now);
  go_on_handing_over(now);
  go_on_leaving(now);
}

// Returns false after a slice of a large entry. All parts are then applied together, once their versions are stored.
bool log_driver::store_ahead(const raft::log_entry& entry, instant now) {
  const auto payload = entry.payload.view();
  if (payload.size() <= settings_.applied_bytes_max || entry.kind != raft::entry_kind::command || is_copy(payload)) return true;
  step_added(now);
  if (fault() || own() == nullptr || entry.index <= last_added(*own())) return true;
  const auto parts = is_joint(payload) ? parts_of(payload) : std::vector{entry_part{settings_.log, {}, payload}};
  return !parts || std::ranges::all_of(*parts, [&](const entry_part& part) {
    const bool is_own = part.partition == settings_.log;
    const auto index = is_own ? entry.index : part.index;
    auto* core = find(part.partition);
    if (core == nullptr || index != core->applied_index() + 1 || is_leave(part.payload)) return true;
    const auto term = is_own ? entry.term : term_in_epoch(epoch_of(index), entry.term);
    return core->store_ahead({term, index, raft::entry_kind::command, entry.payload.share(part.payload)});
  });
}

log_index log_driver::last_added(const carried& c) { return c.added.empty() ? c.core->applied_index() : c.added.back().index; }

void log_driver::step_added(instant now) {
  if (auto* core = find(settings_.log)) core->defer_checkpoints(is_shared());
  for (auto& [partition, c] : carried_)
    if (!c.added.empty()) c.core->step(kv::committed_entries{std::exchange(c.added, {})}, now);
}

// Returns false if the entry has to wait until the own partition is back, or for a guest.
bool log_driver::apply(raft::log_entry& entry, instant now) {
  auto* c = own();
  if (c == nullptr) {
    const auto known = elsewhere_.find(settings_.log);
    return known == elsewhere_.end() || epoch_of(entry.index) < known->second;
  }
  if (entry.index <= last_added(*c)) return true;
  const auto payload = entry.kind == raft::entry_kind::command ? entry.payload.view() : std::string_view();
  if (is_leave(payload)) {
    step_added(now);
    if (fault()) return false;
    KAHUNA_SOMETIMES("logs.partition_joins");
    leave(settings_.log, hosted_by(host_of_leave(payload)), false, leads_in(entry.term) ? c->shared_term : term_id{}, now);
    return true;
  }
  if (is_copy(payload)) {
    on_copy(entry, now);
    c->added.push_back({entry.term, entry.index, raft::entry_kind::no_op, {}});
    return true;
  }
  // Another leadership has begun, or the one that has left keys goes on.
  if (!(is_shared() ? KAHUNA_PLANTED("logs.keys_join_after_another_leader")
                    : KAHUNA_PLANTED("logs.keys_return_after_another_leader"))) {
    if (copied_up_to_) drop_copied();
    if (c->kept.from != term_id{}) c->kept = {};
  }
  if (is_joint(payload)) return apply_joint(entry, now);
  c->added.push_back(std::move(entry));
  return true;
}

log_driver::readiness log_driver::readiness_for(partition_id partition, log_index index) const {
  if (const auto found = carried_.find(partition); found != carried_.end())
    return index <= last_added(found->second) ? readiness::past : readiness::ready;
  const auto known = elsewhere_.find(partition);
  if (known == elsewhere_.end()) return readiness::absent;
  return epoch_of(index) < known->second ? readiness::past : readiness::absent;
}

// Returns false if the entry has to wait for a partition that has not come from its own log yet. That log still has all that
// the partition lacks.
bool log_driver::apply_joint(const raft::log_entry& entry, instant now) {
  auto& host = *own();
  const auto parts = parts_of(entry.payload.view());
  if (!parts) {
    host.core->fail(parts.error());
    return false;
  }
  const auto is_awaited = [&](const entry_part& part) {
    return part.partition != settings_.log && readiness_for(part.partition, part.index) == readiness::absent;
  };
  if (std::ranges::any_of(*parts, is_awaited)) {
    KAHUNA_SOMETIMES("logs.entry_waits_for_a_partition");
    if (!KAHUNA_PLANTED("logs.arrival_not_awaited")) return false;
  }
  // A leader has the batches of its own entries.
  const bool is_own_entry = leads_in(entry.term);
  const auto payload_of = [&](const entry_part& part) {
    return is_own_entry ? shared_bytes() : entry.payload.share(part.payload);
  };
  raft::log_entry of_host{entry.term, entry.index, raft::entry_kind::no_op, {}};
  std::vector<entry_part> leaving;
  bool is_one_astray = false;
  for (const auto& part : *parts) {
    if (part.partition == settings_.log) {
      of_host.kind = raft::entry_kind::command;
      of_host.payload = payload_of(part);
    } else if (readiness_for(part.partition, part.index) != readiness::ready) {
      continue;
    } else if (auto& c = carried_.at(part.partition); part.index != last_added(c) + 1) {
      // When the snapshot was made, its sender had the partition in its own log again, but not yet the entry that moved it
      // there.
      KAHUNA_SOMETIMES("logs.partition_lacks_entries");
      c.lacks_entries = true;
      is_one_astray = is_one_astray || is_leave(part.payload);
    } else if (is_leave(part.payload)) {
      leaving.push_back(part);
    } else {
      const auto term = term_in_epoch(epoch_of(part.index), entry.term);
      carried_.at(part.partition).added.push_back({term, part.index, raft::entry_kind::command, payload_of(part)});
    }
  }
  host.added.push_back(std::move(of_host));
  if (!leaving.empty() || is_one_astray) step_added(now);
  if (fault()) return false;
  if (is_one_astray) send_astray_home();
  for (const auto& part : leaving) {
    KAHUNA_SOMETIMES("logs.partition_returns");
    leave(part.partition, members_of_leave(part.payload), is_leave_with_keys(part.payload),
          is_own_entry ? term_id{1} : term_id{}, now);
  }
  return true;
}

// Moves the partition to its next epoch. `members`: the voters of its own log, which begins anew, or hosted_by(). `next_term`:
// of the next log, if ephemeral keys may go on there; 0: they end.
void log_driver::leave(partition_id partition, const raft::configuration& members, bool has_keys, term_id next_term,
                       instant now) {
  const bool returns = partition != settings_.log;
  if (!returns) {
    // The shared log may overwrite the pieces that are stored.
    incoming_.forget();
    unproven_ = {};
    checkpoint();
  }
  const auto term = told_role(carried_.at(partition)).term;
  auto c = std::move(carried_.extract(partition).mapped());
  refuse_reads(c.reads.take_all());
  const auto epoch = epoch_of(c.core->applied_index()) + 1;
  handover_keys kept;
  if (next_term != term_id{}) {
    kept.keys = c.core->ephemeral_keys().hand_on();
    kept.from = term;
    kept.until = now + handover_keys::timeout;
    if (returns)
      kept.goes_on_at = begin_of_epoch(epoch) + 1;
    else
      kept.goes_on_in = term_in_epoch(epoch, next_term);
  }
  c.core->step(raft::role_change{raft::role_kind::follower, term, no_node, {}}, now);
  auto last = c.core->take_ready();
  collect(partition, last);
  c.core->checkpoint();
  const raft::log_start start{{begin_of_epoch(epoch), term_in_epoch(epoch, {})}, members};
  c.core.reset();
  c.settings.continue_after(start);
  // After a crash the shared log then knows it too, unless the crash comes between these two writes.
  if (returns) checkpoint();
  elsewhere_[partition] = epoch;
  auto core = c.settings.make_core();
  auto turn = raft::campaign_turn::next;
  if (role_.role == raft::role_kind::leader)
    turn = raft::campaign_turn::first;
  else if (has_keys)
    turn = raft::campaign_turn::last;
  pending_.moving.push_back(
      {std::move(c.settings), std::move(core), returns ? std::optional(start) : std::nullopt, std::move(kept), turn});
}

// --- outputs ------------------------------------------------------------------------------------------------------

driver_outputs log_driver::take_ready() {
  gather();
  return std::exchange(pending_, {});
}

log_index log_driver::next_index(carried& c) {
  if (c.proposed == log_index{}) c.proposed = c.core->applied_index();
  return ++c.proposed;
}

void log_driver::gather(const std::set<partition_id>& as_one) {
  joint_entries together;
  for (auto& [partition, c] : carried_) {
    if (!c.core->has_ready()) continue;
    auto ready = c.core->take_ready();
    collect(partition, ready);
    const bool is_bound = as_one.contains(partition);
    KAHUNA_CHECK(!is_bound || ready.proposals.size() == 1, partition, ready.proposals.size());
    if (ready.proposals.empty()) continue;
    pending_.raft.proposal_term = role_.term;
    if (carried_.size() == 1 && partition == settings_.log) {
      for (const auto& batch : ready.proposals) pending_.raft.proposals.push_back(payload_from(settings_.encode(*batch)));
    } else if (partition == settings_.log) {
      std::vector<std::string> payloads;
      for (const auto& batch : ready.proposals) payloads.push_back(settings_.encode(*batch));
      together.add_own(std::move(payloads), is_bound);
    } else {
      std::vector<std::pair<log_index, std::string>> parts;
      for (const auto& batch : ready.proposals) parts.emplace_back(next_index(c), settings_.encode(*batch));
      together.add(partition, parts, is_bound);
    }
  }
  together.move_to(settings_.log, pending_.raft.proposals);
  if (leadership_.wants_read()) pending_.raft.reads.push_back(leadership_.take_read());
}

void log_driver::collect(partition_id partition, kv::partition_ready& ready) {
  pending_.replies.insert(pending_.replies.end(), std::make_move_iterator(ready.replies.begin()),
                          std::make_move_iterator(ready.replies.end()));
  if (!ready.manager.is_empty()) pending_.managers.emplace_back(partition, std::move(ready.manager));
  for (auto& order : ready.fetches) pending_.fetches.emplace_back(partition, std::move(order));
  std::ranges::move(ready.whole, std::back_inserter(whole_));
}

// --- moving -------------------------------------------------------------------------------------------------------

driver_outputs log_driver::begin_to_leave(const leave_order& order, instant now) {
  leaves_later_ = order;
  go_on_leaving(now);
  return take_ready();
}

// Open transactions are aborted if their partition changes its log. So it waits until there are none, or for a while.
void log_driver::go_on_leaving(instant now) {
  if (!leaves_later_ || leave_wait_.is_to_wait(holds_transactions(), settings_.timeout_with_transactions, now)) return;
  const auto order = *std::exchange(leaves_later_, std::nullopt);
  auto* c = own();
  const auto shared_term = KAHUNA_PLANTED("logs.keys_join_after_another_leader") ? term_id{1} : order.shared_term;
  // Where another node leads the shared log, ephemeral keys would end. Leaders gather, so the partition can join later.
  const bool is_able = c != nullptr && order.host < settings_.log && is_alone_at_home() && c->core->is_serving() &&
                       !is_handing_over_ && (shared_term != term_id{} || c->core->look().ephemeral_keys == 0);
  if (!is_able) return;
  c->is_leaving = true;
  c->shared_term = shared_term;
  pause(*c, true, now);
  pending_.raft.proposal_term = role_.term;
  pending_.raft.leaves = order;
}

bool log_driver::holds_transactions() const {
  return std::ranges::any_of(carried_, [](const auto& c) { return c.second.core->holds_transactions(); });
}

void log_driver::note_gaps() {
  if (!holds_transactions()) handover_wait_.note_gap();
  for (auto& [partition, c] : carried_)
    if (!c.core->holds_transactions()) c.return_wait.note_gap();
}

// One entry has the partition's last part and the host's note of it, so that a snapshot of the shared log tells that the
// partition has left.
driver_outputs log_driver::begin_to_return(partition_id partition, const raft::configuration& members, timestamp stamp,
                                           instant now) {
  const auto found = carried_.find(partition);
  const bool is_able = own() != nullptr && partition != settings_.log && found != carried_.end() && !found->second.is_leaving &&
                       !is_handing_over_ && found->second.core->is_serving() && own()->core->is_serving();
  if (!is_able) return {};
  auto& c = found->second;
  if (c.return_wait.is_to_wait(c.core->holds_transactions(), settings_.timeout_with_transactions, now)) return {};
  const bool has_keys = c.core->look().ephemeral_keys != 0;
  c.is_leaving = true;
  pause(c, true, now);
  gather();

  const auto key = left_key(partition);
  kv::set_request note;
  note.key = key;
  note.value = shared_bytes(std::to_string(epoch_of(c.core->applied_index()) + 1));
  kv::operations work{{}, stamp};
  work.requests.push_back(system_request(0, std::move(note), stamp));
  own()->core->step(std::move(work), now);
  auto ready = own()->core->take_ready();
  collect(settings_.log, ready);
  pending_.raft.proposal_term = role_.term;
  // Others may have been evaluated too, or instead where the host has too much under way.
  bool is_noted = false;
  for (const auto& batch : ready.proposals) {
    auto payload = settings_.encode(*batch);
    if (std::ranges::any_of(batch->mutations, [&](const kv::mutation& written) { return written.key == key; })) {
      is_noted = true;
      std::string entry;
      append_part(entry, {partition, next_index(c), leave_payload(members, has_keys)});
      append_part(entry, {settings_.log, {}, payload});
      payload = std::move(entry);
    }
    pending_.raft.proposals.emplace_back(std::move(payload));
  }
  if (!is_noted) {
    c.is_leaving = false;
    pause(c, false, now);
  }
  return take_ready();
}

bool log_driver::prepare_to_change_voters(const std::vector<node_id>& voters, const std::vector<partition_id>& guests) {
  if (!leads_at_home()) return false;
  has_all_guests_ = true;
  for (const auto guest : guests) {
    auto* core = find(guest);
    const bool is_here = core != nullptr && core->is_in_charge();
    const bool has_entry = is_here && core->applied_index() != begin_of_epoch(epoch_of(core->applied_index()));
    if (is_here && !has_entry && core->is_serving() && core->proposals().is_empty()) core->propose_empty_entry();
    has_all_guests_ = has_all_guests_ && has_entry;
  }
  // A change that is taken back must not wait for a guest.
  return has_all_guests_ || voters == settings_.raft_state().members.voters;
}

std::vector<std::pair<partition_id, std::uint64_t>> log_driver::awaited() const {
  std::vector<std::pair<partition_id, std::uint64_t>> all;
  const auto note = [&](partition_id partition, log_index index) {
    if (readiness_for(partition, index) == readiness::absent) all.emplace_back(partition, epoch_of(index));
  };
  if (!carried_.contains(settings_.log)) return all;
  if (const auto* waiting = incoming_.next())
    if (const auto piece = guest_piece_of(waiting->data.view())) note(piece->partition, piece->index);
  const auto payload = committed_.empty() ? unproven_.view() : committed_.front().payload.view();
  if (!is_joint(payload)) return all;
  if (const auto parts = parts_of(payload))
    for (const auto& part : *parts)
      if (part.partition != settings_.log) note(part.partition, part.index);
  return all;
}

// All voters had the whole log when its last entry was appended, and that entry alone may be missing here. Entries
// that Raft hands out later are skipped.
bool log_driver::leave_as_proven(std::uint64_t epoch, const raft::log_reader& log, instant now, partition_id host) {
  auto* c = own();
  if (c == nullptr || role_.role == raft::role_kind::leader || fault()) return true;
  const auto applied = c->core->applied_index();
  // Each voter of that time had the no-op of a leader at least.
  const bool is_new = applied == log_index{} && log.read(log_index{1}, log_index{2}, 1).empty();
  if (is_new && !KAHUNA_PLANTED("logs.new_replica_left_as_proven")) {
    KAHUNA_SOMETIMES("logs.made_after_it_had_left");
    return false;
  }
  if (epoch_of(applied) + 1 != epoch) return true;
  KAHUNA_SOMETIMES("logs.left_as_proven");
  for (bool is_left = false; !is_left;) {
    auto entries = log.read(c->core->applied_index() + 1, never, joint_bytes_max);
    is_left = entries.empty();
    for (auto& entry : entries) {
      is_left = entry.kind == raft::entry_kind::command && is_leave(entry.payload.view());
      if (is_left) break;
      if (apply(entry, now)) continue;
      KAHUNA_SOMETIMES("logs.proof_waits_for_a_guest");
      unproven_ = entry.payload;
      step_added(now);
      return true;
    }
    step_added(now);
    if (fault()) return true;
  }
  pending_.raft.has_left = true;
  leave(settings_.log, hosted_by(host), false, {}, now);
  return true;
}

// --- stamps and damage --------------------------------------------------------------------------------------------

timestamp log_driver::last_stamp() const {
  timestamp last;
  for (const auto& [partition, c] : carried_) last = std::max(last, c.core->last_stamp());
  return last;
}

std::optional<error> log_driver::fault() const {
  for (const auto& [partition, c] : carried_)
    if (c.core->fault()) return c.core->fault();
  return std::nullopt;
}

void log_driver::check_invariants() const {
  const bool leads = role_.role == raft::role_kind::leader;
  KAHUNA_CHECK(!serves_others_ || leads, settings_.log);
  std::size_t unconfirmed = 0;
  for (const auto& [partition, c] : carried_) {
    c.core->check_invariants();
    unconfirmed += leadership_.count_answers_of(partition);
    const bool is_own = partition == settings_.log;
    KAHUNA_CHECK(partition >= settings_.log && !elsewhere_.contains(partition) && c.added.empty(), settings_.log, partition);
    if (c.core->is_serving()) KAHUNA_CHECK(leads && belongs_here(c) && (is_own || serves_others_), settings_.log, partition);
  }
  KAHUNA_CHECK(unconfirmed == leadership_.size(), settings_.log, unconfirmed);
  // A committed entry waits only for its turn, or for a partition that is not here.
  if (!committed_.empty() && !is_stopped_by_damage_ && !is_applying_)
    KAHUNA_CHECK(!awaited().empty() || !carried_.contains(settings_.log), settings_.log, committed_.front().index);
}

}  // namespace kahuna::replica
