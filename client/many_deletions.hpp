// Deletes the keys of a bucket or with a prefix, by a list and single deletions.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "client/client.hpp"

namespace kahuna::client {

// The error of a deletion that stopped early because of `why`. `is_unknown`: further keys may have been deleted.
error deletion_stopped(std::uint64_t deleted, bool is_unknown, const error& why);

// Counts the deleted keys of many operations, and keeps the first error.
struct deletion_tally {
  std::uint64_t deleted = 0;
  bool is_unknown = false;  // a key may have been deleted
  std::optional<error> failure{};

  void take(const kv::operation_response& response);
  // The number of deleted keys, or deletion_stopped().
  result<std::uint64_t> outcome() const;
};

struct deletion_bounds {
  std::string spared{};                        // not empty: keys with this prefix stay
  std::optional<std::weak_ptr<void>> owner{};  // the deletion stops once this has expired
};

// An empty prefix stands for all keys. Of the query's options only the space counts, and the limit as the size of a page. The
// deletion waits for as long as a rate limit refuses it. `done` runs once, on a thread of the client's or before this returns,
// and must not block. The client must outlive the deletion.
void submit_deletions(client& connection, list_query query, std::function<void(result<std::uint64_t>)> done,
                      deletion_bounds bounds = {});

}  // namespace kahuna::client
