#include "core/kv/partition/whole_transaction_runner.hpp"

#include <algorithm>
#include <utility>

#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "core/kv/coordination/paused_clock.hpp"
#include "core/kv/partition/partition_core.hpp"
#include "core/kv/txn/kept_answer.hpp"
#include "core/kv/txn/whole_transaction.hpp"
#include "core/redis/evaluation.hpp"

namespace kahuna::kv {

namespace {

// Limits the transactions that share one entry, unless one alone is larger. So each partition has one part in it.
constexpr std::size_t shared_entry_bytes_max = 256 << 10;
// These keep a turn short, and its entries small.
constexpr std::size_t runner_text_bytes_max = 4 << 10;
constexpr std::size_t runner_bytes_max = 256 << 10;  // each of the request, what it reads, what it writes, and its answer
// A transaction that meets others this often takes locks, by which it is sure to get its turn.
constexpr std::uint32_t runner_waits_max = 4;
// Work is counted in units of about a microsecond.
constexpr std::size_t runner_work_max = 5'000;
constexpr std::size_t work_of_request = 5;
constexpr std::size_t work_of_key = 4;
constexpr std::size_t bytes_for_work = 64;
constexpr std::size_t steps_for_work = 20;
// Of each script, whatever the others have taken. Their steps count as work, so later ones wait for the next turn.
constexpr std::uint64_t runner_steps_max = script_steps_at_once + script_slice_steps;

std::uint32_t value_bytes_for(const whole_transaction& whole, const key_name& name) {
  return whole.wanted().at(name).use == value_use::none ? 0 : any_value_bytes;
}

partition_id partition_of_part(const partition_request& part) { return std::get<participant_request>(part.op).partition; }

std::size_t written_bytes_of(const joint_commit& wanted) {
  std::size_t bytes = 0;
  for (const auto& part : wanted.parts)
    bytes += bytes_of(std::get<participant_commit>(std::get<participant_request>(part.op).body).writes);
  return bytes;
}

}  // namespace

whole_transaction_runner::whole_transaction_runner(finder find, proposer propose, timestamp stamp, instant now)
    : find_(std::move(find)), propose_(std::move(propose)), stamp_(stamp), now_(now) {}

void whole_transaction_runner::propose() {
  written_bytes_ = 0;
  propose_(std::exchange(written_, {}));
}

// --- the commits of managers --------------------------------------------------------------------------------------

std::vector<std::pair<partition_id, manager_news>> whole_transaction_runner::commit_jointly(
    std::vector<joint_commit> transactions) {
  std::vector<std::pair<partition_id, manager_news>> refusals;
  std::set<partition_id> all;
  for (auto& wanted : transactions) {
    const auto bytes = written_bytes_of(wanted);
    if (!written_.empty() && written_bytes_ + bytes > shared_entry_bytes_max) propose();
    if (auto why = commit(wanted)) {
      const auto& anchor = wanted.parts.front();
      manager_news news;
      news.replies.push_back(
          {anchor.origin, participant_response(transaction_status{transaction_state::pending, {}, std::move(*why)})});
      refusals.emplace_back(partition_of_part(anchor), std::move(news));
      continue;
    }
    KAHUNA_SOMETIMES("logs.joint_commit");
    written_bytes_ += bytes;
    all.insert(written_.begin(), written_.end());
  }
  if (!written_.empty()) propose();
  // Others may have waited for their locks.
  for (const auto partition : all) find_(partition)->step(operations{}, now_);
  return refusals;
}

// The parts are judged and written in one turn, at one stamp above all that their partitions have given out, so that nothing
// comes between them.
std::optional<std::string> whole_transaction_runner::commit(joint_commit& wanted) {
  auto stamp = stamp_;
  for (const auto& part : wanted.parts) {
    const auto* core = find_(partition_of_part(part));
    // A paused partition is no reason for later transactions to commit in two phases.
    if (core == nullptr || !core->is_in_charge()) return "its partitions have logs of their own";
    stamp = std::max(stamp, core->last_stamp());
  }
  ++stamp;
  for (const auto& part : wanted.parts)
    if (!find_(partition_of_part(part))->can_commit(part, stamp, now_)) return "";
  for (auto& part : wanted.parts) {
    auto& asked = std::get<participant_request>(part.op);
    std::get<participant_commit>(asked.body).prepared = stamp - 1;
    written_.insert(asked.partition);
    find_(asked.partition)->commit(part, now_);
  }
  return std::nullopt;
}

// --- transactions in one request ----------------------------------------------------------------------------------

bool whole_transaction_runner::is_spent() const { return work_ >= runner_work_max; }

bool whole_transaction_runner::run(partition_request request) {
  // A request for the manager counts too, so that no message keeps the manager busy for long.
  work_ += work_of_request + payload_bytes(request.op) / bytes_for_work;
  auto* anchor = find_(std::get<transaction_request>(request.op).transaction.anchor);
  if (anchor == nullptr) return false;
  // The anchor refuses it, or keeps it until it serves.
  if (!anchor->is_serving()) {
    operations again{{}, stamp_};
    again.requests.push_back(std::move(request));
    anchor->step(std::move(again), now_);
    return true;
  }
  anchor->time().begin(now_);
  request.commands_max = commands_to_run(*anchor, std::get<transaction_request>(request.op).step);
  if (!try_to_run(*anchor, request)) {
    KAHUNA_SOMETIMES("transaction.whole_takes_locks");
    anchor->hand_to_manager(std::move(request));
  }
  if (written_bytes_ > shared_entry_bytes_max) propose();
  return true;
}

// A pipeline is no transaction, so it ends before a command that would need another log, or would wait for a lock.
std::size_t whole_transaction_runner::commands_to_run(const partition_core& anchor, const transaction_step& step) const {
  const auto* pipeline = std::get_if<redis_step>(&step);
  const auto& slices = anchor.context().options.slices;
  if (pipeline == nullptr || !pipeline->is_pipeline || !slices) return redis_commands_max;
  return redis::commands_before(*pipeline, [&](const redis_key& named) {
    auto* core = find_(routing::partition_of_key(*slices, named.key));
    return core == nullptr || (!core->transactions().is_idle() && named.space == durability::persistent &&
                               !core->transactions().is_free({named.key}));
  });
}

bool whole_transaction_runner::try_to_run(partition_core& anchor, partition_request& request) {
  const auto& step = std::get<transaction_request>(request.op).step;
  const auto* text = std::get_if<script_step>(&step);
  if (request.waits >= runner_waits_max || payload_bytes(request.op) > runner_bytes_max ||
      (text != nullptr && text->text.size() > runner_text_bytes_max))
    return false;
  whole_transaction whole(step, {.bounds = anchor.context().options.bounds, .commands_max = request.commands_max},
                          clock_lag_ms(request.issued_at, anchor.last_stamp()));
  working_set keys;
  parts all;
  if (whole.has_ended() || !find_parts(anchor, whole, keys, all)) return false;
  if (std::ranges::any_of(all, [](const auto& part) { return part.second == nullptr; })) {
    // A required lock is validated by its token, which a promise before the evaluation does not know.
    const auto is_lock = [](const auto& named) { return is_lock_key(named.first.second); };
    request.may_promise = whole.may_write() && std::ranges::none_of(keys.keys, is_lock);
    return false;
  }
  all.emplace(anchor.context().id, &anchor);
  work_ += work_of_key * keys.keys.size();
  for (const auto& [partition, core] : all)
    if (core->is_in_charge() && !core->is_serving()) {
      KAHUNA_SOMETIMES("transaction.whole_waits_for_paused_partition");
      ++request.waits;
      core->wait_until_serving(std::move(request));
      return true;
    }
  // The manager knows what each mode and a full disk refuse.
  const auto is_plain = [](const auto& part) {
    return part.second->is_serving() && part.second->contents().modes.current().mode == partition_mode::open &&
           part.second->context().room.takes_data;
  };
  if (!std::ranges::all_of(all, is_plain)) return false;
  if (cold_reader::may_miss(request)) {
    auto lacked = load(anchor, whole, keys, all);
    if (lacked.room.is_full()) return false;
    if (!lacked.is_empty()) {
      KAHUNA_SOMETIMES("cold.transaction_waits");
      anchor.cold_reads().await_fetches(std::move(request), std::move(lacked));
      return true;
    }
  }
  if (whole.may_write()) {
    if (anchor.contents().kept.why_not_recalled(request.client)) return false;
    if (!KAHUNA_PLANTED("transaction.whole_applied_twice") && !anchor.writer().pass_persistent_write(request)) return true;
  }
  // It was admitted before the earlier transactions of this turn had run, and only by its anchor.
  for (const auto& [partition, core] : all)
    if (core->context().memory.is_overfull(core->answers().held_elsewhere())) {
      anchor.writer().reply_now(request.origin, core->answers().overloaded());
      return true;
    }
  if (!pass_others(request, keys, all)) return true;

  auto stamp = stamp_;
  for (const auto& [partition, core] : all) stamp = std::max(stamp, core->last_stamp());
  ++stamp;
  const auto found = read(whole, keys, all, stamp);
  if (found == reading::unfit) return false;
  auto provisional = stamp;
  auto steps = runner_steps_max;
  whole.run(keys, provisional, steps);
  work_ += (runner_steps_max - steps) / steps_for_work;
  if (!whole.has_ended() || keys.written_bytes > runner_bytes_max) return false;
  auto answer = whole.take_answer();
  if (payload_bytes(answer) > runner_bytes_max) return false;

  KAHUNA_SOMETIMES("transaction.run_in_one_request");
  if (std::holds_alternative<error>(answer) || is_refusal(answer))
    ++ended_.aborted;
  else
    ended_.add(commit_kind::without_locks);
  for (const auto& [partition, core] : all) core->time().next_stamp(stamp - 1);
  if (!whole.may_write() && (found == reading::applied || KAHUNA_PLANTED("transaction.one_request_answers_early"))) {
    anchor.writer().answer_when_certain(0, request.origin, with_commit_stamp(std::move(answer), stamp), now_);
    return true;
  }
  write(keys, all, stamp);
  const auto entry = anchor.writer().open_entry(0);
  if (whole.may_write() && (!KAHUNA_PLANTED("transaction.whole_applied_twice") || request.attempt == 1)) {
    request.receipt = receipt_of(anchor.context().options.receipts, answer);
    written_bytes_ += request.receipt.size();
    anchor.writer().remember(request, {request.sequence, true, no_revision, stamp});
  }
  anchor.writer().answer_when_applied(entry.number, request.origin, with_commit_stamp(std::move(answer), stamp),
                                      whole.may_write());
  return true;
}

// Ephemeral writes are done only when their entry is applied, and need locks until then.
bool whole_transaction_runner::find_parts(const partition_core& anchor, const whole_transaction& whole, working_set& keys,
                                          parts& all) const {
  const auto& slices = anchor.context().options.slices;
  if (!slices || whole.reads_beyond_keys() || whole.wanted().size() > runner_keys_max) return false;
  for (const auto& [name, wanted] : whole.wanted()) {
    const auto partition = routing::partition_of_key(*slices, name.second);
    if (name.first != durability::persistent) return false;
    all.emplace(partition, find_(partition));
    keys.keys.emplace_hint(keys.keys.end(), name, working_key{.partition = partition, .lock = wanted.lock});
  }
  return true;
}

// It would wait at the anchor for the disk.
lacked_reads whole_transaction_runner::load(const partition_core& anchor, const whole_transaction& whole,
                                            const working_set& keys, const parts& all) {
  lacked_reads lacked{.room = {runner_bytes_max, keys.keys.size()}};
  for (const auto& [name, entry] : keys.keys) {
    auto& core = *all.at(entry.partition);
    if (&core == &anchor)
      core.cold_reads().load(name.second, value_bytes_for(whole, name), lacked);
    else
      core.cold_reads().load_for_other(name.second, value_bytes_for(whole, name), lacked);
  }
  return lacked;
}

// False: it waits at one of the partitions, as a single operation does. If it took locks instead, each later transaction on a
// busy key would meet those, and take locks too.
bool whole_transaction_runner::pass_others(partition_request& request, const working_set& keys, const parts& all) const {
  ++request.waits;
  return std::ranges::all_of(keys.keys, [&](const auto& named) {
    const auto& [name, entry] = named;
    auto& core = *all.at(entry.partition);
    core.time().stamp = core.last_stamp();
    if (core.transactions().pass_key(request, name.second, entry.lock == lock_demand::exclusive, now_)) return true;
    KAHUNA_SOMETIMES("transaction.whole_waits");
    return false;
  });
}

// An answer that reveals an expiry needs an entry with a later stamp (partition_core.hpp, invariant 6).
whole_transaction_runner::reading whole_transaction_runner::read(const whole_transaction& whole, working_set& keys,
                                                                 const parts& all, timestamp stamp) {
  const auto now_ms = unix_ms(stamp);
  auto found = reading::applied;
  std::size_t bytes = 0;
  for (auto& [name, entry] : keys.keys) {
    auto& core = *all.at(entry.partition);
    auto current = core.contents().persistent.written(name.second, value_bytes_for(whole, name));
    if (!current) return reading::unfit;
    entry.base = std::move(current->newest);
    entry.was_live = entry.base && entry.base->is_live(now_ms);
    bytes += entry.base ? entry.base->value.size() : 0;
    if (bytes > runner_bytes_max) return reading::unfit;
    // The holders of a lock have expiries of their own.
    if (current->rests_on != 0 || is_lock_key(name.second) ||
        passed_expiry_ms(entry.base, now_ms) > unix_ms(core.context().store.applied_stamp()))
      found = reading::needs_entry;
  }
  return found;
}

// A partition that was only read gets the stamp too, so that no later leader writes there with a lower one.
void whole_transaction_runner::write(const working_set& keys, const parts& all, timestamp stamp) {
  constexpr std::size_t part_bytes = 64;
  for (const auto& [partition, core] : all) {
    core->time().now = now_;
    core->writer().open_entry(part_bytes);
    written_.insert(partition);
    for (const auto& intended : keys.written_at(partition))
      core->writer().write(intended.key, stamped(intended, stamp), intended.keeps_session);
  }
  written_bytes_ += keys.written_bytes + part_bytes * (all.size() + keys.keys.size());
}

}  // namespace kahuna::kv
