// Serves a group of paths. Each request goes to the first door that takes it.
//
// Doors share connections, limits, the rules for other sites and Host (origin_rules.hpp), and the metric
// kahuna_http_requests_total. Called only on the server's thread.
#pragma once

#include <cstddef>
#include <memory>
#include <string_view>

#include "ports/exchange.hpp"
#include "ports/request.hpp"
#include "ports/rpc_exchange.hpp"

namespace kahuna::ports {

class door {
 public:
  virtual ~door() = default;

  // The label in metrics, such as "api".
  virtual std::string_view name() const = 0;

  // These get the request without its body.
  virtual bool takes(const request& head) const = 0;
  // Longer bodies are answered with 413, unread.
  virtual std::size_t body_bytes_max(const request& head) const = 0;
  // Whether pages of any site may request it, under any name of this host: only if it reveals no data.
  virtual bool is_for_any_site(const request&) const { return false; }

  // Whether it goes on serving after the cluster has closed for a move.
  virtual bool serves_while_closed() const { return false; }

  // Whether its streams stay open on a stranded node, because they tell their readers to go elsewhere.
  virtual bool do_streams_fail_over() const { return false; }

  // Adds the header fields that all its answers have.
  virtual void add_common_fields(fields&) const {}

  // The door must identify the caller. Exceptions are answered with 500.
  virtual void serve(std::shared_ptr<exchange> asking) = 0;

  // Whether it takes this gRPC call (HTTP/2). Asked like takes().
  virtual bool takes_rpc(const request&) const { return false; }
  virtual void serve_rpc(std::shared_ptr<rpc_exchange>) {}

  // The server is about to end: answer waiting requests, and end open streams.
  virtual void drain() {}
};

}  // namespace kahuna::ports
