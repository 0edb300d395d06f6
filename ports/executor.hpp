// The HTTP server's thread, and its workers. Doors run on that thread, so their state needs no locks. So do callbacks of
// clients in the server's actor system.
//
// Nothing may occupy the thread for more than a millisecond: scrypt, signatures and JSON above 64 KiB are for workers.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

namespace kahuna::ports {

class executor {
 public:
  using task = std::function<void()>;
  using clock = std::chrono::steady_clock;
  // Keeps a task scheduled; destroying it cancels the task.
  using timer = std::shared_ptr<void>;

  virtual ~executor() = default;

  // From any thread: runs `what` on the server's thread, after this returns and in order. Dropped if the server ends first.
  virtual void post(task what) = 0;
  // From any thread: runs `what` now if the caller is on the server's thread but outside the server's own code, as an actor of
  // that thread is. False: it has not run, and has to be posted.
  [[nodiscard]] virtual bool try_run(const task& /*what*/) { return false; }

  // Probes have workers of their own, so that they are answered while all others are busy.
  enum class lane : std::uint8_t { usual, probes };

  // Runs `job` on a worker, then `done` with its result on the server's thread. If the job throws, `failed` runs instead; a
  // request that only these functions own fails without it. All are dropped if the server ends first.
  template <class Job, class Done>
  void work(Job job, Done done, lane on = lane::usual, task failed = {}) {
    using value = decltype(job());
    auto made = std::make_shared<std::unique_ptr<value>>();
    task run = [made, job = std::move(job)]() mutable { *made = std::make_unique<value>(job()); };
    task then = [made, done = std::move(done), failed = std::move(failed)]() mutable {
      if (*made != nullptr)
        done(std::move(**made));
      else if (failed)
        failed();
    };
    on == lane::probes ? run_for_probe(std::move(run), std::move(then)) : run_on_worker(std::move(run), std::move(then));
  }

  // Only on the server's thread.
  [[nodiscard]] virtual timer after(std::chrono::milliseconds delay, task what) = 0;
  virtual clock::time_point now() const = 0;

 protected:
  // `done` runs also if `job` throws.
  virtual void run_on_worker(task job, task done) = 0;
  virtual void run_for_probe(task job, task done) { run_on_worker(std::move(job), std::move(done)); }
};

}  // namespace kahuna::ports
