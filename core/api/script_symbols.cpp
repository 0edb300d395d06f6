#include "core/api/script_symbols.hpp"

#include <algorithm>
#include <charconv>
#include <numeric>
#include <tuple>

#include "core/api/validation.hpp"

namespace kahuna::kv {

static_assert(script_parameters_max <= 256 && script_names_max <= 256, "an index has one byte");

std::optional<error> validate_size(const script_step& step) {
  const auto refusal = [](std::size_t count, std::string_view what, std::size_t max) {
    return error{errc::invalid_argument, "the script has " + std::to_string(count) + std::string(what) + "; at most " +
                                             std::to_string(max) + " are allowed"};
  };
  if (step.text.size() > script_text_bytes_max) return refusal(step.text.size(), " bytes", script_text_bytes_max);
  if (step.parameters.size() > script_parameters_max)
    return refusal(step.parameters.size(), " parameters", script_parameters_max);
  return std::nullopt;
}

script_symbols::script_symbols(const script_step& step, const script_lexer& lexer) : step_(step), lexer_(lexer) {
  const auto count = step.parameters.size();
  std::iota(parameter_order_.begin(), parameter_order_.begin() + count, std::uint8_t{0});
  std::sort(parameter_order_.begin(), parameter_order_.begin() + count,
            [&](std::uint8_t a, std::uint8_t b) { return step.parameters[a].name < step.parameters[b].name; });
  std::fill_n(named_by_parameter_.begin(), count, std::array<std::uint16_t, 8>{});
}

const script_parameter* script_symbols::repeated_parameter() const {
  const auto sorted = sorted_parameters();
  const auto found = std::adjacent_find(sorted.begin(), sorted.end(), [&](std::uint8_t a, std::uint8_t b) {
    return step_.parameters[a].name == step_.parameters[b].name;
  });
  return found == sorted.end() ? nullptr : &step_.parameters[*found];
}

std::optional<std::size_t> script_symbols::find_parameter(std::string_view name) const {
  const auto sorted = sorted_parameters();
  const auto found = std::partition_point(sorted.begin(), sorted.end(),
                                          [&](std::uint8_t index) { return step_.parameters[index].name < name; });
  if (found == sorted.end() || step_.parameters[*found].name != name) return std::nullopt;
  return *found;
}

result<std::size_t> script_symbols::parameter_of(script_token token) const {
  const auto name = lexer_.spelling_of(token).substr(1);
  if (const auto found = find_parameter(name)) return *found;
  const auto sorted = sorted_parameters();
  auto message = "there is no parameter @" + std::string(name.substr(0, 64));
  constexpr std::size_t shown_max = 8;
  for (std::size_t i = 0; i < std::min(sorted.size(), shown_max); ++i) {
    message += i == 0 ? ", only @" : ", @";
    for (const char c : std::string_view(step_.parameters[sorted[i]].name).substr(0, 32))
      message += c >= ' ' && c < 0x7F ? c : '?';
  }
  if (sorted.size() > shown_max) message += " and " + std::to_string(sorted.size() - shown_max) + " more";
  message += "; pass it with the script";
  if (!sorted.empty()) message += ", under a name of letters, digits and _ in the same case";
  return error{errc::invalid_argument, std::move(message)};
}

result<std::string_view> script_symbols::text_of(script_token token) {
  if (token.kind != script_token_kind::parameter) return lexer_.content_of(token, unescaped_);
  const auto index = parameter_of(token);
  if (!index) return index.error();
  return step_.parameters[*index].value.view();
}

std::optional<std::uint64_t> script_symbols::number_of(script_token token, std::uint64_t max) {
  std::uint64_t number = 0;
  if (token.kind == script_token_kind::integer) {
    number = lexer_.magnitude_of(token).value_or(0);
  } else if (token.kind == script_token_kind::string || token.kind == script_token_kind::parameter) {
    const auto text = text_of(token);
    if (!text || text->size() > 20) return std::nullopt;
    const auto* end = text->data() + text->size();
    if (std::from_chars(text->data(), end, number).ptr != end) return std::nullopt;
  }
  return number >= 1 && number <= max ? std::optional(number) : std::nullopt;
}

result<std::size_t> script_symbols::add(script_name_kind kind, durability space, script_token token) {
  if (token.kind != script_token_kind::parameter) return add(kind, space, lexer_.content_of(token, unescaped_));
  const auto parameter = parameter_of(token);
  if (!parameter) return parameter.error();
  auto& known = named_by_parameter_[*parameter][2 * static_cast<std::size_t>(kind) + (space == durability::ephemeral ? 1 : 0)];
  if (known != 0) return std::size_t{known} - 1;
  auto index = add(kind, space, step_.parameters[*parameter].value.view());
  if (index) known = static_cast<std::uint16_t>(*index + 1);
  return index;
}

result<std::size_t> script_symbols::add(script_name_kind kind, durability space, std::string_view name) {
  if (kind == script_name_kind::bucket && name.ends_with('/')) name.remove_suffix(1);
  const auto identity_of = [&](std::uint8_t index) {
    return std::tuple(names_[index].kind, names_[index].space, std::string_view(names_[index].name));
  };
  const std::tuple wanted(kind, space, name);
  const auto end = name_order_.begin() + names_.size();
  const auto place =
      std::partition_point(name_order_.begin(), end, [&](std::uint8_t index) { return identity_of(index) < wanted; });
  if (place != end && identity_of(*place) == wanted) return std::size_t{*place};

  // Every key starts with an empty prefix.
  if (kind != script_name_kind::prefix || !name.empty()) {
    constexpr std::string_view words[] = {"key", "bucket", "prefix", "lock"};
    if (auto wrong = validate_name(name, words[static_cast<std::size_t>(kind)])) return *std::move(wrong);
  }
  if (names_.size() == script_names_max)
    return error{errc::invalid_argument, "the script names more than " + std::to_string(script_names_max) +
                                             " keys and buckets; divide it into several"};
  std::copy_backward(place, end, end + 1);
  *place = static_cast<std::uint8_t>(names_.size());
  names_.push_back({.kind = kind, .space = space, .name = std::string(name)});
  return names_.size() - 1;
}

}  // namespace kahuna::kv
