// Who asked what of whom in a simulated cluster, whatever its nodes are made of: nodes ask each other over the network, the first answer
// counts, and after a while it is that none came. It also stands for the nodes' gateways, which route the requests of clients.
#pragma once

#include <functional>
#include <map>
#include <memory>

#include "core/kv/partition/partition_input.hpp"
#include "core/routing/next_hop.hpp"
#include "core/routing/partition_map.hpp"
#include "messages/client_protocol.hpp"
#include "tests/sim/cluster/network.hpp"
#include "tests/sim/cluster/world.hpp"

namespace kahuna::testing {

class client_network;

// What an operation came to.
struct answer {
  kv::operation_response response;
  timestamp now;
  term_id era;  // of the leadership that answered, where that is known
};

// What a node's gateway knows.
struct node_view {
  const routing::partition_map& map;
  std::vector<routing::partition_leader> leaders;  // by partition
};

class exchange {
 public:
  explicit exchange(world& shared);
  virtual ~exchange();

  virtual std::size_t node_count() const = 0;
  // Each process of a node has another number. 0: the node is down.
  virtual std::uint64_t life_of(int node) = 0;
  // These two require that the node is up. The second one fills in the node's time and its data directories.
  virtual node_view view_of(int node) = 0;
  virtual void complete_welcome(int node, messages::welcome& said) = 0;
  // Happens if the node is in this life: now, or when its stopped process goes on.
  void run_in(int node, std::uint64_t life, event what);

  using answer_handler = std::function<void(const answer&)>;
  // Asks a node, as another one.
  void ask(int from, int to, partition_id partition, kv::partition_request request, timestamp clock, std::int64_t budget_us,
           answer_handler done);
  // A client's request has come to a node that is up. `done` runs in this life of the node, or never.
  void serve(int node, std::uint64_t client, messages::client_request request, timestamp clock, answer_handler done);

  // For nodes: sends the answer to whoever asked under this token; and of which partition that was.
  void reply(int node, std::uint64_t token, answer a);
  std::optional<partition_id> partition_asked(std::uint64_t token) const;

  world& w;
  network net;
  const std::unique_ptr<client_network> outside;  // of the clients that were started for this cluster

 protected:
  // The request has come to the node, if that is up. Its origin is the token; whoever asked waits no longer than the budget.
  virtual void arrive(int to, partition_id partition, kv::partition_request request, timestamp clock, std::int64_t budget_us) = 0;
  virtual void deliver(int, event what) { what(); }
  virtual bool is_connected(int from, int to);

 private:
  // Stands for the gateway of the node that answers.
  static constexpr int own_gateway = -1;

  struct question {
    int from;
    partition_id partition;
    answer_handler done;
  };
  std::uint64_t await_answer(question asked, std::int64_t budget_us);
  void route(int node, routing::may_go way, kv::partition_request request, timestamp clock, std::int64_t budget_us, answer_handler done);
  void answered(std::uint64_t token, const answer& a);

  std::map<std::uint64_t, question> questions_;
  std::uint64_t next_token_ = 1;
};

}  // namespace kahuna::testing
