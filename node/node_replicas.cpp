#include <algorithm>
#include <cstdlib>
#include <future>
#include <mutex>
#include <utility>
#include <vector>

#include "actors/partition/partition_actor.hpp"
#include "core/kv/mvcc/node_cache.hpp"
#include "core/kv/partition/admission_queue.hpp"
#include "core/replica/logs/epoch.hpp"
#include "node/node_parts.hpp"
#include "node/recovery/damaged_data.hpp"

namespace kahuna::node {

namespace {

// One shard for each partition thread.
class cache_locks final : public kv::node_cache::locks {
 public:
  explicit cache_locks(std::size_t threads) : mutexes_(threads) {}

  std::size_t size() const override { return mutexes_.size(); }
  void lock(std::size_t shard) override { mutexes_[shard].lock(); }
  void unlock(std::size_t shard) override { mutexes_[shard].unlock(); }

 private:
  std::vector<std::mutex> mutexes_;
};

// The more writes gather, the nearer are their places in a memtable. So a node with room for large memtables gathers more.
persistence::write_behind_limits gathering_of(const config::memory_plan& memory, std::size_t partitions) {
  constexpr std::size_t memtable_bytes_for_usual = 8 << 20;
  return persistence::write_behind_of(partitions / std::max<std::size_t>(memory.memtable / memtable_bytes_for_usual, 1));
}

}  // namespace

// Also called by the replica_host for new replicas.
result<actors::hosted_replica, start_failure> running_node::implementation::open_replica(partition_id id,
                                                                                         const replica::beginning& first) {
  const auto fatal = [this](const error& e) {
    const auto told = begin_anew_if_damaged(options, e);
    actors::die(actors::status_of(told), told.message);
  };
  const auto partitions = member.newest.partitions;
  actors::hosted_replica opened;
  auto store = persistence::data_store::open(directory->data(), id, fatal, gathering_of(memory, partitions));
  if (!store) return failure_of(persistence::damage_at(options.data_dir + "/data", store.error()));
  (*store)->write_at(level);
  if (const auto start = first.start_of_store((*store)->applied_index())) (*store)->continue_after(*start);
  const bool is_left = replica::is_shared_epoch(replica::epoch_of((*store)->applied_index()));
  auto found = is_left ? directory->log()->load_without_partition(id)
                       : directory->log()->load(id, (*store)->applied_index(), (*store)->snapshot());
  if (!found) return failure_of(persistence::damage_at(options.data_dir + "/log", found.error()));
  opened.store = std::move(*store);
  opened.store->limit_index(persistence::index_limits_of(partitions));
  // The partitions hear of a lack of room only once merging has not ended it. Until then a snapshot waits, or it could use up
  // the whole reserve.
  opened.store->hold_up_while([this] {
    const auto now = disk->look();
    return !now.marks.takes_snapshots(now.space.free_bytes);
  });
  // An upgrade must not be the reason why history gives way, or writes are refused.
  opened.store->spare_disk_while([this] {
    const auto now = disk->look();
    return now.space.free_bytes < now.marks.enough_again();
  });
  clock.observe(opened.store->applied_stamp());
  opened.reader = directory->log()->reader(id);

  actors::partition_settings settings;
  settings.raft.partition = id;
  settings.raft.self = member.self;
  settings.raft.voters = first.founders;
  settings.raft.options = first.applied_to(raft_options_of(options, id, partitions, budget, memory.log_cache));
  settings.raft.found = *found;
  settings.raft.log = opened.reader.get();
  settings.raft.seed = random_number();
  settings.raft.is_left = is_left;
  settings.raft.metrics = &metrics;
  settings.raft.replica_states = replica_states;
  settings.raft.reading = reading;
  settings.metrics = &metrics;
  settings.raft.elections = elections.get();
  settings.pressure = [data = directory->data().get()] { return data->write_pressure(); };
  if (partition_threads == 0 && network_time == nullptr) network_time = std::make_shared<kv::time_budget>();
  settings.time = network_time;
  settings.load = threads;
  settings.options.self = member.self;
  settings.options.bounds.value_bytes_max = options.max_value_size;
  settings.options.bounds.is_lua_allowed = options.redis_lua;
  if (cache == nullptr)
    cache = std::make_shared<kv::node_cache>(
        memory.version_cache, partition_threads != 0 ? std::make_unique<cache_locks>(partition_threads) : nullptr);
  settings.options.cache = cache;
  settings.options.request_budget = partition_budget;
  settings.options.pending_bytes_max =
      std::min(settings.options.pending_bytes_max, std::max<std::size_t>(budget.pending_bytes_max / partitions, 1 << 20));
  settings.options.history = {options.history_max_revisions, options.history_max_age_ms};
#ifdef KAHUNA_FAULT_POINTS
  // For tests, which cannot wait for minutes.
  if (const char* held_ms = std::getenv("KAHUNA_HISTORY_HELD_MS"))
    settings.options.history_held_for = std::chrono::milliseconds(std::strtoll(held_ms, nullptr, 10));
#endif
  settings.options.ephemeral_budget = *ephemeral_budget;
  settings.manager.options = {id, routing::slices_of(member.newest)};
  settings.manager.options.may_commit_jointly = true;
  // Nodes that are far apart have a longer election timeout, and their transactions take longer.
  auto& grace = settings.manager.options.grace;
  grace = std::max(grace, settings.raft.options.election_timeout * 5 / 3);
  settings.manager.options.bounds = settings.options.bounds;
  settings.manager.options.written_bytes_max = settings.options.bounds.transaction_bytes_max();
  settings.manager.options.answered_bytes_max = settings.options.bounds.transaction_bytes_max();
  settings.manager.options.budget = transaction_budget;
  settings.manager.seed = random_number();
  settings.manager.clock = &clock;
  settings.manager.metrics = &metrics;
  settings.store = opened.store.get();
  settings.continue_after = [store = opened.store.get()](const raft::log_start& start) { store->continue_after(start); };
  settings.clock = &clock;
  settings.level = &level;
  settings.events = events.get();
  settings.damages = damages;
  settings.snapshot_permits = snapshot_permits;

  auto announced = std::make_shared<std::promise<actors::raft_peer_handle>>();
  auto raft_peer = announced->get_future();
  opened.partition = system.spawn(actors::partition_actor, std::move(settings),
                                  actors::partition_peers{gateway, log_writer, data_keeper, cluster, links, confirmer},
                                  [announced](actors::raft_peer_handle peer) { announced->set_value(std::move(peer)); });
  opened.raft_peer = raft_peer.get();
  return opened;
}

// Opens the recorded replicas or, without records, those with which the cluster was formed.
std::optional<start_failure> running_node::implementation::open_replicas() {
  const replica::founding founding(member.formed, member.newest.is_formed_as_planned);
  for (std::uint32_t number = 0; number < member.newest.partitions; ++number) {
    const partition_id id{number};
    const auto recorded = directory->log()->is_hosted(id);
    if (!recorded) return failure_of(persistence::damage_at(options.data_dir + "/log", recorded.error()));
    const auto founded = member.is_founder && !*recorded ? founding.of(member.self, id) : std::nullopt;
    if (!founded && !recorded->value_or(false)) {
      // The remains of a dropped replica.
      if (recorded->has_value())
        if (const auto failure = persistence::data_store::clear(*directory->data(), id))
          return start_failure{static_cast<int>(actors::status_of(*failure)), options.data_dir + "/data: " + failure->message};
      continue;
    }
    auto opened = open_replica(id, founded ? *founded : replica::beginning_of_added(member.newest, member.self, id));
    if (!opened) return opened.error();
    hosted.emplace(id, std::move(opened.value()));
  }
  // A rescue learns only from the stores that the guests have begun in their hosts' logs.
  if (may_form_otherwise && member.newest.is_formed_as_planned)
    if (const auto failure = directory->data()->flush())
      return start_failure{static_cast<int>(actors::status_of(*failure)), options.data_dir + "/data: " + failure->message};
  return std::nullopt;
}

}  // namespace kahuna::node
