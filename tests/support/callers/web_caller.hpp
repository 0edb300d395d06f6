// Asks the HTTP API of real nodes without a server: the door runs in the test's process. Requests may be `curl` command lines.
#pragma once

#include <chrono>
#include <condition_variable>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

#include <caf/all.hpp>
#include <caf/io/all.hpp>

#include "ports/api/api_door.hpp"
#include "tests/support/callers/web_exchange.hpp"

namespace kahuna::testing {

// The caller of run_until() is the server's thread.
class waiting_executor final : public ports::executor {
 public:
  void post(task what) override {
    const std::lock_guard guard(mutex_);
    posted_.push_back(std::move(what));
    news_.notify_one();
  }

  timer after(std::chrono::milliseconds delay, task what) override {
    const std::lock_guard guard(mutex_);
    auto kept = std::make_shared<task>(std::move(what));
    planned_.emplace(clock::now() + delay, kept);
    return kept;
  }

  clock::time_point now() const override { return clock::now(); }

  // Whether `is_done` came true in time.
  template <class Done>
  bool run_until(Done is_done, std::chrono::milliseconds timeout) {
    const auto until = clock::now() + timeout;
    while (!is_done()) {
      if (clock::now() >= until) return false;
      run_next(until);
    }
    return true;
  }

 private:
  void run_on_worker(task job, task done) override {
    post([job = std::move(job), done = std::move(done)] {
      job();
      done();
    });
  }

  void run_next(clock::time_point until) {
    task next;
    {
      std::unique_lock guard(mutex_);
      if (!planned_.empty()) until = std::min(until, planned_.begin()->first);
      if (posted_.empty()) news_.wait_until(guard, until);
      if (!posted_.empty()) {
        next = std::move(posted_.front());
        posted_.pop_front();
      } else if (!planned_.empty() && planned_.begin()->first <= clock::now()) {
        if (const auto due = planned_.begin()->second.lock()) next = *due;
        planned_.erase(planned_.begin());
      }
    }
    if (next) next();
  }

  std::mutex mutex_;
  std::condition_variable news_;
  std::deque<task> posted_;
  std::multimap<clock::time_point, std::weak_ptr<task>> planned_;
};

class web_caller {
 public:
  explicit web_caller(const std::string& endpoint) {
    ports::common::front_settings settings;
    settings.cluster.endpoints = {endpoint};
    settings.cluster.system = &system_;
    door_ = std::make_unique<ports::api::api_door>(std::make_shared<ports::common::front>(std::move(settings), thread_));
  }
  ~web_caller() { door_.reset(); }
  web_caller(const web_caller&) = delete;
  web_caller& operator=(const web_caller&) = delete;

  std::shared_ptr<web_answer> begin(ports::request asked) { return testing::ask(*door_, std::move(asked)); }

  // Returns the answer, or the part that came in time.
  web_answer ask(ports::request asked, std::chrono::milliseconds timeout = std::chrono::seconds(20)) {
    const auto answer = begin(std::move(asked));
    run_until([&] { return answer->is_ended; }, *answer, timeout);
    return *answer;
  }
  web_answer ask(const std::string& method, const std::string& target, std::string body = {}, ports::fields head = {}) {
    return ask({method, read(target), std::move(head), std::move(body), {}});
  }
  // As `curl ARGUMENTS` asks (tests/support/callers/curl.hpp).
  web_answer curl(std::string_view arguments) { return ask(request_of(arguments)); }

  template <class Done>
  bool run_until(Done is_done, web_answer& reading, std::chrono::milliseconds timeout) {
    return thread_.run_until(
        [&] {
          reading.read();
          return is_done();
        },
        timeout);
  }

  static ports::target read(std::string_view written);
  static ports::request request_of(std::string_view arguments);

 private:
  struct system_config : caf::actor_system_config {
    system_config() {
      load<caf::io::middleman>();
      set("scheduler.max-threads", 1);
    }
  };

  system_config config_;
  caf::actor_system system_{config_};
  waiting_executor thread_;
  std::unique_ptr<ports::api::api_door> door_;
};

}  // namespace kahuna::testing
