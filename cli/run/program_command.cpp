#include "cli/run/program_command.hpp"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "client/shell/language/command_arguments.hpp"
#include "client/shell/language/command_lexer.hpp"
#include "core/api/coordination_operation.hpp"
#include "core/base/text/ascii.hpp"
#include "core/base/text/units.hpp"

namespace kahuna::cli {

namespace {

using std::chrono::milliseconds;

bool is_one_of(std::string_view word, std::initializer_list<std::string_view> known) {
  return std::find(known.begin(), known.end(), to_lower(word.substr(0, 16))) != known.end();
}

// Removes an option and its time from the words. Returns what is wrong with that time. `range`: in words, for that error.
std::optional<std::string> take_time(std::vector<std::string>& words, const std::string& option, milliseconds least,
                                     const std::string& range, milliseconds& into) {
  for (std::size_t at = 2; at < words.size(); ++at) {
    if (is_one_of(words[at], {option})) {
      if (at + 2 < words.size() && is_time_in_two_words(words[at + 1], words[at + 2])) {
        words[at + 1] += ' ' + words[at + 2];
        words.erase(words.begin() + static_cast<std::ptrdiff_t>(at + 2));
      }
      const auto ms = at + 1 < words.size() ? parse_duration_ms(words[at + 1]) : std::nullopt;
      if (const auto why = ms ? why_unit_is_needed(words[at + 1]) : std::nullopt)
        return "the time " + words[at + 1] + ' ' + *why;
      if (!ms || milliseconds(*ms) < least || *ms > kv::session_ttl_ms_max)
        return "expected a time after " + option + ", " + range;
      into = milliseconds(*ms);
      const auto first = words.begin() + static_cast<std::ptrdiff_t>(at);
      words.erase(first, first + 2);
      return std::nullopt;
    }
    if (is_one_of(words[at], {"of", "wait", "ex", "delay", "note", "grace", "ttl"})) ++at;
  }
  return std::nullopt;
}

bool has_option(const std::vector<std::string>& words, std::string_view option) {
  for (std::size_t at = 2; at < words.size(); ++at) {
    if (is_one_of(words[at], {option})) return true;
    if (is_one_of(words[at], {"of", "wait", "ex", "delay", "note"})) ++at;
  }
  return false;
}

}  // namespace

bool takes_program(const std::vector<std::string>& words) {
  if (words.size() > 2 && is_one_of(words.front(), {"etcd"})) return is_one_of(words[1], {"watch"});
  return words.size() > 1 && is_one_of(words.front(), {"lock", "elect", "watch", "ewatch", "observe"});
}

std::expected<program_command, std::string> read_program(const std::vector<std::string>& given,
                                                         std::vector<std::string> program) {
  program_command order;
  if (program.empty() || program.front().empty()) return std::unexpected("expected a command after --");
  order.words = std::move(program);
  auto words = given;
  const bool is_election = is_one_of(words.front(), {"elect"});
  const bool is_lock = is_election || is_one_of(words.front(), {"lock"});
  if (is_lock) {
    words.front() = "lock";
    auto wrong = take_time(words, "grace", milliseconds(0), "such as 30s, at most 10m", order.grace);
    if (!wrong) wrong = take_time(words, "ttl", milliseconds(1000), "from 1s to 10m", order.ttl);
    if (wrong) return std::unexpected(std::move(*wrong));
    if (has_option(words, "ex"))
      return std::unexpected("ex cannot be combined with a command, which holds the lock as long as it runs; leave out ex");
    if (is_election && (has_option(words, "shared") || has_option(words, "of")))
      return std::unexpected("an election has a single leader; for several holders: lock NAME of N -- COMMAND");
    order.when = is_election ? program_command::occasion::election : program_command::occasion::lock;
  } else {
    order.when = program_command::occasion::change;
  }
  const auto line = line_of(words);
  auto parsed = parse_input(line);
  if (const auto* wrong = std::get_if<kv::syntax_error>(&parsed)) return std::unexpected(in_plain_words(*wrong, line));
  order.asked = std::get<request>(std::move(parsed));
  if (!is_lock) return order;
  auto& lock = std::get<kv::lock_command>(std::get<kv::statement>(order.asked).what);
  // If kahuna-cli is killed, the guard needs this long to end the command. The lock must not be granted meanwhile.
  constexpr milliseconds reserve(2000);
  if (!has_option(words, "delay"))
    lock.delay_ms = std::min<std::int64_t>((order.grace + reserve).count(), kv::lock_delay_ms_max);
  constexpr std::int64_t for_ever_ms = std::int64_t{365} * 86'400'000;
  if (is_election && !has_option(words, "wait")) lock.wait_ms = for_ever_ms;
  return order;
}

}  // namespace kahuna::cli
