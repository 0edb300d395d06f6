// Lets the threads of the Redis port share the node's table of subscriptions. It wakes the sessions that have output, and the
// feed (message_feed.hpp) if that has work.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/access/rights.hpp"
#include "core/base/memory_claim.hpp"
#include "core/redis/subscriptions.hpp"
#include "ports/common/front.hpp"

namespace kahuna::ports::redis {

// Refuses a user who may not read the channel, or every channel that the pattern can match.
std::optional<error> why_not_readable(const access::rights& rights, const kahuna::redis::topic& what);

class message_hub {
 public:
  using table = kahuna::redis::subscriptions;
  using waker = std::function<void()>;
  using users = std::shared_ptr<const access::access_record>;
  // What the feed has to do next.
  struct work {
    std::vector<std::pair<kahuna::redis::topic, std::size_t>> counts{};
    std::vector<std::function<void(bool)>> waiters{};  // for any thread
    timestamp since{};                                 // of the newest subscription; 0: none was made
  };

  // `first` is the front of the feed's thread.
  explicit message_hub(const common::front& first);

  // Calls `call` with the table, under the lock, and returns its result.
  template <class Call>
  auto use(Call call) {
    const turn one(*this);
    return call(table_);
  }

  // `wake` runs on `thread`, while its owner keeps it. `judged_by`: the users by which the topics were allowed; may be nullptr.
  // Sets `replies`, or returns the error for a lack of room.
  std::optional<kahuna::redis::reply> subscribe(const table::caller& who, const std::vector<kahuna::redis::topic>& topics,
                                                timestamp since, const users& judged_by, executor& thread,
                                                const std::shared_ptr<waker>& wake, std::string& replies);
  void remove(table::subscriber_id id);
  // `done` runs once the changed counts are stored, and the messages before them are in the table. It runs too if that fails.
  void settle(std::function<void(bool)> done);

  // --- for the feed
  // `wake` runs on the feed's thread. Must be called before the hub is shared.
  void wake_feed_by(waker wake) { wake_feed_ = std::move(wake); }
  work take_work();
  bool is_idle();
  // Drops the subscribers whose users have lost a right.
  void judge(const users& newest);

 private:
  struct listener {
    executor* thread;
    std::weak_ptr<waker> wake;
  };
  // Holds the lock, and carries out what follows from the changes that were made under it.
  class turn {
   public:
    explicit turn(message_hub& of) : of_(of), guard_(of.mutex_) {}
    turn(const turn&) = delete;
    turn& operator=(const turn&) = delete;
    ~turn() { of_.end_turn(); }

   private:
    message_hub& of_;
    const std::lock_guard<std::mutex> guard_;
  };

  void end_turn();

  executor& feed_thread_;
  waker wake_feed_;
  std::mutex mutex_;
  table table_;
  memory_claim claim_;
  std::map<table::subscriber_id, listener> listeners_;
  work work_;  // without its counts
  bool is_feed_woken_ = false;
  users judged_by_;  // nullptr: some subscriptions were not judged by the newest
};

}  // namespace kahuna::ports::redis
