// Decides, by the load of all nodes, whether leading every partition is too much for one node. Pure.
//
// Owned by the cluster actor, and used where this node leads partition 0. The result is in the partition map, so the next
// leader continues from it.
//
// Invariant: under a steady load the answer changes at most once. It returns to "no" only if the loads of all nodes together
// are less than the load of one that makes it "yes", or if more requests span partitions than a "yes" allows.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "core/base/ids.hpp"
#include "core/base/time.hpp"

namespace kahuna::replica {

class leader_load {
 public:
  static constexpr std::uint32_t too_busy_percent = 70;  // of a core, by the busiest thread of a node
  static constexpr std::uint32_t calm_percent = 50;      // likewise, the sum of all nodes
  static constexpr duration too_busy_for = std::chrono::seconds(10);
  static constexpr duration calm_for = std::chrono::minutes(10);
  // Transactions over several partitions cost more with spread leaders. These bounds are their share of all requests.
  static constexpr std::uint64_t few_spanning_percent = 10;   // leaders spread only below it
  static constexpr std::uint64_t many_spanning_percent = 15;  // leaders gather from it on, however busy
  static constexpr duration many_spanning_for = std::chrono::seconds(30);

  // `busy_percent`: of a core, by each node's busiest thread. `is_one_too_busy`: as in the partition map. Returns its new
  // value; nullopt: it stays.
  std::optional<bool> look(const std::map<node_id, std::uint32_t>& busy_percent, bool is_one_too_busy, instant now,
                           std::uint64_t spanning_percent = 0);

 private:
  bool last_ = false;
  std::optional<instant> since_;           // since when the loads call for the other answer
  std::optional<instant> spanning_since_;  // since when the transactions call for gathering
};

}  // namespace kahuna::replica
