#include "ports/original/item_stream.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "core/base/protobuf.hpp"
#include "ports/original/messages.hpp"

namespace kahuna::ports::original {

namespace {

constexpr int type_field = 1, number_field = 2;
constexpr int malformed = 3;  // gRPC's INVALID_ARGUMENT
constexpr int stream_unavailable = 14;

// The number that the answer repeats, and the call's message.
struct stream_item {
  std::uint64_t type = 0;
  std::uint64_t number = 0;
  int call = 0;
  std::string message{};
};

std::optional<stream_item> read_item(std::string_view bytes) {
  stream_item item;
  protobuf::field_reader fields(bytes);
  while (fields.next()) {
    if (fields.number() == type_field) {
      item.type = fields.value();
    } else if (fields.number() == number_field) {
      item.number = fields.value();
    } else if (fields.has_bytes()) {
      item.call = fields.number();
      item.message = fields.bytes();
    }
  }
  return fields.is_good() ? std::optional(std::move(item)) : std::nullopt;
}

std::string write_item(std::uint64_t type, std::uint64_t number, int call, std::string message) {
  std::string bytes;
  protobuf::writer to(bytes);
  to(type_field, "", type);
  to(number_field, "", number);
  if (call != 0) to(call, "", std::optional(std::move(message)));
  return bytes;
}

}  // namespace

void item_stream::start() {
  with_->when_draining([weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->finish();
  });
  listen();
}

void item_stream::finish() {
  is_finishing_ = true;
  with_->listen({});
  end_if_done();
}

void item_stream::end_if_done() {
  if (awaited_ + unread_ != 0) return;
  if (has_input_ended_)
    with_->end(0);
  else if (is_finishing_)
    with_->end(stream_unavailable, "this node ends the stream, and has applied no unanswered item; send those again");
}

void item_stream::listen() {
  with_->listen([self = shared_from_this()](const std::optional<std::string>& item) {
    if (item) return self->take(*item);
    self->has_input_ended_ = true;
    self->end_if_done();
  });
}

void item_stream::take(const std::string& bytes) {
  auto item = read_item(bytes);
  if (!item) return with_->end(malformed, "an item of the stream is malformed");
  ++awaited_;
  pause_if_full();
  // The C# client raises an error for an answer without a message.
  const auto answer_item = [self = shared_from_this(), type = item->type, number = item->number,
                            call = item->call](result<std::string> message) {
    self->answer(message ? write_item(type, number, call, std::move(*message)) : write_item(type, number, 0, {}));
  };
  const auto* asked = find_item(of_, item->call);
  // Answers even unknown items, since their callers would wait for half a minute.
  if (asked == nullptr) {
    make_backend_()->note_failure("unimplemented");
    return answer_item(protobuf::encode(plain_answer{}));
  }
  asked->serve(make_backend_(), form::item, std::move(item->message), answer_item);
}

void item_stream::answer(std::string item) {
  const auto bytes = item.size();
  --awaited_;
  ++unread_;
  unread_bytes_ += bytes;
  expected_bytes_ = std::max(bytes, expected_bytes_ / 2);
  pause_if_full();
  with_->send(std::move(item), [self = shared_from_this(), bytes] { self->was_read(bytes); });
}

void item_stream::was_read(std::size_t bytes) {
  --unread_;
  unread_bytes_ -= bytes;
  if (is_paused_ && !is_finishing_ && !is_full(2)) {
    is_paused_ = false;
    listen();
  }
  end_if_done();
}

bool item_stream::is_full(std::size_t parts) const {
  return awaited_ + unread_ >= items_max / parts || unread_bytes_ + awaited_ * expected_bytes_ >= bytes_max / parts;
}

void item_stream::pause_if_full() {
  if (is_paused_ || !is_full(1)) return;
  is_paused_ = true;
  with_->listen({});
}

}  // namespace kahuna::ports::original
