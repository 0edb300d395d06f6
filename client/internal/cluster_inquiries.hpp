// The inquiries under way, each with the callback that waits for its overview of the cluster.
//
// It is pure. The client actor owns it, sends the questions, and runs the callbacks. An inquiry is removed when its callback is
// returned, so each callback runs once.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "client/cluster_overview.hpp"
#include "client/internal/client_core.hpp"
#include "client/internal/cluster_inquiry.hpp"
#include "core/base/errc.hpp"

namespace kahuna::client {

class cluster_inquiries {
 public:
  using answered = std::function<void(result<cluster_overview>)>;

  struct relayed_question {
    node_id to;
    messages::cluster_request question;
  };

  struct outcome {
    answered done;
    result<cluster_overview> overview;
  };

  bool is_empty() const { return all_.empty(); }

  void add(messages::cluster_request question, instant deadline, answered done) {
    all_.push_back({cluster_inquiry(question, deadline), std::move(done)});
  }

  // Returns the questions that the node has not been asked. From then on, their inquiries wait for that node.
  std::vector<messages::cluster_request> take_due(node_slot slot) {
    std::vector<messages::cluster_request> due;
    for (auto& one : all_)
      if (one.progress.begin_asking(slot)) due.push_back(one.progress.question());
    return due;
  }

  void on_node_lost(node_slot slot) {
    for (auto& one : all_) one.progress.node_lost(slot);
  }

  // Returns the questions that the replying node is to relay, because it reaches members that the client does not.
  std::vector<relayed_question> on_reply(node_slot slot, const messages::cluster_reply& reply, const client_core& core) {
    std::vector<relayed_question> relayed;
    for (auto& one : all_) {
      one.progress.reply_came(slot, reply);
      if (reply.token != one.progress.question().token || reply.node != core.node_at(slot)) continue;
      for (const auto node : core.members_to_relay_to())
        if (std::ranges::count(reply.alive, node) != 0 && one.progress.begin_relaying(node, slot))
          relayed.push_back({node, one.progress.question()});
    }
    return relayed;
  }

  // Returns an empty function if no inquiry has this token.
  answered take(std::uint64_t token) {
    const auto found = std::ranges::find(all_, token, [](const entry& one) { return one.progress.question().token; });
    if (found == all_.end()) return nullptr;
    auto done = std::move(found->done);
    all_.erase(found);
    return done;
  }

  // `slots` is the number of nodes and endpoints that the client knows.
  std::vector<outcome> take_settled(const client_core& core, std::size_t slots, instant now) {
    std::vector<outcome> settled;
    std::erase_if(all_, [&](entry& one) {
      const auto has_answered = [&](const routing::member& member) { return one.progress.has_answered(member.id); };
      // An endpoint that is no member may turn out to lead to another cluster.
      const bool is_complete =
          core.map() && std::ranges::all_of(core.map()->members, has_answered) && !core.awaits_endpoint(now);
      if (!is_complete && !one.progress.is_settled(slots, now)) return false;
      settled.push_back({std::move(one.done), overview_of(one.progress, core)});
      return true;
    });
    return settled;
  }

  std::vector<answered> take_all() {
    std::vector<answered> left;
    for (auto& one : std::exchange(all_, {})) left.push_back(std::move(one.done));
    return left;
  }

 private:
  struct entry {
    cluster_inquiry progress;
    answered done;
  };

  static result<cluster_overview> overview_of(const cluster_inquiry& progress, const client_core& core) {
    const auto replies = progress.replies();
    if (core.map() && !replies.empty()) {
      auto overview = merge_views(*core.map(), replies);
      overview.foreign_endpoints = core.foreign_endpoints();
      return overview;
    }
    const auto* refusal = core.refusal_of_any();
    return refusal != nullptr ? *refusal : error{errc::unavailable, "no node answered in time"};
  }

  std::vector<entry> all_;
};

}  // namespace kahuna::client
