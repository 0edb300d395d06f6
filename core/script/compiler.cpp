#include "core/script/compiler.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <limits>
#include <utility>
#include <vector>

#include "core/api/transaction_operation.hpp"
#include "core/base/text/ascii.hpp"
#include "core/base/text/formatted.hpp"
#include "core/base/text/nearest_word.hpp"
#include "core/base/text/units.hpp"
#include "core/base/text/utf8.hpp"
#include "core/script/conversions.hpp"
#include "core/script/functions.hpp"

namespace kahuna::script {

namespace {

[[noreturn]] void fail_at(token place, std::string message) { throw failure{std::move(message), place.offset}; }

template <class T>
T or_fail_at(token place, result<T> found) {
  if (!found) fail_at(place, found.error().message);
  return *found;
}

[[noreturn]] void refuse_integer(token literal) {
  fail_at(literal, "the integer has more than 64 bits; write a larger number as a float, such as 1e19");
}

// "a, b or c"
template <class Words>
std::string alternatives(const Words& words) {
  std::string text;
  for (std::size_t i = 0; i < words.size(); ++i)
    text.append(i == 0 ? "" : i + 1 < words.size() ? ", " : " or ").append(words[i]);
  return text;
}

bool is_between(token_kind kind, token_kind first, token_kind last) { return kind >= first && kind <= last; }

// Names the tokens by what they begin, where all such tokens are expected.
std::string summary_of(std::span<const expected_token> expected) {
  const auto has = [&](token_kind kind) {
    return std::ranges::any_of(expected, [&](const auto& one) { return one.kind == kind; });
  };
  const bool has_expression = has(token_kind::not_word);
  const bool has_statement = has(token_kind::let);
  const bool has_operator = has(token_kind::plus);
  const bool has_key = has(token_kind::string) && !has(token_kind::integer);
  std::vector<std::string> words;
  if (has_expression) words.push_back("an expression");
  if (has_statement) words.push_back("a statement");
  if (has_key) words.push_back("a key");
  for (const auto& [kind, name] : expected) {
    const bool is_operand = is_between(kind, token_kind::name, token_kind::null_word);
    const bool begins_expression = is_operand || kind == token_kind::not_word || kind == token_kind::minus ||
                                   kind == token_kind::open_parenthesis || kind == token_kind::open_bracket;
    if ((has_expression && begins_expression) || (has_key && is_operand) ||
        (has_operator && kind >= token_kind::open_bracket) ||
        (has_statement && (is_between(kind, token_kind::let, token_kind::require) || kind == token_kind::strict)) ||
        kind == token_kind::end_of_text)
      continue;
    words.push_back(kind >= token_kind::open_parenthesis ? script::quoted(name) : std::string(name));
  }
  if (has_operator) words.push_back("an operator");
  if (has(token_kind::end_of_text)) words.push_back("the end of the script");
  return alternatives(words);
}

constexpr std::string_view advice_to_quote = "; put a key in quotes if it has other characters than letters, digits and _";

// Names the first character of `text`: "the character '^'", "the character U+2018", or "the byte '\xff'" if it is not UTF-8.
std::string character_at(std::string_view text) {
  const auto lead = static_cast<unsigned char>(text[0]);
  if (lead > ' ' && lead < 0x7F) return "the character " + script::quoted(text.substr(0, 1));
  if (utf8_sequence_bytes(text) == 0) return "the byte " + script::quoted(text.substr(0, 1));
  return formatted("the character U+{:04X}", std::uint32_t{first_code_point(text)});
}

const function* function_named(std::string_view name) {
  const auto all = functions();
  const auto found = std::partition_point(all.begin(), all.end(), [&](const function& one) { return one.name < name; });
  return found != all.end() && found->name == name ? &*found : nullptr;
}

// Of the first 32 bytes.
std::string lowered(std::string_view word) { return to_lower(word.substr(0, 32)); }

// Empty if none is near.
std::string_view function_near(std::string_view name) {
  const auto lower = lowered(name);
  if (lower == "now" || lower == "time") return "current_time";
  std::vector<std::string_view> known;
  for (const auto& one : functions()) known.push_back(one.name);
  return nearest_word(lower, known);
}

constexpr std::uint64_t bit_of(opcode code) { return std::uint64_t{1} << static_cast<int>(code); }
static_assert(static_cast<int>(opcode::throw_text) < 64);

}  // namespace

program compile(const kv::script_step& step, doubts& noted) {
  if (const auto wrong = kv::validate_size(step)) fail(wrong->message);
  compiler out(step, noted);
  parse(out);
  return std::move(out).finish();
}

compiler::compiler(const kv::script_step& step, doubts& noted)
    : step_(step), doubts_(noted), lexer_(step.text.view()), symbols_(step, lexer_) {
  doubts_.is_strict = !step.is_of_original;
  if (const auto* repeated = symbols_.repeated_parameter())
    fail("the parameter " + script::quoted(repeated->name) + " is given twice; give it once");
  // Enough for most scripts.
  program_.instructions.reserve(8 + step.text.size() / 4);
  program_.constants.reserve(4 + step.text.size() / 16);
  program_.texts.reserve(step.parameters.size());
}

program compiler::finish() && {
  emit_return(token_);
  check_bare_keys();
  program_.names = std::move(symbols_.names());
  program_.variables.resize(variables_.size());
  for (const auto& [name, index] : variables_) program_.variables[index] = name;
  for (const auto& parameter : step_.parameters)
    if (const auto found = variables_.find(parameter.name); found != variables_.end())
      program_.variables_like_parameters.push_back(found->second);
  return std::move(program_);
}

token compiler::next_token() {
  previous_ = std::exchange(token_, lexer_.next());
  if (token_.kind == token_kind::strict && previous_.kind == token_kind::end_of_text) doubts_.is_strict = true;
  if (token_.kind == token_kind::parameter) used_parameters_.push_back(lexer_.spelling_of(token_).substr(1));
  has_else_if_ = has_else_if_ || (token_.kind == token_kind::if_word && previous_.kind == token_kind::else_word);
  // The grammar would take `RETURN GET a` for two statements, of which the second never runs.
  if (previous_.kind == token_kind::return_word && is_between(token_.kind, token_kind::let, token_kind::rollback) &&
      step_.text.view().substr(previous_.offset, token_.offset - previous_.offset).find('\n') == std::string_view::npos)
    fail_at(token_, "RETURN takes an expression, not a statement; run the statement first, as in LET x = GET a RETURN x");
  switch (token_.kind) {
    case token_kind::open_parenthesis:
    case token_kind::open_bracket:
    case token_kind::begin:
    case token_kind::if_word:
    case token_kind::for_word:
    case token_kind::switch_word:
      enter(token_);
      break;
    case token_kind::close_parenthesis:
    case token_kind::close_bracket:
    case token_kind::end:
      leave();  // if nothing is open, the parser refuses this token
      break;
    default:
      break;
  }
  return token_;
}

void compiler::refuse_token(std::span<const expected_token> expected) const {
  const auto has = [&](token_kind kind) {
    return std::ranges::any_of(expected, [&](const auto& one) { return one.kind == kind; });
  };
  if (token_.kind == token_kind::wrong) {
    // The lexer allocates nothing, so its complaints are constant.
    constexpr std::string_view unnamed = "this character";
    std::string complaint(lexer_.complaint());
    if (complaint.starts_with(unnamed))
      complaint.replace(0, unnamed.size(), character_at(step_.text.view().substr(token_.offset)));
    fail_at(token_, complaint + hint_for_key());
  }
  if (token_.kind == token_kind::sleep && has(token_kind::let))
    fail_at(token_, "SLEEP is not supported, because it would hold locks while nothing happens; wait in the client");
  const auto spelling = lexer_.spelling_of(token_);
  auto message = "expected " + summary_of(expected) + ", found ";
  if (token_.kind == token_kind::end_of_text)
    fail_at(token_, message + "the end of the script" +
                        (has_else_if_ ? "; the IF of an ELSE IF needs an END of its own, so write END END" : ""));
  message += token_.kind == token_kind::string ? "a string" : script::quoted(spelling);
  const bool is_keyword = is_between(token_.kind, token_kind::true_word, token_kind::not_word) && spelling != "!";
  if (is_keyword && has(token_kind::name) && !has(token_kind::integer))
    message += "; put a reserved word in back quotes to use it as a name";
  if ((token_.kind == token_kind::get || token_.kind == token_kind::exists) && has(token_kind::not_word))
    message += "; a read is a statement, so run it first, as in LET x = GET a, and then use x or NOT FOUND";
  fail_at(token_, message.append(hint_for_habit(has(token_kind::let))) + hint_for_key());
}

// For the forms of other languages.
std::string_view compiler::hint_for_habit(bool is_statement_due) const {
  if (token_.kind == token_kind::found)
    return "; only NOT FOUND exists, so write NOT (NOT FOUND), or compare the value with null";
  if (token_.kind == token_kind::plus && previous_.kind == token_kind::string)
    return "; a key can't be computed, so pass it as a parameter such as @key";
  if (is_statement_due && previous_.kind == token_kind::name && lowered(lexer_.spelling_of(previous_)) == "add")
    return "; ADD gives no value, so run it first, and then read the sum with GET";
  if (token_.kind == token_kind::by && previous_.kind == token_kind::delete_word)
    return "; a script deletes only keys that it names, so use the command delete by prefix";
  if (token_.kind == token_kind::strict) return "; STRICT must be the first word of the script";
  if (token_.kind == token_kind::as && is_statement_due) return "; AS OF must follow the key or the bucket directly";
  if (token_.kind != token_kind::name) return {};
  const auto word = lowered(lexer_.spelling_of(token_));
  if (word == "and") return "; write && for and";
  if (word == "or") return "; write || for or";
  if (word == "elseif" || word == "elsif" || word == "elif") return "; write ELSE IF, and end each IF with an END of its own";
  auto ahead = lexer_;
  return is_statement_due && ahead.next().kind == token_kind::assign ? "; begin an assignment with LET" : "";
}

// For `GET jobs/1` and `GET user:1`.
std::string compiler::hint_for_key() const {
  if (end_of_bare_key_ != token_.offset || lexer_.spelling_of(token_) == ";") return "";
  return std::string(advice_to_quote);
}

void compiler::enter(token opening) {
  if (++depth_ > kv::script_nesting_max)
    fail_at(opening,
            "the script is nested more than " + std::to_string(kv::script_nesting_max) + " deep; keep parts in variables");
}

std::uint32_t compiler::emit(opcode code, token place, std::uint32_t operand) {
  if (least_integer_) refuse_integer(*least_integer_);
  program_.instructions.push_back({.code = code, .count = 0, .operand = operand, .offset = place.offset});
  return static_cast<std::uint32_t>(program_.instructions.size() - 1);
}

std::uint32_t compiler::link(std::uint32_t jump, std::uint32_t others) {
  program_.instructions[jump].operand = others;
  return jump;
}

void compiler::land(std::uint32_t jumps) {
  const auto target = static_cast<std::uint32_t>(program_.instructions.size());
  while (jumps != no_jump) jumps = std::exchange(program_.instructions[jumps].operand, target);
}

void compiler::emit_constant(value constant, token place) {
  emit(opcode::push, place, static_cast<std::uint32_t>(program_.constants.size()));
  program_.constants.push_back(std::move(constant));
}

void compiler::emit_literal(token literal) {
  switch (literal.kind) {
    case token_kind::integer: {
      constexpr auto least = std::uint64_t{1} << 63;
      const auto magnitude = lexer_.magnitude_of(literal);
      if (!magnitude || *magnitude > least) refuse_integer(literal);
      emit_constant(value::integer(static_cast<std::int64_t>(*magnitude)), literal);
      if (*magnitude == least) least_integer_ = literal;
      return;
    }
    case token_kind::floating: {
      const auto number = parse_number(lexer_.spelling_of(literal));
      if (!number) fail_at(literal, "the number does not fit into a float; its size must be 0, or from 5e-324 to 1.7e308");
      if (has_lost_digits(lexer_.spelling_of(literal), *number))
        doubts_.note("the float is rounded, because it has too many digits; write an integer, or use to_float", literal.offset);
      return emit_constant(*number, literal);
    }
    case token_kind::string: {
      std::string unescaped;
      auto text = lexer_.content_of(literal, unescaped);
      if (!unescaped.empty()) text = program_.texts.emplace_back(shared_bytes::copy_of(text)).view();
      return emit_constant(value::literal(text), literal);
    }
    case token_kind::parameter: {
      const auto index = or_fail_at(literal, symbols_.parameter_of(literal));
      const auto& bytes = step_.parameters[index].value;
      if (!kept_parameters_[index]) program_.texts.push_back(bytes);
      kept_parameters_[index] = true;
      return emit_constant(value::literal(bytes.view()), literal);
    }
    case token_kind::null_word:
      return emit_constant({}, literal);
    default:
      return emit_constant(value::boolean(literal.kind == token_kind::true_word), literal);
  }
}

void compiler::emit_negation(token minus) {
  // That constant has wrapped around to its negation already.
  if (!std::exchange(least_integer_, std::nullopt)) emit(opcode::negate, minus);
}

std::string_view compiler::text_of(token given) { return or_fail_at(given, symbols_.text_of(given)); }

void compiler::emit_variable(opcode code, token name) {
  emit(code, name, variables_.try_emplace(text_of(name), static_cast<std::uint32_t>(variables_.size())).first->second);
}

void compiler::emit_call(token name, std::uint32_t arguments) {
  const auto wanted = text_of(name);
  const auto* found = function_named(wanted);
  if (found == nullptr) {
    const auto nearest = function_near(wanted);
    fail_at(name, "there is no function " + script::quoted(wanted) +
                      (nearest.empty() ? "; expected one such as to_int, concat or count"
                                       : "; did you mean " + std::string(nearest) + "?"));
  }
  if (arguments < found->arguments_min || arguments > found->arguments_max) {
    auto count = std::to_string(found->arguments_min);
    if (found->arguments_max > found->arguments_min)
      count += (found->arguments_max == found->arguments_min + 1 ? " or " : " to ") + std::to_string(found->arguments_max);
    fail_at(name, std::string(wanted) + " expects " + count + (count == "1" ? " argument" : " arguments") + ", not " +
                      std::to_string(arguments));
  }
  emit(opcode::call_function, name, static_cast<std::uint32_t>(found - functions().data()));
  program_.instructions.back().count = static_cast<std::uint8_t>(arguments);
}

void compiler::emit_assignment(token name) {
  emit(opcode::push_result, name);
  emit_variable(opcode::store, name);
}

void compiler::emit_return(token place) {
  emit_end(place, commits_at_end_ ? kv::script_outcome::committed : kv::script_outcome::rolled_back);
}

std::uint32_t compiler::resolve(kv::script_name_kind kind, token word, token name) {
  if (const auto spelling = lexer_.spelling_of(name); name.kind == token_kind::name && !spelling.starts_with('`')) {
    end_of_bare_key_ = name.offset + name.size;
    // The grammar would take the rest of `SET stock-1` or `SET lower(x)` for the value.
    const auto rest = step_.text.view().substr(*end_of_bare_key_);
    if (rest.starts_with('-'))
      fail_at(name, "'-' follows the key " + script::quoted(spelling) + " without a blank" + std::string(advice_to_quote));
    if (rest.starts_with('(') && function_named(spelling) != nullptr)
      fail_at(name, "a key can't be computed; compute it in the caller, and pass it as a parameter such as @key");
  }
  if (name.kind == token_kind::name) bare_keys_.push_back(name);
  if (name.kind == token_kind::string || lexer_.spelling_of(name).starts_with('`')) check_quoted_key(name);
  return last_name_ = static_cast<std::uint32_t>(or_fail_at(name, symbols_.add(kind, word.space, name)));
}

// For SET 'rate/@user', and for the forms of other languages: 'rate/{user}', 'rate/$user' and 'rate/'@user.
void compiler::check_quoted_key(token name) {
  const auto spelling = lexer_.spelling_of(name);
  if (step_.text.view().substr(name.offset + name.size).starts_with('@'))
    doubts_.note("the parameter is not joined to the key; pass the whole key as a parameter, or put a blank before a value",
                 name.offset + name.size);
  constexpr std::string_view marks = "@{$";
  constexpr std::array<std::string_view, 3> escapes{"\\x40", "\\x7b", "\\x24"};
  constexpr std::string_view of_names = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_";
  for (auto at = spelling.find_first_of(marks); at != std::string_view::npos; at = spelling.find_first_of(marks, at + 1)) {
    const auto form = spelling.substr(at, spelling.find_first_not_of(of_names, at + 1) - at);
    if (!symbols_.has_parameter(form.substr(1))) continue;
    return doubts_.note("the parameter " + script::quoted("@" + std::string(form.substr(1))) +
                            " is not replaced within quotes; pass the whole key as a parameter, or write " +
                            std::string(escapes[marks.find(form[0])]) + " for a plain " + form[0],
                        static_cast<std::uint32_t>(name.offset + at));
  }
}

void compiler::note_read_into(token variable) {
  if (text_of(variable) == symbols_.names()[last_name_].name) read_into_own_.push_back(text_of(variable));
}

// For LET key = concat('a/', @b) SET key 1. After LET n = GET n, the name n evidently means the key too.
void compiler::check_bare_keys() {
  std::ranges::sort(read_into_own_);
  std::ranges::sort(used_parameters_);
  for (const auto key : bare_keys_) {
    const auto name = text_of(key);
    const auto meaning = [&] { return "this is the key " + script::quoted(name) + ", not the value of the "; };
    if (variables_.contains(name) && !std::ranges::binary_search(read_into_own_, name))
      doubts_.note(meaning() + "variable; pass a computed key as a parameter, or put this key in quotes", key.offset);
    else if (symbols_.has_parameter(name) && !std::ranges::binary_search(used_parameters_, name))
      doubts_.note(meaning() + "parameter; put @ before a parameter, or put this key in quotes", key.offset);
  }
}

void compiler::check_expiry(token first) {
  const auto& last = program_.instructions.back();
  if (first.kind != token_kind::integer || last.code != opcode::push || last.offset != first.offset) return;
  check_unit("expiry", first);
}

void compiler::check_unit(std::string_view what, token time) {
  const std::string written(lexer_.spelling_of(time));
  if (const auto why = why_unit_is_needed(written))
    doubts_.note("the " + std::string(what) + ' ' + written + ' ' + *why, time.offset);
}

void compiler::begin_statement(opcode code, token word, std::uint32_t name) {
  if (program_.snapshot != timestamp{}) {
    if (code == opcode::begin_require)
      fail_at(word, "a script with a snapshot can't require a lock; remove the statement or the option");
    if (code >= opcode::begin_set) fail_at(word, "a script with a snapshot can't write; remove the write or the option");
    if (word.space == kv::durability::ephemeral)
      fail_at(word, "a script with a snapshot can't read ephemeral keys, which have no history; remove the read or the option");
  }
  statement_options_ = 0;
  emit(code, word, name);
}

void compiler::begin_statement(opcode code, token word, token name) {
  const auto kind = code == opcode::begin_bucket ? kv::script_name_kind::bucket : kv::script_name_kind::key;
  begin_statement(code, word, resolve(kind, word, name));
}

void compiler::emit_option(opcode code, token option) {
  if ((statement_options_ & bit_of(code)) != 0)
    fail_at(option, std::string(lexer_.spelling_of(option)) + " is given twice; give it once");
  statement_options_ |= bit_of(code);
  constexpr auto contradiction = bit_of(opcode::if_absent) | bit_of(opcode::if_present);
  if ((statement_options_ & contradiction) == contradiction)
    fail_at(option, "NX and XX contradict each other; give one of them");
  emit(code, option);
}

void compiler::refuse_scan(token word) const {
  fail_at(word,
          "SCAN BY PREFIX must be the only statement of its script, and its AS OF takes only a positive integer or a "
          "parameter, for "
          "persistent keys; use GET BY BUCKET among other statements");
}

std::uint64_t compiler::number_option(token name, token given, std::uint64_t max) {
  if (const auto number = symbols_.number_of(given, max)) return *number;
  const std::string option(text_of(name));
  fail_at(given, option + " expects milliseconds from 1 to " + std::to_string(max) + ", not " + script::quoted(text_of(given)));
}

void compiler::read_option(token name, token given) {
  // Those after the first three choose among mechanisms of the original, and are ignored.
  static constexpr auto known =
      std::to_array<std::string_view>({"timeout", "snapshot", "autoCommit", "locking", "priority", "admissionWait",
                                       "asyncRelease", "readValidation", "decisionDurability"});
  const auto option = text_of(name);
  const auto index = static_cast<std::size_t>(std::ranges::find(known, option) - known.begin());
  if (index == known.size())
    fail_at(name, "BEGIN has no option " + script::quoted(option) + "; expected " + alternatives(known));
  if ((transaction_options_ >> index & 1) != 0) fail_at(name, std::string(option) + " is given twice; give it once");
  transaction_options_ |= 1U << index;

  if (option == "timeout") check_unit("timeout", given);
  if (option == "timeout") number_option(name, given, kv::transaction_timeout_ms_max);  // names_in() passes it on
  if (option == "snapshot")
    program_.snapshot = kv::moment_of(number_option(name, given, std::numeric_limits<std::int64_t>::max()));
  const auto text = text_of(given);
  if (option != "autoCommit") return;
  commits_at_end_ = given.kind == token_kind::true_word || text == "true" || text == "yes";
  if (!commits_at_end_ && given.kind != token_kind::false_word && text != "false" && text != "no")
    fail_at(given, "autoCommit expects true or false, not " + script::quoted(text));
}

}  // namespace kahuna::script
