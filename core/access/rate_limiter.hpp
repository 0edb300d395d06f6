// Enforces the rate limits of users on one node, with a token bucket for requests and one for bytes. Pure.
//
// A bucket holds the tokens of one second. A request is admitted unless a bucket is in debt, and is charged afterwards, since
// the size of its answer is not known before. So a request that is larger than the limit of a second succeeds too.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "core/access/access_record.hpp"
#include "core/api/request_summary.hpp"
#include "core/base/errc.hpp"
#include "core/base/time.hpp"

namespace kahuna::access {

// Whether a request is served beyond its user's limits: it keeps a session or a lease alive, gives something back, or continues
// a transaction, which may hold locks.
bool is_exempt_from_limits(const kv::operation& op, const kv::request_summary& summary);

// Whether a user's limit has refused a request. Nodes delay that answer, so a client may repeat the request at once.
bool is_over_limit(const kv::operation_response& response);

class rate_limiter {
 public:
  static constexpr std::chrono::seconds debt_max{60};

  // Returns overloaded with the pause, or nullopt if the request may go on.
  std::optional<error> refusal(std::string_view user, const rate_limits& limits, instant now);
  void charge(std::string_view user, const rate_limits& limits, std::size_t requests, std::size_t bytes, instant now);
  // Forgets users whose buckets are full.
  void forget_idle(instant now);

 private:
  // Tokens are counted as the seconds that they take to come.
  struct buckets {
    rate_limits limits{};
    instant filled_at{};
    double request_seconds = 1;
    double byte_seconds = 1;
  };

  buckets& filled(std::string_view user, const rate_limits& limits, instant now);

  std::map<std::string, buckets, std::less<>> users_;
};

}  // namespace kahuna::access
