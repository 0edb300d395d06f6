// One instance of the client library in a simulation: the real client_core, over simulated connections. This class takes the
// place of client/client_actor.cpp, and decides nothing about requests.
//
// A connection keeps its frames in order, and never doubles one. It stalls where the network would delay a message, and breaks
// where the network would lose one. Frames that are under way may still arrive then, and the client may notice the break late.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "client/internal/client_core.hpp"
#include "tests/sim/cluster/clients/exchange.hpp"

namespace kahuna::testing {

// One life of a node.
struct node_process {
  exchange* cluster = nullptr;
  int node = 0;
  std::uint64_t life = 0;

  node_id id() const { return node_id{static_cast<std::uint32_t>(node) + 1}; }
  friend bool operator==(const node_process&, const node_process&) = default;
};

// The core's answer, and what the checkers need to know of the frames behind it.
struct library_answer {
  kv::operation_response response{};
  term_id era{};          // of the leadership that answered
  term_id meant_for{};    // of an ephemeral write: the leadership that it was last sent to
  timestamp issued_at{};  // as it was last sent
};

class client_library {
 public:
  client_library(world& shared, client_network& outside, std::uint64_t number, kahuna::client::client_core_options options);

  using answer_handler = std::function<void(library_answer)>;
  void submit(kv::operation op, std::int64_t timeout_us, answer_handler done);
  // Ends its process: frames that are under way still arrive, and no request is answered.
  void close();
  bool is_closed() const { return is_closed_; }
  // Returns the highest stamp that a node has told it.
  timestamp observed() const { return observed_; }
  const kahuna::client::client_core& core() const { return core_; }

  // --- what happens at the nodes, whether or not this library is connected to them
  void on_process_changed(const node_process& now_running);
  void on_map(const node_process& at, const routing::partition_map& map);
  void on_leaders(const node_process& at, const std::vector<routing::partition_leader>& leaders);

 private:
  using node_slot = kahuna::client::node_slot;

  struct connection {
    node_slot slot = 0;
    node_process to{};
    bool is_accepted = false;  // the node has sent its welcome
    bool is_open = false;      // the client has accepted that
    bool is_broken = false;
    // When the last frame of each direction arrives.
    std::int64_t at_node_us = 0;
    std::int64_t at_client_us = 0;
  };
  using connection_pointer = std::shared_ptr<connection>;
  struct dialer {
    std::string address{};
    connection_pointer current{};  // nullptr: the core has given the slot up
    std::int64_t pause_us = 0;     // before the last attempt to connect
  };
  struct open_request {
    answer_handler done;
    library_answer seen{};
  };

  instant now() const { return instant(duration(world_.now())); }
  void honour();
  void honour_soon();
  void tick_while_busy();

  bool is_current(const connection_pointer& line) const { return dialers_.at(line->slot).current == line; }
  void dial(node_slot slot, std::int64_t delay_us);
  void accept(const connection_pointer& line);
  void on_welcome(const connection_pointer& line, const messages::welcome& said);
  void break_off(const connection_pointer& line);
  void lose(const connection_pointer& line, const error& reason);
  std::optional<std::int64_t> draw_stall(const connection_pointer& line);
  void carry(std::int64_t& last_arrival_us, std::int64_t stall_us, event arrive);
  void to_client(const connection_pointer& line, std::int64_t stall_us, event arrive);
  void send(const connection_pointer& line, messages::client_requests batch);
  void reply(const connection_pointer& line, const messages::client_reply& said, timestamp told, term_id era);

  world& world_;
  client_network& outside_;
  const std::uint64_t number_;
  kahuna::client::client_core core_;
  std::map<node_slot, dialer> dialers_;
  // The core numbers its requests from 1 too, so a token is also the request's sequence.
  std::map<std::uint64_t, open_request> requests_;
  std::uint64_t next_token_ = 1;
  timestamp observed_;
  bool is_honour_due_ = false;
  bool is_ticking_ = false;
  bool is_closed_ = false;
};

}  // namespace kahuna::testing
