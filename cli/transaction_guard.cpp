#include "cli/transaction_guard.hpp"

#include <string>
#include <variant>

#include "client/shell/output/conditions.hpp"
#include "core/base/text/ascii.hpp"
#include "core/base/text/nearest_word.hpp"

namespace kahuna::cli {

std::optional<outcome> transaction_guard::refuse(const request& asked) {
  if (failed_in_ == 0) return std::nullopt;
  // Operators' commands do not belong to transactions.
  if (!std::holds_alternative<kv::statement>(asked)) return std::nullopt;
  const bool is_rollback = command_of<kv::rollback_step>(asked) != nullptr;
  if (!is_rollback && command_of<kv::begin_command>(asked) == nullptr)
    return error{errc::aborted,
                 "the transaction was rolled back, because " +
                     (is_no_ ? "the condition of line " + std::to_string(failed_in_) +
                                   " does not hold; none of its writes is stored (--on-error continue ignores this)"
                             : "line " + std::to_string(failed_in_) + " had an error; none of its writes is stored")};
  begun_in_ = failed_in_ = 0;
  return is_rollback ? std::optional<outcome>(kv::rollback_response{}) : std::nullopt;
}

bool transaction_guard::take(const request& asked, const outcome& what, std::size_t line) {
  if (std::holds_alternative<begun_answer>(what)) {
    begun_in_ = line;
    failed_in_ = 0;
    const auto& command = std::get<kv::begin_command>(std::get<kv::statement>(asked).what);
    is_of_moment_ = command.is_as_of_now || command.as_of != timestamp{};
    return false;
  }
  if (std::holds_alternative<kv::commit_response>(what) || std::holds_alternative<kv::rollback_response>(what)) {
    begun_in_ = failed_in_ = 0;
    return false;
  }
  if (!std::holds_alternative<kv::statement>(asked)) return false;
  const bool is_no = is_refused_write(asked, what);
  if (!is_no && !std::holds_alternative<error>(what)) return false;
  if (!take_mistake(line, std::get<kv::statement>(asked).op_name)) return false;
  is_no_ = is_no;
  return true;
}

bool transaction_guard::take_mistake(std::size_t line, std::string_view first_word) {
  const auto word = to_lower(first_word.substr(0, 16));
  const bool may_mean_begin = word == "begin" || !nearest_word(word, {"begin"}).empty() || word == "start" || word == "multi";
  if (begun_in_ == 0 && may_mean_begin) {
    begun_in_ = failed_in_ = line;
    is_no_ = false;
  }
  if (begun_in_ == 0 || failed_in_ != 0) return false;
  failed_in_ = line;
  is_no_ = false;
  return true;
}

}  // namespace kahuna::cli
