// The shell at a terminal: lines with editing, history and completion; answers; Ctrl-C that abandons what is under way and
// nothing more; and a word when the cluster is lost and found again.
//
// One thread, one poll(): keys, signals, and what the client's threads have to tell.
#pragma once

#include <functional>
#include <optional>
#include <ostream>
#include <string>
#include <vector>

#include "cli/history_file.hpp"
#include "cli/line_editor.hpp"
#include "cli/shell_names.hpp"
#include "client/shell/output/output.hpp"
#include "cli/shell_events.hpp"
#include "client/shell/language/shell_language.hpp"
#include "cli/signals.hpp"
#include "messages/security/secret_bytes.hpp"

namespace kahuna::cli {

class session;

class interactive_shell {
 public:
  // Asks without waiting: as command_runner::start().
  using starter = std::function<void(const request&, std::function<void(outcome)>)>;

  struct look {
    bool is_coloured = false;
    std::string place{};          // before the prompt: which cluster it is; "": none
    std::string pager_command{};  // what shows a long answer (pager.hpp); "": none
  };

  // `events` hears of connections already; it outlives the starter's client.
  interactive_shell(starter start, std::function<bool()> has_transaction, shell_events& events, history_file history, look how);

  // For the session: waits for the answer, or for a Ctrl-C.
  answer run_request(const request& asked);

  // For a watch, which looks now and then: takes what signals and connections have to tell. Whether it is to end; a Ctrl-C means that alone.
  bool is_watch_stopped();

  // Whether the answer to a question begins with y; a Ctrl-C and the end of the input are a no.
  bool confirm(const std::string& question);

  // The answer is not shown while it is typed, and is in no history; nothing after a Ctrl-C.
  std::optional<security::secret_bytes> ask_secretly(const std::string& question);

  // Shows an answer page by page, where it is longer than the screen and a person has asked for it; else false, and nothing is shown. A line
  // that came at once was written by a program, which would wait for ever.
  bool page(const std::string& text);

  // Reads and runs lines until the input or the session ends. The signal that ended it, if one did.
  std::optional<int> run(session& lines);

 private:
  std::optional<std::string> read_text(const std::string& prompt);
  // One more line; nothing after a Ctrl-C, or where the input has ended.
  std::optional<std::string> read_more(const std::string& prompt);
  void run_text(session& lines, const std::string& text);
  // Returns when the descriptor that is waited for has something, or a signal has changed what is waited for.
  void wait(int descriptor);
  void take_signals();
  void take_news();

  starter start_;
  std::function<bool()> has_transaction_;  // the prompt shows it
  shell_events& events_;
  history_file history_;
  look look_;
  bool is_typed_ = false;  // the last line came key by key
  line_editor editor_;
  signal_watch signals_;
  bool is_interrupted_ = false;  // by Ctrl-C, since this was cleared
  std::optional<int> ended_by_;
  bool is_connection_lost_ = false;  // and said so
};

}  // namespace kahuna::cli
