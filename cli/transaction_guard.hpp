// After an error in a script's transaction, or a write whose condition does not hold, rolls the transaction back, and answers
// `aborted` to further commands until `rollback` or `begin`. So no part of it is committed, and later commands do not run as
// single operations. The same holds after a `begin` that has failed, or was mistyped.
//
// Pure: gets each command with its answer, and returns what to do.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include "cli/shell_names.hpp"
#include "client/shell/language/shell_language.hpp"
#include "client/shell/output/output.hpp"

namespace kahuna::cli {

class transaction_guard {
 public:
  // Returns the answer to a command that must not run; nullopt: run it.
  std::optional<outcome> refuse(const request& asked);

  // Takes a command's answer. True: roll back now.
  bool take(const request& asked, const outcome& what, std::size_t line);

  // Takes a line that is not a command. True: roll back now.
  bool take_mistake(std::size_t line, std::string_view first_word = {});

  bool is_none() const { return begun_in_ == 0; }

  // Whether a condition, not an error, ended the transaction.
  bool has_ended_by_no() const { return failed_in_ != 0 && is_no_; }

  // The line that began an open transaction; 0: none. Transactions as of a moment do not count, since they have nothing to
  // commit.
  std::size_t open_since() const { return failed_in_ == 0 && !is_of_moment_ ? begun_in_ : 0; }

 private:
  std::size_t begun_in_ = 0;   // the line; 0: no transaction
  std::size_t failed_in_ = 0;  // the line of its first error or refused write; 0: none
  bool is_no_ = false;         // a write was refused
  bool is_of_moment_ = false;  // the last transaction reads as of a moment
};

}  // namespace kahuna::cli
