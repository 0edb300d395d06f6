#include "ports/api/call.hpp"

#include <algorithm>
#include <limits>

#include "core/base/text/moment.hpp"
#include "core/base/text/units.hpp"
#include "messages/wall_clock.hpp"

namespace kahuna::ports::api {

namespace {

constexpr std::chrono::milliseconds usual_timeout{5'000}, longest_timeout{60'000};
constexpr std::chrono::milliseconds claim_age_max{60'000};
// A proxy may send even a first try twice. Partitions record the refusal of a second try, so that no late copy is applied after
// it.
constexpr std::uint32_t write_tries_min = 2;

// Returns the value of `key` in "key=value, key=value".
std::optional<std::string_view> part_of(std::string_view field, std::string_view key) {
  while (!field.empty()) {
    const auto comma = std::min(field.find(','), field.size());
    auto part = field.substr(0, comma);
    while (part.starts_with(' ')) part.remove_prefix(1);
    while (part.ends_with(' ')) part.remove_suffix(1);
    if (part.starts_with(key) && part.substr(key.size()).starts_with('=')) return part.substr(key.size() + 1);
    field.remove_prefix(std::min(comma + 1, field.size()));
  }
  return std::nullopt;
}

template <class Number>
std::optional<Number> number_of(std::string_view text, int base = 10) {
  if (text.starts_with('+')) text.remove_prefix(1);
  return parse_whole<Number>(text, base);
}

error invalid(std::string message) { return {errc::invalid_argument, std::move(message)}; }

std::string expected(std::string_view name, std::string_view what, std::string_view found) {
  return std::string(name) + ": expected " + std::string(what) + ", found " + (found.empty() ? "nothing" : std::string(found));
}

}  // namespace

bool is_in_seconds(std::string_view moment) { return moment.size() == 10 && number_of<std::uint64_t>(moment); }

result<request_identity> identity_in(std::string_view field) {
  const auto wrong = [](std::string_view part) {
    return invalid("Kahuna-Request: " + std::string(part) +
                   " is missing or wrong; write client=16 hexadecimal digits, number=1 and, where they apply, floor=, age=, "
                   "try= and since=");
  };
  request_identity identity;
  const auto client = part_of(field, "client");
  const auto drawn = client && client->size() <= 16 ? number_of<std::uint64_t>(*client, 16) : std::nullopt;
  if (!drawn || *drawn == 0) return wrong("client");
  identity.client = *drawn;
  const auto number = number_of<std::uint64_t>(part_of(field, "number").value_or(""));
  if (!number || *number == 0) return wrong("number");
  identity.number = *number;
  const auto read = [&](std::string_view name, std::uint64_t max, auto take) {
    const auto text = part_of(field, name);
    if (!text) return true;
    const auto value = number_of<std::uint64_t>(*text);
    if (!value || *value > max) return false;
    take(*value);
    return true;
  };
  if (!read("floor", identity.number, [&](std::uint64_t floor) { identity.floor = floor; })) return wrong("floor");
  if (!read("age", std::numeric_limits<std::uint32_t>::max(),
            [&](std::uint64_t age_ms) { identity.age = std::chrono::milliseconds(age_ms); }))
    return wrong("age");
  if (!read("try", 1'000'000, [&](std::uint64_t tries) { identity.tries = std::max(1u, static_cast<std::uint32_t>(tries)); }))
    return wrong("try");
  if (!read("since", unix_ms(timestamp{~std::uint64_t{0}}), [&](std::uint64_t since_ms) { identity.since_ms = since_ms; }))
    return wrong("since");
  return identity;
}

call::call(std::shared_ptr<exchange> with, std::string rest, std::shared_ptr<common::principal> by,
           std::shared_ptr<common::call_context> context)
    : cluster_call(std::move(by), std::move(context)),
      with_(std::move(with)),
      rest_(std::move(rest)),
      timeout_(time("timeout", usual_timeout)),
      cluster_(by_->cluster.borrow(timeout_)) {
  if (timeout_.count() < 1 || timeout_ > longest_timeout) wrong(invalid("timeout: expected 1ms to 60s"));
  const auto said = asked().head.find("Kahuna-Request");
  if (!said) return;
  auto identity = identity_in(*said);
  if (identity)
    identity_ = *identity;
  else
    wrong(identity.error());
}

bool call::accepts(std::string_view media_type) const {
  const auto wanted = asked().head.find("Accept");
  return wanted && wanted->find(media_type) != wanted->npos;
}

// --- parameters ---------------------------------------------------------------------------------------------------

bool call::has(std::string_view name) const { return asked().asks_for.find(name).has_value(); }

bool call::flag(std::string_view name) const {
  const auto text = asked().asks_for.find(name);
  return text && *text != "false" && *text != "0";
}

std::string call::text(std::string_view name) const { return std::string(asked().asks_for.find(name).value_or("")); }

std::int64_t call::number(std::string_view name, std::int64_t min, std::int64_t otherwise) {
  const auto text = asked().asks_for.find(name);
  if (!text) return otherwise;
  const auto number = number_of<std::int64_t>(*text);
  if (number && *number >= min) return *number;
  wrong(invalid(expected(name, number ? "a number of " + std::to_string(min) + " or more" : "a whole number", *text)));
  return otherwise;
}

std::chrono::milliseconds call::time(std::string_view name, std::chrono::milliseconds otherwise) {
  const auto text = asked().asks_for.find(name);
  if (!text) return otherwise;
  const auto time_ms = parse_duration_ms(*text);
  if (time_ms && *time_ms >= 0) return std::chrono::milliseconds(*time_ms);
  wrong(invalid(expected(name, "a time, such as 30s", *text) + advice_on_time(*text)));
  return otherwise;
}

moment call::when(std::string_view name) {
  const auto text = asked().asks_for.find(name);
  if (!text) return {};
  if (*text == "now") return {{}, true};
  if (is_in_seconds(*text))
    wrong(invalid(std::string(name) + ": this looks like a Unix time in seconds; give it in milliseconds"));
  if (const auto number = number_of<std::uint64_t>(*text); number && *number != 0) return {kv::moment_of(*number)};
  if (const auto date_ms = parse_date_ms(*text)) return {kv::moment_of(*date_ms)};
  const auto now_ms = unix_now_ms();
  if (const auto ago_ms = parse_duration_ms(*text); ago_ms && *ago_ms > 0 && static_cast<std::uint64_t>(*ago_ms) < now_ms)
    return {kv::moment_of(now_ms - static_cast<std::uint64_t>(*ago_ms))};
  wrong(invalid(expected(name, "a moment, such as now, 5m (ago), 2026-12-22T02:43:00Z or a timestamp", *text) +
                advice_on_time(*text)));
  return {};
}

kv::durability call::space() {
  const bool is_ephemeral = flag("ephemeral"), is_in_etcd = flag("etcd");
  if (is_ephemeral && is_in_etcd) wrong(invalid("ephemeral and etcd name two key spaces; leave one of them out"));
  if (is_in_etcd) return kv::durability::etcd;
  return is_ephemeral ? kv::durability::ephemeral : kv::durability::persistent;
}

void call::wrong(error why) {
  if (!wrong_) wrong_ = std::move(why);
}

bool call::is_refused() {
  if (wrong_) fail(*wrong_);
  return wrong_.has_value();
}

// --- the cluster --------------------------------------------------------------------------------------------------

void call::submit(kv::operation op, std::function<void(kv::operation_response)> done) {
  if (identity_ && (kv::is_write(op) || kv::is_claim(op)))
    return submit_as({identity_->client, identity_->number, identity_->floor}, std::move(op), std::move(done));
  send(std::move(op), {}, std::move(done));
}

void call::send(kv::operation op, const client::submit_options& how, std::function<void(kv::operation_response)> done) {
  send_to_cluster(std::move(op), how, [self = shared_from_this(), done = std::move(done)](kv::operation_response response) {
    done(std::move(response));
  });
}

void call::submit_as(client::request_origin origin, kv::operation op, std::function<void(kv::operation_response)> done) {
  if (identity_) {
    // The record of a refused claim opens a part of its session, which only the caller can renew: so it decides.
    origin.tries = std::max(identity_->tries, kv::is_write(op) ? write_tries_min : 1u);
    // Partitions refuse a request that is too old to be remembered. But a program may wait for a lock, or try to release it,
    // for any time; the lock's record shows what the earlier tries have done.
    origin.age = kv::is_claim(op) ? std::min(identity_->age, claim_age_max) : identity_->age;
  }
  send(std::move(op), {.origin = origin}, std::move(done));
}

client::submit_options call::options_of_write() const {
  if (!identity_) return {};
  const auto tries = std::max(identity_->tries, write_tries_min);
  return {.origin = client::request_origin{identity_->client, identity_->number, identity_->floor, tries, identity_->age,
                                           timestamp_at(identity_->since_ms)}};
}

// The client keeps a request for its retries, and has another copy in its connection.
std::optional<error> call::reserve_for_request(std::size_t bytes) {
  return bytes > small_bytes_max && meter()->reserve(2 * bytes) ? std::optional(no_memory_left()) : std::nullopt;
}

void call::run_and_commit(std::vector<kv::step_operation> operations, const client::transaction_options& options,
                          std::function<void(result<kv::run_and_commit_response>)> done) {
  if (auto why = reserve_for_request(kv::payload_bytes(operations))) return done(std::move(*why));
  cluster().submit_run_and_commit(std::move(operations), options, options_of_write(),
                                  here<result<kv::run_and_commit_response>>(std::move(done)));
}

void call::run_script(kv::script_step script, std::function<void(result<kv::script_response>)> done) {
  auto bytes = script.text.size();
  for (const auto& parameter : script.parameters) bytes += parameter.name.size() + parameter.value.size();
  if (auto why = reserve_for_request(bytes)) return done(std::move(*why));
  cluster().submit_script(std::move(script), options_of_write(), here<result<kv::script_response>>(std::move(done)));
}

partition_id call::partition_of(const std::string& key) { return routing::partition_of_key(cluster().slices(), key); }

std::vector<partition_id> call::partitions() {
  std::vector<partition_id> all;
  for (std::uint32_t number = 0; number < cluster().slices().partitions; ++number) all.push_back(partition_id{number});
  return all;
}

// --- answers ------------------------------------------------------------------------------------------------------

void call::answer(int status, json::value body, fields head) {
  make_answer(status, [body = std::move(body)]() mutable { return std::move(body); }, std::move(head));
}

void call::make_answer(int status, std::function<json::value()> make, fields head) {
  head.add("Content-Type", "application/json");
  if (!has_long_result()) return with_->answer(status, std::move(head), json::to_line(make()) + '\n');
  thread().work(
      [make = std::move(make)]() mutable {
        const auto body = std::exchange(make, nullptr)();
        return json::to_line(body) + '\n';
      },
      [self = shared_from_this(), status, head = std::move(head)](std::string text) {
        self->with_->answer(status, head, std::move(text));
      });
}

void call::note_late_failure(const error& why) {
  const auto route = with_->record().route.value_or(served_route{});
  context().failed({"api", route.method, route.path, std::to_string(status_of(why.code))});
}

void call::fail(const error& why) {
  fields head{{"Content-Type", "application/json"}};
  common::add_retry_after(head, common::pause_for(why));
  with_->answer(status_of(why.code), std::move(head), json::to_line(object_of(why)) + '\n');
}

}  // namespace kahuna::ports::api
