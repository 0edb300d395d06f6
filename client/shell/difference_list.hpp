// The differences that a command shows and then writes, in key order. Only the last few are in memory, and the others in a
// spool.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "persistence/backup/difference.hpp"

namespace kahuna::cli {

class spool;

// Divides differences among transactions, in their order (docs/reference/limits.md).
class transaction_divider {
 public:
  // Returns whether this difference begins another transaction.
  bool begins_with(const backup::difference& what);
  std::size_t count() const { return count_; }

 private:
  std::size_t count_ = 0;
  std::size_t keys_ = 0;  // of the last transaction
  std::size_t bytes_ = 0;
};

class difference_list {
 public:
  // Without `may_spool`, all differences stay in memory. Error: that of the spool.
  std::optional<error> add(backup::difference what, bool may_spool = false);

  std::size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  bool is_spooled() const { return !piece_bytes_.empty(); }
  std::size_t transactions() const { return divider_.count(); }

  // Returns the next difference, which is valid until the next call; nullptr after the last one. Error: that of the spool.
  using reader = std::function<result<const backup::difference*>()>;
  // The list must outlive the reader, and not change meanwhile.
  reader read() const;
  std::optional<error> for_each(const std::function<void(const backup::difference&)>& visit) const;

 private:
  std::shared_ptr<spool> spool_;
  std::vector<std::size_t> piece_bytes_;  // of each piece in the spool
  std::vector<backup::difference> last_;
  std::size_t last_bytes_ = 0;
  std::size_t size_ = 0;
  transaction_divider divider_;
};

}  // namespace kahuna::cli
