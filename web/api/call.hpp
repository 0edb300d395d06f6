// A request to the API until its answer: typed parameters, requests to the cluster, and the answer as JSON. Shared by its
// callbacks, only on the server's thread.
//
// Keeps the first wrong parameter: call is_refused() once all are read.
#pragma once

#include <chrono>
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
#include "web/common/cluster_call.hpp"
#include "web/common/protocol_forms.hpp"
#include "web/exchange.hpp"

namespace kahuna::web::api {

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

  // --- the cluster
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
  partition_id partition_of(const std::string& key);
  std::vector<partition_id> partitions();

  // --- answers
  void answer(int status, json::value body, fields head = {});
  void fail(const error& why);

 private:
  void send(kv::operation op, const client::submit_options& how, std::function<void(kv::operation_response)> done);

  std::shared_ptr<exchange> with_;
  const std::string rest_;
  std::chrono::milliseconds timeout_{0};
  std::optional<request_identity> identity_;
  std::optional<error> wrong_;
};

using call_pointer = std::shared_ptr<call>;

}  // namespace kahuna::web::api
