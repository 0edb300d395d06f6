// Gets the keys of a transaction's step from their partitions, with their locks (docs/internals/transactions.md).
#include <algorithm>
#include <span>
#include <tuple>
#include <utility>

#include "core/base/refusals.hpp"
#include "core/base/test_hooks/fault_point.hpp"
#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "core/kv/txn/transaction_manager_core.hpp"
#include "core/kv/txn/value_room.hpp"

namespace kahuna::kv {

namespace {

bool is_same(const std::optional<version>& a, const std::optional<version>& b) {
  if (!a || !b) return !a && !b;
  return a->revision == b->revision && a->is_tombstone == b->is_tombstone && a->modified == b->modified;
}

std::span<const participant_read> reads_in(const operation& op) {
  const auto& body = std::get<participant_request>(op).body;
  if (const auto* several = std::get_if<participant_reserve>(&body)) return several->reads;
  return {&std::get<participant_read>(body), 1};
}

// A script that locked a bucket only when it reads it would hold the bucket's intent lock by then, as would all its rivals. A
// bucket stands before its keys.
void add_buckets(const whole_transaction& whole, std::vector<participant_read>& reads) {
  for (const auto& [name, lock] : whole.wanted_buckets()) {
    participant_read bucket{.space = name.first, .key = name.second + '/', .lock = lock, .is_bucket = true};
    const auto is_before = [&](const participant_read& read) {
      return std::tie(read.space, read.key) < std::tie(bucket.space, bucket.key);
    };
    const auto place = std::ranges::partition_point(reads, is_before);
    reads.insert(place, std::move(bucket));
  }
}

}  // namespace

void transaction_manager_core::read_keys(transaction& t) {
  if (t.is_reserving) {
    reservations_.erase(t.holder());
    // The id keeps the transaction's age. No client has the number 0.
    reservations_[t.reservation.emplace(txn::transaction_id{t.header.id.began_at, 0, next_token_++})] = t.header.id;
  }
  if (!line_up(t)) return;
  if (t.missing == 0) return run(t);
  for (std::size_t line = 0; line < t.lines.size(); ++line) ask_next(t, line);
}

void transaction_manager_core::restart(transaction& t, bool is_promising) {
  KAHUNA_SOMETIMES("transaction.reservation_restarts");
  ++counts_.restarts;
  release(t);
  for (const auto token : std::exchange(t.calls, {})) calls_.erase(token);
  kept_bytes_ -= std::exchange(t.read_bytes, 0) + std::exchange(t.written_bytes, 0);
  if (!KAHUNA_PLANTED("transaction.restart_keeps_versions")) t.keys.clear();
  t.touched.clear();
  t.last_locked.reset();
  t.wounded_at.reset();
  t.missing = t.named_bytes = t.valid_until_ms = 0;
  t.order = wait_order::first;
  t.is_wanted = t.must_not_wait = false;
  t.is_promising = is_promising;
  if (!std::exchange(t.is_runnable, false) || begin_whole(t)) read_keys(t);
}

transaction_manager_core::transaction* transaction_manager_core::find_holder(const txn::transaction_id& id, term_id term) {
  const auto reserved = reservations_.find(id);
  const auto found = transactions_.find(reserved != reservations_.end() ? reserved->second : id);
  return found != transactions_.end() && term == term_ ? &found->second : nullptr;
}

// Each partition has a line, so locks are taken out of order, and say so (order_of). Locks ahead that are not reserved are one
// line instead, in the order of names. False: there are too many keys, and the step was answered.
bool transaction_manager_core::line_up(transaction& t) {
  const bool is_locking = t.header.locking == locking_mode::pessimistic || t.is_promising;
  if (!t.whole) t.wanted = wanted_by(t.step);
  const auto& wanted = t.whole ? t.whole->wanted() : t.wanted;
  // Locking ahead takes only values that fit into one vote together.
  const auto ahead_bytes_max = value_room(voted_bytes_max, wanted.size()).share();
  const bool is_ahead =
      is_locking && !t.is_reserving && (std::holds_alternative<lock_step>(t.step) || (t.whole && wanted.size() <= locks_max));
  std::vector<participant_read> reads;
  std::size_t more = 0;
  std::size_t more_named_bytes = 0;
  for (const auto& [name, needs] : wanted) {
    participant_read read{name.first, name.second, is_locking ? needs.lock : lock_demand::none};
    if (needs.use < value_use::needed) read.value_bytes_max = needs.use == value_use::ahead ? ahead_bytes_max : 0;
    if (const auto known = t.keys.find(name); known == t.keys.end()) {
      ++more;
      more_named_bytes += name.second.size();
    } else {
      if (known->second.lock >= read.lock) read.lock = lock_demand::none;
      if (needs.use < value_use::needed || !known->second.lacks_current_value()) read.value_bytes_max = 0;
      if (read.lock == lock_demand::none && read.value_bytes_max == 0) continue;
    }
    reads.push_back(std::move(read));
  }
  if (!has_room(t, more, more_named_bytes)) return false;
  if (t.whole && is_locking && !KAHUNA_PLANTED("transaction.buckets_not_locked_ahead")) add_buckets(*t.whole, reads);
  if (!reads.empty()) t.last_wanted = {reads.back().space, reads.back().key};

  t.missing = reads.size();
  t.returned_bytes = 0;
  t.lines.clear();
  std::map<partition_id, std::size_t> line_of;
  for (auto& read : reads) {
    auto line = is_ahead ? 0 : t.lines.size();
    if (!is_ahead) line = line_of.try_emplace(routing::partition_of_key(options_.slices, read.key), line).first->second;
    if (line == t.lines.size()) t.lines.emplace_back();
    t.lines[line].push_back(std::move(read));
  }
  return true;
}

bool transaction_manager_core::has_room(transaction& t, std::size_t more, std::size_t more_named_bytes) {
  if (more != 0 && t.keys.size() + t.buckets.size() + more > options_.keys_max) {
    reject(t, error{errc::invalid_argument,
                    "a transaction may touch at most " + std::to_string(options_.keys_max) + " keys; split it"});
    return false;
  }
  if (more_named_bytes == 0 || t.named_bytes + more_named_bytes <= options_.named_bytes_max) return true;
  reject(t, error{errc::invalid_argument, "the names of a transaction's keys have at most " +
                                              std::to_string(options_.named_bytes_max) + " bytes together; split it"});
  return false;
}

void transaction_manager_core::ask_next(transaction& t, std::size_t line, std::size_t reads_max) {
  auto& waiting = t.lines[line];
  if (waiting.empty()) return;
  const auto partition = routing::partition_of_key(options_.slices, waiting.front().key);
  std::vector<participant_read> reads;
  auto order = wait_order::first;
  do {
    const auto& read = reads.emplace_back(std::move(waiting.front()));
    waiting.pop_front();
    const bool is_only_for_value = read.lock == lock_demand::none && t.keys.contains({read.space, read.key});
    if (!is_only_for_value) order = std::min(order, order_of(t, {read.space, read.key}));
    if (read.lock != lock_demand::none) t.touched.insert(partition);
  } while (!waiting.empty() && reads.size() < reads_max &&
           routing::partition_of_key(options_.slices, waiting.front().key) == partition);
  for (auto& read : reads) read.order = order;
  t.order = t.lines.size() == 1 ? order : std::min(t.order, order);

  call c(purpose::read, t.header.id, partition, t.deadline);
  c.line = line;
  // The mode does not imply `may_restart`. A script reads unconfirmed in both cases, but it cannot restart if earlier steps of
  // its transaction have touched keys.
  const auto mode = t.is_promising ? reserve_mode::promised : t.whole ? reserve_mode::unconfirmed : reserve_mode::confirmed;
  if (!t.is_reserving && reads.size() == 1)
    c.op = about(t, partition, std::move(reads.front()));
  else
    c.op = about(t, partition, participant_reserve{.reads = std::move(reads), .mode = mode, .may_restart = t.is_reserving});
  send(std::move(c));
  hurry(t, partition);
}

// How a wait for the key stands to what the transaction holds, and to what it may hold by then, because that is asked for
// beside it.
wait_order transaction_manager_core::order_of(const transaction& t, const key_name& name) const {
  const bool is_alone = t.lines.size() == 1;
  const bool is_behind_all = (!t.last_locked || *t.last_locked < name) && (is_alone || name == t.last_wanted);
  if (!t.buckets.empty() || t.keys.contains(name) || !is_behind_all) return wait_order::out_of_order;
  return t.last_locked || !is_alone ? wait_order::in_order : wait_order::first;
}

// The step is over before everything is there. A lock that was asked for may be granted all the same.
void transaction_manager_core::drop_reads(transaction& t) {
  std::erase_if(t.calls, [&](std::uint64_t token) {
    const auto found = calls_.find(token);
    if (found->second.what != purpose::read) return false;
    for (const auto& read : reads_in(found->second.op))
      if (read.lock != lock_demand::none) note_locked(t, {read.space, read.key});
    calls_.erase(found);
    return true;
  });
  for (const auto& [name, found] : std::exchange(t.tried, {})) note_locked(t, name);
  t.lines.clear();
  t.missing = 0;
}

void transaction_manager_core::note_locked(transaction& t, const key_name& name) {
  if (!t.last_locked || *t.last_locked < name) t.last_locked = name;
}

// False: the step was answered, or the transaction is over.
bool transaction_manager_core::keep_key(transaction& t, partition_id partition, const participant_read& read,
                                        read_answer found) {
  const key_name name{read.space, read.key};
  const auto known = t.keys.find(name);
  const bool is_new = known == t.keys.end();
  // It may have seen the key's bucket before, and not this version.
  const auto bucket = is_new ? t.buckets.find({read.space, std::string(routing::bucket_of(read.key))}) : t.buckets.end();
  if (is_new ? bucket != t.buckets.end() && found.newest && found.newest->modified > bucket->second.seen
             : !is_same(known->second.base, found.newest)) {
    abort(t, "key " + read.key + " was changed by another");
    return false;
  }
  bounded_version got{std::move(found.newest), found.omitted_bytes};
  const bool is_live = is_new ? got.newest && got.newest->is_live(found.judged_ms) : known->second.was_live;
  if (is_live && got.newest && !count_returned(t, name, got.newest->value)) return false;
  const bool takes_version = is_new || (known->second.is_value_omitted && got.omitted_bytes == 0);
  if (takes_version && !keep_read(t, (is_new ? sizeof(working_key) + read.key.size() : 0) + got.held_bytes())) return false;
  auto& entry = is_new ? t.keys[name] : known->second;
  if (is_new) {
    t.named_bytes += read.key.size();
    entry.partition = partition;
    entry.was_live = is_live;
  }
  if (takes_version) {
    entry.base = std::move(got.newest);
    entry.is_value_omitted = got.omitted_bytes != 0;
  }
  entry.lock = std::max({entry.lock, read.lock, found.lock});
  return true;
}

// A step whose answer is going to be too large reads no further. False: it was answered. A whole transaction with writes goes
// on, because it has to commit that error as its receipt.
bool transaction_manager_core::count_returned(transaction& t, const key_name& name, const shared_bytes& value) {
  if (t.whole && t.whole->may_write()) return true;
  if (value.empty() || (t.whole ? t.whole->wanted() : t.wanted).at(name).use != value_use::returned) return true;
  t.returned_bytes += t.whole ? t.whole->answered_bytes_of(value) : value.size();
  if (t.returned_bytes <= options_.answered_bytes_max) return true;
  reject(t, t.whole ? t.whole->answer_too_large() : step_reads_too_much(options_.answered_bytes_max));
  return false;
}

// `found` may answer only the first reads.
void transaction_manager_core::took_reads(transaction& t, const call& asked, std::vector<read_answer> found) {
  const auto* several = std::get_if<participant_reserve>(&std::get<participant_request>(asked.op).body);
  if (several != nullptr && several->mode > reserve_mode::confirmed) return took_tried(t, *several, std::move(found));
  const auto reads = reads_in(asked.op);
  if (found.empty() || found.size() > reads.size())
    return answer(t, error{errc::internal, "a participant answered with another operation's answer"});
  for (std::size_t i = 0; i < reads.size(); ++i) {
    const auto& read = reads[i];
    if (read.lock != lock_demand::none) note_locked(t, {read.space, read.key});
    // Others wait for the bucket with any of its keys, so its lock counts as one after all of them. '0' is the byte after '/'.
    if (read.is_bucket || (i < found.size() && found[i].holds_bucket))
      note_locked(t, {read.space, std::string(routing::bucket_of(read.key)) + '0'});
  }
  for (std::size_t i = 0; i < found.size(); ++i)
    if (!reads[i].is_bucket && !keep_key(t, asked.partition, reads[i], std::move(found[i]))) return;
  const auto is_out_of_order = [&](std::uint64_t token) {
    const auto& c = calls_.at(token);
    return c.what == purpose::read && reads_in(c.op).front().order == wait_order::out_of_order;
  };
  if (t.stuck_at && std::ranges::none_of(t.calls, is_out_of_order)) t.stuck_at.reset();
  KAHUNA_FAULT_POINT("transaction.key_read");
  t.missing -= found.size();
  if (t.missing == 0) return run(t);
  const auto rest = reads.subspan(found.size());
  auto& line = t.lines[asked.line];
  line.insert(line.begin(), rest.begin(), rest.end());
  const auto is_elsewhere = [&](const participant_read& read) {
    return routing::partition_of_key(options_.slices, read.key) != routing::partition_of_key(options_.slices, line.front().key);
  };
  if (t.may_try && std::ranges::any_of(line, is_elsewhere)) return ask_each(t, line, reserve_mode::tried);
  // After a full vote, a request for all the rest would mostly be in vain, and the work would grow with the square of the keys.
  const bool is_line_cut =
      !rest.empty() || (!line.empty() && routing::partition_of_key(options_.slices, line.front().key) == asked.partition);
  ask_next(t, asked.line, is_line_cut ? 2 * found.size() : SIZE_MAX);
}

}  // namespace kahuna::kv
