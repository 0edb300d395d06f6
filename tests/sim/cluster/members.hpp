// What a simulated node knows of the members of its cluster and of who leads what, and its driver of members: it hears of newer maps and
// tells of them, and where this node leads partition 0 it has them changed. The leader_table, the layout_driver and the map_access are the product's;
// actors/cluster/cluster_members.cpp honours the driver's outputs in the same order.
//
// There are no connections here: reached is who was heard of within a while.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "core/replica/leaders/layout_driver.hpp"
#include "core/replica/leaders/leader_table.hpp"
#include "core/replica/system_records.hpp"
#include "core/routing/membership/membership_core.hpp"
#include "tests/sim/cluster/world.hpp"

namespace kahuna::testing {

class node;

using map_pointer = std::shared_ptr<const routing::partition_map>;

// What nodes tell each other now and then.
struct node_news {
  std::uint64_t version = 0;
  map_pointer map;  // where it is told
  std::uint64_t settled_version = 0;  // by which the sender's replicas are settled
  std::string zone;
  std::vector<routing::partition_leader> led;  // by the one who tells
  kahuna::replica::node_report report;
  format_level level = format_level_max;  // that its program speaks
};

// Sooner than in the product, so that more is done in little time.
inline constexpr kahuna::replica::layout_options simulated_layout{.pause = std::chrono::milliseconds(300),
                                                                  .handover_interval = std::chrono::milliseconds(50),
                                                                  .wait_max = std::chrono::seconds(1),
                                                                  .ephemeral_patience = std::chrono::seconds(1)};

class node_members {
 public:
  // For one life of the node.
  node_members(node& host, map_pointer known);

  void tick();
  // Whatever came from there: it is reached.
  void note_heard(node_id peer);
  void take_connection_lost(node_id peer);
  void take_news(node_id from, const node_news& news);
  void take_own_leader(const routing::partition_leader& word);
  void take_dropped(partition_id partition);
  void take_settled(std::uint64_t version);
  void on_order(node_id by, const routing::group_order& order);
  void send_report(node_id to, const routing::group_report& report);
  void take_system_answer(std::uint64_t token, const kv::operation_response& response);

  using answer_handler = std::function<void(const routing::command_answer&)>;
  void ask(routing::membership_command what, answer_handler done);

  const map_pointer& map() const { return map_; }
  const routing::partition_leader& leader_of(partition_id partition) const { return leaders_.of(partition); }
  const std::vector<routing::partition_leader>& leaders() const { return leaders_.all(); }
  std::set<node_id> reached() const;
  // Whether there is a way to it.
  bool is_peer(node_id node) const;
  // Tells it the newest map, whatever it is to the cluster.
  void send_map(node_id to);
  const routing::membership_core& driver() const { return core_; }

 private:
  void step(routing::membership_input input);
  void adopt(routing::partition_map map);
  void send_order(const routing::group_order& order);
  void ask_system(kahuna::replica::system_question asked);
  void tell_reachable();
  void place();
  routing::log_wish draw_wish() const;
  void move_log(const kahuna::replica::log_move& move);
  void tell_everybody(bool is_map_told);

  node& host_;
  world& world_;
  map_pointer map_;
  std::uint64_t settled_version_ = 0;
  routing::membership_core core_;
  kahuna::replica::leader_table leaders_;
  kahuna::replica::map_access map_access_;
  std::map<node_id, std::int64_t> heard_at_;
  std::map<node_id, kahuna::replica::node_report> reports_;
  std::map<node_id, format_level> levels_;
  std::uint64_t last_command_token_ = 0;
  std::map<std::uint64_t, answer_handler> commands_;
  std::int64_t told_at_ = 0;
  std::int64_t silence_judged_at_ = 0;
  std::uint64_t log_turn_ = 0;
  kahuna::replica::layout_driver layout_;
};

}  // namespace kahuna::testing
