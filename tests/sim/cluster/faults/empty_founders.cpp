#include "tests/sim/cluster/faults/empty_founders.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <vector>

#include "core/base/test_hooks/sometimes.hpp"
#include "core/routing/membership/readiness.hpp"
#include "tests/sim/cluster/node.hpp"

namespace kahuna::testing {

namespace {

constexpr std::int64_t founder_step_us = 20'000;
constexpr std::int64_t dial_pause_max_us = 500'000;
// For some dials, and for a leader to notice that it has lost its quorum.
constexpr std::int64_t claims_settle_us = 3'000'000;

bool serves_anything(const switchboard& cluster) {
  const auto is_serving = [](const replica* one) { return one->partition().is_serving(); };
  return std::ranges::any_of(cluster.nodes, [&](const auto& one) { return std::ranges::any_of(one->replicas(), is_serving); });
}

class empty_founders {
 public:
  explicit empty_founders(switchboard& first)
      : world_(first.w),
        first_(first),
        second_(first.w),
        map_(first.newest_map()),
        formed_(form_simulated_cluster(first.w.options, "n")) {}

  void audit() {
    if (!choose_founders()) return;
    lose_disks();
    const bool has_added = std::ranges::any_of(members_, [&](const node* one) { return one->id() >= formed_->next_node; });
    // A lone founder waits for nobody.
    if (has_added && formed_->members.size() > 1 && world_.dice.chance(1, 3)) return audit_reached_founders();
    for (auto* founder : founders_) founder->start_in(world_.draw(0, 300'000));
    run_for(claims_settle_us);
    if (!serves_anything(second_) || members_.empty()) return;
    if (members_.size() == 1 || world_.dice.chance(1, 5)) return audit_leftover_node();
    begin_dialing();
    run_for(claims_settle_us);
    if (serves_anything(first_) && serves_anything(second_))
      throw violation("two clusters serve: " + std::to_string(founders_.size()) + " founders without their data, and " +
                      std::to_string(members_.size()) + " members of the first cluster that reach them");
  }

 private:
  // Returns false if too few are left to form a cluster. No member dials a founder that was removed.
  bool choose_founders() {
    const auto count = formed_->members.size();
    for (const auto& founder : formed_->members) {
      const auto place = static_cast<int>(second_.nodes.size());
      auto& one = *second_.nodes.emplace_back(std::make_unique<node>(second_, place, formed_, true));
      one.begin_with_an_empty_directory();
      one.hold_back();
      if (routing::find_member(*map_, founder.name) != nullptr && is_known_as_voter(founder.id)) founders_.push_back(&one);
    }
    while (2 * founders_.size() > count + 2 && world_.dice.chance(2, 3))
      founders_.erase(founders_.begin() + world_.draw(0, std::ssize(founders_) - 1));
    return 2 * founders_.size() > count;
  }

  bool is_known_as_voter(node_id founder) const {
    return std::ranges::any_of(first_.nodes, [&](const auto& one) {
      return one->is_up() && one->known().has_met(founder) && !routing::is_waiting(one->known().all(), founder);
    });
  }

  // Its number differs from the founder's if it has rejoined.
  node_id member_at(const node& founder) const {
    return routing::find_member(*map_, routing::find_member(*formed_, founder.id())->name)->id;
  }

  void lose_disks() {
    for (const auto* founder : founders_) first_.nodes[member_at(*founder).value - 1]->end_for_good();
    for (const auto& member : map_->members)
      if (auto& one = *first_.nodes[member.id.value - 1]; !one.is_gone()) members_.push_back(&one);
  }

  void audit_reached_founders() {
    begin_dialing();
    for (auto* founder : founders_) {
      founder->start_in(0);
      run_for(2 * dial_pause_max_us);
    }
    run_for(claims_settle_us);
    if (serves_anything(second_)) throw violation("founders form a second cluster, although members have claimed each of them");
    KAHUNA_SOMETIMES("founders.stopped_while_waiting");
  }

  void audit_leftover_node() {
    const auto* left = members_[world_.dice.below(members_.size())];
    for (auto* member : members_)
      if (member != left) member->end_for_good();
    begin_dialing();
    run_for(claims_settle_us);
    if (std::ranges::any_of(founders_, &node::is_gone))
      throw violation("one node of a former cluster stops a cluster that serves");
    KAHUNA_SOMETIMES("founders.outlast_a_leftover_node");
  }

  void run_for(std::int64_t length_us) {
    for (const auto end = world_.now() + length_us; world_.now() < end; world_.run_until(world_.now() + founder_step_us))
      for (auto* founder : founders_)
        if (founder->is_due_to_start()) founder->start();
  }

  void begin_dialing() {
    for (auto* member : members_)
      for (auto* founder : founders_) dial_later(*member, *founder);
  }

  void dial_later(node& member, node& founder) {
    world_.at(world_.draw(founder_step_us, dial_pause_max_us), [this, &member, &founder] {
      if (member.is_up()) dial(member, founder);
      dial_later(member, founder);
    });
  }

  void dial(node& member, node& founder) {
    auto& contradicting = contradicting_[member.id()];
    contradicting.erase(member_at(founder));
    if (!founder.is_up()) return;
    const auto welcomed = founder.known().all();
    const auto wrong = member.known().find_contradiction(founder.id(), welcomed);
    if (!wrong) return;
    const auto told = member.known().all();
    if (founder.known().find_contradiction(member.id(), told) && founder.known().on_claim(member.id(), told)) {
      if (founder.known().takes_part()) KAHUNA_SOMETIMES("founders.second_cluster_stopped");
      founder.end_for_good();
    }
    if (*wrong != member.id() && !routing::is_waiting(welcomed, founder.id())) contradicting.insert(member_at(founder));
    if (!routing::is_outvoted(*member.known_map(), member.id(), contradicting, false)) return;
    KAHUNA_SOMETIMES("founders.outvote_the_added_members");
    member.end_for_good();
  }

  world& world_;
  switchboard& first_;
  switchboard second_;
  const map_pointer map_;  // of the first cluster
  const map_pointer formed_;
  std::vector<node*> founders_;                         // of the second cluster
  std::vector<node*> members_;                          // of the first cluster, with their data
  std::map<node_id, std::set<node_id>> contradicting_;  // by the member that has dialed them
};

}  // namespace

void audit_empty_founders(switchboard& first) { empty_founders(first).audit(); }

}  // namespace kahuna::testing
