#include "core/replica/logs/log_moves.hpp"

#include <memory>

#include "core/base/check.hpp"
#include "core/base/overloaded.hpp"
#include "core/base/test_hooks/sometimes.hpp"

namespace kahuna::replica {

void log_moves::take(const move_message& message, instant now) {
  std::visit(overloaded{
                 [&](const partition_moved& moved) { on_moved(message, *moved.moving, now); },
                 [&](const epoch_reported& report) { driver_.note_elsewhere(message.partition, report.epoch, now); },
                 [&](const epoch_proven& proof) { on_proof(proof, now); },
                 // The shared log cannot go on here, so this node must not be elected to lead it.
                 [&](const damage_reported& report) {
                   auto* own = driver_.find(log_);
                   if (own != nullptr && !own->fault()) own->fail(report.damage);
                 },
             },
             message.body);
}

void log_moves::on_outputs(driver_outputs& outputs, instant now) {
  // The snapshot may be of another epoch. A guest's own log has to know it, because the logs of its past ask there.
  for (const auto& [partition, index] : outputs.installed)
    if (partition == log_)
      report_epoch(epoch_of(index));
    else
      ready_.emplace_back(addressed_message{partition, {partition, epoch_reported{epoch_of(index)}}});
  for (auto& moving : std::exchange(outputs.moving, {})) move(std::move(moving), now);
}

std::vector<moving_partition> log_moves::take_hosted(std::vector<bool> is_held, instant now) {
  is_held_ = std::move(is_held);
  std::vector<moving_partition> given_up;
  for (const auto partition : driver_.partitions())
    if (partition != log_ && is_given_up(partition)) given_up.push_back(*driver_.release(partition));
  if (driver_.find(log_) == nullptr) return given_up;
  // The replica may have started with a partition that belongs to a shared log. Its own log then has only its past.
  if (is_shared_epoch(driver_.own_epoch()))
    go_to_host(now);
  else
    report_epoch(driver_.own_epoch());
  return given_up;
}

// Their own logs may have no leader any more that says that they have left.
void log_moves::tick(instant now) {
  // A replica that the node makes later begins in a later epoch, or comes together with a new replica of this log.
  for (bool has_skipped = true; std::exchange(has_skipped, false);)
    for (const auto& [partition, epoch] : driver_.awaited())
      if (is_given_up(partition)) {
        driver_.note_elsewhere(partition, epoch + 1, now);
        has_skipped = true;
        break;
      }
  for (const auto& [partition, epoch] : driver_.awaited())
    ready_.emplace_back(addressed_message{partition, {partition, epoch_proven{epoch, log_}}});
}

void log_moves::stop(instant now) {
  ready_.emplace_back(driver_.take_ready());
  send_guests_home(now);
}

void log_moves::send_guests_home(instant now) {
  driver_.checkpoint();
  for (const auto partition : driver_.partitions()) {
    if (partition == log_) continue;
    turned_away_[partition] = epoch_of(driver_.find(partition)->applied_index());
    move(*driver_.release(partition), now);
  }
}

void log_moves::go_to_host(instant now) {
  if (!is_held(host_in(store_.snapshot()))) return;
  ready_.emplace_back(driver_.take_ready());
  move(*driver_.release(log_), now);
}

// The own partition goes to its host, whose replica knows whether it still belongs there. Others go home.
void log_moves::move(moving_partition moving, instant now) {
  const auto partition = moving.what.partition;
  const bool is_own = partition == log_;
  if (is_own) {
    host_ = host_in(store_.snapshot());
    // It stays until take_hosted() tells of the host.
    if (!is_held(host_)) return static_cast<void>(ready_.emplace_back(driver_.carry(std::move(moving), now)));
    send_guests_home(now);
  } else {
    ready_.emplace_back(carrier_change{partition, partition});
  }
  const partition_moved moved{std::make_shared<moving_partition>(std::move(moving))};
  ready_.emplace_back(addressed_message{is_own ? host_ : partition, {partition, moved}});
}

// The log of partition 0 is told without asking, because it may have entries of every partition.
void log_moves::report_epoch(std::uint64_t epoch, partition_id to) {
  if (to != log_ && is_held(to)) ready_.emplace_back(addressed_message{to, {log_, epoch_reported{epoch}}});
}

void log_moves::on_moved(const move_message& message, moving_partition& moving, instant now) {
  const auto partition = message.partition;
  if (partition != log_ && is_given_up(partition)) return;
  const auto applied = moving.core->applied_index();
  if (partition == log_) {
    report_epoch(epoch_of(applied));
    for (const auto& [guest, epoch] : std::exchange(turned_away_, {}))
      ready_.emplace_back(addressed_message{guest, {guest, epoch_proven{epoch, log_}}});
  } else if (driver_.find(log_) == nullptr) {
    KAHUNA_SOMETIMES("logs.guest_turned_away");
    turned_away_[partition] = epoch_of(applied);
    ready_.emplace_back(addressed_message{partition, message});
    return;
  } else if (const auto place = find_log(partition, applied, &store_, log_); place && place->log != log_) {
    // It has left this log again, as a later entry says. If `place` is an error, carry() reports the damage.
    driver_.note_elsewhere(partition, place->epoch, now);
    ready_.emplace_back(addressed_message{partition, message});
    return;
  } else {
    if (log_ != shared_log) KAHUNA_SOMETIMES("logs.guest_of_another_host");
    ready_.emplace_back(carrier_change{partition, log_});
  }
  ready_.emplace_back(driver_.carry(std::move(moving), now));
}

void log_moves::on_proof(const epoch_proven& proof, instant now) {
  const auto epoch = driver_.own_epoch();
  if (epoch > proof.epoch) return report_epoch(epoch, proof.host);
  if (epoch == proof.epoch && driver_.find(log_) != nullptr) return go_to_host(now);
  if (!driver_.leave_as_proven(proof.epoch, entries_, now, proof.host)) report_epoch(proof.epoch + 1, proof.host);
  if (auto damage = driver_.fault(); damage && is_held(proof.host))
    ready_.emplace_back(addressed_message{proof.host, {log_, damage_reported{std::move(*damage)}}});
}

void log_moves::check_invariants() const {
  driver_.check_invariants();
  for (const auto partition : driver_.partitions()) KAHUNA_CHECK(partition == log_ || !is_given_up(partition), partition);
  for (const auto& output : ready_)
    if (const auto* sent = std::get_if<addressed_message>(&output)) {
      const auto partition = sent->message.partition;
      KAHUNA_CHECK(partition == log_ ? sent->to < log_ : sent->to == partition, log_, sent->to, partition);
      if (std::holds_alternative<partition_moved>(sent->message.body))
        KAHUNA_CHECK(driver_.find(partition) == nullptr, partition);
    }
}

}  // namespace kahuna::replica
