// Lines in, answers out, and whether any of them was an error. Knows no cluster: who answers statements is given to it.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <istream>
#include <optional>
#include <ostream>
#include <set>
#include <string>
#include <string_view>

#include "cli/command_pipeline.hpp"
#include "cli/text_input.hpp"
#include "cli/shell_names.hpp"
#include "client/shell/output/output.hpp"
#include "cli/password_prompt.hpp"
#include "client/shell/language/shell_language.hpp"
#include "cli/transaction_guard.hpp"
#include "core/base/errc.hpp"
#include "messages/json/bytes.hpp"

namespace kahuna::cli {

// What an error does to the commands that follow it.
enum class error_policy : std::uint8_t {
  go_on,      // nothing
  roll_back,  // its transaction changes nothing (transaction_guard.hpp); the rest is run
  stop        // likewise, and nothing that follows is run
};

class session {
 public:
  using runner = std::function<answer(const request&)>;

  // `output` and `error_output` may be one stream, and must outlive this. `asides`: where goes what is no answer: a caret under the place
  // of a line that could not be parsed, and remarks; nullptr = nowhere.
  session(runner run, output_style style, std::ostream& output, std::ostream& error_output, std::ostream* asides = nullptr);

  void set_policy(error_policy policy) { policy_ = policy; }

  // Asked before many keys are deleted by a command that does not say `yes`; without it such a command is refused.
  void set_confirmation(std::function<bool(const std::string& question)> confirm) { confirm_ = std::move(confirm); }

  // Finds or draws what a user is to log in by (password_prompt.hpp); without it such a command is refused.
  void set_login_maker(std::function<result<made_login>(const access_order&)> make) { make_login_ = std::move(make); }

  // Where `run -` reads its script; without it that command is refused. It must outlive this.
  void set_script_input(std::istream& input) { script_input_ = &input; }

  // The program ends with the next command: remarks tell what ends with it. `is_captured`: a program or a file gets the answer.
  void set_alone(bool is_captured = false) {
    is_alone_ = true;
    is_captured_ = is_captured;
  }

  // Is offered every answer that is no error; where it says yes it has shown it.
  void set_pager(std::function<bool(const std::string& text)> page) { page_ = std::move(page); }

  // Runs a watch, whose lines it hands over as they come, and comes back with the last one. Where there is none, no watch may be asked for.
  void set_watcher(std::function<answer(const request&, const watch_printer&)> watch) { watch_ = std::move(watch); }

  // Runs one command and prints its answer; a blank or comment line has none. `number` is for messages, from 1. With JSON answers the line
  // may be a request of json_request.hpp.
  void run_line(std::string_view line, std::size_t number);

  // Runs a command that was parsed before, likewise.
  void run_request(const request& asked, std::size_t number);

  // Whether a line said that it was the last one, or an error did.
  bool has_ended() const { return has_ended_; }

  // Runs `input` to its end, or to a line that says so, or until the output takes no more. A line of more than
  // `line_bytes_max` is answered by an error as soon as it has so many, and skipped. The text may have any form of text_input.hpp.
  void run_lines(std::istream& input, std::size_t line_bytes_max = input_bytes_max);

  // Likewise, but single operations travel together (command_pipeline.hpp).
  void run_lines_at_once(std::istream& input, const command_pipeline::starter& start, command_pipeline::bounds limits);

  // After the last command: a transaction that is still open is rolled back, which is a failure. `report` is told of it.
  void end(std::ostream& report);

  // Prints and flushes, so that a program at the other end of a pipe sees each answer at once.
  void print(const answer& a);

  // Tells what was perhaps meant otherwise than it was done.
  void remark(const request& asked, const answer& a);

  // Whether an answer was an error, or was not waited for, or could not be written; or a command lacked its consent, or a transaction its commit.
  bool has_failed() const { return has_failed_; }

  // Whether an answer was a refusal, or any no (conditions.hpp).
  bool has_refusal() const { return has_refusal_; }
  bool has_no() const { return has_no_; }

  // Whether `status` found no partition that is served.
  bool serves_nothing() const { return serves_nothing_; }

 private:
  // A line as it was understood. `is_request`: it was one of json_request.hpp.
  struct input_line {
    parsed_input parsed;
    json::value id = nullptr;
    bool is_request = false;
    std::optional<std::string> password{};  // of a request that has one
    std::string name{};                     // the first word of a request
  };

  input_line read(std::string_view line) const;
  void refuse_input(const char* why, std::size_t number);
  void end_after_broken_script(std::string_view line);
  void remark_emptiness();
  void run_parsed(const input_line& what, std::string_view line, std::size_t number);
  void run_shell_command(const shell_command& command);
  std::optional<outcome> refuse_deletion(const request& asked);
  answer run_with_login(access_order order);
  answer run_with_file(request asked);
  bool print_lines(const std::vector<answer>& lines);
  void remark_access(const answer& a);
  void take_error(bool is_to_roll_back);
  void write(const answer& a, const json::value& id);
  void judge(const request& asked, const answer& a);
  void judge(const answer& a);
  void flush(const answer& a);
  void remark_keys_below(const request& asked, const answer& a);
  std::size_t count_below(const std::string& prefix, kv::durability space);

  runner run_;
  output_style style_;
  std::ostream& output_;
  std::ostream& error_output_;
  std::ostream* asides_;
  std::istream* script_input_ = nullptr;
  error_policy policy_ = error_policy::go_on;
  std::function<bool(const std::string&)> confirm_;
  std::function<bool(const std::string&)> page_;
  std::function<result<made_login>(const access_order&)> make_login_;
  std::function<answer(const request&, const watch_printer&)> watch_;
  transaction_guard transaction_;
  std::set<std::string_view> remarks_made_;
  json::value id_ = nullptr;  // of the request that is being answered
  std::optional<std::string> password_;  // likewise
  bool is_alone_ = false;
  bool is_captured_ = false;
  bool has_command_ = false;  // whether a line was more than blanks and comments
  std::atomic<bool> has_failed_ = false;
  std::atomic<bool> has_refusal_ = false;
  std::atomic<bool> has_no_ = false;
  std::atomic<bool> serves_nothing_ = false;
  std::atomic<bool> has_ended_ = false;
};

// Everything up to the end; invalid_argument where that is more than `bytes_max`.
result<std::string> read_all(std::istream& input, std::size_t bytes_max);

}  // namespace kahuna::cli
