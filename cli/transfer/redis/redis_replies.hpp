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

  static constexpr std::size_t uncut = SIZE_MAX;

  // `more` returns the next bytes, and at least one.
  reply_reader(std::function<result<std::string>()> more, std::size_t bytes_max)
      : more_(std::move(more)), bytes_max_(bytes_max) {}

  // A bulk string that is longer than `text_bytes_max` is cut there, and its `number` is its whole length.
  // Errors: those of `more`, and data_corrupted for bytes that are no reply, and for a reply of more than 1 GiB, which may
  // never end. Nothing can be read after an error.
  result<redis::reply> next(std::size_t text_bytes_max = uncut);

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
  std::size_t text_bytes_max_ = uncut;
  std::uint64_t reply_bytes_ = 0;
  std::uint64_t cut_bytes_ = 0;  // of this reply
};

struct redis_database {
  std::uint64_t keys = 0;
  bool has_expiring_fields = false;
};

struct redis_overview {
  std::map<std::uint32_t, redis_database> databases{};  // those that have keys, by their numbers
  bool is_in_cluster = false;
  std::string run_id{};  // of its process; empty: it tells none
  bool is_replica = false;
  bool is_link_down = false;                      // to its primary
  std::optional<std::uint64_t> replica_offset{};  // it grows with everything that the primary sends, also with a ping
  std::uint64_t memory_bytes = 0;                 // those that count toward the limit
  std::uint64_t memory_bytes_max = 0;             // 0: there is no limit
  bool evicts = false;                            // at that limit
  std::uint64_t evicted_keys = 0;
};

// Reads the text of INFO.
redis_overview overview_in(std::string_view info);

// Returns the stored form of the reply to GET or HGETALL. nullopt: the key is absent, or the reply is no value.
std::optional<shared_bytes> stored_form_of(const redis::reply& value);

}  // namespace kahuna::cli
