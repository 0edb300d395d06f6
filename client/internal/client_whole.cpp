// Transactions in one request: lists of operations, scripts, and commands of Redis's protocol.
#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include "client/internal/client_implementation.hpp"
#include "core/api/script_names.hpp"

namespace kahuna::client {

namespace {

partition_id anchor_of_script(const kv::script_names& named, const routing::hash_slices& slices) {
  if (named.names.empty()) return {};
  const auto& first = named.names.front();
  const bool is_one = first.kind == kv::script_name_kind::key || first.kind == kv::script_name_kind::lock;
  return is_one ? routing::partition_of_key(slices, first.name) : routing::partition_of_bucket(slices, first.name);
}

kv::script_response result_of_scan(key_list found) {
  kv::script_response response;
  response.status = found.items.empty() ? kv::script_status::not_found : kv::script_status::found;
  response.result.push_back({.type = kv::script_type::array, .number = static_cast<std::int64_t>(found.items.size())});
  std::size_t bytes = kv::bytes_of(response.result.front());
  for (auto& item : found.items) {
    response.result.push_back({.type = kv::script_type::string,
                               .text = std::move(item.value),
                               .key = std::move(item.key),
                               .revision = item.revision,
                               .expires_at_ms = item.expires_at_ms,
                               .modified = item.modified});
    bytes += kv::bytes_of(response.result.back());
  }
  if (!found.has_more && bytes <= kv::script_result_bytes_max) return response;
  return {.outcome = kv::script_outcome::failed,
          .message = "the result of a script has at most " + std::to_string(kv::script_result_bytes_max) +
                     " bytes; scan a longer prefix, or list the keys without a script",
          .line = 1,
          .column = 1};
}

// Whether it is one value, or none, and each array is followed by as many elements as it says.
bool is_well_formed(const std::vector<kv::script_value>& values) {
  std::size_t missing = values.empty() ? 0 : 1;
  for (const auto& value : values) {
    const auto elements = value.type == kv::script_type::array ? static_cast<std::size_t>(value.number) : 0;
    if (missing == 0 || elements > values.size()) return false;
    missing = missing - 1 + elements;
  }
  return missing == 0;
}

}  // namespace

// The attempts of one transaction. Owned by the callback that continues it.
struct client::whole_attempts : std::enable_shared_from_this<whole_attempts> {
  whole_attempts(std::shared_ptr<implementation> of, transaction_options options, const submit_options& given,
                 std::chrono::milliseconds usual_timeout)
      : owner(std::move(of)), attempts(owner->attempts(options)), how(given) {
    deadline = std::chrono::steady_clock::now() + (how.timeout.count() != 0 ? how.timeout : usual_timeout);
  }

  void send() {
    const auto lane = owner->choose_lane();
    const auto& options = attempts.options();
    kv::transaction_header header{{options.began_at, owner->lanes[lane].found.client_id, owner->next_transaction.fetch_add(1)},
                                  anchor,
                                  options.locking,
                                  static_cast<std::uint32_t>(options.timeout.count())};
    if (how.origin) {
      // Each try counts as older than the one before, whose node may have died: it need not wait for that one's locks.
      const auto age_ms = how.origin->began_at != timestamp{} ? 0 : static_cast<std::uint64_t>(how.origin->age.count());
      const auto began_ms = unix_ms(how.origin->began_at != timestamp{} ? how.origin->began_at : options.began_at);
      header.id = {timestamp_at(began_ms - std::min(began_ms, age_ms + (how.origin->tries - 1))), how.origin->client,
                   (header.id.client >> 2) + header.id.number};
    }
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
    owner->submit_on(lane, {kv::transaction_request{header, 1, 0, step}, std::max(left, std::chrono::milliseconds(1)),
                            [self = shared_from_this()](kv::operation_response response) { self->take(std::move(response)); },
                            false, how.origin});
  }

  void take(kv::operation_response response) {
    const auto* failure = std::get_if<error>(&response);
    if (failure == nullptr || failure->code != errc::aborted || how.origin) return done(std::move(response));
    const auto pause = attempts.lost({});
    if (std::chrono::steady_clock::now() + pause >= deadline) return done(std::move(response));
    // If the client ends meanwhile, the callback is destroyed, and that answers.
    if (!std::exchange(is_guarded, true)) done = surely_called(std::move(done));
    owner->run_later(pause, [self = shared_from_this()] { self->send(); });
  }

  std::shared_ptr<implementation> owner;
  transaction_attempts attempts;
  submit_options how;
  std::chrono::steady_clock::time_point deadline;
  partition_id anchor;
  kv::transaction_step step;
  std::function<void(kv::operation_response)> done;
  bool is_guarded = false;
};

void client::submit_run_and_commit(std::vector<kv::step_operation> operations, transaction_options options,
                                   const submit_options& how, std::function<void(result<kv::run_and_commit_response>)> done) {
  if (auto wrong = implementation::wrong_in(options)) return done(std::move(*wrong));
  if (options.as_of != timestamp{} || options.is_as_of_now)
    return done(error{errc::invalid_argument, "run_and_commit works on the present state; to read as of a moment, use begin"});
  const auto whole = std::make_shared<whole_attempts>(implementation_, options, how, timeout_);
  if (!operations.empty())
    whole->anchor = std::visit(
        [&](const auto& first) { return routing::partition_of_key(implementation_->lanes.front().found.slices, first.key); },
        operations.front());
  whole->done = [done = std::move(done), asked = operations.size()](kv::operation_response response) {
    auto all = answer_as<kv::run_and_commit_response>(std::move(response));
    const bool is_wrong =
        all && (all->answers.size() != (all->are_answers_omitted ? 0 : asked) || all->refused.value_or(0) >= asked);
    done(is_wrong ? wrong_reply() : std::move(all));
  };
  whole->step = kv::run_and_commit_step{std::move(operations)};
  whole->send();
}

result<kv::run_and_commit_response> client::run_and_commit(std::vector<kv::step_operation> operations,
                                                           transaction_options options) {
  return implementation_->wait_for_write<result<kv::run_and_commit_response>>(
      timeout_, [&](auto done) { submit_run_and_commit(std::move(operations), options, {}, std::move(done)); });
}

void client::submit_script(kv::script_step script, const submit_options& how,
                           std::function<void(result<kv::script_response>)> done) {
  const auto named = kv::names_in(script);
  if (named.lone_scan) {
    const auto& prefix = named.names.front();
    list_options options{.space = prefix.space, .as_of = *named.lone_scan};
    options.is_as_of_now = options.as_of == timestamp{} && prefix.space == kv::durability::persistent;
    options.limit = kv::script_array_elements_max;
    options.meter = std::make_shared<result_meter>(implementation_->options.relay_budget, 1);
    return borrow(how.timeout)
        .submit_list({list_kind::scan, prefix.name, std::move(options)}, [done = std::move(done)](result<key_list> found) {
          found ? done(result_of_scan(std::move(*found))) : done(found.error());
        });
  }
  transaction_options options;
  options.locking = named.has_writes() ? kv::locking_mode::pessimistic : kv::locking_mode::optimistic;
  options.timeout = std::chrono::milliseconds(named.timeout_ms.value_or(kv::transaction_timeout_ms_default));
  const auto whole = std::make_shared<whole_attempts>(implementation_, options, how, timeout_);
  // A script without writes may run any number of times. Its origin would repeat it without locks, and might never get through.
  if (!named.has_writes()) whole->how.origin.reset();
  whole->anchor = anchor_of_script(named, implementation_->lanes.front().found.slices);
  whole->done = [done = std::move(done)](kv::operation_response response) {
    auto ran = answer_as<kv::script_response>(std::move(response));
    done(ran && !is_well_formed(ran->result) ? wrong_reply() : std::move(ran));
  };
  whole->step = std::move(script);
  whole->send();
}

result<kv::script_response> client::run_script(kv::script_step script) {
  return implementation_->wait_for_write<result<kv::script_response>>(
      timeout_, [&](auto done) { submit_script(std::move(script), {}, std::move(done)); });
}

void client::submit_redis(kv::redis_step step, std::function<void(result<kv::redis_response>)> done) {
  transaction_options options;
  options.locking = step.may_write() ? kv::locking_mode::pessimistic : kv::locking_mode::optimistic;
  const auto whole = std::make_shared<whole_attempts>(implementation_, options, submit_options{}, timeout_);
  if (!step.keys.empty())
    whole->anchor = routing::partition_of_key(implementation_->lanes.front().found.slices, step.keys.front().key);
  const auto most = step.commands.size();
  const auto least = step.is_pipeline ? std::min<std::size_t>(most, 1) : most;
  whole->done = [done = std::move(done), least, most](kv::operation_response response) {
    auto ran = answer_as<kv::redis_response>(std::move(response));
    const bool has_replies = ran && !ran->has_conflict && !ran->are_replies_omitted;
    done(has_replies && (ran->replies.size() < least || ran->replies.size() > most) ? wrong_reply() : std::move(ran));
  };
  whole->step = std::move(step);
  whole->send();
}

}  // namespace kahuna::client
