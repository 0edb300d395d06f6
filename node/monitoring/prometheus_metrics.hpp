// What a node shows at /metrics: counters and histograms that fill while it works, and what is read off it at a scrape.
//
// docs/reference/metrics.md says what each is. Names follow Prometheus' conventions: seconds and bytes,
// counters end in _total.
#pragma once

#include <vector>
#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <prometheus/counter.h>
#include <prometheus/gauge.h>
#include <prometheus/histogram.h>
#include <prometheus/registry.h>

#include "actors/disk/disk_monitor.hpp"
#include "actors/interfaces.hpp"
#include "actors/node_metrics.hpp"
#include "core/routing/partition_map.hpp"
#include "node/monitoring/audit_log.hpp"

namespace kahuna::node {

// How a node stands towards whoever reaches it, at a scrape.
struct security_reading {
  bool is_open = false;                       // whoever reaches it from other machines may do everything
  bool is_meant = false;                      // --insecure
  std::optional<double> certificate_until{};  // Unix time, in seconds; nothing: it has none
  audit_counts audited{};
  bool is_renewal_refused = false;  // its files have changed, and are not taken
};

struct process_reading {
  std::chrono::duration<double> start_time{};  // Unix time
  std::size_t resident_bytes = 0;
  double user_seconds = 0;
  double system_seconds = 0;
};
process_reading read_own_process();

// What is read off the node at a scrape.
struct node_reading {
  actors::node_status status;
  std::uint64_t log_disk_bytes = 0;
  std::uint64_t data_disk_bytes = 0;
  std::size_t ephemeral_bytes = 0;
  std::size_t ephemeral_bytes_max = 0;
  std::chrono::milliseconds clock_ahead{};
  actors::disk_reading disk;
  std::size_t memory_bytes_max = 0;  // 0: there is no budget
  struct memory_part {
    std::string name;
    std::size_t bytes = 0;
    std::size_t bytes_max = 0;
  };
  std::vector<memory_part> request_memory{};
  struct file_figures {
    std::uint64_t bytes_checked = 0;
    std::uint64_t checked_ms = 0;   // Unix time; 0: never
    bool is_damaged = false;
    std::uint64_t replaced_ms = 0;  // likewise
  };
  file_figures files{};
  std::chrono::duration<double> longest_turn{};
};

class prometheus_metrics final : public actors::node_metrics {
 public:
  prometheus_metrics();

  void operation_answered(std::size_t operation, kv::durability space, const kv::operation_response& response,
                          std::optional<duration> took) override;
  void append_sent(std::size_t entries) override { append_entries_->Observe(static_cast<double>(entries)); }
  void synced(std::size_t partitions, duration took) override;
  void leader_changed() override { leader_changes_->Increment(); }
  void connections(std::size_t clients, std::size_t nodes) override;
  void secured_connections(std::size_t clients, std::size_t nodes) override;
  void connection_closed(std::string_view reason) override;
  void transactions_ended(const kv::transaction_counts& ended) override;
  void mailbox_seen(std::string_view actor, std::size_t waiting) override;

  // Called on the HTTP server's thread alone. `door` is a constant.
  void http_answered(std::string_view door, int status);
  // Makes the series, and so requires that the labels are bounded (failure_monitor.hpp).
  prometheus::Counter& port_errors(const std::string& door, const std::string& command, const std::string& reason) {
    return port_errors_->Add({{"door", door}, {"command", command}, {"reason", reason}});
  }

  // What is asked at each scrape. To be given before the first one.
  void read_security_by(std::function<security_reading()> read) { read_security_ = std::move(read); }

  // Everything in Prometheus' text form. `reading` may be missing: then what stands in it is left out.
  std::string text(const routing::partition_map& map, const pace_reading& pace, const node_reading* reading) const;

 private:
  // Makes the series when it is first asked for.
  prometheus::Histogram& latency_of(std::size_t operation, kv::durability space);

  static constexpr std::size_t kinds = kv::operation_rows.size();
  static constexpr std::size_t spaces = 3;  // kv::durability
  static constexpr std::size_t outcomes = 32;  // done, not done, and each errc after them

  prometheus::Registry registry_;
  prometheus::Family<prometheus::Counter>* operations_;
  std::array<std::array<std::array<prometheus::Counter*, outcomes>, spaces>, kinds> operation_counts_{};
  prometheus::Family<prometheus::Histogram>* seconds_;
  std::array<std::array<prometheus::Histogram*, spaces>, kinds> operation_seconds_{};
  prometheus::Histogram* append_entries_;
  prometheus::Histogram* sync_seconds_;
  prometheus::Histogram* sync_partitions_;
  prometheus::Counter* leader_changes_;
  prometheus::Counter* transactions_committed_;
  prometheus::Counter* transactions_aborted_;
  std::vector<prometheus::Counter*> commits_;  // by kv::commit_kind
  prometheus::Counter* reservation_restarts_;
  struct connection_gauges {
    prometheus::Gauge* all = nullptr;
    prometheus::Gauge* plain = nullptr;
    std::size_t secured_now = 0;  // on the gateway's thread

    void set(std::size_t all_now);
  };
  connection_gauges client_connections_;
  connection_gauges node_connections_;
  prometheus::Family<prometheus::Counter>* connections_closed_;
  std::map<std::string, prometheus::Histogram*, std::less<>> mailboxes_;
  prometheus::Family<prometheus::Counter>* http_requests_;
  prometheus::Family<prometheus::Counter>* port_errors_;
  std::mutex http_mutex_;
  std::map<std::pair<std::string_view, int>, prometheus::Counter*> http_counts_;  // by door and status
  std::function<security_reading()> read_security_ = [] { return security_reading{}; };
};

// Bytes of the files below a directory; those that vanish meanwhile don't count.
std::uint64_t directory_bytes(const std::string& path);

}  // namespace kahuna::node
