// A node's listening sockets, and how connections share the process's open files.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "config/node_options.hpp"
#include "core/base/errc.hpp"
#include "core/base/event_log.hpp"
#include "messages/connection/listener.hpp"

namespace kahuna::node {

// The port of --listen, for clients and nodes.
struct node_port {
  std::vector<int> sockets;          // owned by the caller
  std::string bound;                 // the bound addresses of --listen
  bool is_for_this_machine = false;  // other machines cannot reach it
};

// Error: a message that tells the operator what to correct.
// Refuses a port that would serve other machines without a login, unless the options consent to that.
std::optional<error> why_exposed(const config::node_options& options);

result<node_port> open_node_port(const config::node_options& options);
// Errors as above. Requires that an http port is configured.
result<std::vector<messages::listener>> open_http_port(const config::node_options& options);
// Likewise. It refuses a port that other machines reach without TLS, unless the options say that this is intended.
result<std::vector<messages::listener>> open_redis_port(const config::node_options& options);

// Whether the http port serves data besides the cluster's state. An upgrade must not open a node's data to the network from
// which its metrics are scraped.
bool serves_data(const config::node_options& options, const std::vector<messages::listener>& http);

// Returns the URL at which clients reach the HTTP API: that of --http-advertise, else the host of --http, or, if that means all
// addresses of the machine, `own_host`, by which the cluster knows the node. "": only this machine reaches the port, while the
// cluster knows the node by an address of another network.
std::string http_url(const config::node_options& options, const std::string& own_host, bool is_for_this_machine);

// Logs a warning if other machines cannot reach a port that is meant for them.
void tell_unreached(const node_port& port, const config::node_options& options, event_log& events);

// Clients and other nodes get at most half of the open files, the http port an eighth, and another eighth is kept free. RocksDB
// uses the rest (persistence/rocksdb/rocksdb_store.cpp). An idle connection is not counted in the memory budget, so the
// budget limits their number; 0: there is none.
struct open_files_shares {
  std::size_t connections_max = 0;
  std::size_t http_max = 0;
  std::size_t kept_free = 0;
};
open_files_shares shares_of_open_files(std::size_t memory_bytes);

}  // namespace kahuna::node
