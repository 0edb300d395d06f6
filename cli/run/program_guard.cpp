#include "cli/run/program_guard.hpp"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <utility>

#include "cli/run/process_tree.hpp"
#include "cli/run/program_lease.hpp"
#include "core/base/check.hpp"
#include "messages/os/owned_descriptor.hpp"

namespace kahuna::cli {

namespace {

using std::chrono::milliseconds;
using clock = std::chrono::steady_clock;

// First bytes of messages to the guard.
constexpr char start_word = 's';
constexpr char signal_word = 'k';
constexpr char end_word = 'e';
constexpr char alive_word = 'a';

// Exit statuses for programs that cannot be run, as in `env`, `nohup` and shells.
constexpr int not_executable = 126;
constexpr int not_there = 127;

constexpr std::size_t message_bytes_max = 128 << 10;

int status_of(int waited) { return WIFSIGNALED(waited) ? 128 + WTERMSIG(waited) : WEXITSTATUS(waited); }

// A message and its descriptor. nullopt: none has arrived. An empty text: the other side has ended.
struct told {
  std::string text;
  int descriptor = -1;
};

std::optional<told> receive(int socket) {
  static std::array<char, message_bytes_max> bytes;
  alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(int))> extra{};
  iovec place{bytes.data(), bytes.size()};
  msghdr message{};
  message.msg_iov = &place;
  message.msg_iovlen = 1;
  message.msg_control = extra.data();
  message.msg_controllen = extra.size();
  const auto count = ::recvmsg(socket, &message, MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
  if (count < 0 && (errno == EAGAIN || errno == EINTR)) return std::nullopt;
  if (count <= 0) return told{};
  told found{std::string(bytes.data(), static_cast<std::size_t>(count))};
  const auto* header = CMSG_FIRSTHDR(&message);
  if (header != nullptr && header->cmsg_type == SCM_RIGHTS) std::memcpy(&found.descriptor, CMSG_DATA(header), sizeof(int));
  return found;
}

class guard_process {
 public:
  guard_process(int socket, const program_guard::settings& what)
      : socket_(socket), what_(what), lease_(what.grace, what.silence_max) {}

  [[noreturn]] void run() {
    ::prctl(PR_SET_NAME, "kahuna-guard");
    ::prctl(PR_SET_CHILD_SUBREAPER, 1);
    if (!has_terminal()) ::setpgid(0, 0);
    // kahuna-cli passes signals on to the program. Ctrl-Z stops the guard, too, and with it the lease's time.
    sigset_t blocked;
    ::sigfillset(&blocked);
    for (const int stopping : {SIGTSTP, SIGTTIN, SIGTTOU, SIGCONT}) ::sigdelset(&blocked, stopping);
    ::sigprocmask(SIG_BLOCK, &blocked, &mask_before_);
    sigset_t children;
    ::sigemptyset(&children);
    ::sigaddset(&children, SIGCHLD);
    const int ended = ::signalfd(-1, &children, SFD_CLOEXEC | SFD_NONBLOCK);
    auto looked_at = clock::now();
    for (;;) {
      std::array<pollfd, 2> waiting{{{is_left_ ? -1 : socket_, POLLIN, 0}, {ended, POLLIN, 0}}};
      ::poll(waiting.data(), waiting.size(),
             program_ != 0 || lease_.is_ending() ? static_cast<int>(program_lease::step.count()) : -1);
      signalfd_siginfo ignored{};
      while (::read(ended, &ignored, sizeof ignored) > 0) {
      }
      on_orders();
      reap();
      const auto now = clock::now();
      const auto elapsed = std::chrono::duration_cast<milliseconds>(now - std::exchange(looked_at, now));
      if (program_ == 0 && !is_owed_ && is_left_) ::_exit(0);
      if (program_ != 0 || is_owed_) look_at_lease(elapsed);
    }
  }

 private:
  void on_orders() {
    while (!is_left_) {
      auto order = receive(socket_);
      if (!order) return;
      if (order->text.empty()) {
        is_left_ = true;
        // A program without a lock continues.
        if (what_.silence_max.count() == 0) ::_exit(0);
        lease_.end();
        return;
      }
      lease_.renew();
      const auto word = order->text.front();
      if (word == start_word) start(order->text.substr(1), owned_descriptor(order->descriptor));
      if (word == signal_word && program_ != 0) ::kill(program_, order->text.back());
      if (word == end_word) lease_.end();
    }
  }

  void start(const std::string& variables, owned_descriptor input) {
    lease_ = program_lease(what_.grace, what_.silence_max);
    const auto guard = ::getpid();
    program_ = ::fork();
    if (program_ == 0) become_program(guard, variables, input);
    if (program_ > 0) return;
    program_ = 0;
    is_owed_ = true;
    status_ = not_executable;
  }

  [[noreturn]] void become_program(pid_t guard, const std::string& variables, int input) {
    if (what_.silence_max.count() != 0) {
      ::prctl(PR_SET_PDEATHSIG, SIGKILL);
      if (::getppid() != guard) ::_exit(not_executable);
    }
    for (std::size_t at = 0; at < variables.size();) {
      const auto end = variables.find('\0', at);
      // putenv() keeps the copy.
      ::putenv(::strdup(variables.substr(at, end - at).c_str()));
      at = end + 1;
    }
    if (input >= 0) ::dup2(input, STDIN_FILENO);
    std::vector<char*> words;
    for (const auto& word : what_.program) words.push_back(const_cast<char*>(word.c_str()));
    words.push_back(nullptr);
    ::sigprocmask(SIG_SETMASK, &mask_before_, nullptr);
    ::execvp(words.front(), words.data());
    const int why = errno;
    std::fprintf(stderr, "kahuna-cli: %s: %s\n", words.front(), std::strerror(why));
    ::_exit(why == ENOENT ? not_there : not_executable);
  }

  // If the guard ended the program, reports that only after all descendants have ended: other clients may have the lock then.
  void reap() {
    int waited = 0;
    pid_t ended = 0;
    while ((ended = ::waitpid(-1, &waited, WNOHANG)) > 0) {
      if (ended != program_) continue;
      program_ = 0;
      is_owed_ = true;
      status_ = status_of(waited);
    }
    const bool is_all_gone = ended < 0;
    if (!is_owed_ || (lease_.is_ending() && !is_all_gone)) return;
    is_owed_ = false;
    const program_guard::ending told{status_, lease_.is_ending()};
    ::send(socket_, &told, sizeof told, MSG_NOSIGNAL | MSG_DONTWAIT);
  }

  void look_at_lease(milliseconds elapsed) {
    const auto act = lease_.pass(elapsed);
    if (act == program_lease::act::none) return;
    signal_descendants(act == program_lease::act::kill ? SIGKILL : SIGTERM);
    // Stopped processes react only once they continue.
    signal_descendants(SIGCONT);
  }

  int socket_;
  const program_guard::settings& what_;
  program_lease lease_;
  sigset_t mask_before_{};
  pid_t program_ = 0;     // 0: none runs
  bool is_owed_ = false;  // its end was not reported yet
  int status_ = 0;
  bool is_left_ = false;  // kahuna-cli has ended
};

}  // namespace

bool has_terminal() {
  const owned_descriptor terminal(::open("/dev/tty", O_RDONLY | O_NOCTTY | O_CLOEXEC));
  return terminal >= 0;
}

program_guard::program_guard(const settings& what) {
  std::array<int, 2> ends{};
  KAHUNA_CHECK(::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends.data()) == 0, errno);
  socket_.reset(ends[0]);
  const owned_descriptor of_guard(ends[1]);
  guard_ = ::fork();
  KAHUNA_CHECK(guard_ >= 0, errno);
  if (guard_ != 0) return;
  socket_.reset();
  guard_process(of_guard, what).run();
}

program_guard::~program_guard() {
  socket_.reset();
  while (::waitpid(guard_, nullptr, 0) < 0 && errno == EINTR) {
  }
}

void program_guard::send(char what, const std::string& more, int descriptor) {
  auto text = what + more;
  iovec place{text.data(), text.size()};
  msghdr message{};
  message.msg_iov = &place;
  message.msg_iovlen = 1;
  alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(int))> extra{};
  if (descriptor >= 0) {
    message.msg_control = extra.data();
    message.msg_controllen = extra.size();
    auto* header = CMSG_FIRSTHDR(&message);
    header->cmsg_level = SOL_SOCKET;
    header->cmsg_type = SCM_RIGHTS;
    header->cmsg_len = CMSG_LEN(sizeof(int));
    std::memcpy(CMSG_DATA(header), &descriptor, sizeof(int));
  }
  // take() reports a guard that has ended.
  ::sendmsg(socket_, &message, MSG_NOSIGNAL);
}

void program_guard::start(const std::vector<std::string>& variables, int input) {
  std::string all;
  for (const auto& variable : variables) all += variable + '\0';
  send(start_word, all, input);
}

void program_guard::pass_on(int signal) { send(signal_word, std::string(1, static_cast<char>(signal))); }
void program_guard::end() { send(end_word); }
void program_guard::tell_alive() { send(alive_word); }

std::optional<program_guard::ending> program_guard::take() {
  ending told;
  const auto count = ::recv(socket_, &told, sizeof told, MSG_DONTWAIT);
  if (count == sizeof told) return told;
  // The guard was killed, and the program with it.
  return count == 0 ? std::optional(ending{128 + SIGKILL}) : std::nullopt;
}

}  // namespace kahuna::cli
