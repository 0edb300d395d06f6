#include "actors/partition/deferred_requests.hpp"

#include <algorithm>
#include <utility>
#include <variant>

#include "core/api/etcd_ranges.hpp"
#include "core/kv/partition/work_share.hpp"

namespace kahuna::actors {

namespace {

// The size of a value that a put keeps is not known before the put is evaluated, so it counts as a large one. A txn is refused
// if it keeps more than four of those.
constexpr std::size_t kept_value_bytes = 1 << 20, kept_values_max = 4;

bool is_read_of_one_key(const kv::operation& op) {
  return std::holds_alternative<kv::get_request>(op) ||
         (std::holds_alternative<kv::etcd_read_request>(op) && kv::is_surely_short(op));
}

// Returns nullopt unless this is a write that may be large or have a large answer. Otherwise it returns about how many bytes
// the write stores, or 0 if it is small or ephemeral.
std::optional<std::size_t> stored_bytes_of_large_write(const kv::operation& op) {
  const auto large = [](std::size_t bytes) { return bytes > small_bytes_max ? std::optional(bytes) : std::nullopt; };
  if (std::holds_alternative<kv::set_request>(op)) {
    const auto bytes = large(kv::payload_bytes(op));
    return bytes && kv::space_of(op) == kv::durability::ephemeral ? 0 : bytes;
  }
  const auto* write = std::get_if<kv::etcd_write_request>(&op);
  if (write == nullptr || (write->method != kv::etcd_method::put && write->method != kv::etcd_method::txn)) return std::nullopt;
  const auto ranges = kv::ranges_of(write->method, write->message.view());
  if (!ranges) return std::nullopt;
  const auto kept = static_cast<std::size_t>(std::ranges::count_if(*ranges, &kv::named_range::keeps_value));
  if (const auto bytes = large(write->message.size() + std::min(kept, kept_values_max) * kept_value_bytes)) return bytes;
  // A small write may return the value that it replaces. Requests that may take long have their own backlog.
  const auto returns_value = [](const kv::named_range& one) { return one.is_read && one.is_written; };
  if (std::ranges::none_of(*ranges, returns_value)) return std::nullopt;
  return write->method == kv::etcd_method::put || kv::is_surely_short(op) ? std::optional<std::size_t>(0) : std::nullopt;
}

bool is_late(const client_operations& one, instant at) {
  const auto deadline = one.requests.front().deadline;
  return deadline != instant{} && at >= deadline;
}

client_operations take_first(auto& queue) {
  auto first = std::move(queue.front().one);
  queue.pop_front();
  return first;
}

}  // namespace

void deferred_requests::take_from(client_operations& operations) {
  for (auto& request : std::exchange(operations.requests, {})) {
    const bool is_read = is_read_of_one_key(request.op);
    const auto stored_bytes = stored_bytes_of_large_write(request.op);
    if (kv::is_from_manager(request.origin) || (!is_read && !stored_bytes)) {
      operations.requests.push_back(std::move(request));
      continue;
    }
    auto& queue = is_read ? reads_ : writes_;
    queue.push_back(
        {{{}, operations.partition, operations.passed_on, is_read ? nullptr : operations.held}, stored_bytes.value_or(0)});
    queue.back().one.requests.push_back(std::move(request));
  }
}

std::optional<client_operations> deferred_requests::next(instant now, std::size_t pending_bytes, bool is_store_lagging,
                                                         std::vector<kv::partition_reply>& refused) {
  while (!writes_.empty() && is_late(writes_.front().one, now + answer_time))
    refused.push_back({take_first(writes_).requests.front().origin,
                       error{errc::unavailable, "the node is busy with other large writes; retry"}});
  // The gateway has answered these.
  while (!reads_.empty() && is_late(reads_.front().one, now)) reads_.pop_front();
  const auto write =
      is_store_lagging && now < paid_until_ ? std::ranges::find(writes_, 0U, &waiting::stored_bytes) : writes_.begin();
  // Writes that leave nothing pending, such as ephemeral ones, must not keep the reads waiting.
  if (write != writes_.end() && (reads_.empty() || !was_write_last_)) {
    const auto bytes_max = std::max(pending_bytes_max, 2 * kv::payload_bytes(write->one.requests.front().op));
    if (pending_bytes < bytes_max || now >= written_at_ + write_pause_max) {
      if (is_store_lagging)
        paid_until_ =
            std::max(paid_until_, now - write_pause_max) + duration(write->stored_bytes * 1'000'000 / lagging_bytes_a_second);
      written_at_ = now;
      was_write_last_ = true;
      auto taken = std::move(write->one);
      writes_.erase(write);
      return taken;
    }
  }
  was_write_last_ = false;
  return reads_.empty() ? std::nullopt : std::optional(take_first(reads_));
}

}  // namespace kahuna::actors
