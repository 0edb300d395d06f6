// The HTTP server: accepts connections, finds the door for each request, and limits callers.
//
// New callers always get a connection: if no place is free, the connection that waited longest for its caller is closed.
// Requests being served never take the last eighth of all places.
//
// With several threads, each has a server with an equal share of the places. The first one accepts all connections, and gives
// each to the server that has the fewest.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "core/base/event_log.hpp"
#include "messages/connection/listener.hpp"
#include "messages/connection/open_files.hpp"
#include "messages/security/certificate_files.hpp"
#include "ports/connection.hpp"
#include "ports/door.hpp"
#include "ports/event_loop.hpp"
#include "ports/origin_rules.hpp"

namespace kahuna::ports {

struct server_options {
  std::size_t connections_max = 64;
  std::size_t kept_free = 0;  // descriptors left for other uses
  std::size_t rpc_message_bytes_max = 4 * 1024 * 1024;
  std::size_t held_bytes_max = 64 * 1024 * 1024;  // of large requests that are arriving, or not answered yet
  // Counts those, open calls and unread answers, together with what the doors hold; nullptr: there is no bound.
  std::shared_ptr<memory_budget> memory{};
  // nullptr: every caller is trusted, in clear text. Else all addresses but loopback require TLS.
  std::shared_ptr<const security::certificate_files> certificates{};
  bool is_plain_allowed = false;  // while a cluster is being secured: callers in clear text remain trusted
  origin_rules origins{};
  std::function<void(std::string_view door, int status)> answered{};  // for metrics
  std::function<void(const served_call&)> served{};                   // for `top`
  std::function<void(const failed_request&)> failed{};
  connection_times times{};
  // Returns why the cluster is closed, or "". Callers are then refused and lose their connections, so that they connect again
  // to wherever their address leads.
  std::function<std::string()> why_closed{};
  // Whether this node cannot serve while others may. Callers then lose their connections too, but requests by HTTP and gRPC
  // are still tried, since some of them ask for the node's state.
  std::function<bool()> is_stranded{};
  // Whether this node is about to stop; once true, it stays so. The ports of conversations then close, and their connections
  // are dismissed. Callers by HTTP and gRPC are served until the server drains.
  std::function<bool()> is_leaving{};
  std::function<void(int change)> count_conversations{};  // as their connections open and close
  std::string why_missing{};                              // is appended to the refusal of a path that no door takes
};

class server;

// The servers of one port. All of them must be drained before the first is destroyed.
struct server_group {
  explicit server_group(std::size_t threads) : servers(threads) {}

  std::vector<server*> servers;  // complete before the first one listens
  std::atomic<std::size_t> held_bytes{0};
  std::mutex mutex;  // guards the members below
  std::optional<connection::clock::time_point> eviction_noted;
  std::uint64_t evictions = 0;
};

// Belongs to the loop's thread. Must be destroyed before the loop.
class server final : private connection_keeper {
 public:
  server(event_loop& loop, event_log& events, server_options options, server_group& group, std::size_t index);
  server(const server&) = delete;
  server& operator=(const server&) = delete;
  ~server() override;

  // Requests are offered to the doors in the order of these calls.
  void add(std::unique_ptr<door> next) { doors_.push_back(std::move(next)); }
  // With `converse`, these sockets have its protocol instead of HTTP. Call it for all servers of the group, and for the first
  // one last.
  void listen(std::vector<messages::listener> listening, const conversation_maker& converse = {});

  // Takes no new connections, and closes others after their answers.
  void drain();
  bool is_busy() const;

 private:
  void handle(std::uint64_t number, std::uint32_t events);
  void on_connections(std::size_t port);
  void close_port(std::size_t port);
  void close_ports_if_leaving();
  server& choose_server();
  void adopt(int socket, std::size_t port);
  bool make_place();
  void note_eviction();
  void look_at_times();
  void flush_answered();
  std::string why_closed() const { return options_.why_closed ? options_.why_closed() : std::string(); }

  const connection_times& times() const override { return options_.times; }
  admission admit(const request& head, bool is_over_tls) override;
  void count(const door* by, int status) override;
  door* find_for_rpc(const request& head) override;
  bool has_place() const override;
  const std::shared_ptr<memory_budget>& memory() const override { return options_.memory; }
  void report(const served_call& call) override;
  std::size_t rpc_message_bytes_max() const override { return options_.rpc_message_bytes_max; }
  bool hold_body_bytes(std::ptrdiff_t bytes) override;
  bool has_memory_to_spare() const override;
  std::string_view date() override;
  void failed(const door& by, std::string_view reason) override;
  void want(const connection& who, std::uint32_t events) override;
  void post(std::function<void()> what) override;
  void flush_soon(std::uint64_t number) override;
  waiting_list& waiting() override { return waiting_; }
  void bury(std::uint64_t number) override;
  std::unique_ptr<security::web_channel> make_channel() override;
  bool is_outdated(const security::web_channel& tls) const override;
  bool is_draining() const override { return is_draining_; }
  bool is_stranded() const override { return options_.is_stranded && options_.is_stranded(); }
  bool is_leaving() const override { return options_.is_leaving && options_.is_leaving(); }
  void count_conversations(int change) override;

  event_loop& loop_;
  event_log& events_;
  const server_options options_;
  server_group& group_;
  const bool is_first_;
  const std::size_t places_;
  std::atomic<std::size_t> dealt_{0};  // its open connections, and those that are on their way to it
  std::size_t chosen_ = 0;             // the server that got the last connection
  messages::connection_taker taker_;
  std::vector<std::unique_ptr<door>> doors_;
  std::vector<messages::listener> listening_;  // a closed one has the socket -1
  std::vector<conversation_maker> protocols_;  // one for each of them; they outlive their conversations
  std::unordered_map<std::uint64_t, std::unique_ptr<connection>> connections_;
  waiting_list waiting_;
  std::vector<std::uint64_t> answered_;  // connections to flush
  std::uint64_t next_number_;
  std::shared_ptr<const security::web_context> web_context_;  // from the newest certificates used
  bool is_draining_ = false;
  bool was_closed_ = false;  // at the last look
  executor::timer look_;
  std::int64_t date_second_ = 0;
  std::string date_;
  connection::clock::time_point failure_noted_{};
  std::shared_ptr<bool> is_here_ = std::make_shared<bool>(true);  // expires with this, for posted tasks
};

}  // namespace kahuna::ports
