// Clients of a simulated cluster. Each does one thing after another: it submits an operation to the client library, and records
// what came of it.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/base/clocks/hlc.hpp"
#include "tests/checkers/append_history.hpp"
#include "tests/sim/cluster/clients/exchange.hpp"
#include "tests/sim/cluster/history.hpp"

namespace kahuna::testing {

class client_library;

// How an operation ended for the client that asked it.
struct outcome {
  std::optional<kv::operation_response> response;  // nothing: no partition has judged it, as far as the client knows
  bool may_be_applied = false;                     // without a response: what the library says, which the checkers believe
  term_id era;          // of the leadership that answered
  term_id meant_for;    // of an ephemeral write: the leadership that it was sent to
  timestamp issued_at;
};

class client {
 public:
  client(exchange& board, std::uint64_t id) : board_(board), id_(id) {}
  virtual ~client() = default;

  virtual void begin_work() = 0;
  // Ends with what it is at.
  void stop() { is_working_ = false; }
  bool is_idle() const { return is_idle_; }

  using outcome_handler = std::function<void(const outcome&)>;
  void ask(kv::operation op, std::int64_t patience_us, outcome_handler done);

 protected:
  void rest();
  std::uint64_t wall_ms() const;

  exchange& board_;
  const std::uint64_t id_;
  hlc clock_;  // the highest stamp that it has heard of
  bool is_working_ = true;
  bool is_idle_ = true;

 private:
  client_library* own_ = nullptr;     // opened by the first operation that needs it
  client_library* shared_ = nullptr;  // set if the present piece of work uses a library together with other clients
};

// Sets, deletes and reads single keys, conditionally or not, of both durabilities.
class register_client final : public client {
 public:
  register_client(exchange& board, std::uint64_t id, history& h) : client(board, id), history_(h) {}
  void begin_work() override;

  static std::string key_name(int number);

 private:
  history& history_;
  struct last_seen {
    std::int64_t revision = -1;
    std::int64_t value = 0;
  };
  std::map<std::pair<std::string, bool>, last_seen> seen_;
};

// Transactions over lists of numbers: reads lists, and appends to what it has read.
class append_client final : public client {
 public:
  append_client(exchange& board, std::uint64_t id, history& h) : client(board, id), history_(h) {}
  void begin_work() override;

  static constexpr int buckets = 2;
  static constexpr int keys_per_bucket = 3;
  static std::string key_name(int bucket, int key) { return "t" + std::to_string(bucket) + "/k" + std::to_string(key); }
  static std::vector<std::uint64_t> parse(std::string_view text);

 private:
  void next_step();
  kv::transaction_step draw_step();
  kv::transaction_step draw_commit();
  void append(const std::string& key);
  void take_read(const std::string& key, const kv::get_response& got);
  void end_work(append_transaction::outcome as);

  history& history_;
  append_transaction work_;
  std::map<std::string, std::vector<std::uint64_t>> lists_;  // as the transaction sees them
  kv::transaction_header header_;
  std::uint64_t next_transaction_ = 1;
  std::uint32_t number_ = 0;
  std::uint64_t heard_ = 0;
  std::vector<std::string> keys_;  // still to be touched
  std::optional<std::string> reading_;
  std::vector<kv::step_operation> several_;  // that are under way, in one step
  std::int64_t deadline_ = 0;
};

}  // namespace kahuna::testing
