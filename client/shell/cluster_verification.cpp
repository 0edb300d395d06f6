#include "client/shell/cluster_verification.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <set>
#include <thread>
#include <utility>

#include "client/shell/cluster_mode.hpp"
#include "client/shell/language/text_lists.hpp"
#include "core/base/wrong_index.hpp"

namespace kahuna::shell {

namespace {

// Each of them takes a share of its node's thread, and keeps files that a compaction would delete.
constexpr std::size_t partitions_verified_at_once = 16;
// A replica misses a verification if it restarts or gets a snapshot meanwhile.
constexpr int verifications_max = 3;
constexpr std::chrono::milliseconds digest_look_interval{100};
constexpr std::chrono::seconds digest_patience{10};

bool is_undecided(const replica_comparison& found) {
  return found.agreeing.empty() && !found.differing.empty() && found.awaited.size() + found.missed.size() != 0;
}

class cluster_verification {
 public:
  explicit cluster_verification(client::client& connection) : connection_(connection) {}

  outcome run(const std::function<void(const std::string&)>& notice) {
    const auto partitions = connection_.slices().partitions;
    for (std::uint32_t next = 0, told = partitions; next < partitions || !open_.empty();) {
      for (; next < partitions && open_.size() < partitions_verified_at_once; ++next)
        if (auto failure = begin(next)) return *failure;
      std::this_thread::sleep_for(digest_look_interval);
      if (auto failure = look()) return *failure;
      const auto left = partitions - next + static_cast<std::uint32_t>(open_.size());
      if (notice && left != 0 && std::exchange(told, left) != left) notice(counted(left, "partition") + " to go");
    }
    if (findings_.empty()) return verify_answer{partitions, replicas_, records_, not_compared_};
    std::vector<std::string> parts;
    for (const auto& [finding, numbers] : findings_)
      parts.push_back((numbers.size() == 1 ? "partition " : "partitions ") + joined(numbers) + ": " + finding);
    return error{is_data_wrong_ ? errc::data_corrupted : errc::unavailable, joined(parts, ". ")};
  }

 private:
  using clock = std::chrono::steady_clock;

  struct open_verification {
    timestamp name{};
    int attempts = 0;
    decltype(replica_comparison::progress) progress{};
    clock::time_point moved_at{};
  };

  std::optional<error> begin(std::uint32_t partition) {
    const auto begun = change_mode(connection_, {.partition = partition_id{partition}, .begins_verification = true});
    if (!begun) return begun.error();
    auto& open = open_[partition];
    open = {begun->verification, open.attempts + 1, {}, clock::now()};
    return std::nullopt;
  }

  std::optional<error> look() {
    const auto overview = connection_.inspect_cluster();
    if (!overview) {
      const bool may_pass = overview.error().code == errc::unavailable && clock::now() - seen_at_ < digest_patience;
      return may_pass ? std::nullopt : std::optional(overview.error());
    }
    seen_at_ = clock::now();
    for (const auto& partition : overview->partitions)
      if (open_.contains(partition.id))
        if (auto failure = look_at(partition)) return failure;
    return std::nullopt;
  }

  std::optional<error> look_at(const client::partition_overview& partition) {
    auto& open = open_.at(partition.id);
    // The verification of another command replaces this one, and is as good.
    for (const auto& replica : partition.replicas)
      if (replica.state) open.name = std::max(open.name, replica.state->digest.asked);
    const auto found = compare_replicas(partition, open.name);
    if (!found.missed.empty() && open.attempts < verifications_max) return begin(partition.id);
    for (const auto& [node, reached] : found.progress)
      if (auto& furthest = open.progress[node]; reached > furthest) {
        furthest = reached;
        open.moved_at = seen_at_;
      }
    const bool is_hopeless = std::ranges::all_of(partition.replicas, [&](const auto& replica) {
      return std::ranges::count(found.awaited, replica.node) == 0 || (!replica.state && silent_.contains(replica.node));
    });
    if (!is_hopeless && seen_at_ - open.moved_at < digest_patience) return std::nullopt;
    silent_.insert(found.awaited.begin(), found.awaited.end());
    const kv::verification_result verified{open.name, found.differing_numbers};
    open_.erase(partition.id);
    note(partition.id, found);
    // A replica that was not compared may still differ, so an earlier result is not cleared.
    if (is_undecided(found) || (found.differing_numbers.empty() && found.agreeing.size() != partition.replicas.size()))
      return std::nullopt;
    const auto recorded = change_mode(connection_, {.partition = partition_id{partition.id}, .verified = verified});
    return recorded ? std::nullopt : std::optional(recorded.error());
  }

  void note(std::uint32_t partition, const replica_comparison& found) {
    const auto add = [&](const std::string& finding) { findings_[finding].push_back(std::to_string(partition)); };
    replicas_ += found.agreeing.size();
    records_ += found.records;
    if (found.agreeing.size() == 1) ++not_compared_;
    is_data_wrong_ |= !found.differing_numbers.empty() || !found.damaged.empty();
    if (is_undecided(found))
      add(joined(found.differing) + " differ, and a replica that was not compared has to show which is right");
    else if (found.agreeing.empty() && !found.differing.empty())
      add(joined(found.differing) +
          " differ, and there is no majority to show which is right; restore a backup into a new cluster");
    else
      for (const auto& node : found.differing)
        add(node + " differs from " + joined(found.agreeing) + "; stop " + node +
            ", move its data directory away, and start it with --rejoin");
    for (const auto& node : found.wrongly_indexed)
      add(node + " has a wrong index of its keys; " +
          (found.agreeing.empty() ? "stop the nodes, and rescue their data into a new cluster"
                                  : "stop " + node + ", move its data directory away, and start it with --rejoin"));
    for (const auto& node : found.damaged)
      add(node + " has damaged data; repeat the command once it has replaced its data, or see \"status\" for why it can't");
    for (const auto* nodes : {&found.awaited, &found.missed})
      for (const auto& node : *nodes) add(node + " was not compared; repeat the command once it runs and has caught up");
  }

  client::client& connection_;
  std::map<std::uint32_t, open_verification> open_;           // by partition
  std::map<std::string, std::vector<std::string>> findings_;  // the partitions of each
  std::set<std::string> silent_;                              // nodes that were waited for in vain
  clock::time_point seen_at_ = clock::now();
  std::uint64_t replicas_ = 0;
  std::uint64_t records_ = 0;
  std::uint32_t not_compared_ = 0;
  bool is_data_wrong_ = false;
};

}  // namespace

replica_comparison compare_replicas(const client::partition_overview& partition, timestamp verification) {
  replica_comparison found;
  std::vector<const client::replica_overview*> done;
  for (const auto& replica : partition.replicas) {
    const auto digest = replica.state ? replica.state->digest : kv::replica_digest{};
    if (digest.is_damaged) {
      found.damaged.push_back(replica.node);
    } else if (digest.of == verification && digest.is_done && digest.value == kv::digest_of_wrong_index) {
      found.wrongly_indexed.push_back(replica.node);
      found.differing_numbers.push_back(node_id{replica.number});
    } else if (digest.of == verification && digest.is_done) {
      done.push_back(&replica);
    } else if (digest.of != verification && digest.asked >= verification) {
      found.missed.push_back(replica.node);
    } else {
      found.awaited.push_back(replica.node);
      const bool has_begun = digest.of == verification;
      found.progress[replica.node] = {has_begun, has_begun ? digest.records : replica.state ? replica.state->applied_index : 0};
    }
  }
  const auto content_of = [](const client::replica_overview* replica) {
    const auto digest = replica->state ? replica->state->digest : kv::replica_digest{};
    return std::pair(digest.records, digest.value);
  };
  for (const auto* replica : done) {
    if (2 * static_cast<std::size_t>(std::ranges::count(done, content_of(replica), content_of)) > done.size()) {
      found.agreeing.push_back(replica->node);
      found.records = content_of(replica).first;
    } else {
      found.differing.push_back(replica->node);
      found.differing_numbers.push_back(node_id{replica->number});
    }
  }
  return found;
}

outcome verify_cluster(client::client& connection, const std::function<void(const std::string&)>& notice) {
  return cluster_verification(connection).run(notice);
}

}  // namespace kahuna::shell
