// Shows the errors with which the http port and the Redis port answer: in a metric, in the console's chart and in the log. The
// ports' threads share it.
//
// Whatever callers send, the number of series is bounded, and so is the rate of lines in the log.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <tuple>

#include "actors/shared_load_meter.hpp"
#include "core/base/event_log.hpp"
#include "node/monitoring/prometheus_metrics.hpp"
#include "ports/served_call.hpp"

namespace kahuna::node {

class failure_monitor {
 public:
  static constexpr std::size_t callers_names_max = 32;  // of methods that no door has; further ones count as "unknown"
  static constexpr std::size_t lines_in_a_minute_max = 10;
  static constexpr std::chrono::minutes line_repeated_after{10};

  // All must outlive it.
  failure_monitor(prometheus_metrics& metrics, actors::shared_load_meter& load, event_log& events)
      : metrics_(metrics), load_(load), events_(events) {}

  void count(const ports::failed_request& failed, instant now);

 private:
  struct series {
    prometheus::Counter* counter = nullptr;
    std::optional<instant> logged_at{};
  };

  std::string name_of(const ports::failed_request& failed);
  bool take_line(series& of, instant now);

  prometheus_metrics& metrics_;
  actors::shared_load_meter& load_;
  event_log& events_;
  std::mutex mutex_;                                                            // guards the members below
  std::map<std::tuple<std::string, std::string, std::string>, series> series_;  // by door, name and reason
  std::set<std::string, std::less<>> callers_names_;
  instant minute_ends_at_{};
  std::size_t lines_ = 0;  // in this minute
};

}  // namespace kahuna::node
