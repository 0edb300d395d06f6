#include "core/kv/txn/whole_transaction.hpp"

#include <type_traits>
#include <utility>

#include "core/api/script_names.hpp"
#include "core/base/check.hpp"
#include "core/base/refusals.hpp"
#include "core/base/test_hooks/planted_bug.hpp"
#include "core/kv/txn/kept_answer.hpp"
#include "core/redis/evaluation.hpp"
#include "core/redis/storage.hpp"
#include "core/routing/hash_slices.hpp"

namespace kahuna::kv {

namespace {

template <class Request>
constexpr bool is_write_request = requires { requires Request::row.is_write; };

template <class Answers>
script::answer answer_for_machine(Answers answers) {
  return std::visit(
      []<class Answer>(Answer& one) -> script::answer {
        if constexpr (kahuna::detail::is_alternative<Answer, script::answer>)
          return std::move(one);
        else
          return error{errc::internal, "a partition answered with another operation's answer"};
      },
      answers);
}

// Writes what Redis's commands have made of a key. It is evaluated at the moment at which they have read the key, so that the
// key cannot expire in between.
std::optional<error> write_slot(working_set& keys, const key_name& name, const redis::slot& slot, timestamp read_at,
                                std::size_t bytes_max) {
  std::optional<error> failure;
  const auto write = [&](const auto& request) {
    auto stamp = read_at;
    if (const auto done = keys.evaluate(request, stamp, bytes_max); !done) failure = done.error();
  };
  if (slot.is_set) {
    const set_request set{
        .key = name.second, .value = slot.stored(), .space = name.first, .restored = restored_version{0, slot.expires_at_ms}};
    slot.has_new_lifetime ? write(set) : write(set_keeping_lifetime{set});
  } else if (slot.is_live) {
    const auto left_ms = slot.expires_at_ms != 0 ? static_cast<std::int64_t>(slot.expires_at_ms - unix_ms(read_at)) : 0;
    write(extend_request{.key = name.second, .space = name.first, .expires = std::chrono::milliseconds(left_ms)});
  }
  if (!slot.is_live) write(delete_request{.key = name.second, .space = name.first});
  return failure;
}

}  // namespace

whole_transaction::whole_transaction(const transaction_step& step, whole_limits limits, std::int64_t clock_lag_ms)
    : limits_(limits), clock_lag_ms_(clock_lag_ms) {
  if (const auto* list = std::get_if<run_and_commit_step>(&step)) {
    operations_ = list->operations;
    wanted_ = wanted_by(step);
    for_each_keyed(step, [&]<class Request>(const Request&) { may_write_ = may_write_ || is_write_request<Request>; });
    return;
  }
  if (const auto* commands = std::get_if<redis_step>(&step)) {
    if (auto wrong = redis::validate(*commands)) {
      answer_ = std::move(*wrong);
      return;
    }
    // This counts all commands. Another copy of the request may end later, and must find the answer of this one.
    may_write_ = commands->may_write();
    auto taken = step;
    auto& run = std::get<redis_step>(taken);
    if (run.commands.size() > limits_.commands_max) {
      run.commands.resize(limits_.commands_max);
      run.keys = redis::keys_of(run);
      if (KAHUNA_PLANTED("redis.cut_pipeline_not_kept")) may_write_ = run.may_write();
    }
    wanted_ = wanted_by(taken);
    const auto use = redis::returns_all_values(run) ? value_use::returned : value_use::needed;
    redis::for_each_needed_value(run, [&](const key_name& name) { wanted_.at(name).use = use; });
    redis_ = std::make_unique<redis::evaluation>(std::move(run), limits_.bounds, kept_answer_bytes_max);
    return;
  }
  const auto& text = std::get<script_step>(step);
  auto& machine = machine_.emplace(text);
  if (machine.has_ended()) {
    answer_ = machine.take_response();
    return;
  }
  for (auto& named : names_in(text).names) {
    may_write_ = may_write_ || named.is_written;
    const bool is_key = named.kind == script_name_kind::key;
    if (named.kind == script_name_kind::lock) {
      wanted_[{named.space, lock_key(named.name)}] = {demand_of(require_request{}), value_use::needed};
      continue;
    }
    reads_beyond_keys_ = reads_beyond_keys_ || !is_key || !named.is_current;
    if (!named.is_current) continue;
    const auto lock = named.is_written ? lock_demand::exclusive : lock_demand::shared;
    if (is_key)
      wanted_[{named.space, std::move(named.name)}] = {lock, named.needs_value ? value_use::needed : value_use::none};
    else
      wanted_buckets_[{named.space, std::move(named.name)}] = lock;
  }
  if (wanted_buckets_.empty()) return;
  for (const auto& [name, wanted] : wanted_) {
    const auto bucket = wanted_buckets_.find({name.first, std::string(routing::bucket_of(name.second))});
    if (bucket != wanted_buckets_.end()) bucket->second = std::max(bucket->second, wanted.lock);
  }
}

whole_transaction::~whole_transaction() = default;

std::size_t whole_transaction::answered_bytes_of(const shared_bytes& value) const {
  return redis_ != nullptr && redis::is_hash(value) ? 0 : value.size();
}

error whole_transaction::answer_too_large() const {
  return redis_ != nullptr ? redis::too_large("return", limits_.answered_bytes_max)
                           : step_reads_too_much(limits_.answered_bytes_max);
}

std::size_t whole_transaction::kept_bytes() const {
  if (redis_ != nullptr) return redis_->kept_bytes();
  return machine_ ? machine_->kept_bytes() : 0;
}

template <class Request>
result<step_answer> whole_transaction::evaluate(working_set& keys, const Request& request, timestamp& stamp) const {
  if constexpr (requires { request.lifetime_ms(); })
    if (clock_lag_ms_ != 0 && request.lifetime_ms() > 0) {
      auto longer = request;
      longer.expires = std::chrono::milliseconds(request.lifetime_ms() + clock_lag_ms_);
      return keys.evaluate(longer, stamp, limits_.written_bytes_max);
    }
  return keys.evaluate(request, stamp, limits_.written_bytes_max);
}

const script::request* whole_transaction::run(working_set& keys, timestamp& stamp, std::uint64_t& steps) {
  KAHUNA_CHECK(!answer_);
  const script::request* needed = nullptr;
  if (machine_)
    needed = run_script(keys, stamp, steps);
  else if (redis_ != nullptr)
    run_redis(keys, stamp, steps);
  else
    answer_ = run_operations(keys, stamp);
  if (answer_ && (std::holds_alternative<error>(*answer_) || is_refusal(*answer_)) &&
      !KAHUNA_PLANTED("transaction.refused_whole_keeps_writes"))
    keys.drop_writes();
  return needed;
}

operation_response whole_transaction::take_answer() {
  KAHUNA_CHECK(answer_.has_value());
  return std::move(*answer_);  // NOLINT(bugprone-unchecked-optional-access): checked above
}

// --- a list of operations -----------------------------------------------------------------------------------------

operation_response whole_transaction::run_operations(working_set& keys, timestamp& stamp) const {
  run_and_commit_response all;
  all.answers.reserve(operations_.size());
  std::vector<bool> is_provisional;  // for each answer: its stamp is that of one of these writes
  for (const auto& operation : operations_) {
    auto done = std::visit(
        [&](const auto& request) {
          auto answer = evaluate(keys, request, stamp);
          is_provisional.push_back(keys.keys.at({request.space, request.key}).own.has_value());
          return answer;
        },
        operation);
    if (!done) return done.error();
    if (!all.refused && prevents_commit(*done, std::get_if<delete_request>(&operation)))
      all.refused = static_cast<std::uint32_t>(all.answers.size());
    all.answers.push_back(std::move(*done));
  }
  for (std::size_t i = 0; i < all.answers.size() && !all.refused; ++i)
    std::visit(
        [&](auto& answer) {
          if constexpr (requires { answer.modified; })
            if (is_provisional[i]) answer.modified = {};
        },
        all.answers[i]);
  operation_response response = std::move(all);
  if (payload_bytes(response) <= limits_.answered_bytes_max) return response;
  return answer_too_large();
}

// --- a script -----------------------------------------------------------------------------------------------------

template <class Request>
script::answer whole_transaction::evaluate_for_script(working_set& keys, const Request& request, timestamp& stamp) const {
  // The caller's rights were checked for these names alone.
  const auto named = wanted_.find({request.space, request.key});
  if (named == wanted_.end() || named->second.lock < demand_of(request) ||
      (named->second.use == value_use::none && value_bytes_wanted(request) != 0))
    return error{errc::internal, "key " + request.key + " was not found in the script beforehand"};
  if constexpr (std::is_base_of_v<set_request, Request>)
    if (auto wrong = validate(static_cast<const set_request&>(request), limits_.bounds)) return std::move(*wrong);
  auto done = evaluate(keys, request, stamp);
  return done ? answer_for_machine(std::move(*done)) : done.error();
}

const script::request* whole_transaction::run_script(working_set& keys, timestamp& stamp, std::uint64_t& steps) {
  auto& machine = *machine_;  // NOLINT(bugprone-unchecked-optional-access): run() has checked it
  if (!std::exchange(has_begun_, true)) machine.set_clock(stamp);
  while (const auto* needed = machine.run(steps)) {
    const bool is_answered = std::visit(
        [&](const auto& request) {
          if constexpr (requires { request.key; })
            if (!is_of_history(request)) {
              auto answer = evaluate_for_script(keys, request, stamp);
              // A lost lock is no fault of the script: the caller gets the error that it gets for any transaction.
              if (const auto* failure = std::get_if<error>(&answer); failure != nullptr && failure->code == errc::lost)
                answer_ = *failure;
              else
                machine.take(std::move(answer));
              return true;
            }
          return false;
        },
        *needed);
    if (!is_answered) return needed;
    if (answer_) return nullptr;
  }
  if (machine.has_ended()) answer_ = machine.take_response();
  return nullptr;
}

void whole_transaction::take(operation_response answered) {
  if (machine_) machine_->take(answer_for_machine(std::move(answered)));
}

// --- Redis's commands ---------------------------------------------------------------------------------------------

void whole_transaction::run_redis(working_set& keys, timestamp stamp, std::uint64_t& steps) {
  auto& space = redis_->keys();
  if (!std::exchange(has_begun_, true)) {
    redis_began_ = timestamp_at(unix_ms(stamp));
    space.now_ms = static_cast<std::int64_t>(unix_ms(stamp)) + clock_lag_ms_;
    for (const auto& [name, entry] : keys.keys) space.load(name, entry.current(), unix_ms(stamp));
  }
  auto ended = redis_->run(steps);
  if (!ended) return;
  answer_ = *ended ? operation_response(std::move(**ended)) : ended->error();
  if (!*ended) return;
  for (const auto& [name, slot] : space.slots())
    if (slot.is_changed())
      if (auto failure = write_slot(keys, name, slot, redis_began_, limits_.written_bytes_max)) answer_ = std::move(*failure);
}

}  // namespace kahuna::kv
