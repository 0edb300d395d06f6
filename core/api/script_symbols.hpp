// Resolves the parameters, keys and buckets that the tokens of one script name. Pure.
//
// names_in() and the compiler both use it, so that they can't disagree on what a token names.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/api/script_lexer.hpp"
#include "core/api/script_names.hpp"
#include "core/base/errc.hpp"

namespace kahuna::kv {

// Checks the size of the text and the number of parameters. The lexer and script_symbols require that it finds nothing.
std::optional<error> validate_size(const script_step& step);

class script_symbols {
 public:
  // Both must outlive it.
  script_symbols(const script_step& step, const script_lexer& lexer);

  // A parameter whose name occurs twice, or nullptr.
  const script_parameter* repeated_parameter() const;
  bool has_parameter(std::string_view name) const { return find_parameter(name).has_value(); }
  // The index in the step's parameters.
  result<std::size_t> parameter_of(script_token token) const;
  // What a token stands for: a parameter's value, or else its content. The view is valid until the next call.
  result<std::string_view> text_of(script_token token);
  // The number from 1 to `max` that an integer, a string or a parameter stands for.
  std::optional<std::uint64_t> number_of(script_token token, std::uint64_t max);

  // Returns the index in names() of what a name, a string or a parameter names, and adds it if it is new.
  result<std::size_t> add(script_name_kind kind, durability space, script_token token);
  std::vector<script_name>& names() { return names_; }

 private:
  std::optional<std::size_t> find_parameter(std::string_view name) const;
  result<std::size_t> add(script_name_kind kind, durability space, std::string_view name);
  std::span<const std::uint8_t> sorted_parameters() const { return {parameter_order_.data(), step_.parameters.size()}; }

  const script_step& step_;
  const script_lexer& lexer_;
  std::string unescaped_;
  std::vector<script_name> names_;
  // Indexes in the order of their names. With a linear search, the longest scripts would take seconds.
  std::array<std::uint8_t, script_parameters_max> parameter_order_;
  std::array<std::uint8_t, script_names_max> name_order_;
  // For each parameter, kind and space: 1 + the index in names_, or 0. A few bytes of text may name a long key again and again.
  std::array<std::array<std::uint16_t, 8>, script_parameters_max> named_by_parameter_;
};

}  // namespace kahuna::kv
