#include "core/kv/partition/waiting_answers.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"

namespace kahuna::kv {

namespace {

void move_answers(waiting_answers::answers& from, waiting_answers::answers& to) {
  if (to.empty()) return to.swap(from);
  std::ranges::move(from, std::back_inserter(to));
  from.clear();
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

void waiting_answers::await_confirmation(waiting_answer answer) {
  answer.is_to_be_confirmed = false;
  collected_.push_back(std::move(answer));
}

raft::read waiting_answers::take_read() {
  by_read_.emplace(next_read_id_, std::exchange(collected_, {}));
  return {next_read_id_++};
}

waiting_answers::answers waiting_answers::take_answers_of_read(std::uint64_t read_id) {
  auto found = by_read_.extract(read_id);
  return found ? std::move(found.mapped()) : answers();
}

bool waiting_answers::has_unconfirmed_write() const {
  const auto has_write = [](const answers& all) { return std::ranges::any_of(all, &waiting_answer::is_write); };
  return has_write(collected_) || std::ranges::any_of(by_read_, [&](const auto& read) { return has_write(read.second); });
}

void waiting_answers::confirm_by(proposal_number entry) {
  by_entry_[entry].confirms_reads_upto = wants_read() ? next_read_id_ : next_read_id_ - 1;
}

waiting_answers::answers waiting_answers::take_reads_upto(std::uint64_t read_id) {
  answers taken;
  for (auto read = by_read_.begin(); read != by_read_.end() && read->first <= read_id; read = by_read_.erase(read))
    move_answers(read->second, taken);
  return taken;
}

waiting_answers::answers waiting_answers::take_answers_of_entry(proposal_number entry) {
  auto found = by_entry_.extract(entry);
  if (!found) return {};
  auto taken = take_reads_upto(found.mapped().confirms_reads_upto);
  if (!taken.empty()) KAHUNA_SOMETIMES("partition.write_confirmed_by_an_entry");
  move_answers(found.mapped().waiting, taken);
  return taken;
}

waiting_answers::answers waiting_answers::take_unapplied() {
  answers taken;
  for (auto& [number, entry] : std::exchange(by_entry_, {})) move_answers(entry.waiting, taken);
  return taken;
}

waiting_answers::answers waiting_answers::take_unconfirmed() {
  auto taken = take_reads_upto(next_read_id_);
  move_answers(collected_, taken);
  return taken;
}

bool waiting_answers::has_lease(term_id term, instant now) const {
  if (!lease_ || lease_->term != term) return false;
  if (now < lease_->until || KAHUNA_PLANTED("partition.read_under_an_expired_lease")) return true;
  KAHUNA_SOMETIMES("partition.lease_expired_while_leading");
  return false;
}

std::size_t waiting_answers::size() const {
  auto count = collected_.size();
  for (const auto& [number, entry] : by_entry_) count += entry.waiting.size();
  for (const auto& [id, waiting] : by_read_) count += waiting.size();
  return count;
}

}  // namespace kahuna::kv
