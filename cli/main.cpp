// kahuna-cli: reads options, connects, and runs commands from options, a terminal or standard input.
#include <fcntl.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <future>
#include <iostream>
#include <ranges>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "cli/argument_completion.hpp"
#include "cli/certificate_commands.hpp"
#include "cli/progress.hpp"
#include "client/internal/first_process.hpp"
#include "messages/security/foreign_protocol.hpp"
#include "client/shell/output/cluster_report.hpp"
#include "client/shell/language/command_help.hpp"
#include "client/shell/output/conditions.hpp"
#include "client/shell/output/script_report.hpp"
#include "cli/signals.hpp"
#include "cli/interactive_shell.hpp"
#include "cli/setup/invitations.hpp"
#include "cli/options.hpp"
#include "cli/pager.hpp"
#include "cli/password_prompt.hpp"
#include "cli/run/program_guard.hpp"
#include "client/shell/command_runner.hpp"
#include "cli/run/run_program.hpp"
#include "cli/script_file.hpp"
#include "cli/session.hpp"
#include "client/client.hpp"
#include "client/password_source.hpp"
#include "messages/security/credentials.hpp"

namespace {

using namespace kahuna;

// Exit statuses, of which scripts depend on each (docs/reference/errors.md).
enum exit_status : int { answered = 0, had_error = 1, bad_usage = 2, nobody_reached = 3, was_no = 4, nothing_served = 5 };

int complain(const std::string& message, exit_status status) {
  cli::say(message);
  return status;
}

// Beside the answers, of which there is one for each command.
void tell_progress(const std::string& text) { std::cerr << text << std::endl; }

exit_status status_of(const cli::session& session, const cli::options& chosen) {
  if (session.has_failed()) return had_error;
  if (chosen.is_checked && session.serves_nothing()) return nothing_served;
  return session.has_refusal() || (chosen.is_checked && session.has_no()) ? was_no : answered;
}

// Whether a program or a file gets what is printed. What goes to /dev/null is for nobody.
bool is_captured(int descriptor) {
  struct stat found {};
  return ::fstat(descriptor, &found) == 0 && !S_ISCHR(found.st_mode);
}

// Of an answer that is a no, where a value was wanted.
std::string why_no_value(const shell::request& asked, const shell::answer& given) {
  if (const auto* script = std::get_if<shell::script_answer>(&given.what)) return shell::script_line(script->response);
  if (given.lock) return shell::escape_text(*given.lock) + " is not free";
  const auto key = shell::escape_text(given.key.value_or(""));
  const auto* added = std::get_if<kv::add_response>(&given.what);
  if (added == nullptr) return key + " is not there";
  const bool has_min = std::get<kv::add_request>(std::get<kv::statement>(asked).what).min.has_value();
  return key + " stays " + std::to_string(added->number) + ", since the sum would be " + (has_min ? "out of range" : "too high");
}

int run_one_shot(shell::command_runner& runner, cli::session& session, const cli::options& chosen) {
  auto asked = *chosen.one_shot;
  if (chosen.is_value_from_input) {
    auto& statement = std::get<kv::statement>(asked);
    auto value = cli::read_all(std::cin, cli::input_bytes_max);
    if (!value) {
      session.print({statement.op_name, statement.key, value.error()});
      return had_error;
    }
    kv::set_of(statement.what)->value = shared_bytes(std::move(*value));
  }
  if (chosen.is_raw) {
    auto unread = cli::read_script_file(asked, &std::cin);
    const auto given = unread ? shell::to_answer(asked, std::move(*unread), std::chrono::steady_clock::now()) : runner.run(asked);
    if (const auto* script = std::get_if<shell::script_answer>(&given.what); script != nullptr && script->is_done() && script->response.is_result_omitted)
      return complain("the script has committed, but its result was too long to be kept for a retry", had_error);
    // An empty output would be an empty value.
    if (shell::is_no(given.what))
      complain(why_no_value(asked, given), had_error);
    else
      session.print(given);
    session.remark(asked, given);
    if (shell::is_no(given.what)) return chosen.is_checked || shell::is_refusal(asked, given.what) ? was_no : had_error;
  } else {
    session.set_alone(is_captured(STDOUT_FILENO));
    session.run_request(asked, 1);
  }
  return status_of(session, chosen);
}

bool is_terminal(int descriptor) { return isatty(descriptor) == 1; }

// Otherwise a socket would take the number of a closed stream. The opposite mode lets each use fail as before.
void occupy_closed_streams() {
  for (const int stream : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO})
    if (::fcntl(stream, F_GETFD) < 0) ::open("/dev/null", stream == STDIN_FILENO ? O_WRONLY : O_RDONLY);
}

bool can_ask() { return is_terminal(STDIN_FILENO) && is_terminal(STDERR_FILENO); }

bool ask(const std::string& question) {
  std::cerr << question << std::flush;
  std::string said;
  return std::getline(std::cin, said) && (said.starts_with('y') || said.starts_with('Y'));
}

int tell(const cli::transfer_report& report) {
  cli::say(report.summary);
  return report.is_complete ? answered : had_error;
}

struct transfer_runner {
  client::client& connection;
  const client::client_options& login;

  cli::transfer_report operator()(cli::move_command& order) const {
    order.backup.program = KAHUNA_VERSION;
    return cli::move_cluster(connection, login, order);
  }
  cli::transfer_report operator()(const cli::export_command& order) const { return cli::export_keys(connection, order); }
  cli::transfer_report operator()(cli::import_command& order) const {
    if (can_ask()) order.confirm = ask;
    return cli::import_keys(connection, order);
  }
  cli::transfer_report operator()(const cli::etcd_import_command& order) const { return cli::import_etcd(connection, order); }
  cli::transfer_report operator()(const cli::redis_import_command& order) const { return cli::import_redis(connection, order); }
  cli::transfer_report operator()(cli::backup_command& order) const {
    order.program = KAHUNA_VERSION;
    return cli::run_backup(connection, order);
  }
  cli::transfer_report operator()(cli::restore_command& order) const {
    if (can_ask()) order.confirm = ask;
    return cli::run_restore(connection, order);
  }
};

int run_session(shell::command_runner& runner, cli::session& session, const cli::options& chosen) {
  if (!chosen.commands.empty()) {
    std::size_t number = 0;
    for (const auto& command : chosen.commands)
      if (!session.has_ended()) session.run_line(command, ++number);
  } else if (chosen.at_once > 1) {
    const auto start = [&](const shell::request& asked, std::function<void(shell::outcome)> done) { runner.start(asked, std::move(done)); };
    session.run_lines_at_once(std::cin, start, {.commands_max = chosen.at_once});
  } else {
    session.run_lines(std::cin);
  }
  session.end(std::cerr);
  return status_of(session, chosen);
}

// https://no-color.org: any value but an empty one.
bool wants_colours() {
  const char* refused = std::getenv("NO_COLOR");
  const char* terminal = std::getenv("TERM");
  return (refused == nullptr || refused[0] == '\0') && (terminal == nullptr || std::string_view(terminal) != "dumb");
}

shell::output_style style_for(const cli::options& chosen, int error_descriptor) {
  shell::output_style style{chosen.format, chosen.one_shot ? shell::list_footer::hidden : shell::list_footer::shown};
  style.is_for_terminal = chosen.format == shell::output_format::console && is_terminal(STDOUT_FILENO);
  style.is_raw = chosen.is_raw;
  style.is_coloured = style.is_for_terminal && wants_colours();
  style.are_errors_coloured = chosen.format == shell::output_format::console && is_terminal(error_descriptor) && wants_colours();
  return style;
}

// So that a cluster elsewhere is not taken for the one on this machine; "" for that one.
std::string place_of(const std::string& endpoint) {
  const bool is_here = endpoint.starts_with("127.") || endpoint.starts_with("localhost:") || endpoint.starts_with("[::1]");
  return is_here ? "" : shell::escape_text(endpoint) + " ";
}

// For whoami: as what nodes take this program. "": anybody.
std::string self_of(const cli::options& chosen) {
  if (!chosen.user.empty() || chosen.certs.empty()) return chosen.user;
  const auto files = security::credentials::load(chosen.certs);
  return files && (*files)->self() != nullptr ? (*files)->self()->name : std::string();
}

bool is_profile_named() { return std::getenv("KAHUNA_PROFILE") != nullptr; }

// The profile follows the members, so that it outlasts all founders.
void save_members(const client::cluster_overview& overview) {
  const auto path = cli::profile_path(std::getenv);
  auto saved = cli::read_profile(path).value_or(std::nullopt);
  if (!saved) return;
  saved->endpoints = overview.members | std::views::transform(&client::member_overview::address) | std::ranges::to<std::vector>();
  if (const auto failure = cli::write_profile(path, *saved)) cli::say(failure->message + "; correct the addresses in it yourself");
}

shell::runner_context context_of(const cli::options& chosen, cli::shell_events& events) {
  shell::runner_context context{self_of(chosen), chosen.certs, [&events] { return events.is_connected(); }};
  if (chosen.is_of_profile) context.members_changed = save_members;
  if (const auto all_certs = cli::authority_beside(chosen.certs))
    context.invite = [all_certs](const shell::newcomer& node) { return cli::invite(*all_certs, node); };
  return context;
}

// Nothing: it has been said why there is none.
std::optional<std::string> login_password(const std::string& user) {
  auto found = client::login_password(shell::escape_text(user));
  if (found) return std::move(*found);
  complain(found.error().message, bad_usage);
  return std::nullopt;
}

// What the first line of the shell says of a cluster that lets strangers in. Nobody waits long for it.
std::string openness_of(client::client& connection) {
  constexpr std::chrono::milliseconds patience{300};
  const auto answered = std::make_shared<std::promise<std::string>>();
  auto text = answered->get_future();
  connection.submit_inspection(std::nullopt, [answered](result<client::cluster_overview> overview) {
    const auto access = overview ? shell::admission_of(*overview) : std::nullopt;
    answered->set_value(access && access->severity != shell::tone::plain ? access->text : std::string());
  });
  return text.wait_for(patience) == std::future_status::ready ? text.get() : std::string();
}

// Where a new password comes from when nobody sits in a shell: a person at the terminal, or the input, unless that has the commands.
void let_make_logins(cli::session& session, bool has_commands_in_input) {
  cli::password_sources from{std::getenv("KAHUNA_NEW_PASSWORD_FILE")};
  if (is_terminal(STDIN_FILENO))
    from.ask = [](const std::string& question) { return cli::ask_secretly(question); };
  else if (!has_commands_in_input)
    from.input = &std::cin;
  session.set_login_maker([from](const shell::access_order& order) { return cli::make_login(order, from); });
}

// What a program runs that kahuna-cli was given reaches the same cluster by kahuna-cli.
void pass_on(const cli::options& chosen) {
  std::string endpoints;
  for (const auto& endpoint : chosen.endpoints) endpoints += (endpoints.empty() ? "" : ",") + endpoint;
  ::setenv("KAHUNA_CONNECT", endpoints.c_str(), 1);
  if (!chosen.certs.empty()) ::setenv("KAHUNA_CERTS", chosen.certs.c_str(), 1);
  if (!chosen.user.empty()) ::setenv("KAHUNA_USER", chosen.user.c_str(), 1);
}

int run_interactive(client::client& connection, cli::shell_events& events, const cli::options& chosen) {
  const auto style = style_for(chosen, STDOUT_FILENO);
  shell::command_runner runner(connection, tell_progress, context_of(chosen, events));
  const auto start = [&](const shell::request& asked, std::function<void(shell::outcome)> done) { runner.start(asked, std::move(done)); };
  std::optional<int> ended_by;
  bool has_failed = false;
  {
    cli::interactive_shell shell(start, [&] { return runner.has_transaction(); }, events, cli::history_file(cli::history_path(std::getenv)),
                                 {style.is_coloured, place_of(chosen.endpoints.front()), chosen.is_paged ? cli::pager_command(std::getenv) : ""});
    const auto run = [&](const shell::request& asked) {
      auto given = shell.run_request(asked);
      runner.take(asked, given);
      return given;
    };
    cli::session session(run, style, std::cout, std::cout, chosen.format == shell::output_format::console ? &std::cout : nullptr);
    session.set_watcher([&](const shell::request& asked, const shell::watch_printer& show) {
      return runner.watch(asked, show, [&] { return shell.is_watch_stopped() ? shell::watch_wish::stop : shell::watch_wish::go_on; });
    });
    session.set_policy(chosen.on_error.value_or(cli::error_policy::go_on));
    if (chosen.format == shell::output_format::console) session.set_pager([&](const std::string& text) { return shell.page(text); });
    session.set_confirmation([&](const std::string& question) { return shell.confirm(question); });
    const cli::password_sources new_passwords{std::getenv("KAHUNA_NEW_PASSWORD_FILE"), [&](const std::string& question) { return shell.ask_secretly(question); }};
    session.set_login_maker([new_passwords](const shell::access_order& order) { return cli::make_login(order, new_passwords); });
    if (chosen.format == shell::output_format::console) {
      const auto openness = openness_of(connection);
      std::cout << "connected to " << chosen.endpoints.front() << (openness.empty() ? "" : ", which is " + shell::toned(openness, shell::tone::warning, style.is_coloured)) << "; help lists the commands, Ctrl-D ends" << std::endl;
    }
    ended_by = shell.run(session);
    has_failed = session.has_failed();
    // Here, where signals are still taken: a terminal that is closed sends several.
    runner.leave();
  }
  // The terminal is as it was: now whoever waits for this process may see what ended it.
  if (ended_by) cli::end_by_signal(*ended_by);
  return has_failed ? had_error : answered;
}

}  // namespace

int main(int argc, char** argv) {
  kahuna::client::end_by_signals_as_first_process();
  occupy_closed_streams();
  std::ios::sync_with_stdio(false);  // else standard input is read byte by byte
  // For bash: no option that people give.
  if (argc > 1 && std::string_view(argv[1]) == "--complete") {
    for (const auto& word : cli::argument_completions(std::vector<std::string>(argv + 2, argv + argc))) std::cout << word << '\n';
    return answered;
  }
  // Needs no cluster.
  if (argc > 1 && std::string_view(argv[1]) == "certs") {
    const auto made = cli::make_certificates(std::vector<std::string>(argv + 2, argv + argc));
    if (!made) return complain(made.error().message, bad_usage);
    std::cout << *made << std::flush;
    return answered;
  }
  const auto parsed = cli::parse_options(std::vector<std::string>(argv + 1, argv + argc),
                                         {std::getenv("KAHUNA_CONNECT"), std::getenv("KAHUNA_CERTS"), std::getenv("KAHUNA_USER"), std::getenv("KAHUNA_CHECK"), environ,
                                          [] { return cli::read_profile(cli::profile_path(std::getenv), is_profile_named()); }});
  if (const auto* e = std::get_if<cli::usage_error>(&parsed)) return complain(e->message + " (--help tells more)", bad_usage);
  if (const auto* help = std::get_if<cli::help_request>(&parsed)) {
    std::cout << (help->topic.empty() ? cli::help_text() : shell::help_on(help->topic)) << std::flush;
    return answered;
  }
  if (std::holds_alternative<cli::version_request>(parsed)) {
    std::cout << "kahuna-cli " << KAHUNA_VERSION << std::endl;
    return answered;
  }
  const auto& chosen = std::get<cli::options>(parsed);

  if (chosen.creation) {
    const auto made = cli::create_cluster(*chosen.creation, cli::profile_path(std::getenv), is_profile_named());
    if (!made) return complain(made.error().message, bad_usage);
    std::cout << *made << std::flush;
    return answered;
  }
  const auto* files = chosen.transfer ? std::get_if<cli::backup_command>(&*chosen.transfer) : nullptr;
  if (files != nullptr && cli::is_offline(*files)) return tell(cli::read_backups(*files));
  const auto* imported = chosen.transfer ? std::get_if<cli::import_command>(&*chosen.transfer) : nullptr;
  if (imported != nullptr && imported->is_preview && !imported->is_exact) return tell(cli::preview_import(*imported));

  // Before there is any other thread.
  std::optional<cli::program_guard> guard;
  std::optional<cli::program_signals> program_signals;
  if (chosen.program) {
    pass_on(chosen);
    guard.emplace(cli::guard_settings(*chosen.program));
    program_signals.emplace();
  }
  const bool is_interactive = !chosen.program &&
      !chosen.one_shot && !chosen.transfer && !chosen.console && chosen.commands.empty() && is_terminal(STDIN_FILENO) && is_terminal(STDOUT_FILENO);
  cli::shell_events events;  // outlives the client, whose threads ring it
  client::client_options connect_options{.endpoints = chosen.endpoints, .timeout = chosen.timeout, .connect_timeout = chosen.timeout};
  connect_options.certs = chosen.certs;
  if (!chosen.user.empty()) {
    auto password = login_password(chosen.user);
    if (!password) return bad_usage;
    connect_options.user = chosen.user;
    connect_options.password = std::move(*password);
  }
  connect_options.connection_changed = [&events](bool is_connected) { events.connection_changed(is_connected); };
  if (is_interactive) {
    connect_options.session.changed = [&events](client::session_certainty certainty) {
      if (certainty == client::session_certainty::lost) events.session_lost();
    };
  }
  if (chosen.program) {
    connect_options.session.ttl = chosen.program->ttl;
    connect_options.session.changed = [&events](client::session_certainty) { events.ring(); };
  }
  connect_options.is_pinned = chosen.transfer.has_value();
  connect_options.is_backup = chosen.transfer && std::holds_alternative<cli::backup_command>(*chosen.transfer);
  const bool moves = chosen.transfer && std::holds_alternative<cli::move_command>(*chosen.transfer);
  const auto standby_login = moves ? connect_options : client::client_options{};
  auto connection = client::client::connect(std::move(connect_options));
  if (!connection) {
    // An endpoint that is none is a mistake in the options; all else means that nobody answered.
    const bool is_usage = connection.error().code == errc::invalid_argument;
    const bool is_refused = connection.error().code == errc::unauthenticated || connection.error().code == errc::permission_denied;
    const bool is_other_port = connection.error().message.find(security::http_advice) != std::string::npos;
    const auto advice = is_usage || is_refused || is_other_port ? ""
                        : chosen.is_of_profile ? "; is a node running there? These addresses are those of " + cli::profile_path(std::getenv).string()
                                               : "; is a node running there? --connect HOST:PORT or KAHUNA_CONNECT names another";
    complain(std::string(to_string(connection.error().code)) + ": " + connection.error().message + advice, nobody_reached);
    return is_usage ? bad_usage : chosen.program ? cli::program_not_run_through : nobody_reached;
  }
  if (is_interactive) return run_interactive(*connection, events, chosen);
  if (chosen.program)
    return cli::run_program(*connection, *chosen.program, *guard, *program_signals, events, chosen.on_error == cli::error_policy::stop);
  if (chosen.transfer) {
    auto order = *chosen.transfer;
    return tell(std::visit(transfer_runner{*connection, standby_login}, order));
  }
  if (chosen.console) {
    const auto failure = cli::serve_console(std::move(*connection), *chosen.console, self_of(chosen), std::cout);
    return failure ? complain(failure->message, had_error) : answered;
  }
  shell::command_runner runner(*connection, tell_progress, context_of(chosen, events));
  const cli::ending_signals endings([&] { runner.leave(); });
  const auto run = [&](const shell::request& asked) { return runner.run(asked); };
  // One-shot console errors leave standard output to answers, so that `v=$(kahuna-cli --get k)` never holds a complaint.
  const bool is_one_shot = chosen.one_shot.has_value();
  const bool is_console = chosen.format == shell::output_format::console;
  auto& error_output = is_one_shot && is_console ? std::cerr : std::cout;
  // Carets go beside the answers, of which there is one line for each command.
  const auto style = style_for(chosen, &error_output == &std::cerr ? STDERR_FILENO : STDOUT_FILENO);
  cli::session session(run, style, std::cout, error_output, is_console ? &std::cerr : nullptr);
  session.set_watcher([&](const shell::request& asked, const shell::watch_printer& show) {
    cli::watch_signals signals;
    return runner.watch(asked, show, [&] { return signals.look(); });
  });
  let_make_logins(session, !is_one_shot && chosen.commands.empty());
  if (is_one_shot || !chosen.commands.empty()) session.set_script_input(std::cin);
  // A person may be asked where commands are given by options, too.
  if (is_console && can_ask() && (is_one_shot || !chosen.commands.empty())) session.set_confirmation(ask);
  session.set_policy(chosen.on_error.value_or(cli::error_policy::roll_back));
  int status = had_error;
  try {
    status = is_one_shot ? run_one_shot(runner, session, chosen) : run_session(runner, session, chosen);
  } catch (const std::ios_base::failure& failure) {
    // The buffer of std::cin throws if a read fails, as at a terminal that has hung up.
    complain("cannot read standard input: " + failure.code().message() + "; the commands so far have run", had_error);
    session.end(std::cerr);
  }
  runner.leave();
  return status;
}
