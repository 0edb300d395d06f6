#include "actors/partition/deferred_requests.hpp"

#include <algorithm>
#include <utility>
#include <variant>

#include "core/api/etcd_ranges.hpp"
#include "core/kv/partition/work_share.hpp"

namespace kahuna::actors {

namespace {

bool is_read_of_one_key(const kv::operation& op) {
  return std::holds_alternative<kv::get_request>(op) ||
         (std::holds_alternative<kv::etcd_read_request>(op) && kv::is_surely_short(op));
}

// A small write of etcd may return the value that it replaces. Requests that may take long have their own backlog.
bool may_be_large_write(const kv::operation& op) {
  const auto* write = std::get_if<kv::etcd_write_request>(&op);
  if (write == nullptr) return std::holds_alternative<kv::set_request>(op) && kv::payload_bytes(op) > small_bytes_max;
  if (write->method != kv::etcd_method::put && (write->method != kv::etcd_method::txn || !kv::is_surely_short(op)))
    return false;
  if (write->message.size() > small_bytes_max) return true;
  const auto ranges = kv::ranges_of(write->method, write->message.view());
  return ranges && std::ranges::any_of(*ranges, [](const kv::named_range& one) { return one.is_read && one.is_written; });
}

// Returns 0 for writes that are small or ephemeral.
std::size_t large_stored_bytes(const client_operations& one) {
  const auto& op = one.requests.front().op;
  const auto bytes = kv::payload_bytes(op);
  return bytes > small_bytes_max && kv::space_of(op) != kv::durability::ephemeral ? bytes : 0;
}

bool is_late(const client_operations& one, instant at) {
  const auto deadline = one.requests.front().deadline;
  return deadline != instant{} && at >= deadline;
}

client_operations take_first(std::deque<client_operations>& queue) {
  auto first = std::move(queue.front());
  queue.pop_front();
  return first;
}

}  // namespace

void deferred_requests::take_from(client_operations& operations) {
  for (auto& request : std::exchange(operations.requests, {})) {
    const bool is_read = is_read_of_one_key(request.op);
    if (kv::is_from_manager(request.origin) || (!is_read && !may_be_large_write(request.op))) {
      operations.requests.push_back(std::move(request));
      continue;
    }
    auto& queue = is_read ? reads_ : writes_;
    queue.push_back({{}, operations.partition, operations.passed_on, is_read ? nullptr : operations.held});
    queue.back().requests.push_back(std::move(request));
  }
}

std::optional<client_operations> deferred_requests::next(instant now, std::size_t pending_bytes, bool is_store_lagging,
                                                         std::vector<kv::partition_reply>& refused) {
  while (!writes_.empty() && is_late(writes_.front(), now + answer_time))
    refused.push_back({take_first(writes_).requests.front().origin,
                       error{errc::unavailable, "the node is busy with other large writes; retry"}});
  // The gateway has answered these.
  while (!reads_.empty() && is_late(reads_.front(), now)) reads_.pop_front();
  const auto write =
      is_store_lagging && now < paid_until_ ? std::ranges::find(writes_, 0U, large_stored_bytes) : writes_.begin();
  // Writes that leave nothing pending, such as ephemeral ones, must not keep the reads waiting.
  if (write != writes_.end() && (reads_.empty() || !was_write_last_)) {
    const auto bytes_max = std::max(pending_bytes_max, 2 * kv::payload_bytes(write->requests.front().op));
    if (pending_bytes < bytes_max || now >= written_at_ + write_pause_max) {
      if (is_store_lagging)
        paid_until_ = std::max(paid_until_, now - write_pause_max) +
                      duration(large_stored_bytes(*write) * 1'000'000 / lagging_bytes_a_second);
      written_at_ = now;
      was_write_last_ = true;
      auto taken = std::move(*write);
      writes_.erase(write);
      return taken;
    }
  }
  was_write_last_ = false;
  return reads_.empty() ? std::nullopt : std::optional(take_first(reads_));
}

}  // namespace kahuna::actors
