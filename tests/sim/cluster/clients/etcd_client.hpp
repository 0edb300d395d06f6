// Simulated programs that use the keys of etcd's clients: they write, read and compact, hold leases, and watch. All that they
// are told is judged at the end (tests/checkers/etcd_checker.hpp).
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "tests/checkers/etcd_checker.hpp"
#include "tests/sim/cluster/clients/client.hpp"

namespace kahuna::testing {

class etcd_client : public client {
 public:
  etcd_client(exchange& board, std::uint64_t id, etcd_checker& told) : client(board, id), told_(told) {}

 protected:
  // Sends a request, passes its result to the checker, then calls `then`.
  void call(kv::operation op, outcome_handler then);
  std::string draw_key();
  // Every value is given to one key once.
  std::string next_value() { return std::to_string(id_) + "." + std::to_string(++values_); }

  etcd_checker& told_;

 private:
  void ask_pages(const kv::operation& op, std::string earlier, outcome_handler then);

  std::uint64_t values_ = 0;
};

// Puts, deletes, transactions, ranges of now and of earlier revisions, compactions.
class etcd_writer final : public etcd_client {
 public:
  using etcd_client::etcd_client;
  void begin_work() override;

 private:
  kv::operation draw_put();
  kv::operation draw_delete();
  kv::operation draw_txn();
  kv::operation draw_range(std::int64_t revision);
  kv::operation draw_compaction();

  std::int64_t seen_ = 1;  // the last revision that it was told
};

// Grants a lease, attaches keys, renews it, neglects it for a while, and sometimes revokes it.
class etcd_lease_holder final : public etcd_client {
 public:
  using etcd_client::etcd_client;
  void begin_work() override;

 private:
  void grant();
  void renew();
  void revoke();

  std::int64_t lease_ = 0;
  std::int64_t ttl_us_ = 0;
  std::int64_t renewed_at_ = 0;
};

class etcd_watcher final : public etcd_client {
 public:
  // `is_recorder`: gives the checker the series of all revisions.
  etcd_watcher(exchange& board, std::uint64_t id, etcd_checker& told, bool is_recorder);
  void begin_work() override;

  // All keys, from the first revision that is not recorded on.
  static kv::etcd_watch_request next_recorded(const etcd_checker& told);

 private:
  void record();

  const bool is_recorder_;
  kv::etcd_watch_request range_;  // `from`: where it goes on
};

}  // namespace kahuna::testing
