#include "core/replica/leaders/leader_meter.hpp"

#include <algorithm>
#include <utility>

#include "core/api/script_names.hpp"

namespace kahuna::replica {

namespace {

constexpr std::uint64_t looks_averaged = 8;
// Finding a transaction's partitions means hashing its keys or reading its script, so only one request of so many is examined.
constexpr std::uint64_t examined_one_of = 8;

bool leaves_anchor(const routing::partition_map& map, const kv::transaction_request& request) {
  bool leaves = false;
  const auto note = [&](std::string_view name, bool is_bucket) {
    const auto partition = is_bucket ? routing::partition_of_bucket(map, name) : routing::partition_of_key(map, name);
    leaves = leaves || partition != request.transaction.anchor;
  };
  kv::for_each_keyed(request.step, [&](const auto& keyed) { note(keyed.key, false); });
  if (const auto* list = std::get_if<kv::get_by_bucket_request>(&request.step)) note(list->bucket, true);
  if (const auto* script = std::get_if<kv::script_step>(&request.step))
    for (const auto& named : kv::names_in(*script).names) note(named.name, named.kind == kv::script_name_kind::bucket);
  return leaves;
}

}  // namespace

leader_meter::leader_meter(std::uint32_t partitions) : costs_(partitions) {
  for (std::uint32_t i = 0; i < partitions; ++i) loads_.push_back({partition_id{i}});
}

void leader_meter::count(const routing::partition_map& map, partition_id partition, const kv::operation& op) {
  const bool is_internal = kv::is_internal(op);
  costs_.at(partition.value) += is_internal || kv::is_write(op) ? write_cost : 1;
  // The number of these depends on where the leaders are, and the share of spanning requests must not.
  if (is_internal) return;
  ++requests_;
  const auto* transaction = std::get_if<kv::transaction_request>(&op);
  if (transaction != nullptr && dice_.chance(1, examined_one_of) && leaves_anchor(map, *transaction))
    spanning_ += examined_one_of;
}

void leader_meter::take(node_id from, const routing::leader_report& heard,
                        const std::vector<routing::partition_leader>& leaders) {
  for (const auto& load : heard.partitions)
    if (const auto i = load.partition.value; i < loads_.size() && leaders[i].leader == from) loads_[i] = load;
}

void leader_meter::look(node_id self, const std::vector<routing::partition_leader>& leaders, instant now) {
  const auto passed = now - std::exchange(looked_at_, now).value_or(now);
  const auto passed_ms = static_cast<std::uint64_t>(std::max<std::int64_t>(passed / std::chrono::milliseconds(1), 1000));
  const auto average = [&](std::uint64_t& rate, std::uint64_t count) {
    rate = (rate * (looks_averaged - 1) + count * 1000 / passed_ms) / looks_averaged;
  };
  average(report_.requests, std::exchange(requests_, 0));
  average(report_.spanning, std::exchange(spanning_, 0));
  std::uint64_t total = 0;
  for (const auto& load : loads_) total += load.cost;
  const auto bound = std::max(hot_cost, total * hot_percent / 100 / loads_.size());
  report_.partitions.clear();
  for (auto& load : loads_) {
    const auto cost = std::exchange(costs_[load.partition.value], 0);
    if (leaders[load.partition.value].leader != self) continue;
    // The cost is judged before it is updated, because the other nodes' figures are also a second old.
    load.is_hot = load.cost >= (load.is_hot ? bound * stays_hot_percent / 100 : bound);
    average(load.cost, cost);
    report_.partitions.push_back(load);
  }
}

hot_partitions leader_meter::hot() const {
  hot_partitions found;
  for (const auto& load : loads_)
    if (load.is_hot) found[load.partition] = load.cost;
  return found;
}

}  // namespace kahuna::replica
