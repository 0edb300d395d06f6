#include "cli/interactive_shell.hpp"

#include <poll.h>
#include <sys/ioctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <memory>
#include <mutex>
#include <utility>

#include "client/shell/output/cluster_report.hpp"
#include "client/shell/language/completion.hpp"
#include "cli/pager.hpp"
#include "cli/password_prompt.hpp"
#include "cli/script_lines.hpp"
#include "client/shell/command_runner.hpp"
#include "cli/session.hpp"
#include "client/shell/language/command_lexer.hpp"

namespace kahuna::cli {

namespace {

const std::string usual_prompt = "kahuna> ";
const std::string quote_prompt = "   ...> ";
const std::string transaction_prompt = "kahuna*> ";  // a transaction is open

// What a shell's exit status is from where there is no such program.
constexpr int not_started = 126;

bool has_input() {
  pollfd waiting{STDIN_FILENO, POLLIN, 0};
  return ::poll(&waiting, 1, 0) > 0;
}

// Where the client's thread leaves an answer; kept by it alone once nobody waits any more.
struct mailbox {
  std::mutex mutex;
  std::optional<outcome> what;
};

}  // namespace

interactive_shell::interactive_shell(starter start, std::function<bool()> has_transaction, shell_events& events, history_file history, look how)
    : start_(std::move(start)),
      has_transaction_(std::move(has_transaction)),
      events_(events),
      history_(std::move(history)),
      look_(std::move(how)),
      editor_(completions, argument_hint),
      signals_({SIGINT, SIGTSTP, SIGWINCH, SIGTERM, SIGHUP, SIGQUIT}) {
  for (const auto& line : history_.load()) editor_.remember(line);
}

std::optional<int> interactive_shell::run(session& lines) {
  while (!lines.has_ended() && !ended_by_) {
    // The end stays as it is: programs at a terminal wait for it.
    auto text = read_text(look_.place + (has_transaction_() ? transaction_prompt : usual_prompt));
    if (!text) break;
    text = with_scripts_joined(*text);
    // An open quote goes on in the next line.
    while (text && has_open_quote(std::string_view(*text).substr(text->rfind('\n') + 1))) {
      const auto more = read_more(std::string(look_.place.size(), ' ') + quote_prompt);
      text = more ? std::optional(with_scripts_joined(*text + "\\n" + *more)) : std::nullopt;
    }
    if (text) run_text(lines, *text);
    is_interrupted_ = false;
  }
  return ended_by_;
}

// Nothing: the input is at its end, or a signal has ended the shell.
std::optional<std::string> interactive_shell::read_text(const std::string& prompt) {
  editor_.begin(prompt);
  is_typed_ = false;
  for (bool is_first = true;; is_first = false) {
    if (!is_first && !has_input()) {
      is_typed_ = true;
      if (look_.is_coloured) editor_.show_hint();
    }
    wait(STDIN_FILENO);
    if (ended_by_) return std::nullopt;
    if (std::exchange(is_interrupted_, false)) {
      editor_.abandon_line();
      continue;
    }
    std::string text;
    switch (editor_.take_input(text)) {
      case line_editor::progress::typing:
        break;
      case line_editor::progress::done:
        return text;
      case line_editor::progress::ended:
        return std::nullopt;
    }
  }
}

bool interactive_shell::page(const std::string& text) {
  winsize size{};
  if (!is_typed_ || look_.pager_command.empty() || ::ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0) return false;
  if (size.ws_row == 0 || size.ws_col == 0 || rows_of(text, size.ws_col) < size.ws_row) return false;
  bool is_shown = false;
  editor_.lend_terminal([&] {
    const auto started = start_pager(look_.pager_command, text);
    if (!started) return;
    int status = 0;
    bool is_told_to_end = false;
    while (::waitpid(*started, &status, WNOHANG) == 0) {
      pollfd waiting{signals_.descriptor(), POLLIN, 0};
      ::poll(&waiting, 1, 20);
      take_signals();
      if (ended_by_ && !std::exchange(is_told_to_end, true)) ::kill(*started, SIGTERM);
    }
    is_shown = !WIFEXITED(status) || WEXITSTATUS(status) < not_started;
  });
  is_interrupted_ = false;  // that was the pager's
  return is_shown;
}

bool interactive_shell::confirm(const std::string& question) {
  const auto said = read_more(question);
  return said && (said->starts_with('y') || said->starts_with('Y'));
}

std::optional<security::secret_bytes> interactive_shell::ask_secretly(const std::string& question) {
  std::optional<security::secret_bytes> said;
  editor_.lend_terminal([&] { said = cli::ask_secretly(question, signals_.descriptor()); });
  take_signals();
  return said;
}

std::optional<std::string> interactive_shell::read_more(const std::string& prompt) {
  editor_.begin(prompt);
  for (;;) {
    wait(STDIN_FILENO);
    if (ended_by_ || is_interrupted_) {
      editor_.give_up_line();
      return std::nullopt;
    }
    std::string text;
    const auto progress = editor_.take_input(text);
    if (progress == line_editor::progress::done) return text;
    if (progress == line_editor::progress::ended) return std::nullopt;
  }
}

// What was pasted at once is run in its order, unless somebody stops it.
void interactive_shell::run_text(session& lines, const std::string& text) {
  std::vector<std::string> commands;
  for (std::size_t at = 0; at <= text.size();) {
    const auto end = std::min(text.find('\n', at), text.size());
    commands.push_back(text.substr(at, end - at));
    at = end + 1;
  }
  bool is_password_asked = false;  // and may come with the same paste
  for (const auto& command : commands) {
    if (command.find_first_not_of(" \t\r") == std::string::npos) continue;
    editor_.remember(command);
    if (!is_password_asked && !may_tell_password(command)) history_.append(command);
    is_password_asked = is_password_asked || asks_for_password(command);
  }
  is_interrupted_ = false;
  for (std::size_t i = 0; i < commands.size() && !lines.has_ended() && !ended_by_; ++i) {
    if (is_interrupted_ || (i > 0 && is_broken_script(commands[i - 1]))) {
      editor_.print("-- " + std::to_string(commands.size() - i) + (commands.size() - i == 1 ? " line" : " lines") +
                    " not run\n");
      break;
    }
    lines.run_line(commands[i], i + 1);
    take_signals();
  }
  is_interrupted_ = false;
}

answer interactive_shell::run_request(const request& asked) {
  const auto began = std::chrono::steady_clock::now();
  const auto box = std::make_shared<mailbox>();
  start_(asked, [box, &events = events_](outcome what) {
    {
      const std::lock_guard guard(box->mutex);
      box->what = std::move(what);
    }
    events.ring();
  });
  for (;;) {
    {
      const std::lock_guard guard(box->mutex);
      if (box->what) return to_answer(asked, std::move(*box->what), began);
    }
    if (is_interrupted_ || ended_by_) return to_answer(asked, abandoned{is_write(asked)}, began);
    wait(-1);
  }
}

bool interactive_shell::is_watch_stopped() {
  take_signals();
  take_news();
  return std::exchange(is_interrupted_, false) || ended_by_;
}

void interactive_shell::wait(int descriptor) {
  for (;;) {
    pollfd waiting[] = {{descriptor, POLLIN, 0}, {signals_.descriptor(), POLLIN, 0}, {events_.descriptor(), POLLIN, 0}};
    if (::poll(waiting, 3, -1) < 0) continue;  // a signal came, and is in its pipe
    if (waiting[1].revents != 0) take_signals();
    if (waiting[2].revents != 0) {
      events_.clear();
      take_news();
      if (descriptor < 0) return;  // perhaps it was the answer
    }
    if (is_interrupted_ || ended_by_ || waiting[0].revents != 0) return;
  }
}

void interactive_shell::take_signals() {
  while (const auto signal = signals_.take()) {
    switch (*signal) {
      case SIGINT:
        is_interrupted_ = true;
        break;
      case SIGTSTP:
        editor_.suspend();
        break;
      case SIGWINCH:
        editor_.take_new_size();
        break;
      default:
        ended_by_ = signal;
        break;
    }
  }
}

void interactive_shell::take_news() {
  while (const auto is_connected = events_.take_connection_change()) {
    // The first connection is no news.
    if (*is_connected != is_connection_lost_) continue;
    is_connection_lost_ = !*is_connected;
    editor_.print(toned(is_connection_lost_ ? "-- connection lost, reconnecting" : "-- connected again",
                        is_connection_lost_ ? tone::warning : tone::good, look_.is_coloured) +
                  "\n");
  }
  // After a pause of the machine, say: nobody would guess it from the prompt.
  if (events_.take_session_loss())
    editor_.print(toned("-- the session was lost: its keys are deleted, and its locks are released", tone::warning, look_.is_coloured) + "\n");
}

}  // namespace kahuna::cli
