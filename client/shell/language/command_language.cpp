#include "client/shell/language/command_language.hpp"

#include <utility>

namespace kahuna::kv {

const set_request* set_of(const command& what) {
  if (const auto* attach = std::get_if<attach_request>(&what)) return attach;
  return std::get_if<set_request>(&what);
}

set_request* set_of(command& what) { return const_cast<set_request*>(set_of(std::as_const(what))); }

std::optional<std::string> lock_of(const command& what) {
  return std::visit(
      [](const auto& said) -> std::optional<std::string> {
        if constexpr (requires { said.kind; })
          return said.kind == watched_kind::lock ? std::optional(said.name) : std::nullopt;
        else if constexpr (requires { said.name; })
          return said.name;
        else
          return std::nullopt;
      },
      what);
}

error to_error(const syntax_error& e, std::size_t line_number) {
  return {errc::invalid_argument,
          "line " + std::to_string(line_number) + ", column " + std::to_string(e.column) + ": " + e.message};
}

}  // namespace kahuna::kv
