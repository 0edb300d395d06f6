// Decides how long a planned move waits for a moment without open transactions, which it would abort. Pure.
#pragma once

#include <optional>

#include "core/base/time.hpp"

namespace kahuna::replica {

class transaction_wait {
 public:
  // Attempts may be seconds apart. If they meet different transactions, the move waits for so many timeouts.
  static constexpr int timeouts_with_gaps = 5;

  // For each attempt to move. Returns whether the move has to wait. An urgent one waits for a third of the timeout in all.
  bool is_to_wait(bool has_transactions, duration timeout, instant now, bool is_urgent = false) {
    // A wait that was given up long ago does not count.
    if (!has_transactions || (since_ && now - *since_ > 2 * timeouts_with_gaps * timeout)) *this = {};
    if (!has_transactions) return false;
    if (!since_) since_ = now;
    if (is_urgent) return now - *since_ < timeout / 3;
    if (!busy_since_) busy_since_ = now;
    return now - *busy_since_ < timeout && now - *since_ < timeouts_with_gaps * timeout;
  }

  // Between two attempts no transaction was open.
  void note_gap() { busy_since_.reset(); }

 private:
  std::optional<instant> since_;       // the first attempt that had to wait
  std::optional<instant> busy_since_;  // the first one after the last gap
};

}  // namespace kahuna::replica
