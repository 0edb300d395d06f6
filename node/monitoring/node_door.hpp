// Serves operators, metrics scrapers and load balancers: /health, /ready, /metrics and /v1/cluster. Read-only.
//
// Connections close after the answer: scripts read until the end.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "actors/interfaces.hpp"
#include "actors/shared_access_record.hpp"
#include "core/base/audit.hpp"
#include "node/monitoring/disk_latency_monitor.hpp"
#include "ports/door.hpp"
#include "ports/executor.hpp"

namespace kahuna::node {

// Waits for the node's state; nullopt: it did not answer in time.
using status_source = std::function<std::optional<actors::node_status>()>;

// The answer to /v1/cluster (docs/reference/json.md).
std::string cluster_json(node_id self, const actors::node_status& status);

// Called by several threads.
struct node_door_sources {
  node_id self{};
  status_source status;
  std::function<std::string()> metrics;
  std::function<pace_reading()> pace;                      // does not wait
  std::shared_ptr<actors::shared_access_record> access{};  // may be nullptr on an open node
  audit* audited = &silent_audit();                        // outlives the door and its workers
};

class node_door final : public ports::door {
 public:
  node_door(ports::executor& thread, node_door_sources sources);
  // For a further thread of the same port.
  node_door(ports::executor& thread, const node_door& first) : thread_(thread), answers_(first.answers_) {}

  std::string_view name() const override { return "node"; }
  bool serves_while_closed() const override { return true; }
  bool takes(const ports::request& head) const override;
  std::size_t body_bytes_max(const ports::request&) const override { return 4096; }
  bool is_for_any_site(const ports::request&) const override { return true; }
  void serve(std::shared_ptr<ports::exchange> asking) override;

 private:
  class answers;

  ports::executor& thread_;
  std::shared_ptr<answers> answers_;  // workers may use it longer than the door exists
};

}  // namespace kahuna::node
