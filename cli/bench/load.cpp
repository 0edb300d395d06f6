#include "cli/bench/load.hpp"

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <fstream>
#include <memory>
#include <optional>
#include <sstream>
#include <string>
#include <thread>

#include "core/base/text/formatted.hpp"

namespace kahuna::bench {

namespace {

using clock = std::chrono::steady_clock;
using std::chrono::microseconds;

constexpr std::uint64_t keys_of_a_bucket = 100;

// 12 bytes; with the bucket workload 100 of them share a bucket.
std::string key_of(const bench_options& options, std::uint64_t number) {
  const bool is_of_bucket = options.workload == workload::bucket || ((options.workload == workload::transfer || options.workload == workload::transfer_once) && options.is_same_bucket);
  if (is_of_bucket) return formatted("b{:06}/k{:02}", number / keys_of_a_bucket, number % keys_of_a_bucket);
  return formatted("key-{:08}", number);
}

kv::set_request set_of(const bench_options& options, std::uint64_t number, prng& dice) {
  kv::set_request set;
  set.key = key_of(options, number);
  set.value = random_value(dice, options.value_bytes);
  set.space = options.durability;
  set.expires = std::chrono::milliseconds(options.expires_ms);
  return set;
}

double process_cpu_seconds() {
  rusage used{};
  ::getrusage(RUSAGE_SELF, &used);
  const auto seconds = [](const timeval& t) { return static_cast<double>(t.tv_sec) + static_cast<double>(t.tv_usec) / 1e6; };
  return seconds(used.ru_utime) + seconds(used.ru_stime);
}

struct worker {
  worker(std::uint64_t seed, std::uint64_t n) : dice(seed), number(n) { revisions.fill(kv::no_revision); }

  prng dice;
  std::uint64_t number;
  clock::time_point due{};  // of its next operation, in the open loop
  // The keys of its own that it swaps, and the revision that each was last seen at.
  std::array<std::int64_t, 8> revisions;
  std::size_t swapped = 0;  // which of them is under way
  std::map<std::string, operation_report> operations;
  // The transaction under way: what it reads and then writes, how far it is, and when it was first begun.
  std::vector<std::string> accounts;
  std::uint64_t attempts = 1;  // of the transaction that is under way
  kv::operation asked;         // that is under way, where there is a history
};

struct planned_operation {
  const char* name;
  kv::operation op;
};

planned_operation plan(const bench_options& options, worker& w) {
  auto& dice = w.dice;
  const auto number = dice.below(options.key_space);
  const bool is_ephemeral = options.durability == kv::durability::ephemeral;
  if (options.workload == workload::bucket) {
    kv::get_by_bucket_request get;
    get.bucket = formatted("b{:06}", number / keys_of_a_bucket);
    get.space = options.durability;
    return {is_ephemeral ? "eget by bucket" : "get by bucket", std::move(get)};
  }
  if (options.workload == workload::cas) {
    w.swapped = dice.below(w.revisions.size());
    auto set = set_of(options, w.number * w.revisions.size() + w.swapped, dice);
    set.if_revision = w.revisions[w.swapped];
    return {is_ephemeral ? "ecas" : "cas", std::move(set)};
  }
  // The keys of the other workloads hold no numbers.
  if (options.workload == workload::add) return {is_ephemeral ? "eadd" : "add", kv::add_request{.key = "count-" + std::to_string(number), .space = options.durability}};
  const bool is_read = options.workload == workload::get || (options.workload == workload::mixed && dice.chance(options.read_percent, 100));
  if (!is_read) return {is_ephemeral ? "eset" : "set", set_of(options, number, dice)};
  kv::get_request get;
  get.key = key_of(options, number);
  get.space = options.durability;
  return {is_ephemeral ? "eget" : "get", std::move(get)};
}

// What all workers share. Callbacks come on the client's threads, one for each of its connections to a node.
class load {
 public:
  load(client::client& client, const bench_options& options, history_file* history)
      : client_(client), options_(options), history_(history), starts_at_(clock::now()), measures_from_(starts_at_ + options.warmup),
        ends_at_(measures_from_ + options.duration) {}

  load_report run(const std::function<void(std::chrono::seconds, std::uint64_t)>& progress) {
    const cpu_watch used(options_);
    prng root(options_.seed);
    workers_.reserve(options_.concurrency);
    for (std::uint32_t i = 0; i < options_.concurrency; ++i) workers_.push_back(std::make_unique<worker>(root.next(), i));
    for (std::uint32_t i = 0; i < options_.concurrency; ++i) {
      if (options_.rate != 0) workers_[i]->due = starts_at_ + interval() * i / options_.concurrency;
      under_way_.begin();
      next(*workers_[i]);
    }
    std::uint64_t before = 0;
    for (auto second = std::chrono::seconds(1); !under_way_.wait_until(starts_at_ + second); ++second) {
      const auto answered = answered_.load(std::memory_order_relaxed);
      progress(second, answered - before);
      before = answered;
    }
    load_report report;
    report.measured = std::chrono::duration_cast<microseconds>(options_.duration);
    used.report_to(report);
    for (auto& worker : workers_)
      for (auto& [name, part] : worker->operations) {
        auto& whole = report.operations[name];
        whole.latency.merge(part.latency);
        for (const auto& [code, count] : part.errors) whole.errors[code] += count;
        whole.retries += part.retries;
      }
    return report;
  }

 private:
  // Of one worker's operations.
  clock::duration interval() const {
    return std::chrono::duration_cast<clock::duration>(std::chrono::duration<double>(static_cast<double>(options_.concurrency) / options_.rate));
  }

  void next(worker& w) {
    const auto now = clock::now();
    if (now >= ends_at_) return under_way_.end();
    auto started = now;
    if (options_.rate != 0) {
      started = w.due;
      w.due += interval();
      if (now < started) {
        // Sleeping on the client's thread would hold up the others: a thread of its own waits.
        std::thread([this, &w, started] {
          std::this_thread::sleep_until(started);
          submit(w, started);
        }).detach();
        return;
      }
    }
    submit(w, started);
  }

  void submit(worker& w, clock::time_point started) {
    if (options_.workload == workload::rmw || options_.workload == workload::transfer) {
      choose_accounts(w);
      return transact(w, started);
    }
    if (options_.workload == workload::transfer_once) return transfer_once(w, started);
    if (options_.workload == workload::limiter) return count_to_limit(w, started);
    auto planned = plan(options_, w);
    if (history_ != nullptr) w.asked = planned.op;
    client_.submit(std::move(planned.op), [this, &w, started, name = planned.name](const kv::operation_response& response) {
      const auto now = clock::now();
      // In the open loop it may have been sent later than this, which is no lie.
      if (history_ != nullptr) history_->note(w.asked, started, response);
      // A swap that was not done tells the revision, too: the next one of that key is.
      if (const auto* set = std::get_if<kv::set_response>(&response)) w.revisions[w.swapped] = set->revision;
      const auto* failure = std::get_if<error>(&response);
      end_operation(w, started, name, failure != nullptr ? std::optional(failure->code) : std::nullopt, now);
    });
  }

  // --- transactions: read all accounts in one step, write them with the commit; begun again where they are aborted

  void choose_accounts(worker& w) {
    const auto first = w.dice.below(options_.key_space);
    w.accounts = {key_of(options_, first)};
    if (options_.workload == workload::rmw) return;
    auto low = std::uint64_t{0};
    auto count = options_.key_space;
    if (options_.is_same_bucket) {
      low = first / keys_of_a_bucket * keys_of_a_bucket;
      count = std::min(keys_of_a_bucket, options_.key_space - low);
    }
    // A bucket that the key space cuts down to one key has no pair: that key is moved onto itself then.
    const auto second = count < 2 ? first : low + (first - low + 1 + w.dice.below(count - 1)) % count;
    w.accounts.push_back(key_of(options_, second));
  }

  void transact(worker& w, clock::time_point started) {
    client::transaction_options options;
    options.locking = options_.locking;
    w.attempts = 0;
    client_.submit_transaction(
        [this, &w](client::transaction& t, client::client::attempt_ended ended) {
          ++w.attempts;
          move_amounts(w, t, std::move(ended));
        },
        options, [this, &w, started](const result<kv::commit_response>& committed) {
          end_operation(w, started, options_.workload == workload::rmw ? "rmw" : "transfer", committed ? std::nullopt : std::optional(committed.error().code));
        });
  }

  void move_amounts(worker& w, client::transaction& t, client::client::attempt_ended ended) {
    kv::several_step read;
    for (const auto& account : w.accounts) {
      read.operations.push_back(kv::wanted_lock{.space = options_.durability, .key = account});
      read.operations.push_back(kv::get_request{.key = account, .space = options_.durability});
    }
    t.submit(std::move(read), [this, &w, &t, ended = std::move(ended)](const kv::operation_response& response) {
      if (const auto* failure = std::get_if<error>(&response)) return ended(*failure);
      for (const auto& account : w.accounts)
        t.set_at_commit({.key = account, .value = random_value(w.dice, options_.value_bytes), .space = options_.durability});
      ended(std::nullopt);
    });
  }

  // The keys of the other workloads hold no numbers. An account may be overdrawn so far that no transfer is refused.
  void transfer_once(worker& w, clock::time_point started) {
    choose_accounts(w);
    std::vector<kv::step_operation> both;
    both.emplace_back(kv::add_request{.key = "sum-" + w.accounts[0], .space = options_.durability, .amount = -1, .min = -1'000'000'000});
    both.emplace_back(kv::add_request{.key = "sum-" + w.accounts[1], .space = options_.durability, .amount = 1});
    client_.submit_run_and_commit(std::move(both), {.locking = options_.locking}, {}, [this, &w, started](const result<kv::run_and_commit_response>& done) {
      end_operation(w, started, "transfer-once", failure_in(done));
    });
  }

  // The limit is never reached, so that each call writes.
  void count_to_limit(worker& w, clock::time_point started) {
    static const shared_bytes text("LET used = GET @key\n"
                                   "IF NOT FOUND THEN LET used = 0 END\n"
                                   "IF used >= @limit THEN RETURN false END\n"
                                   "SET @key used + 1 EX 60000\n"
                                   "RETURN true");
    kv::script_step script{text, {{"key", "limit-" + std::to_string(w.dice.below(options_.key_space))}, {"limit", "1000000000000"}}};
    client_.submit_script(std::move(script), {}, [this, &w, started](const result<kv::script_response>& done) {
      end_operation(w, started, "limiter", failure_in(done));
    });
  }

  template <class Response>
  static std::optional<errc> failure_in(const result<Response>& done) {
    if (!done) return done.error().code;
    return done->is_done() ? std::nullopt : std::optional(errc::aborted);
  }

  void end_operation(worker& w, clock::time_point started, const char* name, std::optional<errc> failure, clock::time_point now = clock::now()) {
    answered_.fetch_add(1, std::memory_order_relaxed);
    if (started >= measures_from_ && now <= ends_at_) {
      auto& part = w.operations[name];
      part.retries += w.attempts - 1;
      part.note(now - started, failure);
    }
    next(w);
  }

  client::client& client_;
  const bench_options& options_;
  history_file* history_;
  const clock::time_point starts_at_;
  const clock::time_point measures_from_;
  const clock::time_point ends_at_;
  std::vector<std::unique_ptr<worker>> workers_;
  std::atomic<std::uint64_t> answered_{0};
  outstanding under_way_;
};

}  // namespace

// Ten characters of a throw: one for each would be a noticeable part of what an operation costs here.
std::string random_value(prng& dice, std::size_t bytes) {
  std::string value(bytes, '\0');
  std::uint64_t thrown = 0;
  for (std::size_t i = 0; i < bytes; ++i, thrown >>= 6) {
    if (i % 10 == 0) thrown = dice.next();
    value[i] = static_cast<char>('0' + thrown % 64);
  }
  return value;
}

cpu_watch::cpu_watch(const bench_options& options)
    : pids_(options.pids), began_(clock::now()), own_before_(process_cpu_seconds()), nodes_before_(nodes_seconds()) {}

void cpu_watch::report_to(load_report& report) const {
  const auto elapsed = std::chrono::duration<double>(clock::now() - began_).count();
  report.cpu_cores = (process_cpu_seconds() - own_before_) / elapsed;
  report.nodes_cpu_cores = nodes_cpu_seconds() / elapsed;
}

double cpu_seconds_in(const std::string& path) {
  std::ifstream in(path);
  std::string text;
  std::getline(in, text);
  // The program's name, in brackets, may hold blanks. 11 fields are between it and the two times.
  std::istringstream fields(text.substr(std::min(text.size(), text.rfind(')') + 1)));
  std::string skipped;
  for (int i = 0; i < 11; ++i) fields >> skipped;
  double user = 0, system = 0;
  return fields >> user >> system ? (user + system) / static_cast<double>(::sysconf(_SC_CLK_TCK)) : 0;
}

double cpu_watch::nodes_seconds() const {
  double seconds = 0;
  for (const int pid : pids_) seconds += cpu_seconds_in("/proc/" + std::to_string(pid) + "/stat");
  return seconds;
}

std::optional<error> fill(client::client& client, const bench_options& options, history_file* history) {
  constexpr std::uint64_t at_once = 256;
  outstanding under_way;
  std::atomic<bool> has_failed = false;
  std::optional<error> failure;
  prng dice(options.seed);
  for (std::uint64_t number = 0; number < options.key_space && !has_failed; ++number) {
    const kv::operation op = set_of(options, number, dice);
    under_way.begin(at_once);
    const auto began = clock::now();
    client.submit(op, [&, began, asked = history != nullptr ? op : kv::operation()](const kv::operation_response& response) {
      if (history != nullptr) history->note(asked, began, response);
      if (const auto* e = std::get_if<error>(&response); e != nullptr && !has_failed.exchange(true)) failure = *e;
      under_way.end();
    });
  }
  under_way.wait();
  return failure;
}

load_report run_load(client::client& client, const bench_options& options, history_file* history,
                     const std::function<void(std::chrono::seconds, std::uint64_t)>& progress) {
  return load(client, options, history).run(progress);
}

}  // namespace kahuna::bench
