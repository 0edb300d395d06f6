#include "ports/common/cluster_call.hpp"

#include <algorithm>

namespace kahuna::ports::common {

namespace {

// Of one connection.
constexpr std::size_t unread_bytes_max = 128 << 20;

}  // namespace

void lasting_requests::add(const std::shared_ptr<ender>& end) {
  if (has_ended_) return (*end)();
  // Drops ended requests, so that a server that runs for long keeps at most twice the number of open ones.
  if (all_.size() >= 2 * looked_at_ + 16) {
    std::erase_if(all_, [](const auto& one) { return one.expired(); });
    looked_at_ = all_.size();
  }
  all_.push_back(end);
}

void lasting_requests::end_all() {
  has_ended_ = true;
  for (const auto& one : std::exchange(all_, {}))
    if (const auto end = one.lock()) (*end)();
}

const std::shared_ptr<result_meter>& cluster_call::meter() {
  if (meter_ == nullptr) meter_ = std::make_shared<result_meter>(memory(), result_copies());
  return meter_;
}

void cluster_call::when_ending(std::function<void()> end) {
  end_ = std::make_shared<lasting_requests::ender>(std::move(end));
  context_->lasting.add(end_);
}

// One caller that does not read takes at most half of the memory.
bool cluster_call::has_room_for_answer(std::size_t bytes) const {
  const auto most = memory() != nullptr ? std::min(unread_bytes_max, memory()->bytes_max() / 2) : unread_bytes_max;
  return unread_bytes() < most && memory_claim(memory()).fits(2 * bytes);
}

void cluster_call::send_to_cluster(kv::operation op, const client::submit_options& how,
                                   std::function<void(kv::operation_response)> done) {
  // The client keeps a request for its retries, and has another copy in its connection.
  std::shared_ptr<memory_claim> held;
  if (const auto bytes = kv::payload_bytes(op); bytes > small_bytes_max) {
    held = std::make_shared<memory_claim>(memory());
    if (!held->resize(2 * bytes)) return thread().post([done = std::move(done)] { done(no_memory_left()); });
  }
  const bool is_repeatable = kv::is_repeatable_read(op);
  submit_by(cluster(), std::move(op), how,
            [this, is_repeatable, held = std::move(held), done = std::move(done)](kv::operation_response&& response) {
              const auto bytes = is_repeatable ? kv::payload_bytes(response) : 0;
              if (bytes > small_bytes_max && !has_room_for_answer(bytes)) response = no_memory_left();
              done(std::move(response));
            });
}

}  // namespace kahuna::ports::common
