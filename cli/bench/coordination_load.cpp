#include "cli/bench/coordination_load.hpp"

#include <algorithm>
#include <atomic>
#include <charconv>
#include <condition_variable>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <random>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "core/api/validation.hpp"
#include "core/base/prng.hpp"
#include "core/routing/hash_slices.hpp"

namespace kahuna::bench {

namespace {

using steady = std::chrono::steady_clock;
using std::chrono::milliseconds;

constexpr std::uint32_t at_once_max = 256;  // requests before and after the load
constexpr milliseconds session_ttl{15'000};
constexpr milliseconds told_timeout{10'000};

// The numbers identify sessions, so they must differ from those of other runs.
std::uint64_t random_number() {
  std::random_device source;
  return (std::uint64_t{source()} << 32 | source()) | 1;
}

// The measurements of all workers.
class measurement {
 public:
  void begin(steady::time_point from, steady::time_point until) {
    const std::lock_guard guard(mutex_);
    from_ = from;
    until_ = until;
  }
  // `since`: whether it has been over for this long.
  bool is_over(steady::duration since = {}) const {
    const std::lock_guard guard(mutex_);
    return until_ != steady::time_point::max() && steady::now() - until_ >= since;
  }
  void note(const std::string& name, steady::time_point started, const std::optional<error>& failure = std::nullopt) {
    const auto now = steady::now();
    const std::lock_guard guard(mutex_);
    ++answered_;
    if (started < from_ || now > until_) return;
    operations_[name].note(now - started, failure ? std::optional(failure->code) : std::nullopt);
  }
  std::uint64_t answered() const {
    const std::lock_guard guard(mutex_);
    return answered_;
  }
  // Call it after the end.
  std::map<std::string, operation_report> take() { return std::move(operations_); }

 private:
  mutable std::mutex mutex_;
  steady::time_point from_ = steady::time_point::max();
  steady::time_point until_ = steady::time_point::max();
  std::map<std::string, operation_report> operations_;
  std::uint64_t answered_ = 0;
};

std::optional<error> failure_of(const kv::operation_response& response) {
  const auto* failure = std::get_if<error>(&response);
  return failure != nullptr ? std::optional(*failure) : std::nullopt;
}

// --- lock ---------------------------------------------------------------------------------------------------------

class lock_load {
 public:
  lock_load(client::client& client, const bench_options& options, measurement& measured)
      : client_(client), measured_(measured) {
    for (std::uint32_t i = 0; i < options.concurrency; ++i) lockers_.push_back(std::make_unique<locker>());
  }

  void start() {
    for (auto& worker : lockers_) {
      under_way_.begin();
      lock(*worker);
    }
  }
  bool wait_until(steady::time_point until) { return under_way_.wait_until(until); }

 private:
  struct locker {
    std::string key;
    kv::session_reference session{};
    steady::time_point opened_at{};
    std::uint64_t number = 0;  // of the last claim
    steady::time_point started{};
  };

  // Each session is used for half of its TTL, so that none needs a renewal: this measures only locks.
  void lock(locker& w) {
    w.started = steady::now();
    if (measured_.is_over()) return under_way_.end();
    if (w.session.number == 0 || w.started - w.opened_at > session_ttl / 2) {
      w.session = {random_number(), static_cast<std::uint32_t>(session_ttl.count())};
      w.opened_at = w.started;
      w.number = 0;
      w.key = kv::lock_key("bench-lock-" + std::to_string(w.session.number));
    }
    ++w.number;
    client_.submit(kv::claim_request{.key = w.key, .session = w.session, .number = w.number, .floor = w.number},
                   [this, &w](const kv::operation_response& response) {
                     const auto* claimed = std::get_if<kv::claim_response>(&response);
                     if (claimed != nullptr && claimed->is_locked) return unlock(w, *claimed);
                     // No other client knows the lock's name.
                     end(w, failure_of(response).value_or(error{errc::internal, "the lock is not free"}));
                   });
  }

  void unlock(locker& w, const kv::claim_response& claimed) {
    w.session.opened = claimed.opened;
    client_.submit(
        kv::release_request{
            .key = w.key, .token = claimed.token, .session = w.session.number, .number = w.number, .floor = w.number},
        [this, &w](const kv::operation_response& response) { end(w, failure_of(response)); });
  }

  void end(locker& w, const std::optional<error>& failure) {
    measured_.note("lock and unlock", w.started, failure);
    if (failure) w.session = {};  // the outcome is unknown
    lock(w);
  }

  client::client& client_;
  measurement& measured_;
  std::vector<std::unique_ptr<locker>> lockers_;
  outstanding under_way_;
};

// --- told ---------------------------------------------------------------------------------------------------------

class told_load {
 public:
  // Returns once all watchers have begun.
  told_load(client::client& client, const bench_options& options, measurement& measured)
      : client_(client), options_(options), measured_(measured) {
    const auto run = std::to_string(random_number());
    for (std::uint32_t i = 0; i < options.concurrency; ++i) {
      keys_.push_back(std::make_unique<told_key>());
      keys_.back()->name = "bench-told-" + run + "-" + std::to_string(i);
      for (std::uint32_t watcher = 0; watcher < options.watchers; ++watcher) watch(*keys_.back());
    }
    beginning_.wait();
  }
  ~told_load() {
    watchers_.clear();  // first, so that no notification causes another write
    asked_.wait();
  }
  told_load(const told_load&) = delete;
  told_load& operator=(const told_load&) = delete;

  void start() {
    for (auto& key : keys_) {
      under_way_.begin();
      write(*key);
    }
  }
  // Also ends some time after the measurement, since a watcher that was refused never reports.
  bool wait_until(steady::time_point until) { return under_way_.wait_until(until) || measured_.is_over(told_timeout); }

 private:
  struct told_key {
    std::string name;
    std::mutex mutex;
    std::uint64_t written = 0;  // its value begins with this number
    std::uint32_t unheard = 0;  // watchers not yet notified of it
    bool is_answered = true;
    steady::time_point started{};
  };

  void watch(told_key& key) {
    beginning_.begin(at_once_max);
    const auto has_begun = std::make_shared<std::atomic<bool>>(false);
    watchers_.push_back(
        client_.watch({.key = key.name, .with_state = true}, [this, &key, has_begun](const result<client::watch_batch>& batch) {
          if (!has_begun->exchange(true)) beginning_.end();
          hear(key, batch);
        }));
  }

  void write(told_key& key) {
    if (measured_.is_over()) return under_way_.end();
    std::string value;
    {
      const std::lock_guard guard(key.mutex);
      value = std::to_string(++key.written) + " ";
      key.unheard = options_.watchers;
      key.is_answered = false;
      key.started = steady::now();
    }
    asked_.begin();
    value.resize(std::max<std::size_t>(value.size(), options_.value_bytes), 'v');
    client_.submit(kv::set_request{.key = key.name, .value = value}, [this, &key](const kv::operation_response& response) {
      const auto failure = failure_of(response);
      std::unique_lock guard(key.mutex);
      key.is_answered = true;
      // Watchers may never be notified of a failed write.
      if (failure) key.unheard = 0;
      const auto started = key.started;
      const bool is_done = key.unheard == 0;
      guard.unlock();
      measured_.note("set", started, failure);
      if (is_done) write(key);
      asked_.end();
    });
  }

  void hear(told_key& key, const result<client::watch_batch>& batch) {
    if (!batch) return measured_.note("told", steady::now(), batch.error());
    for (const auto& change : batch->changes) {
      const auto text = change.value.view();
      std::uint64_t number = 0;
      std::from_chars(text.data(), text.data() + text.size(), number);
      std::unique_lock guard(key.mutex);
      if (number != key.written || key.unheard == 0 || --key.unheard != 0) continue;
      const auto started = key.started;
      const bool is_done = key.is_answered;
      guard.unlock();
      measured_.note("told", started);
      if (is_done) write(key);
    }
  }

  client::client& client_;
  const bench_options& options_;
  measurement& measured_;
  std::vector<std::unique_ptr<told_key>> keys_;
  outstanding beginning_;
  outstanding asked_;
  outstanding under_way_;
  std::vector<client::watch_handle> watchers_;
};

// --- sessions -----------------------------------------------------------------------------------------------------

class session_load {
 public:
  session_load(client::client& client, const bench_options& options, measurement& measured, std::uint32_t partitions)
      : client_(client),
        measured_(measured),
        slices_{partitions},
        ttl_(options.expires_ms != 0 ? options.expires_ms : session_ttl.count()) {
    sessions_.resize(options.concurrency);
    prng dice(random_number());
    for (auto& session : sessions_) session = {dice.next() | 1, static_cast<std::uint32_t>(ttl_.count())};
    opener_ = std::thread([this] { open_all(); });
  }
  ~session_load() {
    if (opener_.joinable()) opener_.join();
  }
  session_load(const session_load&) = delete;
  session_load& operator=(const session_load&) = delete;

  // Renews due sessions until then; if `is_opening`, ends early once all are open. Returns whether all are open.
  bool renew_until(steady::time_point until, bool is_opening) {
    std::unique_lock guard(mutex_);
    while (steady::now() < until && !(is_opening && opened_ == sessions_.size())) {
      const auto next = due_.empty() ? until : std::min(until, due_.front().first);
      if (steady::now() < next) {
        changed_.wait_until(guard, next);
        continue;
      }
      if (due_.empty()) continue;
      const auto [at, index] = due_.front();
      due_.pop_front();
      guard.unlock();
      renew(index);
      guard.lock();
    }
    return opened_ == sessions_.size();
  }

  // Returns the errors of opening sessions.
  const std::map<errc, std::uint64_t>& end_all() {
    opener_.join();
    under_way_.wait();
    for (std::size_t i = 0; i < sessions_.size(); ++i) {
      under_way_.begin(at_once_max);
      client_.submit(kv::end_session_request{partition_of(i), sessions_[i]},
                     [this](const kv::operation_response&) { under_way_.end(); });
    }
    under_way_.wait();
    return failures_;
  }

 private:
  std::string key_of(std::size_t index) const { return "bench-session-" + std::to_string(sessions_[index].number); }
  partition_id partition_of(std::size_t index) const { return routing::partition_of_key(slices_, key_of(index)); }

  void open_all() {
    for (std::size_t i = 0; i < sessions_.size(); ++i) {
      opening_.begin(at_once_max);
      client_.submit(kv::attach_request{{.key = key_of(i), .value = "v"}, sessions_[i]},
                     [this, i](const kv::operation_response& response) {
                       const auto* attached = std::get_if<kv::attach_response>(&response);
                       if (attached != nullptr) sessions_[i].opened = attached->opened;
                       const std::lock_guard guard(mutex_);
                       if (const auto failure = failure_of(response)) ++failures_[failure->code];
                       ++opened_;
                       if (attached != nullptr) due_.emplace_back(steady::now() + ttl_ / 3, i);
                       changed_.notify_all();
                       opening_.end();
                     });
    }
    opening_.wait();
  }

  void renew(std::size_t index) {
    under_way_.begin();
    const auto started = steady::now();
    client_.submit(kv::renew_request{partition_of(index), sessions_[index]},
                   [this, index, started](const kv::operation_response& response) {
                     const auto failure = failure_of(response);
                     measured_.note("renew", started, failure);
                     {
                       const std::lock_guard guard(mutex_);
                       // A lost session stays lost.
                       if (!failure || failure->code != errc::lost) due_.emplace_back(started + ttl_ / 3, index);
                       changed_.notify_all();
                     }
                     under_way_.end();
                   });
  }

  client::client& client_;
  measurement& measured_;
  routing::hash_slices slices_;
  milliseconds ttl_;
  std::vector<kv::session_reference> sessions_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<std::pair<steady::time_point, std::size_t>> due_;  // nearly by time: a third of a TTL after the last renewal
  std::size_t opened_ = 0;                                      // or refused
  std::map<errc, std::uint64_t> failures_;                      // when opening
  outstanding opening_;
  outstanding under_way_;
  std::thread opener_;
};

// ------------------------------------------------------------------------------------------------------------------

class seconds_report {
 public:
  seconds_report(const measurement& measured, const std::function<void(std::chrono::seconds, std::uint64_t)>& progress)
      : measured_(measured), progress_(progress) {}

  steady::time_point next() const { return began_ + second_; }
  void tell() {
    const auto answered = measured_.answered();
    progress_(second_, answered - before_);
    before_ = answered;
    ++second_;
  }

 private:
  const measurement& measured_;
  const std::function<void(std::chrono::seconds, std::uint64_t)>& progress_;
  steady::time_point began_ = steady::now();
  std::chrono::seconds second_{1};
  std::uint64_t before_ = 0;
};

}  // namespace

load_report run_coordination_load(client::client& client, const bench_options& options,
                                  const std::function<void(std::chrono::seconds, std::uint64_t)>& progress) {
  measurement measured;
  load_report report;
  report.measured = options.duration;
  std::optional<cpu_watch> used;
  const auto begin = [&] {
    used.emplace(options);
    const auto from = steady::now() + options.warmup;
    measured.begin(from, from + options.duration);
    return from + options.duration;
  };
  const auto run = [&](auto& load) {
    begin();
    load.start();
    seconds_report seconds(measured, progress);
    while (!load.wait_until(seconds.next())) seconds.tell();
    used->report_to(report);
  };
  if (options.workload == workload::lock) {
    lock_load load(client, options, measured);
    run(load);
  } else if (options.workload == workload::told) {
    told_load load(client, options, measured);
    run(load);
  } else {
    const auto cluster = client.inspect_cluster();
    if (!cluster) {
      report.operations["open"].errors[cluster.error().code] = 1;
      return report;
    }
    session_load load(client, options, measured, static_cast<std::uint32_t>(cluster->partitions.size()));
    seconds_report seconds(measured, progress);
    while (!load.renew_until(seconds.next(), true)) seconds.tell();
    const auto until = begin();
    while (steady::now() < until) {
      load.renew_until(std::min(until, seconds.next()), false);
      if (steady::now() >= seconds.next()) seconds.tell();
    }
    used->report_to(report);
    const auto& failures = load.end_all();
    report.operations = measured.take();
    if (!failures.empty()) report.operations["open"].errors = failures;
    return report;
  }
  report.operations = measured.take();
  return report;
}

}  // namespace kahuna::bench
