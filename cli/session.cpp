#include "cli/session.hpp"

#include <array>
#include <atomic>
#include <chrono>
#include <deque>
#include <sstream>
#include <utility>
#include <variant>

#include "cli/script_file.hpp"
#include "cli/script_lines.hpp"
#include "client/shell/language/command_help.hpp"
#include "client/shell/language/command_lexer.hpp"
#include "client/shell/language/command_arguments.hpp"
#include "client/shell/output/conditions.hpp"
#include "client/shell/output/script_report.hpp"
#include "client/shell/language/json_request.hpp"
#include "client/shell/lock_command.hpp"
#include "client/shell/many_keys.hpp"
#include "client/shell/undo_command.hpp"
#include "client/shell/command_runner.hpp"
#include "cli/text_input.hpp"
#include "core/base/text/utf8.hpp"

namespace kahuna::cli {

namespace {

const request rollback = kv::statement{"rollback", std::nullopt, kv::rollback_step{}};

answer mistake(const kv::syntax_error& e, std::size_t number) { return {.op_name = {}, .key = {}, .what = kv::to_error(e, number)}; }

// Of a request as JSON, which has no columns that mean anything to its writer.
answer request_mistake(const kv::syntax_error& e, std::size_t number) {
  return {.op_name = {}, .key = {}, .what = error{errc::invalid_argument, "line " + std::to_string(number) + ": " + e.message}};
}

// How many keys are counted for a remark.
constexpr std::uint32_t below_max = 1000;

// "2 keys start with services/"
std::string keys_that_start(std::size_t count, const std::string& prefix) {
  const auto number = (count == below_max ? "at least " : "") + std::to_string(count);
  return number + (count == 1 ? " key starts with " : " keys start with ") + escape_text(prefix);
}

// Of a line that is cut off.
json::value id_of(std::string_view line) {
  if (!is_json_request(line)) return nullptr;
  auto cut = read_json_request(line);
  return std::move(cut ? cut->id : cut.error().id);
}

// nullptr: the input is text, as far as it was read. Values in quotes may have any byte, even NUL and CR.
const char* why_no_commands(const text_buffer& text, const line_reader& lines, std::string_view line, std::size_t number) {
  if (text.is_broken()) return broken_utf16;
  if (number == 1 && line.substr(0, 2).contains('\0')) return has_nul_bytes;
  return !lines.has_seen_newline() && has_cr_line_ends(line) ? ends_lines_with_cr : nullptr;
}

kv::syntax_error too_long(std::size_t bytes_max) {
  return {bytes_max + 1, "the line is longer than " + std::to_string(bytes_max) + " bytes; end each command with its line"};
}

// Returns why a line from a file or pipe is not read at all. `bytes_max`: the limit of the line_reader.
std::optional<kv::syntax_error> why_unread(std::string_view line, line_state state, std::size_t bytes_max) {
  if (state == line_state::too_long) return too_long(bytes_max);
  for (std::size_t at = 0, bytes = 0; at < line.size(); at += bytes)
    if (bytes = utf8_sequence_bytes(line.substr(at)); bytes == 0)
      return kv::syntax_error{at + 1, "the text is not in UTF-8; save it as UTF-8, or write such a byte as \\xHH in quotes"};
  return std::nullopt;
}

std::uint64_t count_of(const answer& a) {
  if (const auto* list = std::get_if<client::key_list>(&a.what)) return list->items.size();
  const auto* count = std::get_if<count_answer>(&a.what);
  return count != nullptr ? count->keys : 0;
}

}  // namespace

session::session(runner run, output_style style, std::ostream& output, std::ostream& error_output, std::ostream* asides)
    : run_(std::move(run)), style_(style), output_(output), error_output_(error_output), asides_(asides) {}

session::input_line session::read(std::string_view line) const {
  if (!is_json_request(line)) return {parse_input(line)};
  if (style_.format != output_format::json)
    return {kv::syntax_error{line.find('{') + 1, "a request as JSON is answered as JSON; add --format json"}};
  auto request = read_json_request(line);
  if (!request) return {kv::syntax_error{1, std::move(request.error().message)}, std::move(request.error().id), true};
  auto& asked = *request;
  return {parse_request(asked), std::move(asked.id), true, std::move(asked.password), asked.words.empty() ? "" : asked.words.front()};
}

void session::run_line(std::string_view line, std::size_t number) { run_parsed(read(line), line, number); }

void session::run_parsed(const input_line& what, std::string_view line, std::size_t number) {
  has_command_ = has_command_ || !std::holds_alternative<std::monostate>(what.parsed);
  id_ = what.id;
  password_ = what.password;
  if (const auto* e = std::get_if<kv::syntax_error>(&what.parsed)) {
    if (line.ends_with('\r')) line.remove_suffix(1);
    print(what.is_request ? request_mistake(*e, number) : mistake(*e, number));
    if (asides_ != nullptr && !line.empty() && !may_tell_password(line)) *asides_ << format_caret(line, e->column) << std::flush;
    const auto first_word = shell::lexer(what.is_request ? what.name : line).next().text;
    take_error(transaction_.take_mistake(number, policy_ != error_policy::go_on ? first_word : ""));
  } else if (const auto* asked = std::get_if<request>(&what.parsed)) {
    run_request(*asked, number);
  } else if (const auto* command = std::get_if<shell_command>(&what.parsed)) {
    run_shell_command(*command);
  }
  id_ = nullptr;
  password_.reset();
}

void session::run_request(const request& asked, std::size_t number) {
  auto refused = policy_ != error_policy::go_on ? transaction_.refuse(asked) : std::nullopt;
  // A no that has ended the transaction was counted when it came.
  const bool is_echo = refused && transaction_.has_ended_by_no();
  if (!refused) refused = refuse_deletion(asked);
  const auto* order = std::get_if<access_order>(&asked);
  const bool is_shown_again = watch_ && style_.is_for_terminal && style_.format == output_format::console && is_refreshed(asked);
  auto given = refused ? to_answer(asked, std::move(*refused), std::chrono::steady_clock::now())
                     : order != nullptr && order->login != new_login::none ? run_with_login(*order)
                     : needs_script_file(asked) ? run_with_file(asked)
                     : is_watch(asked) || is_shown_again ? watch_(asked, [this](const std::vector<answer>& lines) { return print_lines(lines); })
                                       : run_(asked);
  if (const auto* watched = std::get_if<watched_answer>(&given.what); watched != nullptr && watched->is_output_closed) {
    has_ended_ = true;  // and that is no failure: `watch k | head -1`
    return;
  }
  write(given, id_);
  // What differs was shown: a person says whether to write it.
  for (const auto* shown = std::get_if<undo_answer>(&given.what); shown != nullptr && confirm_; shown = std::get_if<undo_answer>(&given.what)) {
    const auto question = command_of<kv::undo_command>(asked)->is_preview ? std::nullopt : question_about(*shown);
    flush(given);
    if (!question || !confirm_(*question)) break;
    given = run_(confirmed(asked, *shown));
    write(given, id_);
  }
  if (!is_echo) judge(asked, given);
  flush(given);
  remark(asked, given);
  remark_keys_below(asked, given);
  const bool is_to_roll_back = transaction_.take(asked, given.what, number);
  if (given.is_error() || is_to_roll_back || is_uncommitted(given.what)) take_error(is_to_roll_back);
}

answer session::run_with_login(access_order order) {
  const auto made = password_    ? login_for(order, *password_)
                    : make_login_ ? make_login_(order)
                                  : result<made_login>(error{errc::invalid_argument, "there is no terminal at which to ask for a password"});
  if (!made) return to_answer(order, made.error(), std::chrono::steady_clock::now());
  put_login(order, *made);
  auto given = run_(order);
  if (auto* told = std::get_if<access_answer>(&given.what)) told->secret = made->secret;
  return given;
}

answer session::run_with_file(request asked) {
  auto wrong = read_script_file(asked, script_input_);
  return wrong ? to_answer(asked, std::move(*wrong), std::chrono::steady_clock::now()) : run_(asked);
}

void session::take_error(bool is_to_roll_back) {
  if (policy_ == error_policy::go_on) return;
  if (is_to_roll_back) run_(rollback);
  has_ended_ = has_ended_ || policy_ == error_policy::stop;
}

// Many keys are not deleted by a slip: a person says yes to their number, or the command has said it.
std::optional<outcome> session::refuse_deletion(const request& asked) {
  const auto* many = unconfirmed_deletion(asked);
  if (many == nullptr) return std::nullopt;
  if (!confirm_) return not_confirmed(*many);
  const kv::list_command wanted{.is_scan = !many->is_bucket,
                                .prefix_or_bucket = many->prefix_or_bucket,
                                .space = many->space,
                                .content = many->is_bucket ? kv::list_content::entries : kv::list_content::count};
  const auto found = run_(kv::statement{"count", std::nullopt, wanted});
  if (!found.is_answered()) return found.what;
  const auto count = count_of(found);
  if (count == 0) return delete_many_answer{};
  if (confirm_("delete " + std::to_string(count) + (count == 1 ? " key" : " keys") + range_of(*many, count == 1) + "? [y/N] ")) return std::nullopt;
  has_failed_ = true;
  return delete_many_answer{};
}

void session::run_shell_command(const shell_command& command) {
  switch (command.action) {
    case shell_action::help:
      print({.op_name = "help", .key = {}, .what = help_answer{command.topic.empty() ? help_overview() : help_on(command.topic)}});
      break;
    case shell_action::clear:
      // Elsewhere than on a terminal there is nothing to clear.
      if (style_.is_for_terminal) output_ << "\x1b[H\x1b[2J\x1b[3J" << std::flush;
      break;
    case shell_action::exit: has_ended_ = true; break;
  }
}

void session::refuse_input(const char* why, std::size_t number) {
  const auto message = "nothing was run from line " + std::to_string(number) + " on: the input" + why;
  print({.op_name = {}, .key = {}, .what = error{errc::invalid_argument, message}});
}

void session::run_lines(std::istream& input, std::size_t line_bytes_max) {
  text_buffer text(*input.rdbuf());
  line_reader lines(text, line_bytes_max);
  std::string line;
  for (std::size_t number = 1; output_ && !has_ended_; ++number) {
    const auto state = lines.next(line);
    const auto continued = state == line_state::complete ? continue_script(lines, line) : 0;
    if (const auto* why = why_no_commands(text, lines, line, number)) return refuse_input(why, number);
    if (state == line_state::none) break;
    if (auto why = why_unread(line, state, line_bytes_max))
      run_parsed({std::move(*why), id_of(line)}, {}, number);
    else
      run_line(line, number);
    end_after_broken_script(line);
    number += continued;
  }
  remark_emptiness();
}

void session::run_lines_at_once(std::istream& input, const command_pipeline::starter& start, command_pipeline::bounds limits) {
  std::atomic<bool> is_output_gone = false;
  const auto take = [&](std::deque<command_pipeline::answered> ready) {
    for (const auto& [asked, given, id] : ready) {
      write(given, id);
      judge(asked, given);
      remark(asked, given);
    }
    output_.flush();
    if (&error_output_ != &output_) error_output_.flush();
    if (!output_) has_failed_ = is_output_gone = true;
  };
  command_pipeline pipeline(start, take, limits);
  text_buffer text(*input.rdbuf());
  line_reader lines(text, input_bytes_max);
  std::string line;
  for (std::size_t number = 1; !is_output_gone && !has_ended_; ++number) {
    const auto state = lines.next(line);
    const auto continued = state == line_state::complete ? continue_script(lines, line) : 0;
    if (const auto* why = why_no_commands(text, lines, line, number)) {
      pipeline.drain();
      return refuse_input(why, number);
    }
    if (state == line_state::none) break;
    const auto why = why_unread(line, state, input_bytes_max);
    auto what = why ? input_line{*why, id_of(line)} : read(line);
    auto* asked = std::get_if<request>(&what.parsed);
    if (asked != nullptr && transaction_.is_none() && policy_ != error_policy::stop && command_pipeline::is_single(*asked)) {
      has_command_ = true;
      pipeline.run(std::move(*asked), std::move(what.id));
      continue;
    }
    if (std::holds_alternative<std::monostate>(what.parsed)) continue;
    pipeline.drain();
    run_parsed(what, why ? std::string_view() : std::string_view(line), number);
    end_after_broken_script(line);
    number += continued;
    is_output_gone = is_output_gone || !output_;
  }
  pipeline.drain();
  remark_emptiness();
}

void session::end_after_broken_script(std::string_view line) {
  if (!is_broken_script(line)) return;
  has_ended_ = true;
  if (asides_ != nullptr) *asides_ << "-- the rest of the input was not run, since it may belong to this script" << std::endl;
}

// The wrong file, or one that was not written.
void session::remark_emptiness() {
  if (asides_ != nullptr && !has_command_ && !has_failed_) *asides_ << "-- the input has no command; nothing was done" << std::endl;
}

void session::end(std::ostream& report) {
  const auto line = transaction_.open_since();
  if (line == 0) return;
  run_(rollback);
  has_failed_ = true;
  report << "-- the transaction begun in line " << line << " has no commit: it was rolled back, and nothing of it is stored\n" << std::flush;
}

void session::print(const answer& a) {
  write(a, id_);
  judge(a);
  flush(a);
}

void session::flush(const answer& a) {
  if (!((a.is_error() ? error_output_ : output_) << std::flush)) has_failed_ = true;
}

void session::judge(const request& asked, const answer& a) {
  judge(a);
  if (lacks_consent(asked, a.what)) has_failed_ = true;
  if (is_refusal(asked, a.what)) has_refusal_ = true;
}

void session::judge(const answer& a) {
  if (!a.is_answered()) has_failed_ = true;
  if (is_no(a.what)) has_no_ = true;
  if (const auto* status = std::get_if<status_answer>(&a.what); status != nullptr && shell::serves_nothing(status->overview))
    serves_nothing_ = true;
}

// They go past the pager, which would hold them back.
bool session::print_lines(const std::vector<answer>& lines) {
  for (const auto& line : lines) output_ << format_answer(line, style_, id_);
  return static_cast<bool>(output_ << std::flush);
}

void session::write(const answer& a, const json::value& id) {
  // So many differences would take too much memory as one text, also in the pager.
  if (const auto* undone = std::get_if<undo_answer>(&a.what); undone != nullptr && undone->plan->differences.is_spooled()) {
    if (auto failure = print_undo(output_, a, style_, id)) {
      has_failed_ = true;
      write({a.op_name, a.key, std::move(*failure), a.elapsed}, id);
    }
    return;
  }
  const auto text = format_answer(a, style_, id);
  const auto* top = std::get_if<top_answer>(&a.what);
  if (a.is_error() || (top != nullptr && top->is_redrawn) || !page_ || !page_(text)) (a.is_error() ? error_output_ : output_) << text;
}

void session::remark_access(const answer& a) {
  if (const auto* told = std::get_if<access_answer>(&a.what))
    if (const auto warning = warning_of(*told); !warning.empty()) *asides_ << "-- " << warning << std::endl;
  if (const auto* told = std::get_if<access_answer>(&a.what); told != nullptr && style_.is_for_terminal)
    for (const auto& text : {rights_left(*told), openness_warning_of(*told)})
      if (!text.empty()) *asides_ << "-- " << text << std::endl;
  const auto show_lines = [&](const std::string& text) {
    if (style_.format == output_format::json) return;
    std::istringstream lines(text);
    for (std::string line; std::getline(lines, line);) *asides_ << "-- " << line << std::endl;
  };
  if (const auto* told = std::get_if<access_answer>(&a.what)) show_lines(use_lines(*told));
  const auto show_note = [&](const auto* changed) {
    if (changed != nullptr) show_lines(changed->note);
  };
  show_note(std::get_if<change_answer>(&a.what));
  show_note(std::get_if<settings_answer>(&a.what));
  show_note(std::get_if<history_answer>(&a.what));
  const auto* refused = std::get_if<error>(&a.what);
  const auto advice = refused != nullptr ? advice_for(refused->code) : std::string_view{};
  if (!advice.empty() && remarks_made_.insert(advice).second) *asides_ << "-- " << advice << std::endl;
}

// In scripts once of a kind: they may run it a million times.
void session::remark(const request& asked, const answer& a) {
  if (asides_ == nullptr) return;
  remark_access(a);
  if (const auto* script = std::get_if<script_answer>(&a.what)) *asides_ << script_caret(*script) << std::flush;
  const auto* statement = std::get_if<kv::statement>(&asked);
  if (statement == nullptr) return;
  const auto tell = [&](std::string_view kind, const std::string& text) {
    if (remarks_made_.insert(kind).second || style_.is_for_terminal) *asides_ << "-- " << text << std::endl;
  };
  if (is_alone_ && ends_with_program(a))
    tell("ending", "the session ended with this command; to keep a key or lock, give ex TIME, or use an interactive shell");
  if (!confirm_ && lacks_consent(asked, a.what))
    tell("undo", "nothing was changed; write yes at the end to do it, or preview if you only want to see the differences");
  if (is_captured_ && std::holds_alternative<kv::get_response>(a.what))
    tell("capture", "this output includes the revision and the time; kahuna-cli get KEY --raw prints the value alone");
}

// How many keys start so, up to a bound.
std::size_t session::count_below(const std::string& prefix, kv::durability space) {
  const kv::list_command wanted{
      .is_scan = true, .prefix_or_bucket = prefix, .space = space, .limit = below_max, .content = kv::list_content::keys};
  const auto found = run_(kv::statement{"keys", std::nullopt, wanted});
  const auto* names = std::get_if<names_answer>(&found.what);
  return names != nullptr ? names->list.items.size() : 0;
}

// What was perhaps looked for has longer names. Asks for them, so only for a person, for a command that is alone, and else once.
void session::remark_keys_below(const request& asked, const answer& a) {
  const auto* statement = std::get_if<kv::statement>(&asked);
  if (asides_ == nullptr || statement == nullptr || !transaction_.is_none()) return;
  const bool is_for_one = style_.is_for_terminal || is_alone_;
  const auto* get = std::get_if<kv::get_request>(&statement->what);
  const auto* got = std::get_if<kv::get_response>(&a.what);
  // A script may look again and again for a key that is not there yet.
  const bool is_doubtful = get != nullptr && !get->key.empty() && (style_.is_for_terminal || (is_alone_ && get->key.ends_with('/')));
  if (is_doubtful && got != nullptr && !got->is_found) {
    const auto prefix = get->key.ends_with('/') ? get->key : get->key + "/";
    if (const auto count = count_below(prefix, get->space); count != 0)
      *asides_ << "-- " << keys_that_start(count, prefix) << ": scan by prefix lists them" << std::endl;
  }
  const auto* list = std::get_if<kv::list_command>(&statement->what);
  const auto* listed = std::get_if<client::key_list>(&a.what);
  const bool is_by_prefix = list != nullptr && listed != nullptr && !list->is_scan && statement->op_name.ends_with("get by prefix");
  if (!is_by_prefix || list->limit != 0 || !list->after.empty() || list->as_of != timestamp{}) return;
  if (!remarks_made_.insert("prefix").second && !is_for_one) return;
  const auto shown = listed->items.size();
  const auto count = count_below(list->prefix_or_bucket, list->space);
  if (count > shown)
    *asides_ << "-- get by prefix lists the keys of one bucket, as get by bucket does; " << keys_that_start(count, list->prefix_or_bucket)
             << ", which scan by prefix lists and delete by prefix deletes" << std::endl;
}

result<std::string> read_all(std::istream& input, std::size_t bytes_max) {
  std::string bytes;
  std::array<char, 65536> chunk;
  for (;;) {
    const auto count = input.rdbuf()->sgetn(chunk.data(), static_cast<std::streamsize>(chunk.size()));
    if (count <= 0) return bytes;
    bytes.append(chunk.data(), static_cast<std::size_t>(count));
    if (bytes.size() > bytes_max)
      return error{errc::invalid_argument, "standard input has more than " + std::to_string(bytes_max) + " bytes; give a shorter value"};
  }
}

}  // namespace kahuna::cli
