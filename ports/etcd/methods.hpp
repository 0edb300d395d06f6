// The table of etcd's methods: each row has a method's names in gRPC and JSON, its messages, and the function that serves it.
#pragma once

#include <array>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "ports/etcd/call.hpp"

namespace kahuna::ports::etcd {

struct method {
  std::string_view grpc_path;                  // "/etcdserverpb.KV/Range"
  std::array<std::string_view, 2> json_paths;  // "/kv/range", after the version; the second may be empty
  bool is_stream = false;
  std::optional<std::string> (*message_of)(std::string_view json, std::size_t& items_left);
  std::string (*json_of)(std::string_view message);
  void (*serve)(const call_pointer& call, std::string message);  // a stream is served without a message
  bool may_wait = false;     // for as long as its caller likes, although it has a single answer
  bool needs_login = false;  // not for the anonymous user, whose password any caller could change otherwise
};

// nullptr: there is no such method.
const method* find_grpc(std::string_view path);
const method* find_json(std::string_view path);

// Returns why a method of etcd is not served, with the alternative; nullopt: etcd has no such method.
std::optional<status> why_not_served(std::string_view path);

}  // namespace kahuna::ports::etcd
