// The table of the original's calls: their names in gRPC and REST, their numbers in streams, and the functions that serve them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "core/base/errc.hpp"
#include "ports/original/backend.hpp"

namespace kahuna::ports::original {

// `item`: protocol buffers in a stream of calls.
enum class form : std::uint8_t { protobuf, item, json };

// Of a call about several keys.
inline constexpr std::size_t call_items_max = 20'000;
// The C# client accepts messages of 4 MiB. A longer one breaks the stream that it shares between calls.
inline constexpr std::size_t item_answer_bytes_max = (4 << 20) - 64;

// Gets the answer in the request's form. An error is a refusal for which protocol buffers of that answer have no field.
using call_done = std::function<void(result<std::string>)>;

struct call {
  std::string_view name() const { return grpc_path.empty() ? rest_path : grpc_path; }
  // Calls `done` once.
  void serve(const backend_pointer& cluster, form how, std::string message, call_done done) const;

  std::string_view grpc_path;  // "/KeyValuer/TrySetKeyValue"
  std::string_view rest_path;  // "/v1/kv/try-set"; or empty
  int item;                    // the field number of its message in a stream item; 0: not available in streams
  void (*run)(const backend_pointer& cluster, form how, std::string message, call_done done);
};

// nullptr: there is no such call.
const call* find_grpc(std::string_view path);
const call* find_rest(std::string_view path);

// A stream of calls: each item is a call of the stream's service.
struct stream {
  std::string_view grpc_path;
  std::string_view service;  // "/Locker/"
};
const stream* find_stream(std::string_view path);
const call* find_item(const stream& of, int item);

}  // namespace kahuna::ports::original
