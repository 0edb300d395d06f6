#include "core/api/script_level.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "core/api/script_lexer.hpp"

namespace kahuna::kv {

namespace {

bool is_newer_token(script_token_kind kind, std::string_view spelling) {
  using enum script_token_kind;
  if (kind == integer) return spelling.find_first_not_of("0123456789") != std::string_view::npos && (spelling[1] | 0x20) != 'x';
  return kind == add || kind == require || kind == remainder || (kind >= strict && kind <= limit);
}

}  // namespace

format_level level_of(const script_step& step) {
  using kind = script_token_kind;
  constexpr auto newer_functions = std::to_array<std::string_view>({"append", "contains", "from_json", "key_of"});
  if (step.text.size() > script_text_bytes_max) return format_level_of_receipts;
  script_lexer lexer(step.text.view());
  std::string unused;
  std::string_view name;         // the last token, if it is a name
  std::vector<int> commas_left;  // for each open bracket; an older concat has two arguments
  for (auto token = lexer.next(); token.kind != kind::end_of_text && token.kind != kind::wrong; token = lexer.next()) {
    const bool is_call = token.kind == kind::open_parenthesis;
    if (is_newer_token(token.kind, lexer.spelling_of(token)) || (is_call && std::ranges::count(newer_functions, name) != 0))
      return format_level_of_ranges;
    if (is_call || token.kind == kind::open_bracket) commas_left.push_back(is_call && name == "concat" ? 1 : -1);
    if (!commas_left.empty() && token.kind == kind::comma && commas_left.back()-- == 0) return format_level_of_ranges;
    if (!commas_left.empty() && (token.kind == kind::close_parenthesis || token.kind == kind::close_bracket))
      commas_left.pop_back();
    name = token.kind == kind::name ? lexer.content_of(token, unused) : "";
  }
  return format_level_of_receipts;
}

}  // namespace kahuna::kv
