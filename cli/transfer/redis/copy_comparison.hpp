// Compares the keys of a Redis database with their copy in Kahuna. It keeps 32 bytes for each key, and no value. Pure.
//
// The copy must be read before the original. A key that expires in between is then missing only from the original, which is no
// difference.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

namespace kahuna::cli {

class copy_comparison {
 public:
  // Expiries are Unix times by the cluster's clock, and 0 stands for none.
  void add_copy(std::string_view key, std::string_view value, std::uint64_t expires_at_ms);
  // Requires that all copies have been added. Repeating a key that has a copy changes nothing.
  void add_original(std::string_view key, std::string_view value, std::uint64_t earliest_expiry_ms);

  std::uint64_t equal_count() const { return equal_; }
  // Counts the originals whose copy is missing, has another value, or expires too early or never.
  std::uint64_t different_count() const { return different_; }
  // Counts the copies that have no original, and are not about to expire.
  std::uint64_t other_count(std::uint64_t now_ms) const;

 private:
  struct digest {
    std::uint64_t key = 0;
    std::uint64_t value = 0;
    std::uint64_t expires_at_ms = 0;
    bool has_original = false;
  };

  std::vector<digest> copies_;
  bool is_sorted_ = false;
  std::uint64_t equal_ = 0;
  std::uint64_t different_ = 0;
};

}  // namespace kahuna::cli
