#include "cli/bench/age_load.hpp"

#include <filesystem>
#include <fstream>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace kahuna::bench {

namespace {

constexpr std::uint64_t sessions_a_round = 20'000, jobs_a_round = 10'000, gets_a_round = 10'000, lists_a_round = 2'000;
constexpr std::uint64_t tenants = 1'000;
constexpr std::uint32_t sessions_a_page = 10;
constexpr std::int64_t default_session_ms = 30'000;

std::string bucket_of_tenant(std::uint64_t number) { return "sessions/" + std::to_string(number % tenants); }

// The ids are random, so live sessions lie between the expired ones.
std::string key_of_session(std::uint64_t number) {
  return bucket_of_tenant(number) + "/" + std::to_string(prng(number).next());
}

std::optional<errc> wrong_unless(bool is_right) { return is_right ? std::nullopt : std::optional(errc::internal); }

// The CPU time of the threads on which RocksDB flushes and compacts. They last as long as their node.
double compaction_seconds(const std::vector<int>& pids) {
  double seconds = 0;
  std::error_code has_ended;
  for (const int pid : pids)
    for (const auto& thread : std::filesystem::directory_iterator("/proc/" + std::to_string(pid) + "/task", has_ended)) {
      std::string name;
      std::ifstream(thread.path() / "comm") >> name;
      if (name.starts_with("rocksdb:")) seconds += cpu_seconds_in(thread.path() / "stat");
    }
  return seconds;
}

class ageing {
 public:
  ageing(client::client& client, const bench_options& options) : client_(client), options_(options) {}

  load_report run() {
    const cpu_watch used(options_);
    const auto began = clock::now();
    for (auto round = options_.first_round; round < options_.first_round + options_.rounds; ++round) run_round(round);
    report_.measured = std::chrono::duration_cast<std::chrono::microseconds>(clock::now() - began);
    used.report_to(report_);
    // Writes cause the compactions, whichever kind of operation runs meanwhile.
    const auto for_each_write = compaction_seconds_ / (sessions_a_round + 2 * jobs_a_round);
    report_.operations["set"].nodes_cpu_seconds += for_each_write * sessions_a_round;
    for (const auto* name : {"enqueue", "dequeue"}) report_.operations[name].nodes_cpu_seconds += for_each_write * jobs_a_round;
    return std::move(report_);
  }

 private:
  using clock = std::chrono::steady_clock;
  using ended = std::function<void(std::optional<errc>)>;
  using step = std::function<void(std::uint64_t, const ended&)>;

  void run_round(std::uint64_t round) {
    sessions_expire_at_ = clock::now() + std::chrono::milliseconds(session_ms_);
    const auto session = round * sessions_a_round, job = round * jobs_a_round;
    run_kind("set", session, sessions_a_round,
             [this](auto number, const auto& done) { set(key_of_session(number), number, session_ms_, done); });
    run_kind("get present", session + sessions_a_round - gets_a_round, gets_a_round,
             [this](auto number, const auto& done) { get(number, true, done); });
    run_kind("get absent", session + sessions_a_round, gets_a_round,
             [this](auto number, const auto& done) { get(number, false, done); });
    run_kind("list", round * lists_a_round, lists_a_round,
             [this](auto number, const auto& done) { list_sessions(number, done); });
    run_kind("enqueue", job, jobs_a_round, [this](auto number, const auto& done) { set(key_of_job(number), number, 0, done); });
    run_kind("dequeue", job, jobs_a_round, [this](auto number, const auto& done) { dequeue(number, done); });
  }

  // Each worker takes every `concurrency`-th number, in order. So it has a queue to itself.
  void run_kind(const char* name, std::uint64_t first, std::uint64_t count, const step& one) {
    const cpu_watch used(options_);
    const auto compacted_before = compaction_seconds(options_.pids);
    auto& report = report_.operations[name];
    for (std::uint32_t worker = 0; worker < options_.concurrency; ++worker) {
      working_.begin();
      work(report, first + worker, first + count, one);
    }
    working_.wait();
    const auto compacted = compaction_seconds(options_.pids) - compacted_before;
    compaction_seconds_ += compacted;
    report.nodes_cpu_seconds += used.nodes_cpu_seconds() - compacted;
  }

  void work(operation_report& report, std::uint64_t number, std::uint64_t end, const step& one) {
    if (number >= end) return working_.end();
    one(number, [this, &report, number, end, &one, began = clock::now()](std::optional<errc> failure) {
      {
        const std::lock_guard guard(mutex_);
        report.note(clock::now() - began, failure);
      }
      work(report, number + options_.concurrency, end, one);
    });
  }

  template <class Request, class Check>
  void ask(Request request, const ended& done, Check is_right) {
    client_.submit(std::move(request), [done, is_right](const kv::operation_response& response) {
      const auto* failure = std::get_if<error>(&response);
      done(failure != nullptr ? failure->code : wrong_unless(is_right(std::get<typename Request::response_type>(response))));
    });
  }

  void set(std::string key, std::uint64_t number, std::int64_t expires_ms, const ended& done) {
    prng dice(number);
    ask(kv::set_request{.key = std::move(key),
                        .value = random_value(dice, options_.value_bytes),
                        .expires = std::chrono::milliseconds(expires_ms)},
        done, [](const auto&) { return true; });
  }

  void get(std::uint64_t session, bool is_present, const ended& done) {
    ask(kv::get_request{.key = key_of_session(session)}, done,
        [is_present](const auto& got) { return got.is_found == is_present; });
  }

  void list_sessions(std::uint64_t tenant, const ended& done) {
    client_.submit_list({.argument = bucket_of_tenant(tenant), .options = {.limit = sessions_a_page}},
                        [this, done](const result<client::key_list>& page) {
                          if (!page) return done(page.error().code);
                          const bool is_full = page->items.size() == sessions_a_page;
                          done(!is_full && clock::now() > sessions_expire_at_ ? errc::timeout : wrong_unless(is_full));
                        });
  }

  void dequeue(std::uint64_t job, const ended& done) {
    client_.submit_list(
        {.argument = queue_of(job), .options = {.limit = 1}}, [this, job, done](const result<client::key_list>& head) {
          const auto failure =
              head ? wrong_unless(!head->items.empty() && head->items.front().key == key_of_job(job)) : head.error().code;
          // A job that stayed would make every later head of its queue wrong.
          ask(
              kv::delete_request{.key = key_of_job(job)},
              [done, failure](std::optional<errc> deleting) { done(failure ? failure : deleting); },
              [](const auto&) { return true; });
        });
  }

  std::string queue_of(std::uint64_t job) const { return "queues/" + std::to_string(job % options_.concurrency); }
  // All numbers have the same number of digits.
  std::string key_of_job(std::uint64_t job) const { return queue_of(job) + "/" + std::to_string(1'000'000'000'000 + job); }

  client::client& client_;
  const bench_options& options_;
  const std::int64_t session_ms_ = options_.expires_ms != 0 ? options_.expires_ms : default_session_ms;
  load_report report_;
  double compaction_seconds_ = 0;
  clock::time_point sessions_expire_at_;  // the first of this round
  std::mutex mutex_;
  outstanding working_;
};

}  // namespace

load_report run_age_load(client::client& client, const bench_options& options) { return ageing(client, options).run(); }

}  // namespace kahuna::bench
