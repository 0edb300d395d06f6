// Random scripts, as syntax trees for the model and as text for the product. Most of them are well typed; some fail or throw.
#pragma once

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "core/api/script_names.hpp"
#include "core/base/prng.hpp"

namespace kahuna::testing {

struct script_expression {
  enum class form : std::uint8_t { constant, parameter, variable, question, unary, binary, index, array, call };
  using scalar = std::variant<std::monostate, bool, std::int64_t, double, std::string>;

  form kind = form::constant;
  std::string word{};  // the operator, the name, or what follows NOT
  std::vector<script_expression> operands{};
  scalar constant{};  // of a constant or a parameter
};

struct script_statement {
  // GET, EXISTS, BUCKET, SET, DELETE, EXTEND, LET, IF, FOR, SWITCH, RETURN, THROW, COMMIT or ROLLBACK. Among `parts` also the
  // options of a read or a write, and THEN, DO, CASE and ELSE.
  std::string word{};
  std::string variable{};
  kv::durability space = kv::durability::persistent;
  std::string key{};
  std::vector<script_expression> operands{};
  std::vector<script_statement> parts{};
  std::uint32_t line = 0;

  bool is_of_history() const { return !parts.empty() && (parts.front().word == "AT" || parts.front().word == "AS OF"); }
};

struct random_script_options {
  std::vector<std::string> keys{"a", "b", "q/1", "q/2", "q/3", "r/1"};
  std::vector<std::string> buckets{"q", "r"};  // may be empty
  bool has_ephemeral_keys = true;
  // Reads AT a revision and AS OF a moment that the model expects to find nothing.
  bool has_history = false;
};

struct random_script {
  std::vector<script_statement> statements;
  bool commits_at_end = true;
  kv::script_step step;
  std::vector<kv::script_name> names;  // what names_in() has to find
};

// Expiries are an hour or more. The clock is not read.
random_script draw_script(prng& dice, const random_script_options& options = {});

}  // namespace kahuna::testing
