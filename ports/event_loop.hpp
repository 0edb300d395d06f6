// The HTTP server's event loop: sockets by epoll, tasks, timers and workers. Its owner calls turn() when descriptor() is
// readable, always on the same thread.
//
// That thread is CAF's network thread (web_system.hpp), which clients and doors then share. CAF cannot own the connections: it
// closes one as soon as the other side ends its sending half, before the answer.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

#include "core/base/event_log.hpp"
#include "messages/os/owned_descriptor.hpp"
#include "ports/executor.hpp"

namespace kahuna::ports {

class event_loop final : public executor {
 public:
  // Gets the events of epoll_ctl(2), level-triggered, for a descriptor's number.
  using handler = std::function<void(std::uint64_t number, std::uint32_t events)>;

  // `events` must outlive the loop. It logs exceptions, which end only their task.
  event_loop(std::size_t workers, event_log& events);
  // Uses the workers of `first`, which must be stopped before this loop.
  event_loop(event_loop& first, event_log& events);
  ~event_loop() override;
  event_loop(const event_loop&) = delete;
  event_loop& operator=(const event_loop&) = delete;

  // Waits for running jobs, and drops everything else, also what is posted later. Requires that turn() is not called any more.
  void stop();

  int descriptor() const { return epoll_; }
  // Waits up to `timeout`, then handles all events and due timers.
  void turn(std::chrono::milliseconds timeout = {});

  void handle_by(handler handles) { handles_ = std::move(handles); }

  // On the loop's own thread, post() then calls `wakes` instead of making a system call. `wakes` must have run_posted() called
  // there soon. It also allows try_run(). nullptr ends both.
  void wake_by(task wakes);
  void run_posted();
  // False: the kernel refuses more descriptors. Closing a descriptor removes it.
  [[nodiscard]] bool watch(int descriptor, std::uint32_t events, std::uint64_t number);
  void change(int descriptor, std::uint32_t events, std::uint64_t number);

  void post(task what) override;
  bool try_run(const task& what) override;
  timer after(std::chrono::milliseconds delay, task what) override;
  clock::time_point now() const override { return clock::now(); }

 private:
  using moment = std::pair<clock::time_point, std::uint64_t>;  // the number makes it unique
  using plan = std::map<moment, task>;
  struct planned;
  struct job {
    task run;
    task done;
    event_loop* of;
  };

  struct job_queue {
    std::deque<job> jobs;
    std::condition_variable wanted;
  };
  static constexpr std::size_t probe_workers = 2;

  void run_on_worker(task run, task done) override { first_.enqueue(first_.usual_, {std::move(run), std::move(done), this}); }
  void run_for_probe(task run, task done) override { first_.enqueue(first_.probes_, {std::move(run), std::move(done), this}); }
  void enqueue(job_queue& queue, job next);
  // Logs an exception.
  void run_safely(const task& what);
  void run_due();
  void set_alarm();
  void serve_jobs(job_queue& queue);

  event_loop& first_;  // has the workers
  event_log& events_;
  owned_descriptor epoll_;
  owned_descriptor bell_;    // readable when something was posted
  owned_descriptor alarm_;   // readable when the first timer is due
  bool is_stopped_ = false;  // no other thread runs by then
  handler handles_;
  std::shared_ptr<plan> plan_ = std::make_shared<plan>();  // shared, since timers may outlive the loop
  std::uint64_t next_timer_ = 0;
  clock::time_point alarm_at_ = clock::time_point::max();

  std::mutex mutex_;  // guards the members below
  std::vector<task> posted_;
  task wakes_;
  std::thread::id thread_;  // the loop's, with `wakes_`
  job_queue usual_;
  job_queue probes_;
  bool is_ending_ = false;
  std::vector<std::thread> workers_;
};

}  // namespace kahuna::ports
