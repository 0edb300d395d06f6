#include "tests/support/scripts/random_script.hpp"

#include <algorithm>
#include <initializer_list>
#include <limits>
#include <map>
#include <utility>

namespace kahuna::testing {

namespace {

using expression = script_expression;
using statement = script_statement;
using form = expression::form;

expression constant(expression::scalar value) { return {.constant = std::move(value)}; }
expression integer(std::int64_t value) { return constant(value); }
expression variable(std::string name) { return {form::variable, std::move(name)}; }
expression call(std::string name, std::vector<expression> arguments) {
  return {form::call, std::move(name), std::move(arguments)};
}
expression binary(std::string sign, expression a, expression b) {
  return {form::binary, std::move(sign), {std::move(a), std::move(b)}};
}

// The variables n and i hold numbers, s a string, t a boolean, l an array of numbers, v what GET has read, and e what EXISTS
// has. Elements of braced lists are evaluated in order, and arguments of functions are not; so each draw has a statement or an
// element of its own, and a seed replays with every compiler.
class tree_maker {
 public:
  tree_maker(prng& dice, const random_script_options& options) : dice_(dice), options_(options) {}

  std::vector<statement> script() {
    std::vector<statement> made;
    const std::pair<const char*, expression> first[] = {{"n", integer(2)},     {"i", integer(-3)},  {"s", constant("x,y")},
                                                        {"t", constant(true)}, {"e", constant({})}, {"l", array()}};
    for (const auto& [name, value] : first)
      if (!dice_.chance(1, 100)) made.push_back({"LET", name, {}, {}, {value}});
    made.push_back(on_key("GET"));
    made.back().variable = "v";
    for (auto count = dice_.between(1, 3); count > 0; --count)
      for (auto& more : block(2)) made.push_back(std::move(more));
    return made;
  }

 private:
  const char* one_of(std::initializer_list<const char*> words) { return words.begin()[dice_.below(words.size())]; }
  expression small(int low, int high) { return integer(low + static_cast<std::int64_t>(dice_.below(high - low + 1))); }
  expression operation(const char* sign, std::vector<expression> operands) {
    return {operands.size() == 1 ? form::unary : form::binary, sign, std::move(operands)};
  }

  // Uses no variable, so that it can stand anywhere.
  expression array() {
    if (dice_.chance(1, 2)) return operation("..", {small(-1, 1), small(0, 2)});
    return {form::array, "", {small(0, 9), constant(0.5), constant("7")}};
  }

  expression any(int depth) {
    switch (dice_.below(8)) {
      case 0:
        return text(depth);
      case 1:
        return condition(depth);
      case 2:
        return variable(one_of({"v", "e", "l"}));
      case 3:
        return {form::array, "", {number(depth - 1), {form::array, "", {text(depth - 1), variable("v")}}, {form::array}}};
      default:
        return number(depth);
    }
  }

  // Around 2^53, around 2^63 and beyond, as integers, floats and strings.
  expression large() {
    const auto power = dice_.chance(1, 2) ? std::int64_t{1} << 53 : std::numeric_limits<std::int64_t>::max() - 2;
    const auto near = power - 2 + static_cast<std::int64_t>(dice_.below(5));
    switch (dice_.below(5)) {
      case 0:
        return integer(dice_.chance(1, 2) ? near : -near);
      case 1:
        // A longer literal would be refused.
        return near <= std::int64_t{1} << 53 ? constant(static_cast<double>(near)) : call("to_float", {integer(near)});
      case 2:
        return {form::parameter, "", {}, std::to_string(near)};
      default:
        return {form::parameter,
                "",
                {},
                one_of({"9223372036854775808", "-9223372036854775809", "18446744073709551617", "25000000000000000000",
                        "25000000000000000001", "9007199254740992.0", "9007199254740993.0"})};
    }
  }

  expression number(int depth) {
    if (dice_.chance(1, 150)) return any(0);
    if (dice_.chance(1, 30)) return large();
    switch (dice_.below(depth > 0 ? 18 : 8)) {
      case 0:
        return variable(one_of({"n", "i"}));
      case 1:
        return constant(static_cast<double>(dice_.between(1, 40)) / 4);
      case 2:
        return {form::parameter, "", {}, one_of({"5", "-2", "1.5"})};
      case 3:
        return dice_.chance(1, 10) ? integer(std::numeric_limits<std::int64_t>::max()) : call("rev", {variable("v")});
      case 4:
        return dice_.chance(1, 8) ? variable("v")
                                  : call("len", {call(dice_.chance(1, 8) ? "to_str" : "to_json", {variable("v")})});
      case 5:
      case 6:
      case 7:
        return small(1, 20);
      case 8:
        return operation("-", {number(depth - 1)});
      case 9: {
        const auto* name = one_of({"abs", "floor", "ceil", "to_int", "to_float"});
        return call(name, {number(depth - 1)});
      }
      case 10: {
        const auto* name = one_of({"min", "max"});
        return call(name, {number(depth - 1), number(depth - 1)});
      }
      case 11:
        if (dice_.chance(1, 2)) return call("count", {variable("l")});
        return {form::index, "", {array(), small(0, 1)}};
      case 12:
        if (dice_.chance(1, 2)) return call("count", {call("split", {text(depth - 1), constant(one_of({",", "ab", "aa"}))})});
        return call("index_of", {text(depth - 1), text(0)});
      default: {
        const auto* sign = one_of({"+", "+", "-", "-", "*", "/", "%"});
        return operation(sign, {number(depth - 1), number(depth - 1)});
      }
    }
  }

  expression text(int depth) {
    switch (dice_.below(depth > 0 ? 9 : 3)) {
      case 0:
        return variable("s");
      case 1:
      case 2:
        return constant(one_of({"", "a", "aab", "aaab,abab", " It's\n", "SET a \"#\\", "10"}));
      case 3:
        // One part is constant, so that no loop makes a string grow exponentially.
        return call("concat", {text(depth - 1), constant(one_of({"a", "ab", ","}))});
      case 4: {
        const auto* name = one_of({"upper", "lower", "trim"});
        return call(name, {text(depth - 1)});
      }
      case 5:
        return call("substring", {call("concat", {text(depth - 1), constant("z")}), small(0, 1), small(0, 4)});
      case 6:
        return call("to_json", {{form::array, "", {number(depth - 1), array(), condition(0)}}});
      default:
        return call("to_str", {dice_.chance(1, 3) ? variable("v") : number(depth - 1)});
    }
  }

  expression condition(int depth) {
    if (dice_.chance(1, 150)) return any(0);
    switch (dice_.below(depth > 0 ? 11 : 4)) {
      case 0:
        return dice_.chance(1, 2) ? variable("t") : constant(dice_.chance(1, 2));
      case 1:
        return {form::question, dice_.chance(2, 3) ? "FOUND" : one_of({"SET", "SET", "DELETED", "EXTENDED"})};
      case 2:
      case 3: {
        const auto* sign = one_of({"==", "!="});
        return binary(sign, variable(dice_.chance(1, 8) ? "e" : "v"), constant({}));
      }
      case 4:
        return operation("NOT", {condition(depth - 1)});
      case 5:
      case 6: {
        const auto* sign = one_of({"&&", "||", "&&", "||", "=="});
        return operation(sign, {condition(depth - 1), condition(depth - 1)});
      }
      case 7: {
        const auto* name = one_of({"starts_with", "ends_with", "=="});
        return {name[0] == '=' ? form::binary : form::call, name, {text(depth - 1), text(0)}};
      }
      case 8: {
        const auto* name = one_of({"is_int", "is_float", "is_str", "is_bool", "is_null", "is_array"});
        return call(name, {any(depth - 1)});
      }
      default: {
        const auto* sign = one_of({"<", "<=", ">", ">=", "==", "!="});
        return operation(sign, {number(depth - 1), number(depth - 1)});
      }
    }
  }

  statement on_key(const std::string& word) {
    const auto& names = word == "BUCKET" ? options_.buckets : options_.keys;
    statement made{.word = word, .key = names[dice_.below(names.size())]};
    if (options_.has_ephemeral_keys && dice_.chance(1, 6)) made.space = kv::durability::ephemeral;
    return made;
  }

  statement read() {
    auto made =
        on_key(options_.buckets.empty() ? one_of({"GET", "GET", "EXISTS"}) : one_of({"GET", "GET", "EXISTS", "BUCKET"}));
    if (dice_.chance(2, 3)) made.variable = made.word == "GET" ? "v" : made.word == "EXISTS" ? "e" : "l";
    if (options_.has_history && made.space == kv::durability::persistent && dice_.chance(1, 5))
      made.parts.push_back(
          {made.word != "BUCKET" && dice_.chance(1, 2) ? "AT" : "AS OF", {}, {}, {}, {integer(1'000'000'000)}});
    if (made.word != "BUCKET") return made;
    for (const auto* bound : {"AFTER", "BEFORE"})
      if (dice_.chance(1, 4))
        made.parts.push_back({.word = bound, .operands = {constant(options_.keys[dice_.below(options_.keys.size())])}});
    if (dice_.chance(1, 3)) made.parts.push_back({.word = "REVERSE"});
    if (dice_.chance(1, 3)) made.parts.push_back({.word = "LIMIT", .operands = {small(1, 3)}});
    return made;
  }

  statement set() {
    auto made = on_key("SET");
    made.operands = {dice_.chance(1, 10) ? any(1) : dice_.chance(1, 2) ? small(0, 3) : number(2)};
    const auto add = [&](const char* option, std::vector<expression> operands) {
      if (!dice_.chance(1, 6)) return;
      const auto place = made.parts.begin() + dice_.below(made.parts.size() + 1);
      made.parts.insert(place, {.word = option, .operands = std::move(operands)});
    };
    add(one_of({"NX", "XX"}), {});
    add("NOREV", {});
    add("KEEPTTL", {});
    add("EX", {integer(dice_.chance(1, 20) ? -1 : 3'600'000)});
    add("CMP", {dice_.chance(1, 2) ? variable("v") : small(0, 3)});
    add("CMPREV", {dice_.chance(1, 2) ? call("rev", {variable("v")}) : small(-1, 2)});
    return made;
  }

  statement compound(int depth) {
    statement made{.word = one_of({"IF", "IF", "FOR", "SWITCH"})};
    if (made.word == "FOR") {
      made.variable = "i";
      made.operands = {dice_.chance(1, 2) ? variable("l") : array()};
      made.parts = {{.word = "DO", .parts = block(depth)}};
      return made;
    }
    if (made.word == "IF") {
      made.operands = {condition(3)};
      made.parts = {{.word = "THEN", .parts = block(depth)}};
    } else {
      made.operands = {dice_.chance(1, 2) ? small(1, 4) : number(1)};
      for (auto count = dice_.between(1, 3); count > 0; --count) {
        made.parts.push_back({.word = "CASE", .operands = {small(1, 4), number(0), small(1, 4)}, .parts = block(depth)});
        made.parts.back().operands.resize(dice_.between(1, 3));
      }
    }
    if (dice_.chance(1, 2)) made.parts.push_back({.word = "ELSE", .parts = block(depth)});
    return made;
  }

  statement any_statement(int depth) {
    const auto choice = dice_.below(depth > 0 ? 30 : 21);
    if (choice < 5) return read();
    if (choice < 11) return set();
    if (choice < 13) return on_key("DELETE");
    if (choice < 14) {
      auto made = on_key("EXTEND");
      made.operands = {integer(dice_.chance(1, 2) ? 0 : 7'200'000)};
      return made;
    }
    if (choice < 17) return {"LET", "n", {}, {}, {number(3)}};
    if (choice < 18) return {"LET", "s", {}, {}, {text(3)}};
    if (choice < 19) return {"LET", "t", {}, {}, {condition(3)}};
    if (choice > 20) return compound(depth - 1);
    statement made{.word = one_of({"RETURN", "RETURN", "RETURN", "RETURN", "THROW", "COMMIT", "COMMIT", "ROLLBACK"})};
    if (made.word == "THROW" || (made.word == "RETURN" && dice_.chance(5, 6))) made.operands = {any(2)};
    return made;
  }

  std::vector<statement> block(int depth) {
    std::vector<statement> made;
    for (auto count = dice_.between(1, 3); count > 0; --count) made.push_back(any_statement(depth));
    return made;
  }

  prng& dice_;
  const random_script_options& options_;
};

// Writes each statement on a line of its own, in any of its spellings, and with no more parentheses than precedence needs.
class script_writer {
 public:
  script_writer(prng& dice, random_script& script) : dice_(dice), script_(script) {}

  void write() {
    const bool has_begin = !script_.commits_at_end || dice_.chance(1, 8);
    if (has_begin) text_ = script_.commits_at_end ? "BEGIN (locking=optimistic, autoCommit=true)" : "BEGIN";
    for (auto& one : script_.statements) write(one);
    script_.step.text = text_ + (has_begin ? "\nEND" : "");
  }

 private:
  static constexpr int negation = 8, inversion = 9, primary = 10;

  static int strength_of(const expression& e) {
    static const std::map<std::string, int> binary{{"..", 1}, {"||", 2}, {"&&", 3}, {"==", 4}, {"!=", 4}, {"<", 5}, {"<=", 5},
                                                   {">", 5},  {">=", 5}, {"+", 6},  {"-", 6},  {"*", 7},  {"/", 7}, {"%", 7}};
    if (e.kind == form::binary) return binary.at(e.word);
    if (e.kind == form::unary) return e.word == "-" ? negation : inversion;
    const auto* number = std::get_if<std::int64_t>(&e.constant);
    return number != nullptr && *number < 0 ? negation : primary;
  }

  void word(std::string spelling) {
    if (dice_.chance(1, 3))
      for (auto& c : spelling) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c;
    text_ += ' ' + spelling + ' ';
  }

  void write_string(const std::string& value) {
    const char quote = dice_.chance(1, 2) ? '\'' : '"';
    text_ += quote;
    for (const char c : value) text_ += c == '\n' ? "\\n" : c == quote || c == '\\' ? std::string{'\\', c} : std::string{c};
    text_ += quote;
  }

  void write_parameter(const std::string& value) {
    auto& parameters = script_.step.parameters;
    auto found = std::ranges::find_if(parameters, [&](const auto& one) { return one.value.view() == value; });
    if (found == parameters.end())
      found = parameters.insert(parameters.begin(), {"p" + std::to_string(parameters.size()), value});
    text_ += '@' + found->name;
  }

  void write(const expression::scalar& value) {
    if (const auto* truth = std::get_if<bool>(&value)) return word(*truth ? "TRUE" : "FALSE");
    if (const auto* string = std::get_if<std::string>(&value)) return write_string(*string);
    if (const auto* number = std::get_if<std::int64_t>(&value)) text_ += std::to_string(*number);
    if (const auto* number = std::get_if<double>(&value)) text_ += std::to_string(*number);
    if (value.index() == 0) word("NULL");
  }

  void write(const std::vector<expression>& list) {
    for (const auto& e : list) {
      if (&e != &list.front()) text_ += ", ";
      write(e, 0);
    }
  }

  void write(const expression& e, int strength_min) {
    const auto strength = strength_of(e);
    if (strength < strength_min) text_ += '(';
    if (e.kind == form::constant) write(e.constant);
    if (e.kind == form::parameter) write_parameter(std::get<std::string>(e.constant));
    if (e.kind == form::variable) text_ += e.word;
    if (e.kind == form::question) word("NOT " + e.word);
    if (e.kind == form::unary) {
      word(e.word == "NOT" && dice_.chance(1, 2) ? "!" : e.word);
      write(e.operands[0], strength);
    } else if (e.kind == form::binary) {
      write(e.operands[0], strength);
      text_ += dice_.chance(1, 2) ? e.word : e.word == "==" ? " = " : e.word == "!=" ? " <> " : ' ' + e.word + ' ';
      write(e.operands[1], strength + 1);
    } else if (e.kind == form::index) {
      write(e.operands[0], primary);
      text_ += '[';
      write(e.operands[1], 0);
      text_ += ']';
    } else if (e.kind == form::array || e.kind == form::call) {
      text_ += e.kind == form::call ? e.word + '(' : "[";
      write(e.operands);
      text_ += e.kind == form::call ? ')' : ']';
    }
    if (strength < strength_min) text_ += ')';
  }

  void write_keyed(const statement& s) {
    const bool is_bucket = s.word == "BUCKET";
    const std::string verb = is_bucket ? "GET BY BUCKET" : s.word == "DELETE" && dice_.chance(1, 2) ? "DEL" : s.word;
    word((s.space == kv::durability::ephemeral ? "E" : "") + verb);
    const auto key = s.key + (is_bucket && dice_.chance(1, 2) ? "/" : "");
    if (const auto style = dice_.below(3); style == 0)
      write_string(key);
    else if (style == 1)
      write_parameter(key);
    else
      text_ += key.size() == 1 && key[0] >= 'a' && key[0] <= 'z' ? key : '`' + key + '`';
    text_ += ' ';

    const auto kind = is_bucket ? kv::script_name_kind::bucket : kv::script_name_kind::key;
    auto& names = script_.names;
    auto named = std::ranges::find_if(
        names, [&](const auto& one) { return one.kind == kind && one.space == s.space && one.name == s.key; });
    if (named == names.end()) named = names.insert(names.end(), {kind, s.space, s.key});
    const bool is_read = is_bucket || s.word == "GET" || s.word == "EXISTS";
    const bool compares = std::ranges::any_of(s.parts, [](const auto& option) { return option.word == "CMP"; });
    named->is_read |= is_read || compares;
    named->needs_value |= compares || is_bucket || s.word == "GET" || s.word == "EXTEND";
    named->is_written |= !is_read;
    named->is_current |= !is_read || !s.is_of_history();
  }

  void write(statement& s, bool begins_line = true) {
    if (begins_line) {
      text_ += dice_.chance(1, 20) ? " # GET 'z\n" : "\n";
      ++line_;
    }
    s.line = line_;
    if (s.word == "FOR") {
      word("FOR");
      text_ += s.variable;
      word("IN");
    } else if (!s.variable.empty()) {
      word("LET");
      text_ += s.variable + " = ";
    }
    if (!s.key.empty())
      write_keyed(s);
    else if (s.variable.empty())
      word(s.word);
    write(s.operands);
    if (s.word == "CASE") word("THEN");
    for (auto& part : s.parts) write(part, s.key.empty());
    if (s.word == "IF" || s.word == "FOR" || s.word == "SWITCH") word("END");
  }

  prng& dice_;
  random_script& script_;
  std::string text_;
  std::uint32_t line_ = 1;
};

}  // namespace

random_script draw_script(prng& dice, const random_script_options& options) {
  random_script script;
  script.statements = tree_maker(dice, options).script();
  script.commits_at_end = !dice.chance(1, 8);
  script_writer(dice, script).write();
  return script;
}

}  // namespace kahuna::testing
