// Chooses the ranges by which all keys of an etcd server are read in order. Pure.
//
// etcd counts all keys of a range for each page, so ranges without an end would cost it the square of its keys. A range here
// ends with the keys that share a prefix with its beginning. That prefix grows when etcd has counted too many keys, and shrinks
// when it has found too few.
#pragma once

#include <cstddef>
#include <cstdint>

#include "core/etcd/messages.hpp"

namespace kahuna::cli {

class etcd_pages {
 public:
  explicit etcd_pages(std::int64_t revision);

  bool is_over() const { return is_over_; }
  const etcd::range_request& next() const { return next_; }
  // Takes the answer to next(), which may have no keys although more follow.
  void take(const etcd::range_response& page);

 private:
  etcd::range_request next_;
  std::size_t prefix_bytes_ = 0;
  bool is_continued_ = false;  // the page before has ended within a range
  bool is_over_ = false;
};

}  // namespace kahuna::cli
