// What a simulated replica does and notes about who belongs to its group.
#include <utility>
#include <variant>

#include "core/base/test_hooks/sometimes.hpp"
#include "tests/sim/cluster/node.hpp"
#include "tests/sim/cluster/replica.hpp"

namespace kahuna::testing {

void replica::on_order(node_id by, const routing::group_order& order, const std::vector<partition_id>& guests) {
  send(to_partition_, [this, by, order, guests] {
    const bool is_prepared = driver_->prepare_to_change_voters(order.voters, guests);
    settle_partition();
    if (!is_prepared) return;
    send(to_raft_, [this, by, order] {
      if (raft_->role() != raft::role_kind::leader) return;
      exit_.note_change(order.version);
      for (auto& input : orders_.take(by, order)) step_raft(std::move(input));
      settle_raft();
    });
  });
}

void replica::note_second_life(const raft::message_body& body) {
  const auto* append = std::get_if<raft::append_request>(&body);
  if (append == nullptr || promised_before_ == term_id{}) return;
  if (append->term == promised_before_) KAHUNA_SOMETIMES("replica.taken_in_again_within_a_term");
  promised_before_ = {};
}

void replica::note_crash() const {
  if (raft_->role() == raft::role_kind::leader && raft_->members().is_joint()) KAHUNA_SOMETIMES("replica.leader_of_a_joint_configuration_dies");
  if (raft_->members().is_learner(host_.id())) KAHUNA_SOMETIMES("replica.learner_dies");
}

}  // namespace kahuna::testing
