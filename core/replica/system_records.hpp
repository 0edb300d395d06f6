// The cluster's own records in partition 0: their keys, and how a node reads and writes them.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "core/api/operation.hpp"
#include "core/base/shared_bytes.hpp"
#include "core/kv/mvcc/key_without_history.hpp"
#include "core/kv/txn/partition_request.hpp"
#include "core/routing/membership/record_driver.hpp"
#include "core/routing/partition_map.hpp"

namespace kahuna::replica {

// The newest routing::partition_map, by the codec.
inline constexpr const char* partition_map_key = "__kahuna:partition_map";

// The newest access::access_record, by the codec.
inline constexpr const char* access_record_key = kv::key_without_history.data();

// Marks the origin of the system's own requests to partition 0.
inline constexpr std::uint64_t system_origin = std::uint64_t{1} << 62;

constexpr bool is_from_system(std::uint64_t origin) { return !kv::is_from_manager(origin) && (origin & system_origin) != 0; }

// Builds a request to partition 0 that may touch reserved keys. Requires a token below system_origin.
kv::partition_request system_request(std::uint64_t token, kv::operation op, timestamp issued_at);

struct system_question {
  std::uint64_t token = 0;
  kv::operation op;
};

// Reads and writes a record by operations whose answers come later, or never. Only answers to the latest read and write count.
template <class Record>
class record_access {
 public:
  // Error: data_corrupted, also for a record whose fields contradict each other.
  using decoder = std::function<result<Record>(std::string_view)>;

  // Tokens rise from `tokens_above`, which tells the records apart.
  record_access(std::string key, decoder decode, std::uint64_t tokens_above = 0)
      : key_(std::move(key)), decode_(std::move(decode)), last_token_(tokens_above) {}

  system_question read() {
    kv::get_request get;
    get.key = key_;
    read_token_ = ++last_token_;
    return {read_token_, std::move(get)};
  }

  // Replaces exactly this revision; -1: writes only if there is none.
  system_question write(shared_bytes encoded, std::int64_t expected_revision) {
    kv::set_request set;
    set.key = key_;
    set.value = std::move(encoded);
    set.if_revision = expected_revision;
    write_token_ = ++last_token_;
    return {write_token_, std::move(set)};
  }

  // Returns the input for the record's driver; nullopt: the answer is to an earlier question, or for another record. Error:
  // data_corrupted.
  result<std::optional<routing::record_news<Record>>> take_answer(std::uint64_t token, const kv::operation_response& response) {
    using news = std::optional<routing::record_news<Record>>;
    const bool is_read = token == read_token_;
    if (token == 0 || (!is_read && token != write_token_)) return news();
    (is_read ? read_token_ : write_token_) = 0;
    if (const auto* got = std::get_if<kv::get_response>(&response); got != nullptr && is_read) {
      if (!got->is_found) return news(routing::record_read<Record>{std::nullopt, got->revision});
      auto record = decode_(got->value.view());
      if (!record) return record.error();
      return news(routing::record_read<Record>{std::move(*record), got->revision});
    }
    if (const auto* set = std::get_if<kv::set_response>(&response); set != nullptr && !is_read && set->is_set)
      return news(routing::record_written{set->revision});
    return news(routing::record_failed{});
  }

 private:
  const std::string key_;
  const decoder decode_;
  std::uint64_t last_token_;
  std::uint64_t read_token_ = 0;  // of the awaited answers; 0: none
  std::uint64_t write_token_ = 0;
};

using map_access = record_access<routing::partition_map>;

// `decode` need not check the map.
map_access access_to_map(map_access::decoder decode);

}  // namespace kahuna::replica
