// One key: GET, HEAD, PUT, PATCH and DELETE of /v1/keys/KEY.
#include <limits>
#include <utility>

#include "messages/json/answers.hpp"
#include "ports/api/conditions.hpp"
#include "ports/api/services.hpp"
#include "ports/api/tickets.hpp"

namespace kahuna::ports::api {

namespace {

void put_state(fields& head, std::int64_t revision, timestamp modified, std::uint64_t expires_at_ms) {
  head.add("ETag", entity_tag(revision));
  head.add("Kahuna-Modified", std::to_string(modified.value));
  if (expires_at_ms != 0) head.add("Kahuna-Expires", std::to_string(expires_at_ms));
}

// Adds what caches need besides: they must ask each time, and send the date back with the tag.
void put_validators(fields& head, timestamp modified) {
  head.add("Last-Modified", modification_date(modified));
  head.add("Cache-Control", "no-cache");
}

template <class Response>
bool is_known_to(call& call, const Response& found) {
  return has_version(call.asked().head, found.revision, found.modified, call.space() == kv::durability::ephemeral);
}

json::value object_about(std::string_view key) {
  json::value object;
  json::put_bytes(object, "key", key);
  return object;
}

json::value object_of_read(std::string_view key, const kv::get_response& answer) {
  auto object = object_about(key);
  json::put_answer(object, answer);
  if (answer.is_of_session) object["session"] = true;
  return object;
}

template <class Response>
void answer_write(call& call, const Response& answer, const std::string& part = {}) {
  auto object = object_about(call.rest());
  json::put_answer(object, answer);
  // Shows the caller a number of milliseconds that was meant as seconds.
  if (const auto lifetime = call.time("ex"); answer.is_done() && lifetime.count() != 0)
    object["remaining_ms"] = lifetime.count();
  if (!part.empty()) object["part"] = part;
  fields head;
  if (answer.is_done()) put_state(head, answer.revision, answer.modified, 0);
  const bool is_absent = !answer.is_done() && answer.status() == std::string_view("not found");
  call.answer(answer.is_done() ? 200 : is_absent ? 404 : 412, object, std::move(head));
}

// Copies the conditions of the request to a delete or extend, which accept no others.
template <class Request>
void put_conditions(call& call, Request& request) {
  const auto conditions = write_conditions_of(call.asked().head);
  if (!conditions) return call.wrong(conditions.error());
  if (conditions->if_absent) return call.wrong({errc::invalid_argument, "If-None-Match: only PUT accepts it"});
  request.if_revision = conditions->if_revision;
  if (call.has("cmp")) request.if_value = call.text("cmp");
}

void serve_extension(const call_pointer& call) {
  kv::extend_request extend{.key = call->rest(), .space = call->space()};
  extend.expires = call->time("ex");
  put_conditions(*call, extend);
  if (call->is_refused()) return;
  call->ask(std::move(extend), [call](const kv::extend_response& answer) { answer_write(*call, answer); });
}

void serve_addition(const call_pointer& call) {
  constexpr auto lowest = std::numeric_limits<std::int64_t>::min();
  kv::add_request add{.key = call->rest(), .space = call->space()};
  add.amount = call->number("add", lowest, 0);
  if (call->has("max")) add.max = call->number("max", lowest, 0);
  if (call->has("min")) add.min = call->number("min", lowest, 0);
  const auto& head = call->asked().head;
  if (head.find("If-Match") || head.find("If-None-Match") || call->has("cmp"))
    call->wrong({errc::invalid_argument, "add: the only conditions that it accepts are min and max"});
  if (call->is_refused()) return;
  call->ask(add, [call](const kv::add_response& answer) { answer_write(*call, answer); });
}

}  // namespace

void serve_get(const call_pointer& call) {
  kv::get_request get{.key = call->rest(), .space = call->space(), .as_of = call->when("as_of").stamp};
  if (call->has("at")) get.at_revision = call->number("at", 0, 0);
  if (call->is_refused()) return;
  call->ask(std::move(get), [call](const kv::get_response& answer) {
    if (!answer.is_found) return call->answer(404, object_of_read(call->rest(), answer));
    fields head;
    put_state(head, answer.revision, answer.modified, answer.expires_at_ms);
    put_validators(head, answer.modified);
    head.set_lines("Vary: Accept\r\n");
    if (is_known_to(*call, answer)) return call->with().answer(304, std::move(head), "");
    if (call->accepts("application/json")) {
      // A worker writes a value that is counted as long.
      if (answer.value.size() > common::bytes_handled_here)
        if (const auto why = call->meter()->add("", answer.value.view())) return call->fail(*why);
      return call->make_answer(200, [key = call->rest(), answer] { return object_of_read(key, answer); }, std::move(head));
    }
    // Keeps browsers from guessing the value's type, and from running it.
    head.set_lines(
        "Vary: Accept\r\n"
        "Content-Type: application/octet-stream\r\n"
        "X-Content-Type-Options: nosniff\r\n"
        "Cross-Origin-Resource-Policy: same-origin\r\n"
        "Content-Security-Policy: sandbox\r\n");
    call->with().answer(200, std::move(head), std::string(answer.value.view()));
  });
}

void serve_head(const call_pointer& call) {
  const kv::exists_request exists{call->rest(), call->space(), call->when("as_of").stamp};
  if (call->is_refused()) return;
  call->ask(exists, [call](const kv::exists_response& answer) {
    fields head;
    if (!answer.is_found) return call->with().answer(404, std::move(head), "");
    put_state(head, answer.revision, answer.modified, answer.expires_at_ms);
    put_validators(head, answer.modified);
    call->with().answer(is_known_to(*call, answer) ? 304 : 200, std::move(head), "");
  });
}

void serve_put(const call_pointer& call) {
  kv::set_request set{.key = call->rest(), .space = call->space()};
  const auto conditions = write_conditions_of(call->asked().head);
  if (!conditions) return call->fail(conditions.error());
  set.if_absent = conditions->if_absent;
  set.if_present = conditions->if_present;
  set.if_revision = conditions->if_revision;
  if (call->has("cmp")) set.if_value = call->text("cmp");
  set.expires = call->time("ex");
  std::optional<kv::session_reference> session;
  if (call->has("session")) {
    const auto named = session_in(call->text("session"));
    if (!named) return call->fail(named.error());
    session = *named;
  }
  if (call->is_refused()) return;
  auto body = call->with().take_body();
  body.shrink_to_fit();  // the partition may keep these very bytes, and counts only their length
  set.value = std::move(body);
  if (!session) return call->ask(std::move(set), [call](const kv::set_response& answer) { answer_write(*call, answer); });
  const auto partition = call->partition_of(set.key);
  kv::attach_request attach{std::move(set), *session};
  call->ask(std::move(attach), [call, partition](const kv::attach_response& answer) {
    answer_write(*call, answer, answer.is_set ? to_ticket(session_part{partition, answer.opened}) : "");
  });
}

void serve_patch(const call_pointer& call) {
  if (call->has("ex") == call->has("add"))
    return call->fail({errc::invalid_argument, "PATCH needs ex=TIME to extend the key, or add=NUMBER to add to it"});
  call->has("ex") ? serve_extension(call) : serve_addition(call);
}

void serve_delete(const call_pointer& call) {
  kv::delete_request erase{.key = call->rest(), .space = call->space()};
  put_conditions(*call, erase);
  if (call->is_refused()) return;
  call->ask(std::move(erase), [call](const kv::delete_response& answer) { answer_write(*call, answer); });
}

}  // namespace kahuna::ports::api
