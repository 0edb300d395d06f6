#include "actors/cluster/clock_monitor.hpp"

#include <chrono>

namespace kahuna::actors {

namespace {

constexpr std::chrono::seconds judge_interval{1};
constexpr std::chrono::minutes log_interval{10};

}  // namespace

std::string clock_trouble(const node_clock::wall_state& wall) {
  if (std::chrono::abs(wall.ahead) <= std::chrono::milliseconds(node_clock::ahead_ms_max)) return "";
  const auto off = std::to_string(std::chrono::round<std::chrono::seconds>(std::chrono::abs(wall.ahead)).count()) + " s " +
                   (wall.ahead.count() > 0 ? "ahead of" : "behind");
  if (wall.is_outvoted)
    return "the clock of this machine is " + off +
           " the cluster's time, and the other machines disagree with it; correct this clock";
  return "the clock of this machine is " + off +
         " the cluster's time; correct the clocks of all machines. The cluster follows them slowly, so that no lock ends "
         "early; to apply them at once, stop all nodes, then start them";
}

std::optional<std::string> clock_monitor::look(instant now) {
  clock_.look_at_wall();
  if (now < judged_at_ + judge_interval) return std::nullopt;
  judged_at_ = now;
  auto trouble = clock_trouble(clock_.state_of_wall());
  const bool is_news = trouble_.empty() || now >= logged_at_ + log_interval;
  if (!trouble.empty() && is_news) {
    logged_at_ = now;
    events_.write(severity::warn, "clock is off", {{"reason", trouble}});
  }
  if (trouble == trouble_) return std::nullopt;
  trouble_ = trouble;
  return trouble;
}

}  // namespace kahuna::actors
