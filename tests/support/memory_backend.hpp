// A cluster of one map, for calls of the original's API: operations are evaluated as partitions do it, and the test moves the
// time. A transaction works on a copy of the keys, which its commit puts in their place.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "core/api/validation.hpp"
#include "core/kv/mvcc/operations/operations.hpp"
#include "core/script/machine.hpp"
#include "ports/original/backend.hpp"
#include "tests/support/callers/web_exchange.hpp"

namespace kahuna::testing {

class memory_backend final : public ports::original::backend {
 public:
  std::uint64_t now_ms = 1'000'000;
  std::size_t asked = 0;                // operations and lists
  std::optional<error> failure{};       // the answer to all operations, if set
  std::function<void()> before_next{};  // runs once, before the next operation
  bool has_left = false;
  std::size_t asked_in_time = SIZE_MAX;  // then the call's time is up
  bool is_silent = false;                // answers no operation
  // If set, it keeps the callbacks of the operations that are not answered.
  std::vector<std::function<void(kv::operation_response)>>* unanswered = nullptr;
  std::string user{};
  std::atomic<std::size_t> item_calls{0};
  std::vector<client::transaction_options> begun{};
  manual_executor thread{};  // of the open transactions

  void submit(kv::operation op, std::function<void(kv::operation_response)> done) override {
    ++asked;
    if (unanswered != nullptr) unanswered->push_back(done);
    if (is_silent) return;
    if (const auto before = std::exchange(before_next, {})) before();
    if (failure) return done(*failure);
    if (auto wrong = kv::validate(op, {})) return done(std::move(*wrong));
    done(std::visit([&](const auto& request) { return answer(request); }, op));
  }

  void run_script(kv::script_step text, std::function<void(result<kv::script_response>)> done) override {
    ++asked;
    if (failure) return done(*failure);
    const auto before = spaces_;
    script::machine running(text);
    running.set_clock(timestamp_at(now_ms));
    while (!running.has_ended()) {
      std::uint64_t steps = 1'000;
      if (const auto* wanted = running.run(steps))
        std::visit(
            [&]<class Request>(const Request& request) {
              if constexpr (std::is_constructible_v<kv::operation, Request>)
                running.take(std::get<typename Request::response_type>(answer(request)));
              else
                running.take(error{errc::internal, "this backend has no locks, and does not keep lifetimes"});
            },
            *wanted);
    }
    auto told = running.take_response();
    if (!told.is_done()) spaces_ = before;
    done(std::move(told));
  }

  void read_clock_of(const std::vector<std::string>&, std::function<void(result<timestamp>)> done) override {
    done(next_stamp());
  }

  // In batches of three keys.
  ports::original::key_batches list(client::list_query what) override {
    ++asked;
    if (what.options.as_of == timestamp{}) what.options.as_of = next_stamp();
    const auto left = std::make_shared<std::vector<kv::listed_key>>(listed(what));
    const auto wrong = what.options.after.empty() ? failure : kv::validate(kv::get_request{what.options.after}, {});
    return {[left, wrong](const ports::original::key_batches::came& came) {
              if (wrong) return came(*wrong);
              const auto end = left->begin() + std::min<std::ptrdiff_t>(3, std::ssize(*left));
              std::vector<kv::listed_key> batch(left->begin(), end);
              left->erase(left->begin(), end);
              came(std::move(batch));
            },
            [moment = what.options.as_of] { return moment; }};
  }

  void begin(client::transaction_options options, std::function<void(result<ports::original::step_sender>)> done) override {
    begun.push_back(options);
    done(ports::original::step_sender([this, own = std::make_shared<all_keys>(spaces_)](
                                          const kv::transaction_step& step, const ports::original::step_done& answered) {
      std::swap(spaces_, *own);
      auto response = failure ? *failure : std::visit([&](const auto& request) { return answer(request); }, step);
      if (failure || !kv::is_commit(step)) std::swap(spaces_, *own);
      answered(std::move(response));
    }));
  }

  void with_transactions(ports::original::shared_transactions::use use, ports::original::step_done done) override {
    use(*transactions_, done);
  }
  const std::string& user_name() const override { return user; }
  std::atomic<std::size_t>& calls_with_items() override { return item_calls; }

  void work(std::function<void()> job, std::function<void()> then) override {
    job();
    then();
  }
  std::int64_t elapsed_ms() const override { return 0; }
  bool has_caller_left() const override { return has_left; }
  bool is_time_up() const override { return asked >= asked_in_time; }

 private:
  using versions = std::vector<std::optional<kv::version>>;
  using keys = std::map<std::string, versions>;

  using all_keys = std::map<kv::durability, keys>;

  std::vector<kv::listed_key> listed(client::list_query what) {
    const bool is_bucket = what.kind == client::list_kind::bucket;
    if (is_bucket && !what.argument.ends_with('/')) what.argument += '/';
    std::vector<kv::listed_key> found;
    for (const auto& [key, history] : space(what.options.space)) {
      const auto seen = std::find_if(history.rbegin(), history.rend(), [&](const auto& one) {
        return what.options.as_of == timestamp{} || one->modified <= what.options.as_of;
      });
      const auto* live = seen != history.rend() ? kv::live_version(*seen, now_ms) : nullptr;
      const bool is_meant = key.starts_with(what.argument) && !(is_bucket && key.find('/', what.argument.size()) != key.npos);
      if (live != nullptr && is_meant && key > what.options.after)
        found.push_back({key, live->value, live->revision, live->expires_at_ms, live->modified, false});
    }
    return found;
  }

  keys& space(kv::durability of) { return spaces_[of]; }
  timestamp next_stamp() { return last_ = std::max(timestamp_at(now_ms), last_ + 1); }

  template <class Request>
  kv::operation_response write(const Request& request) {
    auto& all = space(request.space);
    const auto known = all.find(request.key);
    const auto decision = kv::evaluate(request, known != all.end() ? known->second.back() : std::nullopt, next_stamp());
    if (decision.effect) all[request.key].push_back(*decision.effect);
    return kv::answer_of(decision);
  }

  kv::operation_response answer(const kv::set_request& request) { return write(request); }
  kv::operation_response answer(const kv::delete_request& request) { return write(request); }
  kv::operation_response answer(const kv::extend_request& request) { return write(request); }

  static kv::operation_response answer(const kv::lock_step&) { return kv::lock_response{}; }
  static kv::operation_response answer(const kv::commit_step&) { return kv::commit_response{}; }

  kv::operation_response answer(const kv::get_by_bucket_request& request) {
    return kv::list_response{
        listed({client::list_kind::bucket, request.bucket, {.space = request.space, .after = request.after}})};
  }

  kv::operation_response answer(const kv::get_request& request) {
    const auto known = space(request.space).find(request.key);
    if (known == space(request.space).end()) return kv::get_response{};
    if (!request.at_revision) return kv::evaluate(request, known->second.back(), now_ms);
    const auto& all = known->second;
    const auto found = std::find_if(
        all.rbegin(), all.rend(), [&](const auto& one) { return !one->is_tombstone && one->revision == *request.at_revision; });
    return kv::answer_from_history(found != all.rend() ? *found : std::nullopt);
  }

  kv::operation_response answer(const kv::exists_request& request) {
    const auto known = space(request.space).find(request.key);
    if (known == space(request.space).end()) return kv::exists_response{};
    return kv::evaluate(request, known->second.back(), now_ms);
  }

  std::vector<kv::lock_holder>& holders(const std::string& key) {
    auto& all = locks_[key];
    std::erase_if(all, [&](const auto& holder) { return holder.expires_at_ms <= now_ms; });
    return all;
  }

  kv::operation_response answer(const kv::claim_request& request) {
    auto& all = holders(request.key);
    if (!all.empty()) return kv::claim_response{false, {}, {}, all};
    const auto token = next_stamp();
    all.push_back({token, request.note, request.mode, now_ms + static_cast<std::uint64_t>(request.expires_ms)});
    return kv::claim_response{true, token, {}, {}};
  }

  kv::operation_response answer(const kv::holders_request& request) { return kv::holders_response{holders(request.key)}; }

  kv::operation_response answer(const kv::relock_request& request) {
    for (auto& holder : holders(request.key))
      if (holder.token == request.token) {
        holder.expires_at_ms = now_ms + static_cast<std::uint64_t>(request.expires_ms);
        return kv::relock_response{true, holder.expires_at_ms};
      }
    return kv::relock_response{};
  }

  kv::operation_response answer(const kv::release_request& request) {
    const auto is_this = [&](const auto& holder) { return holder.token == request.token; };
    return kv::release_response{std::erase_if(holders(request.key), is_this) != 0};
  }

  template <class Request>
  kv::operation_response answer(const Request&) {
    return error{errc::internal, "the test has no such operation"};
  }

  all_keys spaces_;
  std::map<std::string, std::vector<kv::lock_holder>> locks_;
  timestamp last_{};
  const std::shared_ptr<ports::original::open_transactions> transactions_ =
      std::make_shared<ports::original::open_transactions>(thread, nullptr);
};

}  // namespace kahuna::testing
