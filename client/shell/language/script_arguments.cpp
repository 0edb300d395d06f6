#include "client/shell/language/script_arguments.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>

#include "client/shell/language/argument_setters.hpp"
#include "core/base/text/ascii.hpp"

namespace kahuna::shell {

namespace {

constexpr std::string_view parameter_form = "a parameter as NAME=VALUE";
constexpr std::string_view atomic_commands =
    "atomic takes only get, exists, set, delete, extend and add, each on one key, and require";

bool is_of_parameter_name(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_';
}

bool take_name_and_value(argument_reader& in, std::string& name, std::string& bytes) {
  const auto equals = in.here().kind == token_kind::quoted ? in.here().text.find('=') : std::string::npos;
  if (equals != std::string::npos) {
    name = in.here().text.substr(0, equals);
    bytes = in.here().text.substr(equals + 1);
    in.advance();
    return true;
  }
  if (!in.is_text() || in.next().kind != token_kind::equals)
    return in.fail_expecting(parameter_form, "; put a script or a value of several words in quotes");
  return in.take_text(parameter_form, name) && in.take_equals() && in.take_text("a value, or \"\" for an empty one", bytes);
}

// nullopt: the command is not an operation of a step.
std::optional<kv::step_operation> step_operation_of(kv::command& command) {
  return std::visit(
      [](auto& what) -> std::optional<kv::step_operation> {
        if constexpr (std::is_constructible_v<kv::step_operation, std::decay_t<decltype(what)>>)
          return std::move(what);
        else if constexpr (std::is_same_v<std::decay_t<decltype(what)>, kv::require_command>)
          return kv::require_request{kv::lock_key(what.name), what.token};
        else
          return std::nullopt;
      },
      command);
}

bool take_atomic_command(argument_reader& in, command_draft& draft) {
  auto& operations = command_in<kv::atomic_command>(draft).operations;
  const auto column = in.here().column;
  const auto fail = [&](std::string_view why) {
    return in.fail(column, "command " + std::to_string(operations.size() + 1) + ": " + std::string(why));
  };
  if (in.here().kind != token_kind::quoted) return in.fail_expecting("a command in quotes, such as \"add a 1\"");
  if (operations.size() == kv::operations_max)
    return fail("atomic takes at most " + std::to_string(kv::operations_max) + " commands; use begin and commit for more");
  const auto& line = in.here().text;
  // Parsing it would recurse as deep as the quotes are nested.
  if (to_lower(lexer(line).next().text) == "atomic") return fail(atomic_commands);
  auto parsed = parse_input(line, unix_now_ms(), in.author());
  if (const auto* wrong = std::get_if<kv::syntax_error>(&parsed)) return fail(wrong->message);
  auto* asked = std::get_if<request>(&parsed);
  auto* statement = asked != nullptr ? std::get_if<kv::statement>(asked) : nullptr;
  if (statement != nullptr && std::holds_alternative<kv::attach_request>(statement->what))
    return fail("a transaction can't attach a key to a session; write ex TIME instead of session");
  auto operation = statement != nullptr ? step_operation_of(statement->what) : std::nullopt;
  if (!operation) return fail(atomic_commands);
  if (std::visit([](const auto& one) { return kv::is_of_history(one); }, *operation))
    return fail("atomic can't read the history; leave out at and as of");
  operations.push_back(std::move(*operation));
  in.advance();
  return true;
}

}  // namespace

bool take_script_text(argument_reader& in, command_draft& draft) {
  std::string script;
  if (!in.take_text("a script in quotes", script)) return false;
  command_in<kv::script_command>(draft).script.text = shared_bytes(std::move(script));
  return true;
}

bool take_script_parameters(argument_reader& in, command_draft& draft) {
  auto& parameters = command_in<kv::script_command>(draft).script.parameters;
  while (!in.is_at_end()) {
    const auto column = in.here().column;
    if (parameters.size() == kv::script_parameters_max)
      return in.fail(column, "a script has at most " + std::to_string(kv::script_parameters_max) + " parameters");
    std::string name, bytes;
    if (!take_name_and_value(in, name, bytes)) return false;
    if (name.starts_with('@')) name.erase(0, 1);
    if (name.empty() || !std::ranges::all_of(name, is_of_parameter_name))
      return in.fail(column, "expected the name of a parameter before =, of letters, digits and _");
    if (std::ranges::find(parameters, name, &kv::script_parameter::name) != parameters.end())
      return in.fail(column, "the parameter " + shown(name) + " is given twice");
    parameters.push_back({std::move(name), shared_bytes(std::move(bytes))});
  }
  return true;
}

bool take_atomic_commands(argument_reader& in, command_draft& draft) {
  bool is_taken = take_atomic_command(in, draft);
  while (is_taken && !in.is_at_end()) is_taken = take_atomic_command(in, draft);
  return is_taken;
}

}  // namespace kahuna::shell
