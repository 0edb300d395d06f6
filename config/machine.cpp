#include "config/machine.hpp"

#include <sched.h>

#include <algorithm>
#include <array>
#include <fstream>
#include <thread>
#include <vector>

namespace kahuna::config {

namespace {

// The folders of this process's control group and of those above it. Each has the files of one version only.
std::vector<std::string> groups_with(const std::string& controller, const std::string& root) {
  std::vector<std::string> folders;
  std::ifstream groups(root + "/proc/self/cgroup");
  // "0::/system.slice/kahuna.service" in version 2, "4:cpu,cpuacct:/docker/1f2e" in version 1.
  for (std::string line; std::getline(groups, line);) {
    const auto first = line.find(':'), second = line.find(':', first + 1);
    if (second == std::string::npos) continue;
    const auto controllers = ',' + line.substr(first + 1, second - first - 1) + ',';
    const bool is_version_2 = controllers == ",,";
    if (!is_version_2 && !controllers.contains(',' + controller + ',')) continue;
    const auto top = root + "/sys/fs/cgroup" + (is_version_2 ? "" : '/' + controller);
    // In a container the path may name groups that are not mounted, and the container's own is at the top.
    for (auto path = line.substr(second + 1);; path.erase(path.rfind('/'))) {
      folders.push_back(top + path);
      if (!path.contains('/')) break;
    }
  }
  return folders;
}

std::int64_t cores_of_affinity() {
  std::array<cpu_set_t, 8> sets{};  // each has 1,024 cores
  if (::sched_getaffinity(0, sizeof sets, sets.data()) != 0) return std::thread::hardware_concurrency();
  return CPU_COUNT_S(sizeof sets, sets.data());
}

}  // namespace

std::optional<std::size_t> read_container_limit(const std::string& root) {
  // The kernel reports a number near 2^63 for a group without a limit.
  constexpr std::size_t limit_max = std::size_t{1} << 60;
  std::size_t lowest = limit_max;
  for (const auto& folder : groups_with("memory", root))
    for (const auto* name : {"/memory.max", "/memory.high", "/memory.limit_in_bytes"})
      if (std::size_t limit = 0; std::ifstream(folder + name) >> limit && limit != 0) lowest = std::min(lowest, limit);
  return lowest != limit_max ? std::optional(lowest) : std::nullopt;
}

std::uint32_t usable_cores(const std::string& root) {
  auto cores = cores_of_affinity();
  for (const auto& folder : groups_with("cpu", root)) {
    // Without a quota, version 2 has the word "max", and version 1 has -1.
    std::int64_t quota = 0, period = 0;
    const bool is_read =
        std::ifstream(folder + "/cpu.max") >> quota >> period ||
        (std::ifstream(folder + "/cpu.cfs_quota_us") >> quota && std::ifstream(folder + "/cpu.cfs_period_us") >> period);
    if (is_read && quota > 0 && period > 0) cores = std::min(cores, (quota - 1) / period + 1);
  }
  return static_cast<std::uint32_t>(std::max<std::int64_t>(cores, 1));
}

}  // namespace kahuna::config
