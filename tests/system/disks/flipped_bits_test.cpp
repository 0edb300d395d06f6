// One bit flips in a file of a stopped node whose levels have several tables. Each command then gives the whole, right answer,
// or fails. KAHUNA_SEED names the first seed, and KAHUNA_FLIPS their number.
#define CAF_SUITE system_flipped_bits
#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <future>
#include <map>

#include "caf/test/unit_test.hpp"
#include "core/base/prng.hpp"
#include "tests/support/chosen_seed.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/flip_bits.hpp"
#include "tests/support/loads/register_load.hpp"

using namespace kahuna;
using namespace kahuna::testing;
namespace fs = std::filesystem;

namespace {

constexpr int key_count = 400;
constexpr int keys_of_table = 50;
constexpr milliseconds patience(60'000);

using answers = std::map<std::string, run_result>;

void set_keys(const cluster& nodes, prng& dice, int step, int from = 0, int to = key_count) {
  auto writer = connect_or_fail(nodes.endpoints(), patience);
  std::vector<kv::set_request> requests;
  for (int number = from; number < to; number += step) {
    std::string value(4'000, '\0');
    for (auto& c : value) c = static_cast<char>('a' + dice.below(26));
    requests.push_back(set_of("b/" + std::to_string(1'000 + number), value));
  }
  for (const auto& answer : writer.set_many(requests)) CAF_REQUIRE(answer.has_value());
}

// Runs all commands at once. `before`: a moment before the second writes.
answers run_commands(const cluster& nodes, const std::string& before, const std::string& timeout) {
  const auto cli = cli_program() + " -c " + nodes.endpoint(1) + " --timeout " + timeout + ' ';
  const auto backup = (nodes.directory() / "all.zst").string();
  const std::map<std::string, std::string> commands{
      {"count", cli + "--raw count b/"},
      {"export", cli + "export"},
      {"earlier export", cli + "export as of " + before},
      {"reversed list", cli + "keys b/ reverse"},
      {"gets", "for n in 1001 1133 1266 1399; do " + cli + "--raw get b/$n || exit; done"},
      {"backup", cli + "backup " + backup + " && " + cli + "backup show " + backup}};
  std::map<std::string, std::future<run_result>> running;
  for (const auto& [name, line] : commands)
    running[name] = std::async(std::launch::async, [text = line] { return run({"/bin/sh", "-c", text}, "", patience); });
  answers all;
  for (auto& [name, result] : running) all[name] = result.get();
  return all;
}

// Most flips go to tables, above all to those with keys. Half of them go near an end, where a table has its first block and its
// index.
std::pair<fs::path, std::uintmax_t> choose_place(const fs::path& directory, prng& dice) {
  const bool is_table = dice.chance(3, 4);
  std::vector<fs::path> files;
  for (const auto& entry : fs::recursive_directory_iterator(directory))
    if (entry.is_regular_file() && entry.file_size() != 0 && (entry.path().extension() == ".sst") == is_table)
      files.insert(files.end(), is_table && entry.file_size() > 100'000 ? 4 : 1, entry.path());
  std::ranges::sort(files);
  const auto file = files[dice.below(files.size())];
  const auto size = fs::file_size(file);
  const auto near = dice.below(std::min<std::uintmax_t>(size, 8'192));
  return {file, dice.chance(1, 2) ? dice.below(size) : dice.chance(1, 2) ? near : size - 1 - near};
}

// The reserve is large and has no content, so its copy is a sparse file.
void copy_data(const fs::path& from, const fs::path& to) {
  fs::create_directory(to);
  for (const auto& entry : fs::directory_iterator(from)) {
    const auto target = to / entry.path().filename();
    if (target.filename() == "reserve") {
      std::ofstream(target).close();
      fs::resize_file(target, entry.file_size());
    } else {
      fs::copy(entry.path(), target, fs::copy_options::recursive);
    }
  }
}

// Returns false if the node has refused its directory. A node with a damaged partition runs without becoming ready.
bool start_damaged(cluster& nodes, std::size_t log_bytes) {
  nodes.start(1);
  CAF_REQUIRE(eventually(
      patience,
      [&] {
        return !nodes.is_running(1) || nodes.is_ready(1) ||
               nodes.log(1).find("partition out of service", log_bytes) != std::string::npos;
      },
      milliseconds(10)));
  return nodes.is_running(1);
}

}  // namespace

CAF_TEST(no command succeeds with a wrong or partial answer after a bit has flipped) {
  cluster nodes({.nodes = 1, .node_arguments = {"--partitions", "2"}});
  nodes.start_all_and_wait();
  prng values(1);
  // Each stop writes a table. These do not overlap, so RocksDB moves them to the next level without merging them.
  for (int from = 0; from < key_count; from += keys_of_table) {
    set_keys(nodes, values, 1, from, from + keys_of_table);
    CAF_REQUIRE(nodes.stop(1).has_value());
    nodes.start_all_and_wait();
  }
  const auto before = std::to_string(connect_or_fail(nodes.endpoints(), patience).read_clock()->value);
  set_keys(nodes, values, 5);
  const auto expected = run_commands(nodes, before, "30s");
  for (const auto& [name, answer] : expected)
    if (answer.status != 0 || answer.output.empty()) CAF_FAIL(name << ": " << answer.error);
  CAF_REQUIRE(nodes.stop(1).has_value());
  const auto directory = nodes.data_directory(1), intact = nodes.directory() / "intact";
  copy_data(directory, intact);

  const char* given = std::getenv("KAHUNA_FLIPS");
  const std::uint64_t first = chosen_seed(1), count = given != nullptr ? std::strtoull(given, nullptr, 10) : 16;
  std::map<std::string, int> outcomes;
  for (auto seed = first; seed < first + count; ++seed) {
    fs::remove_all(directory);
    copy_data(intact, directory);
    prng dice(seed);
    const auto [file, offset] = choose_place(directory, dice);
    flip_bits(file, offset, 1u << dice.below(8));
    const auto log_bytes = nodes.log(1).size();
    if (!start_damaged(nodes, log_bytes)) {
      CAF_CHECK_EQUAL(nodes.wait_for_end(1, patience).value_or(exit_state{}).status, 4);
      ++outcomes["the node refused to start"];
      continue;
    }
    bool has_failed = false;
    // A command that only times out on a busy machine proves nothing, but an impaired node lets some wait to their end.
    for (const auto& [name, answer] : run_commands(nodes, before, nodes.is_ready(1) ? "5s" : "1s")) {
      has_failed |= answer.status != 0;
      if (answer.status < 0 || (answer.status == 0 && answer.output != expected.at(name).output))
        CAF_ERROR("seed " << seed << ": " << name << " is wrong or hangs after a flip in " << file.string() << " at "
                          << offset);
    }
    if (nodes.log(1).find("partition out of service", log_bytes) != std::string::npos && nodes.is_running(1)) {
      const auto is_impaired = [&] { return nodes.run_cli(1, {"status"}).output.contains("impaired"); };
      if (!eventually(patience, [&] { return !nodes.is_running(1) || is_impaired(); }, milliseconds(100)))
        CAF_ERROR("seed " << seed << ": status hides a partition that is out of service");
      ++outcomes["status reported a partition out of service"];
    }
    ++outcomes[has_failed ? "a command failed" : "all answers were right"];
    nodes.kill_unless_ended(1);
  }
  for (const auto& [outcome, times] : outcomes) CAF_MESSAGE(times << " times " << outcome);
}
