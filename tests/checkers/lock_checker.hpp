// Checks that locks exclude others, that their tokens rise, and that the longest wait is served first, by the locks' records
// and by the times in which clients were sure of a lock, on one clock:
//   1. A record never has more holders than their modes allow. A new holder's token is the highest so far. A claim is granted
//      once, and never after its withdrawal or its session's end there.
//   2. Clients whose modes exclude each other are never sure of a lock at the same time.
//   3. A claim that waited at a leader when a younger one arrived there is granted first.
//   4. A value written under the lock never returns to an older token.
//   5. A lock whose holder is lost stays free for the delay that the holder asked for. Lost means that no request released it:
//      by token, by claim or by ending the session.
//   6. Once a client is told that its session has ended in a partition, the session holds no lock there.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "core/api/coordination_operation.hpp"
#include "core/base/ids.hpp"

namespace kahuna::testing {

struct lock_claim {
  std::uint64_t session = 0;
  std::uint64_t number = 0;

  friend auto operator<=>(const lock_claim&, const lock_claim&) = default;
};

// A time in which a client was sure of a lock. Each renewal of a claim adds one.
struct sure_hold {
  std::string lock;
  lock_claim claim;
  timestamp token;
  kv::claim_mode mode = kv::claim_mode::exclusive;
  std::uint32_t places = 0;
  std::int64_t from = 0;
  std::int64_t until = 0;
};

class lock_checker {
 public:
  struct holder {
    lock_claim claim;
    timestamp token;
    kv::claim_mode mode = kv::claim_mode::exclusive;
    std::uint32_t delay_ms = 0;
  };
  using leadership = std::pair<partition_id, term_id>;

  // A standby's clocks may lag so much. A delay that the first cluster has waited for then seems shorter by its tokens.
  void allow_for_standby(std::uint64_t lag_ms) { standby_lag_ms_ = lag_ms; }

  // --- partitions' entries, in log order
  // `places`: holders allowed for a counted lock. `written`: the record's stamp. `free_from_ms`: the end of the delay that the
  // record keeps; 0: none.
  void on_record(partition_id partition, const std::string& lock, const std::vector<holder>& holders, std::uint32_t places,
                 std::int64_t committed, timestamp written = {}, std::uint64_t free_from_ms = 0);
  void take_session_end(partition_id partition, std::uint64_t session) { ended_sessions_.emplace(partition, session); }
  void take_end_answered(partition_id partition, std::uint64_t session);
  // A holder wrote its token under the lock.
  void take_fenced_write(const std::string& lock, timestamp token);

  // --- requests to leaders, by arrival
  // Returns the arrival's number. `asked_at`: the claim's age as the leader takes it; `now`: by the leader's clock.
  std::uint64_t take_arrival(const leadership& at, const std::string& lock, const lock_claim& claim, timestamp asked_at,
                             timestamp now);
  // The request `arrival` was granted after its wait.
  void take_granted(const leadership& at, const std::string& lock, const lock_claim& claim, timestamp asked_at,
                    std::uint64_t arrival, timestamp token);

  // Clients' requests to release a lock, or to end a session.
  void take_let_go(timestamp token) { tokens_let_go_.insert(token); }
  void take_let_go(const lock_claim& claim) { claims_let_go_.insert(claim); }
  void take_let_go(std::uint64_t session) { sessions_let_go_.insert(session); }

  // --- clients' knowledge
  void take_hold(sure_hold hold) { holds_.push_back(std::move(hold)); }
  // `answered`: when the withdrawal was answered. No grant may follow.
  void take_back(const lock_claim& claim, std::int64_t answered) { taken_back_.emplace(claim, answered); }

  // Returns the first error, or "".
  std::string check() const;

  std::size_t grants() const { return tokens_.size(); }
  // Lost holders that had asked for a delay.
  std::size_t delays() const { return delays_; }

 private:
  struct grant {
    lock_claim claim;
    timestamp asked_at;
    std::uint64_t arrival = 0;
    timestamp token;
  };
  struct arrival {
    std::uint64_t number = 0;
    timestamp asked_at;
    timestamp now;
  };
  using queue_name = std::pair<leadership, std::string>;

  void note(const std::string& lock, const std::string& what);
  void take_new_holder(partition_id partition, const std::string& lock, const holder& one, std::int64_t committed);
  void take_lost_holders(const std::string& lock, const std::vector<holder>& holders, timestamp written);
  std::string find_overlap() const;
  std::string find_passed() const;

  std::map<std::string, timestamp> highest_;  // tokens by lock
  std::map<lock_claim, timestamp> tokens_;    // of granted claims
  std::map<std::string, timestamp> written_;  // by holders
  std::map<lock_claim, std::int64_t> taken_back_;
  std::map<lock_claim, std::int64_t> granted_at_;
  std::set<std::pair<partition_id, std::uint64_t>> ended_sessions_;
  std::map<std::tuple<leadership, std::string, lock_claim>, arrival> first_arrivals_;
  std::map<queue_name, std::vector<grant>> granted_;
  std::uint64_t last_arrival_ = 0;
  std::vector<sure_hold> holds_;
  std::map<std::string, std::vector<holder>> holders_;  // by the last record
  std::map<std::string, partition_id> partitions_;      // of the locks
  std::map<std::string, std::uint64_t> delayed_until_;  // Unix ms
  std::uint64_t standby_lag_ms_ = 0;
  std::set<timestamp> tokens_let_go_;
  std::set<lock_claim> claims_let_go_;
  std::set<std::uint64_t> sessions_let_go_;
  std::size_t delays_ = 0;
  std::string wrong_;  // first error in a record or a write
};

}  // namespace kahuna::testing
