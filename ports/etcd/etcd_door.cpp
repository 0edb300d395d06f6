#include "ports/etcd/etcd_door.hpp"

#include <cstdint>
#include <utility>

#include "core/etcd/errors.hpp"
#include "messages/json/bytes.hpp"
#include "ports/etcd/grpc_call.hpp"
#include "ports/etcd/json_call.hpp"
#include "ports/etcd/service_messages.hpp"
#include "ports/etcd/services.hpp"

namespace kahuna::ports::etcd {

namespace {

constexpr std::string_view version_path = "/version";
// Of the body besides its values, which base64 makes longer by a third.
constexpr std::size_t body_bytes_besides_values = 1 << 20;

// Returns the part after the version; nullopt: the path is not one of etcd's API.
std::optional<std::string_view> path_in_api(std::string_view path) {
  for (const std::string_view version : {"/v3/", "/v3alpha/", "/v3beta/"})
    if (path.starts_with(version)) return path.substr(version.size() - 1);
  return std::nullopt;
}

// etcd's clients send their token without a scheme, and by gRPC also under another name.
request with_scheme(const request& asked) {
  request named;
  named.method = asked.method;
  named.asks_for = asked.asks_for;
  named.from = asked.from;
  for (const auto& [name, value] : asked.head) {
    const bool is_token = is_same_name(name, "token") || (is_same_name(name, "Authorization") && !value.contains(' '));
    is_token ? named.head.add("Authorization", "Bearer " + value) : named.head.add(name, value);
  }
  return named;
}

// For a caller without a token. etcd's clients repeat a request 100 times if they are told that their token is invalid.
// `distrust`: why its certificate does not count.
error why_no_token(const error& why, const std::string& distrust) {
  if (why.code != errc::unauthenticated) return why;
  return distrust.empty() ? kahuna::etcd::error_of(kahuna::etcd::failure::user_name_empty)
                          : error{errc::invalid_argument, distrust};
}

// Some programs ask for the members before they log in. Other calls keep etcd's exact text, upon which clients log in.
status status_of_stranger(const error& why, const method& what) {
  auto told = status_of(why);
  if (what.serve == serve_member_list && kahuna::etcd::failure_of(why) == kahuna::etcd::failure::user_name_empty)
    told.advice = "; log in first, or start the nodes with --anonymous-user NAME";
  return told;
}

// For a refused login. A password that was sent in clear text is not even compared.
error why_no_login(const error& why, bool is_private) {
  if (why.code != errc::unauthenticated) return why;
  return is_private ? kahuna::etcd::error_of(kahuna::etcd::failure::authentication_failed)
                    : error{errc::invalid_argument, why.message};
}

}  // namespace

bool etcd_door::takes(const request& head) const { return head.path() == version_path || path_in_api(head.path()).has_value(); }

std::size_t etcd_door::body_bytes_max(const request& head) const {
  if (head.path().ends_with("/auth/authenticate")) return common::login_bytes_max;
  return 4 * (front_->settings().value_bytes_max / 3 + 1) + body_bytes_besides_values;
}

void etcd_door::serve(std::shared_ptr<exchange> call) {
  const auto& asked = call->asked();
  if (asked.path() == version_path)
    return call->answer(200, {{"Content-Type", "application/json"}},
                        json::to_line({{"etcdserver", node_->version},
                                       {"etcdcluster", node_->version.substr(0, node_->version.rfind('.')) + ".0"}}));
  const auto path = path_in_api(asked.path()).value_or("");
  const auto* what = find_json(path);
  call->record().route = {.path = what != nullptr ? what->grpc_path : ""};
  if (what == nullptr) {
    if (const auto why = why_not_served(path)) {
      call->record().route = {.path = asked.path(), .is_callers_text = true};
      return refuse(*call, *why);
    }
    return call->answer(404, {{"Content-Type", "application/json"}}, to_json({grpc_code::not_found, "Not Found"}));
  }
  if (asked.method != "POST")
    return call->answer(405, {{"Content-Type", "application/json"}, {"Allow", "POST"}},
                        to_json({grpc_code::unimplemented, "Method Not Allowed"}));
  serve_json(call, *what);
}

void etcd_door::serve_json(const std::shared_ptr<exchange>& call, const method& what) {
  if (what.serve == nullptr) {
    const auto messages = messages_in(what, call->take_body());
    if (!messages) return refuse(*call, status_of(messages.error()));
    return authenticate(call->asked(), messages->front(), [call, &what](const result<std::string>& answer) {
      if (!answer) return refuse(*call, status_of(answer.error()));
      call->answer(200, {{"Content-Type", "application/json"}, {"Cache-Control", "no-store"}}, what.json_of(*answer));
    });
  }
  identify(call->asked(), what, call->record(), [this, call, &what](const result<std::shared_ptr<common::principal>>& by) {
    if (!by) return refuse(*call, status_of_stranger(by.error(), what));
    const auto served = std::make_shared<json_call>(call, what, *by, front_->context(), node_);
    if (what.is_stream) end_at_logout(served, call->record());
    served->begin();
  });
}

bool etcd_door::takes_rpc(const request& head) const {
  return find_grpc(head.path()) != nullptr || why_not_served(head.path()).has_value();
}

void etcd_door::serve_rpc(std::shared_ptr<rpc_exchange> call) {
  const auto end = [call](const status& why) { call->end(static_cast<int>(why.code), why.message + why.advice); };
  const auto* what = find_grpc(call->asked().path());
  if (what == nullptr) return end(*why_not_served(call->asked().path()));
  call->record().route = {.path = what->grpc_path};
  if (what->serve == nullptr)
    return call->listen([this, call, end](const std::optional<std::string>& message) {
      if (!message) return;
      call->listen({});
      authenticate(call->asked(), *message, [call, end](const result<std::string>& answer) {
        if (!answer) return end(status_of(answer.error()));
        call->answer(*answer);
      });
    });
  identify(call->asked(), *what, call->record(), [this, call, end, what](const result<std::shared_ptr<common::principal>>& by) {
    if (!by) return end(status_of_stranger(by.error(), *what));
    const auto served = std::make_shared<grpc_call>(call, *by, front_->context(), node_);
    if (what->is_stream) end_at_logout(served, call->record());
    served->begin(*what);
  });
}

void etcd_door::end_at_logout(const call_pointer& stream, call_record& record) {
  if (stream->asked().from.is_trusted) return;
  front_->end_at_logout(with_scheme(stream->asked()), record, [weak = std::weak_ptr(stream)] {
    if (const auto open = weak.lock(); open && !open->is_over())
      open->stop(status_of(error{errc::unauthenticated, "the token was logged out; log in again"}));
  });
}

void etcd_door::identify(const request& asked, const method& what, call_record& record, common::logins::found then) {
  if (asked.from.is_trusted) return front_->identify(asked, record, std::move(then));
  const auto named = with_scheme(asked);
  const bool has_token = named.head.find("Authorization").has_value();
  // Wrong credentials are refused, so that their owner learns of the mistake.
  const bool shows_nothing = !has_token && !asked.from.certificate && asked.from.distrust.empty();
  if (shows_nothing && !what.needs_login && !node_->anonymous_user.empty())
    return identify_anonymous(asked.from, record, std::move(then));
  front_->identify(named, record,
                   [&record, has_token, distrust = asked.from.distrust,
                    then = std::move(then)](result<std::shared_ptr<common::principal>> by) {
                     const bool is_unknown = !by && !has_token && record.user.empty();
                     then(is_unknown ? why_no_token(by.error(), distrust) : std::move(by));
                   });
}

// To the gateways, the caller has a certificate that no revocation reaches. Its serial number
// marks the caller's lines in the audit log.
void etcd_door::identify_anonymous(const caller& from, call_record& record, common::logins::found then) {
  const kahuna::messages::act_for who{node_->anonymous_user, kahuna::messages::shown_by::certificate, UINT64_MAX, "anonymous",
                                      from.address};
  // Not `unauthenticated`, upon which clients would try to renew a token.
  if (const auto why = front_->settings().users().is_compared ? node_->judge(who, {}, "anonymous") : std::nullopt)
    return then(error{errc::invalid_argument, "--anonymous-user: " + why->message});
  front_->act_for(who, record, std::move(then));
}

void etcd_door::authenticate(const request& asked, const std::string& message, std::function<void(result<std::string>)> then) {
  // An open cluster has no users.
  if (asked.from.is_trusted) return then(kahuna::etcd::error_of(kahuna::etcd::failure::authentication_not_enabled));
  if (message.size() > common::login_bytes_max) return then(kahuna::etcd::error_of(kahuna::etcd::failure::request_too_large));
  auto said = protobuf::decode<authenticate_request>(message);
  if (!said) return then(kahuna::etcd::error_of(kahuna::etcd::failure::malformed));
  json::value login{{"user", said->name.value}, {"password", said->password.value}};
  front_->log_in(with_scheme(asked), json::to_line(login),
                 [this, is_private = asked.from.is_private,
                  then = std::move(then)](const result<std::pair<std::string, common::login_token>>& made) {
                   if (!made) return then(why_no_login(made.error(), is_private));
                   authenticate_response answer{response_header{node_->cluster, node_->member, 0, 0}, {made->first}};
                   then(protobuf::encode(answer));
                 });
}

}  // namespace kahuna::ports::etcd
