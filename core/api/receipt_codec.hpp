// How the answer of a transaction in one request is turned into a receipt and back. The cores get it from messages/codec.
#pragma once

#include <string>
#include <string_view>
#include <variant>

#include "core/api/operation.hpp"

namespace kahuna::kv {

// The order is on disk: append only.
using kept_answer = std::variant<error, run_and_commit_response, script_response, redis_response>;

struct receipt_codec {
  std::string (*encode)(const kept_answer& answer) = nullptr;
  result<kept_answer> (*decode)(std::string_view receipt) = nullptr;
};

}  // namespace kahuna::kv
