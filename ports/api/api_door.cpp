#include "ports/api/api_door.hpp"

#include <utility>

#include "client/access.hpp"
#include "core/api/validation.hpp"
#include "messages/security/secret_bytes.hpp"
#include "ports/api/routes.hpp"
#include "ports/api/services.hpp"

namespace kahuna::ports::api {

namespace {

constexpr std::string_view description_path = "/v1/openapi.json";
constexpr std::string_view login_path = "/v1/login";
constexpr std::string_view logout_path = "/v1/logout";
constexpr std::string_view cluster_field = "Kahuna-Cluster";
// An absent key, a false condition and a busy lock are no errors.
constexpr std::string_view outcome_statuses = "404 412 423";
// The longest body of a transaction, script or command, not counting its values, and of all requests without values.
constexpr std::size_t body_bytes_besides_values = 1 << 20;

void answer(exchange& call, int status, const json::value& object, fields head = {}) {
  head.add("Content-Type", "application/json");
  call.answer(status, std::move(head), json::to_line(object) + '\n');
}

void refuse(exchange& call, const error& why) {
  fields head;
  // Browsers get no Basic challenge, for which they would show their own dialog.
  if (why.code == errc::unauthenticated && !call.asked().head.find("Sec-Fetch-Site"))
    head.add("WWW-Authenticate", "Basic realm=\"kahuna\"");
  common::add_retry_after(head, common::pause_for(why));
  answer(call, status_of(why.code), object_of(why), std::move(head));
}

bool has_key(const request& asked, std::string_view key) {
  const auto shown = asked.head.find("Authorization");
  return shown && security::is_same(*shown, "Bearer " + std::string(key));
}

}  // namespace

bool api_door::takes(const request& head) const {
  const auto match = find_route(head.method, head.path());
  return match.found != nullptr || !match.methods.empty();
}

std::size_t api_door::body_bytes_max(const request& head) const {
  const auto match = find_route(head.method, head.path());
  // The body of a wrong method is read, so that the answer is 405 and not 413.
  if (match.found == nullptr) return settings_.value_bytes_max;
  if (match.found->body == body_kind::none) return 0;
  if (head.path() == login_path) return common::login_bytes_max;
  if (match.found->body == body_kind::value) return settings_.value_bytes_max;
  // The values of one step, in base64.
  return 4 * ((2 * std::size_t{settings_.value_bytes_max} + kv::step_bytes_above_values) / 3 + 1) + body_bytes_besides_values;
}

bool api_door::is_for_any_site(const request& head) const { return head.path() == description_path; }

void api_door::add_common_fields(fields& head) const {
  if (auto own = identity(); !own.empty()) head.add(std::string(cluster_field), std::move(own));
}

void api_door::serve(std::shared_ptr<exchange> call) {
  const auto& asked = call->asked();
  auto match = find_route(asked.method, asked.path());
  call->record().route =
      match.found != nullptr ? served_route{match.found->method, match.found->path, outcome_statuses} : served_route{};
  // The caller may know the identity from before the cluster's time of formation was appended.
  if (const auto meant = asked.head.find(cluster_field); meant && !identity().starts_with(*meant)) {
    const error why{errc::invalid_argument,
                    "this node belongs to another cluster than Kahuna-Cluster names; use another address"};
    return answer(*call, 421, object_of(why));
  }
  if (match.found == nullptr) {
    const error why{errc::invalid_argument, "this path accepts " + match.methods};
    return answer(*call, 405, object_of(why), {{"Allow", match.methods}});
  }
  if (const auto wrong = check_parameters(*match.found, asked.asks_for)) return answer(*call, 400, object_of(*wrong));
  if (asked.path() == description_path) {
    static const auto description = json::to_line(describe_routes()) + '\n';
    return call->answer(200, {{"Content-Type", "application/json"}}, description);
  }
  if (settings_.alone) {
    if (has_key(asked, settings_.alone->key)) return serve_as(call, match, settings_.alone->who);
    return refuse(*call, {errc::unauthenticated, "this port serves a single user: open the complete address that was printed"});
  }
  if (asked.path() == login_path) return log_in(call);
  front_->identify(asked, call->record(),
                   [this, call, match = std::move(match)](result<std::shared_ptr<common::principal>> by) {
                     by ? serve_as(call, match, std::move(*by)) : refuse(*call, by.error());
                   });
}

void api_door::serve_as(const std::shared_ptr<exchange>& call, const route_match& match,
                        std::shared_ptr<common::principal> by) {
  if (match.found->path == logout_path) return log_out(call, by);
  if (match.found->serve == nullptr) return tell_places(*call);
  const auto name = call->asked().asks_for.find("name");
  if (name && !match.rest.empty())
    return refuse(*call, {errc::invalid_argument, "name: the path has a name already; give only one of them"});
  if (match.found->serve == serve_watch && by->login)
    front_->end_at_logout(call->asked(), call->record(), [weak = std::weak_ptr(call)] {
      if (const auto open = weak.lock()) open->cut_off();
    });
  match.found->serve(
      std::make_shared<api::call>(call, std::string(name.value_or(match.rest)), std::move(by), front_->context()));
}

void api_door::tell_places(exchange& call) const {
  auto items = json::value::array();
  if (settings_.places)
    for (const auto& place : settings_.places()) items.push_back({{"node", place.node}, {"url", place.url}});
  json::value object;
  object["status"] = "found";
  if (auto own = identity(); !own.empty()) object["cluster"] = std::move(own);
  object["count"] = items.size();
  object["items"] = std::move(items);
  answer(call, 200, object);
}

void api_door::log_in(const std::shared_ptr<exchange>& call) {
  if (call->asked().from.is_trusted)
    return refuse(*call, {errc::invalid_argument, "this cluster is open and has no logins: send requests without one"});
  front_->log_in(call->asked(), call->take_body(), [call](const result<std::pair<std::string, common::login_token>>& made) {
    if (!made) return refuse(*call, made.error());
    json::value object;
    object["token"] = made.value().first;
    object["until"] = made.value().second.until_ms;
    answer(*call, 200, object, {{"Cache-Control", "no-store"}});
  });
}

void api_door::log_out(const std::shared_ptr<exchange>& call, const std::shared_ptr<common::principal>& by) {
  const auto token = by->login ? front_->token_of(call->asked()).value_or(std::nullopt) : std::nullopt;
  if (!token)
    return refuse(*call, {errc::invalid_argument, "this request has no token to end; send one as Authorization: Bearer TOKEN"});
  auto tell = [call, by](const result<client::access_report>& ended) {
    if (!ended) return refuse(*call, ended.error());
    json::value object{{"status", "logged out"}};
    if (!ended->not_reached.empty()) object["not_reached"] = ended->not_reached;
    answer(*call, 200, object);
  };
  // The client must not be released on its own thread.
  by->cluster.submit_access(access::log_out{token->user, token->login},
                            [context = front_->context(), tell = std::move(tell)](result<client::access_report> ended) mutable {
                              context->thread.post([tell = std::move(tell), ended = std::move(ended)] { tell(ended); });
                            });
}

}  // namespace kahuna::ports::api
