#include "core/kv/partition/log_leadership.hpp"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"

namespace kahuna::kv {

namespace {

void move_answers_of(partition_id partition, log_leadership::answers& from, log_leadership::answers& to) {
  const auto own = std::stable_partition(from.begin(), from.end(),
                                         [&](const waiting_answer& answer) { return answer.partition != partition; });
  std::move(own, from.end(), std::back_inserter(to));
  from.erase(own, from.end());
}

}  // namespace

error not_leader_of(partition_id partition) {
  return {errc::not_leader, "this node does not lead partition " + std::to_string(partition.value)};
}

void waiting_answer::refuse() {
  reply.response = !is_write ? not_leader_of(partition)
                             : error{errc::leadership_lost, "the leader of partition " + std::to_string(partition.value) +
                                                                " changed while the write was under way"};
}

void log_leadership::on_role(const raft::role_change& role) {
  if (role.role != raft::role_kind::leader || !leads_in(role.term)) lease_until_.reset();
  role_ = role;
}

void log_leadership::on_lease(const raft::lease_grant& lease) {
  if (leads_in(lease.term)) lease_until_ = lease.until;
}

void log_leadership::on_handover() {
  if (!KAHUNA_PLANTED("partition.lease_kept_in_a_handover")) lease_until_.reset();
}

bool log_leadership::has_lease(instant now) const {
  if (!lease_until_) return false;
  if (now < *lease_until_ || KAHUNA_PLANTED("partition.read_under_an_expired_lease")) return true;
  KAHUNA_SOMETIMES("partition.lease_expired_while_leading");
  return false;
}

void log_leadership::await_confirmation(waiting_answer answer) {
  answer.is_to_be_confirmed = false;
  collected_.push_back(std::move(answer));
}

raft::read log_leadership::take_read() {
  by_read_.emplace(next_read_id_, std::exchange(collected_, {}));
  return {next_read_id_++};
}

log_leadership::answers log_leadership::take_answers_of_read(std::uint64_t read_id) {
  auto found = by_read_.extract(read_id);
  return found ? std::move(found.mapped()) : answers();
}

log_leadership::answers log_leadership::take_answers_of(partition_id partition, std::uint64_t last_read_id) {
  answers taken;
  for (auto read = by_read_.begin(); read != by_read_.end() && read->first <= last_read_id;) {
    move_answers_of(partition, read->second, taken);
    read = read->second.empty() ? by_read_.erase(read) : std::next(read);
  }
  return taken;
}

log_leadership::answers log_leadership::take_all_answers_of(partition_id partition) {
  auto taken = take_answers_of(partition, next_read_id_);
  move_answers_of(partition, collected_, taken);
  return taken;
}

template <class Predicate>
std::size_t log_leadership::count_if(const Predicate& is_counted) const {
  auto count = std::ranges::count_if(collected_, is_counted);
  for (const auto& [id, waiting] : by_read_) count += std::ranges::count_if(waiting, is_counted);
  return static_cast<std::size_t>(count);
}

bool log_leadership::has_write_of(partition_id partition) const {
  return count_if([&](const waiting_answer& answer) { return answer.partition == partition && answer.is_write; }) != 0;
}

std::size_t log_leadership::count_answers_of(partition_id partition) const {
  return count_if([&](const waiting_answer& answer) { return answer.partition == partition; });
}

std::size_t log_leadership::size() const {
  return count_if([](const waiting_answer&) { return true; });
}

}  // namespace kahuna::kv
