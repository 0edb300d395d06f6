#include "ports/original/original_door.hpp"

#include <algorithm>
#include <type_traits>
#include <utility>

#include "messages/json/bytes.hpp"
#include "ports/common/protocol_forms.hpp"
#include "ports/original/item_stream.hpp"
#include "ports/original/outcomes.hpp"
#include "ports/original/services.hpp"

namespace kahuna::ports::original {

namespace {

using std::chrono::milliseconds;

// Its clients wait for 30 s, and repeat five times.
constexpr milliseconds usual_timeout{10'000}, longest_timeout{60'000};
// Of the body besides its two values, which base64 makes longer by a third.
constexpr std::size_t body_bytes_besides_values = 1 << 20;

constexpr std::string_view range_stream_path = "/KeyValuer/GetByRangeStream";

// A login that has failed for another reason may succeed later.
void refuse_login(rpc_exchange& call, const error& why) {
  const bool is_final = why.code == errc::unauthenticated || why.code == errc::permission_denied;
  call.end(grpc_code_of(is_final ? why : error{errc::unavailable, {}}), why.message);
}

void answer_rpc(rpc_exchange& call, result<std::string> answer) {
  answer ? call.answer(std::move(*answer)) : call.end(grpc_code_of(answer.error()), answer.error().message);
}

// The C# client sends this token with every request, even with a user and password.
bool is_placeholder(const field& one) { return is_same_name(one.name, "Authorization") && one.value == "Bearer xxx"; }

request without_placeholder(const request& asked) {
  request named{asked.method, asked.asks_for, {}, {}, asked.from};
  for (const auto& one : asked.head)
    if (!is_placeholder(one)) named.head.add(one.name, one.value);
  return named;
}

void answer_json(exchange& call, int status, std::string body, fields head = {}) {
  head.add("Content-Type", "application/json");
  call.answer(status, std::move(head), std::move(body));
}

// The original has no outcome for a failed login.
void refuse_login(exchange& call, const error& why) {
  fields head;
  if (why.code == errc::unauthenticated) head.add("WWW-Authenticate", "Basic realm=\"kahuna\"");
  common::add_retry_after(head, common::pause_for(why));
  answer_json(call, common::status_of(why.code), json::to_line(common::object_of(why)) + '\n', std::move(head));
}

milliseconds timeout_of(const request& asked) {
  const auto said = asked.head.find("grpc-timeout");
  return std::clamp(said ? common::timeout_in(*said).value_or(usual_timeout) : usual_timeout, milliseconds(1), longest_timeout);
}

// Returns what makes a backend for each call of this exchange, with a timeout.
template <class Exchange>
auto backends_for(const std::shared_ptr<Exchange>& call, std::shared_ptr<common::call_context> context,
                  shared_transactions transactions) {
  const auto caller = std::make_shared<cluster_backend::caller_state>();
  if constexpr (std::is_same_v<Exchange, rpc_exchange>) caller->rpc = call;
  call->when_left([caller] { caller->has_left = true; });
  return [caller, context = std::move(context), transactions = std::move(transactions)](
             const std::shared_ptr<common::principal>& by, milliseconds timeout) -> backend_pointer {
    return std::make_shared<cluster_backend>(by, context, transactions, timeout, caller);
  };
}

}  // namespace

original_door::original_door(std::shared_ptr<common::front> front)
    : front_(std::move(front)),
      transactions_(front_->context()->thread,
                    std::make_shared<open_transactions>(front_->context()->thread, front_->context()->memory)),
      end_transactions_(std::make_shared<common::lasting_requests::ender>([all = transactions_] {
        all.run(all.owner(), [](open_transactions& open, const step_done&) { open.close(); }, {});
      })) {
  front_->context()->lasting.add(end_transactions_);
}

// With other methods, these paths below /v1/locks/ are locks of the HTTP API.
bool original_door::takes(const request& head) const { return head.method == "POST" && find_rest(head.path()) != nullptr; }

std::size_t original_door::body_bytes_max(const request&) const {
  return 2 * 4 * (front_->settings().value_bytes_max / 3 + 1) + body_bytes_besides_values;
}

void original_door::serve(std::shared_ptr<exchange> call) {
  call->record().route = {.path = find_rest(call->asked().path())->name()};
  const auto backend_for = backends_for(call, front_->context(), transactions_);
  identify(call->asked(), call->record(), [call, backend_for](const result<std::shared_ptr<common::principal>>& by) {
    if (!by) return refuse_login(*call, by.error());
    find_rest(call->asked().path())
        ->serve(backend_for(*by, usual_timeout), form::json, call->take_body(),
                [call](result<std::string> answer) { answer_json(*call, 200, std::move(*answer) + '\n'); });
  });
}

bool original_door::takes_rpc(const request& head) const {
  return find_grpc(head.path()) != nullptr || find_stream(head.path()) != nullptr || head.path() == range_stream_path;
}

void original_door::serve_rpc(std::shared_ptr<rpc_exchange> call) {
  const auto backend_for = backends_for(call, front_->context(), transactions_);
  const auto* items = find_stream(call->asked().path());
  const auto* single = find_grpc(call->asked().path());
  call->record().route = {.path = single != nullptr ? single->name() : items != nullptr ? items->grpc_path : range_stream_path};
  call->record().is_lasting = items != nullptr || call->asked().path() == range_stream_path;
  if (items != nullptr) call->begin();
  identify(call->asked(), call->record(), [call, backend_for, items](const result<std::shared_ptr<common::principal>>& by) {
    if (!by) return refuse_login(*call, by.error());
    const backend_maker make_backend = [by = *by, backend_for] { return backend_for(by, usual_timeout); };
    if (items != nullptr) return std::make_shared<item_stream>(call, *items, make_backend)->start();
    call->listen([call, make_backend, cluster = backend_for(*by, timeout_of(call->asked())),
                  is_served = std::make_shared<bool>(false)](std::optional<std::string> message) {
      if (std::exchange(*is_served, true)) return;
      if (!message) return answer_rpc(*call, error{errc::invalid_argument, "the call has no message"});
      if (call->asked().path() == range_stream_path) return serve_range_stream(call, *message, make_backend);
      find_grpc(call->asked().path())->serve(cluster, form::protobuf, std::move(*message), [call](result<std::string> answer) {
        answer_rpc(*call, std::move(answer));
      });
    });
  });
}

void original_door::identify(const request& asked, call_record& record, common::logins::found then) {
  if (asked.from.is_trusted) return front_->identify(asked, record, std::move(then));
  front_->identify(without_placeholder(asked), record, std::move(then));
}

}  // namespace kahuna::ports::original
