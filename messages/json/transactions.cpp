#include "messages/json/transactions.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <type_traits>
#include <utility>

#include "core/base/text/utf8.hpp"
#include "messages/json/answers.hpp"

namespace kahuna::json {

namespace {

// Takes the first value with its elements. No script nests arrays beyond the bound, which protects the stack from other input.
value take_script_value(std::span<const kv::script_value>& rest, std::size_t depth = 0) {
  if (rest.empty()) return nullptr;
  const auto& first = rest.front();
  rest = rest.subspan(1);
  switch (first.type) {
    case kv::script_type::null:
      break;
    case kv::script_type::boolean:
      return first.number != 0;
    case kv::script_type::integer:
      return first.number;
    case kv::script_type::floating:
      return first.floating();
    case kv::script_type::string:
      if (is_utf8(first.text.view())) return first.text.str();
      return value{{"base64", to_base64(first.text.view())}};
    case kv::script_type::array: {
      auto elements = value::array();
      for (std::int64_t i = 0; i < first.number && !rest.empty() && depth <= kv::script_nesting_max; ++i)
        elements.push_back(take_script_value(rest, depth + 1));
      return elements;
    }
  }
  return nullptr;
}

void put_script_result(value& object, const kv::script_response& r) {
  if (r.is_result_omitted) {
    object["result_omitted"] = true;
    return;
  }
  std::span rest(r.result);
  object["result"] = take_script_value(rest);
  if (r.status == kv::script_status::value || r.result.empty()) return;
  object["result_status"] = to_string(r.status);
  if (r.result.front().type == kv::script_type::array) return;  // of a bucket or prefix
  put_bytes(object, "key", r.result.front().key);
  object["revision"] = r.result.front().revision;
}

bool is_write_that_was_done(const kv::step_answer& answer) {
  return std::visit(
      [](const auto& given) {
        if constexpr (requires { given.is_done(); })
          return given.is_done();
        else
          return false;
      },
      answer);
}

}  // namespace

std::optional<error> error_of(const kv::script_response& r) {
  if (r.outcome != kv::script_outcome::invalid && r.outcome != kv::script_outcome::failed) return std::nullopt;
  return error{errc::invalid_argument,
               "line " + std::to_string(r.line) + ", column " + std::to_string(r.column) + ": " + r.message};
}

void put_answer(value& object, const kv::script_response& r) {
  if (const auto wrong = error_of(r)) {
    put_answer(object, *wrong);
    object["script"] = to_string(r.outcome);
  } else {
    object["status"] = to_string(r.outcome);
    if (r.is_done()) put_modified(object, r.modified);
    if (r.outcome == kv::script_outcome::thrown)
      object["message"] = r.message;
    else
      put_script_result(object, r);
  }
  if (r.outcome != kv::script_outcome::committed && r.outcome != kv::script_outcome::rolled_back) {
    object["line"] = r.line;
    object["column"] = r.column;
  }
}

value result_of(const kv::step_operation& asked, const kv::step_answer& answer) {
  value object;
  if (const auto* require = std::get_if<kv::require_request>(&asked)) {
    put_bytes(object, "name", kv::lock_name(require->key));
    object["status"] = "required";
    return object;
  }
  std::visit([&](const auto& request) { put_bytes(object, "key", request.key); }, asked);
  std::visit(
      [&](const auto& given) {
        if constexpr (!std::is_same_v<std::decay_t<decltype(given)>, kv::lock_response>) put_answer(object, given);
      },
      answer);
  return object;
}

void put_answer(value& object, const std::vector<kv::step_operation>& asked, const kv::run_and_commit_response& r) {
  object["status"] = r.is_done() ? "committed" : "not committed";
  if (r.refused)
    object["refused"] = *r.refused;
  else
    put_modified(object, r.modified);
  if (r.are_answers_omitted) {
    object["results_omitted"] = true;
    return;
  }
  auto results = value::array();
  for (std::size_t i = 0; i < std::min(asked.size(), r.answers.size()); ++i) {
    auto& result = results.emplace_back(result_of(asked[i], r.answers[i]));
    // The stamp of a write may be a provisional one.
    if (r.is_done() && is_write_that_was_done(r.answers[i])) put_modified(result, r.modified);
  }
  object["results"] = std::move(results);
}

}  // namespace kahuna::json
