// The shell: its lines, its command line, and how it shows bytes that others chose.
#include <algorithm>
#include <nlohmann/json.hpp>
#include <string>
#include <variant>

#include "client/shell/language/command_arguments.hpp"
#include "client/shell/language/completion.hpp"
#include "client/shell/language/json_request.hpp"
#include "cli/transfer/key_lines.hpp"
#include "cli/options.hpp"
#include "client/shell/output/output.hpp"
#include "client/shell/language/shell_language.hpp"
#include "core/base/check.hpp"
#include "core/base/text/utf8.hpp"
#include "messages/json/elements.hpp"
#include "messages/connection/outbound_connection.hpp"
#include "tests/fuzz/allocation_meter.hpp"
#include "tests/fuzz/fuzz_target.hpp"

namespace kahuna::fuzz {

namespace {

// A line of one-letter words becomes words of 40 bytes each, in a vector that grows by doubling. The constant is what help
// compares a topic with: the words of every command.
constexpr allocation_bound line_bound{96, 64 * 1024};

bool is_plain(std::string_view text) {
  return is_utf8(text) &&
         std::all_of(text.begin(), text.end(), [](char c) { return static_cast<unsigned char>(c) >= ' ' && c != 0x7f; });
}

void fuzz_shell_line(std::string_view input) {
  // Makes the tables of commands, which are no part of what a line costs.
  [[maybe_unused]] static const auto first = shell::parse_input("gte a");
  const auto parsed = read_within(line_bound, input.size(), [&] { return shell::parse_input(input); });
  const auto offered = shell::completions(input);
  KAHUNA_CHECK(std::is_sorted(offered.begin(), offered.end()));
  const auto* wrong = std::get_if<kv::syntax_error>(&parsed);
  if (wrong == nullptr) return;
  KAHUNA_CHECK(wrong->column >= 1 && wrong->column <= input.size() + 1, wrong->column);
  KAHUNA_CHECK(!wrong->message.empty() && wrong->message.size() < 256, wrong->message.size());
  const auto caret = shell::format_caret(input, wrong->column);
  KAHUNA_CHECK(std::count(caret.begin(), caret.end(), '\n') == 2, caret);
}

std::vector<std::string> shell_lines() {
  return {"cluster",     "STATUS # now", "describe partition 3", "help get by bucket", "clear", "exit", "quit\r",
          "set a '1' n", "get by "};
}

// A request as JSON: whatever stands for a key or a value is read back the same, and never becomes a keyword.
void fuzz_json_request(std::string_view input) {
  // The parser keeps the token that it reads, and the place of each opened bracket; a word of one letter is a string of 32 bytes, in a
  // vector that grows by doubling.
  constexpr allocation_bound request_bound{64, 4096};
  const auto read = read_within(request_bound, input.size(), [&] { return shell::read_json_request(input); });
  if (!read) {
    KAHUNA_CHECK(!read.error().message.empty() && read.error().message.size() < 256 && is_plain(read.error().message), read.error().message);
    return;
  }
  const auto& request = read.value();
  const auto parsed = shell::parse_words(request.words);
  if (const auto* wrong = std::get_if<kv::syntax_error>(&parsed)) KAHUNA_CHECK(!wrong->message.empty() && wrong->message.size() < 256, wrong->message);
  const auto key = request.words.back();
  const auto set = shell::parse_words({"set", key, key});
  const auto& said = std::get<kv::statement>(std::get<shell::request>(set));
  KAHUNA_CHECK(said.key == key && kv::set_of(said.what)->value == shared_bytes(key), key);
}

std::vector<std::string> json_requests() {
  return {R"({"id":7,"command":["set","notes/7","two\nlines","nx","ex","60s"]})", R"({"command":["get by bucket","a b","limit",5],"id":"x"})",
          R"({"command":["delete",{"base64":"//4="},"cmprev",-1]})", R"({"command":["begin","locking=optimistic","timeout=5s"]})",
          R"({"id":null,"command":[["get"]],"more":{}})"};
}

// The lines of the input are the arguments.
void fuzz_shell_options(std::string_view input) {
  std::vector<std::string> arguments;
  for (auto rest = input; !rest.empty();) {
    arguments.emplace_back(rest.substr(0, rest.find('\n')));
    rest.remove_prefix(std::min(arguments.back().size() + 1, rest.size()));
  }
  // The constant is the table of options, which is made anew for each reading.
  constexpr allocation_bound options_bound{256, 256 * 1024};
  const auto parsed = read_within(options_bound, input.size(), [&] { return cli::parse_options(arguments); });
  if (const auto* wrong = std::get_if<cli::usage_error>(&parsed)) KAHUNA_CHECK(is_plain(wrong->message), wrong->message);
  const auto* chosen = std::get_if<cli::options>(&parsed);
  if (chosen == nullptr) return;
  KAHUNA_CHECK(chosen->timeout >= std::chrono::milliseconds(1) && chosen->timeout <= std::chrono::milliseconds(60'000));
  KAHUNA_CHECK(!chosen->endpoints.empty() && (chosen->commands.empty() || !chosen->one_shot));
  for (const auto& endpoint : chosen->endpoints)
    if (const auto found = messages::parse_endpoint(endpoint))
      KAHUNA_CHECK(!found->host.empty() && found->port != 0, endpoint);
}

std::vector<std::string> shell_arguments() {
  return {"--connect\nh1:1,[::1]:2\n--format=json\n--timeout=100\n-e\nget a\n-eset a 1",
          "--set=k\n--value=v\n--nx\n--cmp=old\n--cmprev=-1\n--expires=500ms\n--ephemeral",
          "--get\nk\n--at=3",
          "--describe-partition=4294967295\n-ch:65535",
          "--scan-by-prefix=s",
          "--help",
          "--version"};
}

void fuzz_json_elements(std::string_view input) {
  // An element takes two bytes of text, and some 90 in a vector that grows by doubling; the constant is the library's reader.
  constexpr allocation_bound elements_bound{160, 16 * 1024};
  const auto read = read_within(elements_bound, input.size(), [&] { return json::read_elements(input); });
  if (const auto* wrong = std::get_if<json::flaw>(&read)) {
    KAHUNA_CHECK(wrong->at <= input.size() && !wrong->message.empty(), wrong->at);
    KAHUNA_CHECK(json::column_of(input, wrong->at) <= wrong->at + 1);
    KAHUNA_CHECK(wrong->kind != json::flaw_kind::syntax || !nlohmann::json::accept(input), input);
    return;
  }
  const auto* end = input.data();
  for (const auto& item : std::get<json::element_list>(read).items) {
    KAHUNA_CHECK(item.raw.data() > end, item.raw);
    end = item.raw.data() + item.raw.size();
    KAHUNA_CHECK(end < input.data() + input.size() && nlohmann::json::accept(item.raw), item.raw);
    KAHUNA_CHECK(item.text.has_value() == item.raw.starts_with('"'), item.raw);
    KAHUNA_CHECK(!item.text || nlohmann::json::parse(item.raw) == *item.text, item.raw);
  }
}

// A line of an import, which may be of any file.
void fuzz_key_line(std::string_view input) {
  constexpr allocation_bound key_line_bound{256, 16 * 1024};
  const auto read = read_within(key_line_bound, input.size(), [&] { return cli::read_key_line(input); });
  if (!read) {
    KAHUNA_CHECK(read.error().column <= input.size() + 1, read.error().column);
    KAHUNA_CHECK(!read.error().message.empty() && read.error().message.size() < 1024 && is_plain(read.error().message), read.error().message);
  }
  const auto found = read.value_or(std::nullopt);
  if (!found) return;
  for (const auto& name : found->unknown) KAHUNA_CHECK(is_plain(cli::unknown_field_remark(name)), name);
  const auto written = cli::write_key_line({.key = found->key, .value = found->value, .revision = 1, .expires_at_ms = found->expires_at_ms});
  const auto same = cli::read_key_line(written).value_or(std::nullopt);
  KAHUNA_CHECK(same && same->key == found->key && same->value == found->value, written);
  KAHUNA_CHECK(same->expires_at_ms == found->expires_at_ms && same->unknown.empty(), written);
}

std::vector<std::string> key_lines() {
  return {R"({"key":"a","value":"1","revision":3,"expires":1763860000123,"modified":"115596328968060933"})",
          R"({"key_base64":"/w==","value_base64":"AA==","ttl":60})",
          R"({"key":"a","value":[1.10,{"b":NaN}]},)",
          "[{\"key\":\"a\"}",
          "key;value",
          "\x1f\x8b\x08",
          R"({"kvs":[{"key":"YQ==","create_revision":2,"mod_revision":2}]})",
          std::string("{\0\"\0k\0", 6)};
}

std::vector<std::string> json_texts() {
  return {R"({"key":"a/b","value":{"n":[1, 2.50,-0],"t":"é
"},"expires":1763860000123})",
          R"( ["set" , "k", 123456789012345678901, [[]], {} , null,true] )", R"({"a":NaN,'b':1,})"};
}

// The first byte picks what was asked; the rest is both key and value of the answer.
void fuzz_shell_output(std::string_view input) {
  const std::string bytes(input.substr(std::min<std::size_t>(1, input.size())));
  const auto choice = input.empty() ? 0 : input.front() & 3;
  shell::answer shown{.op_name = "get", .key = bytes, .what = error{errc::unavailable, bytes}};
  if (choice == 1) shown.what = kv::get_response{.is_found = true, .revision = 1, .value = bytes};
  if (choice == 2) shown.what = kahuna::client::key_list{.items = {{bytes, bytes, 1, 0, timestamp{9}}, {"k", bytes, 1, 9, {}}}};
  const auto json = shell::format_answer(shown, {.format = shell::output_format::json});
  KAHUNA_CHECK(json.find('\n') == json.size() - 1 && is_utf8(json), json);
  for (const bool is_for_terminal : {false, true}) {
    auto console = shell::format_answer(shown, {.is_for_terminal = is_for_terminal});
    std::erase(console, '\n');
    KAHUNA_CHECK(is_plain(console), console);
  }
  KAHUNA_CHECK(is_plain(shell::escape_text(bytes)), shell::escape_text(bytes));
}

std::vector<std::string> shown_bytes() {
  return {std::string("\0key\n\x1b[2J", 9), "\1\"10.0.0.7:8080\"", "\2\xc3\xa9\xf0\x9f\x98\x80",
          std::string("\1\xff\0\xc0\x80", 5)};
}

}  // namespace

std::vector<fuzz_target> shell_targets() {
  return {{"shell_line", fuzz_shell_line, shell_lines},
          {"json_request", fuzz_json_request, json_requests},
          {"shell_options", fuzz_shell_options, shell_arguments},
          {"shell_output", fuzz_shell_output, shown_bytes},
          {"json_elements", fuzz_json_elements, json_texts},
          {"key_line", fuzz_key_line, key_lines}};
}

}  // namespace kahuna::fuzz
