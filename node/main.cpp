// kahuna-node: one process of a cluster.
#include <pthread.h>
#include <sched.h>
#include <sys/stat.h>
#include <unistd.h>

#include <chrono>
#include <condition_variable>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <iostream>
#include <memory>
#include <mutex>
#include <string_view>
#include <system_error>
#include <thread>
#include <variant>

#include "actors/fatal.hpp"
#include "config/node_options.hpp"
#include "core/base/check.hpp"
#include "core/base/test_hooks/fault_point.hpp"
#include "core/base/test_hooks/planted_bug.hpp"
#include "messages/connection/open_files.hpp"
#include "node/recovery/damaged_data.hpp"
#include "node/crash_report.hpp"
#include "node/large_blocks.hpp"
#include "node/node.hpp"
#include "node/program_file.hpp"
#include "node/recovery/rescue.hpp"
#include "node/monitoring/systemd_notify.hpp"
#include "node/setup/setup.hpp"
#include "node/startup/temporary_node.hpp"

// Read by jemalloc when it starts: memory that was freed goes back to the system after 5 s, by a thread of its own. Blocks of 4 MiB and more
// have an arena of their own (large_blocks.hpp). Each arena keeps freed memory, and by default there would be four for each core.
extern "C" {
extern const char* malloc_conf;
const char* malloc_conf = "narenas:4,background_thread:true,dirty_decay_ms:5000,muzzy_decay_ms:0,oversize_threshold:4194304";
}

// Found by a node that still runs when this program has taken the place of its own.
extern "C" {
extern const char kahuna_node_version_mark[];
[[gnu::used]] const char kahuna_node_version_mark[] = KAHUNA_NODE_VERSION_MARK KAHUNA_VERSION;
}

namespace {

constexpr std::chrono::seconds start_time_left{1};  // to one that is asked to end

int fail(int status, const std::string& message) {
  std::fprintf(stderr, "kahuna-node: %s\n", message.c_str());
  return status;
}

// Tests raise the limit to tell a stop that a busy machine has delayed from one that hangs.
std::chrono::seconds stop_time_max() {
  const char* given = std::getenv("KAHUNA_TEST_STOP_SECONDS");
  return std::chrono::seconds(given != nullptr ? std::strtol(given, nullptr, 10) : 4);
}

// Everything that was acknowledged is on disk: where an orderly stop hangs, a hard one loses nothing. This takes no thread, since the
// process may be allowed no further one.
void stop_hard_after(std::chrono::seconds limit, int status) {
  static volatile std::sig_atomic_t exit_status = 0;
  exit_status = status;
  std::signal(SIGALRM, [](int) {
    static constexpr char words[] = "kahuna-node: the stop took too long, ending at once\n";
    static_cast<void>(::write(STDERR_FILENO, words, sizeof words - 1) + 0);
    ::_exit(exit_status);
  });
  ::alarm(static_cast<unsigned>(limit.count()));
}

using kahuna::actors::die;
using kahuna::actors::fatal_status;
using kahuna::actors::status_of;

// The reason comes first, since the trace may fail.
[[noreturn]] void die_with_trace(fatal_status status, const std::string& message) {
  fail(static_cast<int>(status), message);
  kahuna::node::write_stack_trace(static_cast<int>(status));
  ::_exit(static_cast<int>(status));
}

[[noreturn]] void die_of_exception() {
  auto status = fatal_status::failed;
  std::string what = "of no known type";
  try {
    if (const auto thrown = std::current_exception()) std::rethrow_exception(thrown);
  } catch (const std::exception& e) {
    if (const auto* of_system = dynamic_cast<const std::system_error*>(&e);
        of_system != nullptr && of_system->code() == std::errc::resource_unavailable_try_again)
      die(status, "the system has refused the node a thread; raise the limit on its processes and threads");
    status = status_of(e);
    what = e.what();
  } catch (...) {
  }
  die_with_trace(status, "an exception was not caught: " + what);
}

// Of a library: what it had to say is written already.
void die_of_abort(int) {
  constexpr std::string_view text = "kahuna-node: a library ended the process, see above\n";
  static_cast<void>(::write(STDERR_FILENO, text.data(), text.size()));
  kahuna::node::write_stack_trace(static_cast<int>(fatal_status::failed));
  ::_exit(static_cast<int>(fatal_status::failed));
}

// Whatever broke, and on whichever thread: the exit status is the documented one.
void end_with_status_where_rules_are_broken() {
  kahuna::set_check_handler([](const char* file, int line, const char* expression, const std::string& values) {
    die_with_trace(fatal_status::failed, std::string(file) + ":" + std::to_string(line) + ": check failed: " + expression + values);
  });
  std::set_terminate(die_of_exception);
  std::signal(SIGABRT, die_of_abort);
  kahuna::node::trace_fatal_signals();
}

#ifdef KAHUNA_FAULT_POINTS
// For tests: at the point that the environment names, dies as by kill -9, or of a broken rule where "check:" stands before it.
void die_at_fault_point() {
  const char* wanted = std::getenv("KAHUNA_FAULT_POINT");
  if (wanted == nullptr) return;
  kahuna::set_fault_handler([point = std::string(wanted)](std::string_view reached) {
    if (reached == point) ::kill(::getpid(), SIGKILL);
    KAHUNA_CHECK("check:" + std::string(reached) != point, reached);
  });
}
#endif

#ifdef KAHUNA_PLANTED_BUGS
// Likewise: with the defect that the environment names (core/base/test_hooks/planted_bug.hpp).
void plant_named_bug() {
  if (const char* name = std::getenv("KAHUNA_PLANTED_BUG")) kahuna::plant_bug(name);
}
#endif

// Those that end a node. What was ignored when it began stays so: SIGHUP under nohup, SIGINT for what a script has put into the
// background. A signal that is waited for would come all the same.
sigset_t ending_signals() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  for (const int signal : {SIGINT, SIGHUP}) {
    struct sigaction before {};
    if (::sigaction(signal, nullptr, &before) != 0 || before.sa_handler != SIG_IGN) sigaddset(&signals, signal);
  }
  return signals;
}

bool is_signal_pending(const sigset_t& signals) {
  sigset_t pending;
  sigpending(&pending);
  for (const int signal : {SIGTERM, SIGINT, SIGHUP})
    if (sigismember(&signals, signal) == 1 && sigismember(&pending, signal) == 1) return true;
  return false;
}

// A start may wait for a disk that does not answer, and is to end all the same when it is asked to: nothing was promised to anybody since.
class interruptible_start {
 public:
  explicit interruptible_start(const sigset_t& signals)
      : thread_([this, signals] {
          std::unique_lock lock(mutex_);
          const auto is_over = [this] { return is_over_; };
          while (!changed_.wait_for(lock, std::chrono::milliseconds(100), is_over) && !is_signal_pending(signals)) {
          }
          if (is_over_ || changed_.wait_for(lock, start_time_left, is_over)) return;
          std::fprintf(stderr, "kahuna-node: stopped while it was still starting\n");
          ::_exit(kahuna::node::running_node::exit_status());
        }) {}
  ~interruptible_start() {
    {
      const std::lock_guard lock(mutex_);
      is_over_ = true;
    }
    changed_.notify_all();
    thread_.join();
  }
  interruptible_start(const interruptible_start&) = delete;
  interruptible_start& operator=(const interruptible_start&) = delete;

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  bool is_over_ = false;
  std::thread thread_;  // the last: it uses the others
};

kahuna::result<std::unique_ptr<kahuna::node::running_node>, kahuna::node::start_failure> start(const kahuna::config::node_options& options,
                                                                                             const sigset_t& signals) {
  const interruptible_start guard(signals);
  return kahuna::node::running_node::start(options);
}

// Until the node is ready; false: it is asked to end before that. One that was started with wrong certificates gets ready by the
// right ones.
bool wait_until_ready(kahuna::node::running_node& node, kahuna::node::systemd_notify& notice, const sigset_t& signals) {
  for (; !is_signal_pending(signals); std::this_thread::sleep_for(std::chrono::milliseconds(10))) {
    const auto reason = node.waits_for();
    notice.tell_status(reason.empty() ? "ready" : "not ready: " + reason);
    if (reason.empty()) return true;
    node.watch_security();
    if (node.is_to_rejoin()) kahuna::node::begin_anew();
  }
  return false;
}

// Until the node is asked to end. Meanwhile it looks now and then at what nothing else tells it.
void wait_for_end(kahuna::node::running_node& node, kahuna::node::systemd_notify& notice, const sigset_t& signals) {
  kahuna::node::program_file program;
  constexpr timespec pause{1, 0};
  while (::sigtimedwait(&signals, nullptr, &pause) < 0) {
    const auto advice = program.advice();
    node.tell_trouble("program", advice);
    node.watch_security();
    node.watch_history();
    if (node.is_to_rejoin()) kahuna::node::begin_anew();
    node.delete_damaged();
    if (!notice.is_wanted()) continue;
    const auto reason = node.waits_for();
    notice.tell_status((reason.empty() ? "ready" : "not ready: " + reason) + (advice.empty() ? "" : "; " + advice));
  }
}

}  // namespace

int main(int argc, char** argv) {
  kahuna::node::keep_large_blocks_in_huge_pages();
  kahuna::messages::raise_open_files_max();
  ::umask(S_IRWXG | S_IRWXO);  // The stores and the audit log are for this user alone.
  if (argc > 1 && std::string_view(argv[1]) == "setup") {
    if (argc > 2 && (std::string_view(argv[2]) == "--help" || std::string_view(argv[2]) == "-h")) {
      argv[1] = argv[2];
      argc = 2;
    } else {
      if (::isatty(STDIN_FILENO) == 1) return fail(2, "setup reads an invitation; write: kahuna-node setup < NAME.invitation");
      const auto done = kahuna::node::set_up({argv + 2, argv + argc}, std::cin);
      if (!done) return fail(2, done.error().message);
      std::cout << *done << std::flush;
      return 0;
    }
  }
  // Blocked before any thread exists, so that sigwait below is the only place that sees them.
  const auto signals = ending_signals();
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  std::signal(SIGPIPE, SIG_IGN);
  end_with_status_where_rules_are_broken();
  // Whoever is woken goes on when the one who runs has had his turn: on busy cores more comes together at a time, and nothing is different
  // on idle ones (docs/internals/architecture.md). Where it is not allowed nothing is lost.
  const sched_param no_priority{};
  static_cast<void>(::sched_setscheduler(0, SCHED_BATCH, &no_priority));

  const auto loaded = kahuna::config::load_node_options(argc, argv, environ);
  if (!loaded) return fail(2, loaded.error().message);
  if (const auto* text = std::get_if<kahuna::config::information>(&*loaded)) {
    std::cout << text->text;
    return 0;
  }
  auto options = std::get<kahuna::config::node_options>(*loaded);
  std::unique_ptr<kahuna::node::temporary_node> temporary;  // outlives the node
  if (options.is_temporary) {
    auto prepared = kahuna::node::temporary_node::prepare(options);
    if (!prepared) return fail(2, prepared.error().message);
    temporary = std::move(*prepared);
  }
#ifdef KAHUNA_FAULT_POINTS
  die_at_fault_point();
#endif
#ifdef KAHUNA_PLANTED_BUGS
  plant_named_bug();
#endif

  if (options.rescue) {
    pthread_sigmask(SIG_UNBLOCK, &signals, nullptr);
    const auto failure = kahuna::node::rescue(options.data_dir, STDOUT_FILENO);
    return failure ? fail(failure->exit_status, failure->message) : 0;
  }

  auto started = start(options, signals);
  if (!started) {
    const auto& failure = started.error();
    if (failure.exit_status != static_cast<int>(fatal_status::damaged)) return fail(failure.exit_status, failure.message);
    const auto damage = kahuna::node::begin_anew_if_damaged(options, {kahuna::errc::data_corrupted, failure.message});
    return fail(failure.exit_status, damage.message);
  }
  auto& node = *started.value();

  // The port serves. What else there is to wait for takes other nodes, which may be waiting for this one to be started.
  kahuna::node::systemd_notify notice(std::getenv("NOTIFY_SOCKET"));
  notice.tell_started();
  if (wait_until_ready(node, notice, signals))
    std::cout << (temporary != nullptr ? kahuna::node::temporary_node::announcement(options)
                                       : "kahuna-node " + options.node_id + " ready on " + options.listen.text())
              << std::endl;
  wait_for_end(node, notice, signals);
  notice.tell_stopping();
  stop_hard_after(stop_time_max(), node.exit_status());
  node.stop();
  return node.exit_status();
}
