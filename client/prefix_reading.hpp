// Reads all live keys of a bucket or with a prefix from all partitions, in key order or its reverse, and in batches.
//
//   auto reading = kahuna.read_prefix("services/");
//   reading->next([](result<std::vector<kv::listed_key>> batch) { … });       // an empty batch: that was all
//
// Holds at most two pages of each partition in memory, or one if there is a limit; the more partitions, the smaller the pages.
// A bucket is in one partition, and takes one page. Persistent keys are one consistent read: unless the options give a moment,
// the highest clock of the partitions is taken. Each partition first answers a read as of that moment, so that it has applied
// everything earlier. Then every page is read as of it.
//
// Shared with answers under way. One next() at a time, from any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "client/client_channel.hpp"
#include "client/history_pin.hpp"
#include "client/key_list.hpp"
#include "client/process_mark.hpp"
#include "core/api/operation.hpp"
#include "core/base/errc.hpp"

namespace kahuna::client {

class prefix_reading : public std::enable_shared_from_this<prefix_reading> {
 public:
  using batch_done = std::function<void(result<std::vector<kv::listed_key>>)>;

  // `query.options.limit`: the page size of each partition. A batch may have more keys, and next() continues after it. If the
  // channel has timers, nodes keep the needed history for as long as the reading takes.
  prefix_reading(client_channel channel, list_query query);

  // `done` runs once, on a thread of the client's or before this returns, and must not block. An error ends the reading.
  void next(batch_done done);

  // The moment of a consistent read, after the first batch; else 0.
  timestamp moment() const;

  // Whether more keys are known to follow. False: unknown.
  bool is_more_known() const;
  // Applies to later requests. 0: no limit; only for reads as of a moment may this begin or end a limit.
  void change_limit(std::uint32_t limit);
  // Asks for no more pages until the next call of next(). `done` runs as soon as none is under way; next() may be called then.
  void settle(std::function<void()> done);

 private:
  struct part {
    std::vector<kv::listed_key> items{};
    std::size_t at = 0;  // the first item not given out
    std::vector<kv::listed_key> ahead{};
    std::string start{};  // of the next page; see kv::start_of()
    kv::read_view view{};
    bool is_settled = false;        // its partition has applied everything before the moment
    std::optional<error> denial{};  // the reader has no right to the key that settles it
    bool is_under_way = false;
    bool is_complete = false;  // nothing follows these items
    bool has_more = false;     // at least one key follows

    bool is_dry() const { return at == items.size() && !is_complete; }
  };

  bool is_bucket() const { return kind_ == list_kind::bucket; }
  void read_moment();
  void ask_parts();
  bool is_wanted_ahead(const part& p) const;
  void ask_page(std::size_t number);
  void on_answer(std::size_t number, kv::operation_response response);
  void on_page(std::size_t number, kv::operation_response response);
  void go_on();
  void keep_history();
  std::vector<kv::exists_request> reads_to_hold();
  std::vector<kv::listed_key> merge();
  void finish(result<std::vector<kv::listed_key>> batch);
  void settle_if_quiet();

  process_mark made_in_;
  // Recursive: if the client has stopped, requests are answered while they are sent.
  mutable std::recursive_mutex mutex_;
  client_channel channel_;
  std::shared_ptr<history_pin> pin_;
  const list_kind kind_;
  std::string argument_;  // the bucket, or the prefix
  list_options options_;
  std::vector<part> parts_;
  std::vector<std::string> names_;  // a key for each partition
  bool is_moment_missing_ = false;  // the clocks are being read
  bool is_started_ = false;
  std::function<void()> settled_;  // not empty: no more pages are asked for
  std::optional<error> failure_;
  batch_done done_;  // of the next() under way
};

}  // namespace kahuna::client
