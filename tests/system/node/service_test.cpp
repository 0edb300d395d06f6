// A node's messages to its service manager, and to operators after an upgrade of its program.
#define CAF_SUITE system_service
#include "caf/test/unit_test.hpp"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <fstream>
#include <optional>

#include "node/program_file.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/environment_setting.hpp"
#include "tests/support/eventually.hpp"
#include "tests/support/socket.hpp"

using namespace kahuna::testing;

namespace {

// Acts like systemd, with a socket named in the environment.
class notify_socket {
 public:
  explicit notify_socket(const std::string& path)
      : socket_(::socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)), setting_("NOTIFY_SOCKET", path) {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    CAF_REQUIRE(path.size() < sizeof(address.sun_path));
    std::memcpy(address.sun_path, path.data(), path.size());
    CAF_REQUIRE_EQUAL(::bind(socket_, reinterpret_cast<const sockaddr*>(&address), sizeof(address)), 0);
  }
  ~notify_socket() { ::close(socket_); }
  notify_socket(const notify_socket&) = delete;
  notify_socket& operator=(const notify_socket&) = delete;

  // Fills the queue, like that of a busy service manager.
  void fill(const std::string& path) {
    const int sender = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    std::memcpy(address.sun_path, path.data(), path.size());
    while (::sendto(sender, "X=1", 3, 0, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 3) {
    }
    CAF_REQUIRE_EQUAL(errno, EAGAIN);
    ::close(sender);
  }

  // Returns all messages so far, one a line.
  const std::string& notices() {
    char bytes[4096];
    for (ssize_t size; (size = ::recv(socket_, bytes, sizeof(bytes), 0)) > 0;)
      notices_ += std::string(bytes, static_cast<std::size_t>(size)) + '\n';
    return notices_;
  }
  bool hears(const std::string& text) {
    return eventually(milliseconds(60'000), [&] { return notices().contains(text); });
  }

 private:
  int socket_;
  environment_setting setting_;
  std::string notices_;
};

}  // namespace

CAF_TEST(systemd is told that a node runs before its cluster has a majority) {
  const temporary_directory directory;
  notify_socket manager((directory.path() / "notify").string());
  cluster nodes;
  nodes.start(1);
  CAF_CHECK(manager.hears("READY=1\n"));
  CAF_CHECK(manager.hears("waits for n2 ("));
  CAF_CHECK_EQUAL(manager.notices().find("STATUS=ready"), std::string::npos);
  const environment_setting unmanaged("NOTIFY_SOCKET", std::nullopt);
  nodes.start_all_and_wait();
  CAF_CHECK(manager.hears("STATUS=ready\n"));
  CAF_CHECK_EQUAL(manager.notices().find("STOPPING=1"), std::string::npos);
  CAF_REQUIRE(nodes.stop(1).has_value());
  CAF_CHECK(manager.hears("STOPPING=1\n"));
}

CAF_TEST(systemd is told again of a start whose first notice was lost) {
  const temporary_directory directory;
  const auto path = (directory.path() / "notify").string();
  notify_socket manager(path);
  manager.fill(path);
  cluster nodes({.nodes = 1, .node_arguments = {}});
  nodes.start_all_and_wait();
  CAF_CHECK(manager.hears("READY=1\n"));
}

CAF_TEST(a node whose program was upgraded asks to be restarted) {
  const temporary_directory directory;
  const auto program = directory.path() / "kahuna-node";
  std::filesystem::copy_file(node_program(), program);
  const auto version = kahuna::node::version_in(program);
  CAF_CHECK(!version.empty());
  cluster nodes({.nodes = 1, .node_arguments = {}});
  nodes.set_program(1, program);
  nodes.start_all_and_wait();
  CAF_CHECK_EQUAL(nodes.run_cli(1, {"status"}).output.find("restart"), std::string::npos);
  CAF_CHECK_NOT_EQUAL(nodes.run_cli(1, {"cluster"}).output.find(version), std::string::npos);
  const auto metrics = http_get(nodes.http_port(1), "/metrics");
  CAF_REQUIRE(metrics.has_value());
  CAF_CHECK_NOT_EQUAL(metrics->body.find("kahuna_build_info{version=\"" + version + "\"} 1"), std::string::npos);

  // The next release, renamed into place as dpkg does it.
  auto bytes = read_file(program);
  const auto at = bytes.find(KAHUNA_NODE_VERSION_MARK + version);
  CAF_REQUIRE_NOT_EQUAL(at, std::string::npos);
  bytes.replace(at + std::strlen(KAHUNA_NODE_VERSION_MARK), version.size(), "9" + version.substr(1));
  const auto unpacked = directory.path() / "kahuna-node.dpkg-new";
  std::ofstream(unpacked, std::ios::binary) << bytes;
  std::filesystem::permissions(unpacked, std::filesystem::perms::owner_all);
  std::filesystem::rename(unpacked, program);
  const auto advice = "n1: restart for 9" + version.substr(1);
  const auto is_advised = [&] { return nodes.run_cli(1, {"status"}).output.contains(advice); };
  CAF_CHECK(eventually(milliseconds(60'000), is_advised, milliseconds(200)));

  CAF_REQUIRE(nodes.stop(1).has_value());
  nodes.start_all_and_wait();
  CAF_CHECK_EQUAL(nodes.run_cli(1, {"status"}).output.find("restart"), std::string::npos);
}
