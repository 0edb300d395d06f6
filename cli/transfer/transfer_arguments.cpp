#include "cli/transfer/transfer_arguments.hpp"

#include <cctype>
#include <cstddef>
#include <optional>
#include <string_view>
#include <utility>

#include "cli/transfer/foreign_formats.hpp"
#include "client/shell/language/command_arguments.hpp"
#include "client/shell/output/output.hpp"
#include "core/base/text/units.hpp"

namespace kahuna::cli {

namespace {

// Returns a number from 1.
std::optional<std::uint64_t> read_line_number(std::string_view digits) {
  const auto number = parse_whole<std::uint64_t>(digits);
  return number != 0u ? number : std::nullopt;
}

// Takes the arguments of `keys`, `format FORMAT`, and last `from LINE`.
std::expected<std::variant<export_command, import_command>, std::string> read_export(std::vector<std::string> words) {
  export_command order;
  // A prefix may be named `format`, and so may the key of `after`.
  for (std::size_t at = 1; at + 1 < words.size(); ++at) {
    const bool is_known = words[at + 1] == "env" || words[at + 1] == "jsonl";
    if (words[at] != "format" || words[at - 1] == "after" || (at == 1 && !format_named(words[at + 1]))) continue;
    if (!is_known) return std::unexpected("export writes only jsonl and env; give one of them after format");
    order.is_env = words[at + 1] == "env";
    order.is_anyway = order.is_env && at + 2 < words.size() && words[at + 2] == "anyway";
    const auto first = words.begin() + static_cast<std::ptrdiff_t>(at);
    words.erase(first, first + (order.is_anyway ? 3 : 2));
    break;
  }
  const auto count = words.size();
  const auto from_line = count > 2 && words[count - 2] == "from" ? read_line_number(words.back()) : std::nullopt;
  if (from_line) words.resize(count - 2);
  words.front() = "keys";
  const auto parsed = parse_input(line_of(words));
  if (const auto* wrong = std::get_if<kv::syntax_error>(&parsed)) return std::unexpected(wrong->message);
  order.what = std::get<kv::list_command>(std::get<kv::statement>(std::get<request>(parsed)).what);
  order.from_line = from_line.value_or(1);
  if (!order.what.before.empty() || order.what.is_reversed)
    return std::unexpected("an export runs in the order of keys to their end; leave out before and reverse");
  if (from_line && order.is_env) return std::unexpected("a .env file is written in one piece; leave out from");
  if (from_line && order.what.after.empty())
    return std::unexpected("from LINE needs after KEY: a stopped export prints the command that continues it");
  return order;
}

class import_reader {
 public:
  explicit import_reader(const std::vector<std::string>& words) : words_(words) {}

  std::expected<std::variant<export_command, import_command>, std::string> run() {
    // Any other word may be a file name.
    if (at_ < words_.size() && words_[at_] != "from" && words_[at_] != "nx") order_.path = words_[at_++];
    if (order_.path == "-") order_.path.clear();
    if (order_.path.starts_with("redis://") || order_.path.starts_with("rediss://"))
      return std::unexpected("that is a URL, not a file; to copy a running Redis, write: import from redis://HOST");
    while (at_ < words_.size())
      if (auto wrong = read_option(words_[at_++])) return std::unexpected(std::move(*wrong));
    if (auto wrong = check_reading()) return std::unexpected(std::move(*wrong));
    if (order_.is_exact && (order_.is_only_absent || order_.from_line != 1))
      return std::unexpected(std::string("exact compares all keys, so it cannot be combined with ") +
                             (order_.is_only_absent ? "nx" : "from"));
    if (order_.is_confirmed && !order_.is_exact)
      return std::unexpected(
          order_.path == "exact"
              ? std::string("name the file before exact: import FILE exact yes, or import - exact yes for standard input")
              : std::string("yes is only for exact"));
    return std::move(order_);
  }

 private:
  std::optional<std::string> check_reading() const {
    const auto& reading = order_.reading;
    if (reading.has_key_per_field && !reading.value_column.empty())
      return "fields stores every column, so it cannot be combined with value; give one of them";
    const bool is_export = reading.suits_json_lines() && reading.format.value_or(file_format::jsonl) == file_format::jsonl;
    if (order_.is_exact && !is_export) return std::string(exact_needs_export);
    if (order_.is_exact && !order_.under.empty())
      return "exact compares the keys under their exported names, so it cannot be combined with under";
    return reading.format ? why_unsuited(reading, *reading.format) : std::nullopt;
  }

  // Returns an empty word at the end.
  std::string_view here() const { return at_ < words_.size() ? std::string_view(words_[at_]) : std::string_view(); }

  std::optional<std::string> read_under() {
    if (here().empty()) return "expected a prefix after under, such as app/";
    if (std::isalnum(static_cast<unsigned char>(here().back())) != 0)
      return "the prefix after under would run into the names of the keys; end it with a separator, as in: under " +
             shell_quoted(escape_text(here()) + "/");
    order_.under = words_[at_++];
    return std::nullopt;
  }

  // Reads an option that says how the file is read.
  std::optional<std::string> read_file_option(const std::string& word) {
    auto& reading = order_.reading;
    if (word == "fields") {
      reading.has_key_per_field = true;
    } else if (word == "literal") {
      reading.is_literal = true;
    } else if (word == "format") {
      reading.format = format_named(here());
      if (!reading.format) return expected(std::string(format_names) + " after format");
      ++at_;
    } else if (word == "separator") {
      reading.separator = separator_named(here()).value_or('\0');
      if (reading.separator == '\0') return expected("comma, semicolon or tab after separator");
      ++at_;
    } else if (word == "key" || word == "value") {
      if (here().empty()) return "expected the name of a column after " + word;
      (word == "key" ? reading.key_column : reading.value_column) = words_[at_++];
    } else {
      --at_;
      if (at_ == 2 && is_import_option(words_[1]))
        return "name the file before " + words_[1] + ", or write - for standard input";
      return expected("an option such as preview, under PREFIX, prefix PREFIX, format FORMAT or nx") +
             (word.starts_with("--") ? "; a command's own options have no dashes" : "") + "; kahuna-cli help import lists them";
    }
    return std::nullopt;
  }

  std::optional<std::string> read_option(const std::string& word) {
    if (word == "under") return read_under();
    if (word == "preview") {
      order_.is_preview = true;
    } else if (word == "anyway") {
      order_.is_anyway = true;
    } else if (word == "nx") {
      order_.is_only_absent = true;
    } else if (word == "exact") {
      order_.is_exact = true;
    } else if (word == "yes") {
      order_.is_confirmed = true;
    } else if (word == "from") {
      const auto number = at_ < words_.size() ? read_line_number(words_[at_]) : std::nullopt;
      if (here().contains(':'))
        return std::string("to copy a running etcd, write: etcd import from URL; for Redis, write: import from redis://HOST");
      if (!number) return expected("the number of a line after from");
      order_.from_line = *number;
      ++at_;
    } else if (word == "prefix") {
      // Probably an undefined variable in a script.
      if (at_ == words_.size() || words_[at_].empty())
        return std::string("an empty prefix means every key; if you want all keys, leave prefix out");
      order_.prefix = words_[at_++];
    } else if (word == "without") {
      if (at_ == words_.size()) return expected("the name of a field after without");
      order_.reading.left_out.insert(words_[at_++]);
    } else {
      return read_file_option(word);
    }
    return std::nullopt;
  }

  std::string expected(const std::string& what) const {
    return "expected " + what + (at_ < words_.size() ? ", found " + escape_text(words_[at_]) : "");
  }

  const std::vector<std::string>& words_;
  std::size_t at_ = 1;
  import_command order_;
};

}  // namespace

bool is_import_option(std::string_view word) {
  for (const std::string_view option :
       {"preview", "under", "prefix", "format", "key", "value", "fields", "separator", "literal", "without"})
    if (word == option) return true;
  return false;
}

bool is_transfer(const std::vector<std::string>& words) {
  const std::size_t at = words.size() > 1 && words.front() == "etcd" ? 1 : 0;
  return words[at] == "export" || words[at] == "import";
}

std::expected<std::variant<export_command, import_command>, std::string> read_transfer(std::vector<std::string> words) {
  const bool is_in_etcd = words.front() == "etcd";
  if (is_in_etcd) words.erase(words.begin());
  auto order = words.front() == "export" ? read_export(words) : import_reader(words).run();
  if (!order || !is_in_etcd) return order;
  if (auto* out = std::get_if<export_command>(&*order)) out->what.space = kv::durability::etcd;
  if (auto* in = std::get_if<import_command>(&*order)) in->space = kv::durability::etcd;
  return order;
}

}  // namespace kahuna::cli
