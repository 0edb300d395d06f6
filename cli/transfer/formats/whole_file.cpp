#include "cli/transfer/formats/whole_file.hpp"

#include <algorithm>
#include <utility>

#include "cli/text_input.hpp"
#include "cli/transfer/formats/consul_keys.hpp"
#include "cli/transfer/formats/csv_keys.hpp"
#include "cli/transfer/formats/env_keys.hpp"
#include "cli/transfer/formats/etcd_keys.hpp"
#include "cli/transfer/formats/format_guess.hpp"
#include "cli/transfer/formats/json_keys.hpp"
#include "core/base/text/utf8.hpp"

namespace kahuna::cli::formats {

namespace {

void require_text(std::string_view text) {
  for (std::uint64_t number = 1; !text.empty(); ++number) {
    const auto line = text.substr(0, text.find('\n'));
    if (auto wrong = why_no_text(line, number == 1); !wrong.message.empty())
      throw file_mistake{number, std::move(wrong.message), wrong.column};
    if (line.starts_with(utf8_mark))
      throw file_mistake{
          number, "a byte-order mark stands within the text, as if files were joined; remove it, or import each file alone"};
    text.remove_prefix(std::min(line.size() + 1, text.size()));
  }
}

bool has_only_cr_lf(std::string_view text) {
  for (auto at = text.find('\n'); at != std::string_view::npos; at = text.find('\n', at + 1))
    if (at == 0 || text[at - 1] != '\r') return false;
  return true;
}

void replace_cr_lf(std::string& text) {
  std::size_t kept = 0;
  for (std::size_t i = 0; i < text.size(); ++i)
    if (text[i] != '\r' || i + 1 == text.size() || text[i + 1] != '\n') text[kept++] = text[i];
  text.resize(kept);
}

// A spreadsheet ends rows with CR LF and writes LF within a field. If all line ends are alike, they are those of the system
// that saved the file. Otherwise a CR LF within a field belongs to the data.
void read_any_csv(std::string& text, const reading_options& options, found_keys& found) {
  const auto size = text.size();
  if (has_only_cr_lf(text)) replace_cr_lf(text);
  read_csv(text, options, found);
  if (text.size() == size) return;
  for (const auto& entry : found.keys)
    if (entry.value.contains('\n'))
      return found.remark("line ends", "the value of " + cited(entry.key) +
                                           " has several lines; they end with CR LF in the file, and are stored with LF");
}

void require_suited(const reading_options& options, file_format format) {
  if (auto wrong = why_unsuited(options, format)) throw file_mistake{0, std::move(*wrong)};
}

file_format read_any_json(std::string_view text, const reading_options& options, found_keys& found) {
  const auto roots = read_json_trees(text);
  const auto arrays = std::ranges::count(roots, json_kind::array, &json_node::kind);
  if (arrays > 1) throw file_mistake{0, "the file has several arrays; import each by itself"};
  if (arrays == 1 && roots.size() > 1)
    throw file_mistake{0, "the file has an array and objects outside it; import each by itself"};
  const auto format = options.format.value_or(is_etcd_output(roots)     ? file_format::etcd
                                              : is_consul_export(roots) ? file_format::consul
                                                                        : file_format::json);
  require_suited(options, format);
  if (format == file_format::etcd)
    read_etcd(roots, options, found);
  else if (format == file_format::consul)
    read_consul(roots, options, found);
  else
    read_json(roots, options, found);
  return format;
}

}  // namespace

std::expected<whole_file, file_mistake> read_whole_file(std::string text, std::string_view path,
                                                        const reading_options& options) {
  try {
    require_text(text);
    if (has_cr_line_ends(text) || (text.ends_with('\r') && !text.contains('\n')))
      throw file_mistake{0, std::string("the file") + ends_lines_with_cr};
    auto format = options.format ? *options.format : guess_format(text, path, options);
    found_keys found;
    if (format == file_format::env) {
      require_suited(options, format);
      replace_cr_lf(text);
      read_env(text, options, !options.format && !has_env_name(path), found);
    } else if (format == file_format::csv) {
      require_suited(options, format);
      read_any_csv(text, options, found);
    } else {
      format = read_any_json(text, options, found);
    }
    return whole_file{format, std::move(found.keys), std::move(found.remarks), std::move(found.first_doubt)};
  } catch (const file_mistake& wrong) {
    return std::unexpected(wrong);
  }
}

}  // namespace kahuna::cli::formats
