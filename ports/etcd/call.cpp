#include "ports/etcd/call.hpp"

#include <utility>

namespace kahuna::ports::etcd {

void call::make_lasting(call_record& record) {
  record.is_lasting = true;
  when_ending([weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->stop({grpc_code::unavailable, "etcdserver: server stopped"});
  });
}

void call::listen_once(std::function<void(std::string)> take) {
  listen([take = std::move(take), is_taken = std::make_shared<bool>(false)](std::optional<std::string> message) {
    if (!std::exchange(*is_taken, true)) take(std::move(message).value_or(""));
  });
}

bool call::allows(std::string_view deed, const access::needs& wanted) {
  if (by_ == nullptr) return false;
  const auto why = by_->login ? node_->judge(*by_->login, wanted, deed) : std::nullopt;
  if (why) fail(*why);
  return !why;
}

void call::after(std::chrono::milliseconds pause, std::function<void()> then) const {
  const auto timer = std::make_shared<executor::timer>();
  *timer = thread().after(pause, [timer, then = std::move(then)] { then(); });
}

void call::submit(kv::operation op, std::chrono::milliseconds within, answered done) {
  if (by_ == nullptr) return;
  if (const auto* asked = std::get_if<kv::etcd_watch_request>(&op); asked != nullptr && asked->wait_ms != 0)
    if (const auto [place, is_new] = waits_.try_emplace(asked->watch); is_new)
      place->second = {.first = asked->first, .range_end = asked->range_end, .watch = asked->watch};
  send_to_cluster(std::move(op), {.timeout = within},
                  [self = shared_from_this(), done = std::move(done)](kv::operation_response response) {
                    done(client::answer_as<kv::etcd_response>(std::move(response)));
                  });
}

void call::end_wait(std::uint64_t watch) {
  auto known = waits_.extract(watch);
  if (known && by_ != nullptr) cluster().submit(std::move(known.mapped()), [](const kv::operation_response&) {});
}

void call::release() {
  while (!waits_.empty()) end_wait(waits_.begin()->first);
  by_ = nullptr;
}

void call::ask(kv::operation op, std::function<void(kv::etcd_response)> then) {
  submit(std::move(op), [self = shared_from_this(), then = std::move(then)](result<kv::etcd_response> told) {
    told ? then(std::move(*told)) : self->fail(told.error());
  });
}

void call::relay(kv::operation op) {
  ask(std::move(op), [this](const kv::etcd_response& told) { answer(with_header(told)); });
}

std::string call::with_header(const kv::etcd_response& told) const {
  std::string message;
  protobuf::writer to(message);
  to(1, "header", std::optional(header_of(told)));
  message += told.message.view();
  return message;
}

}  // namespace kahuna::ports::etcd
