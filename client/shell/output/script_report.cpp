#include "client/shell/output/script_report.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <variant>
#include <vector>

#include "client/shell/output/cluster_report.hpp"
#include "client/shell/output/value_text.hpp"
#include "messages/json/transactions.hpp"

namespace kahuna::shell {

namespace {

// Strings stand in quotes, so that "1" differs from 1.
std::string text_of_scalar(const kv::script_value& part) {
  if (part.type == kv::script_type::boolean) return part.number != 0 ? "true" : "false";
  if (part.type == kv::script_type::integer) return std::to_string(part.number);
  if (part.type == kv::script_type::floating) return json::to_line(part.floating());
  if (part.type != kv::script_type::string) return "null";
  return quoted_text(part.text.view());
}

std::string text_of_result(const std::vector<kv::script_value>& result) {
  std::string written;
  std::vector<std::int64_t> missing;  // the elements still to come, for each array that is open
  for (const auto& part : result) {
    if (!missing.empty()) --missing.back();
    const bool is_array = part.type == kv::script_type::array;
    written += is_array ? "[" : text_of_scalar(part);
    if (is_array) missing.push_back(part.number);
    if (is_array && part.number > 0) continue;
    for (; !missing.empty() && missing.back() <= 0; missing.pop_back()) written += ']';
    if (missing.empty()) break;
    written += ", ";
  }
  return written.empty() ? "null" : written;
}

struct step_words {
  std::string operator()(const kv::get_response& r) const { return r.is_found ? escape_text(r.value.view()) : "not found"; }
  std::string operator()(const kv::add_response& r) const { return std::string(r.status()) + ' ' + std::to_string(r.number); }
  template <class Response>
  std::string operator()(const Response& r) const {
    return std::string(r.status());
  }
};

std::string step_line(const kv::step_operation& asked, const kv::step_answer& given, bool is_coloured) {
  const auto name = std::visit([](const auto& one) { return escape_text(one.key); }, asked);
  return std::visit(
      [&](const auto& r) -> std::string {
        if constexpr (requires { r.revision; })
          return toned('r' + std::to_string(r.revision), tone::faint, is_coloured) + ' ' + name + ' ' + step_words{}(r) + '\n';
        else
          return {};
      },
      given);
}

}  // namespace

std::string script_line(const kv::script_response& response) {
  std::string word(to_string(response.outcome));
  if (response.outcome == kv::script_outcome::thrown)
    return word + " in line " + std::to_string(response.line) + ", column " + std::to_string(response.column) + ": " +
           escape_text(response.message);
  if (response.is_result_omitted) return word + ", result omitted";
  // The answer of a statement, such as "set", would contradict the rollback.
  if (!response.is_done() && response.status != kv::script_status::value) return word;
  const auto& result = response.result;
  const bool is_of_key =
      response.status != kv::script_status::value && !result.empty() && result.front().type != kv::script_type::array;
  if (!is_of_key) return word + ' ' + text_of_result(result);
  return word + " r" + std::to_string(result.front().revision) + ' ' +
         (response.status == kv::script_status::found ? text_of_result(result) : std::string(to_string(response.status)));
}

std::optional<std::string> raw_result(const kv::script_response& response) {
  if (!response.is_done() || response.is_result_omitted) return std::nullopt;
  if (response.result.empty() || response.result.front().type == kv::script_type::null) return "";
  if (response.result.front().type == kv::script_type::string) return response.result.front().text.str();
  json::value object;
  json::put_answer(object, response);
  return json::to_line(object["result"]);
}

std::string script_caret(const script_answer& given) {
  if (!json::error_of(given.response) || given.response.line == 0 || given.response.column == 0) return {};
  auto rest = given.text.view();
  for (auto line = given.response.line; line > 1 && !rest.empty(); --line)
    rest.remove_prefix(std::min(rest.find('\n'), rest.size() - 1) + 1);
  rest = rest.substr(0, rest.find('\n'));
  if (rest.ends_with('\r')) rest.remove_suffix(1);
  return rest.empty() ? "" : format_caret(rest, given.response.column);
}

std::string atomic_lines(const atomic_answer& given, bool is_coloured) {
  const auto& response = given.response;
  std::string lines;
  for (std::size_t i = 0; i < std::min(given.operations.size(), response.answers.size()); ++i)
    if (response.refused.value_or(i) == i) lines += step_line(given.operations[i], response.answers[i], is_coloured);
  return lines;
}

}  // namespace kahuna::shell
