// Detects that partitions of a watch have no leader that answers. The absence of changes does not show that, so this regularly
// asks the leaders for the time.
//
// Pure: gets answers and the time since the beginning, and returns which partitions to ask and what to report.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "core/base/ids.hpp"

namespace kahuna::shell {

class leader_check {
 public:
  static constexpr std::chrono::milliseconds pause{1000};  // after an answer or a timeout
  static constexpr std::chrono::milliseconds timeout{2000};
  // Without any connection: within this time a client that must log in again is admitted, or refused, which ends the watch.
  static constexpr std::chrono::milliseconds timeout_unconnected{6000};

  explicit leader_check(const std::vector<partition_id>& partitions);

  // Returns the partitions to ask now. Each requires one answered().
  std::vector<partition_id> take_due(std::chrono::milliseconds now);
  void answered(partition_id partition, bool is_led, std::chrono::milliseconds now);

  // Returns a message once some partitions do not answer, and once all answer again; "": no news. `is_connected`: to any node.
  std::string take_news(std::chrono::milliseconds now, bool is_connected = true);
  // Whether the last report was that some do not answer.
  bool is_told() const { return is_told_; }

 private:
  struct asked_leader {
    partition_id partition{};
    bool is_asked = false;
    std::chrono::milliseconds ask_at{0};
    std::optional<std::chrono::milliseconds> silent_since{};
  };

  std::vector<asked_leader> leaders_;
  bool is_told_ = false;
  bool was_connected_ = true;
  std::chrono::milliseconds connection_changed_at_{0};  // when the first connection was made, or the last one lost
};

}  // namespace kahuna::shell
