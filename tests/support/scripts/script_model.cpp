#include "tests/support/scripts/script_model.hpp"

#include <algorithm>
#include <bit>
#include <cctype>
#include <cmath>
#include <cstdlib>
#include <limits>
#include <optional>
#include <set>
#include <type_traits>

namespace kahuna::testing {

namespace {

using kv::script_outcome;
using kv::script_status;
using kv::script_type;

struct datum {
  script_type type = script_type::null;
  long double number = 0;  // it holds every integer and every float
  std::string text{};
  std::vector<datum> elements{};
  std::string key{};
  std::int64_t revision = kv::no_revision;
  bool is_written = false;
  bool is_of_exists = false;
};

struct ending {
  script_outcome outcome;
  std::string message{};
};

void require(bool holds) {
  if (!holds) throw ending{script_outcome::failed};
}

datum of_bool(bool truth) { return {script_type::boolean, truth ? 1.0L : 0.0L}; }
datum of_text(std::string text) { return {script_type::string, 0, std::move(text)}; }
datum of_array(std::vector<datum> elements) { return {script_type::array, 0, {}, std::move(elements)}; }

datum of_integer(long double number) {
  require(number >= -0x1p63L && number < 0x1p63L);
  return {script_type::integer, number};
}

datum of_float(double number) {
  require(std::isfinite(number));
  return {script_type::floating, number + 0.0};  // without a negative zero
}

const datum& typed(const datum& d, script_type type) {
  require(d.type == type);
  return d;
}

bool truth_of(const datum& d) { return typed(d, script_type::boolean).number != 0; }
bool is_numeric(const datum& d) { return d.type == script_type::integer || d.type == script_type::floating; }

// No text of a random script has more than 38 digits.
std::optional<__int128_t> long_whole_of(const datum& d) {
  const auto digits = d.text.substr(d.text.starts_with('-') ? 1 : 0);
  if (d.type != script_type::string || digits.empty() || digits.size() > 38 ||
      digits.find_first_not_of("0123456789") != std::string::npos)
    return std::nullopt;
  __int128_t whole = 0;
  for (const char digit : digits) whole = 10 * whole + (digit - '0');
  whole = d.text.starts_with('-') ? -whole : whole;
  return whole == static_cast<std::int64_t>(whole) ? std::nullopt : std::optional(whole);
}

datum number_of(const datum& d, bool may_round = false) {
  if (is_numeric(d)) return {d.type, d.number};
  require(may_round || !long_whole_of(d));
  const auto& text = typed(d, script_type::string).text;
  require(!text.empty() && text.find_first_not_of("0123456789+-.eE") == std::string::npos);
  char* end = nullptr;
  const auto number = std::strtod(text.c_str(), &end);
  require(*end == '\0');
  const auto exact = std::strtold(text.c_str(), nullptr);
  require(may_round || !text.contains('.') || std::abs(number) < 0x1p53 || std::abs(number) >= 0x1p63 || number == exact);
  return text.find_first_of(".eE") == std::string::npos && exact >= -0x1p63L && exact < 0x1p63L ? of_integer(exact)
                                                                                                : of_float(number);
}

std::int64_t whole_of(const datum& d) {
  const auto number = of_integer(number_of(d).number).number;
  require(number == std::trunc(number));
  return static_cast<std::int64_t>(number);
}

std::string text_of(const datum& d) {
  require(d.type != script_type::array);
  if (d.type == script_type::boolean) return d.number != 0 ? "true" : "false";
  if (d.type == script_type::integer) return std::to_string(static_cast<std::int64_t>(d.number));
  if (d.type != script_type::floating) return d.text;
  const auto number = static_cast<double>(d.number);
  const bool is_extreme = number != 0 && (std::abs(number) < 1e-5 || std::abs(number) >= 0x1p63);
  char text[64];
  return {text,
          std::to_chars(text, text + sizeof text, number, is_extreme ? std::chars_format::scientific : std::chars_format::fixed)
              .ptr};
}

std::string json_of(const datum& d) {
  std::string json;
  if (d.type == script_type::array) {
    for (const auto& element : d.elements) json += (json.empty() ? "" : ",") + json_of(element);
    return '[' + json + ']';
  }
  if (d.type != script_type::string) return d.type == script_type::null ? "null" : text_of(d);
  for (const char c : d.text) json += c == '\n' ? "\\n" : c == '"' || c == '\\' ? std::string{'\\', c} : std::string{c};
  return '"' + json + '"';
}

// Returns -1, 0 or 1.
int order_of(const datum& left, const datum& right) {
  const auto whole_or_end = [](const datum& d) {
    const auto whole = long_whole_of(d);
    return whole ? *whole : static_cast<__int128_t>(std::clamp(number_of(d).number, -0x1.fp126L, 0x1.fp126L));
  };
  const auto compare = [](auto a, auto b) { return a < b ? -1 : a > b ? 1 : 0; };
  if (long_whole_of(left) || long_whole_of(right)) return compare(whole_or_end(left), whole_or_end(right));
  return compare(number_of(left).number, number_of(right).number);
}

// Returns the text of a value that is stored, compared or converted.
std::string present_text_of(const datum& d) {
  require(d.type != script_type::null);
  return text_of(d);
}

bool are_equal(const datum& a, const datum& b) {
  require(!(a.is_of_exists && b.type == script_type::null) && !(b.is_of_exists && a.type == script_type::null));
  if (a.type == script_type::null || b.type == script_type::null) return a.type == b.type;
  if (is_numeric(a) || is_numeric(b)) return order_of(a, b) == 0;
  require(a.type == b.type && a.type != script_type::array);
  return a.text == b.text && a.number == b.number;
}

template <class Number>
Number calculated(char sign, Number a, Number b) {
  require((sign != '/' && sign != '%') || b != 0);
  if constexpr (std::is_same_v<Number, double>) {
    require(sign != '%' || std::abs(a) < 0x1p63);
    if (sign == '%') return std::fmod(a, b);
  } else if (sign == '%') {
    return a % b;
  }
  return sign == '+' ? a + b : sign == '-' ? a - b : sign == '*' ? a * b : a / b;
}

// Whole numbers are computed exactly, or not at all.
datum calculated_as_floats(char sign, const datum& a, const datum& b) {
  const auto x = static_cast<double>(a.number), y = static_cast<double>(b.number);
  require(x == a.number && y == b.number);
  auto result = of_float(calculated(sign, x, y));
  const auto size = std::max(std::abs(x), std::abs(y));
  if (sign == '/' || sign == '%' || x != std::trunc(x) || y != std::trunc(y) || (a.type == b.type && size >= 0x1p63))
    return result;
  // Dividing by powers of two loses nothing, and makes room for a product.
  const auto odd = [](double n) {
    while (n != 0 && std::fmod(n, 2) == 0) n /= 2;
    return static_cast<__int128_t>(n);
  };
  if (sign == '*')
    require(odd(x) * odd(y) == odd(static_cast<double>(result.number)));
  else if (size >= 0x1p125)
    require(x == 0 || y == 0);
  else
    require(calculated(sign, static_cast<__int128_t>(x), static_cast<__int128_t>(y)) == static_cast<__int128_t>(result.number));
  return result;
}

datum operated(const std::string& sign, const datum& left, const datum& right) {
  if (sign == "==" || sign == "!=") return of_bool(are_equal(left, right) == (sign == "=="));
  if (sign == "..") {
    auto range = of_array({});
    for (auto i = whole_of(left); i <= whole_of(right); ++i) range.elements.push_back(of_integer(i));
    return range;
  }
  if (sign[0] == '<' || sign[0] == '>') {
    const auto order = order_of(left, right);
    return of_bool(order == 0 ? sign.size() == 2 : (order < 0) == (sign[0] == '<'));
  }
  const auto a = number_of(left), b = number_of(right);
  if (a.type == script_type::floating || b.type == script_type::floating) return calculated_as_floats(sign[0], a, b);
  return of_integer(static_cast<long double>(calculated<__int128_t>(sign[0], whole_of(a), whole_of(b))));
}

datum called_on_strings(const std::string& name, const std::vector<datum>& arguments) {
  auto text = typed(arguments[0], script_type::string).text;
  if (name == "len") return of_integer(text.size());
  if (name == "upper" || name == "lower") {
    for (auto& c : text) c = static_cast<char>(name == "upper" ? std::toupper(c) : std::tolower(c));
    return of_text(text);
  }
  if (name == "trim") return of_text(text.erase(text.find_last_not_of(" \n") + 1).erase(0, text.find_first_not_of(" \n")));
  if (name == "substring") return of_text(text.substr(whole_of(arguments[1]), whole_of(arguments[2])));
  const auto& other = typed(arguments[1], script_type::string).text;
  if (name == "concat") return of_text(text + other);
  if (name == "starts_with") return of_bool(text.starts_with(other));
  if (name == "ends_with") return of_bool(text.ends_with(other));
  if (name == "index_of") return of_integer(static_cast<std::int64_t>(text.find(other)));
  std::vector<datum> parts;
  for (auto end = text.find(other); end != std::string::npos; end = text.erase(0, end + other.size()).find(other))
    parts.push_back(of_text(text.substr(0, end)));
  parts.push_back(of_text(text));
  return of_array(parts);
}

datum called(const std::string& name, const std::vector<datum>& arguments) {
  static const std::string tests[] = {"is_null", "is_bool", "is_int", "is_float", "is_str", "is_array"};
  const auto& first = arguments[0];
  if (name.starts_with("is_")) return of_bool(name == tests[static_cast<int>(first.type)]);
  if (name == "rev") return of_integer(first.revision);
  if (name == "count") return of_integer(typed(first, script_type::array).elements.size());
  if (name == "to_str") return of_text(present_text_of(first));
  if (name == "to_json") return of_text(json_of(first));
  if (name == "to_int" || name == "to_float") {
    const bool is_plain = first.type == script_type::boolean || (first.type == script_type::string && first.text.empty());
    const auto number = is_plain ? first.number : number_of(first, name == "to_float").number;
    require(name == "to_float" || first.type != script_type::floating || number != -0x1p63L);
    return name == "to_int" ? of_integer(std::trunc(number)) : of_float(static_cast<double>(number));
  }
  if (name == "min" || name == "max") {
    const auto a = number_of(first), b = number_of(arguments[1]);
    return (name == "min" ? a.number <= b.number : a.number >= b.number) ? a : b;
  }
  if (name != "abs" && name != "floor" && name != "ceil") return called_on_strings(name, arguments);
  const auto a = number_of(first);
  const auto number = name == "abs" ? std::abs(a.number) : name == "floor" ? std::floor(a.number) : std::ceil(a.number);
  return a.type == script_type::integer ? of_integer(number) : of_float(static_cast<double>(number));
}

void flatten(const datum& d, std::vector<kv::script_value>& values) {
  const auto number = d.type == script_type::floating ? std::bit_cast<std::int64_t>(static_cast<double>(d.number))
                      : d.type == script_type::array  ? std::ssize(d.elements)
                                                      : static_cast<std::int64_t>(d.number);
  values.push_back(
      {.type = d.type, .number = number, .text = d.text, .key = d.key, .revision = d.revision, .is_written = d.is_written});
  for (const auto& element : d.elements) flatten(element, values);
}

class interpreter {
 public:
  interpreter(const random_script& script, script_store& store) : script_(script), store_(store), seen_(store) {}

  kv::script_response run() {
    kv::script_response response;
    try {
      run(script_.statements);
      run({.word = "RETURN"});
    } catch (const ending& end) {
      response = {.outcome = end.outcome, .status = status_, .message = end.message, .line = line_};
    }
    flatten(result_, response.result);
    if (response.is_done()) store_ = seen_;
    return response;
  }

 private:
  using place = script_store::key_type;

  datum evaluate(const script_expression& e) {
    using form = script_expression::form;
    if (e.word == "&&") return of_bool(truth_of(evaluate(e.operands[0])) && truth_of(evaluate(e.operands[1])));
    if (e.word == "||") return of_bool(truth_of(evaluate(e.operands[0])) || truth_of(evaluate(e.operands[1])));
    std::vector<datum> operands;
    for (const auto& operand : e.operands) operands.push_back(evaluate(operand));
    switch (e.kind) {
      case form::variable:
        require(variables_.contains(e.word));
        return variables_[e.word];
      case form::question:
        require(succeeded_.contains(e.word));
        return of_bool(!succeeded_[e.word]);
      case form::unary:
        return e.word == "-" ? operated("-", of_integer(0), operands[0]) : of_bool(!truth_of(operands[0]));
      case form::binary:
        return operated(e.word, operands[0], operands[1]);
      case form::index:
        require(whole_of(operands[1]) < std::ssize(operands[0].elements));
        return operands[0].elements[whole_of(operands[1])];
      case form::array:
        return of_array(operands);
      case form::call:
        return called(e.word, operands);
      default:
        if (const auto* truth = std::get_if<bool>(&e.constant)) return of_bool(*truth);
        if (const auto* number = std::get_if<std::int64_t>(&e.constant)) return of_integer(*number);
        if (const auto* number = std::get_if<double>(&e.constant)) return of_float(*number);
        return e.constant.index() == 0 ? datum{} : of_text(std::get<std::string>(e.constant));
    }
  }

  datum read(const place& key) const {
    const auto found = seen_.find(key);
    const bool is_present = found != seen_.end() && found->second.value;
    auto d = is_present ? of_text(*found->second.value) : datum{};
    d.key = key.second;
    d.revision = is_present ? found->second.revision : kv::no_revision;
    d.is_written = written_.contains(key);
    return d;
  }

  // LIMIT is the last option.
  void cut(std::vector<datum>& listed, const script_statement& option) {
    const auto operand = option.operands.empty() ? datum{} : evaluate(option.operands[0]);
    if (option.word == "AFTER") std::erase_if(listed, [&](const datum& d) { return d.key <= operand.text; });
    if (option.word == "BEFORE") std::erase_if(listed, [&](const datum& d) { return d.key >= operand.text; });
    if (option.word == "REVERSE") std::ranges::reverse(listed);
    if (option.word == "LIMIT") listed.resize(std::min<std::size_t>(listed.size(), whole_of(operand)));
  }

  void run_read(const script_statement& s) {
    const bool is_of_history = s.is_of_history();
    if (s.word == "BUCKET") {
      result_ = of_array({});
      for (const auto& [key, stored] : seen_)
        if (!is_of_history && stored.value && key.first == s.space &&
            key.second.substr(0, key.second.rfind('/') + 1) == s.key + '/')
          result_.elements.push_back(read(key));
      for (const auto& option : s.parts) cut(result_.elements, option);
    } else {
      result_ = is_of_history ? datum{.key = s.key} : read({s.space, s.key});
    }
    const bool is_found = result_.type == script_type::string || !result_.elements.empty();
    succeeded_["FOUND"] = is_found;
    status_ = !is_found ? script_status::not_found : s.word == "EXISTS" ? script_status::exists : script_status::found;
    if (s.word == "EXISTS")
      result_ = {script_type::boolean, is_found ? 1.0L : 0.0L, {}, {}, s.key, result_.revision, result_.is_written, true};
    if (!s.variable.empty()) variables_[s.variable] = result_;
  }

  bool set(const script_statement& s, const datum& old) {
    const place key{s.space, s.key};
    stored_key made{present_text_of(evaluate(s.operands[0])), store_.contains(key) ? store_[key].revision + 1 : 0};
    const bool is_present = old.type != script_type::null;
    bool holds = true;
    for (const auto& option : s.parts) {
      const auto operand = option.operands.empty() ? datum{} : evaluate(option.operands[0]);
      if (option.word == "NX" || option.word == "XX") holds &= is_present == (option.word == "XX");
      if (option.word == "CMP") holds &= present_text_of(operand) == old.text && is_present;
      if (option.word == "CMPREV") holds &= whole_of(operand) == old.revision;
      made.expires |= option.word == "KEEPTTL" && is_present && seen_[key].expires;
      if (option.word == "EX") require(whole_of(operand) > 0);
      made.expires |=
          option.word == "EX" && !(is_present && std::ranges::count(s.parts, "KEEPTTL", &script_statement::word) != 0);
    }
    if (holds) seen_[key] = made;
    return holds;
  }

  void run_write(const script_statement& s) {
    const place key{s.space, s.key};
    const auto old = read(key);
    const bool is_done = s.word == "SET" ? set(s, old) : old.type != script_type::null;
    succeeded_["SET"] = is_done;
    status_ = is_done ? script_status::set : script_status::not_set;
    if (s.word == "DELETE") {
      succeeded_["DELETED"] = is_done;
      status_ = is_done ? script_status::deleted : script_status::not_found;
      if (is_done) seen_[key] = {.revision = old.revision};
    } else if (s.word == "EXTEND") {
      succeeded_["EXTENDED"] = is_done;
      status_ = is_done ? script_status::extended : script_status::not_found;
      if (is_done) seen_[key].expires = whole_of(evaluate(s.operands[0])) != 0;
    }
    if (is_done) written_.insert(key);
    result_ = {.key = s.key, .revision = is_done ? seen_[key].revision : old.revision, .is_written = written_.contains(key)};
  }

  void run_switch(const script_statement& s, const datum& subject) {
    for (const auto& part : s.parts) {
      line_ = part.line;
      if (part.word == "ELSE") return run(part.parts);
      for (const auto& candidate : part.operands)
        if (are_equal(subject, evaluate(candidate))) return run(part.parts);
    }
  }

  void run(const std::vector<script_statement>& block) {
    for (const auto& s : block) run(s);
  }

  void run(const script_statement& s) {
    line_ = s.line;
    if (s.word == "GET" || s.word == "EXISTS" || s.word == "BUCKET") return run_read(s);
    if (!s.key.empty()) return run_write(s);
    const auto operand = s.operands.empty() ? datum{} : evaluate(s.operands[0]);
    if (s.word == "LET" || (s.word == "RETURN" && !s.operands.empty())) {
      result_ = operand;
      status_ = script_status::value;
    }
    if (s.word == "LET") variables_[s.variable] = operand;
    if (s.word == "IF" && (truth_of(operand) || s.parts.size() == 2)) run(s.parts[truth_of(operand) ? 0 : 1].parts);
    if (s.word == "SWITCH") run_switch(s, operand);
    if (s.word == "FOR")
      for (const auto& element : typed(operand, script_type::array).elements) {
        variables_[s.variable] = element;
        run(s.parts[0].parts);
      }
    if (s.word == "THROW") throw ending{script_outcome::thrown, text_of(operand)};
    if (s.word == "COMMIT" || (s.word == "RETURN" && script_.commits_at_end)) throw ending{script_outcome::committed};
    if (s.word == "ROLLBACK" || s.word == "RETURN") throw ending{script_outcome::rolled_back};
  }

  const random_script& script_;
  script_store& store_;
  script_store seen_;
  std::set<place> written_;
  std::map<std::string, datum> variables_;
  std::map<std::string, bool> succeeded_;  // by the word after NOT
  datum result_;
  script_status status_ = script_status::value;
  std::uint32_t line_ = 0;
};

}  // namespace

kv::script_response run_model(const random_script& script, script_store& store) { return interpreter(script, store).run(); }

}  // namespace kahuna::testing
