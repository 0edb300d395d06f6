// Chooses this node's next step toward the planned layout of leaders and logs (layout.hpp). Pure; owned by the cluster actor.
//
// Each node moves only what it leads. It ranks a partition's voters by their fitness, then by the preferred zone, then by the
// plan, and hands the partition over only to a voter that ranks higher than itself. Nodes may disagree about a voter that has
// failed, but that only keeps a leadership where it is. The handovers therefore come to an end.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "core/base/disk_pace.hpp"
#include "core/raft/raft_input.hpp"
#include "core/replica/leaders/layout.hpp"
#include "core/replica/logs/log_choice.hpp"
#include "core/routing/membership/membership_core.hpp"

namespace kahuna::replica {

// What a node has last said of itself. The defaults stand for a node that has said nothing yet.
struct node_report {
  disk_verdict disk = disk_verdict::well;
  bool is_disk_full = false;
  bool is_ready = false;
  std::optional<bool> may_share_logs{};
};

struct layout_view {
  const routing::partition_map& map;
  const std::vector<routing::partition_leader>& leaders;  // by partition
  const std::map<node_id, node_report>& reports;          // of this node, and of those that are connected
};

// The partitions that share the log of `partition` move with it.
struct chosen_handover {
  partition_id partition;
  raft::transfer_leadership order;
};

// Any part may be lost or declined, because it is chosen again while it is needed.
struct layout_step {
  std::vector<chosen_handover> handovers{};
  std::optional<log_move> move{};
  std::optional<routing::log_wish> wish{};  // only where this node leads partition 0
};

struct layout_options {
  // How long a map, a leadership or a node's fitness has to last before leaders move because of it.
  duration pause = std::chrono::seconds(5);
  duration handover_interval = std::chrono::milliseconds(250);
  // A node that has failed while it led waits for `pause`, and three times as long after each further failure. Its failures are
  // forgotten when it has been fit for twice this limit.
  duration wait_max = std::chrono::minutes(5);
  // How long ephemeral keys that cannot be handed over keep a leader on a slow or full disk.
  duration ephemeral_patience = std::chrono::seconds(20);
};

class layout_driver {
 public:
  layout_driver(node_id self, layout_options options) : self_(self), options_(options) {}

  // To be called at every tick.
  layout_step next_step(const layout_view& view, instant now);

 private:
  // From best to worst. A node is `waiting` if it is to get leaderships only from a node that is full or drained.
  enum class fitness : std::uint8_t { fit, slow, waiting, full, unable };

  struct node_record {
    fitness state = fitness::unable;  // never `waiting`
    instant since{};                  // when it last became fit, or ceased to be
    bool has_led = false;             // since its last failure
    duration wait{};
  };

  void observe(const layout_view& view, instant now);
  void observe(node_id node, const layout_view& view, instant now);
  fitness fitness_of(node_id node, const layout_view& view, instant now) const;
  node_id planned_leader(partition_id partition, const routing::partition_map& map, const std::vector<node_id>& leaders) const;
  bool is_calm(const layout_view& view, instant now) const;
  std::vector<chosen_handover> choose_handovers(const layout_view& view, instant now);
  std::optional<log_move> choose_move(const layout_view& view, instant now);
  routing::log_wish choose_hosts(const layout_view& view) const;

  const node_id self_;
  const layout_options options_;
  std::uint64_t planned_version_ = 0;
  instant planned_at_{};
  std::optional<layout> plan_;
  std::map<node_id, node_record> nodes_;
  std::vector<std::pair<term_id, instant>> terms_;  // by partition: the known term, and when it was first seen
  instant next_handover_at_{};
  std::map<partition_id, instant> next_join_at_;
  // These choose among several steps, so that one that is declined does not hold up the others.
  std::uint64_t handover_turn_ = 0;
  std::uint64_t move_turn_ = 0;
};

}  // namespace kahuna::replica
