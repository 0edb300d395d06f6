// A connection to a gRPC server, for one call at a time. It blocks. nghttp2 does HTTP/2.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "cli/transfer/remote/server_address.hpp"
#include "core/base/errc.hpp"

namespace kahuna::cli {

class grpc_channel {
 public:
  // Errors: invalid_argument (a file or the server's certificate is not accepted), unavailable.
  static result<std::unique_ptr<grpc_channel>> open(const server_address& to);
  grpc_channel(const grpc_channel&) = delete;
  grpc_channel& operator=(const grpc_channel&) = delete;
  ~grpc_channel();

  // `token`: etcd's; may be empty. Errors: unavailable (the connection is lost, or the server says so), invalid_argument (any
  // other refusal, with the server's text).
  //
  // For a stream of answers, `wants_more` gets each one until it returns false. That one is returned, and the channel must not
  // be used again.
  using stream_reader = std::function<bool(std::string_view answer)>;
  result<std::string> call(std::string_view path, std::string_view message, std::string_view token,
                           const stream_reader& wants_more = {});

  // Asks the same port by HTTP/1. Returns the beginning of the answer, from its status line on; empty: there is none.
  static std::string peek_at_page(const server_address& to, std::string_view path);

 private:
  struct state;
  explicit grpc_channel(std::unique_ptr<state> opened);

  std::unique_ptr<state> state_;
};

}  // namespace kahuna::cli
