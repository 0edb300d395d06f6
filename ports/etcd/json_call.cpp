#include "ports/etcd/json_call.hpp"

#include <utility>

#include "ports/common/json_messages.hpp"
#include "ports/common/protocol_forms.hpp"

namespace kahuna::ports::etcd {

result<std::deque<std::string>> messages_in(const method& what, std::string_view body) {
  const error unreadable{errc::invalid_argument, "the body is not a JSON request of this method"};
  const auto values = common::values_in(body, what.is_stream ? json_messages_max : 1);
  if (values.size() > json_messages_max)
    return error{errc::invalid_argument, "the body has more than 8,192 messages; send them in several requests"};
  std::deque<std::string> messages;
  auto items_left = common::items_max;
  for (const auto value : values) {
    auto message = what.message_of(value, items_left);
    if (!message && items_left == 0)
      return error{errc::invalid_argument, "the lists of the body have more than 16,384 items; send fewer"};
    if (!message) return error{errc::invalid_argument, common::excess_nesting_in(value).value_or(unreadable.message)};
    messages.push_back(std::move(*message));
  }
  if (messages.empty() && !what.is_stream) messages.emplace_back();
  return messages;
}

void refuse(exchange& call, const status& why) {
  fields head{{"Content-Type", "application/json"}};
  common::add_retry_after(head, why.pause);
  call.answer(http_status_of(why.code), std::move(head), to_json(why));
}

json_call::json_call(std::shared_ptr<exchange> with, const method& what, std::shared_ptr<common::principal> by,
                     std::shared_ptr<common::call_context> context, node_pointer node)
    : call(std::move(by), std::move(context), std::move(node)), with_(std::move(with)), what_(what) {}

void json_call::begin() {
  const auto self = std::static_pointer_cast<json_call>(shared_from_this());
  if (with_->asked().body.size() <= common::bytes_handled_here) return serve(messages_in(what_, with_->take_body()));
  thread().work([&what = what_, body = std::make_shared<std::string>(
                                    with_->take_body())] { return messages_in(what, std::exchange(*body, {})); },
                [self](result<std::deque<std::string>> messages) { self->serve(std::move(messages)); });
}

void json_call::serve(result<std::deque<std::string>> messages) {
  if (!messages) return refuse(*with_, status_of(messages.error()));
  with_->when_left([weak = weak_from_this()] {
    if (const auto self = weak.lock()) static_cast<json_call&>(*self).leave();
  });
  if (what_.is_stream || what_.may_wait) make_lasting(with_->record());
  if (is_over_) return;
  if (!what_.is_stream) return what_.serve(shared_from_this(), std::move(messages->front()));
  messages_ = std::move(*messages);
  what_.serve(shared_from_this(), {});
}

void json_call::send(std::string message, std::function<void()> taken) {
  if (is_over_) return;
  if (!what_.is_stream) {
    answer_ = what_.json_of(message);
    return;
  }
  begin_stream();
  const auto bytes = message.size();
  output_->write({[&what = what_, message = std::move(message)] { return "{\"result\":" + what.json_of(message) + "}\n"; },
                  2 * bytes, std::move(taken), bytes});
}

void json_call::answer(std::string message) {
  if (is_over_ || what_.is_stream || message.size() <= common::bytes_handled_here) return call::answer(std::move(message));
  const auto held = std::make_shared<memory_claim>(memory());
  held->force(result_copies() * message.size());
  thread().work([&what = what_, message = std::make_shared<std::string>(
                                    std::move(message))] { return what.json_of(std::exchange(*message, {})); },
                [self = std::static_pointer_cast<json_call>(shared_from_this()), held](std::string text) {
                  self->answer_ = std::move(text);
                  self->end({});
                });
}

void json_call::answer_in_parts(std::vector<shared_bytes> parts) {
  std::size_t bytes = 0;
  for (const auto& part : parts) bytes += part.size();
  std::string whole;
  whole.reserve(bytes);
  for (auto& part : parts) whole += std::exchange(part, {}).view();
  answer(std::move(whole));
}

// Each part is written as an object of its own, and their brackets are cut away.
void json_call::begin_long_answer(std::string header, std::size_t) {
  if (is_over_) return;
  begin_stream();
  auto text = what_.json_of(header);
  text.pop_back();
  with_->write(std::move(text), {});
}

void json_call::send_items(std::string items, std::function<void()> taken) {
  if (is_over_) return;
  const auto held = std::make_shared<memory_claim>(memory());
  held->force(result_copies() * items.size());
  thread().work(
      [&what = what_, items = std::make_shared<std::string>(std::move(items))] {
        return what.json_of(std::exchange(*items, {}));
      },
      [self = std::static_pointer_cast<json_call>(shared_from_this()), held, taken = std::move(taken)](std::string text) {
        if (self->is_over_) return;
        text.resize(text.rfind(']'));
        text.replace(0, std::exchange(self->has_items_, true) ? text.find('[') + 1 : 1, ",");
        self->with_->write(std::move(text), taken);
      });
}

void json_call::end_long_answer(std::string rest) {
  if (is_over_) return;
  auto text = what_.json_of(rest);
  text.replace(0, 1, std::string(has_items_ ? "]" : "") + (text == "{}" ? "" : ","));
  with_->write(std::move(text), {});
  with_->end();
  end({});
}

void json_call::end(const status& how) {
  if (std::exchange(is_over_, true)) return;
  if (!what_.is_stream) {
    // A long answer that has not ended is cut off when this call is destroyed.
    if (!has_begun_ && how.is_ok())
      with_->answer(200, {{"Content-Type", "application/json"}}, std::move(answer_));
    else if (!has_begun_)
      refuse(*with_, how);
  } else {
    begin_stream();
    if (!how.is_ok() && how.code != grpc_code::unavailable)
      context().failed({"etcd", {}, what_.grpc_path, std::to_string(http_status_of(how.code))});
    if (!how.is_ok()) output_->write({[how] { return to_json_line(how); }});
    output_->end();
  }
  left_ = nullptr;
  release();
}

void json_call::listen(std::function<void(std::optional<std::string>)> take) {
  is_listened_to_ = take != nullptr;
  while (is_listened_to_ && !is_over_ && !messages_.empty()) {
    auto message = std::move(messages_.front());
    messages_.pop_front();
    take(std::move(message));
  }
  if (is_listened_to_) take(std::nullopt);
}

void json_call::begin_stream() {
  if (std::exchange(has_begun_, true)) return;
  with_->begin(200, {{"Content-Type", "application/json"}, {"X-Accel-Buffering", "no"}});
  if (what_.is_stream) output_ = std::make_shared<common::stream_writer>(with_, thread(), memory());
}

void json_call::leave() {
  is_over_ = true;
  if (output_ != nullptr) output_->drop();
  if (const auto left = std::exchange(left_, nullptr)) left();
  release();
}

}  // namespace kahuna::ports::etcd
