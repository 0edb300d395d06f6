#include "client/internal/blocking_call.hpp"

#include <algorithm>
#include <string>

namespace kahuna::client {

blocking_call::blocking_call(const client_channel& channel, call_limit limit)
    : blocking_call(
          [&channel](const std::function<void()>& errand) { channel.run_later ? channel.run_later({}, errand) : errand(); },
          limit) {}

bool blocking_call::may_go_on() {
  const auto lasted = std::chrono::ceil<std::chrono::milliseconds>(std::chrono::steady_clock::now() - began_);
  const auto silence_max = std::max(limit_.silence, call_limit::silence_min);
  if (lasted + silence_max < limit_.total) return true;  // most calls end without an errand
  if (has_errand_run_ == nullptr || *has_errand_run_) {
    has_errand_run_ = std::make_shared<std::atomic<bool>>(false);
    silence_ = {};
    run_([has_run = has_errand_run_] { *has_run = true; });
  }
  silence_ += look_interval;
  has_given_up_ = has_given_up_ || (lasted >= limit_.total && silence_ >= silence_max);
  return !has_given_up_;
}

error blocking_call::failure() const {
  return {limit_.is_write ? errc::timeout : errc::unavailable,
          std::string("the client's thread is blocked, or its actor has ended") +
              (limit_.is_write ? ", and the request may still be applied" : "") +
              "; do not wait in a callback, and make only calls that begin with submit there"};
}

}  // namespace kahuna::client
