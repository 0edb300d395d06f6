#include "core/script/machine.hpp"

#include <algorithm>
#include <bit>
#include <optional>
#include <utility>
#include <vector>

#include "core/base/check.hpp"
#include "core/script/conversions.hpp"
#include "core/script/functions.hpp"
#include "core/script/operators.hpp"
#include "core/script/program.hpp"
#include "core/script/statements.hpp"
#include "core/script/tasks.hpp"

namespace kahuna::script {

namespace {

constexpr std::size_t compiled_bytes_per_step = 4;
constexpr std::size_t thrown_bytes_max = 4096;

std::size_t memory_of(const program& compiled) {
  auto bytes = compiled.instructions.capacity() * sizeof(instruction) + compiled.constants.capacity() * sizeof(value) +
               compiled.variables.size() * sizeof(std::string_view);
  for (const auto& text : compiled.texts) bytes += sizeof(text) + text.size();
  for (const auto& named : compiled.names) bytes += sizeof(named) + named.name.size();
  return bytes;
}

[[noreturn]] void refuse_variable(const program& compiled, std::uint32_t index) {
  const std::string name(compiled.variables[index]);
  fail("the variable " + script::quoted(name) + " has no value; " +
       (std::ranges::count(compiled.variables_like_parameters, index) != 0
            ? "write " + script::quoted('@' + name) + " for the parameter"
            : "give it one with LET, or quote a string"));
}

// Without the elements of an array.
kv::script_value exported(meter& counted, const value& given) {
  kv::script_value made{.type = given.type()};
  if (given.is(script_type::boolean) || given.is(script_type::integer)) made.number = given.as_integer();
  if (given.is(script_type::floating)) made.number = std::bit_cast<std::int64_t>(given.as_floating());
  if (given.is(script_type::array)) made.number = static_cast<std::int64_t>(given.as_array().size());
  if (given.is(script_type::string)) made.text = bytes_for(counted, "RETURN", given);
  if (const auto* source = given.source()) {
    counted.count_work_on(source->item.key.size());
    made.key = source->item.key;
    made.revision = source->item.revision;
    made.expires_at_ms = source->item.expires_at_ms;
    made.modified = source->item.modified;
    made.is_written = source->is_written;
  }
  return made;
}

std::string shortened(std::string_view text) {
  if (text.size() <= thrown_bytes_max) return std::string(text);
  // Does not cut a character of UTF-8 in two.
  auto size = thrown_bytes_max - 3;
  for (int i = 0; i < 3 && (text[size] & 0xC0) == 0x80; ++i) --size;
  return std::string(text.substr(0, size)) + "...";
}

}  // namespace

struct machine::state {
  void load(const kv::script_step& step);
  void advance();
  void execute(const instruction& now);
  void call_function(const instruction& now);
  void make_array(std::size_t count);
  void next_element(const instruction& now);
  void begin_result(kv::script_outcome outcome);
  void export_next();
  void end_with(kv::script_outcome outcome, std::string message, std::uint32_t offset);
  void release_values();

  value pop() {
    auto top = std::move(stack.back());
    stack.pop_back();
    return top;
  }

  template <class Operator>
  void apply(Operator&& binary) {
    const auto right = pop();
    stack.back() = binary(stack.back(), right);
  }

  // Runs a part of the script, which may fail.
  template <class Work>
  void attempt(kv::script_outcome if_failed, Work&& work) {
    try {
      work();
    } catch (failure& failed) {
      end_with(if_failed, std::move(failed.message), failed.offset.value_or(noted.offset));
    }
  }

  meter counted;  // first, because all claims refer to it
  claim memory{counted};
  std::uint64_t paid_steps = 0;  // those that run() has taken from its callers
  shared_bytes text;
  program compiled;
  timestamp clock{};

  std::size_t next = 0;
  doubts noted;
  std::vector<value> stack;
  std::vector<std::optional<value>> variables;
  std::optional<statements> keys;
  std::unique_ptr<task> running;  // its result is pushed

  statement_result last;
  std::optional<value_walk> exporting;  // through `last`, after the last instruction
  std::size_t result_bytes = 0;
  kv::script_response response;
  bool has_ended = false;
};

void machine::state::load(const kv::script_step& step) {
  text = step.text;
  compiled = compile(step, noted);
  counted.count_steps(text.size() / compiled_bytes_per_step);
  // No instruction pushes more than one value, and a loop leaves the stack as it was.
  const auto stack_size_max = compiled.instructions.size();
  memory.grow(sizeof(*this) + text.size() + memory_of(compiled) + stack_size_max * sizeof(value) +
              compiled.variables.size() * sizeof(variables[0]));
  stack.reserve(std::min<std::size_t>(stack_size_max, 16));
  variables.resize(compiled.variables.size());
  keys.emplace(counted, noted, compiled, clock);
}

void machine::state::advance() {
  if (exporting) {
    counted.count_steps(1);
    export_next();
  } else if (running) {
    counted.count_steps(1);
    if (auto done = running->advance()) {
      running.reset();
      stack.push_back(*std::move(done));
    }
  } else {
    const auto& now = compiled.instructions[next++];
    noted.offset = now.offset;
    counted.count_steps(1);
    execute(now);
  }
}

void machine::state::execute(const instruction& now) {
  const auto arithmetic = [&](std::string_view sign) {
    apply([&](const value& a, const value& b) { return calculate(counted, sign, a, b); });
  };
  const auto order = [&](std::string_view sign, auto holds) {
    apply([&](const value& a, const value& b) { return value::boolean(holds(order_of(counted, sign, a, b))); });
  };
  const auto sign_of = [](opcode skip) { return skip == opcode::skip_and ? "&&" : "||"; };
  switch (now.code) {
    case opcode::push:
      return stack.push_back(compiled.constants[now.operand]);
    case opcode::load:
      if (!variables[now.operand]) refuse_variable(compiled, now.operand);
      return stack.push_back(*variables[now.operand]);
    case opcode::pop:
      return stack.pop_back();
    case opcode::store:
      variables[now.operand] = pop();
      return;
    case opcode::keep_result:
      last = {pop()};
      return;
    case opcode::push_result:
      return stack.push_back(last.content);
    case opcode::make_array:
      return make_array(now.operand);
    case opcode::call_function:
      return call_function(now);

    case opcode::add:
      return arithmetic("+");
    case opcode::subtract:
      return arithmetic("-");
    case opcode::multiply:
      return arithmetic("*");
    case opcode::divide:
      return arithmetic("/");
    case opcode::remainder:
      return arithmetic("%");
    case opcode::negate:
      return stack.push_back(negated(counted, "-", pop()));
    case opcode::invert:
      return stack.push_back(value::boolean(!boolean_for("NOT", pop())));
    case opcode::equal:
    case opcode::unequal:
      return apply([&](const value& a, const value& b) {
        return value::boolean(are_equal(counted, noted, a, b) == (now.code == opcode::equal));
      });
    case opcode::less:
      return order("<", [](auto found) { return std::is_lt(found); });
    case opcode::less_or_equal:
      return order("<=", [](auto found) { return std::is_lteq(found); });
    case opcode::greater:
      return order(">", [](auto found) { return std::is_gt(found); });
    case opcode::greater_or_equal:
      return order(">=", [](auto found) { return std::is_gteq(found); });
    case opcode::range: {
      const auto right = pop();
      const auto first = integer_for(counted, "..", pop());
      running = start_range(counted, first, integer_for(counted, "..", right));
      return;
    }
    case opcode::index:
      return apply([&](const value& array, const value& index) { return element_of(counted, array, index); });
    case opcode::was_refused:
      return stack.push_back(value::boolean(keys->was_refused(static_cast<question>(now.operand))));

    case opcode::jump:
      next = now.operand;
      return;
    case opcode::jump_unless:
      if (!boolean_for("IF", pop())) next = now.operand;
      return;
    case opcode::skip_and:
    case opcode::skip_or:
      if (boolean_for(sign_of(now.code), stack.back()) != (now.code == opcode::skip_or)) return stack.pop_back();
      next = now.operand;
      [[fallthrough]];
    case opcode::check_boolean: {
      // The result is computed, even if the operand was read from a key.
      const auto skip = now.code == opcode::check_boolean ? compiled.instructions[now.operand].code : now.code;
      return stack.push_back(value::boolean(boolean_for(sign_of(skip), pop())));
    }
    case opcode::jump_if_case:
      if (const auto candidate = pop(); !are_equal(counted, noted, stack.back(), candidate)) return;
      next = now.operand;
      return stack.pop_back();
    case opcode::begin_loop:
      if (!stack.back().is(script_type::array)) refuse("FOR", "an array or a range", stack.back());
      return stack.push_back(value::integer(0));
    case opcode::next_element:
      return next_element(now);

    case opcode::begin_get:
    case opcode::begin_exists:
    case opcode::begin_bucket:
    case opcode::begin_delete:
      return keys->begin(now.code, now.operand, {});
    case opcode::begin_set:
    case opcode::begin_extend:
    case opcode::begin_add:
    case opcode::begin_require:
      return keys->begin(now.code, now.operand, pop());
    case opcode::if_absent:
    case opcode::if_present:
    case opcode::keep_lifetime:
    case opcode::reverse:
      return keys->add_option(now.code, {});
    case opcode::if_value:
    case opcode::if_revision:
    case opcode::expire:
    case opcode::at_revision:
    case opcode::as_of:
    case opcode::after:
    case opcode::before:
    case opcode::limit:
      return keys->add_option(now.code, pop());
    case opcode::ask:
      last = {};  // the answer replaces it, and may need its memory
      return keys->ask();

    case opcode::finish:
      return begin_result(static_cast<kv::script_outcome>(now.operand));
    case opcode::throw_text: {
      number_buffer buffer;
      return end_with(kv::script_outcome::thrown, shortened(text_for(counted, "THROW", stack.back(), buffer)), noted.offset);
    }
  }
}

void machine::state::call_function(const instruction& now) {
  const auto& called = functions()[now.operand];
  auto result = called.run({counted, noted, called.name, std::span(stack).last(now.count), clock});
  stack.resize(stack.size() - now.count);
  if (auto* done = std::get_if<value>(&result)) return stack.push_back(std::move(*done));
  running = std::get<std::unique_ptr<task>>(std::move(result));
}

// The instructions that have pushed the elements have paid for moving them.
void machine::state::make_array(std::size_t count) {
  array_builder built(counted, count);
  for (auto& element : std::span(stack).last(count)) built.append(std::move(element));
  stack.resize(stack.size() - count);
  stack.push_back(built.finish());
}

void machine::state::next_element(const instruction& now) {
  const auto elements = stack[stack.size() - 2].as_array();
  const auto index = stack.back().as_integer();
  if (static_cast<std::size_t>(index) == elements.size()) {
    stack.resize(stack.size() - 2);
    next = now.operand;
    return;
  }
  stack.back() = value::integer(index + 1);
  stack.push_back(elements[index]);
}

void machine::state::begin_result(kv::script_outcome outcome) {
  release_values();
  response.outcome = outcome;
  response.status = last.status;
  memory.reserve(response.result, last.content.weight());
  exporting.emplace(last.content);
}

void machine::state::export_next() {
  if (const auto* given = exporting->next()) {
    const auto bytes = (given->is(script_type::string) ? given->as_string().size() : 0) +
                       (given->source() != nullptr ? given->source()->item.key.size() : 0);
    result_bytes += kv::bytes_of(kv::script_value{}) + bytes;
    if (result_bytes > kv::script_result_bytes_max)
      fail("the result has more than " + std::to_string(kv::script_result_bytes_max) +
           " bytes; end the script with a RETURN of less");
    memory.grow(bytes);
    response.result.push_back(exported(counted, *given));
  }
  if (!exporting->has_ended()) return;
  exporting.reset();
  last = {};
  has_ended = true;
}

void machine::state::end_with(kv::script_outcome outcome, std::string message, std::uint32_t place) {
  const auto before = text.view().substr(0, place);
  response = {.outcome = outcome,
              .message = std::move(message),
              .line = static_cast<std::uint32_t>(1 + std::ranges::count(before, '\n')),
              .column = static_cast<std::uint32_t>(before.size() - (before.rfind('\n') + 1) + 1)};
  release_values();
  exporting.reset();
  last = {};
  has_ended = true;
}

void machine::state::release_values() {
  stack.clear();
  variables.clear();
  keys.reset();
  running.reset();
}

machine::machine(const kv::script_step& step) : state_(std::make_unique<state>()) {
  state_->attempt(kv::script_outcome::invalid, [&] { state_->load(step); });
}

machine::machine(machine&&) noexcept = default;
machine& machine::operator=(machine&&) noexcept = default;
machine::~machine() = default;

void machine::set_clock(timestamp now) { state_->clock = now; }

const request* machine::run(std::uint64_t& steps) {
  auto& s = *state_;
  const auto asked = [&] { return s.keys ? s.keys->asked() : nullptr; };
  // Work that exceeds a slice, or is done outside of run(), is paid for from the following slices.
  const auto unpaid = [&] { return s.counted.steps() - s.paid_steps; };
  s.attempt(kv::script_outcome::failed, [&] {
    while (!s.has_ended && unpaid() < steps && asked() == nullptr) s.advance();
  });
  const auto paid = std::min(steps, unpaid());
  s.paid_steps += paid;
  steps -= paid;
  return asked();
}

void machine::take(answer answered) {
  auto& s = *state_;
  KAHUNA_CHECK(s.keys.has_value());
  s.attempt(kv::script_outcome::failed, [&] {
    if (auto result = s.keys->take(std::move(answered))) s.last = *std::move(result);
  });
}

bool machine::has_ended() const { return state_->has_ended; }

kv::script_response machine::take_response() {
  KAHUNA_CHECK(state_->has_ended);
  return std::move(state_->response);
}

std::size_t machine::kept_bytes() const { return state_->counted.bytes(); }

}  // namespace kahuna::script
