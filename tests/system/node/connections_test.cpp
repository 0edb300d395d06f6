// Effects of many connections, stalled peers and dead names on nodes and clients.
#define CAF_SUITE system_connections
#include "caf/test/unit_test.hpp"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <fstream>
#include <memory>
#include <sstream>

#include "tests/support/callers/wire_client.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/cluster/metrics_page.hpp"
#include "tests/support/loads/register_load.hpp"
#include "tests/support/preload/preload.hpp"
#include "tests/support/timing.hpp"

using namespace kahuna;
using namespace kahuna::testing;

namespace {

constexpr milliseconds timeout(60'000);
constexpr std::size_t mebibyte = 1 << 20;

// While it exists, started programs resolve these names (tests/support/preload/failing_network.cpp).
struct network_of_its_own : preload {
  explicit network_of_its_own(const std::string& names) : preload(KAHUNA_FAILING_NETWORK, {{"NETWORK_NAMES", names}}) {}
};

// One node, with `prefix` before its command line.
struct lone_node {
  explicit lone_node(const std::string& host, const std::vector<std::string>& prefix = {})
      : port(free_port()), http_port(free_port()) {
    auto command = prefix;
    for (const auto& word :
         {node_program(), std::string("--listen"), host + ':' + std::to_string(port), std::string("--http"),
          "127.0.0.1:" + std::to_string(http_port), std::string("--data-dir"), (directory.path() / "data").string()})
      command.push_back(word);
    const auto log_file = directory.path() / "node.log";
    running.emplace(command, process_files{{}, log_file, log_file});
    CAF_REQUIRE(eventually(timeout, [&] { return log().contains(" ready on ") || !running->is_running(); }));
    CAF_MESSAGE(log());
    CAF_REQUIRE(running->is_running());
  }

  std::string log() const { return read_file(directory.path() / "node.log"); }
  std::string endpoint() const { return "127.0.0.1:" + std::to_string(port); }

  temporary_directory directory;
  int port;
  int http_port;
  std::optional<process> running;
};

std::vector<std::string> with_open_files(const std::string& limits) {
  return {"/bin/sh", "-c", limits + "; exec \"$0\" \"$@\""};
}

// Accepts no connection: the kernel drops further ones once two wait.
class deaf_port {
 public:
  deaf_port(const std::string& host, int port) {
    const int reuse = 1;
    listening_ = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    ::setsockopt(listening_, SOL_SOCKET, SO_REUSEADDR, &reuse, sizeof reuse);
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = ::inet_addr(host.c_str());
    address.sin_port = htons(static_cast<std::uint16_t>(port));
    auto* name = reinterpret_cast<sockaddr*>(&address);
    CAF_REQUIRE(::bind(listening_, name, sizeof address) == 0 && ::listen(listening_, 0) == 0);
    for (auto& socket : waiting_) {
      socket = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
      static_cast<void>(::connect(socket, name, sizeof address) + 0);
    }
  }
  ~deaf_port() {
    for (const int socket : waiting_) ::close(socket);
    ::close(listening_);
  }
  deaf_port(const deaf_port&) = delete;
  deaf_port& operator=(const deaf_port&) = delete;

 private:
  int listening_ = -1;
  int waiting_[4] = {};
};

// Requests `bytes`, and reads none.
std::unique_ptr<wire_client> ask_without_reading(int port, std::uint64_t id, const std::string& key, std::size_t bytes) {
  auto client = std::make_unique<wire_client>(port);
  CAF_REQUIRE(client->shake_hands(id).has_value());
  for (std::size_t i = 0; i < bytes / mebibyte; ++i) CAF_REQUIRE(client->send(i + 1, get_of(key), timeout));
  return client;
}

// Returns the resident MiB of the node. How much freed memory the allocator still holds depends on the order in which threads
// ran, so on a busy machine it gets time to return that. The wait ends well before the node closes silent connections, after 30
// s.
std::size_t resident_mib(const cluster& nodes, std::size_t expected_max) {
  const auto now = [&] { return resident_bytes(nodes.process_id(1)) / mebibyte; };
  if (!asserts_times() && !is_sanitized) eventually(milliseconds(10'000), [&] { return now() < expected_max; });
  return now();
}

}  // namespace

CAF_TEST(too many connections do not keep a node from opening files) {
  lone_node node("127.0.0.1", with_open_files("ulimit -n 256"));
  auto writer = connect_or_fail({node.endpoint()}, timeout);
  std::vector<tcp_socket> idle;
  idle.reserve(300);
  for (int i = 0; i < 300; ++i) idle.emplace_back(node.port);
  // The node closes those beyond its limit at once, and silent ones after 5 s.
  CAF_CHECK(idle.back().is_closed_within(time_limit(milliseconds(4000))));
  const auto cpu = cpu_time(node.running->id());
  CAF_CHECK(!node.running->wait(milliseconds(1000)));
  if (asserts_times()) CAF_CHECK_LESS((cpu_time(node.running->id()) - cpu).count(), 500);
  // New journals and tables, which need files.
  const std::string value(mebibyte, 'v');
  for (int i = 0; i < 80; ++i) {
    const auto written = writer.set(set_of("k" + std::to_string(i), value));
    if (!written) CAF_MESSAGE(i << ' ' << written.error().message);
    CAF_REQUIRE(written.has_value());
  }
  CAF_CHECK(node.running->is_running());
  CAF_CHECK_GREATER(read_metrics(node.http_port).sum("kahuna_connections_closed_total", {"reason=\"too many connections\""}),
                    0);
}

CAF_TEST(a node raises its limit of open files as far as it may) {
  lone_node node("127.0.0.1", with_open_files("ulimit -Sn 300; ulimit -Hn 700"));
  CAF_CHECK_EQUAL(read_metrics(node.http_port).sum("process_max_fds"), 700.0);
}

CAF_TEST(a program ends although the node that it writes to does not respond) {
  cluster_options options;
  options.nodes = 1;
  cluster nodes(options);
  nodes.start_all_and_wait();
  const temporary_directory directory;
  const auto input = directory.path() / "input", output = directory.path() / "output";
  CAF_REQUIRE_EQUAL(::mkfifo(input.c_str(), 0600), 0);
  process cli({cli_program(), "-c", nodes.endpoint(1), "--timeout", "5000"}, {input, output, {}});
  std::ofstream commands(input);
  commands << "set a \"1\"" << std::endl;
  CAF_REQUIRE(eventually(timeout, [&] { return read_file(output).starts_with("r0 set"); }));
  nodes.pause(1);
  commands << "set a \"" << std::string(900'000, 'x') << "\"" << std::endl;
  commands.close();
  const auto ended = cli.wait(time_limit(milliseconds(15'000)));
  CAF_MESSAGE(read_file(output));
  CAF_REQUIRE(ended.has_value());
  CAF_CHECK_EQUAL(ended->status, 1);
}

CAF_TEST(a node stops at once although a client does not read) {
  // A stop that is only slow then ends in order. One that waits for the client, which it may keep for 30 s, does not.
  const environment_setting longer("KAHUNA_TEST_STOP_SECONDS", "20");
  const auto stops_in_time = [] {
    cluster_options options;
    options.nodes = 1;
    cluster nodes(options);
    nodes.start_all_and_wait();
    auto writer = connect_or_fail({nodes.endpoint(1)}, timeout);
    CAF_REQUIRE(writer.set(set_of("large", std::string(mebibyte - 100, 'v'))).has_value());
    const auto frozen = ask_without_reading(nodes.port(1), 77, "large", 30 * mebibyte);
    // Answered after the requests of `frozen`.
    CAF_REQUIRE(writer.get(get_of("large")).has_value());
    const auto began = steady_clock::now();
    const auto ended = nodes.stop(1);
    CAF_REQUIRE(ended.has_value());
    CAF_CHECK_EQUAL(ended->status, 0);
    const auto took = elapsed_ms(began, steady_clock::now());
    CAF_MESSAGE("stopped after " << took << " ms");
    CAF_CHECK_EQUAL(nodes.log(1).find("the stop took too long"), std::string::npos);
    return took < 4'000;
  };
  // Every stop must be orderly. On a busy machine one may exceed the usual limit, but not each.
  const bool may_repeat = !asserts_times() && !is_sanitized;
  CAF_CHECK(stops_in_time() || (may_repeat && (stops_in_time() || stops_in_time())));
}

CAF_TEST(answers that clients do not read take a bounded amount of memory) {
  cluster_options options;
  options.nodes = 1;
  cluster nodes(options);
  nodes.start_all_and_wait();
  auto writer = connect_or_fail({nodes.endpoint(1)}, timeout);
  CAF_REQUIRE(writer.set(set_of("large", std::string(mebibyte - 100, 'v'))).has_value());
  std::vector<std::unique_ptr<wire_client>> frozen;
  frozen.reserve(8);
  // Each stays below the limit for one client.
  for (std::uint64_t id = 1; id <= 8; ++id) {
    frozen.push_back(ask_without_reading(nodes.port(1), id, "large", 60 * mebibyte));
    CAF_REQUIRE(writer.get(get_of("large")).has_value());
  }
  // With several threads, the node may answer the writer before it has read the requests of the others.
  const auto has_refused = [&] {
    const auto page = read_metrics(nodes.http_port(1));
    return page.sum("kahuna_operations_total", {"result=\"overloaded\""}) > 0 ||
           page.sum("kahuna_connections_closed_total", {"reason=\"answers are not read\""}) > 0;
  };
  CAF_CHECK(eventually(milliseconds(20'000), has_refused, milliseconds(50)));
  const auto resident = resident_bytes(nodes.process_id(1)) / mebibyte;
  CAF_MESSAGE(resident << " MiB are resident");
  if (!is_sanitized) CAF_CHECK_LESS(resident, 450u);
}

CAF_TEST(a connection does not keep the memory of answers that were read late) {
  cluster_options options;
  options.nodes = 1;
  cluster nodes(options);
  nodes.start_all_and_wait();
  auto writer = connect_or_fail({nodes.endpoint(1)}, timeout);
  CAF_REQUIRE(writer.set(set_of("large", std::string(mebibyte - 100, 'v'))).has_value());
  constexpr std::size_t answers = 40;
  std::vector<std::unique_ptr<wire_client>> idle;
  idle.reserve(12);
  for (std::uint64_t id = 1; id <= 12; ++id) {
    idle.push_back(ask_without_reading(nodes.port(1), id, "large", answers * mebibyte));
    CAF_REQUIRE(writer.get(get_of("large")).has_value());
    for (std::size_t i = 0; i < answers; ++i) {
      const auto reply = idle.back()->receive(timeout);
      CAF_REQUIRE(reply && std::get<kv::get_response>(reply->response).value.size() == mebibyte - 100);
    }
  }
  const auto resident = resident_mib(nodes, 250);
  CAF_MESSAGE(resident << " MiB are resident");
  if (!is_sanitized) CAF_CHECK_LESS(resident, 250u);
}

// The callers of an http port share such a connection.
CAF_TEST(a client with too much unread gets no lists but may use single keys) {
  cluster_options options;
  options.nodes = 1;
  cluster nodes(options);
  nodes.start_all_and_wait();
  auto writer = connect_or_fail({nodes.endpoint(1)}, timeout);
  CAF_REQUIRE(writer.set(set_of("large", std::string(mebibyte - 100, 'v'))).has_value());
  constexpr std::uint64_t gets = 90;
  const auto late = ask_without_reading(nodes.port(1), 1, "large", gets * mebibyte);
  // The partition may refuse a part of such a burst, so those gets are repeated until 90 MiB wait to be read.
  std::uint64_t sent = gets;
  const auto have_been_answered = [&] {
    const auto page = read_metrics(nodes.http_port(1));
    if (page.sum("kahuna_operations_total", {"operation=\"get\""}) < static_cast<double>(sent)) return false;
    const auto refused = page.sum("kahuna_operations_total", {"operation=\"get\"", "result=\"overloaded\""});
    const auto wanted = gets + static_cast<std::uint64_t>(refused);
    if (sent == wanted) return true;
    while (sent < wanted) CAF_REQUIRE(late->send(++sent, get_of("large"), timeout));
    return false;
  };
  CAF_REQUIRE(eventually(timeout, have_been_answered));
  CAF_MESSAGE(sent - gets << " gets were repeated");
  CAF_REQUIRE(late->send(sent + 1, kv::get_by_bucket_request{.bucket = "some"}, timeout));
  CAF_REQUIRE(late->send(sent + 2, set_of("small", "v"), timeout));
  CAF_CHECK(eventually(timeout, [&] { return writer.get(get_of("small"))->is_found; }));
  auto reply = late->receive(timeout);
  while (reply && reply->sequence != sent + 1) reply = late->receive(timeout);
  CAF_REQUIRE(reply.has_value());
  CAF_REQUIRE(std::holds_alternative<error>(reply->response));
  CAF_CHECK(std::get<error>(reply->response).code == errc::overloaded);
}

CAF_TEST(requests that clients do not finish take a bounded amount of memory) {
  cluster_options options;
  options.nodes = 1;
  cluster nodes(options);
  nodes.start_all_and_wait();
  constexpr std::uint32_t length = 5 * mebibyte;  // below the largest frame
  std::string most(messages::frame_header_bytes, '\0');
  for (std::size_t i = 0; i < messages::frame_header_bytes; ++i) most[i] = static_cast<char>(length >> (8 * i));
  most += static_cast<char>(messages::frame_kind::client_requests) + std::string(length - mebibyte, 'x');
  std::vector<std::unique_ptr<wire_client>> slow;
  slow.reserve(130);
  for (std::uint64_t id = 1; id <= 130; ++id) {
    slow.push_back(std::make_unique<wire_client>(nodes.port(1)));
    CAF_REQUIRE(slow.back()->shake_hands(id).has_value());
    static_cast<void>(slow.back()->socket().send(most));
  }
  const auto closed = [&] {
    return read_metrics(nodes.http_port(1)).sum("kahuna_connections_closed_total", {"reason=\"too much is half received\""});
  };
  CAF_CHECK(eventually(timeout, [&] { return closed() > 0; }, milliseconds(50)));
  const auto resident = resident_mib(nodes, 700);
  CAF_MESSAGE(resident << " MiB are resident, " << closed() << " connections were closed");
  if (!is_sanitized) CAF_CHECK_LESS(resident, 700u);
  CAF_CHECK(connect_or_fail({nodes.endpoint(1)}, timeout).set(set_of("a", "1")).has_value());
}

CAF_TEST(a client waits for the slow lookup of a host name) {
  const network_of_its_own network("late.test=2000:127.0.0.1");
  lone_node node("127.0.0.1");
  const auto answer =
      run({cli_program(), "-c", "late.test:" + std::to_string(node.port), "--timeout", "60000", "--set", "a", "--value", "1"},
          "", timeout);
  CAF_MESSAGE(answer.output << answer.error);
  CAF_CHECK_EQUAL(answer.status, 0);
}

CAF_TEST(a client tries the next address when one does not respond) {
  const network_of_its_own network("two.test=0:127.0.0.2,127.0.0.1");
  lone_node node("127.0.0.1");
  const deaf_port deaf("127.0.0.2", node.port);
  const auto answer =
      run({cli_program(), "-c", "two.test:" + std::to_string(node.port), "--timeout", "60000", "--set", "a", "--value", "1"},
          "", timeout);
  CAF_MESSAGE(answer.output << answer.error);
  CAF_CHECK_EQUAL(answer.status, 0);
  CAF_CHECK_LESS(answer.elapsed.count(), time_limit(milliseconds(5000)).count());
}

CAF_TEST(a node listens on every address of its name and says so) {
  const network_of_its_own network("two.test=0:127.0.0.2,127.0.0.1");
  lone_node node("two.test");
  const auto port = std::to_string(node.port);
  for (const std::string host : {"127.0.0.1", "127.0.0.2"}) {
    const auto answer = run({cli_program(), "-c", host + ':' + port, "--status"}, "", timeout);
    CAF_MESSAGE(host << ": " << answer.output << answer.error);
    CAF_CHECK_EQUAL(answer.status, 0);
  }
  CAF_CHECK(node.log().contains("127.0.0.2:" + port + ",127.0.0.1:" + port));
}

CAF_TEST(a node that can not listen says why) {
  const network_of_its_own network("nowhere.test=0:;two.test=0:127.0.0.2,127.0.0.1");
  const temporary_directory directory;
  const auto refusal = [&](const std::string& listen) {
    const auto refused = run(
        {node_program(), "--listen", listen, "--http", "off", "--data-dir", (directory.path() / "data").string()}, "", timeout);
    CAF_CHECK_EQUAL(refused.status, 2);
    return refused.error;
  };
  CAF_CHECK(refusal("nowhere.test:" + std::to_string(free_port())).contains("does not resolve to an address"));
  // Clients that use the other address would reach a foreign program.
  const int port = free_port();
  const deaf_port taken("127.0.0.1", port);
  const auto in_use = refusal("two.test:" + std::to_string(port));
  CAF_MESSAGE(in_use);
  CAF_CHECK(in_use.find("127.0.0.1:" + std::to_string(port) + ": the port is in use") != std::string::npos);
}

CAF_TEST(three nodes that start together log no warnings) {
  cluster nodes;
  const auto began = steady_clock::now();
  nodes.start(1);
  // The others meet a node that listens, but is not ready.
  nodes.start_all_and_wait();
  const std::array logs{nodes.log(1), nodes.log(2), nodes.log(3)};
  // These warnings are right once the start has taken as long as the node waits before it gives them.
  const auto is_right = [took = elapsed_ms(began, steady_clock::now())](const std::string& line) {
    const auto has = [&](const char* words) { return line.contains(words); };
    return (took > 1'000 && has("disk hangs")) || (took > 2'000 && has("connection is silent")) ||
           (took > 3'000 && has("not ready"));
  };
  for (const auto& text : logs) {
    std::istringstream log(text);
    std::string warnings;
    for (std::string line; std::getline(log, line);)
      if (line.contains("warn") && !is_right(line)) warnings += line + '\n';
    CAF_CHECK_EQUAL(warnings, "");
  }
}

CAF_TEST(a port that serves only the status says how to get the console) {
  cluster nodes({.nodes = 1, .node_arguments = {"--http-serves", "status"}});
  nodes.start_all_and_wait();
  const auto answer = http_get(nodes.http_port(1), "/", milliseconds(10'000));
  CAF_REQUIRE(answer.has_value());
  CAF_CHECK_EQUAL(answer->status, 404);
  for (const auto* advice : {"--http-serves all", "kahuna-cli console"}) CAF_CHECK(answer->body.contains(advice));
}
