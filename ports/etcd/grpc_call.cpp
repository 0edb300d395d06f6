#include "ports/etcd/grpc_call.hpp"

#include <algorithm>
#include <utility>

#include "ports/common/protocol_forms.hpp"

namespace kahuna::ports::etcd {

grpc_call::grpc_call(std::shared_ptr<rpc_exchange> with, std::shared_ptr<common::principal> by,
                     std::shared_ptr<common::call_context> context, node_pointer node)
    : call(std::move(by), std::move(context), std::move(node)), with_(std::move(with)) {
  const auto& head = with_->asked().head;
  if (const auto said = head.find("grpc-timeout"))
    if (const auto time = common::timeout_in(*said)) deadline_ = thread().now() + *time;
  requires_leader_ = head.find("hasleader") == "true";
}

void grpc_call::begin(const method& what) {
  with_->when_left([weak = weak_from_this()] {
    const auto self = std::static_pointer_cast<grpc_call>(weak.lock());
    if (self == nullptr || std::exchange(self->is_over_, true)) return;
    self->timer_.reset();
    if (const auto left = std::exchange(self->left_, nullptr)) left();
    self->release();
  });
  if (deadline_) {
    const auto left = std::chrono::duration_cast<std::chrono::milliseconds>(*deadline_ - thread().now());
    timer_ = thread().after(std::max(left, std::chrono::milliseconds(0)), [weak = weak_from_this()] {
      const auto self = std::static_pointer_cast<grpc_call>(weak.lock());
      if (self == nullptr) return;
      self->stop({grpc_code::deadline_exceeded, "context deadline exceeded"});
    });
  }
  if (what.is_stream) {
    make_lasting(with_->record());
    return what.serve(shared_from_this(), {});
  }
  with_->listen([self = std::static_pointer_cast<grpc_call>(shared_from_this()), &what](std::optional<std::string> message) {
    if (std::exchange(self->is_served_, true)) return;
    if (message && what.may_wait) self->make_lasting(self->with_->record());
    message ? what.serve(self, std::move(*message)) : self->end({grpc_code::invalid_argument, "the call has no message"});
  });
}

void grpc_call::send(std::string message, std::function<void()> taken) {
  if (!is_over_) with_->send(std::move(message), std::move(taken));
}

void grpc_call::end(const status& how) {
  if (std::exchange(is_over_, true)) return;
  timer_.reset();
  left_ = nullptr;
  if (how.pause) with_->ask_for_pause(*how.pause);
  with_->end(static_cast<int>(how.code), how.message);
  release();
}

void grpc_call::answer(std::string message) {
  if (std::exchange(is_over_, true)) return;
  timer_.reset();
  left_ = nullptr;
  with_->answer(std::move(message));
  release();
}

void grpc_call::answer_in_parts(std::vector<shared_bytes> parts) {
  if (is_over_) return;
  with_->answer_in_parts(std::move(parts));
  end({});
}

void grpc_call::begin_long_answer(std::string header, std::size_t bytes) {
  if (is_over_) return;
  with_->begin_message(bytes);
  with_->send_part(std::move(header), {});
}

void grpc_call::send_items(std::string items, std::function<void()> taken) {
  if (!is_over_) with_->send_part(std::move(items), std::move(taken));
}

void grpc_call::end_long_answer(std::string rest) {
  if (!rest.empty()) send_items(std::move(rest), {});
  end({});
}

std::chrono::milliseconds grpc_call::timeout() const {
  constexpr std::chrono::milliseconds least(1), most(60'000);
  if (!deadline_) return call::timeout();
  return std::clamp(std::chrono::duration_cast<std::chrono::milliseconds>(*deadline_ - thread().now()), least, most);
}

}  // namespace kahuna::ports::etcd
