// The differences that a command shows and then writes, in key order. Only the last few are in memory, and the others in a
// spool.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "persistence/backup/difference.hpp"

namespace kahuna::shell {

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

// What writing some differences does to their keys.
struct difference_counts {
  std::uint64_t restored = 0;  // they are absent
  std::uint64_t changed = 0;
  std::uint64_t deleted = 0;

  void add(const backup::difference& what) { ++(!what.present ? restored : what.wanted ? changed : deleted); }
  std::uint64_t all() const { return restored + changed + deleted; }
  friend difference_counts operator+(const difference_counts& a, const difference_counts& b) {
    return {a.restored + b.restored, a.changed + b.changed, a.deleted + b.deleted};
  }

  // "2 to restore, 0 to change, 1 to delete"
  std::string planned() const;
  // "2 restored, 0 changed, 1 deleted"
  std::string done(std::string_view first_verb = "restored") const;
};

class difference_list {
 public:
  // Without `may_spool`, all differences stay in memory. Error: that of the spool.
  std::optional<error> add(backup::difference what, bool may_spool = false);

  std::size_t size() const { return counts_.all(); }
  bool empty() const { return size() == 0; }
  const difference_counts& counts() const { return counts_; }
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
  difference_counts counts_;
  transaction_divider divider_;
};

}  // namespace kahuna::shell
