#include "node/setup/launch.hpp"

#include <fcntl.h>
#include <grp.h>
#include <sys/file.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <filesystem>
#include <string_view>
#include <thread>
#include <vector>

#include "messages/os/owned_descriptor.hpp"
#include "messages/security/private_files.hpp"

namespace kahuna::node {

namespace {

// The first founder cannot become ready, because the others are set up after it.
constexpr std::chrono::seconds start_awaited{3};

constexpr int not_executed = 127;

error not_started(std::string message) { return {errc::unavailable, std::move(message)}; }

// Returns the exit status, or -1.
int run_systemctl(std::vector<const char*> words) {
  words.insert(words.begin(), "systemctl");
  words.push_back(nullptr);
  const auto child = ::fork();
  if (child == 0) {
    ::dup2(::open("/dev/null", O_WRONLY), STDOUT_FILENO);
    ::execvp(words.front(), const_cast<char* const*>(words.data()));
    ::_exit(not_executed);
  }
  int status = 0;
  return child > 0 && ::waitpid(child, &status, 0) == child && WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

// The configuration alone decides, as it does for the service. The variables of a terminal may be meant for kahuna-cli.
std::vector<char*> environment_without_settings() {
  std::vector<char*> kept;
  for (char** entry = environ; *entry != nullptr; ++entry)
    if (!std::string_view(*entry).starts_with("KAHUNA_")) kept.push_back(*entry);
  kept.push_back(nullptr);
  return kept;
}

std::string last_line_of(std::string text) {
  while (text.ends_with('\n')) text.pop_back();
  return text.substr(text.rfind('\n') + 1);
}

}  // namespace

bool is_running(const std::string& data_dir) {
  const owned_descriptor lock(::open((data_dir + "/LOCK").c_str(), O_RDONLY | O_CLOEXEC));
  return lock >= 0 && ::flock(lock, LOCK_SH | LOCK_NB) != 0;
}

bool has_service() {
  return ::access("/run/systemd/system", F_OK) == 0 && run_systemctl({"list-unit-files", "kahuna-node.service"}) == 0;
}

result<std::string> start_service() {
  if (run_systemctl({"enable", "--now", "kahuna-node"}) != 0)
    return not_started("its service has not started; journalctl -u kahuna-node tells why");
  return std::string("Its service runs, and starts with the machine.\n");
}

result<std::string> start_in_background(const std::string& configuration, const std::string& log,
                                        const std::optional<account>& owner) {
  const owned_descriptor output(::open(log.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, security::secret_mode));
  if (output < 0) return not_started(log + " can't be written: " + std::strerror(errno));
  const auto old_bytes = static_cast<std::size_t>(std::max<off_t>(::lseek(output, 0, SEEK_END), 0));
  std::error_code unseen;
  const auto program = std::filesystem::read_symlink("/proc/self/exe", unseen);
  const std::array<const char*, 4> words{program.c_str(), "--config", configuration.c_str(), nullptr};
  const auto environment = environment_without_settings();
  const auto child = ::fork();
  if (child < 0) return not_started(std::string("no process can be started: ") + std::strerror(errno));
  if (child == 0) {
    ::setsid();
    ::dup2(::open("/dev/null", O_RDONLY), STDIN_FILENO);
    ::dup2(output, STDOUT_FILENO);
    ::dup2(output, STDERR_FILENO);
    ::closefrom(STDERR_FILENO + 1);
    const bool is_owner = !owner || (::setgroups(0, nullptr) == 0 && ::setgid(owner->group) == 0 && ::setuid(owner->user) == 0);
    if (is_owner && ::chdir("/") == 0) ::execve(program.c_str(), const_cast<char* const*>(words.data()), environment.data());
    ::perror(program.c_str());
    ::_exit(not_executed);
  }
  const auto logged = [&] {
    const auto all = security::read_text_file(log).value_or("");
    return all.substr(std::min(old_bytes, all.size()));
  };
  for (const auto until = std::chrono::steady_clock::now() + start_awaited;
       std::chrono::steady_clock::now() < until && !logged().contains(" ready on ");
       std::this_thread::sleep_for(std::chrono::milliseconds(50)))
    if (::waitpid(child, nullptr, WNOHANG) == child) return not_started("it has not started: " + last_line_of(logged()));
  return "It runs as process " + std::to_string(child) + ", and logs to " + log + ".\n" +
         "No service restarts it, so start it after a reboot with --config and that configuration.\n";
}

}  // namespace kahuna::node
