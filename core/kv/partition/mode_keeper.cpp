#include "core/kv/partition/mode_keeper.hpp"

#include <algorithm>
#include <utility>

#include "core/base/refusals.hpp"
#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "core/kv/mvcc/history_sweep.hpp"
#include "core/kv/mvcc/key_without_history.hpp"

namespace kahuna::kv {

namespace {

bool has_persistent(const std::vector<intended_write>& writes) {
  return std::any_of(writes.begin(), writes.end(), [](const auto& write) { return write.space == durability::persistent; });
}

// Whether it can change persistent keys or those of etcd's clients, deletions included.
bool changes_persistent_keys(const operation& op) {
  const auto* asked = std::get_if<participant_request>(&op);
  if (asked == nullptr) return is_write(op) && space_of(op) != durability::ephemeral;
  if (const auto* prepare = std::get_if<participant_prepare>(&asked->body)) return has_persistent(prepare->writes);
  if (std::holds_alternative<participant_reserve>(asked->body)) return true;
  const auto* commit = std::get_if<participant_commit>(&asked->body);
  return commit != nullptr && has_persistent(commit->writes);
}

// Messages between partitions are refused only if they write, by why_not_written().
bool is_for_every_mode(const partition_request& request) {
  return request.is_internal || std::holds_alternative<mode_request>(request.op) ||
         std::holds_alternative<participant_request>(request.op);
}

}  // namespace

error refusal_of_others(const mode_record& record) {
  if (record.mode == partition_mode::closed) return closed_for_move();
  if (record.standby.is_standby) return closed_as_standby();
  return {errc::unavailable,
          "a backup is being restored; retry when that is done. If the restore was abandoned: \"cluster set mode open\""};
}

std::optional<error> mode_keeper::begin() {
  const auto newest = store_.latest(std::string(mode_key));
  if (!newest) return newest.error();
  auto record = mode_record_of(*newest);
  if (!record) return record.error();
  if (!KAHUNA_PLANTED("mode.lost_with_leader")) current_ = std::move(*record);
  return std::nullopt;
}

std::optional<error> mode_keeper::why_not_served(const partition_request& request) const {
  if (!has_guest(current_.mode) || request.client == current_.guest || is_for_every_mode(request)) return std::nullopt;
  if (current_.mode != partition_mode::closed) KAHUNA_SOMETIMES("partition.refuses_while_restoring");
  // The move waits for these.
  const bool is_end =
      std::holds_alternative<release_request>(request.op) || std::holds_alternative<end_session_request>(request.op);
  return is_end && current_.mode == partition_mode::closed ? std::nullopt : std::optional(refusal_of_others(current_));
}

std::optional<error> mode_keeper::why_not_written(const partition_request& request) const {
  // A commit that writes nothing here would still decide the writes that other partitions have prepared.
  if (current_.mode == partition_mode::closed && !request.is_internal) return closed_for_move();
  if (current_.mode == partition_mode::open || request.is_internal || !changes_persistent_keys(request.op)) return std::nullopt;
  if (current_.mode == partition_mode::restoring)
    return request.client == current_.guest && !kv::is_internal(request.op)
               ? std::nullopt
               : std::optional(error{errc::unavailable, "a backup is being restored; retry when that is done"});
  KAHUNA_SOMETIMES("partition.refuses_writes_by_mode");
  return error{errc::read_only, "the cluster is read-only by an operator's command; \"cluster set mode open\" ends it"};
}

struct mode_keeper::digest_work {
  std::unique_ptr<digest_view> view;
  replica_digest digest;
  std::optional<error> damage;
};

// Damage is left to the first operation that needs the record. Without its revision no verification is safe.
mode_keeper::mode_keeper(partition_store& store) : store_(store) {
  const auto newest = store_.latest(std::string(mode_key));
  revision_found_ = !newest ? INT64_MAX : *newest ? (*newest)->revision : no_revision;
  if (!newest) return;
  if (auto record = mode_record_of(*newest)) applied_ = std::move(*record);
}

// After a crash the store may hold effects of later entries than the one that is applied again, and so may a snapshot of such a
// store. Its digest would then differ although nothing is wrong. The record is therefore written out before any later effect,
// and a replica that has found it in its store takes no part in that verification.
void mode_keeper::on_applied(const write_batch& batch) {
  const auto found = std::ranges::find(batch.mutations, mode_key, &mutation::key);
  if (found == batch.mutations.end()) return;
  auto record = mode_record_of(found->version);
  if (!record) return;
  applied_ = std::move(*record);
  if (applied_.verification != found->version.modified) return;
  store_.write_out();
  if (found->version.revision <= revision_found_ && !KAHUNA_PLANTED("verification.of_a_replayed_entry")) {
    KAHUNA_SOMETIMES("verification.missed_by_a_restart");
    return;
  }
  digest_ = {.of = applied_.verification};
  digested_ = std::make_shared<digest_work>();
  digested_->view = store_.open_digest();
  digested_->digest = digest_;
  awaited_ = 0;
}

fetch_order mode_keeper::order_step(std::uint64_t number) {
  awaited_ = number;
  const fetch step = [work = digested_] {
    work->damage = work->view->add_to(work->digest, removed_history::versions_max, removed_history::read_bytes_max);
  };
  return {number, {step}, fetch_order::purpose::background};
}

std::optional<error> mode_keeper::on_fetched(std::uint64_t number) {
  if (!digested_ || number != awaited_) return std::nullopt;
  awaited_ = 0;
  digest_ = digested_->digest;
  return digest_.is_done || digested_->damage ? std::exchange(digested_, nullptr)->damage : std::nullopt;
}

void mode_keeper::stop_verifying() {
  if (std::exchange(digested_, nullptr)) digest_ = {};
}

void mode_keeper::report(partition_figures& figures, bool is_serving, timestamp now) const {
  const auto& shown = is_serving ? current_ : applied_;
  figures.mode = shown.mode;
  figures.standby = shown.standby;
  figures.backups = current_.backups;
  figures.digest = digest_;
  figures.digest.asked = applied_.verification;
  figures.verified = applied_.verified;
  if (const auto reached = current_.standby.reached; reached != timestamp{})
    figures.standby_lag_ms = unix_ms(std::max(now, reached)) - unix_ms(reached);
}

}  // namespace kahuna::kv
