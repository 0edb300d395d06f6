// The status with which a call of etcd's API ends: gRPC's code, and the text that clients compare.
#pragma once

#include <chrono>
#include <optional>
#include <string>

#include "core/base/errc.hpp"
#include "core/etcd/errors.hpp"

namespace kahuna::ports::etcd {

using kahuna::etcd::grpc_code;

struct status {
  grpc_code code = grpc_code::ok;
  std::string message{};
  std::optional<std::chrono::milliseconds> pause{};  // before a call that was refused as one too many is repeated
  // Follows the message, except in the field `error` of JSON, which Patroni compares.
  std::string advice{};

  bool is_ok() const { return code == grpc_code::ok; }
};

status status_of(const error& why);
// For an operator's command, whose caller needs to read why it cannot be done now.
status status_of_command(const error& why);
// "etcdserver: …", in etcd's words.
status refused(kahuna::etcd::failure what);

int http_status_of(grpc_code code);

// The body of an answer, and the last line of a stream.
std::string to_json(const status& why);
std::string to_json_line(const status& why);

}  // namespace kahuna::ports::etcd
