// A request to the API until its answer: typed parameters, requests to the cluster, and the answer as JSON. Shared by its
// callbacks, only on the server's thread.
//
// Keeps the first wrong parameter: call is_refused() once all are read.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/client.hpp"
#include "client/internal/answers.hpp"
#include "core/api/operation.hpp"
#include "messages/json/bytes.hpp"
#include "ports/common/cluster_call.hpp"
#include "ports/common/protocol_forms.hpp"
#include "ports/exchange.hpp"

namespace kahuna::ports::api {

using common::object_of;
using common::status_of;

// Whether a moment was given as a Unix time in seconds. As milliseconds it would be a day of 1970.
bool is_in_seconds(std::string_view moment);

// A program's identity for a request, so that a repetition is applied once (Kahuna-Request).
struct request_identity {
  std::uint64_t client = 0;
  std::uint64_t number = 0;
  std::uint64_t floor = 0;
  std::uint32_t tries = 1;
  std::chrono::milliseconds age{0};  // since the first try
  std::uint64_t since_ms = 0;        // Unix time by the caller's clock, the same in all tries; 0: not given

  friend bool operator==(const request_identity&, const request_identity&) = default;
};
// Error: invalid_argument.
result<request_identity> identity_in(std::string_view field);

struct moment {
  timestamp stamp{};    // 0: now
  bool is_now = false;  // given as "now"
};

class call final : public common::cluster_call, public std::enable_shared_from_this<call> {
 public:
  // `rest`: the part of the path after the route's fixed part.
  call(std::shared_ptr<exchange> with, std::string rest, std::shared_ptr<common::principal> by,
       std::shared_ptr<common::call_context> context);

  const request& asked() const { return with_->asked(); }
  exchange& with() { return *with_; }
  const std::string& rest() const { return rest_; }
  // Whether Accept names this media type.
  bool accepts(std::string_view media_type) const;

  // --- parameters of the query
  bool has(std::string_view name) const;
  bool flag(std::string_view name) const;
  std::string text(std::string_view name) const;
  std::int64_t number(std::string_view name, std::int64_t min, std::int64_t otherwise);
  std::chrono::milliseconds time(std::string_view name, std::chrono::milliseconds otherwise = {});
  moment when(std::string_view name);
  kv::durability space();
  // From Kahuna-Request.
  const std::optional<request_identity>& identity() const { return identity_; }

  void wrong(error why);
  // Answers with the first wrong parameter, if there is one.
  bool is_refused();

  // Parses the body, by a worker if it is long. `then` gets what `read` has returned, and has to own this object; errors go to
  // the caller.
  template <class Parsed, class Then>
  void read_body(result<Parsed> (*read)(std::string_view), Then then) {
    const auto parse = [self = shared_from_this(), read] { return read(self->asked().body); };
    const auto take = [this, then = std::move(then)](result<Parsed> parsed) {
      parsed ? then(std::move(*parsed)) : fail(parsed.error());
    };
    const auto bytes = asked().body.size();
    if (bytes <= common::bytes_handled_here) return take(parse());
    // An operation of 30 bytes takes some hundred as a request, a step and a result.
    if (const auto why = meter()->reserve(std::min<std::size_t>(32 * bytes, bytes + (8 << 20)))) return fail(*why);
    thread().work(parse, take);
  }

  // --- the cluster
  // All its calls have the request's timeout, so no path has to pass that on.
  client::client& cluster() override { return cluster_; }
  std::chrono::milliseconds timeout() const { return timeout_; }
  // `then` gets the answer; errors go to the caller.
  template <class Request, class Then>
  void ask(Request request, Then then) {
    submit(std::move(request), [self = shared_from_this(), then = std::move(then)](kv::operation_response response) mutable {
      auto answer = client::answer_as<typename Request::response_type>(std::move(response));
      if (!answer) return self->fail(answer.error());
      then(std::move(*answer));
    });
  }
  // Uses the request's own identity if it is a write and has one.
  void submit(kv::operation op, std::function<void(kv::operation_response)> done);
  // Sends a request under this client and number, with the tries and the age of the caller's.
  void submit_as(client::request_origin origin, kv::operation op, std::function<void(kv::operation_response)> done);
  // These run a whole transaction, under the request's own identity if it has one. `done` has to own this object.
  void run_and_commit(std::vector<kv::step_operation> operations, const client::transaction_options& options,
                      std::function<void(result<kv::run_and_commit_response>)> done);
  void run_script(kv::script_step script, std::function<void(result<kv::script_response>)> done);
  partition_id partition_of(const std::string& key);
  std::vector<partition_id> partitions();

  // --- answers
  void answer(int status, json::value body, fields head = {});
  // The same for a body that may be long. If the meter has counted a long result, a worker calls `make`, which must be pure.
  void make_answer(int status, std::function<json::value()> make, fields head = {});
  void fail(const error& why);
  // Counts an error that ends a stream whose status was sent already.
  void note_late_failure(const error& why);

 private:
  client::submit_options options_of_write() const;
  std::optional<error> reserve_for_request(std::size_t bytes);
  void send(kv::operation op, const client::submit_options& how, std::function<void(kv::operation_response)> done);

  std::shared_ptr<exchange> with_;
  const std::string rest_;
  std::optional<request_identity> identity_;
  std::optional<error> wrong_;
  const std::chrono::milliseconds timeout_;  // after wrong_, which reading it may set
  client::client cluster_;
};

using call_pointer = std::shared_ptr<call>;

}  // namespace kahuna::ports::api
