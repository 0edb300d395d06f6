#include "cli/command_pipeline.hpp"

#include <algorithm>
#include <ranges>
#include <string_view>
#include <unordered_set>
#include <utility>
#include <variant>

#include "client/internal/answers.hpp"
#include "client/shell/command_runner.hpp"
#include "core/api/operation.hpp"

namespace kahuna::cli {

namespace {

// So many batches are held: one is under way while the next one gathers.
constexpr std::size_t batches_held = 2;

template <class Command>
constexpr bool is_single_operation =
    std::is_constructible_v<kv::step_operation, Command> && !std::is_same_v<Command, kv::attach_request>;

std::optional<kv::step_operation> operation_in(const request& asked) {
  const auto* statement = std::get_if<kv::statement>(&asked);
  if (statement == nullptr) return std::nullopt;
  return std::visit(
      []<class Command>(const Command& what) -> std::optional<kv::step_operation> {
        if constexpr (is_single_operation<Command>)
          if (what.space != kv::durability::etcd && !kv::is_of_history(what)) return what;
        return std::nullopt;
      },
      statement->what);
}

std::size_t bytes_of(const kv::step_operation& operation) {
  return std::visit(
      [](const auto& one) {
        auto bytes = one.key.size();
        if constexpr (requires { one.value.size(); }) bytes += one.value.size();
        if constexpr (requires { one.if_value; }) bytes += one.if_value ? one.if_value->size() : 0;
        return bytes;
      },
      operation);
}

// A get travels only with other gets of its key space. In a transaction it would wait for locks, and the retry of a write could
// omit its value.
std::optional<kv::durability> space_of_get(const kv::step_operation& operation) {
  const auto* get = std::get_if<kv::get_request>(&operation);
  return get != nullptr ? std::optional(get->space) : std::nullopt;
}

// Whether the error may concern only some of the commands, or their number. Nothing was applied then.
bool may_spare_some(errc code) {
  constexpr errc codes[] = {errc::invalid_argument, errc::permission_denied, errc::aborted,
                            errc::read_only,        errc::overloaded,        errc::data_corrupted};
  return std::ranges::contains(codes, code);
}

// Whether the operation would have changed its key, had the batch committed.
bool is_effective(const kv::step_answer& given) {
  return std::visit(
      [](const auto& one) {
        if constexpr (requires { one.is_done(); })
          return one.is_done();
        else
          return false;
      },
      given);
}

outcome outcome_of(kv::step_answer given) {
  return std::visit(
      []<class Answer>(Answer& one) -> outcome {
        if constexpr (std::is_constructible_v<outcome, Answer&&>) return std::move(one);
        return client::wrong_reply();
      },
      given);
}

}  // namespace

command_pipeline::command_pipeline(starter start, taker take, bounds limits)
    : start_(std::move(start)),
      take_(std::move(take)),
      limits_{std::min(limits.commands_max, kv::operations_max), limits.bytes_max},
      batch_max_(limits_.commands_max),
      sender_([this] { send(); }),
      giver_([this] { give_out(); }) {}

command_pipeline::~command_pipeline() {
  drain();
  const std::lock_guard guard(mutex_);
  is_ending_ = true;
  changed_.notify_all();
}

bool command_pipeline::is_single(const request& asked) { return operation_in(asked).has_value(); }

void command_pipeline::run(request asked, json::value id) {
  auto operation = operation_in(asked).value();
  const auto bytes = bytes_of(operation);
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [&] {
    return waiting_.size() < batches_held * limits_.commands_max && waiting_bytes_ < batches_held * limits_.bytes_max;
  });
  waiting_bytes_ += bytes;
  waiting_.push_back({{std::move(asked), {}, std::move(id)}, std::move(operation), bytes});
  if (waiting_.size() == 1) changed_.notify_all();
}

void command_pipeline::send() {
  std::unique_lock lock(mutex_);
  for (;;) {
    // Answers that nobody reads must not pile up.
    changed_.wait(lock, [&] { return is_ending_ || (!waiting_.empty() && ready_.size() < limits_.commands_max); });
    if (is_ending_) return;
    const auto batch = next_batch();
    lock.unlock();
    const auto began = std::chrono::steady_clock::now();
    auto outcomes = run_batch(batch);
    lock.lock();
    for (auto& what : outcomes) {
      auto& first = waiting_.front();
      first.content.what = to_answer(first.content.asked, std::move(what), began);
      waiting_bytes_ -= first.bytes;
      ready_.push_back(std::move(first.content));
      waiting_.pop_front();
    }
    changed_.notify_all();
  }
}

std::vector<command_pipeline::slot*> command_pipeline::next_batch() {
  std::vector<slot*> batch;
  std::unordered_set<std::string_view> keys;
  std::size_t bytes = 0;
  for (auto& next : waiting_) {
    bytes += next.bytes;
    const auto key = std::visit([](const auto& one) { return std::string_view(one.key); }, next.operation);
    if (!keys.insert(key).second || batch.size() == batch_max_ || (!batch.empty() && bytes > limits_.bytes_max)) break;
    if (!batch.empty() && space_of_get(next.operation) != space_of_get(batch.front()->operation)) break;
    batch.push_back(&next);
  }
  return batch;
}

kv::statement command_pipeline::statement_of(const std::vector<slot*>& batch) {
  if (space_of_get(batch.front()->operation) == kv::durability::persistent) {
    kv::several_keys_command reads;
    for (const auto* one : batch) reads.keys.push_back(std::get<kv::get_request>(one->operation).key);
    return {"get", std::nullopt, std::move(reads)};
  }
  kv::atomic_command together;
  for (const auto* one : batch) together.operations.push_back(one->operation);
  return {"atomic", std::nullopt, std::move(together)};
}

std::vector<outcome> command_pipeline::run_batch(const std::vector<slot*>& batch) {
  const auto finished = [this](std::vector<outcome> outcomes) {
    const bool has_failed = !outcomes.empty() && std::holds_alternative<error>(outcomes.back());
    if (!has_failed) batch_max_ = std::min(2 * batch_max_, limits_.commands_max);
    return outcomes;
  };
  if (batch.size() == 1) return finished({await(batch.front()->content.asked)});
  auto ran = await(statement_of(batch));
  if (const auto* failure = std::get_if<error>(&ran)) {
    if (!may_spare_some(failure->code)) return std::vector<outcome>(batch.size(), *failure);
    batch_max_ = batch.size() / 2;
    return {};
  }
  if (auto* read = std::get_if<shell::several_answer>(&ran))
    return finished(read->keys | std::views::values | std::views::as_rvalue | std::ranges::to<std::vector<outcome>>());
  auto& response = std::get<shell::atomic_answer>(ran).response;
  const bool has_written =
      !response.refused && std::ranges::any_of(batch, [](const slot* one) { return is_write(one->content.asked); });
  if (response.are_answers_omitted && has_written)
    return std::vector<outcome>(batch.size(),
                                error{errc::internal, "the command has run, but its answer was lost in a retry; read the key"});
  auto& answers = response.answers;
  if (response.refused || response.are_answers_omitted) {
    // Answers before the first write that has to be repeated are true as they are. That write goes with those up to a refusal.
    const auto repeated = std::ranges::find_if(answers, is_effective);
    const auto kept = static_cast<std::size_t>(repeated - answers.begin());
    batch_max_ = kept != 0 ? kept : std::max<std::size_t>(response.refused.value_or(batch.size() / 2), 1);
    if (kept == 0) return {};
    answers.erase(repeated, answers.end());
  }
  std::vector<outcome> outcomes;
  outcomes.reserve(answers.size());
  for (auto& given : answers) outcomes.push_back(outcome_of(std::move(given)));
  return finished(std::move(outcomes));
}

outcome command_pipeline::await(const request& asked) const {
  return client::wait_for<outcome>([&](auto done) { start_(asked, std::move(done)); });
}

void command_pipeline::drain() {
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [&] { return waiting_.empty() && ready_.empty() && !is_giving_out_; });
}

void command_pipeline::give_out() {
  std::unique_lock lock(mutex_);
  for (;;) {
    changed_.wait(lock, [&] { return is_ending_ || !ready_.empty(); });
    if (is_ending_) return;
    auto ready = std::exchange(ready_, {});
    is_giving_out_ = true;
    changed_.notify_all();
    lock.unlock();
    take_(std::move(ready));
    lock.lock();
    is_giving_out_ = false;
    changed_.notify_all();
  }
}

}  // namespace kahuna::cli
