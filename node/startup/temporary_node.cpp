#include "node/startup/temporary_node.hpp"

#include <arpa/inet.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <random>
#include <system_error>

namespace kahuna::node {

namespace {

error failed_to(const std::string& what) {
  return {errc::invalid_argument, "--temporary can't " + what + ": " + std::strerror(errno)};
}

// The socket stays open and never listens. So no other program finds the port free, while the node's own listener may bind it.
// The ports lie below those that the kernel gives to outgoing connections.
result<std::uint16_t> reserve_port() {
  std::random_device dice;
  for (int tries = 0; tries < 1000; ++tries) {
    const auto port = std::uniform_int_distribution<std::uint16_t>(30'100, 32'767)(dice);
    const sockaddr_in address{AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {}};
    owned_descriptor socket(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
    if (socket < 0) break;
    const int on = 1;
    if (::bind(socket, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0 &&
        ::setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0) {
      static_cast<void>(socket.release());  // stays bound as long as the process runs
      return port;
    }
  }
  return failed_to("find a free port");
}

// The kernel then answers each sync with success, RocksDB's too, and the stores need no switch that could be set by mistake. If
// it refuses the filter, the node syncs as usual.
void skip_syncs() {
  const auto if_call = [](unsigned number, unsigned char jump) {
    return sock_filter{BPF_JMP | BPF_JEQ | BPF_K, jump, 0, number};
  };
  std::array rules{sock_filter{BPF_LD | BPF_W | BPF_ABS, 0, 0, offsetof(seccomp_data, nr)},
                   if_call(SYS_fsync, 3),
                   if_call(SYS_fdatasync, 2),
                   if_call(SYS_sync_file_range, 1),
                   sock_filter{BPF_RET | BPF_K, 0, 0, SECCOMP_RET_ALLOW},
                   sock_filter{BPF_RET | BPF_K, 0, 0, SECCOMP_RET_ERRNO}};
  const sock_fprog filter{static_cast<unsigned short>(rules.size()), rules.data()};
  if (::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0) ::prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter);
}

// Runs in a process of its own, which ends the node when the node's parent has ended, and outlives a node that was killed.
// PR_SET_PDEATHSIG would end the node with the thread that has started it.
[[noreturn]] void clean_up_after(pid_t node, pid_t parent, int lifeline, const std::string& folder) {
  ::setsid();
  ::dup2(lifeline, STDIN_FILENO);
  ::closefrom(STDOUT_FILENO);
  constexpr int look_ms = 200;
  // Without pidfd_open(), a parent that has ended is noticed once its own parent has waited for it.
  std::array waits{pollfd{STDIN_FILENO, POLLIN, 0}, pollfd{static_cast<int>(::syscall(SYS_pidfd_open, parent, 0)), POLLIN, 0}};
  for (bool is_told = false; waits[0].revents == 0;) {
    ::poll(waits.data(), is_told ? 1 : 2, look_ms);
    const bool has_parent = waits[1].revents == 0 && (::kill(parent, 0) == 0 || errno != ESRCH);
    if (!has_parent && !is_told && ::getppid() == node) is_told = ::kill(node, SIGTERM) == 0;
  }
  std::error_code ignored;
  std::filesystem::remove_all(folder, ignored);
  ::_exit(0);
}

}  // namespace

result<std::unique_ptr<temporary_node>> temporary_node::prepare(config::node_options& options) {
  const auto parent = ::getppid();
  for (auto* address : {&options.listen, options.http ? &*options.http : nullptr, options.redis ? &*options.redis : nullptr}) {
    if (address == nullptr || address->port != 0) continue;
    const auto port = reserve_port();
    if (!port) return port.error();
    address->port = *port;
  }
  options.initial_members = {{options.node_id, options.listen.text()}};
  const char* place = std::getenv("TMPDIR");
  auto folder = std::string(place != nullptr && *place != '\0' ? place : "/tmp") + "/kahuna-XXXXXX";
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) return failed_to("make a pipe");
  const owned_descriptor of_cleaner(ends[0]);
  owned_descriptor lifeline(ends[1]);
  if (const auto pattern = folder; ::mkdtemp(folder.data()) == nullptr)
    return failed_to("make the folder " + pattern + " (TMPDIR names another place)");
  const auto node = ::getpid();
  const auto cleaner = ::fork();
  if (cleaner == 0) clean_up_after(node, parent, of_cleaner, folder);
  if (cleaner < 0) {
    auto why = failed_to("start a process");
    ::rmdir(folder.c_str());
    return why;
  }
  options.data_dir = folder;
  skip_syncs();
  return std::unique_ptr<temporary_node>(new temporary_node(cleaner, lifeline.release()));
}

temporary_node::~temporary_node() {
  lifeline_.reset();
  ::waitpid(cleaner_, nullptr, 0);
}

std::string temporary_node::announcement(const config::node_options& options) {
  const auto url = options.http ? R"(,"url":"http://)" + options.http->text() + '"' : "";
  const auto redis = options.redis ? R"(,"redis":"redis://)" + options.redis->text() + '"' : "";
  return R"({"endpoint":")" + options.listen.text() + '"' + url + redis + '}';
}

}  // namespace kahuna::node
