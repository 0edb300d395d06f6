// Makes nodes keep the history that a long reading needs.
//
// Nodes keep history for three minutes after each answer as of a moment (core/kv/mvcc/history_hold.hpp). While it exists, this
// repeats such a read in each partition once a minute. Each read names the keys whose history is needed (`held`).
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/client_channel.hpp"
#include "core/api/operation.hpp"
#include "core/base/time.hpp"
#include "core/routing/hash_slices.hpp"

namespace kahuna::client {

inline constexpr duration history_held_again_after = std::chrono::minutes(1);
// The first pause, if nothing was read as of the moment yet: until then nodes keep history for only 15 s.
inline constexpr duration history_held_first_after = std::chrono::seconds(5);

// Returns the name of a key in each partition; it need not exist. It has the prefix, since the reader may have no other rights,
// and its own bucket, since keys are placed by bucket.
std::vector<std::string> name_in_each_partition(const routing::hash_slices& slices, std::string_view prefix);

class history_pin : public std::enable_shared_from_this<history_pin> {
 public:
  // Returns a read as of the moment for each partition still needed. Runs on the client's thread.
  using reader = std::function<std::vector<kv::exists_request>()>;

  static std::shared_ptr<history_pin> begin(client_channel channel, reader reads, duration first);

 private:
  history_pin(client_channel channel, reader reads) : channel_(std::move(channel)), reads_(std::move(reads)) {}

  void read_after(duration pause);

  const client_channel channel_;
  const reader reads_;
};

}  // namespace kahuna::client
