// A door without a server: exchanges keep their answers, and the test moves the time.
#pragma once

#include <chrono>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "core/base/check.hpp"
#include "ports/door.hpp"
#include "ports/exchange.hpp"
#include "ports/executor.hpp"

namespace kahuna::testing {

// The caller's side of one request.
class web_answer {
 public:
  int status = 0;  // 0: no answer yet
  ports::fields head{};
  std::string body{};  // of a stream: received so far
  bool is_ended = false;
  bool is_cut_off = false;  // ended before the answer was complete

  // Runs the callbacks of write(), until nothing more is written.
  void read() {
    while (!taken_.empty()) {
      const auto next = std::exchange(taken_, {});
      for (const auto& taken : next) taken();
    }
  }

  void hang_up() {
    has_left_ = true;
    taken_.clear();
    if (const auto left = std::exchange(left_, {})) left();
  }

 private:
  friend class memory_exchange;

  std::deque<std::function<void()>> taken_{};
  std::function<void()> left_{};
  bool has_left_ = false;
};

class memory_exchange final : public ports::exchange {
 public:
  memory_exchange(ports::request asked, std::shared_ptr<web_answer> answer)
      : exchange(std::move(asked)), answer_(std::move(answer)) {}

  ~memory_exchange() override { abandon(); }

  void cut_off() override {
    abandon();
    answer_->hang_up();
  }

  void abandon() {
    if (answer_->is_ended || answer_->has_left_) return;
    answer_->is_cut_off = answer_->status != 0;
    if (answer_->status == 0) answer_->status = 500;
    answer_->is_ended = true;
  }

  void answer(int status, ports::fields head, std::string body) override {
    if (is_over() || answer_->status != 0) return;
    begin(status, std::move(head));
    answer_->body = std::move(body);
    end();
  }

  void begin(int status, ports::fields head) override {
    if (is_over() || answer_->status != 0) return;
    answer_->status = status;
    answer_->head = std::move(head);
  }

  void write(std::string piece, std::function<void()> taken) override {
    if (is_over()) return;
    KAHUNA_CHECK(answer_->status != 0);
    answer_->body += piece;
    if (taken) answer_->taken_.push_back(std::move(taken));
  }

  void end() override {
    if (is_over()) return;
    answer_->is_ended = true;
    answer_->taken_.clear();
    answer_->left_ = {};
  }

  void when_left(std::function<void()> left) override {
    if (!is_over()) answer_->left_ = std::move(left);
  }

 private:
  bool is_over() const { return answer_->is_ended || answer_->has_left_; }

  std::shared_ptr<web_answer> answer_;
};

// Hands a request to a door like the server.
inline std::shared_ptr<web_answer> ask(ports::door& door, ports::request asked) {
  auto answer = std::make_shared<web_answer>();
  KAHUNA_CHECK(door.takes(asked), asked.path());
  door.serve(std::make_shared<memory_exchange>(std::move(asked), answer));
  return answer;
}

// Runs everything in the test's thread, workers' jobs too.
class manual_executor final : public ports::executor {
 public:
  void post(task what) override { posted_.push_back(std::move(what)); }

  timer after(std::chrono::milliseconds delay, task what) override {
    auto kept = std::make_shared<task>(std::move(what));
    planned_.emplace(now_ + delay, kept);
    return kept;
  }

  clock::time_point now() const override { return now_; }

  void run() {
    while (!posted_.empty()) {
      const auto next = std::move(posted_.front());
      posted_.pop_front();
      next();
    }
  }

  void pass(std::chrono::milliseconds length) {
    const auto until = now_ + length;
    for (run(); !planned_.empty() && planned_.begin()->first <= until; run()) {
      const auto [due, planned] = *planned_.begin();
      planned_.erase(planned_.begin());
      now_ = due;
      if (const auto what = planned.lock()) (*what)();
    }
    now_ = until;
  }

 private:
  void run_on_worker(task job, task done) override {
    post([this, job = std::move(job), done = std::move(done)] {
      job();
      post(done);
    });
  }

  std::deque<task> posted_;
  std::multimap<clock::time_point, std::weak_ptr<task>> planned_;
  clock::time_point now_{};
};

}  // namespace kahuna::testing
