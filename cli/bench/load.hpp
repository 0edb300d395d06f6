// The load itself: workers that keep the client library busy, and what they measured.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>

#include "cli/bench/bench_options.hpp"
#include "cli/bench/history_file.hpp"
#include "cli/bench/latency_histogram.hpp"
#include "client/client.hpp"
#include "core/base/prng.hpp"

namespace kahuna::bench {

struct operation_report {
  latency_histogram latency;             // of operations that were answered, "not found" included
  std::map<errc, std::uint64_t> errors;  // by code
  std::uint64_t retries = 0;             // of transactions: attempts that were aborted, and begun again
  double nodes_cpu_seconds = 0;          // only of a workload that runs one kind of operation at a time

  void note(std::chrono::steady_clock::duration took, std::optional<errc> failure) {
    if (failure)
      ++errors[*failure];
    else
      latency.record(std::chrono::duration_cast<std::chrono::microseconds>(took));
  }
};

struct load_report {
  std::map<std::string, operation_report> operations;  // by name: "set", "get", "get by bucket", "cas", "transfer"
  std::chrono::microseconds measured{0};
  double cpu_cores = 0;  // what this process itself used of the machine, in cores, from the first operation to the last
  double nodes_cpu_cores = 0;  // likewise the nodes, all together; 0 where their process ids are not known
};

// Counts requests under way, and waits for them.
class outstanding {
 public:
  void begin(std::uint64_t most = ~std::uint64_t{0}) {
    std::unique_lock guard(mutex_);
    changed_.wait(guard, [&] { return count_ < most; });
    ++count_;
  }
  void end() {
    const std::lock_guard guard(mutex_);
    --count_;
    changed_.notify_all();
  }
  bool wait_until(std::chrono::steady_clock::time_point until) {
    std::unique_lock guard(mutex_);
    return changed_.wait_until(guard, until, [&] { return count_ == 0; });
  }
  void wait() {
    std::unique_lock guard(mutex_);
    changed_.wait(guard, [&] { return count_ == 0; });
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  std::uint64_t count_ = 0;
};

// The CPU time in the file `stat` of a process or a thread; 0 if it has ended.
double cpu_seconds_in(const std::string& path);

// What this process and the nodes (bench_options::pids) use of the machine from its construction on.
class cpu_watch {
 public:
  explicit cpu_watch(const bench_options& options);
  void report_to(load_report& report) const;
  double nodes_cpu_seconds() const { return nodes_seconds() - nodes_before_; }

 private:
  double nodes_seconds() const;

  const std::vector<int>& pids_;
  std::chrono::steady_clock::time_point began_;
  double own_before_;
  double nodes_before_;
};

// Printable, and not to be packed by more than a quarter.
std::string random_value(prng& dice, std::size_t bytes);

// Writes every key of the key space once, so that reads find something. `history` may be null.
std::optional<error> fill(client::client& client, const bench_options& options, history_file* history);

// Runs warm-up and measurement. `progress` comes about once a second with the operations answered in the last one. `history` may be null.
load_report run_load(client::client& client, const bench_options& options, history_file* history,
                     const std::function<void(std::chrono::seconds, std::uint64_t)>& progress);

}  // namespace kahuna::bench
