// The gateway's settings: which node this is, and the limits of its connections.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "actors/node_clock.hpp"
#include "actors/node_metrics.hpp"
#include "actors/shared_access_record.hpp"
#include "actors/shared_acquaintances.hpp"
#include "actors/shared_load_meter.hpp"
#include "actors/shared_replica_states.hpp"
#include "core/base/audit.hpp"
#include "core/base/event_log.hpp"
#include "core/base/ids.hpp"
#include "core/base/time.hpp"
#include "core/routing/partition_map.hpp"
#include "messages/codec/shared_format_level.hpp"
#include "messages/connection/gateway_inbox.hpp"
#include "messages/node_report.hpp"
#include "messages/security/certificate_files.hpp"

namespace kahuna::actors {

struct gateway_settings {
  std::vector<int> listening;  // listening sockets, owned by the actor
  std::shared_ptr<messages::gateway_inbox> inbox = std::make_shared<messages::gateway_inbox>();
  std::vector<caf::actor> connection_threads;  // the gateway stops them
  node_id self;
  std::uint64_t incarnation = 0;
  std::shared_ptr<shared_acquaintances> acquaintances = std::make_shared<shared_acquaintances>();
  std::function<void()> claimed = [] {};  // stops the node, because another cluster claims it (acquaintances.hpp)
  routing::partition_map map;
  std::uint32_t value_bytes_max = 1 << 20;
  std::uint32_t election_timeout_ms = 0;
  std::uint64_t first_token = 1;                            // at random
  node_clock* clock = nullptr;                              // outlives the actor
  event_log* events = nullptr;                              // outlives the actor
  node_metrics* metrics = &silent_metrics();                // outlives the actor
  const shared_format_level* level = &newest_format_level;  // at which the cluster writes; outlives the actor

  std::shared_ptr<const security::certificate_files> certificates{};  // nullptr: all are let in, in clear text
  bool is_plain_allowed = false;                                      // also, while a cluster is being secured
  std::size_t judged_at_once_max = 16;                                // peers' certificates, in a tick
  // Users and rights as known at the start; newer ones come by access_changed. Used only with certificates.
  std::shared_ptr<shared_access_record> access = std::make_shared<shared_access_record>();
  audit* audited = &silent_audit();  // outlives the actor
  std::shared_ptr<const shared_replica_states> replica_states =
      std::make_shared<shared_replica_states>();   // of the replicas here
  std::shared_ptr<shared_load_meter> http_load{};  // nullptr: there is no http port
  // Must not block. Without it, the node sends no reports.
  std::function<messages::node_resources()> resources{};

  std::size_t connections_max = 4096;
  std::size_t handshakes_max = 1024;                 // connections that have not said an accepted hello
  std::size_t connection_requests_max = 16'384;      // under way, per connection
  std::size_t requests_max = 262'144;                // under way in all
  std::size_t waiting_requests_max = 131'072;        // for a change or a lock, in all; apart from the two above
  std::size_t request_bytes_max = 512 << 20;         // of the large requests under way, in all
  std::size_t connection_cluster_requests_max = 16;  // unanswered, per connection; more are dropped
  // Answers that peers have not read, per connection and in all. Above the limit, requests of such connections are refused
  // (overloaded); above twice the limit, the connection with the most unread bytes is closed. A large answer to a read that
  // would come near that is replaced by that refusal.
  std::size_t connection_unread_bytes_max = 64 << 20;
  std::size_t unread_bytes_max = 128 << 20;
  // Limits the memory for half received frames of all connections, in frames of the largest size.
  std::size_t unfinished_frames_max = 64;
  std::size_t descriptors_kept_free = 0;  // for files: connections may not take them
  duration handshake_timeout = std::chrono::seconds(5);
  duration frame_timeout = std::chrono::seconds(30);           // from a frame's first byte to its last
  duration silence_timeout = std::chrono::seconds(30);         // between any two bytes; both sides ping more often
  duration unread_timeout = std::chrono::seconds(30);          // while a client takes none of its large answers
  duration farewell_timeout = std::chrono::milliseconds(300);  // to read a stopping node's last answers
  std::uint32_t budget_ms_max = 60'000;
};

}  // namespace kahuna::actors
