// The base of a call of any interface: its user's client of the cluster, and its share of the port's memory. Only on the
// server's thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/client.hpp"
#include "core/api/operation.hpp"
#include "core/base/memory_claim.hpp"
#include "messages/access_messages.hpp"
#include "ports/executor.hpp"
#include "ports/served_call.hpp"

namespace kahuna::ports::common {

// Longer messages and results are read and written by workers.
inline constexpr std::size_t bytes_handled_here = 64 << 10;

// A user, with the client that sends this user's requests to the cluster.
struct principal {
  std::string user{};  // "" on an open cluster
  client::client cluster;
  std::optional<messages::act_for> login{};  // nullopt: everything is allowed, or the client has logged in by itself
};

// Requests that last, such as watches and claims that wait. They must not delay the end of the server.
class lasting_requests {
 public:
  using ender = std::function<void()>;

  // `end` is called once if the server ends first. Nothing is called once the last owner has released `end`.
  void add(const std::shared_ptr<ender>& end);
  void end_all();

 private:
  std::vector<std::weak_ptr<ender>> all_;
  std::size_t looked_at_ = 0;  // their number when ended ones were last dropped
  bool has_ended_ = false;
};

// What the calls of a thread share. It may outlive the front.
struct call_context {
  executor& thread;
  std::shared_ptr<memory_budget> memory;  // nullptr: there is no bound
  std::shared_ptr<memory_budget> watch_memory;
  std::shared_ptr<std::atomic<std::size_t>> calls_with_items;  // of all threads; see original::backend
  // Counts an error that the server cannot see, because no status of HTTP or gRPC carries it.
  std::function<void(const failed_request&)> failed = [](const failed_request&) {};
  lasting_requests lasting{};
};

class cluster_call {
 public:
  cluster_call(std::shared_ptr<principal> by, std::shared_ptr<call_context> context)
      : by_(std::move(by)), context_(std::move(context)) {}
  virtual ~cluster_call() = default;
  cluster_call(const cluster_call&) = delete;
  cluster_call& operator=(const cluster_call&) = delete;

  call_context& context() const { return *context_; }
  executor& thread() const { return context_->thread; }
  const std::shared_ptr<memory_budget>& memory() const { return context_->memory; }
  // The same budget, for watches of which one call may have many.
  const std::shared_ptr<memory_budget>& watch_memory() const { return context_->watch_memory; }
  virtual client::client& cluster() { return by_->cluster; }
  const std::string& user() const { return by_->user; }

  // Counts the result that this call joins from several answers, until the call is destroyed.
  const std::shared_ptr<result_meter>& meter();
  // Whether that result is long enough for a worker.
  bool has_long_result() const { return meter_ != nullptr && meter_->bytes() > bytes_handled_here; }

  // `end` runs if the server ends first, and must answer the caller at once. It must not own this object.
  void when_ending(std::function<void()> end);

  // Makes a callback for the client, to be called once, that continues on the server's thread. `then` has to own this object.
  template <class Answer, class Then>
  std::function<void(Answer)> here(Then then) {
    return [context = context_, then = std::move(then)](Answer answer) mutable {
      context->thread.post([then = std::move(then), answer = std::move(answer)]() mutable { then(std::move(answer)); });
    };
  }

 protected:
  // The way of all interfaces' single operations. `then` runs after this has returned, on the server's thread, and has to own
  // this object. A client of that thread calls it directly, which here() cannot allow: other callbacks come under a lock.
  template <class Then>
  void submit_by(client::client& by, kv::operation&& op, const client::submit_options& how, Then then) {
    by.submit(std::move(op), how, [&thread = thread(), then = std::move(then)](kv::operation_response&& response) mutable {
      if (thread.try_run([&] { then(std::move(response)); })) return;
      thread.post([then = std::move(then), response = std::move(response)]() mutable { then(std::move(response)); });
    });
  }
  // The same with the client of this call's user. `done` gets `overloaded` if the port's memory has no room for a large
  // request, or for the large answer to a read.
  void send_to_cluster(kv::operation op, const client::submit_options& how, std::function<void(kv::operation_response)> done);
  bool has_room_for_answer(std::size_t bytes) const;

  // How often a result is in memory until it is sent, in all its forms.
  virtual std::size_t result_copies() const { return 4; }
  // The bytes of the answers to other calls that the caller has not read yet.
  virtual std::size_t unread_bytes() const { return 0; }

  std::shared_ptr<principal> by_;

 private:
  const std::shared_ptr<call_context> context_;
  std::shared_ptr<result_meter> meter_;
  std::shared_ptr<lasting_requests::ender> end_;
};

}  // namespace kahuna::ports::common
