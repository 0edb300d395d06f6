// The original's call that runs a script.
#include <array>
#include <charconv>
#include <string>
#include <utility>

#include "core/api/script_names.hpp"
#include "core/base/memory_claim.hpp"
#include "ports/original/outcomes.hpp"
#include "ports/original/services.hpp"

namespace kahuna::ports::original {

namespace {

constexpr key_outcome type_of(kv::script_status status) {
  switch (status) {
    case kv::script_status::value:
    case kv::script_status::found:
      return key_outcome::got;
    case kv::script_status::not_found:
      return key_outcome::not_found;
    case kv::script_status::exists:
      return key_outcome::exists;
    case kv::script_status::set:
      return key_outcome::set;
    case kv::script_status::not_set:
      return key_outcome::not_set;
    case kv::script_status::deleted:
      return key_outcome::deleted;
    case kv::script_status::extended:
      return key_outcome::extended;
  }
  return key_outcome::failed;
}

// The original's results have no types. It writes a whole float without a fraction.
std::string untyped(const kv::script_value& value) {
  if (value.type == kv::script_type::boolean) return value.number != 0 ? "true" : "false";
  if (value.type == kv::script_type::integer) return std::to_string(value.number);
  if (value.type != kv::script_type::floating) return value.text.str();
  const double number = value.floating();
  const bool is_plain = number > -1e15 && number < 1e15 && (number >= 1e-4 || number <= -1e-4);
  std::array<char, 64> digits{};
  auto* const end = digits.data() + digits.size();
  return {digits.data(), is_plain ? std::to_chars(digits.data(), end, number, std::chars_format::fixed).ptr
                                  : std::to_chars(digits.data(), end, number).ptr};
}

// Arrays are flattened, since an answer has one list of values.
script_answer result_of(const kv::script_response& told) {
  script_answer answer;
  answer.type = type_of(told.status);
  for (const auto& value : told.result) {
    if (value.type == kv::script_type::array) continue;
    auto& item = answer.values.emplace_back();
    if (!value.key.empty()) item.key = as_text(value.key);
    if (answer.type == key_outcome::got) item.value = untyped(value);
    item.revision = value.revision;
    item.expires = stamp_of_ms(value.expires_at_ms);
    item.modified = stamp_of(value.modified);
  }
  return answer;
}

script_answer answer_to_script(backend& cluster, const kv::script_step& script, const kv::script_response& told) {
  if (told.outcome == kv::script_outcome::rolled_back)
    return refused<script_answer>(key_outcome::aborted, "Transaction aborted");
  if (told.outcome != kv::script_outcome::committed) {
    // Programs may compare the reason for a THROW, or look for the words of a syntax error. Both have the original's form.
    auto reason = told.message + " at line " + std::to_string(told.line);
    if (told.outcome == kv::script_outcome::invalid && reason.starts_with("expected ")) reason.insert(0, "Syntax error: ");
    if (told.outcome != kv::script_outcome::thrown) reason += ", column " + std::to_string(told.column);
    return refused<script_answer>(key_outcome::failed, told.line != 0 ? reason : told.message);
  }
  std::size_t bytes = 0;
  for (const auto& value : told.result) bytes += sizeof(result_item) + kv::bytes_of(value);
  const auto no_room = bytes > small_bytes_max ? cluster.count_answer(bytes) : std::nullopt;
  if (no_room && !kv::names_in(script).has_writes()) return refused<script_answer>(*no_room);
  if (no_room || told.is_result_omitted)
    return refused<script_answer>(key_outcome::failed,
                                  "the script has committed, but its result was too long to be kept; read its keys");
  return result_of(told);
}

}  // namespace

// A parameter without a value counts as missing.
void serve_script(const backend_pointer& cluster, script_request asked, answered<script_answer> done) {
  kv::script_step script{.text = std::move(asked.script), .is_of_original = true};
  for (auto& [name, value] : asked.parameters)
    if (value) script.parameters.push_back({name.value.substr(name.value.starts_with('@') ? 1 : 0), std::move(value->value)});
  cluster->run_script(script, [cluster, script, done = std::move(done)](const result<kv::script_response>& told) {
    done(told ? answer_to_script(*cluster, script, *told) : refused<script_answer>(told.error()));
  });
}

}  // namespace kahuna::ports::original
