// A cluster of one map, for calls of the original's API: operations are evaluated as partitions do it, and the test moves the
// time.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/api/validation.hpp"
#include "core/kv/mvcc/operations/operations.hpp"
#include "web/original/backend.hpp"

namespace kahuna::testing {

class memory_backend final : public web::original::backend {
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

  void submit(kv::operation op, std::function<void(kv::operation_response)> done) override {
    ++asked;
    if (unanswered != nullptr) unanswered->push_back(done);
    if (is_silent) return;
    if (const auto before = std::exchange(before_next, {})) before();
    if (failure) return done(*failure);
    if (auto wrong = kv::validate(op, {})) return done(std::move(*wrong));
    done(std::visit([&](const auto& request) { return answer(request); }, op));
  }

  void list(client::list_query what, std::function<void(result<std::vector<kv::listed_key>>)> done) override {
    ++asked;
    if (failure) return done(*failure);
    const bool is_bucket = what.kind == client::list_kind::bucket;
    if (is_bucket && !what.argument.ends_with('/')) what.argument += '/';
    std::vector<kv::listed_key> found;
    for (const auto& [key, history] : space(what.options.space)) {
      const auto* live = kv::live_version(history.back(), now_ms);
      const bool is_meant = key.starts_with(what.argument) && !(is_bucket && key.find('/', what.argument.size()) != key.npos);
      if (live != nullptr && is_meant)
        found.push_back({key, live->value, live->revision, live->expires_at_ms, live->modified, false});
    }
    done(std::move(found));
  }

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

  std::map<kv::durability, keys> spaces_;
  std::map<std::string, std::vector<kv::lock_holder>> locks_;
  timestamp last_{};
};

}  // namespace kahuna::testing
