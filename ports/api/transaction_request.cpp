#include "ports/api/transaction_request.hpp"

#include <limits>
#include <utility>

#include "core/api/request_digest.hpp"
#include "core/api/validation.hpp"
#include "messages/json/answers.hpp"
#include "ports/common/json_fields.hpp"

namespace kahuna::ports::api {

namespace {

constexpr std::size_t operations_max = 10'000;

template <class Request>
void read_conditions(common::json_fields& fields, Request& request) {
  if (auto value = fields.bytes("cmp")) request.if_value = shared_bytes(std::move(*value));
  request.if_revision = fields.number("cmprev");
}

kv::step_operation read_keyed(common::json_fields& fields, const std::string& op) {
  const auto space = fields.flag("ephemeral") ? kv::durability::ephemeral : kv::durability::persistent;
  const auto key = fields.bytes("key");
  if (!key) fields.wrong("key is missing");
  const auto name = key.value_or("");
  if (op == "get") {
    fields.allow({"op", "key", "key_base64", "ephemeral"});
    return kv::get_request{.key = name, .space = space};
  }
  if (op == "exists") {
    fields.allow({"op", "key", "key_base64", "ephemeral"});
    return kv::exists_request{.key = name, .space = space};
  }
  if (op == "set") {
    fields.allow(
        {"op", "key", "key_base64", "ephemeral", "value", "value_base64", "nx", "xx", "cmp", "cmp_base64", "cmprev", "ex"});
    kv::set_request set{.key = name, .space = space, .if_absent = fields.flag("nx"), .if_present = fields.flag("xx")};
    auto value = fields.bytes("value");
    if (!value) fields.wrong("value is missing");
    set.value = shared_bytes(std::move(value).value_or(""));
    set.expires = std::chrono::milliseconds(fields.time_ms("ex"));
    read_conditions(fields, set);
    return set;
  }
  if (op == "delete") {
    fields.allow({"op", "key", "key_base64", "ephemeral", "cmp", "cmp_base64", "cmprev"});
    kv::delete_request erase{.key = name, .space = space};
    read_conditions(fields, erase);
    return erase;
  }
  if (op == "extend") {
    fields.allow({"op", "key", "key_base64", "ephemeral", "ex", "cmp", "cmp_base64", "cmprev"});
    kv::extend_request extend{.key = name, .space = space, .expires = std::chrono::milliseconds(fields.time_ms("ex"))};
    if (!fields.has("ex")) fields.wrong("ex is missing; 0 means never");
    read_conditions(fields, extend);
    return extend;
  }
  fields.allow({"op", "key", "key_base64", "ephemeral", "value", "min", "max"});
  kv::add_request add{.key = name, .space = space};
  const auto amount = fields.number("value");
  if (!amount) fields.wrong("value is missing: the number to add");
  add.amount = amount.value_or(0);
  add.min = fields.number("min");
  add.max = fields.number("max");
  return add;
}

bucket_reading read_bucket(common::json_fields& fields) {
  fields.allow({"op", "bucket", "bucket_base64", "ephemeral", "after", "after_base64", "before", "before_base64", "reverse",
                "limit", "page"});
  auto bucket = fields.bytes("bucket");
  if (!bucket) fields.wrong("bucket is missing");
  if (bucket && bucket->ends_with('/')) bucket->pop_back();
  const auto limit = fields.number("limit");
  if (limit && (*limit < 1 || *limit > std::numeric_limits<std::uint32_t>::max()))
    fields.wrong("limit: expected 1 to 4294967295");
  return {{.bucket = std::move(bucket).value_or(""),
           .space = fields.flag("ephemeral") ? kv::durability::ephemeral : kv::durability::persistent,
           .after = fields.bytes("after").value_or(""),
           .limit = static_cast<std::uint32_t>(limit.value_or(0)),
           .before = fields.bytes("before").value_or(""),
           .is_reversed = fields.flag("reverse")},
          fields.flag("page")};
}

result<transaction_order::operation> read_operation(std::string_view text, std::size_t place) {
  common::json_fields fields(text, "operation " + std::to_string(place));
  const auto op = fields.text("op");
  transaction_order::operation read;
  if (op == "require") {
    fields.allow({"op", "lock", "lock_base64", "token"});
    const auto lock = fields.bytes("lock");
    kv::require_request require{kv::lock_key(lock.value_or("")), {}};
    const auto token = fields.number("token");
    if (!lock || !token) fields.wrong("require takes lock and token");
    require.token = timestamp{static_cast<std::uint64_t>(token.value_or(0))};
    read = std::move(require);
  } else if (op == "get" || op == "exists" || op == "set" || op == "delete" || op == "extend" || op == "add") {
    read = read_keyed(fields, op);
  } else if (op == "get by bucket") {
    read = read_bucket(fields);
  } else {
    fields.wrong("op: expected get, get by bucket, exists, set, delete, extend, add or require, found " +
                 (op.empty() ? "nothing" : op));
  }
  if (fields.failure()) return *fields.failure();
  return read;
}

}  // namespace

result<transaction_order> read_transaction_order(std::string_view body) {
  common::json_fields fields(body, "transaction");
  fields.allow({"operations", "commit", "rollback", "transaction", "timeout", "locking"});
  transaction_order order;
  order.is_commit = !fields.has("commit") || fields.flag("commit");
  order.is_rollback = fields.flag("rollback");
  if (fields.has("transaction")) {
    if (fields.has("timeout") || fields.has("locking"))
      fields.wrong("timeout and locking: only the first request of a transaction may set them");
    auto open = transaction_in(fields.text("transaction"));
    if (!open) return open.error();
    order.goes_on = *open;
  }
  if (fields.has("timeout")) order.timeout = std::chrono::milliseconds(fields.time_ms("timeout"));
  if (order.timeout.count() < 1 || order.timeout.count() > kv::transaction_timeout_ms_max)
    fields.wrong("timeout: expected 1ms to 10m");
  const auto locking = fields.text("locking");
  if (locking == "optimistic")
    order.locking = kv::locking_mode::optimistic;
  else if (!locking.empty() && locking != "pessimistic")
    fields.wrong("locking: expected optimistic or pessimistic, found " + locking);
  const auto operations = fields.items("operations");
  if (operations.size() > operations_max) fields.wrong("operations: 10,000 at most");
  if (operations.empty() && !order.goes_on && order.is_commit) fields.wrong("operations: expected at least one");
  if (fields.failure()) return *fields.failure();
  for (std::size_t i = 0; i < operations.size(); ++i) {
    auto operation = read_operation(operations[i], i);
    if (!operation) return operation.error();
    order.operations.push_back(std::move(*operation));
  }
  return order;
}

std::vector<kv::transaction_step> steps_of(const std::vector<transaction_order::operation>& operations) {
  std::vector<kv::transaction_step> steps;
  kv::several_step together;
  std::size_t bytes = 0;
  const auto flush = [&] {
    if (!together.operations.empty()) steps.emplace_back(std::exchange(together, {}));
    bytes = 0;
  };
  for (const auto& operation : operations) {
    if (const auto* require = std::get_if<kv::require_request>(&operation)) {
      flush();
      steps.emplace_back(*require);
      continue;
    }
    if (const auto* reading = std::get_if<bucket_reading>(&operation)) {
      flush();
      steps.emplace_back(reading->first_page);
      continue;
    }
    const auto& keyed = std::get<kv::step_operation>(operation);
    const auto more = kv::payload_bytes(std::vector<kv::step_operation>{keyed});
    if (together.operations.size() == kv::operations_max || (bytes != 0 && bytes + more > kv::step_bytes_above_values)) flush();
    together.operations.push_back(keyed);
    bytes += more;
  }
  flush();
  return steps;
}

std::optional<std::vector<kv::step_operation>> whole_step_of(const transaction_order& order) {
  if (order.goes_on || !order.is_commit || order.is_rollback || order.operations.size() > kv::operations_max)
    return std::nullopt;
  auto steps = steps_of(order.operations);
  auto* several = steps.size() == 1 ? std::get_if<kv::several_step>(&steps.front()) : nullptr;
  if (several == nullptr) return std::nullopt;
  return std::move(several->operations);
}

std::uint64_t digest_of(const transaction_order& order) {
  std::uint64_t digest = order.goes_on ? order.goes_on->heard : 0;
  for (auto& step : steps_of(order.operations))
    digest = (digest << 32) | kv::digest_of(kv::transaction_request{{}, 1, digest, std::move(step)});
  for (const auto& operation : order.operations)
    if (const auto* reading = std::get_if<bucket_reading>(&operation)) digest = 3 * digest + (reading->is_one_page ? 1 : 0);
  return digest;
}

json::value result_of(const bucket_reading& asked, const kv::list_response& list) {
  json::value object;
  json::put_bytes(object, "bucket", asked.first_page.bucket);
  const bool has_more = !list.continue_after.empty();
  json::put_list(object, list.items, has_more, json::item_values::shown);
  if (has_more) json::put_bytes(object, "continue_after", list.continue_after);
  return object;
}

bool is_refused(const kv::step_operation& asked, const kv::step_answer& answer) {
  const auto* deletion = std::get_if<kv::delete_request>(&asked);
  const bool must_exist =
      deletion != nullptr && (deletion->if_value || deletion->if_revision.value_or(kv::no_revision) != kv::no_revision);
  return std::visit(
      [&](const auto& given) {
        if constexpr (std::is_same_v<std::decay_t<decltype(given)>, kv::delete_response>)
          return !given.is_done() && (must_exist || given.revision != kv::no_revision);
        else if constexpr (requires { given.is_done(); })
          return !given.is_done();
        else
          return false;
      },
      answer);
}

}  // namespace kahuna::ports::api
