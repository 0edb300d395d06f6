// The numbers of keys that INFO shows. The threads of the port share them.
//
// A count reads every name of its database, so INFO shows the last one. A database is counted again only after a pause that
// grows with the time that its count has taken. However often INFO is sent, counting takes a small part of the node's time.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "client/key_list.hpp"
#include "ports/common/cluster_call.hpp"

namespace kahuna::ports::redis {

// Returns the prefix of the keys that the port itself stores in a database.
std::string hidden_prefix(std::uint8_t database);
// Returns the options with which the port reads the names of a database.
client::list_options walk_options(std::uint8_t database);

class key_counts : public std::enable_shared_from_this<key_counts> {
 public:
  using databases = std::vector<std::uint8_t>;

  // Counts those of the databases that are due, with the rights of `by`. `done` runs on a thread of that client when all are
  // counted, or before this returns.
  void renew(const databases& wanted, std::shared_ptr<common::principal> by, std::function<void()> done);
  // Returns INFO's lines for the databases that have keys.
  std::string lines(const databases& wanted) const;

 private:
  using clock = std::chrono::steady_clock;
  struct figures {
    std::int64_t keys = 0;
    std::int64_t expiring = 0;
    double lifetimes_ms = 0;  // the sum of the times that those have left
  };
  struct entry {
    figures counted{};
    clock::time_point due{};  // max(): it is being counted
  };
  struct round;

  void note(std::uint8_t database, const std::optional<figures>& counted, clock::duration taken);

  mutable std::mutex mutex_;
  std::map<std::uint8_t, entry> entries_;
};

}  // namespace kahuna::ports::redis
