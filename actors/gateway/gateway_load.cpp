#include "actors/gateway/gateway_load.hpp"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "actors/gateway/counted_operations.hpp"
#include "actors/gateway/gateway_parts.hpp"
#include "core/redis/folders.hpp"
#include "core/redis/storage.hpp"

namespace kahuna::actors {

namespace {

constexpr std::chrono::milliseconds refusal_delay{200};
constexpr std::size_t delayed_refusals_max = 32'768;

bool is_overloaded(const kv::operation_response& response) {
  const auto* failure = std::get_if<error>(&response);
  return failure != nullptr && failure->code == errc::overloaded;
}

// A port counts the errors that its callers get, since it refuses some requests itself and repeats others.
operation_counts without_errors(operation_counts counts) {
  counts.errors = 0;
  return counts;
}

// The Redis port answers such a GET with an error.
bool is_hash_read_as_string(const kv::operation_response& response) {
  const auto* got = std::get_if<kv::get_response>(&response);
  return got != nullptr && redis::is_hash(got->value);
}

// Most keys of the Redis port are in no bucket, so they count under their folders.
std::string_view row_of(const kv::copied_subject& subject) {
  return subject.bucket().empty() ? redis::top_folder_of(subject.name()) : subject.bucket();
}

std::string_view qualifier_of(kv::durability space) {
  if (space == kv::durability::etcd) return "etcd";
  return space == kv::durability::ephemeral ? "ephemeral" : "";
}

const char* interface_of(const gateway_connection& connection) {
  if (connection.is_relay) return "http";
  return connection.hello.zone == messages::backup_mark ? "backup" : "native";
}

std::uint64_t microseconds_of(duration time) { return static_cast<std::uint64_t>(std::max(time, duration{}).count()); }

std::vector<kv::request_phase> phases_of(const gateway_state& state, const gateway_request& request, instant evaluated_at,
                                         instant now) {
  const auto whole = microseconds_of(now - request.arrived_at);
  if (const auto* leader = routing::find_member(state.settings.map, request.forwarded_to))
    return {{"forwarded to " + leader->name, whole}};
  if (evaluated_at == instant{}) {
    const bool is_step = kv::operation_rows[request.operation].name == kv::transaction_request::row.name;
    return {{is_step ? "transaction" : "queue", whole}};
  }
  const auto queued = std::min(microseconds_of(evaluated_at - request.arrived_at), whole);
  return {{"queue", queued}, {request.is_write ? "commit" : "read", whole - queued}};
}

}  // namespace

bool refuse_beyond_limits(gateway_pointer self, gateway_connection& connection, const client_rights& client,
                          const messages::client_request& request, const kv::request_summary& summary) {
  const auto& limits = client.limits();
  if (limits.is_none()) return false;
  auto& load = *self->state.load;
  const auto now = now_of(*self);
  auto why =
      access::is_exempt_from_limits(request.op, summary) ? std::nullopt : load.limiter.refusal(connection.user, limits, now);
  if (!why) {
    load.limiter.charge(connection.user, limits, summary.operations, kv::payload_bytes(request.op), now);
    return false;
  }
  note_refused(self, connection, request, summary, *why);
  // A refusal that comes after the attempt's deadline would leave the outcome unknown.
  if (load.refusals.size() < delayed_refusals_max && std::chrono::milliseconds(request.budget_ms) >= 3 * refusal_delay)
    load.refusals.push_back({connection.number, request.sequence, request.attempt, std::move(*why), now + refusal_delay});
  else
    answer_client(self, connection.number, request.sequence, request.attempt, std::move(*why));
  return true;
}

void note_refused(gateway_pointer self, gateway_connection& connection, const messages::client_request& request,
                  const kv::request_summary& summary, const error& why) {
  const auto operations = summary.operations;
  const access::load_count one{operations, kv::payload_bytes(request.op), why.code == errc::overloaded ? operations : 0};
  connection.load += one;
  const auto space = kv::space_of(request.op);
  self->state.settings.metrics->operation_answered(request.op.index(), space, why, duration{});
  const auto failed = operations_failed(operations_asked(request.op, summary), why.code, request.attempt);
  self->state.load->activity.count(connection.is_relay ? without_errors(failed) : failed, std::nullopt);
  if (!summary.subject.name().empty())
    self->state.load->meter.count(access::load_kind::bucket, row_of(summary.subject), qualifier_of(space), one, now_of(*self));
}

void note_answered(gateway_state& state, gateway_connection* connection, const gateway_request& request,
                   const kv::operation_response& response, std::size_t answer_bytes, instant evaluated_at, instant now) {
  auto& load = *state.load;
  const access::load_count one{request.operations, request.bytes + answer_bytes,
                               is_overloaded(response) ? request.operations : 0};
  if (!request.subject.name().empty())
    load.meter.count(access::load_kind::bucket, row_of(request.subject), qualifier_of(request.space), one, now);
  auto done = operations_answered(request.asked, response, request.identity.attempt);
  if (connection != nullptr && connection->is_relay)
    done = is_hash_read_as_string(response) ? operation_counts{} : without_errors(done);
  const bool is_timed = !request.is_waiting && done.reads + done.writes != 0;
  load.activity.count(done, is_timed ? std::optional<duration>(now - request.arrived_at) : std::nullopt);
  if (connection == nullptr) return;
  connection->load += one;
  if (const auto* client = answer_bytes != 0 ? rights_of(state, *connection) : nullptr;
      client != nullptr && !client->limits().is_none())
    load.limiter.charge(connection->user, client->limits(), 0, answer_bytes, now);
  const auto took = now - request.arrived_at;
  if (request.is_waiting || !load.meter.is_slow(took, now)) return;
  // On an open cluster all requests of an http port share one connection, whose address is the node's.
  const bool is_address_known = !connection->is_relay || !connection->acts_from.empty();
  load.meter.note_slow({std::string(kv::operation_rows[request.operation].name), std::string(request.subject.name()),
                        connection->user, is_address_known ? connection->address : std::string(), interface_of(*connection),
                        microseconds_of(took), phases_of(state, request, evaluated_at, now)},
                       now);
}

void count_load(gateway_state& state, const gateway_connection& connection, instant now) {
  if (connection.load.requests == 0) return;
  auto& meter = state.load->meter;
  if (!connection.user.empty()) meter.count(access::load_kind::user, connection.user, "", connection.load, now);
  if (connection.is_relay) return;
  meter.count(access::load_kind::address, connection.address, interface_of(connection), connection.load, now);
}

void tick_load(gateway_pointer self) {
  auto& state = self->state;
  const auto now = now_of(*self);
  for (const auto& [number, connection] : state.connections->all()) {
    count_load(state, *connection, now);
    connection->load = {};
  }
  auto& refusals = state.load->refusals;
  for (; !refusals.empty() && (refusals.front().due <= now || state.is_stopping); refusals.pop_front())
    answer_client(self, refusals.front().connection, refusals.front().sequence, refusals.front().attempt,
                  std::move(refusals.front().why));
  state.load->limiter.forget_idle(now);
}

kv::load_report report_load(gateway_pointer self) {
  tick_load(self);
  const auto& state = self->state;
  std::vector reports{state.load->meter.report(now_of(*self))};
  if (state.settings.http_load != nullptr)
    reports.push_back(
        state.settings.http_load->with([](const access::load_meter& meter, instant now) { return meter.report(now); }));
  return kv::join_reports(reports, access::load_meter::rows_max);
}

}  // namespace kahuna::actors
