// Sessions: /v1/sessions. The name of a session identifies it (tickets.hpp); it has a part in each partition where something is
// attached to it.
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "client/internal/machine.hpp"
#include "messages/json/elements.hpp"
#include "ports/api/answers.hpp"
#include "ports/api/services.hpp"
#include "ports/api/tickets.hpp"

namespace kahuna::ports::api {

namespace {

constexpr std::size_t parts_max = 65'536;

json::value session_object(std::string_view status, const kv::session_reference& session) {
  json::value object;
  object["status"] = status;
  object["session"] = to_ticket(session);
  object["ttl_ms"] = session.ttl_ms;
  return object;
}

// Reads {"parts":["3-117669005913030658"]}; nullopt: the body is empty.
result<std::optional<std::vector<session_part>>> parts_in(std::string_view body) {
  const error wrong{errc::invalid_argument, "expected an empty body, or {\"parts\":[…]} with the parts from earlier answers"};
  if (body.empty()) return std::optional<std::vector<session_part>>();
  const auto read = json::read_elements(body);
  const auto* object = std::get_if<json::element_list>(&read);
  const auto* field = object != nullptr ? object->find("parts") : nullptr;
  if (field == nullptr) return wrong;
  const auto list = json::read_elements(field->raw);
  const auto* items = std::get_if<json::element_list>(&list);
  if (items == nullptr || items->is_object || items->items.size() > parts_max) return wrong;
  std::vector<session_part> parts;
  for (const auto& item : items->items) {
    auto part = part_in(item.text.value_or(""));
    if (!part) return part.error();
    parts.push_back(*part);
  }
  return std::optional(std::move(parts));
}

struct renewal {
  std::vector<session_part> living{};
  std::size_t missing = 0;
  std::size_t lost = 0;
  std::optional<error> failure{};
};

void finish_renewal(call& call, const kv::session_reference& session, const renewal& all, bool are_parts_known) {
  if (all.lost != 0 && (are_parts_known || all.living.empty()) && !all.failure)
    return call.fail(
        {errc::lost, "the session has ended or lost some of its keys and locks, or was not used yet; open a new one"});
  if (all.failure) return call.fail(*all.failure);
  auto object = session_object("open", session);
  auto parts = json::value::array();
  for (const auto& part : all.living) parts.push_back(to_ticket(part));
  object["parts"] = std::move(parts);
  call.answer(200, object);
}

std::optional<kv::session_reference> named_session(call& call) {
  const auto session = session_in(call.rest());
  if (session) return *session;
  call.wrong(session.error());
  return std::nullopt;
}

}  // namespace

void serve_new_session(const call_pointer& call) {
  const auto ttl = call->time("ttl", std::chrono::milliseconds(kv::session_ttl_ms_default));
  if (ttl.count() < kv::session_ttl_ms_min || ttl.count() > kv::session_ttl_ms_max)
    call->wrong({errc::invalid_argument, "ttl: expected 1s to 10m"});
  if (call->is_refused()) return;
  call->answer(200, session_object("open", {client::random_number(), static_cast<std::uint32_t>(ttl.count()), {}}));
}

void serve_renewal(const call_pointer& call) {
  const auto session = named_session(*call);
  auto parts = parts_in(call->asked().body);
  if (!parts) call->wrong(parts.error());
  if (call->is_refused()) return;
  const bool are_parts_known = parts->has_value() && !(*parts)->empty();
  std::vector<session_part> asked;
  if (are_parts_known)
    asked = std::move(**parts);
  else
    for (const auto partition : call->partitions()) asked.push_back({partition, {}});
  const auto all = std::make_shared<renewal>();
  all->missing = asked.size();
  for (const auto& part : asked)
    call->submit(kv::renew_request{part.partition, {session->number, session->ttl_ms, part.opened}},
                 [=, partition = part.partition](kv::operation_response response) {
                   const auto answer = client::answer_as<kv::renew_response>(std::move(response));
                   if (answer)
                     all->living.push_back({partition, answer->opened});
                   else if (answer.error().code == errc::lost)
                     ++all->lost;
                   else
                     all->failure = answer.error();
                   if (--all->missing == 0) finish_renewal(*call, *session, *all, are_parts_known);
                 });
}

void serve_session_end(const call_pointer& call) {
  const auto session = named_session(*call);
  if (call->is_refused()) return;
  const auto all = std::make_shared<renewal>();
  const auto partitions = call->partitions();
  all->missing = partitions.size();
  for (const auto partition : partitions)
    call->submit(kv::end_session_request{partition, *session}, [=](const kv::operation_response& response) {
      if (const auto* failure = std::get_if<error>(&response)) all->failure = *failure;
      if (--all->missing != 0) return;
      if (all->failure) return call->fail(*all->failure);
      json::value object;
      object["status"] = "ended";
      call->answer(200, object);
    });
}

void serve_sessions(const call_pointer& call) {
  if (call->is_refused()) return;
  using found = result<std::vector<client::listed_session>>;
  call->cluster().submit_sessions(call->text("prefix"), call->meter(), call->here<found>([call](found sessions) {
    if (!sessions) return call->fail(sessions.error());
    answer_outcome(call, {}, shell::sessions_answer{std::move(*sessions)});
  }));
}

}  // namespace kahuna::ports::api
