// etcd's Range and RangeStream, in bounded memory.
#include <memory>
#include <utility>
#include <vector>

#include "core/etcd/range.hpp"
#include "ports/etcd/range_pages.hpp"
#include "ports/etcd/services.hpp"

namespace kahuna::ports::etcd {

namespace {

namespace messages = kahuna::etcd;

// Protocol buffers cannot be longer.
constexpr std::size_t message_bytes_max = INT32_MAX;
// Keys that are sorted are held as they came, decoded, and encoded again.
constexpr std::size_t sorted_copies = 3;
constexpr std::size_t decoded_key_bytes = 2 * sizeof(messages::key_value);

std::string joined(std::string head, std::string_view keys, std::string_view tail) {
  head.reserve(head.size() + keys.size() + tail.size());
  return std::move(head.append(keys).append(tail));
}

// Returns a range_stream_response.
std::string chunk_of(std::string_view part) {
  std::string chunk;
  protobuf::writer(chunk).counted(1, [&] { chunk += part; });
  return chunk;
}

// An answer in the order of its keys. gRPC sends the length of a message first, so one that is too long to be held is read
// twice: to be measured, and to be sent page by page.
class plain_range final : public range_pages {
 public:
  using range_pages::range_pages;

 private:
  enum class phase : std::uint8_t { holding, measuring, sending };

  void take(shared_bytes keys, bool is_last) override {
    if (phase_ == phase::sending) return send(keys.view(), is_last);
    if (is_last && bytes_ == 0) return call_->answer(joined(std::move(head_), keys.view(), tail_));
    bytes_ += keys.size();
    if (phase_ == phase::holding) hold(std::move(keys));
    const auto whole = head_.size() + bytes_ + tail_.size();
    if (whole > message_bytes_max) return call_->end(refused(messages::failure::answer_too_large));
    if (is_last && phase_ == phase::holding) return answer();
    if (is_last) {
      phase_ = phase::sending;
      call_->begin_long_answer(head_, whole);
    }
    read();
  }

  void hold(shared_bytes keys) {
    if (!meter_) meter_ = call_->new_meter();
    if (meter_->add(keys.size())) return release_memory();
    pages_.push_back(std::move(keys));
  }

  void answer() {
    pages_.insert(pages_.begin(), std::move(head_));
    pages_.emplace_back(std::move(tail_));
    call_->answer_in_parts(std::move(pages_));
  }

  void release_memory() override {
    if (phase_ != phase::holding || bytes_ == 0) return;
    phase_ = phase::measuring;
    pages_.clear();
    meter_.reset();
  }

  void send(std::string_view keys, bool is_last) {
    if (keys.size() > bytes_ || (is_last && keys.size() != bytes_))
      return call_->end({grpc_code::internal, "the keys of a revision have changed while they were sent; repeat the call"});
    bytes_ -= keys.size();
    auto then = is_last ? [call = call_, tail = tail_] { call->end_long_answer(tail); } : reader();
    keys.empty() ? then() : call_->send_items(std::string(keys), std::move(then));
  }

  phase phase_ = phase::holding;
  std::size_t bytes_ = 0;  // of the keys; while they are sent, of those that are left
  std::vector<shared_bytes> pages_;
  std::unique_ptr<result_meter> meter_;
};

// Each page is a message, and the last one has the header and the count.
class streamed_range final : public range_pages {
 public:
  using range_pages::range_pages;

 private:
  void take(shared_bytes page, bool is_last) override {
    const auto keys = page.view();
    if (is_last) return call_->answer(chunk_of(joined(head_, keys, tail_)));
    keys.empty() ? read() : call_->send(chunk_of(keys), reader());
  }
};

// Holds the keys until the last page has come. With a limit, it drops those that can no longer be among the first ones.
class sorted_range final : public range_pages {
 public:
  sorted_range(call_pointer by, std::string message, messages::range_request asked, bool is_stream)
      : range_pages(std::move(by), std::move(message)), asked_(std::move(asked)), is_stream_(is_stream) {}

 private:
  void take(shared_bytes page, bool is_last) override {
    const auto keys = page.view();
    // The leader has sorted a single page.
    if (is_last && !meter_) return answer(joined(head_, keys, tail_));
    if (!hold(keys)) return;
    keys_ += keys;
    is_last || (asked_.limit > 0 && keys_.size() > 2 * kept_bytes_) ? sort(is_last) : read();
  }

  // Both return false if they have ended the call.
  bool hold(std::string_view keys) {
    if (!meter_) meter_ = std::make_unique<result_meter>(call_->memory(), sorted_copies);
    std::size_t count = 0;
    for (protobuf::field_reader fields(keys); fields.next();) ++count;
    return has_room(meter_->add(keys.size())) && has_room(meter_->reserve(count * decoded_key_bytes));
  }
  bool has_room(const std::optional<error>& why) {
    if (why) call_->end(why->code == errc::overloaded ? status_of(*why) : refused(messages::failure::answer_too_large));
    return !why;
  }

  void sort(bool is_last) {
    const auto self = std::static_pointer_cast<sorted_range>(shared_from_this());
    call_->thread().work([self, is_last] { return self->sorted(is_last); },
                         [self, is_last](result<std::string> made) {
                           made ? self->on_sorted(std::move(*made), is_last) : self->call_->fail(made.error());
                         });
  }

  // On a worker. Returns the whole answer after the last page, and before that the keys to keep, with `more` if some were
  // dropped.
  result<std::string> sorted(bool is_last) {
    if (is_last) keys_ += tail_;
    auto whole = protobuf::decode<messages::range_response>(std::exchange(keys_, {}));
    if (!whole) return error{errc::internal, "cannot decode the pages of a range"};
    auto order = asked_;
    order.keys_only = order.keys_only && is_last;
    messages::finish_range(order, *whole);
    if (is_last) whole->header = header_;
    return protobuf::encode(*whole);
  }

  void on_sorted(std::string made, bool is_last) {
    meter_.reset();
    if (is_last) {
      if (has_room(call_->new_meter()->add(made.size()))) answer(std::move(made));
      return;
    }
    keys_ = std::move(made);
    kept_bytes_ = keys_.size();
    if (hold(keys_)) read();
  }

  void answer(std::string whole) { call_->answer(is_stream_ ? chunk_of(whole) : std::move(whole)); }

  const messages::range_request asked_;
  const bool is_stream_;
  std::string keys_;
  std::size_t kept_bytes_ = 0;  // by the last sorting
  std::unique_ptr<result_meter> meter_;
};

void serve(const call_pointer& call, std::string message, bool is_stream) {
  auto asked = protobuf::decode<messages::range_request>(message);
  if (!asked) return call->end(refused(messages::failure::malformed));
  if (messages::is_sorted(*asked))
    return std::make_shared<sorted_range>(call, std::move(message), std::move(*asked), is_stream)->read();
  is_stream ? std::make_shared<streamed_range>(call, std::move(message))->read()
            : std::make_shared<plain_range>(call, std::move(message))->read();
}

}  // namespace

void serve_range(const call_pointer& call, std::string message) { serve(call, std::move(message), false); }

void serve_range_stream(const call_pointer& call, std::string) {
  call->listen_once([call](std::string message) { serve(call, std::move(message), true); });
}

}  // namespace kahuna::ports::etcd
