// Handovers of a log's leadership, and ephemeral keys on their way to the next one (handover_keys.hpp).
#include <algorithm>
#include <ranges>
#include <utility>

#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "core/replica/logs/joint_entry.hpp"
#include "core/replica/logs/log_driver.hpp"

namespace kahuna::replica {

namespace {

// As much as is replicated well within the election timeout, after which a handover has failed.
constexpr std::size_t copied_bytes_max = 4 << 20;

}  // namespace

// --- handovers ----------------------------------------------------------------------------------------------------

void log_driver::pause(carried& c, bool is_paused, instant now) {
  c.core->step(raft::handover{told_role(c).term, 0, is_paused}, now);
}

// A partition that is leaving stays paused.
void log_driver::pause_all(bool is_paused, instant now) {
  for (auto& [partition, c] : carried_)
    if (!c.is_leaving) pause(c, is_paused, now);
}

// Returns pending proposals before `handover_prepared`. Declines an optional handover if ephemeral keys would be lost. Declines
// that and a planned one for a while if transactions would be aborted.
driver_outputs log_driver::hand_over(const raft::handover& change, instant now) {
  if (!change.is_under_way) {
    end_handover(now);
    return take_ready();
  }
  const bool has_ephemeral_keys =
      std::ranges::any_of(carried_, [](const auto& entry) { return entry.second.core->look().ephemeral_keys != 0; });
  const bool has_time = change.kind != raft::handover_kind::forced;
  const bool is_copied = has_time && has_ephemeral_keys && may_copy_keys(now);
  const auto timeout = settings_.timeout_with_transactions;
  const bool is_declined = (change.kind == raft::handover_kind::optional && has_ephemeral_keys && !is_copied) ||
                           (has_time && handover_wait_.is_to_wait(holds_transactions(), timeout, now, change.is_urgent));
  if (!is_declined) {
    is_handing_over_ = true;
    leadership_.on_handover();
    pause_all(true, now);
  }
  if (is_copied && !is_declined) {
    copy_.begin(change);
    go_on_handing_over(now);
    return take_ready();
  }
  auto outputs = take_ready();
  outputs.inputs.emplace_back(raft::handover_prepared{change.term, change.number, is_declined});
  return outputs;
}

// The handover has come to nothing, and this leader goes on.
void log_driver::end_handover(instant now) {
  is_handing_over_ = false;
  if (copy_.on_handover_failed(now)) {
    KAHUNA_SOMETIMES("logs.copied_keys_withdrawn");
    pending_.raft.proposal_term = role_.term;
    pending_.raft.proposals.emplace_back(withdrawal_payload());
  }
  if (!copy_.is(handover_copy::phase::withdrawing)) pause_all(false, now);
}

bool log_driver::may_copy_keys(instant now) const {
  return (is_shared() ? serves_others_ : is_alone_at_home()) && !fault() && copy_.may_begin(now);
}

// Copies the ephemeral keys once everything that the partitions have proposed is applied.
void log_driver::go_on_handing_over(instant now) {
  if (copy_.is(handover_copy::phase::withdrawn)) {
    copy_.end();
    if (!is_handing_over_) pause_all(false, now);
  }
  if (!copy_.is(handover_copy::phase::wanted) || fault()) return;
  if (std::ranges::any_of(carried_, [](const auto& c) { return !c.second.core->proposals().is_empty(); })) return;
  const auto change = copy_.wanted_for();
  const auto batches = copy_keys();
  const bool is_declined = !batches && change.kind == raft::handover_kind::optional;
  if (batches && !batches->empty()) {
    for (auto& payload : copy_payloads(*batches)) pending_.raft.proposals.emplace_back(std::move(payload));
    pending_.raft.proposal_term = role_.term;
    copy_.on_proposed();
  } else {
    copy_.end();
  }
  if (is_declined) {
    copy_.on_refused(now);
    is_handing_over_ = false;
    pause_all(false, now);
  }
  pending_.inputs.emplace_back(raft::handover_prepared{change.term, change.number, is_declined});
}

// nullopt: there are too many, or a transaction has promised to write some.
std::optional<std::vector<std::string>> log_driver::copy_keys() const {
  std::vector<std::string> batches;
  std::size_t bytes = 0;
  for (const auto& [partition, c] : carried_) {
    if (c.core->look().ephemeral_keys == 0) continue;
    const auto copy = c.core->ephemeral_keys().copy(copied_bytes_max - std::min(bytes, copied_bytes_max));
    if (!copy) return std::nullopt;
    for (const auto& batch : *copy) {
      auto encoded = settings_.encode(batch);
      bytes += encoded.size();
      if (is_shared())
        append_part(batches.emplace_back(), {partition, c.core->applied_index(), encoded});
      else
        batches.push_back(std::move(encoded));
    }
  }
  return batches;
}

void log_driver::on_copy(const raft::log_entry& entry, instant now) {
  const auto part = part_of_copy(entry.payload.view());
  const bool is_withdrawal = part.batch.empty();
  if (leads_in(entry.term)) {
    if (is_withdrawal) copy_.on_withdrawal_applied();
    return;
  }
  // A snapshot may have taken the place of the first parts.
  const bool continues = !part.is_first && copied_up_to_ && entry.index == *copied_up_to_ + 1;
  if (!continues) drop_copied();
  if (is_withdrawal || (!continues && !part.is_first)) return;
  copied_up_to_ = entry.index;
  keep_copied(entry, part.batch);
  if (!part.is_last) return;
  for (auto& [partition, c] : carried_) {
    if (c.kept.copied.empty()) continue;
    c.kept.goes_on_at = entry.index + 1;
    c.kept.until = now + handover_keys::timeout;
    pass_on_handover_keys(c, told_role(c));
  }
}

// The keys of a partition that is not here, or is in another epoch, are left out: they end if this node leads next.
void log_driver::keep_copied(const raft::log_entry& entry, std::string_view batch) {
  const auto keep = [&](carried& c, std::string_view payload, term_id from) {
    if (c.kept.copied.empty()) c.kept = {};
    c.kept.copied.push_back(entry.payload.share(payload));
    c.kept.from = from;
  };
  if (!is_joint(batch)) return keep(*own(), batch, entry.term);
  const auto parts = parts_of(batch);
  if (!parts) return;
  for (const auto& part : *parts) {
    const auto found = carried_.find(part.partition);
    if (found == carried_.end() || epoch_of(last_added(found->second)) != epoch_of(part.index)) continue;
    KAHUNA_SOMETIMES("logs.keys_copied_in_the_shared_log");
    keep(found->second, part.payload,
         part.partition == settings_.log ? entry.term : term_in_epoch(epoch_of(part.index), entry.term));
  }
}

void log_driver::drop_copied() {
  copied_up_to_.reset();
  for (auto& [partition, c] : carried_)
    if (!c.kept.copied.empty()) c.kept = {};
}

// --- keys on their way --------------------------------------------------------------------------------------------

// Before the core serves.
void log_driver::pass_on_handover_keys(carried& c, const raft::role_change& role) {
  if (!c.kept.is_any()) return;
  const bool is_any_good = is_shared() ? KAHUNA_PLANTED("logs.keys_join_after_another_leader")
                                       : KAHUNA_PLANTED("logs.keys_return_after_another_leader");
  // Partitions of the shared log are not told its indexes.
  if (c.kept.is_given_to({role.role, role.term, role.leader, role_.no_op_index}) ||
      (is_any_good && role.role == raft::role_kind::leader)) {
    auto kept = std::exchange(c.kept, {});
    if (!kept.copied.empty()) {
      KAHUNA_SOMETIMES("logs.ephemeral_keys_handed_over");
      std::vector<std::string_view> batches;
      for (const auto& batch : kept.copied) batches.push_back(batch.view());
      kept.keys = c.core->ephemeral_keys().read_copy(kept.from, batches);
    } else if (is_shared()) {
      KAHUNA_SOMETIMES("logs.ephemeral_keys_join");
    } else {
      KAHUNA_SOMETIMES("logs.ephemeral_keys_return");
    }
    if (kept.keys != nullptr) c.core->ephemeral_keys().go_on_with(std::move(kept.keys));
  } else if (c.kept.is_missed(role) && !is_any_good) {
    if (c.kept.keys != nullptr) KAHUNA_SOMETIMES("logs.ephemeral_keys_end_on_the_way");
    c.kept = {};
  }
}

// Drops kept keys after their deadline, and those that expire before it: other partitions of this node may need the memory.
void log_driver::maintain_handover_keys(instant now) {
  for (auto& [partition, c] : carried_) {
    if (c.kept.is_any() && now >= c.kept.until) c.kept = {};
    if (auto& keys = c.kept.keys; keys != nullptr) keys->keys->sweep(unix_ms(keys->last_stamp), 0);
  }
}

}  // namespace kahuna::replica
