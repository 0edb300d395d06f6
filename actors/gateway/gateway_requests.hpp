// The gateway's requests under way, with their requesters and deadlines.
//
// Each gets a token, by which its answer is matched. Every request is answered by its deadline, and then forgotten.
//
// Requests that wait for a change or a lock (kv::wait_ms_of) are counted separately: there may be many, and they cost little.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <unordered_map>
#include <utility>
#include <variant>
#include <vector>

#include "actors/interfaces.hpp"
#include "core/api/request_summary.hpp"
#include "core/base/activity.hpp"
#include "core/base/audit.hpp"
#include "core/base/clocks/deadline_wheel.hpp"
#include "core/base/ids.hpp"
#include "core/base/memory_claim.hpp"
#include "core/base/time.hpp"
#include "core/kv/txn/partition_request.hpp"
#include "messages/client_protocol.hpp"

namespace kahuna::actors {

// The requesters, each with its own way to get the answer.
struct client_connection {
  std::uint64_t number = 0;
  std::uint64_t sequence = 0;  // this and `attempt` are the client's own
  std::uint32_t attempt = 1;
};
struct peer_node {  // its gateway forwarded the request
  node_id node;
  std::uint64_t token = 0;  // that gateway's
};
struct local_manager {  // a transaction manager of this node, or a follower that asks for a read index
  partition_asker actor;
  std::uint64_t token = 0;  // the manager's
};
struct no_requester {};  // the gateway itself, which ignores the answer
using requester = std::variant<client_connection, peer_node, local_manager, no_requester>;

struct audited_write {
  kv::operation op;
  kv::request_summary summary;
  audit_event by;  // the client; its connection may end first
};

enum class counted : std::uint8_t { nothing, read, write };

struct gateway_request {
  requester from;
  kv::request_identity identity;  // of a client's request
  std::uint8_t operation = 0;     // its alternative of kv::operation
  bool is_write = false;
  kv::durability space = kv::durability::persistent;
  partition_id partition;
  node_id forwarded_to;  // no_node: it is with a partition of this node
  instant arrived_at;
  std::shared_ptr<const audited_write> audited{};  // a client's write, if writes are audited
  bool is_waiting = false;                         // for a change or a lock
  std::shared_ptr<const kv::operation> judged{};   // of a waiting client: judged again when its rights change
  bool is_read = false;                            // has no effect but its answer
  counted counts_as = counted::nothing;            // in answered_requests
  bool is_repeatable = false;                      // see kv::is_repeatable_read()
  std::size_t bytes = 0;                           // of its keys and values
  std::size_t operations = 1;                      // of a client's request
  kv::copied_subject subject{};                    // of a client's request
  operation_counts asked{};                        // of a client's request
  std::optional<access::right> right_on_answer{};  // of a client's request; see right_on_answered_keys()
};

class gateway_requests {
 public:
  // Random for each process: an answer to a request from before a restart must not match a new one.
  gateway_requests(std::uint64_t first_token, instant now) : next_token_(first_token), deadlines_(now) {}

  std::size_t waiting() const { return waiting_; }
  std::size_t working() const { return requests_.size() - waiting_; }
  std::size_t large_bytes() const { return large_bytes_; }

  // Valid until the next one is added.
  std::pair<std::uint64_t, gateway_request*> add(gateway_request&& request, instant deadline) {
    const auto token = next_token_++;
    deadlines_.add(token, deadline);
    if (request.is_waiting) ++waiting_;
    if (request.bytes > small_bytes_max) large_bytes_ += request.bytes;
    if (const auto* client = waiting_client(request)) waiting_of_clients_.emplace(client->number, token);
    return {token, &requests_.emplace(token, std::move(request)).first->second};
  }

  // nullptr: it has ended.
  const gateway_request* find(std::uint64_t token) const {
    const auto found = requests_.find(token);
    return found == requests_.end() ? nullptr : &found->second;
  }

  // Empty: the deadline has passed, or another answer came first.
  std::unordered_map<std::uint64_t, gateway_request>::node_type end(std::uint64_t token) {
    auto ended = requests_.extract(token);
    if (!ended) return ended;
    const auto& request = ended.mapped();
    if (request.is_waiting) --waiting_;
    if (request.bytes > small_bytes_max) large_bytes_ -= request.bytes;
    if (const auto* client = waiting_client(request)) waiting_of_clients_.erase({client->number, token});
    return ended;
  }

  // Returns tokens.
  std::vector<std::uint64_t> waiting_of(std::uint64_t connection) const {
    std::vector<std::uint64_t> found;
    for (auto at = waiting_of_clients_.lower_bound({connection, 0}); at != waiting_of_clients_.end() && at->first == connection;
         ++at)
      found.push_back(at->second);
    return found;
  }

  struct unanswered {
    std::uint64_t token = 0;
    bool is_write = false;
  };
  template <class IsWanted>
  std::vector<unanswered> those(IsWanted is_wanted) const {
    std::vector<unanswered> found;
    for (const auto& [token, request] : requests_)
      if (is_wanted(request)) found.push_back({token, request.is_write});
    return found;
  }

  void count_answered(const gateway_request& request, const kv::operation_response& response) {
    if (request.counts_as == counted::nothing) return;
    ++(request.counts_as == counted::write ? answered_.writes : answered_.reads);
    if (std::holds_alternative<error>(response)) ++answered_.errors;
  }
  // Counts since the start, of clients' requests.
  const messages::answered_requests& answered() const { return answered_; }

  // Calls `late(token, request)` for each request past its deadline; `late` may end it.
  template <class Late>
  void advance(instant now, Late late) {
    deadlines_.advance(now, [&](std::uint64_t token) {
      if (const auto* request = find(token)) late(token, *request);
    });
  }

 private:
  static const client_connection* waiting_client(const gateway_request& request) {
    return request.is_waiting ? std::get_if<client_connection>(&request.from) : nullptr;
  }

  std::unordered_map<std::uint64_t, gateway_request> requests_;  // by token
  std::size_t waiting_ = 0;
  std::size_t large_bytes_ = 0;                                           // of the large requests
  std::set<std::pair<std::uint64_t, std::uint64_t>> waiting_of_clients_;  // (connection, token)
  std::uint64_t next_token_;
  deadline_wheel deadlines_;
  messages::answered_requests answered_;
};

}  // namespace kahuna::actors
