// Operators' requests: the cluster's state, and changes followed until done.
#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

#include "client/access.hpp"
#include "client/internal/client_implementation.hpp"
#include "messages/frame_table.hpp"

namespace kahuna::client {

namespace {

// A node gives its replicas a second to answer.
constexpr std::chrono::milliseconds inspection_patience{1500};
constexpr std::chrono::milliseconds transfer_look_interval{20};
constexpr std::chrono::milliseconds change_look_interval{100};
constexpr std::chrono::milliseconds drain_interval{1000};  // between two requests for the permission

}  // namespace

result<cluster_overview> client::inspect_cluster(std::optional<std::uint32_t> described) {
  return implementation_->wait_for_read<result<cluster_overview>>(
      timeout_, [&](auto done) { submit_inspection(described, std::move(done)); });
}

namespace {

// Returns why the transfer is impossible, if that is known.
std::optional<error> why_no_transfer(const cluster_overview& overview, std::uint32_t partition, const std::string& to) {
  if (partition >= overview.partitions.size())
    return error{errc::invalid_argument, "there is no partition " + std::to_string(partition) + "; the last one is " +
                                             std::to_string(overview.partitions.size() - 1)};
  const auto member =
      std::find_if(overview.members.begin(), overview.members.end(), [&](const auto& m) { return m.name == to; });
  if (member == overview.members.end()) return error{errc::invalid_argument, "there is no node " + to};
  const auto& replicas = overview.partitions[partition].replicas;
  if (std::none_of(replicas.begin(), replicas.end(), [&](const auto& replica) { return replica.node == to; }))
    return error{errc::invalid_argument, to + " has no replica of partition " + std::to_string(partition)};
  if (!member->is_alive) return error{errc::unavailable, to + " does not answer"};
  return std::nullopt;
}

}  // namespace

// An order whose effect is followed by inspections of the cluster, which go to Order::take().
template <class Order>
struct followed_order : std::enable_shared_from_this<Order> {
  client_handle actor;
  std::function<void(result<cluster_overview>)> done;  // empty once called

  // A node may refuse the order during an inspection, so only the first call counts.
  void finish(result<cluster_overview> what) {
    if (done) std::exchange(done, nullptr)(std::move(what));
  }

  void look(std::chrono::milliseconds pause) {
    auto take = [self = this->shared_from_this()](result<cluster_overview> overview) {
      if (self->done) self->take(std::move(overview));
    };
    // The actor waits instead of CAF's clock, so that the order ends with the client.
    auto inspect = [to = actor, take = std::move(take)] {
      caf::anon_send(to, cluster_submission{std::nullopt, inspection_patience, take});
    };
    caf::anon_send(actor, client_errand{std::move(inspect), pause});
  }
};

// Inspects the cluster and repeats the order until the node leads: a leader ignores the order until that follower has answered
// it.
struct client::transfer : followed_order<client::transfer> {
  std::uint32_t partition = 0;
  std::string to;
  std::chrono::steady_clock::time_point deadline;

  void take(result<cluster_overview> overview) {
    if (!overview) return finish(std::move(overview));
    if (auto refusal = why_no_transfer(*overview, partition, to)) return finish(std::move(*refusal));
    if (overview->partitions[partition].leader == to) return finish(std::move(overview));
    if (std::chrono::steady_clock::now() >= deadline)
      return finish(error{errc::timeout, "partition " + std::to_string(partition) + " is still led by " +
                                             overview->partitions[partition].leader.value_or("no node")});
    caf::anon_send(actor, leader_transfer_submission{partition, to,
                                                     [self = shared_from_this()](error why) { self->finish(std::move(why)); }});
    look(transfer_look_interval);
  }
};

result<cluster_overview> client::transfer_leader(std::uint32_t partition, const std::string& to) {
  return implementation_->wait_for_write<result<cluster_overview>>(
      timeout_, [&](auto done) { submit_transfer(partition, to, std::move(done)); });
}

void client::submit_transfer(std::uint32_t partition, std::string to, std::function<void(result<cluster_overview>)> done) {
  if (auto why = implementation_->why_unusable()) return done(std::move(*why));
  auto order = std::make_shared<transfer>();
  order->actor = implementation_->lanes.front().actor;
  order->partition = partition;
  order->to = std::move(to);
  order->deadline = std::chrono::steady_clock::now() + timeout_;
  order->done = surely_called(std::move(done));
  order->look({});
}

// Ends once each member of the first inspection has merged its files, or has gone.
struct client::file_merge : followed_order<client::file_merge> {
  std::map<std::string, std::uint64_t> counts;  // by member, as of the first inspection

  void take(result<cluster_overview> overview) {
    if (!overview) return finish(std::move(overview));
    if (counts.empty()) {
      for (const auto& m : overview->members)
        if (m.is_alive) counts[m.name] = m.merged.count;
    }
    bool is_idle = false, is_all_done = true;
    for (const auto& m : overview->members) {
      const auto counted = counts.find(m.name);
      if (!m.is_alive || counted == counts.end() || m.merged.count > counted->second) continue;
      is_all_done = false;
      is_idle |= !m.merged.is_under_way;
    }
    if (is_all_done) return finish(std::move(overview));
    // Nodes that are merging already ignore the order.
    if (is_idle)
      caf::anon_send(actor, merge_submission{[self = shared_from_this()](error why) { self->finish(std::move(why)); }});
    look(change_look_interval);
  }
};

result<cluster_overview> client::merge_files() {
  return implementation_->wait_for_write<result<cluster_overview>>(timeout_, [&](auto done) { submit_merge(std::move(done)); });
}

void client::submit_merge(std::function<void(result<cluster_overview>)> done) {
  if (auto why = implementation_->why_unusable()) return done(std::move(*why));
  auto order = std::make_shared<file_merge>();
  order->actor = implementation_->lanes.front().actor;
  order->done = surely_called(std::move(done));
  order->look({});
}

void client::submit_inspection(std::optional<std::uint32_t> described, std::function<void(result<cluster_overview>)> done) {
  implementation_->submit_inspection(timeout_, {described, inspection_patience, std::move(done)});
}

void client::submit_activity_inspection(std::function<void(result<cluster_overview>)> done) {
  implementation_->submit_inspection(
      timeout_, {.described = std::nullopt, .patience = inspection_patience, .done = std::move(done), .with_activity = true});
}

result<cluster_overview> client::inspect_load() {
  return implementation_->wait_for_read<result<cluster_overview>>(timeout_,
                                                                  [&](auto done) { submit_load_inspection(std::move(done)); });
}

void client::submit_load_inspection(std::function<void(result<cluster_overview>)> done) {
  // Nodes under heavy load answer late, and are those that matter.
  implementation_->submit_inspection(
      timeout_, {.described = std::nullopt, .patience = 2 * inspection_patience, .done = std::move(done), .with_load = true});
}

namespace {

const member_overview* member_of(const cluster_overview& overview, const std::string& name) {
  const member_overview* found = nullptr;
  for (const auto& m : overview.members)
    if (m.name == name && (found == nullptr || found->state == routing::member_state::leaving)) found = &m;
  return found;
}

bool is_here(const cluster_overview& overview, const std::string& name) {
  const auto* m = member_of(overview, name);
  return m != nullptr && m->state == routing::member_state::active;
}

bool waits_to_be_started(const cluster_overview& overview, const std::string& name) {
  const auto* m = member_of(overview, name);
  return m != nullptr && m->state == routing::member_state::joining && !m->is_alive;
}

}  // namespace

// Orders the change, then inspects the cluster until it is done.
struct client::member_change : followed_order<client::member_change> {
  routing::membership_command what;
  std::chrono::milliseconds timeout{};
  std::function<void(const cluster_overview&)> progress;
  std::optional<std::size_t> left;
  std::chrono::steady_clock::time_point moved_at = std::chrono::steady_clock::now();

  void order() {
    caf::anon_send(actor, membership_submission{what, timeout, [self = shared_from_this()](std::optional<error> refusal) {
                                                  if (refusal) return self->finish(std::move(*refusal));
                                                  self->look({});
                                                }});
  }

  bool is_waiting(const cluster_overview& overview) const {
    if (const auto* add = std::get_if<routing::add_member>(&what)) return waits_to_be_started(overview, add->name);
    if (const auto* replace = std::get_if<routing::replace_member>(&what)) return waits_to_be_started(overview, replace->by);
    return false;
  }

  bool is_done(const cluster_overview& overview) const {
    if (std::holds_alternative<routing::move_member>(what) || std::holds_alternative<routing::set_history>(what) ||
        std::holds_alternative<routing::set_leaders>(what) || std::holds_alternative<routing::drain_member>(what) ||
        std::holds_alternative<routing::change_move>(what) || std::holds_alternative<routing::set_leader_zone>(what))
      return true;
    if (overview.steps_left != 0) return false;
    if (const auto* add = std::get_if<routing::add_member>(&what)) return is_here(overview, add->name);
    if (const auto* remove = std::get_if<routing::remove_member>(&what)) return member_of(overview, remove->name) == nullptr;
    if (const auto* replace = std::get_if<routing::replace_member>(&what))
      return is_here(overview, replace->by) && member_of(overview, replace->name) == nullptr;
    return true;
  }

  void take(result<cluster_overview> overview) {
    if (overview && (is_waiting(*overview) || is_done(*overview))) return finish(std::move(overview));
    const auto now = std::chrono::steady_clock::now();
    if (overview && left != overview->steps_left) {
      left = overview->steps_left;
      moved_at = now;
      if (progress) call_back(progress, *overview);
    }
    if (now - moved_at >= timeout)
      return finish(
          error{errc::timeout, "the change was accepted and continues, but no replica has moved for " +
                                   std::to_string(timeout.count()) + " ms, with " + std::to_string(left.value_or(0)) +
                                   " replicas to go; check that all nodes run, then repeat the command to follow it"});
    look(change_look_interval);
  }
};

result<cluster_overview> client::change_members(routing::membership_command what) {
  return implementation_->wait_for_write<result<cluster_overview>>(
      timeout_, [&](auto done) { submit_change(std::move(what), nullptr, std::move(done)); });
}

void client::submit_change(routing::membership_command what, std::function<void(const cluster_overview&)> progress,
                           std::function<void(result<cluster_overview>)> done) {
  if (auto why = implementation_->why_unusable()) return done(std::move(*why));
  auto change = std::make_shared<member_change>();
  change->actor = implementation_->lanes.front().actor;
  change->what = std::move(what);
  change->timeout = timeout_;
  change->progress = std::move(progress);
  change->done = surely_called(std::move(done));
  change->order();
}

// Asks for the permission until it is given, then waits until the node leads nothing.
struct client::node_drain : followed_order<client::node_drain> {
  std::string node;
  std::chrono::milliseconds timeout{};
  std::chrono::steady_clock::time_point until;
  std::function<void(const std::string&)> progress;
  std::string told;

  void order() {
    caf::anon_send(actor, membership_submission{routing::drain_member{node}, timeout,
                                                [self = shared_from_this()](std::optional<error> refusal) {
                                                  self->on_answer(std::move(refusal));
                                                }});
  }

  void on_answer(std::optional<error> refusal) {
    const auto now = std::chrono::steady_clock::now();
    if (!refusal) {
      until = std::max(until, now + timeout);
      return look({});
    }
    const bool may_pass = refusal->code == errc::unavailable || refusal->code == errc::timeout;
    if (!may_pass || now >= until) return finish(std::move(*refusal));
    if (progress && told != refusal->message) call_back(progress, refusal->message);
    told = refusal->message;
    const auto pause = std::min<std::chrono::steady_clock::duration>(drain_interval, until - now);
    caf::anon_send(actor,
                   client_errand{[self = shared_from_this()] { self->order(); }, std::chrono::duration_cast<duration>(pause)});
  }

  void take(result<cluster_overview> overview) {
    const auto* member = overview ? member_of(*overview, node) : nullptr;
    const auto has_leader = [](const auto& partition) { return partition.leader.has_value(); };
    if (member != nullptr && member->partitions_led == 0 &&
        std::all_of(overview->partitions.begin(), overview->partitions.end(), has_leader))
      return finish(std::move(overview));
    if (std::chrono::steady_clock::now() >= until)
      return finish(error{errc::timeout, "the handover continues, but " + node +
                                             " still leads something, or a partition has no leader; see kahuna-cli cluster"});
    look(change_look_interval);
  }
};

result<cluster_overview> client::drain(const std::string& node, std::chrono::milliseconds wait) {
  return implementation_->wait_for_write<result<cluster_overview>>(
      timeout_, [&](auto done) { submit_drain(node, wait, nullptr, std::move(done)); });
}

void client::submit_drain(std::string node, std::chrono::milliseconds wait, std::function<void(const std::string&)> progress,
                          std::function<void(result<cluster_overview>)> done) {
  if (auto why = implementation_->why_unusable()) return done(std::move(*why));
  auto order = std::make_shared<node_drain>();
  order->actor = implementation_->lanes.front().actor;
  order->node = std::move(node);
  order->timeout = timeout_;
  order->until = std::chrono::steady_clock::now() + wait;
  order->progress = std::move(progress);
  order->done = surely_called(std::move(done));
  order->order();
}

result<access_report> client::change_access(access::access_command what) {
  return implementation_->wait_for_write<result<access_report>>(
      timeout_, [&](auto done) { submit_access(std::move(what), std::move(done)); });
}

void client::submit_access(access::access_command what, std::function<void(result<access_report>)> done) {
  if (auto why = implementation_->why_unusable()) return done(std::move(*why));
  caf::anon_send(implementation_->lanes.front().actor,
                 access_submission{
                     std::move(what), timeout_, [done = surely_called(std::move(done))](result<messages::access_reply> reply) {
                       if (!reply) return done(reply.error());
                       done(access_report{std::move(reply->record), std::move(reply->not_reached), std::move(reply->uses)});
                     }});
}

}  // namespace kahuna::client
