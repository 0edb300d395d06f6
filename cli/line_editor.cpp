#include "cli/line_editor.hpp"

// readline's headers use FILE without including it.
#include <cstdio>

#include <fcntl.h>
#include <readline/history.h>
#include <readline/readline.h>
#include <signal.h>
#include <termios.h>
#include <unistd.h>

#include <clocale>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <optional>
#include <utility>

#include "core/base/check.hpp"
#include "messages/os/owned_descriptor.hpp"

namespace kahuna::cli {

namespace {

// glibc reads even C.UTF-8 from a file, which a system with another C library lacks. The archive has that file in lib/locale.
// Only LOCPATH can name the folder. It is set just for this call, because the programs that the shell starts would inherit it.
void use_locale_of_archive() {
  std::error_code failure;
  const auto folder = std::filesystem::read_symlink("/proc/self/exe", failure).parent_path() / "../lib/locale";
  if (failure || std::getenv("LOCPATH") != nullptr) return;
  // The folder's own path may contain a colon, which separates the entries of LOCPATH.
  const owned_descriptor descriptor(::open(folder.c_str(), O_PATH | O_CLOEXEC));
  if (descriptor < 0) return;
  ::setenv("LOCPATH", ("/proc/self/fd/" + std::to_string(descriptor)).c_str(), 1);
  std::setlocale(LC_CTYPE, "C.utf8");
  ::unsetenv("LOCPATH");
}

}  // namespace

struct line_editor::implementation {
  completer complete;
  hinter hint;
  std::size_t prompt_columns = 0;
  bool is_hint_shown = false;
  bool is_editing = false;
  std::optional<progress> finished;
  std::string line;
  std::vector<std::string> candidates;
  termios before{};
  termios quiet{};

  // readline's callbacks have no argument of their own.
  static implementation* current;

  static void take_line(char* text) {
    // Here, before it returns to readline: else that would begin the next line by itself.
    rl_callback_handler_remove();
    current->is_editing = false;
    current->finished = text != nullptr ? progress::done : progress::ended;
    current->line = text != nullptr ? text : "";
    std::free(text);
  }

  // readline takes a terminal that did not echo before for one that shall not echo at all.
  static void prepare_terminal(int meta) {
    rl_prep_terminal(meta);
    rl_tty_set_echoing(1);
  }

  static char* next_candidate(const char*, int state) {
    static std::size_t next = 0;
    if (state == 0) next = 0;
    return next < current->candidates.size() ? ::strdup(current->candidates[next++].c_str()) : nullptr;
  }

  void hide_hint() {
    if (std::exchange(is_hint_shown, false)) std::fputs("\x1b[K", rl_outstream);
  }

  // Of the last line, where several were pasted.
  static std::string_view text_before_cursor() {
    const std::string_view typed(rl_line_buffer, static_cast<std::size_t>(rl_point));
    return typed.substr(typed.rfind('\n') + 1);
  }

  static char** complete_word(const char* text, int, int) {
    rl_attempted_completion_over = 1;  // never the names of files
    const auto typed = text_before_cursor();
    current->candidates = current->complete(typed);
    // A key or a value is not guessed, but that one is wanted can be said. The terminal makes \r\n of \n.
    if (const auto hint = current->candidates.empty() ? current->hint(typed) : std::string(); !hint.empty()) {
      std::fprintf(rl_outstream, "\n%s\n", hint.c_str() + (hint.front() == ' ' ? 1 : 0));
      rl_on_new_line();
      rl_forced_update_display();
    }
    const bool is_open = current->candidates.size() == 1 && current->candidates.front().ends_with('=');
    rl_completion_append_character = is_open ? '\0' : ' ';
    return current->candidates.empty() ? nullptr : rl_completion_matches(text, next_candidate);
  }
};

line_editor::implementation* line_editor::implementation::current = nullptr;

line_editor::line_editor(completer complete, hinter hint) : implementation_(std::make_unique<implementation>()) {
  auto& impl = *implementation_;
  KAHUNA_CHECK(implementation::current == nullptr);
  implementation::current = &impl;
  impl.complete = std::move(complete);
  impl.hint = std::move(hint);
  // Without a locale of its own a machine still has terminals that speak UTF-8.
  std::setlocale(LC_CTYPE, "");
  if (MB_CUR_MAX == 1) std::setlocale(LC_CTYPE, "C.UTF-8");
  if (MB_CUR_MAX == 1) use_locale_of_archive();
  rl_readline_name = "kahuna-cli";
  rl_catch_signals = 0;
  rl_catch_sigwinch = 0;
  rl_prep_term_function = implementation::prepare_terminal;
  rl_attempted_completion_function = implementation::complete_word;
  static const char blanks[] = " \t\n";
  rl_completer_word_break_characters = blanks;
  rl_completer_quote_characters = nullptr;
  rl_basic_quote_characters = "";
  using_history();

  ::tcgetattr(STDIN_FILENO, &impl.before);
  impl.quiet = impl.before;
  impl.quiet.c_lflag &= ~static_cast<tcflag_t>(ICANON | ECHO);
  impl.quiet.c_cc[VMIN] = 1;
  impl.quiet.c_cc[VTIME] = 0;
  ::tcsetattr(STDIN_FILENO, TCSADRAIN, &impl.quiet);
}

line_editor::~line_editor() {
  if (implementation_->is_editing) {
    implementation_->hide_hint();
    rl_callback_handler_remove();
    std::fputc('\n', stdout);
    std::fflush(stdout);
  }
  ::tcsetattr(STDIN_FILENO, TCSADRAIN, &implementation_->before);
  implementation::current = nullptr;
}

void line_editor::remember(const std::string& line) {
  const auto* last = history_length > 0 ? history_get(history_base + history_length - 1) : nullptr;
  if (last == nullptr || line != last->line) add_history(line.c_str());
}

void line_editor::begin(const std::string& prompt) {
  auto& impl = *implementation_;
  KAHUNA_CHECK(!impl.is_editing);
  impl.is_editing = true;
  impl.finished.reset();
  impl.prompt_columns = prompt.size();
  rl_callback_handler_install(prompt.c_str(), implementation::take_line);
}

line_editor::progress line_editor::take_input(std::string& text) {
  auto& impl = *implementation_;
  KAHUNA_CHECK(impl.is_editing);
  impl.hide_hint();
  rl_callback_read_char();
  if (!impl.finished) return progress::typing;
  text = std::move(impl.line);
  if (*impl.finished == progress::ended) {
    std::fputc('\n', stdout);  // the shell that comes next begins on a line of its own
    std::fflush(stdout);
  }
  return *impl.finished;
}

void line_editor::abandon_line() {
  if (!implementation_->is_editing) return;
  implementation_->hide_hint();
  rl_callback_sigcleanup();  // of a search or a completion under way
  rl_free_line_state();
  std::fputs("^C", rl_outstream);
  rl_crlf();
  rl_replace_line("", 1);
  rl_point = rl_mark = 0;
  rl_on_new_line();
  rl_redisplay();
}

void line_editor::give_up_line() {
  auto& impl = *implementation_;
  if (!impl.is_editing) return;
  impl.hide_hint();
  rl_callback_sigcleanup();
  rl_free_line_state();
  rl_replace_line("", 1);
  rl_callback_handler_remove();
  impl.is_editing = false;
  std::fputs("^C\n", stdout);
  std::fflush(stdout);
}

void line_editor::show_hint() {
  auto& impl = *implementation_;
  if (!impl.is_editing || rl_point != rl_end || rl_end == 0 || RL_ISSTATE(RL_STATE_ISEARCH | RL_STATE_NSEARCH | RL_STATE_NUMERICARG)) return;
  const std::string_view line(rl_line_buffer, static_cast<std::size_t>(rl_end));
  int rows = 0;
  int columns = 0;
  rl_get_screen_size(&rows, &columns);
  // Bytes are at least as many as columns. The last column stays free: where the cursor goes after it, terminals differ.
  const auto used = impl.prompt_columns + line.size() + 1;
  constexpr std::size_t columns_min = 8;
  if (line.find('\n') != std::string_view::npos || used + columns_min > static_cast<std::size_t>(columns)) return;
  const auto hint = impl.hint(line).substr(0, static_cast<std::size_t>(columns) - used);
  if (hint.empty()) return;
  std::fprintf(rl_outstream, "\x1b[2m%s\x1b[0m\x1b[%zuD", hint.c_str(), hint.size());
  std::fflush(rl_outstream);
  impl.is_hint_shown = true;
}

void line_editor::lend_terminal(const std::function<void()>& use) {
  KAHUNA_CHECK(!implementation_->is_editing);
  ::tcsetattr(STDIN_FILENO, TCSADRAIN, &implementation_->before);
  use();
  ::tcsetattr(STDIN_FILENO, TCSADRAIN, &implementation_->quiet);
}

void line_editor::print(std::string_view lines) {
  implementation_->hide_hint();
  const bool is_editing = implementation_->is_editing;
  if (is_editing) rl_clear_visible_line();
  std::fwrite(lines.data(), 1, lines.size(), stdout);
  std::fflush(stdout);
  if (!is_editing) return;
  rl_on_new_line();
  rl_redisplay();
}

void line_editor::take_new_size() {
  implementation_->hide_hint();
  rl_resize_terminal();
}

void line_editor::suspend() {
  auto& impl = *implementation_;
  impl.hide_hint();
  if (impl.is_editing) rl_deprep_terminal();
  ::tcsetattr(STDIN_FILENO, TCSADRAIN, &impl.before);
  // As the default action does it: where no shell could bring the process back, it goes on, as SIGSTOP would not let it.
  struct sigaction usual {};
  usual.sa_handler = SIG_DFL;
  struct sigaction ours {};
  ::sigaction(SIGTSTP, &usual, &ours);
  ::raise(SIGTSTP);
  ::sigaction(SIGTSTP, &ours, nullptr);
  // Whoever ran meanwhile may have left the terminal otherwise.
  ::tcsetattr(STDIN_FILENO, TCSADRAIN, &impl.quiet);
  if (!impl.is_editing) return;
  implementation::prepare_terminal(1);
  rl_on_new_line();
  rl_forced_update_display();
}

}  // namespace kahuna::cli
