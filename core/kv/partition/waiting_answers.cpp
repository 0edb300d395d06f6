#include "core/kv/partition/waiting_answers.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "core/base/test_hooks/sometimes.hpp"

namespace kahuna::kv {

namespace {

void move_answers(waiting_answers::answers& from, waiting_answers::answers& to) {
  if (to.empty()) return to.swap(from);
  std::ranges::move(from, std::back_inserter(to));
  from.clear();
}

}  // namespace

void waiting_answers::confirm_by(proposal_number entry, const log_leadership& log) {
  by_entry_[entry].confirms_reads_upto = log.last_awaited_read();
}

waiting_answers::answers waiting_answers::take_answers_of_entry(proposal_number entry, log_leadership& log) {
  auto found = by_entry_.extract(entry);
  if (!found) return {};
  auto taken = log.take_answers_of(partition_, found.mapped().confirms_reads_upto);
  if (!taken.empty()) KAHUNA_SOMETIMES("partition.write_confirmed_by_an_entry");
  move_answers(found.mapped().waiting, taken);
  return taken;
}

waiting_answers::answers waiting_answers::take_unapplied() {
  answers taken;
  for (auto& [number, entry] : std::exchange(by_entry_, {})) move_answers(entry.waiting, taken);
  return taken;
}

std::size_t waiting_answers::size() const {
  std::size_t count = 0;
  for (const auto& [number, entry] : by_entry_) count += entry.waiting.size();
  return count;
}

}  // namespace kahuna::kv
