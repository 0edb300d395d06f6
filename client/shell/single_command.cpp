#include "client/shell/single_command.hpp"

#include <chrono>
#include <memory>
#include <thread>
#include <type_traits>
#include <utility>
#include <variant>

#include "client/internal/answers.hpp"
#include "client/shell/command_runner.hpp"
#include "client/shell/language/command_arguments.hpp"
#include "client/shell/language/command_help.hpp"
#include "client/shell/language/json_request.hpp"
#include "client/shell/language/shell_language.hpp"
#include "client/shell/login_maker.hpp"
#include "client/shell/many_keys.hpp"
#include "client/shell/output/conditions.hpp"
#include "client/shell/output/script_report.hpp"
#include "client/shell/whole_transaction.hpp"

namespace kahuna::shell {

namespace {

struct read_text {
  parsed_input parsed;
  json::value id = nullptr;
  std::optional<std::string> password{};
};

read_text read(std::string_view text) {
  if (!is_json_request(text)) {
    while (text.ends_with('\n') || text.ends_with('\r')) text.remove_suffix(1);
    auto parsed =
        text.find('\n') == text.npos
            ? parse_input(text)
            : kv::syntax_error{text.find('\n') + 1, "one command at a time; write \\n in quotes for a line break in a value"};
    if (auto* wrong = std::get_if<kv::syntax_error>(&parsed))
      wrong->message = "column " + std::to_string(wrong->column) + ": " + wrong->message;
    return {std::move(parsed)};
  }
  auto request = read_json_request(text);
  if (!request) return {kv::syntax_error{1, std::move(request.error().message)}, std::move(request.error().id)};
  auto& asked = *request;
  return {parse_request(asked), std::move(asked.id), std::move(asked.password)};
}

// Returns why a command cannot run alone; "": it can.
struct reason_against {
  std::string operator()(const kv::lock_command& lock) const {
    return lock.expires_ms != 0 ? "" : "a lock without a time would end with this command; add ex TIME";
  }
  std::string operator()(const kv::unlock_command& unlock) const {
    return unlock.token != timestamp{} ? "" : "add the lock's token, shown by holders";
  }
  std::string operator()(const kv::attach_request&) const {
    return "the session would end with this command, which would delete the key; write ex TIME instead of session";
  }
  std::string operator()(const kv::script_command& command) const {
    return command.file ? "only kahuna-cli reads files; send the script's text with eval" : "";
  }
  template <class Command>
  std::string operator()(const Command&) const {
    constexpr bool is_of_shell = std::is_same_v<Command, kv::begin_command> || std::is_same_v<Command, kv::commit_step> ||
                                 std::is_same_v<Command, kv::rollback_step> || std::is_same_v<Command, kv::require_command> ||
                                 std::is_same_v<Command, kv::watch_command> || std::is_same_v<Command, kv::session_command> ||
                                 std::is_same_v<Command, kv::end_session_command>;
    return is_of_shell ? "this command needs an interactive shell; run it in kahuna-cli" : "";
  }
};

// Names the commands that only read, so that a new command counts as a change until it is listed here.
struct only_reads {
  bool operator()(const kv::statement& asked) const { return std::visit(*this, asked.what); }
  bool operator()(const kv::several_keys_command& several) const { return !several.is_deletion; }
  bool operator()(const kv::undo_command& undo) const { return !undo.is_confirmed; }
  bool operator()(const kv::script_command& command) const { return !has_writes(command.script); }
  bool operator()(const kv::atomic_command& command) const { return !has_writes(command.operations); }
  bool operator()(const access_order& order) const { return std::holds_alternative<access::show_access>(order.what); }
  bool operator()(const operator_command& order) const {
    using enum inspection;
    return order.what == cluster || order.what == status || order.what == partition || order.what == settings ||
           order.what == top;
  }
  template <class Command>
  bool operator()(const Command&) const {
    return std::is_same_v<Command, kv::get_request> || std::is_same_v<Command, kv::exists_request> ||
           std::is_same_v<Command, kv::list_command> || std::is_same_v<Command, kv::ttl_command> ||
           std::is_same_v<Command, kv::holders_command> || std::is_same_v<Command, kv::history_command> ||
           std::is_same_v<Command, kv::locks_command> || std::is_same_v<Command, kv::sessions_command>;
  }
};

std::optional<error> refusal_of(const request& asked) {
  if (const auto* many = unconfirmed_deletion(asked)) return not_confirmed(*many);
  const auto* statement = std::get_if<kv::statement>(&asked);
  auto why = statement != nullptr ? std::visit(reason_against{}, statement->what) : std::string();
  return why.empty() ? std::nullopt : std::optional(error{errc::invalid_argument, std::move(why)});
}

// What a command needs that runs on a thread of its own; 0: it does not.
std::size_t thread_bytes_of(const request& asked) {
  constexpr std::size_t thread_bytes = 1 << 20, password_bytes = 33 << 20;
  if (const auto* order = std::get_if<access_order>(&asked))
    return order->login == new_login::password ? password_bytes : order->login == new_login::secret ? thread_bytes : 0;
  if (const auto* command = std::get_if<operator_command>(&asked)) {
    using enum inspection;
    return command->what == set_mode || command->what == verify || command->what == promote ? thread_bytes : 0;
  }
  const auto& what = std::get<kv::statement>(asked).what;
  return std::holds_alternative<kv::history_command>(what) || std::holds_alternative<kv::undo_command>(what) ? thread_bytes : 0;
}

void bound(request& asked, std::uint32_t keys_max) {
  if (auto* undone = command_of<kv::undo_command>(asked)) undone->keys_max = keys_max;
  auto* list = command_of<kv::list_command>(asked);
  const bool is_counted =
      list != nullptr && (list->content == kv::list_content::buckets || list->content == kv::list_content::count);
  if (list != nullptr && !is_counted && list->limit == 0) list->limit = keys_max;
}

answer answer_to_shell_command(const shell_command& command) {
  if (command.action != shell_action::help)
    return {.op_name = {}, .key = {}, .what = error{errc::invalid_argument, "this command needs a terminal"}};
  return {.op_name = "help", .key = {}, .what = help_answer{command.topic.empty() ? help_overview() : help_on(command.topic)}};
}

}  // namespace

std::optional<errc> command_reply::failure() const {
  const auto wrong = given.failure();
  return wrong ? std::optional(wrong->code) : std::nullopt;
}

bool command_reply::is_no() const { return shell::is_no(given.what); }

json::value command_reply::json() const { return json_of(given, id); }

std::string command_reply::text() const { return format_answer(given, {}); }

void submit_command(client::client& connection, std::string_view text, const single_command_options& options,
                    std::function<void(const command_reply&)> done) {
  auto what = read(text);
  const auto tell = [done = std::move(done), id = what.id](answer given) { done({std::move(given), id}); };
  const auto refuse = [&](error why) { tell({.op_name = {}, .key = {}, .what = std::move(why)}); };
  if (const auto* wrong = std::get_if<kv::syntax_error>(&what.parsed)) return refuse({errc::invalid_argument, wrong->message});
  if (const auto* command = std::get_if<shell_command>(&what.parsed)) return tell(answer_to_shell_command(*command));
  if (std::holds_alternative<std::monostate>(what.parsed))
    return refuse({errc::invalid_argument, "the command is empty; help lists all commands"});

  const auto began = std::chrono::steady_clock::now();
  auto asked = std::get<request>(std::move(what.parsed));
  if (auto why = refusal_of(asked)) return tell(to_answer(asked, std::move(*why), began));
  if (options.is_read_only && !std::visit(only_reads{}, asked))
    return tell(to_answer(
        asked, error{errc::permission_denied, "this command could change something, and changes are not allowed"}, began));
  bound(asked, options.keys_max);
  if (auto why = options.meter != nullptr ? options.meter->reserve(thread_bytes_of(asked)) : std::nullopt)
    return tell(to_answer(asked, std::move(*why), began));
  // The pending answer keeps the runner alive.
  const auto runner =
      std::make_shared<command_runner>(connection, nullptr, runner_context{.self = options.self, .meter = options.meter});
  const auto run = [runner, tell, began](const request& wanted, const std::string& secret) {
    runner->start(wanted, [runner, tell, began, wanted, secret](outcome came) {
      auto given = to_answer(wanted, std::move(came), began);
      if (auto* told = std::get_if<access_answer>(&given.what); told != nullptr && !secret.empty()) told->secret = secret;
      runner->take(wanted, given);
      tell(std::move(given));
    });
  };
  auto* order = std::get_if<access_order>(&asked);
  if (order == nullptr || order->login == new_login::none) return run(asked, {});
  if (order->login == new_login::password && !what.password)
    return tell(to_answer(
        asked, error{errc::invalid_argument, "send the password in a JSON request, in its field \"password\""}, began));
  // Takes too long for a thread that other requests share.
  std::thread([run, tell, began, order = std::move(*order), password = what.password.value_or("")]() mutable {
    const auto made = login_for(order, password);
    if (!made) return tell(to_answer(order, made.error(), began));
    put_login(order, *made);
    run(order, made->secret);
  }).detach();
}

command_reply run_command(client::client& connection, std::string_view text, const single_command_options& options) {
  return client::wait_for<command_reply>([&](auto done) { submit_command(connection, text, options, std::move(done)); });
}

}  // namespace kahuna::shell
