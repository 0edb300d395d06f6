// The power of one node or of all fails under load, on real file systems. Each node starts again by itself, with its own data,
// and no acknowledged write is lost. KAHUNA_FULL: 100 cuts.
#define CAF_SUITE system_power_cut
#include "caf/test/unit_test.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <fstream>
#include <thread>

#include "core/base/prng.hpp"
#include "tests/support/chosen_seed.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/cluster/powered_disk.hpp"
#include "tests/support/loads/load_pace.hpp"
#include "tests/support/loads/register_load.hpp"
#include "tests/support/preload/preload.hpp"

using namespace kahuna;
using namespace kahuna::testing;

namespace {

constexpr milliseconds timeout(60'000);
constexpr std::size_t disk_bytes = std::size_t{1} << 30;

// Random cuts seldom hit the rare syncs, so most cuts are aimed at the sync of a file whose path has this text.
struct aim {
  const char* file;
  bool is_during_start;
};
constexpr std::array<aim, 7> aims{{{"/data/MANIFEST", false},
                                   {"/log/MANIFEST", false},
                                   {"/log/0", false},
                                   {"/MANIFEST", true},
                                   {".sst", false},
                                   {"/manifest.synced", false},
                                   {"/", true}}};

// Nodes that each have a powered_disk, and that announce their syncs.
class powered_cluster {
 public:
  explicit powered_cluster(int size) : nodes_({.nodes = size, .node_arguments = {"--partitions", "4"}}) {
    for (int node = 1; node <= size; ++node) {
      auto disk = powered_disk::mount(nodes_.data_directory(node), disk_bytes, dice_.next());
      if (!disk) return;
      disks_.push_back(std::move(disk));
    }
    CAF_REQUIRE_EQUAL(::mkfifo(path("announcements").c_str(), 0600), 0);
    announcements_ = ::open(path("announcements").c_str(), O_RDWR | O_NONBLOCK | O_CLOEXEC);
    // The value is too large to wait in memory, so both stores have something to flush. That writes tables and MANIFESTs.
    std::ofstream(path("flush")) << "set ballast " << std::string(800'000, 'b') << "\ncluster compact\n";
    start_all();
    nodes_.start_all_and_wait();
    load_.emplace(nodes_.endpoints(),
                  register_load_options{.clients = 4, .timeout = milliseconds(1'000), .seed = dice_.next()});
    load_->start();
  }
  ~powered_cluster() {
    load_.reset();
    nodes_.kill_all();
    ::close(announcements_);
  }
  powered_cluster(const powered_cluster&) = delete;
  powered_cluster& operator=(const powered_cluster&) = delete;

  bool is_skipped() const { return !load_; }
  void skip_syncs() const { std::ofstream(path("skipped")) << '/'; }

  // Cuts the power so often, of all nodes or of one. Returns what is wrong afterwards.
  std::string trouble_after(std::size_t cuts, bool is_of_all) {
    for (std::size_t cut = 0; cut < cuts; ++cut) {
      if (!load_->wait_for_answers(300, timeout)) return "the cluster does not serve before cut " + std::to_string(cut);
      const int watched = static_cast<int>(dice_.between(1, disks_.size()));
      std::vector<int> victims;
      for (int node = 1; node <= nodes_.size(); ++node)
        if (is_of_all || node == watched) victims.push_back(node);
      cut_at(aims.at(cut % aims.size()), watched, victims);
      start_all();
      if (auto trouble = trouble_of_start(); !trouble.empty()) return "after cut " + std::to_string(cut) + ": " + trouble;
    }
    if (!load_->wait_for_answers(300, timeout)) return "the cluster does not serve after the last cut";
    load_->stop();
    CAF_MESSAGE(cuts << " cuts, " << load_->counts().writes_acknowledged << " writes acknowledged");
    auto reader = connect_or_fail(nodes_.endpoints(), timeout);
    const auto verified = nodes_.run_cli(1, {"--timeout", "60s", "-e", "cluster verify"});
    return joined(load_->violations(reader)) +
           (verified.status == 0 ? "" : "cluster verify: " + verified.output + verified.error);
  }

 private:
  std::string path(const std::string& name) const { return (nodes_.directory() / name).string(); }

  void start_all() {
    for (int node = 1; node <= nodes_.size(); ++node) {
      const preload announcing(KAHUNA_FAILING_SYNC, {{"ANNOUNCED_SYNC_WHILE", path("aim-" + std::to_string(node))},
                                                     {"ANNOUNCED_SYNC_TO", path("announcements")},
                                                     {"SKIPPED_SYNC_WHILE", path("skipped")}});
      if (!nodes_.is_running(node)) nodes_.start(node);
    }
  }

  void cut_at(const aim& moment, int watched, const std::vector<int>& victims) {
    if (moment.is_during_start) nodes_.kill(watched);
    const auto aim_file = path("aim-" + std::to_string(watched));
    std::ofstream(aim_file) << moment.file;
    start_all();
    const load_pace::full_speed writes_under_way;
    std::optional<process> compacting;
    const auto deadline = steady_clock::now() + timeout;
    for (auto syncs = dice_.between(1, moment.is_during_start ? 4 : 8); syncs > 0;) {
      CAF_REQUIRE(steady_clock::now() < deadline);
      if (!compacting || !compacting->is_running())
        compacting.emplace(std::vector<std::string>{cli_program(), "-c", nodes_.endpoint(watched)},
                           process_files{path("flush"), {}, {}});
      if (hears_sync(10)) --syncs;
    }
    std::this_thread::sleep_for(std::chrono::microseconds(dice_.below(3'000)));

    for (const int node : victims) ::kill(nodes_.process_id(node), SIGKILL);
    for (const int node : victims) disk_of(node).cut_power();
    for (const int node : victims) {
      nodes_.kill_unless_ended(node);
      disk_of(node).restore_power();
    }
    std::filesystem::remove(aim_file);
    while (hears_sync(0)) continue;
  }

  bool hears_sync(int timeout_ms) const {
    pollfd waiting{announcements_, POLLIN, 0};
    char announcement = 0;
    return ::poll(&waiting, 1, timeout_ms) == 1 && ::read(announcements_, &announcement, 1) == 1;
  }

  // A node that replaces its data would hide the damage.
  std::string trouble_of_start() {
    for (int node = 1; node <= nodes_.size(); ++node) {
      bool is_ready = false;
      eventually(timeout, [&] { return !nodes_.is_running(node) || (is_ready = nodes_.is_ready(node)); }, milliseconds(20));
      const auto log = nodes_.log(node);
      if (!is_ready || log.contains("rejoining"))
        return nodes_.node_name(node) + " has not started with its data:\n" +
               log.substr(log.size() - std::min<std::size_t>(log.size(), 2'000));
    }
    return "";
  }

  powered_disk& disk_of(int node) { return *disks_.at(static_cast<std::size_t>(node - 1)); }

  prng dice_{chosen_seed(1)};
  cluster nodes_;
  std::vector<std::unique_ptr<powered_disk>> disks_;
  int announcements_ = -1;
  std::optional<register_load> load_;
};

}  // namespace

CAF_TEST(a single node loses no acknowledged write) {
  powered_cluster nodes(1);
  if (!nodes.is_skipped()) CAF_CHECK_EQUAL(nodes.trouble_after(is_full() ? 40 : aims.size(), true), "");
}

CAF_TEST(one node of three comes back with its own data) {
  powered_cluster nodes(3);
  if (!nodes.is_skipped()) CAF_CHECK_EQUAL(nodes.trouble_after(is_full() ? 30 : 4, false), "");
}

CAF_TEST(three nodes that lose power together lose no acknowledged write) {
  powered_cluster nodes(3);
  if (!nodes.is_skipped()) CAF_CHECK_EQUAL(nodes.trouble_after(is_full() ? 30 : 4, true), "");
}

CAF_TEST(a node that skips its syncs fails this test) {
  powered_cluster nodes(1);
  if (nodes.is_skipped()) return;
  nodes.skip_syncs();
  const auto trouble = nodes.trouble_after(1, true);
  CAF_MESSAGE(trouble.substr(0, 500));
  CAF_CHECK_NOT_EQUAL(trouble, "");
}

CAF_TEST(a disk takes no other file system for its own) {
  const temporary_directory outside;
  const auto one = powered_disk::mount(outside.path() / "one", 64 << 20, 1);
  const auto other = powered_disk::mount(outside.path() / "other", 64 << 20, 2);
  if (!one || !other) return;
  for (const std::string name : {"one", "other", "."}) {
    const int folder = ::open((outside.path() / name).c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    CAF_CHECK_EQUAL(one->holds(folder), name == "one");
    ::close(folder);
  }
}
