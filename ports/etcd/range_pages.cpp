#include "ports/etcd/range_pages.hpp"

#include <chrono>

namespace kahuna::ports::etcd {

namespace {

constexpr std::chrono::milliseconds page_pause{200};
constexpr std::chrono::seconds page_wait_max{30};
// A page with its last value, as it arrives and as it is passed on.
constexpr std::size_t page_memory_bytes = 4 << 20;

// The list comes first in a page.
std::size_t bytes_of_keys(std::string_view page) {
  std::size_t bytes = 0;
  for (protobuf::field_reader fields(page); fields.next() && fields.number() == 2 && fields.has_bytes();)
    bytes = static_cast<std::size_t>(fields.bytes().data() - page.data()) + fields.bytes().size();
  return bytes;
}

}  // namespace

void range_pages::read() {
  if (call_->is_over()) return;
  if (!head_.empty() && !memory_claim(call_->memory()).fits(page_memory_bytes)) return wait(no_memory_left());
  call_->submit(kv::etcd_read_request{kv::etcd_method::range, message_, header_.revision, after_},
                [self = shared_from_this()](result<kv::etcd_response> told) { self->on_page(std::move(told)); });
}

void range_pages::on_page(result<kv::etcd_response> told) {
  if (!told) return !head_.empty() && is_retryable(told.error().code) ? wait(told.error()) : call_->fail(told.error());
  waits_since_.reset();
  if (head_.empty()) {
    header_ = call_->header_of(*told);
    head_ = protobuf::encode(kahuna::etcd::empty_response{header_});
  }
  if (after_.empty()) tail_.clear();
  after_ = std::move(told->next);
  const auto page = told->message.view();
  const auto bytes = bytes_of_keys(page);
  tail_ += page.substr(bytes);
  take(told->message.share(page.substr(0, bytes)), after_.empty());
}

void range_pages::wait(const error& why) {
  const auto now = call_->thread().now();
  if (!waits_since_) waits_since_ = now;
  if (now - *waits_since_ >= page_wait_max) return call_->fail(why);
  if (why.code == errc::overloaded) release_memory();
  call_->after(page_pause, reader());
}

}  // namespace kahuna::ports::etcd
