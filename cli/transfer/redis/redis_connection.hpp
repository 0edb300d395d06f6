// One connection to a Redis server. It sends commands in pipelines, and blocks.
//
// After a failure, every reply is null, so that callers check only at the end of a batch.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/transfer/redis/redis_replies.hpp"
#include "cli/transfer/remote/server_link.hpp"

namespace kahuna::cli {

struct redis_login {
  server_address server{};
  std::string password{};  // empty: AUTH is not sent
};

class redis_connection {
 public:
  redis_connection(const redis_login& login, std::size_t reply_bytes_max);
  redis_connection(const redis_connection&) = delete;
  redis_connection& operator=(const redis_connection&) = delete;

  void put(const std::vector<std::string_view>& words);

  // Each sends what has been put, and returns the next reply. For next(), every error reply is a failure.
  redis::reply next(std::size_t text_bytes_max = reply_reader::uncut);
  // Returns the errors that only concern a key's value.
  redis::reply next_about_value();
  // Returns all errors. It is for commands that a server may lack, or deny to the user.
  redis::reply next_if_served();

  void require(bool is_as_expected);

  const std::optional<error>& failure() const { return failure_; }
  // Whether the failure is that of the connection, so that another one may succeed.
  bool is_lost() const { return is_lost_; }

 private:
  redis::reply read(std::size_t text_bytes_max);
  redis::reply unless_refused(redis::reply found);

  result<server_link> link_;
  reply_reader replies_;
  std::string unsent_;
  std::optional<error> failure_;
  bool is_lost_ = false;
};

}  // namespace kahuna::cli
