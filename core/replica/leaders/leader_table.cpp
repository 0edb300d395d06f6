#include "core/replica/leaders/leader_table.hpp"

#include "core/base/test_hooks/planted_bug.hpp"

namespace kahuna::replica {

namespace {

constexpr int silent_rounds_max = 4;

}  // namespace

leader_table::leader_table(std::uint32_t partitions) : silent_rounds_(partitions) {
  for (std::uint32_t i = 0; i < partitions; ++i) leaders_.push_back({partition_id{i}, {}, no_node});
  last_named_ = leaders_;
}

leader_table::change leader_table::take_own(const routing::partition_leader& word) {
  auto& known = leaders_.at(word.partition.value);
  return word.term < known.term ? change{} : replace(known, word);
}

leader_table::change leader_table::take_heard(const routing::partition_leader& word) {
  if (word.partition.value >= leaders_.size()) return {};
  auto& known = leaders_[word.partition.value];
  if (word.leader == known.leader) silent_rounds_[word.partition.value] = 0;
  return word.term > known.term || known.leader == no_node ? replace(known, word) : change{};
}

std::vector<routing::partition_leader> leader_table::forget_silent(node_id self) {
  std::vector<routing::partition_leader> forgotten;
  for (auto& known : leaders_) {
    if (known.leader == no_node || known.leader == self || KAHUNA_PLANTED("leaders.old_news_believed")) continue;
    if (++silent_rounds_[known.partition.value] <= silent_rounds_max) continue;
    known.leader = no_node;
    forgotten.push_back(known);
  }
  return forgotten;
}

void leader_table::forget_own(partition_id partition, node_id self) {
  if (auto& known = leaders_.at(partition.value); known.leader == self) known = {partition, {}, no_node};
}

std::vector<routing::partition_leader> leader_table::led_by(node_id node) const {
  std::vector<routing::partition_leader> led;
  for (const auto& known : leaders_)
    if (known.leader == node) led.push_back(known);
  return led;
}

leader_table::change leader_table::replace(routing::partition_leader& known, const routing::partition_leader& word) {
  silent_rounds_[word.partition.value] = 0;
  if (word == known) return {};
  auto& last_named = last_named_[word.partition.value];
  const bool is_leader = word.leader != no_node && word.leader != known.leader && word != last_named;
  if (word.leader != no_node) last_named = word;
  known = word;
  return {true, is_leader};
}

}  // namespace kahuna::replica
