// Delivers what moves a simulated replica's partition to another log (core/replica/logs/log_moves.hpp). The messages take time,
// and others come in between.
#include <memory>
#include <utility>

#include "core/base/overloaded.hpp"
#include "core/replica/logs/epoch.hpp"
#include "tests/sim/cluster/node.hpp"
#include "tests/sim/cluster/replica.hpp"

namespace kahuna::testing {

// nullptr: the partition is on its way from one log to the other.
replica* replica::holder() {
  if (driver_->find(id_) != nullptr) return this;
  auto* shared = host_.find_home(last_host());
  return shared != nullptr && shared->driver_->find(id_) != nullptr ? shared : nullptr;
}

raft::role_change replica::led() const {
  const auto* there = holder();
  return there == nullptr ? raft::role_change{} : there->driver_->role_of(id_);
}

routing::partition_leader replica::leader() const {
  const auto* there = holder();
  if (there == nullptr) return {id_, {}, no_node};
  if (there == this) return {id_, raft_->term(), raft_->leader()};
  const auto epoch = kahuna::replica::epoch_of(partition().applied_index());
  return {id_, kahuna::replica::term_in_epoch(epoch, there->raft_->term()), there->raft_->leader()};
}

void replica::join_shared_log(const kahuna::replica::leave_order& order) {
  send(to_partition_, [this, order] {
    auto outputs = driver_->begin_to_leave(order, host_.steady_now());
    check_partition();
    honour(std::move(outputs));
  });
}

void replica::return_to_own_log(partition_id partition, const raft::configuration& members) {
  send(to_partition_, [this, partition, members] {
    if (raft_->members().voters != members.voters || members.change_id < raft_->members().change_id) return;
    auto outputs = driver_->begin_to_return(partition, members, host_.stamp(), host_.steady_now());
    check_partition();
    honour(std::move(outputs));
  });
}

void replica::look_at_exit() {
  using outcome = kahuna::replica::log_exit::outcome;
  const auto now = host_.steady_now();
  const auto found = exit_.look(*raft_, now);
  if (found == outcome::leaves) {
    raft_->step(raft::propose{raft_->term(), {exit_.last_entry()}}, now);
    host_.has_moved(id_);
  } else if (found == outcome::stays) {
    send(to_partition_, [this] { take_raft_events({.stays = true}); });
  }
}

// --- messages between the logs of a node ----------------------------------------------------------------------------

std::int64_t replica::take_logs(const std::map<partition_id, std::weak_ptr<replica>>& logs) {
  send(to_partition_, [this, logs] {
    std::vector<bool> is_held(static_cast<std::size_t>(world_.options.partitions));
    for (const auto& [partition, home] : logs) {
      is_held[partition.value] = true;
      homes_[partition] = home;
    }
    for (auto& given_up : moves_->take_hosted(std::move(is_held), host_.steady_now())) {
      auto* home = host_.find_home(given_up.what.partition);
      home->moving_ = std::make_shared<kahuna::replica::moving_partition>(std::move(given_up));
    }
    deliver_moves();
    settle_partition();
  });
  return to_partition_.last_at;
}

void replica::deliver_moves() {
  check_partition();
  for (auto& output : moves_->take_ready())
    std::visit(overloaded{
                   [&](const kahuna::replica::addressed_message& sent) { deliver(sent); },
                   // Operations find the partition by holder().
                   [](const kahuna::replica::carrier_change&) {},
                   [&](kahuna::replica::driver_outputs& outputs) { honour(std::move(outputs)); },
               },
               output);
}

// The message is lost if its receiver has ended.
void replica::deliver(const kahuna::replica::addressed_message& sent) {
  const auto partition = sent.message.partition;
  const auto home = partition == id_ ? reference() : homes_[partition];
  if (auto* there = homes_[sent.to].lock().get())
    there->send(there->to_partition_, [there, home, message = sent.message] {
      if (message.partition != there->id_) there->homes_[message.partition] = home;
      there->moves_->take(message, there->host_.steady_now());
      there->deliver_moves();
      there->settle_partition();
    });
  const auto* moved = std::get_if<kahuna::replica::partition_moved>(&sent.message.body);
  if (moved == nullptr) return;
  if (auto* own = home.lock().get()) own->moving_ = moved->moving;
  host_.has_moved(partition);
}

// --- dropped replicas -----------------------------------------------------------------------------------------------

void replica::stop() {
  send(to_partition_, [this] {
    moves_->stop(host_.steady_now());
    deliver_moves();
    host_.post(0, [&host = host_, partition = id_] { host.end_dropped(partition); });
  });
}

}  // namespace kahuna::testing
