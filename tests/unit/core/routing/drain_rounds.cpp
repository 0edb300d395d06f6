#include "tests/unit/core/routing/drain_rounds.hpp"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "core/base/prng.hpp"
#include "core/routing/membership/membership_core.hpp"

namespace kahuna::testing {

namespace {

using namespace routing;

// Partition 0, whose map two nodes want to change: one of them led it before, and does not know yet that it no longer does.
class drained_cluster {
 public:
  explicit drained_cluster(std::uint64_t seed) : dice_(seed) {
    const auto size = dice_.chance(1, 2) ? 3u : 5u;
    std::vector<std::pair<std::string, std::string>> members;
    for (std::uint32_t i = 1; i <= size; ++i) members.emplace_back("n" + std::to_string(i), "h:" + std::to_string(i));
    map_ = form_cluster(std::move(members), 4, size);
    for (const auto& m : map_.members) nodes_[m.id] = {next_start_++, true, true};
    for (std::uint32_t i = 1; i <= 2; ++i) {
      cores_.push_back(std::make_unique<membership_core>(node_id{i}, map_, membership_options{}));
      cores_.back()->step(system_leadership{true}, now_);
    }
  }

  std::string run() {
    for (int step = 0; step < 400; ++step) {
      now_ += std::chrono::milliseconds(100);
      cut_or_heal();
      for (auto& core : cores_) {
        tell(*core);
        core->step(membership_tick{}, now_);
        honour(*core);
      }
      // At the same time, of two nodes.
      for (auto& core : cores_)
        if (dice_.chance(1, 4)) core->step(command_asked{++token_, drain_member{find_member(map_, any())->name}}, now_);
      for (auto& core : cores_) honour(*core);
      restart_some();
      if (auto lost = find_lost()) return *lost;
    }
    return drains_ > 10 ? "" : "only " + std::to_string(drains_) + " drains were permitted";
  }

 private:
  struct node {
    std::uint64_t start = 0;
    bool is_up = false;
    bool is_ready = false;
  };

  node_id any() { return node_id{1 + static_cast<std::uint32_t>(dice_.below(nodes_.size()))}; }

  void tell(membership_core& core) {
    reachable_nodes reached;
    for (const auto& [id, node] : nodes_)
      if (node.is_up) {
        reached.nodes.insert(id);
        reached.levels[id] = 5;
      }
    core.step(std::move(reached), now_);
    for (const auto& [id, node] : nodes_) {
      if (!node.is_up) continue;
      member_told told{id, node.start, node.is_ready};
      if (cut_ && cut_->first == id) told.unreached.push_back(cut_->second);
      core.step(std::move(told), now_);
      core.step(replicas_settled{id, map_.version}, now_);
    }
  }

  void honour(membership_core& core) {
    for (auto ready = core.take_ready(); !ready.is_empty(); ready = core.take_ready()) {
      if (ready.is_read_wanted) core.step(record_read<partition_map>{map_, revision_}, now_);
      if (!ready.write) continue;
      if (ready.write->expected_revision != revision_) {
        core.step(record_failed{}, now_);
        continue;
      }
      drains_ += ready.write->record.drained.size() > map_.drained.size() ? 1 : 0;
      map_ = ready.write->record;
      core.step(record_written{++revision_}, now_);
    }
  }

  // A node that is drained is stopped at any time after that, and comes back; it takes a while until it has caught up.
  void restart_some() {
    for (auto& [id, node] : nodes_) {
      if (!dice_.chance(1, 4)) continue;
      if (!node.is_up)
        node = {next_start_++, true, false};
      else if (!node.is_ready)
        node.is_ready = true;
      else if (is_drained_since(map_, id, node.start))
        node.is_up = node.is_ready = false;
    }
  }

  std::vector<node_id> serving() const {
    std::vector<node_id> found;
    for (const auto& [id, node] : nodes_)
      if (node.is_up && node.is_ready && !is_drained_since(map_, id, node.start)) found.push_back(id);
    return found;
  }

  // No rule could save the quorum from a link that is cut after a drain. Both ends of the link stay ready, as followers do.
  void cut_or_heal() {
    if (dice_.chance(1, 10)) cut_.reset();
    if (cut_ || serving().size() != nodes_.size()) return;
    const auto from = any(), to = any();
    if (from != to) cut_ = {from, to};
  }

  std::optional<std::string> find_lost() const {
    const auto all = serving();
    // Of more than two nodes, one is at neither end of the link, and can lead.
    const bool are_apart =
        cut_ && all.size() == 2 && std::ranges::count(all, cut_->first) + std::ranges::count(all, cut_->second) == 2;
    if (are_apart) return "the two nodes that are neither stopped nor drained do not reach each other";
    if (2 * all.size() > nodes_.size()) return std::nullopt;
    return "of " + std::to_string(nodes_.size()) + " nodes only " + std::to_string(all.size()) +
           " are neither stopped nor drained";
  }

  prng dice_;
  instant now_{std::chrono::seconds(1)};
  partition_map map_;
  std::int64_t revision_ = 0;
  std::map<node_id, node> nodes_;
  std::optional<std::pair<node_id, node_id>> cut_;  // the first node has no connection to the second
  std::uint64_t next_start_ = 1;
  std::uint64_t token_ = 0;
  int drains_ = 0;
  std::vector<std::unique_ptr<membership_core>> cores_;
};

}  // namespace

std::string run_drains(std::uint64_t seed) { return drained_cluster(seed).run(); }

}  // namespace kahuna::testing
