#include <unistd.h>

#include <iostream>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>

#include "cli/transfer/backup_commands.hpp"
#include "cli/transfer/key_file.hpp"
#include "cli/transfer/transfer_keys.hpp"
#include "core/api/validation.hpp"
#include "messages/json/bytes.hpp"

namespace kahuna::cli {

namespace {

// Prints the keys that an import would set, as JSON lines that can be imported in turn.
class import_preview {
 public:
  import_preview(const import_command& order, const key_file& file)
      : order_(order), lines_(file, [] { return !std::cout.fail(); }, order) {}

  transfer_report run() {
    while (auto next = lines_.next()) {
      const auto wrong = *next ? take(std::move(**next)) : std::move(next->error());
      if (wrong) return {lines_.describe(*wrong) + "\nnothing was changed", false};
    }
    if (!(std::cout << std::flush)) return {"the preview cannot be written to standard output\nnothing was changed", false};
    for (const auto& remark : lines_.take_remarks()) tell(remark);
    auto summary = number_of(count_, "key") + " would be imported (format " + std::string(word_for(lines_.format())) + ")";
    if (left_out_ != 0) summary += ", and " + number_of(left_out_, "key") + " left out";
    if (const auto& why = lines_.why_incomplete()) return {summary + ", but " + *why + "\nnothing was changed", false};
    return {summary + "; nothing was changed", true};
  }

 private:
  void tell(const std::string& text) {
    std::cout << std::flush;
    std::cerr << "kahuna-cli: " << text << std::endl;
  }

  void tell_once(const std::string& text) {
    constexpr std::size_t remarks_max = 10;
    if (told_.size() < remarks_max && told_.insert(text).second) tell(lines_.place(lines_.number()) + ": " + text);
  }

  std::optional<line_mistake> take(key_line found) {
    if (!found.key.starts_with(order_.prefix) || found.is_of_session) {
      ++left_out_;
      return std::nullopt;
    }
    found.key.insert(0, order_.under);
    if (const auto wrong = kv::validate_name(found.key, "key")) return line_mistake{0, wrong->message};
    if (found.expires_at_ms != 0 && order_.space == kv::durability::etcd)
      return line_mistake{0, std::string(no_expiry_in_etcd)};
    for (const auto& name : found.unknown) tell_once(unknown_field_remark(name));
    if (found.is_null) tell_once(std::string(null_remark));
    if (found.value.size() > kv::limits{}.value_bytes_max)
      tell_once("the value has more than 1 MiB, which needs nodes with a larger --max-value-size");
    json::value line;
    json::put_bytes(line, "key", found.key);
    json::put_bytes(line, "value", found.value);
    if (found.expires_at_ms != 0) line["expires"] = found.expires_at_ms;
    std::cout << json::to_line(line) << '\n';
    ++count_;
    return std::nullopt;
  }

  const import_command& order_;
  key_line_reader lines_;
  std::set<std::string> told_;
  std::uint64_t count_ = 0;
  std::uint64_t left_out_ = 0;
};

}  // namespace

transfer_report preview_import(const import_command& order) {
  const key_file file(order.path);
  if (file.error_number() != 0) return {why_unreadable(order.path, file.error_number()), false};
  if (::isatty(file.descriptor()) == 1)
    std::cerr << "kahuna-cli: reading keys from the terminal; Ctrl-D ends the input" << std::endl;
  return import_preview(order, file).run();
}

}  // namespace kahuna::cli
