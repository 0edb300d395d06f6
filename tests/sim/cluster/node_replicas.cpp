// The replicas of a simulated node: opened at its start, made and dropped as replica::hosting says.
#include <optional>
#include <utility>

#include "core/base/check.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "tests/sim/cluster/node.hpp"

namespace kahuna::testing {

replica* node::find_replica(partition_id partition) {
  const auto found = replicas_.find(partition);
  return found == replicas_.end() ? nullptr : found->second.get();
}

replica* node::find_home(partition_id partition) {
  const auto found = stopping_.find(partition);
  return found == stopping_.end() ? find_replica(partition) : found->second.get();
}

std::vector<replica*> node::replicas() {
  std::vector<replica*> all;
  for (const auto& [partition, r] : replicas_) all.push_back(r.get());
  return all;
}

void node::open_replica(partition_id partition, const kahuna::replica::beginning& first) {
  replicas_[partition] = std::make_unique<replica>(*this, partition, first);
}

// Returns the time by which all replicas have heard it.
std::int64_t node::tell_logs() {
  auto heard_at = board_.w.now();
  if (board_.w.options.log_interval_ms == 0) return heard_at;
  std::map<partition_id, std::weak_ptr<replica>> logs;
  for (const auto& [partition, r] : replicas_) logs[partition] = r->reference();
  for (const auto* all : {&replicas_, &stopping_})
    for (const auto& [partition, r] : *all) heard_at = std::max(heard_at, r->take_logs(logs));
  return heard_at;
}

// What was recorded counts, and where nothing was, what the cluster was formed with.
void node::open_replicas() {
  const kahuna::replica::founding founding(*formed_, formed_->is_formed_as_planned);
  for (std::uint32_t p = 0; p < formed_->partitions; ++p) {
    const partition_id partition{p};
    const auto recorded = log_.is_hosted(partition);
    const auto founded = is_founder_ && !recorded ? founding.of(id(), partition) : std::nullopt;
    if (founded || recorded.value_or(false))
      open_replica(partition, founded ? *founded : kahuna::replica::beginning_of_added(*remembered_, id(), partition));
    else if (recorded)
      clear_data(partition);
  }
  tell_logs();
  std::set<partition_id> hosted;
  for (const auto& [partition, r] : replicas_) hosted.insert(partition);
  hosting_ = std::make_unique<kahuna::replica::hosting>(id(), *remembered_, std::move(hosted));
}

void node::take_map(map_pointer map) {
  known_->on_map(*map);
  post(board_.w.draw(1, 200), [this, map] {
    if (hosting_->take_map(*map)) remembered_ = map;
    compare_with_map();
  });
}

void node::compare_with_map() {
  const auto steps = hosting_->compare();
  for (const auto& step : steps.begin) {
    step.is_made ? make_replica(step.partition) : drop_replica(step.partition);
    if (!is_up()) return;
  }
  if (steps.settled) post(0, [this, version = *steps.settled] { members_->take_settled(version); });
}

void node::make_replica(partition_id partition) {
  clear_data(partition);
  static_cast<void>(data_->flush());
  if (dies_at_a_point(6)) {
    KAHUNA_SOMETIMES("died.before_a_replica_was_recorded");
    return;
  }
  log_.record(partition, true);
}

// The replica stops when all have heard that it goes, as in actors/partition/replica_host_actor.cpp.
void node::drop_replica(partition_id partition) {
  stopping_.insert(replicas_.extract(partition));
  members_->take_dropped(partition);
  if (board_.w.options.log_interval_ms == 0) return end_dropped(partition);
  post(tell_logs() - board_.w.now(), [this, partition] { stopping_.at(partition)->stop(); });
}

// What it still had to do goes with it. What it has sent to the disk is there before the record.
void node::end_dropped(partition_id partition) {
  if (stopping_.erase(partition) == 0) return;
  std::erase(waiting_for_flush_, partition);
  log_.record(partition, false);
}

void node::take_recorded(partition_id partition, bool is_hosted) {
  // It has died at the record before this one.
  if (!is_up()) return;
  if (dies_at_a_point(6)) {
    if (is_hosted) KAHUNA_SOMETIMES("died.when_a_replica_was_recorded");
    if (!is_hosted) KAHUNA_SOMETIMES("died.when_a_dropped_replica_was_recorded");
    return;
  }
  hosting_->on_recorded(partition, is_hosted);
  if (is_hosted) {
    KAHUNA_SOMETIMES("replica.made");
    open_replica(partition, kahuna::replica::beginning_of_added(hosting_->map(), id(), partition));
    tell_logs();
    // Before it is sent anything.
    if (board_.w.is_faulty && board_.w.percent(board_.w.options.move_strike_percent))
      post(board_.w.draw(0, 60'000), [this] { crash(board_.w.draw(1'000, 400'000)); });
  } else {
    KAHUNA_SOMETIMES("replica.dropped");
    clear_data(partition);
  }
  compare_with_map();
}

void node::clear_data(partition_id partition) {
  highest_applied_.erase(partition);
  KAHUNA_CHECK(!persistence::data_store::clear(*data_, partition));
}

}  // namespace kahuna::testing
