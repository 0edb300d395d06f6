// What a process may use of its machine.
#define CAF_SUITE machine
#include "config/machine.hpp"

#include <sched.h>

#include <filesystem>
#include <fstream>
#include <future>
#include <vector>

#include "caf/test/unit_test.hpp"
#include "tests/support/process.hpp"

using namespace kahuna;
using namespace kahuna::config;

namespace {

using files = std::vector<std::pair<std::string, std::string>>;

template <class Read>
auto read_from(const files& all, Read read) {
  const testing::temporary_directory root;
  for (const auto& [name, text] : all) {
    const auto path = std::filesystem::path(root.path()) / name;
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << text;
  }
  return read(root.path());
}

// In MiB; 0: there is none.
std::size_t limit_by(const files& all) { return read_from(all, read_container_limit).value_or(0) >> 20; }
std::uint32_t cores_by(const files& all) { return read_from(all, usable_cores); }

}  // namespace

CAF_TEST(the lowest limit of the control groups counts) {
  CAF_CHECK_EQUAL(limit_by({{"proc/self/cgroup", "0::/\n"}, {"sys/fs/cgroup/memory.max", "671088640\n"}}), 640u);
  CAF_CHECK_EQUAL(limit_by({{"proc/self/cgroup", "0::/\n"}, {"sys/fs/cgroup/memory.max", "max\n"}}), 0u);
  CAF_CHECK_EQUAL(limit_by({{"proc/self/cgroup", "0::/a.slice/b.service\n"},
                            {"sys/fs/cgroup/a.slice/b.service/memory.max", "1073741824\n"},
                            {"sys/fs/cgroup/a.slice/memory.max", "536870912\n"}}),
                  512u);
  const std::pair<std::string, std::string> version_1{"proc/self/cgroup", "5:cpu:/\n4:memory:/docker/1f2e\n"};
  CAF_CHECK_EQUAL(limit_by({version_1, {"sys/fs/cgroup/memory/memory.limit_in_bytes", "268435456\n"}}), 256u);
  CAF_CHECK_EQUAL(limit_by({version_1, {"sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712\n"}}), 0u);
  CAF_CHECK_EQUAL(limit_by({}), 0u);
}

CAF_TEST(the limit at which the kernel throttles counts too) {
  const files both{{"proc/self/cgroup", "0::/\n"},
                   {"sys/fs/cgroup/memory.max", "671088640\n"},
                   {"sys/fs/cgroup/memory.high", "536870912\n"}};
  CAF_CHECK_EQUAL(limit_by(both), 512u);
}

CAF_TEST(a quota bounds the cores) {
  const auto all = cores_by({});
  const std::pair<std::string, std::string> version_2{"proc/self/cgroup", "0::/a/b\n"},
      version_1{"proc/self/cgroup", "3:cpu,cpuacct:/c\n"};
  CAF_CHECK_EQUAL(cores_by({version_2, {"sys/fs/cgroup/a/b/cpu.max", "max 100000\n"}}), all);
  CAF_CHECK_EQUAL(cores_by({version_2, {"sys/fs/cgroup/a/cpu.max", "50000 100000\n"}}), 1u);
  CAF_CHECK_EQUAL(cores_by({version_2, {"sys/fs/cgroup/a/cpu.max", "100001 100000\n"}}), std::min(all, 2u));
  const std::pair<std::string, std::string> period{"sys/fs/cgroup/cpu/cpu.cfs_period_us", "100000\n"};
  CAF_CHECK_EQUAL(cores_by({version_1, period, {"sys/fs/cgroup/cpu/cpu.cfs_quota_us", "100000\n"}}), 1u);
  CAF_CHECK_EQUAL(cores_by({version_1, period, {"sys/fs/cgroup/cpu/cpu.cfs_quota_us", "-1\n"}}), all);
}

CAF_TEST(the affinity bounds the cores) {
  auto bound = std::async(std::launch::async, [] {
    cpu_set_t one{};
    CPU_SET(::sched_getcpu(), &one);
    return ::sched_setaffinity(0, sizeof one, &one) == 0 ? cores_by({}) : 0;
  });
  CAF_CHECK_EQUAL(bound.get(), 1u);
}
