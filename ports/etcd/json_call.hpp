// A call of etcd's API received as JSON. Each message of a stream's answer is a line and a chunk of its own.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/errc.hpp"
#include "ports/common/stream_writer.hpp"
#include "ports/etcd/call.hpp"
#include "ports/etcd/methods.hpp"
#include "ports/exchange.hpp"

namespace kahuna::ports::etcd {

// Of the body of a stream.
inline constexpr std::size_t json_messages_max = 8'192;

// Returns the messages of a body as protocol buffers; exactly one, unless the method is a stream. Pure. Error:
// invalid_argument.
result<std::deque<std::string>> messages_in(const method& what, std::string_view body);

void refuse(exchange& call, const status& why);

class json_call final : public call {
 public:
  json_call(std::shared_ptr<exchange> with, const method& what, std::shared_ptr<common::principal> by,
            std::shared_ptr<common::call_context> context, node_pointer node);

  // Reads the body, and serves the method.
  void begin();

  const request& asked() const override { return with_->asked(); }
  void send(std::string message, std::function<void()> taken) override;
  void end(const status& how) override;
  void answer(std::string message) override;
  void answer_in_parts(std::vector<shared_bytes> parts) override;
  void begin_long_answer(std::string header, std::size_t bytes) override;
  void send_items(std::string items, std::function<void()> taken) override;
  void end_long_answer(std::string rest) override;
  void listen(std::function<void(std::optional<std::string>)> take) override;

 private:
  // The message, its decoded form, and base64 in a text that grows.
  std::size_t result_copies() const override { return 5; }
  void serve(result<std::deque<std::string>> messages);
  void begin_stream();
  void leave();

  const std::shared_ptr<exchange> with_;
  const method& what_;
  std::deque<std::string> messages_;  // not yet taken
  std::string answer_;
  std::shared_ptr<common::stream_writer> output_;  // of a stream that has begun
  bool is_listened_to_ = false;
  bool has_begun_ = false;
  bool has_items_ = false;  // of a long answer
};

}  // namespace kahuna::ports::etcd
