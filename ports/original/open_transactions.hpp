// The transactions that a node keeps open for the original's clients, which name them by an id and send all their calls to that
// node. Only on one thread of the server; the others use shared_transactions.hpp.
//
// Invariants:
//   - A transaction is found only by the user that began it.
//   - Its steps are sent one at a time, in the order of their arrival. A write that is repeated gets its first answer.
//   - A commit is answered with `aborted` only if the transaction has certainly not committed.
//   - Transactions are bounded in number, in time, and to half of the port's memory.
//
// The HTTP API keeps nothing, since its callers send a ticket back (ports/api/tickets.hpp). The original's id has no room for
// one.
#pragma once

#include <chrono>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <utility>

#include "core/api/operation.hpp"
#include "core/base/errc.hpp"
#include "core/base/memory_claim.hpp"
#include "ports/executor.hpp"
#include "ports/original/messages.hpp"

namespace kahuna::ports::original {

using step_done = std::function<void(kv::operation_response)>;
// Sends a step of one transaction, and calls back on the server's thread. Destroying its last copy rolls the transaction back.
using step_sender = std::function<void(kv::transaction_step, step_done)>;

struct transaction_name {
  std::string user{};
  stamp id{};

  friend auto operator<=>(const transaction_name&, const transaction_name&) = default;
};

class open_transactions : public std::enable_shared_from_this<open_transactions> {
 public:
  static constexpr std::size_t open_max = 16'384;
  static constexpr std::size_t open_of_user_max = 4'096;
  static constexpr std::size_t waiting_steps_max = 1'024;  // of one transaction
  static constexpr std::size_t kept_answers_max = 10'000;  // to the latest writes of one transaction
  static constexpr std::size_t kept_endings_max = 16'384;  // of the latest transactions

  // `thread` must outlive this. `memory`: nullptr if there is no bound.
  open_transactions(executor& thread, std::shared_ptr<memory_budget> memory)
      : thread_(thread), memory_(share_of_reserve(std::move(memory), 8)) {}

  // Keeps a transaction until it ends, or for `timeout`. `as_of`: the moment of reads that name none, or 0. Errors: overloaded,
  // and unavailable after close().
  std::optional<error> add(const transaction_name& name, step_sender send, std::chrono::milliseconds timeout, timestamp as_of);

  // `done` runs once, perhaps before this returns. A step that fails ends the transaction, unless the error is
  // invalid_argument, or `overloaded` from this node.
  void submit(const transaction_name& name, kv::transaction_step step, operation_id operation, step_done done);

  // Returns what a step would be answered if the transaction is not open.
  std::optional<error> why_not_open(const transaction_name& name) const;

  // The server ends: rolls back the transactions that are not being committed, and begins no more.
  void close();

 private:
  enum class ending : std::uint8_t { committed, rolled_back, in_doubt, forgotten };

  // The operation's id, and a hash of its key: the items of a call about several keys share an id.
  using write_name = std::tuple<std::uint64_t, std::uint64_t, std::size_t>;

  struct waiting_step {
    kv::transaction_step step;
    std::optional<write_name> write{};
    bool is_commit = false;
    std::size_t bytes = 0;
    step_done done{};
  };

  struct kept_transaction {
    explicit kept_transaction(std::shared_ptr<memory_budget> memory) : claim(std::move(memory)) {}

    bool is_being_committed() const { return is_under_way && steps.front().is_commit; }

    step_sender send{};
    timestamp as_of{};
    executor::timer expiry{};
    std::deque<waiting_step> steps{};
    bool is_under_way = false;  // the first of them
    std::map<write_name, kv::step_answer> answers{};
    std::deque<write_name> answer_order{};
    memory_claim claim;
  };

  static std::optional<write_name> name_of_write(const kv::transaction_step& step, operation_id operation);
  static kv::operation_response answer_after(ending how, const kv::transaction_step& step);
  ending ending_of(const transaction_name& name) const;
  void send_next(const transaction_name& name);
  void on_answer(const transaction_name& name, kv::operation_response response);
  bool has_room(const memory_claim& claim, std::size_t more_bytes) const;
  void resize(memory_claim& claim, std::size_t bytes);
  void keep_answer(kept_transaction& transaction, const write_name& write, const kv::operation_response& response);
  void roll_back(const transaction_name& name);
  void finish(const transaction_name& name, ending how);

  executor& thread_;
  const std::shared_ptr<memory_budget> memory_;
  std::map<transaction_name, kept_transaction> open_;
  std::size_t bytes_ = 0;  // of their claims
  std::map<std::string, std::size_t> open_of_user_;
  std::map<transaction_name, ending> endings_;
  std::deque<transaction_name> ending_order_;
  bool is_closed_ = false;
};

}  // namespace kahuna::ports::original
