// How a node starts, refuses to start, and stops.
#define CAF_SUITE system_startup
#include "caf/test/unit_test.hpp"

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <fstream>

#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/loads/register_load.hpp"
#include "tests/support/socket.hpp"
#include "tests/support/callers/wire_client.hpp"
#include "tests/support/timing.hpp"

using namespace kahuna::testing;
namespace fs = std::filesystem;

namespace {

constexpr milliseconds start_patience(60'000);
const std::vector<std::string> patiently{"--timeout", "30000"};  // for kahuna-cli

// A node's command line on free ports, with a data directory below `directory`.
std::vector<std::string> node_command(const fs::path& directory, std::vector<std::string> more = {}) {
  std::vector<std::string> command{node_program(),
                                   "--listen", "127.0.0.1:" + std::to_string(free_port()),
                                   "--http", "127.0.0.1:" + std::to_string(free_port()),
                                   "--data-dir", (directory / "data").string()};
  command.insert(command.end(), more.begin(), more.end());
  return command;
}

// Refused: the status, and one line on standard error that holds `named`.
void check_refused(const std::vector<std::string>& command, int status, const std::string& named) {
  const auto refused = run(command, "", start_patience);
  CAF_MESSAGE(refused.error);
  CAF_CHECK_EQUAL(refused.status, status);
  CAF_CHECK_EQUAL(std::count(refused.error.begin(), refused.error.end(), '\n'), 1);
  CAF_CHECK(refused.error.find(named) != std::string::npos);
}

// Turns over bits in the middle of every file of a directory whose name ends so.
int damage_files(const fs::path& directory, const std::string& ending) {
  int damaged = 0;
  for (const auto& entry : fs::recursive_directory_iterator(directory)) {
    if (!entry.is_regular_file() || !entry.path().string().ends_with(ending) || entry.file_size() < 64) continue;
    std::fstream file(entry.path(), std::ios::in | std::ios::out | std::ios::binary);
    const auto middle = static_cast<std::streamoff>(entry.file_size() / 2);
    file.seekg(middle);
    std::string bytes(16, '\0');
    file.read(bytes.data(), static_cast<std::streamsize>(bytes.size()));
    for (auto& byte : bytes) byte = static_cast<char>(~byte);
    file.seekp(middle);
    file.write(bytes.data(), static_cast<std::streamsize>(bytes.size()));
    ++damaged;
  }
  return damaged;
}

}  // namespace

CAF_TEST(wrong options are refused before anything is written) {
  const temporary_directory directory;
  check_refused(node_command(directory.path(), {"--no-such-option", "1"}), 2, "no-such-option");
  check_refused(node_command(directory.path(), {"--partitions", "many"}), 2, "partitions");
  check_refused(node_command(directory.path(), {"--partitions", "0"}), 2, "partitions");
  check_refused(node_command(directory.path(), {"--heartbeat-interval", "500ms", "--election-timeout", "300ms"}), 2, "heartbeat");
  check_refused(node_command(directory.path(), {"--max-value-size", "16777217"}), 2, "max-value-size");
  check_refused(node_command(directory.path(), {"--read-mode", "stale"}), 2, "read-mode");
  check_refused(node_command(directory.path(), {"--initial-cluster", "n2=127.0.0.1:" + std::to_string(free_port())}), 2, "n1");
  check_refused(node_command(directory.path(), {"--config", (directory.path() / "nowhere.conf").string()}), 2, "nowhere.conf");
  check_refused(node_command(directory.path(), {"--replication-factor", "2"}), 2, "replication-factor");
  CAF_CHECK(!fs::exists(directory.path() / "data"));
}

CAF_TEST(a port in use is refused before anything is written) {
  cluster_options options;
  options.nodes = 1;
  cluster occupant(options);
  occupant.start_all_and_wait();
  const temporary_directory directory;
  const auto data = (directory.path() / "data").string();
  check_refused({node_program(), "--listen", occupant.endpoint(1), "--http", "off", "--data-dir", data}, 2, occupant.endpoint(1));
  const auto http = "127.0.0.1:" + std::to_string(occupant.http_port(1));
  check_refused({node_program(), "--listen", "127.0.0.1:" + std::to_string(free_port()), "--http", http, "--data-dir", data}, 2,
                http);
  CAF_CHECK(!fs::exists(data));
}

CAF_TEST(a node prints one line when it is ready and stops with status 0) {
  const temporary_directory directory;
  const auto command = node_command(directory.path());
  process_files files;
  files.output = directory.path() / "out";
  files.error = directory.path() / "node.log";
  process node(command, files);
  const std::string expected = "kahuna-node n1 ready on " + command[2] + "\n";
  CAF_CHECK(eventually(start_patience, [&] { return read_file(files.output) == expected || !node.is_running(); }));
  CAF_REQUIRE(node.is_running());
  node.send(SIGTERM);
  const auto ended = node.wait(start_patience);
  CAF_REQUIRE(ended.has_value());
  CAF_CHECK_EQUAL(ended->status, 0);
  CAF_CHECK_EQUAL(read_file(files.output), expected);

  std::signal(SIGINT, SIG_DFL);  // it is ignored where a script has put this test into the background
  process interrupted(command, files);
  CAF_CHECK(eventually(start_patience, [&] { return read_file(files.output) == expected + expected || !interrupted.is_running(); }));
  CAF_REQUIRE(interrupted.is_running());
  interrupted.send(SIGINT);
  const auto interrupt_ended = interrupted.wait(start_patience);
  CAF_REQUIRE(interrupt_ended.has_value());
  CAF_CHECK_EQUAL(interrupt_ended->status, 0);
}

CAF_TEST(a misspelt variable is refused before any data is made) {
  const temporary_directory directory;
  auto command = node_command(directory.path());
  command.insert(command.begin(), {"/usr/bin/env", "KAHUNA_SERVICE_HOST=10.0.0.1", "KAHUNA_PARTITION=4"});
  check_refused(command, 2, "KAHUNA_PARTITION is not a setting; rename it to KAHUNA_PARTITIONS");
  CAF_CHECK(!fs::exists(directory.path() / "data"));
}

CAF_TEST(the files of a node are private whatever the umask and the mode of its directory) {
  const temporary_directory directory;
  const auto data = directory.path() / "data";
  fs::create_directory(data);
  fs::permissions(data, fs::perms::all);
  auto command = node_command(directory.path());
  command.insert(command.begin(), {"/bin/sh", "-c", "umask 0; exec \"$@\"", "sh"});
  const process_files files{{}, directory.path() / "out", directory.path() / "node.log"};
  process node(command, files);
  CAF_REQUIRE(eventually(start_patience, [&] { return read_file(files.output).contains("ready on"); }));
  std::vector<fs::path> paths{data};
  paths.insert(paths.end(), fs::recursive_directory_iterator(data), {});
  CAF_CHECK_GREATER(paths.size(), 10u);
  for (const auto& path : paths)
    if (fs::exists(path) && (fs::status(path).permissions() & ~fs::perms::owner_all) != fs::perms::none) CAF_ERROR(path.string() << " is open to others");
}

// A client that connects early would know a single node, and ask again after a minute.
CAF_TEST(a node that is ready knows where the others serve http) {
  cluster nodes;
  for (int node = 1; node <= nodes.size(); ++node) nodes.start(node);
  std::vector<bool> was_ready(static_cast<std::size_t>(nodes.size()) + 1);
  const auto look = [&] {
    for (int node = 1; node <= nodes.size(); ++node) {
      if (was_ready[static_cast<std::size_t>(node)] || !nodes.is_ready(node)) continue;
      was_ready[static_cast<std::size_t>(node)] = true;
      const auto told = http_get(nodes.http_port(node), "/v1/nodes");
      CAF_REQUIRE(told.has_value());
      CAF_MESSAGE(told->body);
      for (int other = 1; other <= nodes.size(); ++other)
        CAF_CHECK(told->body.find(':' + std::to_string(nodes.http_port(other)) + '"') != std::string::npos);
    }
    return std::count(was_ready.begin(), was_ready.end(), true) == nodes.size();
  };
  CAF_CHECK(eventually(start_patience, look, milliseconds(5)));
}

CAF_TEST(nodes stop within five seconds under load and beside peers that stand still) {
  cluster nodes;
  nodes.start_all_and_wait();
  register_load_options options;
  options.timeout = milliseconds(1000);
  register_load load(nodes.endpoints(), options);
  load.start();
  CAF_REQUIRE(load.wait_for_answers(500, milliseconds(10'000)));
  const auto check_stops = [&](int node) {
    const auto began = steady_clock::now();
    const auto ended = nodes.stop(node);
    CAF_REQUIRE(ended.has_value());
    CAF_CHECK_EQUAL(ended->status, 0);
    CAF_MESSAGE(nodes.node_name(node) << " stopped after " << elapsed_ms(began, steady_clock::now()) << " ms");
  };
  check_stops(1);
  nodes.pause(2);
  check_stops(3);
  nodes.resume(2);
  check_stops(2);
  load.stop();
  nodes.start_all_and_wait();
  auto reader = connect_or_fail(nodes.endpoints());
  CAF_CHECK_EQUAL(joined(load.violations(reader)), "");
}

CAF_TEST(a data directory of another cluster or node is refused) {
  // One of several: a node that is alone is where it says.
  cluster owner;
  owner.start_all_and_wait();
  for (int node = 1; node <= owner.size(); ++node) CAF_REQUIRE(owner.stop(node).has_value());
  const auto data = owner.data_directory(1).string();
  const auto other_listen = "127.0.0.1:" + std::to_string(free_port());
  check_refused({node_program(), "--listen", other_listen, "--http", "off", "--data-dir", data}, 2, data);
  check_refused({node_program(), "--node-id", "n7", "--listen", owner.endpoint(1), "--http", "off", "--data-dir", data}, 2, data);
  // It has taken no harm.
  owner.start_all_and_wait();
}

CAF_TEST(an empty data directory under a known node id is refused) {
  cluster nodes;
  nodes.start_all_and_wait();
  nodes.kill(3);
  fs::remove_all(nodes.data_directory(3));
  check_refused(nodes.command(3), 2, "--rejoin");
  // The others go on without it.
  const auto answer = nodes.run_cli(1, patiently, "set a \"1\"\n");
  CAF_CHECK_EQUAL(answer.status, 0);
}

namespace {

constexpr int written_keys = 50;

// Sets them all to the value. How many sets were acknowledged.
long write_all(const cluster& nodes, int node, const std::string& value) {
  std::string commands;
  for (int i = 0; i < written_keys; ++i) commands += "set key-" + std::to_string(i) + " '" + value + "'\n";
  const auto answers = nodes.run_cli(node, patiently, commands).output;
  long acknowledged = 0;
  for (auto at = answers.find(" set "); at != std::string::npos; at = answers.find(" set ", at + 1)) ++acknowledged;
  return acknowledged;
}

}  // namespace

CAF_TEST(a node that comes back from a former cluster ends and changes nothing) {
  cluster nodes;
  nodes.start(1);
  nodes.start(2);
  CAF_REQUIRE(nodes.wait_ready(milliseconds(60'000)));
  for (int round = 0; round < 10; ++round) CAF_REQUIRE_EQUAL(write_all(nodes, 1, "former"), written_keys);
  for (int node : {1, 2}) CAF_REQUIRE(nodes.stop(node).has_value());
  // The disk of n1 is lost, and it forms the cluster anew with n3, which was never started.
  fs::remove_all(nodes.data_directory(1));
  nodes.start(1);
  nodes.start(3);
  CAF_REQUIRE(nodes.wait_ready(milliseconds(60'000)));
  CAF_REQUIRE_EQUAL(write_all(nodes, 3, "new"), written_keys);

  nodes.start(2);
  const auto ended = nodes.wait_for_end(2, milliseconds(30'000));
  CAF_REQUIRE(ended.has_value());
  CAF_CHECK_EQUAL(ended->status, 2);
  CAF_CHECK(nodes.log(2).find("this node's data directory is of a former cluster: n1, n3 are a majority, and were formed with other data directories") != std::string::npos);
  std::string reads;
  for (int i = 0; i < written_keys; ++i) reads += "get key-" + std::to_string(i) + '\n';
  CAF_CHECK_EQUAL(nodes.run_cli(3, {}, reads).output.find("former"), std::string::npos);
  // As it was told to.
  fs::remove_all(nodes.data_directory(2));
  nodes.start_all_and_wait();
}

CAF_TEST(a founder without data counts only where no member can know it otherwise) {
  cluster nodes;
  nodes.start(1);
  nodes.start(2);
  CAF_REQUIRE(nodes.wait_ready(milliseconds(60'000)));
  CAF_REQUIRE_EQUAL(write_all(nodes, 1, "kept"), written_keys);
  const auto writes_in_vain = [&](int node) { return nodes.run_impatient_cli(node, {"--timeout", "1000", "-e", "set other 'unsure'"}).status == 1; };
  const auto waits_only_for = [&](const std::string& other) {
    const auto said = http_get(nodes.http_port(3), "/ready", milliseconds(2000));
    return said && said->body.find("; waits for " + other + " (") != std::string::npos && said->body.find(", n") == std::string::npos;
  };
  nodes.kill(1);
  // Started for the first time: n1 might know that it has been here before.
  nodes.start(3);
  CAF_REQUIRE(eventually(start_patience, [&] { return waits_only_for("n1"); }));
  CAF_CHECK(writes_in_vain(2));
  nodes.kill(2);
  // A node without its data is refused by one that never met it, and heard of it from n2.
  const auto first = nodes.data_directory(1);
  const auto aside = first.string() + ".aside";
  fs::rename(first, aside);
  check_refused(nodes.command(1), 2, "--rejoin");
  fs::remove_all(first);
  fs::rename(aside, first);
  // n1 never met n3, whose disk is replaced now.
  nodes.kill(3);
  fs::remove_all(nodes.data_directory(3));
  nodes.start(1);
  nodes.start(3);
  CAF_REQUIRE(eventually(start_patience, [&] { return waits_only_for("n2"); }));
  CAF_CHECK(writes_in_vain(1));
  nodes.start(2);
  const auto ended = nodes.wait_for_end(3, milliseconds(30'000));
  CAF_REQUIRE(ended.has_value());
  CAF_CHECK_EQUAL(ended->status, 2);
  CAF_CHECK(nodes.log(3).find("n2 refuses this node: node n3") != std::string::npos);
  CAF_REQUIRE(nodes.wait_ready(milliseconds(60'000)));
  CAF_CHECK(nodes.run_cli(1, patiently, "get key-0\n").output.find("kept") != std::string::npos);
  // Its directory, which it has by now, does not keep it from joining.
  nodes.set_arguments(3, {"--rejoin"});
  nodes.start_all_and_wait();
}

CAF_TEST(two of three founders serve everything while the third machine is on its way) {
  cluster nodes;
  nodes.start(1);
  CAF_REQUIRE(eventually(start_patience, [&] { return nodes.view(1).has_value(); }));
  const auto in_vain = nodes.run_cli(1, {"--timeout", "3000", "-e", "watch k for 200ms"});
  CAF_CHECK_EQUAL(in_vain.status, 1);
  CAF_CHECK((in_vain.output + in_vain.error).find("has no leader") != std::string::npos);
  nodes.start(2);
  CAF_REQUIRE(nodes.wait_ready(milliseconds(60'000)));
  const auto answers = nodes.run_cli(1, patiently, "set b/k 'v'\nadd counter 1\nlock job ex 1m\n");
  CAF_MESSAGE(answers.output << answers.error);
  CAF_CHECK_EQUAL(answers.status, 0);
  CAF_CHECK(answers.output.find("locked ") != std::string::npos);
  // On a busy machine the state may come after the end of the first watch.
  CAF_CHECK(eventually(start_patience, [&] {
    return nodes.run_cli(1, {"-e", "watch by bucket b state for 200ms"}).output.find("b/k") != std::string::npos;
  }));
  // It takes the cluster as it finds it, also without n1 where its operator says that it is new.
  nodes.kill(1);
  nodes.set_arguments(3, {"--first-start"});
  nodes.start(3);
  CAF_REQUIRE(nodes.wait_ready(milliseconds(60'000)));
  nodes.start_all_and_wait();
  // A partition has no leader for a moment while it joins the shared log.
  nodes.settled_terms();
  std::string status;
  const auto is_healthy = [&] { return (status = nodes.run_cli(3, {"--status"}).output).find("healthy") != std::string::npos; };
  if (!eventually(time_limit(milliseconds(0)), is_healthy, milliseconds(200))) CAF_ERROR(status);
}

CAF_TEST(a node that has become ready no longer reports that it is not) {
  cluster nodes;
  nodes.start(1);
  CAF_REQUIRE(eventually(start_patience, [&] { return nodes.log(1).find("not ready") != std::string::npos; }));
  const auto reports_it = [&] {
    const auto told = http_get(nodes.http_port(1), "/v1/cluster");
    CAF_REQUIRE(told.has_value());
    return told->body.find("not ready") != std::string::npos;
  };
  CAF_CHECK(reports_it());
  nodes.start_all();
  CAF_REQUIRE(eventually(start_patience, [&] { return nodes.is_ready(1); }));
  CAF_CHECK(!reports_it());
}

CAF_TEST(a damaged data directory is refused with status 4) {
  for (const std::string folder : {"log", "data"}) {
    CAF_MESSAGE("damaging " << folder);
    cluster_options options;
    options.nodes = 1;
    cluster nodes(options);
    nodes.start_all_and_wait();
    std::string commands;
    for (int i = 0; i < 200; ++i) commands += "set key-" + std::to_string(i) + " \"" + std::string(100, 'x') + "\"\n";
    CAF_REQUIRE_EQUAL(nodes.run_cli(1, patiently, commands).status, 0);
    CAF_REQUIRE(nodes.stop(1).has_value());
    const auto directory = nodes.data_directory(1) / folder;
    CAF_REQUIRE(damage_files(directory, ".log") + damage_files(directory, ".sst") > 0);
    check_refused(nodes.command(1), 4, folder);
  }
}

namespace {

// Returns the next frame that a node sends over a connection that it made; nothing if it closes that.
std::optional<raw_frame> hear_dialing_node(tcp_socket& connection) {
  const auto header = connection.receive(kahuna::messages::frame_header_bytes, start_patience);
  if (!header) return std::nullopt;
  std::uint32_t length = 0;
  for (std::size_t i = header->size(); i-- > 0;) length = length << 8 | static_cast<unsigned char>((*header)[i]);
  const auto bytes = connection.receive(length, start_patience);
  if (!bytes || bytes->empty()) return std::nullopt;
  return raw_frame{static_cast<kahuna::messages::frame_kind>(bytes->front()), bytes->substr(1)};
}

}  // namespace

// Otherwise members would take it for one that has voted, and could later end a healthy node with the same number.
CAF_TEST(a new founder says in its first introduction that it waits for the others) {
  namespace messages = kahuna::messages;
  tcp_listener second;
  const auto own = "127.0.0.1:" + std::to_string(free_port());
  const auto address_of_second = "127.0.0.1:" + std::to_string(second.port());
  const auto address_of_third = "127.0.0.1:" + std::to_string(free_port());
  const temporary_directory directory;
  // So many replicas take longer to open than the first connection.
  constexpr std::uint32_t partitions = 512;
  process founder({node_program(), "--node-id", "n1", "--listen", own, "--http", "off", "--data-dir", (directory.path() / "data").string(),
                   "--initial-cluster", "n1=" + own + ",n2=" + address_of_second + ",n3=" + address_of_third,
                   "--partitions", std::to_string(partitions)},
                  {{}, {}, directory.path() / "node.log"});
  messages::welcome welcome;
  welcome.version = messages::protocol_version_max;
  welcome.node = kahuna::node_id{2};
  welcome.incarnation = 7;
  welcome.map = kahuna::routing::form_cluster({{"n1", own}, {"n2", address_of_second}, {"n3", address_of_third}}, partitions, 3);
  welcome.value_bytes_max = 1 << 20;
  welcome.frame_bytes_max = messages::frame_bytes_max(welcome.value_bytes_max);
  welcome.known = {{welcome.node, welcome.incarnation}};
  std::optional<messages::introduction> introduced;
  const auto deadline = steady_clock::now() + start_patience;
  while (!introduced && founder.is_running() && steady_clock::now() < deadline) {
    auto connection = second.accept(milliseconds(1000));
    // Before the first one the node only asks whether it is refused, and hangs up.
    if (!connection || !hear_dialing_node(*connection)) continue;
    if (!connection->send(frame_bytes(messages::frame_kind::welcome, welcome))) continue;
    const auto next = hear_dialing_node(*connection);
    if (!next || next->kind != messages::frame_kind::introduction) continue;
    const auto told = messages::decode<messages::introduction>(next->body);
    CAF_REQUIRE(told.has_value());
    introduced = *told;
  }
  CAF_REQUIRE(introduced.has_value());
  CAF_CHECK(kahuna::routing::is_waiting(introduced->known, kahuna::node_id{1}));
}

// Without its cache, the loader finds only the system's own C++ library, which is older than the compiler's.
CAF_TEST(the programs start without help from the loader) {
  for (const auto& program : {node_program(), cli_program()}) {
    const auto ran = run({"/usr/bin/env", "-u", "LD_LIBRARY_PATH", "/usr/bin/ld.so", "--inhibit-cache", program, "--version"});
    CAF_CHECK_EQUAL(ran.error, "");
    CAF_CHECK_EQUAL(ran.status, 0);
  }
}

CAF_TEST(a cluster with a log for each partition gets the default rules of history) {
  cluster nodes({1, {"--logs", "own"}});
  nodes.start_all_and_wait();
  CAF_CHECK(eventually(milliseconds(60'000), [&] { return nodes.run_cli(1, {"--format", "json", "status"}).output.contains("redis0:"); }));
}
