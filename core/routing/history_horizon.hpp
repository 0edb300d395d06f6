// Decides how much history a rule keeps while short disks press it (history_pressure.hpp). Pure.
//
// That age is the rule's *horizon*, and it is the same in all partitions. It begins at half the age of the oldest history. It
// is halved again after the leaders have swept up to it and a pause has let the space come back. The pause is skipped only if
// all partitions together are known to have lost little. A horizon outlasts the pressure by one pause, or a disk that wavers
// around a mark would cause a halving each time.
//
// Each node owns one of these, and tells the others its horizons and the progress of the partitions that it leads. Any node may
// halve, and the shortest horizon wins. Nodes that halve at once reach the same result, so none of them is indispensable, and
// reports may be lost or repeated. Nothing is stored: a restarted node learns the horizons from the others.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/base/fields.hpp"
#include "core/base/time.hpp"

namespace kahuna::routing {

// How far the leaders of some partitions have carried out a horizon. A partition in which readers hold the history is neither
// sweeping nor swept.
struct horizon_report {
  std::string prefix{};             // of the rule
  std::uint64_t kept_ms = 0;        // the horizon; 0: it is not chosen yet
  std::uint64_t oldest_age_ms = 0;  // of the history; only until the horizon is chosen
  std::uint32_t sweeping = 0;       // partitions
  std::uint32_t swept = 0;
  std::uint32_t measured = 0;       // swept partitions in which no earlier leader can have removed a part
  std::uint64_t removed_bytes = 0;  // by the swept partitions, for this horizon
  std::uint64_t history_bytes = 0;  // that they had before

  KAHUNA_FIELDS(horizon_report, prefix, kept_ms, oldest_age_ms, sweeping, swept, measured, removed_bytes, history_bytes)
};

class history_horizons {
 public:
  static constexpr std::uint64_t kept_ms_min = 15'000;

  // `pressed` has all rules that give way in some partition, by prefix, with the number of those partitions. `reports` are the
  // newest ones of all nodes, this one included.
  void step(const std::map<std::string, std::size_t>& pressed, const std::vector<horizon_report>& reports, instant now);

  bool is_idle() const { return rules_.empty(); }
  // Returns 0 if the rule has no horizon.
  std::uint64_t kept_ms(const std::string& prefix) const;
  // Returns this node's report on each horizon, given those of its partitions.
  std::vector<horizon_report> sum_up(const std::vector<horizon_report>& reports) const;

 private:
  struct horizon {
    std::uint64_t kept_ms = 0;
    std::optional<instant> swept_at{};
    std::optional<instant> released_at{};  // the rule has not been pressed since then
    bool was_released = false;             // so the reports lack what was removed before
  };

  std::map<std::string, horizon> rules_;  // by prefix
};

}  // namespace kahuna::routing
