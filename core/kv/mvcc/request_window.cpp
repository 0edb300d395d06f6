#include "core/kv/mvcc/request_window.hpp"

#include <algorithm>

#include "core/base/check.hpp"
#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "core/kv/mvcc/operations/operations.hpp"

namespace kahuna::kv {

namespace {

constexpr auto by_sequence = [](const write_result& result, std::uint64_t sequence) { return result.sequence < sequence; };

// Forgetting is spread over entries, so that no single one pays for thousands of idle clients.
constexpr std::size_t forgotten_per_entry_max = 16;

constexpr std::uint64_t activity_resolution_ms = 1000;
// How far a client's estimate of the cluster's clock may be ahead.
constexpr std::uint64_t clock_margin_ms = 1000;

}  // namespace

void request_window::load(client_window window, bool is_resident) {
  by_activity_.emplace(window.last_active, window.client);
  if (!is_resident) return;
  count(window, true);
  clients_[window.client] = std::move(window);
}

std::optional<error> request_window::why_not_recalled(std::uint64_t client, const partition_store& store) {
  if (!has_shed() || clients_.contains(client) || KAHUNA_PLANTED("partition.shed_answers_not_recalled")) return std::nullopt;
  auto stored = store.load_window(client);
  if (!stored) return stored.error();
  // The store keeps a forgotten client until the next checkpoint.
  if (!*stored || !by_activity_.contains(std::pair((*stored)->last_active, client))) return std::nullopt;
  KAHUNA_SOMETIMES("partition.answers_recalled");
  load(std::move(**stored));
  return std::nullopt;
}

void request_window::shed() {
  KAHUNA_CHECK(changed_.empty(), changed_.size());
  clients_.clear();
  results_ = 0;
  receipt_bytes_ = 0;
}

std::size_t request_window::resident_bytes() const {
  return clients_.size() * 2 * sizeof(client_window) + results_ * sizeof(write_result) + receipt_bytes_;
}

void request_window::count(const client_window& window, bool is_added) {
  std::size_t bytes = 0;
  for (const auto& result : window.results) bytes += result.receipt.size();
  results_ = is_added ? results_ + window.results.size() : results_ - window.results.size();
  receipt_bytes_ = is_added ? receipt_bytes_ + bytes : receipt_bytes_ - bytes;
}

request_window::lookup_result request_window::lookup(std::uint64_t client, std::uint64_t sequence) const {
  const auto found = clients_.find(client);
  if (found == clients_.end()) return {};
  const auto& window = found->second;
  if (sequence < window.floor) return {verdict::forgotten, {}};
  const auto result = std::lower_bound(window.results.begin(), window.results.end(), sequence, by_sequence);
  if (result == window.results.end() || result->sequence != sequence) return {};
  return {verdict::answered, *result};
}

std::size_t request_window::results_of(std::uint64_t client, std::uint64_t floor) const {
  const auto found = clients_.find(client);
  if (found == clients_.end()) return 0;
  const auto& results = found->second.results;
  return static_cast<std::size_t>(results.end() - std::lower_bound(results.begin(), results.end(), floor, by_sequence));
}

std::vector<window_update> request_window::as_updates() const {
  std::vector<window_update> all;
  for (const auto& [client, window] : clients_) all.push_back({client, window.floor, window.results});
  std::ranges::sort(all, {}, &window_update::client);
  return all;
}

bool request_window::apply(const std::vector<window_update>& updates, timestamp stamp, std::uint64_t unserved_ms) {
  bool are_all_new = true;
  for (const auto& update : updates) {
    are_all_new &= take(update.client, update.floor, update.results, stamp);
    changed_.push_back(update.client);
  }
  forget_overdue(stamp, unserved_ms, forgotten_per_entry_max + (clients() > few_clients ? 2 * updates.size() : 0));
  return are_all_new;
}

window_changes request_window::take_changes() {
  std::sort(changed_.begin(), changed_.end());
  changed_.erase(std::unique(changed_.begin(), changed_.end()), changed_.end());
  window_changes made;
  for (const auto client : changed_) {
    if (const auto found = clients_.find(client); found != clients_.end())
      made.replaced.push_back(found->second);
    else
      made.forgotten.push_back(client);
  }
  changed_.clear();
  return made;
}

void request_window::note(std::uint64_t client, std::uint64_t floor, const write_result& result, timestamp stamp,
                          std::size_t clients_max, std::uint64_t unserved_ms) {
  const bool is_new = take(client, floor, {result}, stamp);
  KAHUNA_CHECK(is_new, client, result.sequence);
  forget_overdue(stamp, unserved_ms, forgotten_per_entry_max);
  if (clients() > clients_max) {
    forgotten_below_ms_ = unix_ms(by_activity_.begin()->first) + activity_resolution_ms + clock_margin_ms;
    forget_oldest();
  }
  changed_.clear();
}

bool request_window::take(std::uint64_t client, std::uint64_t floor, const std::vector<write_result>& new_results,
                          timestamp stamp) {
  const auto [place, is_new] = clients_.try_emplace(client);
  auto& window = place->second;
  window.client = client;
  // To the second: nobody is forgotten on account of less.
  if (is_new || unix_ms(stamp) >= unix_ms(window.last_active) + activity_resolution_ms) {
    by_activity_.erase({window.last_active, client});
    window.last_active = stamp;
    by_activity_.emplace(stamp, client);
  }
  window.floor = std::max(window.floor, floor);
  auto& results = window.results;
  results_ -= results.size();
  bool are_all_new = true;
  for (const auto& result : new_results) {
    auto place = std::lower_bound(results.begin(), results.end(), result.sequence, by_sequence);
    if (place != results.end() && place->sequence == result.sequence) {
      are_all_new = false;
      receipt_bytes_ -= place->receipt.size();
      place = results.erase(place);
    }
    results.insert(place, result);
    receipt_bytes_ += result.receipt.size();
  }
  const auto kept = std::lower_bound(results.begin(), results.end(), window.floor, by_sequence);
  for (auto result = results.begin(); result != kept; ++result) receipt_bytes_ -= result->receipt.size();
  results.erase(results.begin(), kept);
  results_ += results.size();
  return are_all_new;
}

void request_window::forget_overdue(timestamp stamp, std::uint64_t unserved_ms, std::size_t most) {
  for (std::size_t i = 0; i < most && has_overdue(stamp, unserved_ms); ++i) forget_oldest();
}

void request_window::forget_oldest() {
  const auto client = by_activity_.begin()->second;
  by_activity_.erase(by_activity_.begin());
  if (const auto resident = clients_.extract(client)) count(resident.mapped(), false);
  changed_.push_back(client);
}

bool is_of_another_request(const write_result& result, request_digest digest) {
  return are_different(result.digest, digest) && !KAHUNA_PLANTED("partition.other_request_taken_for_retry");
}

operation_response repeated_answer(const operation& op, const write_result& result) {
  return std::visit(
      [&](const auto& request) -> operation_response {
        using request_type = std::decay_t<decltype(request)>;
        if constexpr (std::is_same_v<request_type, etcd_write_request>) {
          return error{errc::timeout, "the request was applied before, and its answer is forgotten"};
        } else if constexpr (std::is_same_v<request_type, attach_request>) {
          return attach_response{{result.is_accepted, result.revision, result.modified}};
        } else if constexpr (request_type::row.is_write) {
          typename request_type::response_type answer{result.is_accepted, result.revision, result.modified};
          if constexpr (requires { answer.number; }) {
            // A node that heard late of the format that has it has stored the result without.
            if (!result.number && result.is_accepted)
              return error{errc::timeout, "the request was applied before, and its answer is forgotten"};
            if (!result.number) return not_a_number(request);
            answer.number = *result.number;
          }
          return answer;
        } else if constexpr (std::is_same_v<request_type, release_request>) {
          return release_response{result.is_accepted};
        } else if constexpr (std::is_same_v<request_type, relock_request>) {
          return relock_response{result.is_accepted, static_cast<std::uint64_t>(result.number.value_or(0))};
        } else {
          // Of what else is no write of one key only commits are remembered.
          if (!result.is_accepted) return participant_response(transaction_status{transaction_state::aborted, {}, "it was aborted before", true});
          return participant_response(transaction_status{transaction_state::committed, result.modified, {}, true, false, result.receipt});
        }
      },
      op);
}

}  // namespace kahuna::kv
