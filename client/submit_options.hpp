// Options of a single operation that differ from the client's.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "core/base/ids.hpp"

namespace kahuna::client {

// Identifies a request passed on for another program, as by an HTTP server. A write repeated under it, even through another
// server, is applied once and gets the first answer.
struct request_origin {
  std::uint64_t client = 0;          // random, chosen by that program; not 0
  std::uint64_t number = 0;          // unique and rising within it, from 1
  std::uint64_t floor = 0;           // that program has the answers to all requests below this number
  std::uint32_t tries = 1;           // how often it was sent, this time included
  std::chrono::milliseconds age{0};  // since it was first sent
  // Of a transaction in one request that was aborted under earlier numbers: when its first attempt began. It keeps that age.
  timestamp began_at{};
};

struct submit_options {
  std::chrono::milliseconds timeout{0};  // without the operation's wait at its node; 0: the client's timeout
  std::optional<request_origin> origin{};
};

}  // namespace kahuna::client
