#include "messages/connection/gateway_inbox.hpp"

#include <algorithm>
#include <utility>

namespace kahuna::messages {

constexpr std::size_t taken_bytes_max = 4 << 20;

// Returns the value of taken_ once these frames are taken.
std::uint64_t gateway_inbox::add(std::span<passed_frame> frames) {
  std::unique_lock lock(mutex_);
  if (is_closed_ || frames.empty()) return 0;
  const auto wake = waiting_.empty() ? wake_ : nullptr;
  std::size_t bytes = 0;
  for (auto& frame : frames) bytes += waiting_.emplace_back(std::move(frame)).bytes;
  bytes_ += bytes;
  const auto end = taken_ + waiting_.size();
  lock.unlock();  // the gateway must not wait for a thread that it has just interrupted
  if (wake) wake();
  return end;
}

void gateway_inbox::push(std::span<passed_frame> frames) { add(frames); }

void gateway_inbox::push_and_keep_pace(std::span<passed_frame> frames) {
  const auto end = add(frames);
  if (bytes() < full_bytes) return;
  std::unique_lock lock(mutex_);
  has_taken_.wait(lock, [&] { return is_closed_ || taken_ >= end; });
}

void gateway_inbox::open(std::function<void()> wake) {
  const std::lock_guard guard(mutex_);
  wake_ = std::move(wake);
  if (!waiting_.empty()) wake_();
}

std::vector<passed_frame> gateway_inbox::take() {
  std::vector<passed_frame> batch;
  const std::lock_guard guard(mutex_);
  batch.reserve(std::min(waiting_.size(), batch_requests_max));
  std::size_t bytes = 0;
  for (std::size_t requests = 0; !waiting_.empty() && requests < batch_requests_max && bytes < taken_bytes_max;
       waiting_.pop_front()) {
    const auto& frame = batch.emplace_back(std::move(waiting_.front()));
    const auto* asked = std::get_if<client_requests>(&frame.what);
    requests += asked != nullptr ? std::max<std::size_t>(asked->requests.size(), 1) : 1;
    bytes += frame.bytes;
  }
  bytes_ -= bytes;
  taken_ += batch.size();
  if (!waiting_.empty()) wake_();
  has_taken_.notify_all();
  return batch;
}

void gateway_inbox::close() {
  const std::lock_guard guard(mutex_);
  is_closed_ = true;
  wake_ = nullptr;
  waiting_.clear();
  has_taken_.notify_all();
}

}  // namespace kahuna::messages
