#include "core/api/script_names.hpp"

#include <limits>
#include <utility>

#include "core/api/script_lexer.hpp"
#include "core/api/script_symbols.hpp"
#include "core/api/transaction_operation.hpp"

namespace kahuna::kv {

namespace {

// Relies on two facts of the grammar: a key follows the words of its statement directly, and the only such word within an
// expression is that of NOT SET.
class script_name_finder {
  using kind = script_token_kind;

 public:
  explicit script_name_finder(const script_step& step)
      : lexer_(step.text.view()), symbols_(step, lexer_), token_(lexer_.next()) {}

  script_names find() && {
    accept(kind::strict);
    if (accept(kind::begin)) {
      read_options();
    } else if (!accept(kind::let) || (accept(kind::name) && accept(kind::assign))) {
      if (token_.kind == kind::scan) read_lone_scan();
    }
    while (read_next()) {
    }
    found_.names = std::move(symbols_.names());
    return std::move(found_);
  }

 private:
  script_token take() { return std::exchange(token_, lexer_.next()); }

  bool accept(kind wanted) {
    if (token_.kind != wanted) return false;
    take();
    return true;
  }

  void read_options() {
    if (!accept(kind::open_parenthesis)) return;
    std::string unused;
    do {
      const auto option = token_;
      if (!accept(kind::name) || !accept(kind::assign)) return;
      const auto name = lexer_.content_of(option, unused);
      const auto given = take();
      if (name == "snapshot") is_snapshot_ = true;
      if (name != "timeout") continue;
      if (const auto ms = symbols_.number_of(given, transaction_timeout_ms_max))
        found_.timeout_ms = static_cast<std::uint32_t>(*ms);
    } while (accept(kind::comma));
  }

  void read_lone_scan() {
    const auto space = take().space;
    if (!accept(kind::by) || !accept(kind::prefix) || !read_name(script_name_kind::prefix, space)) return;
    timestamp as_of{};
    if (accept(kind::as)) {
      const auto number =
          accept(kind::of) ? symbols_.number_of(take(), std::numeric_limits<std::int64_t>::max()) : std::nullopt;
      if (!number || space == durability::ephemeral) return;
      as_of = moment_of(*number);
    }
    last().is_read = true;
    last().is_current = as_of == timestamp{};
    if (token_.kind == kind::end_of_text && symbols_.repeated_parameter() == nullptr) found_.lone_scan = as_of;
  }

  // Returns false at the end, and where the script can't compile.
  bool read_next() {
    const auto word = take();
    switch (word.kind) {
      case kind::get:
      case kind::exists: {
        const bool is_bucket = accept(kind::by) && accept(kind::bucket);
        if (!read_name(is_bucket ? script_name_kind::bucket : script_name_kind::key, word.space)) return false;
        last().is_read = true;
        last().needs_value = last().needs_value || word.kind == kind::get;
        if (!is_snapshot_ && token_.kind != kind::at && token_.kind != kind::as) last().is_current = true;
        return true;
      }
      case kind::set:
      case kind::delete_word:
      case kind::extend:
      case kind::add:
        if (!read_name(script_name_kind::key, word.space)) return false;
        last().is_written = last().is_current = true;
        last().is_read = last().is_read || word.kind == kind::add;
        last().needs_value = last().needs_value || word.kind == kind::add || word.kind == kind::extend;
        return true;
      case kind::require:
        if (!read_name(script_name_kind::lock, word.space)) return false;
        last().is_read = last().is_current = true;
        return true;
      case kind::cmp:
        if (last_) last().is_read = last().needs_value = true;
        return true;
      case kind::not_word:
        accept(kind::set);
        return true;
      default:
        return word.kind != kind::end_of_text && word.kind != kind::wrong;
    }
  }

  bool read_name(script_name_kind name_kind, durability space) {
    if (token_.kind != kind::name && token_.kind != kind::string && token_.kind != kind::parameter) return false;
    const auto index = symbols_.add(name_kind, space, take());
    if (index) last_ = *index;
    return index.has_value();
  }

  script_name& last() { return symbols_.names()[*last_]; }

  script_lexer lexer_;
  script_symbols symbols_;
  script_token token_;
  script_names found_;
  std::optional<std::size_t> last_;  // what the last statement has named
  bool is_snapshot_ = false;
};

}  // namespace

script_names names_in(const script_step& step) {
  return validate_size(step) ? script_names{} : script_name_finder(step).find();
}

}  // namespace kahuna::kv
