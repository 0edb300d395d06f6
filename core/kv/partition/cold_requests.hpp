// The requests of a partition that wait until what they read is fetched from the disk.
//
// Invariants:
//   1. A request is returned or dropped exactly once.
//   2. A request for a key that is being fetched waits for that fetch. So requests for one key stay in their order, and a
//      popular key is fetched once. The requests of one transaction stay in their order likewise.
//   3. A fetched version is returned only if no entry has changed its key since the fetch was ordered.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <absl/container/flat_hash_map.h>

#include "core/kv/mvcc/partition_store.hpp"
#include "core/kv/txn/partition_request.hpp"
#include "core/kv/txn/value_room.hpp"

namespace kahuna::kv {

struct fetched_key {
  std::string key;
  // The partition may read it only after the fetch has ended. Without a version, the key has to be read again.
  std::shared_ptr<const std::optional<bounded_version>> found;
};

// What a request lacks before it can be evaluated.
struct lacked_reads {
  std::vector<fetch> missed{};
  std::vector<fetched_key> keys{};  // that these fetches are for
  std::uint64_t awaited = 0;        // an order under way for another of its keys; 0: there is none
  value_room room{};                // for the values of its answer

  bool is_empty() const { return missed.empty() && awaited == 0; }
};

enum class background_work : std::uint8_t { expiries, index, history, census, etcd_history };

class cold_requests {
 public:
  // The end of an order must not be taken for that of a later replica's. So each replica has its own `life`.
  explicit cold_requests(std::uint32_t life = 0) : last_number_(std::uint64_t{life} << 32) {}

  // Return the number of the order that fetches this key, or for which this transaction waits; 0: there is none.
  std::uint64_t order_for(const std::string& key) const;
  std::uint64_t order_for(const txn::transaction_id& id) const;

  // Requires that the request lacks something. Adds an order to `orders` for what it has missed.
  void add(partition_request request, lacked_reads lacked, std::vector<fetch_order>& orders);
  // Orders fetches for a kind of work. Requires that it does not wait already.
  void add(background_work kind, std::vector<fetch> missed, std::vector<fetch_order>& orders);
  bool is_waiting(background_work kind) const { return background_.contains(kind); }
  // For an order that is not kept here.
  std::uint64_t draw_number() { return ++last_number_; }

  void on_applied(const write_batch& batch);

  struct order {
    std::vector<fetched_key> keys{};
    std::vector<partition_request> requests{};  // that have waited for it, the oldest first
    std::optional<background_work> work{};      // that has waited for it
  };
  order take(std::uint64_t number);
  // Requires that the dropped requests belong to no transaction, unless forget_orders() follows.
  void drop_if(const std::function<bool(const partition_request&)>& is_dropped);
  // The ends of the orders under way will find nothing. Requires that no request waits.
  void forget_orders();

  std::size_t size() const;

 private:
  struct awaited_key {
    std::uint64_t order = 0;
    bool is_changed = false;
  };

  std::map<std::uint64_t, order> orders_;
  absl::flat_hash_map<std::string, awaited_key> keys_;
  std::set<background_work> background_;
  std::map<txn::transaction_id, std::uint64_t> transactions_;
  std::uint64_t last_number_;
};

}  // namespace kahuna::kv
