// The actions of grammar.y: they check what the grammar can't, and emit the instructions of one script. Errors throw `failure`.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/api/script_lexer.hpp"
#include "core/api/script_symbols.hpp"
#include "core/script/program.hpp"

namespace kahuna::script {

using token = kv::script_token;
using token_kind = kv::script_token_kind;

// What the parser's stack holds for a symbol: its first token, and a count or the index of an instruction.
struct symbol {
  token first;
  std::uint32_t number;
};

struct expected_token {
  token_kind kind;
  std::string_view name;
};

class compiler {
 public:
  // Ends a list of jumps, which are linked by their operands until they land.
  static constexpr std::uint32_t no_jump = ~std::uint32_t{0};

  compiler(const kv::script_step& step, doubts& noted);
  program finish() &&;

  token next_token();
  [[noreturn]] void refuse_token(std::span<const expected_token> expected) const;
  void enter(token opening);
  void leave() { --depth_; }

  // Returns the index of the instruction.
  std::uint32_t emit(opcode code, token place, std::uint32_t operand = 0);
  std::uint32_t emit_jump(opcode code, token place, std::uint32_t others = no_jump) { return emit(code, place, others); }
  std::uint32_t link(std::uint32_t jump, std::uint32_t others);
  // Makes the next instruction the target of a list of jumps.
  void land(std::uint32_t jumps);

  void emit_literal(token literal);
  void emit_negation(token minus);
  void emit_variable(opcode code, token name);
  void emit_call(token name, std::uint32_t arguments);
  void emit_question(token place, question asked) { emit(opcode::was_refused, place, static_cast<std::uint32_t>(asked)); }
  void emit_assignment(token name);
  // The variable gets the answer of the statement that has just ended.
  void note_read_into(token variable);
  void emit_end(token place, kv::script_outcome outcome) { emit(opcode::finish, place, static_cast<std::uint32_t>(outcome)); }
  void emit_return(token place);

  // Returns the index of the name that follows the statement's `word`.
  std::uint32_t resolve(kv::script_name_kind kind, token word, token name);
  void begin_statement(opcode code, token word, std::uint32_t name);
  void begin_statement(opcode code, token word, token name);
  void emit_option(opcode code, token option);
  // `first` begins the expression that has just ended.
  void check_expiry(token first);
  void check_unit(std::string_view what, token time);
  [[noreturn]] void refuse_scan(token word) const;

  void begin_transaction() { commits_at_end_ = false; }
  void read_option(token name, token given);

 private:
  void emit_constant(value constant, token place);
  std::string_view text_of(token given);
  std::uint64_t number_option(token name, token given, std::uint64_t max);
  std::string hint_for_key() const;
  std::string_view hint_for_habit(bool is_statement_due) const;
  void check_quoted_key(token name);
  void check_bare_keys();

  const kv::script_step& step_;
  doubts& doubts_;
  kv::script_lexer lexer_;
  kv::script_symbols symbols_;
  program program_;
  std::map<std::string_view, std::uint32_t> variables_;
  std::bitset<kv::script_parameters_max> kept_parameters_;
  std::vector<token> bare_keys_;                 // all names in the place of a key
  std::vector<std::string_view> read_into_own_;  // the variables that get the answer for the key of their own name
  std::vector<std::string_view> used_parameters_;
  token previous_{};
  token token_{};
  std::uint32_t last_name_ = 0;  // of the last statement on a key
  bool has_else_if_ = false;
  std::size_t depth_ = 0;
  std::optional<std::uint32_t> end_of_bare_key_;
  std::optional<token> least_integer_;   // 2^63, which is valid only if a minus sign is applied to it next
  std::uint64_t statement_options_ = 0;  // a bit for each opcode
  std::uint32_t transaction_options_ = 0;
  bool commits_at_end_ = true;
};

// Reads all tokens, and calls the actions. bison generates it from grammar.y.
void parse(compiler& out);

}  // namespace kahuna::script
