// Connects sessions, watches, lists and transactions to their client, without keeping it alive.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <utility>

#include "core/api/operation.hpp"
#include "core/base/errc.hpp"
#include "core/base/memory_budget.hpp"
#include "core/base/time.hpp"
#include "core/routing/hash_slices.hpp"

namespace kahuna::client {

struct client_channel {
  using answered = std::function<void(kv::operation_response)>;

  // Does not wait. `done` runs once, on the client's thread or before this returns, and must not block. `timeout` excludes the
  // time that the operation waits at its node.
  std::function<void(kv::operation, std::chrono::milliseconds timeout, answered done)> ask_within;
  // Runs a function on the client's thread after a pause, or destroys it uncalled if the client ends first.
  std::function<void(duration pause, std::function<void()>)> run_later{};
  routing::hash_slices slices{};         // the partition of each key
  std::chrono::milliseconds timeout{0};  // for requests without their own timeout
  std::uint64_t client_id = 0;           // part of the names of transactions

  void ask(kv::operation op, answered done) const { ask_within(std::move(op), timeout, std::move(done)); }
  partition_id partition_of(std::string_view key) const { return routing::partition_of_key(slices, key); }
};

// Returns a channel that counts the pages of one list or watch against the budget. A page counts until its partition sends the
// next one, or the last copy of the channel ends. A page for which there is no room is replaced by `overloaded`.
client_channel counting_pages(client_channel channel, std::shared_ptr<memory_budget> budget);

// Returns the highest clock of all partitions: no write acknowledged before this call has a higher stamp. `done`: as in
// ask_within. Reports the first error. `held`: as in kv::read_clock_request.
void read_clocks(const client_channel& channel, std::function<void(result<timestamp>)> done,
                 const std::optional<key_range>& held = key_range{});
// Returns a moment at which these keys have all acknowledged writes. A few keys need only their own partitions.
void read_clocks_of(const client_channel& channel, std::span<const std::string> keys, kv::durability space,
                    std::function<void(result<timestamp>)> done);

}  // namespace kahuna::client
