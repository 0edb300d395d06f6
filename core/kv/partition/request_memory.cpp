#include "core/kv/partition/request_memory.hpp"

#include <algorithm>

namespace kahuna::kv {

namespace {

constexpr std::size_t dropped_bytes_max = 8 << 20;
// A turn takes about a millisecond for each MiB of answers.
constexpr std::size_t answered_bytes_max = 32 << 20;
// Of the node's budget for requests and answers.
constexpr std::size_t ample_bytes = 256 << 20;

}  // namespace

request_memory::request_memory(const partition_options& options)
    : requests_max_(options.pending_requests_max),
      bytes_max_(options.pending_bytes_max),
      budget_(options.request_budget),
      claim_(budget_) {}

void request_memory::hold(std::size_t bytes) {
  ++requests_;
  bytes_ += bytes;
  if (bytes > small_bytes_max) large_ += bytes;
}

void request_memory::let_go(std::size_t bytes) {
  --requests_;
  bytes_ -= bytes;
  if (bytes > small_bytes_max) large_ -= bytes;
}

// The value of a get usually shares its bytes with the cache. So it counts in full only where memory is scarce.
void request_memory::count_delivered(std::size_t bytes, kind what) {
  if (bytes <= small_bytes_max) return;
  delivered_ += what == kind::get && (budget_ == nullptr || budget_->bytes_max() >= ample_bytes) ? bytes / 8 : bytes;
}

bool request_memory::keeps_answer(std::size_t bytes, kind what, const elsewhere& others) {
  if (bytes <= small_bytes_max || has_room(bytes, what, others)) return true;
  dropped_ += bytes;
  return false;
}

void request_memory::end_turn(const elsewhere& others) {
  delivered_ = dropped_ = 0;
  claim(others);
}

bool request_memory::fits_request(std::size_t bytes, kind what, const elsewhere& others) const {
  const auto small = bytes_ + others.waiting_bytes - large_;
  const bool fits = bytes > small_bytes_max ? has_room(bytes, what, others) : small == 0 || small + bytes <= bound_of(what);
  return fits && !is_overfull(others);
}

bool request_memory::is_overfull(const elsewhere& others) const {
  if (requests_ + others.waiting_requests >= requests_max_) return true;
  const auto own = large_bytes(others);
  return own > small_bytes_max && (own > 5 * bytes_max_ || (budget_ != nullptr && budget_->used() - claim_.bytes() + own >
                                                                                      budget_->bytes_max() / 2 * 3));
}

bool request_memory::refuses_reads() const { return dropped_ > dropped_bytes_max; }

bool request_memory::has_answered_enough(const elsewhere& others) const {
  return delivered_ > answered_bytes_max || (delivered_ != 0 && !claim_.fits(large_bytes(others) + small_bytes_max));
}

// A write that waits is counted by its request or by its entry, whichever is larger.
std::size_t request_memory::large_bytes(const elsewhere& others) const {
  return std::max(large_, others.proposed_bytes) + others.waiting_bytes + delivered_;
}

bool request_memory::has_room(std::size_t bytes, kind what, const elsewhere& others) const {
  const auto own = large_bytes(others);
  const bool is_alone = large_ + others.waiting_bytes + delivered_ == 0 && own <= bound_of(what);
  return (is_alone || own + bytes <= bound_of(what)) && claim_.fits(own + bytes);
}

}  // namespace kahuna::kv
