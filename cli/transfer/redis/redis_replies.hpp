// Decodes what a Redis server sends in RESP2. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "core/base/errc.hpp"
#include "core/redis/reply.hpp"

namespace kahuna::cli {

class reply_reader {
 public:
  // A reply that would take more than `bytes_max` in memory is skipped, and stands as an error reply with this text.
  static constexpr std::string_view too_long = "ERR the reply is too long";

  // `more` returns the next bytes, and at least one.
  reply_reader(std::function<result<std::string>()> more, std::size_t bytes_max)
      : more_(std::move(more)), bytes_max_(bytes_max) {}

  // Errors: those of `more`, and data_corrupted for bytes that are no reply. Nothing can be read after an error.
  result<redis::reply> next();

 private:
  std::optional<error> receive();
  result<std::string> read_line();
  result<redis::reply> read_reply(int depth);
  result<redis::reply> read_bulk(std::uint64_t size);
  result<redis::reply> read_array(std::int64_t count, int depth);

  std::function<result<std::string>()> more_;
  std::size_t bytes_max_;
  std::string buffer_;
  std::size_t at_ = 0;
  std::uint64_t reply_bytes_ = 0;
};

struct redis_database {
  std::uint64_t keys = 0;
  bool has_expiring_fields = false;
};

struct redis_overview {
  std::map<std::uint32_t, redis_database> databases{};  // those that have keys, by their numbers
  bool is_in_cluster = false;
};

// Reads the text of INFO.
redis_overview overview_in(std::string_view info);

// Returns the stored form of the reply to GET or HGETALL. nullopt: the key is absent, or the reply is no value.
std::optional<shared_bytes> stored_form_of(const redis::reply& value);

}  // namespace kahuna::cli
