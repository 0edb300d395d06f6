// The load that the gateway's clients cause: counts it for `top` and the console's charts, and enforces the rate limits of
// users.
//
// Part of the gateway's broker, on its thread. The rules are pure: core/access/load_meter.hpp and rate_limiter.hpp. Requests of
// the http port arrive here too, so a user's limits hold for all interfaces together.
#pragma once

#include <cstdint>
#include <deque>

#include "core/access/activity_history.hpp"
#include "core/access/load_meter.hpp"
#include "core/access/rate_limiter.hpp"
#include "core/base/errc.hpp"
#include "core/base/time.hpp"

namespace kahuna::actors {

struct gateway_load {
  // `process` is drawn at each start.
  gateway_load(std::uint64_t process, instant now) : meter(now), activity(process) {}

  // The refusal of a request beyond its user's limit. It is sent late, which slows down a program that retries at once.
  struct delayed_refusal {
    std::uint64_t connection = 0;
    std::uint64_t sequence = 0;
    std::uint32_t attempt = 1;
    error why;
    instant due;
  };

  access::load_meter meter;
  access::activity_history activity;
  instant shares_due{};  // when other nodes next get this node's activity
  access::rate_limiter limiter;
  std::deque<delayed_refusal> refusals;  // by `due`
};

}  // namespace kahuna::actors
