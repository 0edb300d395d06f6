#include "tests/sim/cluster/coordination_history.hpp"

#include <algorithm>
#include <charconv>
#include <limits>
#include <optional>
#include <variant>
#include <vector>

#include "core/api/claim_wait.hpp"
#include "core/base/check.hpp"
#include "core/kv/coordination/paused_clock.hpp"
#include "core/kv/mvcc/key_without_history.hpp"
#include "core/kv/mvcc/lock_record.hpp"
#include "core/kv/mvcc/mode_record.hpp"
#include "core/routing/hash_slices.hpp"
#include "messages/codec/portable_archive.hpp"
#include "tests/sim/cluster/history_rules.hpp"

namespace kahuna::testing {

namespace {

// Much less than in partitions, which may wait for a transaction or a majority.
constexpr std::int64_t place_kept_us = 500'000;

const std::string& key_of_write(const kv::operation& op) {
  static const std::string none;
  if (const auto* set = std::get_if<kv::set_request>(&op)) return set->key;
  if (const auto* erase = std::get_if<kv::delete_request>(&op)) return erase->key;
  if (const auto* extend = std::get_if<kv::extend_request>(&op)) return extend->key;
  return none;
}

template <class Request>
std::uint64_t expiry_of(const kv::operation& asked, timestamp issued_at, timestamp stamp) {
  auto op = asked;
  kv::allow_for_paused_clock(op, issued_at, stamp);
  const auto expires_ms = std::get<Request>(op).lifetime_ms();
  return expires_ms == 0 ? 0 : unix_ms(stamp) + static_cast<std::uint64_t>(expires_ms);
}

// Returns the effect of a write from its answer; nullopt: it was refused.
std::optional<ephemeral_write> effect_of(const kv::operation& op, timestamp issued_at, const kv::operation_response& response) {
  using what = ephemeral_write::what;
  const auto* set = std::get_if<kv::set_response>(&response);
  if (set != nullptr && set->is_set) {
    const auto& asked = std::get<kv::set_request>(op);
    return ephemeral_write{what::set, set->revision, asked.value, expiry_of<kv::set_request>(op, issued_at, set->modified),
                           set->modified};
  }
  const auto* erased = std::get_if<kv::delete_response>(&response);
  if (erased != nullptr && erased->is_deleted) return ephemeral_write{what::erase, erased->revision, {}, 0, erased->modified};
  const auto* extended = std::get_if<kv::extend_response>(&response);
  if (extended != nullptr && extended->is_extended)
    return ephemeral_write{what::extend,
                           extended->revision,
                           {},
                           expiry_of<kv::extend_request>(op, issued_at, extended->modified),
                           extended->modified};
  return std::nullopt;
}

}  // namespace

coordination_history::coordination_history(const cluster_options& options, coordination_history* first)
    : sessions(options.drift_percent),
      claims(first != nullptr ? first->claims : own_claims_),
      copies(static_cast<std::uint32_t>(options.partitions)),
      is_asked_for_(options.has_coordination()),
      has_backups_(options.backup_clients != 0),
      has_standby_(options.has_standby),
      partitions_(static_cast<std::uint32_t>(options.partitions)),
      first_number_(first != nullptr ? partitions_ : 0) {
  // New replicas may copy their state from one without a list of changes.
  if (options.has_members()) watches.allow_short_lists();
  if (options.rule_interval_ms != 0) removals.protect(std::string(protected_prefix));
}

void coordination_history::take_proposed(partition_id partition, const raft::log_entry& entry, node_id by, std::int64_t now) {
  if (is_asked_for_) proposals_.emplace(std::tuple(partition, entry.index, entry.term), proposal{by, now});
}

void coordination_history::take_committed(partition_id partition, const raft::log_entry& entry, std::int64_t now) {
  auto& taken = taken_upto_[partition];
  if (!is_asked_for_ || entry.index <= taken) return;
  taken = entry.index;
  if (entry.kind != raft::entry_kind::command) return;
  const auto batch = messages::decode<kv::write_batch>(entry.payload.view());
  KAHUNA_CHECK(batch.has_value());
  const auto proposed = proposals_.find({partition, entry.index, entry.term});
  take_batch(partition, *batch, proposed == proposals_.end() ? proposal{no_node, now} : proposed->second, now);
}

void coordination_history::take_batch(partition_id partition, const kv::write_batch& batch, const proposal& proposed,
                                      std::int64_t now) {
  removals.take_batch(partition, batch);
  if (batch.collected_below_ms != 0) watches.take_collected(partition, batch.collected_below_ms);
  for (const auto& scope : batch.scopes) watches.take_collected(partition, scope.collected_below_ms);
  // The tombstones of the sweep stand for expiries, which the checkers know of.
  if (!batch.scopes.empty() || (batch.collected_below_ms != 0 && !batch.removals.empty() && !has_standby_)) return;
  if (has_backups_) backups.take_written(batch);
  session_entry about_sessions{partition, proposed.by, proposed.at, now, {}, {}};
  for (const auto& written : batch.mutations) {
    if (written.key.starts_with(routing::etcd_prefix)) continue;  // not told to these watches
    if (written.key == kv::mode_key) on_mode(partition, written.version);
    if (kv::is_lock_key(written.key)) {
      take_lock(partition, written, now);
      continue;
    }
    watches.take_written(partition, written);
    if (written.key.starts_with('s')) about_sessions.written.push_back(written);
    // A standby gets old tokens with the backups.
    if (!written.key.starts_with('f') || (first_number_ != 0 && closed_.contains(partition))) continue;
    std::uint64_t token = 0;
    const auto text = written.version.value.view();
    std::from_chars(text.data(), text.data() + text.size(), token);
    claims.take_fenced_write(written.key.substr(1), timestamp{token});
  }
  if (batch.sessions)
    for (const auto& part : batch.sessions->parts) {
      const bool is_alive = part.ended == timestamp{};
      about_sessions.parts.push_back({part.session, is_alive});
      if (!is_alive) claims.take_session_end(in_both(partition), part.session);
    }
  if (!about_sessions.parts.empty() || !about_sessions.written.empty()) sessions.take_entry(about_sessions);
}

void coordination_history::on_mode(partition_id partition, const kv::version& written) {
  const auto record = kv::mode_record_of(written);
  KAHUNA_CHECK(record.has_value());
  if (kv::has_guest(record->mode))
    closed_.insert(partition);
  else
    closed_.erase(partition);
}

void coordination_history::take_lock(partition_id partition, const kv::mutation& written, std::int64_t now) {
  const auto record = kv::lock_record_of(written.version);
  KAHUNA_CHECK(record.has_value());
  std::vector<lock_checker::holder> holders;
  for (const auto& one : record->holders)
    holders.push_back({{one.claim.session, one.claim.number}, one.seen.token, one.seen.mode, one.delay_ms});
  const std::string name(kv::lock_name(written.key));
  claims.on_record(in_both(partition), name, holders, places, now, written.version.created, record->free_from_ms);
  copies.take_lock(partition, {.kind = holders.empty() ? kv::change_kind::deleted : kv::change_kind::set,
                               .key = name,
                               .revision = written.version.revision,
                               .modified = written.version.created,
                               .holders = kv::seen_holders(*record)});
}

void coordination_history::take_let_go(const kv::operation& op) {
  if (const auto* ended = std::get_if<kv::end_session_request>(&op)) claims.take_let_go(ended->session.number);
  const auto* released = std::get_if<kv::release_request>(&op);
  if (released == nullptr) return;
  if (released->token != timestamp{}) claims.take_let_go(released->token);
  if (released->number != 0) claims.take_let_go(lock_claim{released->session, released->number});
}

void coordination_history::take_asked(partition_id partition, term_id leading, bool is_serving,
                                      const kv::partition_request& request, timestamp stamp, std::int64_t now) {
  if (!is_asked_for_) return;
  const auto& op = request.op;
  asked_of_[request.origin] = partition;
  if (kv::is_write(op) && kv::space_of(op) == kv::durability::ephemeral)
    asked_ephemeral_.emplace(request.origin, asked_ephemeral{{partition, leading}, op, request.issued_at, stamp});
  take_let_go(op);
  const auto* asked = std::get_if<kv::claim_request>(&op);
  if (asked == nullptr) return;
  // A fast clock gains nothing.
  waiting_claim waiting{{in_both(partition), leading},
                        std::string(kv::lock_name(asked->key)),
                        {asked->session.number, asked->number},
                        std::min(asked->asked_at, stamp),
                        0,
                        asked->wait_ms >= kv::longest_claim_wait_ms(asked->expires_ms)};
  waiting.arrival = claims.take_arrival(waiting.at, waiting.lock, waiting.claim, waiting.asked_at, stamp);
  // While the leader changes a younger claim may pass.
  if (!is_serving) waiting.arrival = std::numeric_limits<std::uint64_t>::max();
  if (const auto kept = places_.find(waiting.name()); kept != places_.end() && now <= kept->second.until) {
    waiting.asked_at = std::min(waiting.asked_at, kept->second.asked_at);
    waiting.arrival = kept->second.arrival;
  }
  asked_.emplace(request.origin, std::move(waiting));
}

void coordination_history::take_answered(partition_id partition, std::uint64_t origin, const kv::operation_response& response,
                                         std::int64_t now) {
  if (!is_asked_for_) return;
  // One log answers for several partitions.
  if (const auto of = asked_of_.extract(origin)) partition = of.mapped();
  if (take_ephemeral_answer(partition, origin, response, now)) return;
  const auto* set = std::get_if<kv::set_response>(&response);
  if (set != nullptr && set->is_set) acknowledged_[partition] = std::max(acknowledged_[partition], set->modified);
  const auto waited = asked_.extract(origin);
  const auto* locked = std::get_if<kv::claim_response>(&response);
  if (!waited || locked == nullptr) return;
  const auto& claim = waited.mapped();
  if (locked->is_locked) copies.take_answered({partition, term_id{}}, locked->token, now);
  if (!locked->is_locked) {
    if (claim.is_asked_again) places_[claim.name()] = {claim.asked_at, claim.arrival, now + place_kept_us};
    return;
  }
  claims.take_granted(claim.at, claim.lock, claim.claim, claim.asked_at, claim.arrival, locked->token);
}

// Returns false for other answers.
bool coordination_history::take_ephemeral_answer(partition_id partition, std::uint64_t origin,
                                                 const kv::operation_response& response, std::int64_t now) {
  const auto found = asked_ephemeral_.extract(origin);
  if (!found) return false;
  const auto& [of, op, issued_at, stamp] = found.mapped();
  const auto& key = key_of_write(op);
  const auto* failure = std::get_if<error>(&response);
  if (failure != nullptr && is_outcome_unknown(failure->code)) copies.take_unsure(of, key, stamp);
  if (auto effect = effect_of(op, issued_at, response)) {
    copies.take_answered({partition, of.second}, effect->stamp, now);
    copies.take_write(of, key, std::move(*effect));
  }
  return true;
}

void coordination_history::take_pause(node_id node, std::int64_t from, std::int64_t until) {
  if (is_asked_for_) sessions.take_pause(node, from, until);
}

timestamp coordination_history::acknowledged(partition_id partition) const {
  const auto found = acknowledged_.find(partition);
  return found == acknowledged_.end() ? timestamp{} : found->second;
}

std::string coordination_history::check(const copy_checker::left_keys& kept) {
  // The other checkers know only one cluster.
  if (has_standby_) return claims.check();
  for (const auto& [origin, asked] : asked_ephemeral_) copies.take_unsure(asked.of, key_of_write(asked.op), asked.stamp);
  copies.take_left_keys(kept);
  auto wrong = removals.check();
  if (wrong.empty()) wrong = watches.check();
  if (wrong.empty()) wrong = copies.check();
  if (wrong.empty()) wrong = sessions.check(true);
  if (wrong.empty()) wrong = backups.check();
  return wrong.empty() ? claims.check() : wrong;
}

}  // namespace kahuna::testing
