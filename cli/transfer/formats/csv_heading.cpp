#include "cli/transfer/formats/csv_heading.hpp"

#include <algorithm>
#include <initializer_list>
#include <utility>

#include "cli/shell_names.hpp"
#include "cli/transfer/formats/found_keys.hpp"
#include "client/shell/language/command_lexer.hpp"
#include "core/base/text/ascii.hpp"

namespace kahuna::cli::formats {

namespace {

using column_names = std::vector<std::string>;

std::string separators_to_try(const reading_options& options) {
  return options.separator != '\0' ? std::string(1, options.separator) : ",;\t";
}

// A wrong separator may break the quotes, so a mistake only ends the rows.
std::vector<csv_row> first_rows(std::string_view text, char separator, std::optional<file_mistake>& wrong) {
  constexpr std::size_t rows_max = 20;
  std::vector<csv_row> rows;
  try {
    csv_rows source(text, separator);
    for (auto row = source.next(); row; row = rows.size() < rows_max ? source.next() : std::nullopt)
      rows.push_back(std::move(*row));
  } catch (const file_mistake& mistake) {
    if (!wrong) wrong = mistake;
  }
  return rows;
}

// Prefers the same spelling, but accepts another case.
std::optional<std::size_t> column_named(const column_names& names, std::initializer_list<std::string_view> wanted) {
  for (const auto word : wanted)
    for (const bool is_exact : {true, false})
      for (std::size_t i = 0; i < names.size(); ++i)
        if (is_exact ? names[i] == word : to_lower(names[i]) == to_lower(word)) return i;
  return std::nullopt;
}

csv_heading columns_of_row(const csv_row& row, char separator, bool is_heading) {
  csv_heading heading{.separator = separator, .line = is_heading ? row.line : 0};
  for (const auto& field : row.fields) {
    const auto name = stripped(field.text);
    heading.names.push_back(is_heading && !name.empty() ? std::string(name) : std::to_string(heading.names.size() + 1));
    if (is_heading && !field.has_quotes && !name.empty() && name.size() != field.text.size()) heading.is_padded = true;
  }
  return heading;
}

// The first column that has a name, and is neither left out nor that of the values.
std::size_t first_free_column(const csv_row& row, const csv_heading& heading, const reading_options& options) {
  for (std::size_t i = 0; i < row.fields.size(); ++i)
    if (!stripped(row.fields[i].text).empty() && heading.value_column != i && !options.left_out.contains(heading.names[i]))
      return i;
  return 0;
}

std::optional<csv_heading> as_heading(const csv_row& row, char separator, const reading_options& options) {
  if (row.filled_count() < 2) return std::nullopt;
  auto heading = columns_of_row(row, separator, true);
  // A number must not match a column without a name in a row that is not the heading.
  column_names written;
  for (const auto& field : row.fields) written.emplace_back(stripped(field.text));
  const bool is_key_given = !options.key_column.empty();
  const bool is_value_given = !options.value_column.empty();
  const auto key = is_key_given ? column_named(written, {options.key_column})
                                : column_named(written, {"key", "name", "id", "setting", "variable", "parameter", "property",
                                                         "option", "path", "user", "username"});
  heading.value_column =
      is_value_given ? column_named(heading.names, {options.value_column}) : column_named(written, {"value", "val"});
  if ((is_key_given && !key) || (is_value_given && !heading.value_column)) return std::nullopt;
  const bool is_value_named =
      is_value_given ? column_named(written, {options.value_column}).has_value() : heading.value_column.has_value();
  const bool has_usual_name =
      column_named(written, {"values", "address", "data", "content", "text", "url", "email"}).has_value();
  // Without a usual name for the keys, `value` may be a value itself.
  if (!is_key_given && !(is_value_given && is_value_named) && !(key && (is_value_named || has_usual_name))) return std::nullopt;
  heading.key_column = key && (is_key_given || key != heading.value_column) ? *key : first_free_column(row, heading, options);
  return heading;
}

struct table_start {
  char separator = ',';
  csv_row row{};  // the first one with several fields
};

file_mistake ambiguous_separator(std::uint64_t line, std::string_view separators) {
  std::string choice;
  for (const char separator : separators)
    choice.append(choice.empty() ? "separator " : " or separator ").append(word_for_separator(separator));
  return {line, "the separator of the fields is ambiguous; add either " + choice};
}

// Names that fit do not prove the separator: `a;b,c` has the columns `a;b` and `c` as well as `a` and `b,c`.
void require_clear_separator(std::string_view text, const csv_heading& heading, const reading_options& options) {
  std::string fitting;
  for (const char separator : separators_to_try(options)) {
    std::optional<file_mistake> wrong;
    const auto rows = first_rows(text, separator, wrong);
    const auto first = std::find_if(rows.begin(), rows.end(), [&](const csv_row& row) { return row.line == heading.line; });
    const auto is_alike = [&](const csv_row& row) { return row.fields.size() == first->fields.size(); };
    if (separator == heading.separator ||
        (!wrong && first != rows.end() && first->filled_count() > 1 && std::all_of(first, rows.end(), is_alike)))
      fitting += separator;
  }
  if (fitting.size() > 1) throw ambiguous_separator(heading.line, fitting);
}

table_start guess_separator(std::string_view text, const reading_options& options) {
  std::optional<file_mistake> wrong;
  std::vector<table_start> even;  // their rows all have the same number of fields
  std::vector<table_start> uneven;
  for (const char separator : separators_to_try(options)) {
    const auto rows = first_rows(text, separator, wrong);
    const auto first = std::find_if(rows.begin(), rows.end(), [](const csv_row& row) { return row.filled_count() > 1; });
    if (first == rows.end()) continue;
    const auto is_alike = [&](const csv_row& row) { return row.fields.size() == first->fields.size(); };
    const bool is_even = std::all_of(first, rows.end(), is_alike) && (first == rows.begin() || first + 1 != rows.end());
    (is_even ? even : uneven).push_back({separator, *first});
  }
  if (even.size() > 1) {
    std::string fitting;
    for (const auto& start : even) fitting += start.separator;
    throw ambiguous_separator(even[0].row.line, fitting);
  }
  const auto& found = even.empty() ? uneven : even;
  if (!found.empty())
    return *std::min_element(found.begin(), found.end(), [](const auto& a, const auto& b) { return a.row.line < b.row.line; });
  throw wrong.value_or(file_mistake{0,
                                    "the file has no row with two fields; write a key and a value in each row, with a comma, a "
                                    "semicolon or a tab between them"});
}

csv_heading numbered_columns(const table_start& start, const reading_options& options) {
  auto heading = columns_of_row(start.row, start.separator, false);
  const auto column = [&](const std::string& name) {
    if (const auto found = column_named(heading.names, {name})) return *found;
    throw file_mistake{0, "there is no column " + cited(name) + "; without a heading, name a column by its number, from 1 to " +
                              std::to_string(heading.names.size())};
  };
  if (!options.value_column.empty()) heading.value_column = column(options.value_column);
  heading.key_column = options.key_column.empty() ? first_free_column(start.row, heading, options) : column(options.key_column);
  return heading;
}

}  // namespace

std::optional<csv_heading> find_heading(std::string_view text, const reading_options& options) {
  std::optional<csv_heading> best;
  std::optional<file_mistake> ignored;
  for (const char separator : separators_to_try(options))
    for (const auto& row : first_rows(text, separator, ignored))
      if (auto heading = as_heading(row, separator, options); heading && (!best || heading->line < best->line))
        best = std::move(heading);
  return best;
}

csv_heading require_heading(std::string_view text, const reading_options& options) {
  if (options.left_out.contains("heading")) return numbered_columns(guess_separator(text, options), options);
  if (auto heading = find_heading(text, options)) {
    require_clear_separator(text, *heading, options);
    return std::move(*heading);
  }
  const auto start = guess_separator(text, options);
  column_names names;
  for (const auto& field : start.row.fields)
    if (const auto name = stripped(field.text); !name.empty()) names.emplace_back(name);
  std::string cause = "it is not clear whether this row is a heading";
  for (const auto& name : {options.value_column, options.key_column})
    if (!name.empty() && !column_named(names, {name})) cause = "this row has no column " + cited(name);
  throw file_mistake{
      start.row.line,
      cause + "; if it is the heading, name its columns, as in: key " + as_argument(names[0]) + " value " +
          as_argument(names[1]) +
          "; if it is a title, name the columns of the heading below it; if the file has no heading, add: without heading"};
}

}  // namespace kahuna::cli::formats
