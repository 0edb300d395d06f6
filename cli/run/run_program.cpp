#include "cli/run/run_program.hpp"

#include <poll.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <iostream>
#include <memory>
#include <mutex>
#include <string_view>
#include <utility>

#include "cli/progress.hpp"
#include "client/shell/command_runner.hpp"
#include "client/shell/lock_command.hpp"
#include "client/shell/output/output.hpp"
#include "client/shell/watch_command.hpp"
#include "client/shell/write_all.hpp"
#include "messages/json/coordination.hpp"
#include "messages/os/owned_descriptor.hpp"

namespace kahuna::cli {

namespace {

using std::chrono::milliseconds;

// How often to tell the guard that the lock is held.
constexpr milliseconds look_period{250};
constexpr milliseconds service_check_period{5'000};

std::string host_name() {
  std::array<char, 256> name{};
  return ::gethostname(name.data(), name.size() - 1) == 0 ? name.data() : "";
}

class program_run {
 public:
  program_run(program_guard& guard, program_signals& signals, shell_events& events)
      : guard_(guard), signals_(signals), events_(events) {}

  // Waits for an event. Passes signals on to a running program.
  void wait(milliseconds timeout, bool is_running) {
    std::array<pollfd, 3> waiting{{{signals_.descriptor(), POLLIN, 0},
                                   {events_.descriptor(), POLLIN, 0},
                                   {is_running ? guard_.descriptor() : -1, POLLIN, 0}}};
    ::poll(waiting.data(), waiting.size(), static_cast<int>(timeout.count()));
    events_.clear();
    while (const auto taken = signals_.take()) {
      if (is_ending_signal(taken->signal)) ended_by_ = taken->signal;
      // The program also gets the signal from the terminal.
      if (is_running && !(taken->is_from_terminal && has_terminal_)) guard_.pass_on(taken->signal);
    }
  }

  // Whether any node is connected.
  bool is_connected() const { return events_.is_connected(); }

  // The signal that ends this process after the program.
  std::optional<int> ended_by() const { return ended_by_; }

 private:
  program_guard& guard_;
  program_signals& signals_;
  shell_events& events_;
  const bool has_terminal_ = has_terminal();
  std::optional<int> ended_by_;
};

// --- while a lock is held ------------------------------------------------------------------------------------------

class locked_program {
 public:
  locked_program(client::client& connection, const program_command& order, program_guard& guard, program_run& run,
                 shell_events& events)
      : connection_(connection),
        order_(order),
        lock_(std::get<kv::lock_command>(std::get<kv::statement>(order.asked).what)),
        guard_(guard),
        run_(run),
        events_(events) {
    if (lock_.note.empty()) lock_.note = host_name();
  }

  int run() {
    const bool is_election = order_.when == program_command::occasion::election;
    for (;;) {
      auto held = claim();
      if (run_.ended_by()) return leave();
      if (!held) {
        // The session ended during the wait: campaigns again in a new one.
        if (is_election && held.error().code == errc::lost) continue;
        say(held.error().message);
        return held.error().code == errc::aborted ? lock_not_had : program_not_run_through;
      }
      if (is_election) say("leads " + lock_.name + " by token " + std::to_string(held->token().value));
      const auto status = keep(*held);
      if (status) {
        const auto let_go = held->unlock();
        if (!let_go)
          say("the lock " + lock_.name +
              " could not be released, and becomes free when its session ends: " + let_go.error().message);
        return *status;
      }
      say("the lock " + lock_.name + " was lost, and the command was ended");
      if (run_.ended_by() || !is_election) return program_not_run_through;
    }
  }

 private:
  struct claim_answer {
    std::mutex mutex;
    std::optional<result<client::held_lock>> what;
  };

  // Waits for the lock. If a signal ends the wait, the claim ends with the session.
  result<client::held_lock> claim() {
    const auto answer = std::make_shared<claim_answer>();
    connection_.submit_lock(lock_.name, lock_options_of(lock_), [answer, &events = events_](result<client::held_lock> held) {
      {
        const std::lock_guard guard(answer->mutex);
        answer->what.emplace(std::move(held));
      }
      events.ring();
    });
    for (auto check_at = std::chrono::steady_clock::now() + service_check_period;;) {
      {
        const std::lock_guard guard(answer->mutex);
        if (answer->what) return std::move(*answer->what);
      }
      if (run_.ended_by()) return error{errc::aborted, "ended by a signal"};
      if (const auto now = std::chrono::steady_clock::now(); now >= check_at) {
        check_at = now + service_check_period;
        check_service();
      }
      run_.wait(service_check_period, false);
    }
  }

  // A claim outlasts any outage, which would look like a lock that is held. So each outage is reported once.
  void check_service() {
    connection_.submit(kv::read_clock_request{partition_id{}, std::nullopt},
                       [is_told = is_outage_told_](const kv::operation_response& response) {
                         const auto* failure = std::get_if<error>(&response);
                         const bool is_out = failure != nullptr && failure->code == errc::unavailable;
                         if (!is_told->exchange(is_out) && is_out) say("waits for the cluster: " + failure->message);
                       });
  }

  // Runs the program under the lock; nullopt: it was ended because the lock was lost.
  std::optional<int> keep(const client::held_lock& held) {
    const auto token = held.token();
    // Any client that knows the token can release the lock, so watches it.
    const auto is_taken_away = std::make_shared<std::atomic<bool>>(false);
    const auto watched = connection_.watch(
        {.lock = lock_.name, .with_state = true}, [=, &events = events_](const result<client::watch_batch>& batch) {
          if (!batch || batch->changes.empty()) return;
          const auto& holders = batch->changes.back().holders;
          if (std::any_of(holders.begin(), holders.end(), [token](const auto& holder) { return holder.token == token; }))
            return;
          *is_taken_away = true;
          events.ring();
        });
    guard_.start({"KAHUNA_LOCK=" + lock_.name, "KAHUNA_TOKEN=" + std::to_string(token.value)});
    for (bool is_lost = false;;) {
      run_.wait(look_period, true);
      // If this process was suspended for too long, the guard has ended the program.
      if (const auto ended = guard_.take()) return is_lost || ended->was_ended ? std::nullopt : std::optional(ended->status);
      if (is_lost) continue;
      is_lost = !held.is_sure() || *is_taken_away;
      is_lost ? guard_.end() : guard_.tell_alive();
    }
  }

  // Ends the session and its claim before the signal ends this process.
  int leave() {
    command_runner(connection_).leave();
    end_by_signal(*run_.ended_by());
  }

  client::client& connection_;
  const program_command& order_;
  kv::lock_command lock_;
  const std::shared_ptr<std::atomic<bool>> is_outage_told_ = std::make_shared<std::atomic<bool>>(false);
  program_guard& guard_;
  program_run& run_;
  shell_events& events_;
};

// --- for each change -----------------------------------------------------------------------------------------------

// Longer values are only on the program's standard input.
constexpr std::size_t variable_bytes_max = 64 << 10;

std::vector<std::string> variables_of(const answer& change) {
  const auto variable = [](const std::string& name, std::string_view value) {
    const bool fits = value.size() <= variable_bytes_max && !value.contains('\0');
    return fits ? name + "=" + std::string(value) : name;
  };
  if (const auto* changed = std::get_if<changed_answer>(&change.what)) {
    const auto& what = changed->change;
    const bool has_value = what.kind == kv::change_kind::set || what.kind == kv::change_kind::present;
    return {variable("KAHUNA_CHANGE", json::word_of(what.kind)), variable("KAHUNA_KEY", what.key),
            variable("KAHUNA_REVISION", std::to_string(what.revision)),
            has_value ? variable("KAHUNA_VALUE", what.value.view()) : "KAHUNA_VALUE"};
  }
  const auto* holders = std::get_if<holders_answer>(&change.what);
  return {variable("KAHUNA_CHANGE", holders == nullptr         ? "reset"
                                    : holders->holders.empty() ? "free"
                                                               : "held"),
          "KAHUNA_KEY", "KAHUNA_REVISION", "KAHUNA_VALUE"};
}

class watching_program {
 public:
  watching_program(client::client& connection, const program_command& order, program_guard& guard, program_run& run,
                   bool ends_at_failure)
      : connection_(connection), order_(order), guard_(guard), run_(run), ends_at_failure_(ends_at_failure) {}

  int run() {
    const auto show = [this](const std::vector<answer>& lines) {
      return std::all_of(lines.begin(), lines.end(), [this](const answer& line) { return run_for(line); });
    };
    const auto look = [this] {
      run_.wait(milliseconds(0), false);
      return run_.ended_by() ? watch_wish::stop : watch_wish::go_on;
    };
    const auto hear = [](const std::string& news) { std::cerr << news << std::endl; };
    const auto ended = run_watch(connection_, order_.asked, show, look, hear, [this] { return run_.is_connected(); });
    if (const auto* wrong = std::get_if<error>(&ended.what)) {
      say(in_words(*wrong));
      return program_not_run_through;
    }
    // Ctrl-C is the normal end of a watch.
    if (run_.ended_by() == SIGINT) return 0;
    if (run_.ended_by()) end_by_signal(*run_.ended_by());
    return status_;
  }

 private:
  // Runs the program for one line of the watch. False: run it no more.
  bool run_for(const answer& line) {
    if (std::holds_alternative<current_answer>(line.what)) return true;
    // A memory file instead of a pipe, which the program might never read.
    owned_descriptor input(::memfd_create("change", MFD_CLOEXEC));
    write_all(input, format_answer(line, {.format = output_format::json}));
    ::lseek(input, 0, SEEK_SET);
    guard_.start(variables_of(line), input);
    input.reset();
    std::optional<program_guard::ending> ended;
    while (!(ended = guard_.take())) run_.wait(milliseconds(-1), true);
    status_ = ended->status;
    if (status_ != 0) {
      auto shown = format_answer(line, {});
      shown.pop_back();
      say("the command ended with status " + std::to_string(status_) + " for: " + shown);
    }
    return !run_.ended_by() && (status_ == 0 || !ends_at_failure_);
  }

  client::client& connection_;
  const program_command& order_;
  program_guard& guard_;
  program_run& run_;
  bool ends_at_failure_;
  int status_ = 0;  // of the last run
};

}  // namespace

program_guard::settings guard_settings(const program_command& order) {
  const bool is_bound = order.when != program_command::occasion::change;
  // A lock renewed at the start of the silence outlasts it.
  return {order.words, order.grace, is_bound ? order.ttl / 2 : milliseconds(0)};
}

int run_program(client::client& connection, const program_command& order, program_guard& guard, program_signals& signals,
                shell_events& events, bool ends_at_failure) {
  program_run run(guard, signals, events);
  if (order.when == program_command::occasion::change)
    return watching_program(connection, order, guard, run, ends_at_failure).run();
  return locked_program(connection, order, guard, run, events).run();
}

}  // namespace kahuna::cli
