// A call of etcd's API until its answer, received as JSON or by gRPC. Shared by its callbacks, only on the server's thread.
//
// It ends once: by answer() or end_long_answer(), or by any number of send() and end(). Messages are encoded as protobuf.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/client.hpp"
#include "client/internal/answers.hpp"
#include "core/access/needs.hpp"
#include "core/api/etcd_operation.hpp"
#include "core/etcd/messages.hpp"
#include "ports/common/cluster_call.hpp"
#include "ports/etcd/status.hpp"
#include "ports/request.hpp"
#include "ports/served_call.hpp"

namespace kahuna::ports::etcd {

using kahuna::etcd::response_header;

struct known_member {
  std::uint64_t id = 0;
  std::string name{};
  std::string address{};  // HOST:PORT
  std::string url{};      // empty: none was heard
};

// The node that serves a call.
struct serving_node {
  // The numbers by which etcd's clients know the cluster and this node.
  std::uint64_t cluster = 0;
  std::uint64_t member = 0;
  std::string version{};                                        // of etcd; clients derive from it which features they may use
  std::string program{};                                        // Kahuna's own version
  std::function<kahuna::etcd::status_response()> own_status{};  // may block
  std::function<std::vector<known_member>()> members{};
  std::uint32_t partition = 0;   // that has etcd's keys
  std::string anonymous_user{};  // of callers that have not logged in; empty: they are refused
  // Returns why a login has ended or lacks a right, and records that in the audit log.
  std::function<std::optional<error>(const messages::act_for&, const access::needs&, std::string_view deed)> judge{};
};
using node_pointer = std::shared_ptr<const serving_node>;

class call : public common::cluster_call, public std::enable_shared_from_this<call> {
 public:
  call(std::shared_ptr<common::principal> by, std::shared_ptr<common::call_context> context, node_pointer node)
      : cluster_call(std::move(by), std::move(context)), node_(std::move(node)) {}

  // --- the caller
  virtual const request& asked() const = 0;
  // `taken` runs when the next message may be sent.
  virtual void send(std::string message, std::function<void()> taken = {}) = 0;
  virtual void end(const status& how = {}) = 0;
  // `left` runs once if the caller leaves before the call has ended. It is dropped when the call ends.
  void when_left(std::function<void()> left) {
    if (!is_over()) left_ = std::move(left);
  }
  // Ends the call before its caller does.
  void stop(const status& why) {
    const auto by = by_;
    const auto left = std::exchange(left_, nullptr);
    end(why);
    by_ = by;
    if (left) left();
    release();
  }
  // The call waits for as long as its caller likes, and ends with the server.
  void make_lasting(call_record& record);
  // Whether the call has ended or the caller has left, so that nothing more needs to be done.
  bool is_over() const { return is_over_; }
  // Passes the messages of a stream in order, then nullopt after the last one. An empty function: they may wait for the next
  // listen().
  virtual void listen(std::function<void(std::optional<std::string>)> take) = 0;
  // For a stream whose caller sends one request. `take` gets it, or an empty one if there is none.
  void listen_once(std::function<void(std::string)> take);
  // Whether a stream must end while the cluster has no leader.
  virtual bool requires_leader() const { return false; }
  virtual std::chrono::milliseconds timeout() const { return std::chrono::milliseconds(7'000); }

  // Answers a call that has a single answer.
  virtual void answer(std::string message) {
    send(std::move(message));
    end();
  }
  // The same for a message whose parts need not be joined.
  virtual void answer_in_parts(std::vector<shared_bytes> parts) = 0;
  // Sends a single answer of this many bytes that is too long to be held: its header, the items of its list a few at a time,
  // and then its other fields. A call that ends in between fails for its caller.
  virtual void begin_long_answer(std::string header, std::size_t bytes) = 0;
  virtual void send_items(std::string items, std::function<void()> taken) = 0;
  virtual void end_long_answer(std::string rest) = 0;
  void fail(const error& why) { end(status_of(why)); }

  // For what no gateway judges. Returns false, and ends the call, if its login has ended or lacks a right. `deed`: a fixed
  // phrase for the audit log.
  bool allows(std::string_view deed, const access::needs& wanted = {});
  // Ends a call whose answer is only a header.
  void answer_empty() { answer(protobuf::encode(kahuna::etcd::empty_response{own_header()})); }

  // Runs `then` later, even if the call is over by then.
  void after(std::chrono::milliseconds pause, std::function<void()> then) const;

  // --- the cluster
  // Asks nothing if the call is over.
  using answered = std::function<void(result<kv::etcd_response>)>;
  void submit(kv::operation op, answered done) { submit(std::move(op), timeout(), std::move(done)); }
  void submit(kv::operation op, std::chrono::milliseconds within, answered done);
  // Errors end the call.
  void ask(kv::operation op, std::function<void(kv::etcd_response)> then);
  // Answers the call with what the leader answers.
  void relay(kv::operation op);
  // Tells the leader that the request of this watch need not wait any longer. The end of the call does so for all.
  void end_wait(std::uint64_t watch);
  // The watch has no request under way, and asks no more.
  void forget_wait(std::uint64_t watch) { waits_.erase(watch); }

  const node_pointer& node() const { return node_; }
  // For work on other threads, which may outlast the call. nullptr: the call is over.
  const std::shared_ptr<common::principal>& caller() const { return by_; }
  // Counts one of several results of a stream.
  std::unique_ptr<result_meter> new_meter() const { return std::make_unique<result_meter>(memory(), result_copies()); }

  response_header header_of(const kv::etcd_response& told) const {
    return {node_->cluster, node_->member, told.revision, told.term.value};
  }
  // For answers in which no partition's leader takes part.
  response_header own_header() const { return {node_->cluster, node_->member, 0, 0}; }
  // Returns a message with only its header, which all answers have.
  std::string with_header(const kv::etcd_response& told) const;

 protected:
  // Releases the caller's client when the call is over. Pending requests to the cluster refer to this call, and would otherwise
  // keep that client for as long as a watch may wait.
  void release();

  std::function<void()> left_{};
  bool is_over_ = false;

 private:
  const node_pointer node_;
  std::map<std::uint64_t, kv::etcd_watch_request> waits_;  // by watch: the request that ends its wait
};

using call_pointer = std::shared_ptr<call>;

}  // namespace kahuna::ports::etcd
