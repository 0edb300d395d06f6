// What is to run next on the thread of CAF's multiplexer, for actors that talk to each other there.
//
// The multiplexer alone asks the kernel for news between any two of its rounds, in which each actor that has messages gets one turn. An operation
// takes about five of them, from the frame that asked to the frames that are sent: so the kernel was asked five times, and whatever came meanwhile
// followed one round later, in an entry, a frame and a sync of its own. Here they all have their turns, in the order in which they were given something to do,
// until none has anything left, or some milliseconds have passed; then the kernel is asked, for all of it at once (docs/internals/architecture.md).
//
// A heartbeat takes several turns too: those of the tick, of a Raft peer and of a link. If each of them queued up after the partitions, the waits
// would add up to an election timeout. So long turns have a queue of their own. Other threads add to these queues directly, because the multiplexer
// takes only one actor a round from its pipe.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <mutex>
#include <optional>

#include <caf/all.hpp>
#include <caf/io/all.hpp>

namespace kahuna::messages {

// An actor with long turns, of some milliseconds, has one when no actor with short turns waits, or after turn_list::turns_max of those.
enum class turn_length : std::uint8_t { brief, lengthy };

// Who is to have a turn, first come first served. One for each such thread; any thread may add to it.
class turn_list final : public caf::ref_counted, public caf::resumable {
 public:
  // So many turns, and the kernel is asked all the same: whoever gives itself something to do again and again must not keep the network waiting.
  static constexpr int turns_max = 512;
  // Likewise after this time: a turn that deals with a large value may take long, and heartbeats are not to wait for several.
  static constexpr std::chrono::milliseconds time_max{10};
  // A turn that takes so long may never end. Nobody stands in then, so the node falls silent and others take its leaderships.
  static constexpr std::chrono::seconds stand_in_max{1};

  using clock = std::chrono::milliseconds();
  // The system's, precise to some milliseconds, and cheap enough to be asked after each turn.
  static clock coarse_time;

  explicit turn_list(clock* now = coarse_time) : now_(now) {}

  // Takes over the reference that the caller has added. Whether this list has to be resumed now, because it was not going to be.
  [[nodiscard]] bool add(caf::resumable* who, turn_length length = turn_length::brief);

  // Gives turns, also to those who are added meanwhile. `resume_later`: there were too many.
  resume_result resume(caf::execution_unit* unit, std::size_t throughput_max) override;
  subtype_t subtype() const override { return function_object; }

  // For another thread (actors/spare_thread.hpp). If a lengthy turn has taken twice time_max, this calls `poll`, gives the brief
  // turns and returns true. resume() does not continue meanwhile. A lengthy turn must therefore not use the multiplexer, and may
  // send to a broker only if that is a turn_taking_broker.
  bool stand_in(caf::execution_unit* unit, const std::function<void()>& poll);

  void intrusive_ptr_add_ref_impl() override { ref(); }
  void intrusive_ptr_release_impl() override { deref(); }

 private:
  using queue = std::deque<caf::intrusive_ptr<caf::resumable>>;

  void give_turn(queue& waiting, caf::execution_unit* unit, std::unique_lock<std::mutex>& lock);

  clock* now_;
  std::mutex mutex_;
  queue brief_, lengthy_;
  std::size_t throughput_max_ = 1;
  std::optional<std::chrono::milliseconds> lengthy_since_;  // set during a lengthy turn
  bool has_stand_in_ = false;
  std::condition_variable stand_in_left_;
  int overtakers_ = 0;  // short turns that the first of lengthy_ has waited for
  bool is_to_be_resumed_ = false;
};

struct network_config : caf::actor_system_config {
  // Set if partitions share the network's thread. It then has all their turns, including the first.
  caf::intrusive_ptr<turn_list> shared_turns;
};

// nullptr: the system runs no partitions on the network's thread.
turn_list* shared_turns_of(const caf::actor_system& system);

// Given to CAF in place of the multiplexer wherever an actor of that thread is to have a turn.
class network_turns : public caf::execution_unit {
 public:
  explicit network_turns(caf::io::network::multiplexer& network, turn_length length = turn_length::brief);
  ~network_turns() override;

  // From any thread; on others the multiplexer is woken up. Takes over the reference that the caller has added.
  void exec_later(caf::resumable* who) override;

  caf::io::network::multiplexer& network() { return *network_; }

 private:
  caf::io::network::multiplexer* network_;
  const turn_length length_;
  std::atomic<turn_list*> list_;  // of the multiplexer's thread, once it is known; holds a reference
  const bool is_shared_;          // with partitions
};

// A broker whose messages are handled so.
class turn_taking_broker : public caf::io::broker {
 public:
  explicit turn_taking_broker(caf::actor_config& config) : caf::io::broker(config), turns_(backend()) {}

  using caf::io::broker::enqueue;
  void enqueue(caf::mailbox_element_ptr element, caf::execution_unit*) override {
    caf::scheduled_actor::enqueue(std::move(element), &turns_);
  }

  // CAF's brokers leave their mailbox open when they end. A later request would never be refused, and a message that refers to the
  // broker, as its own timers do, would keep both alive.
  bool cleanup(caf::error&& reason, caf::execution_unit* unit) override {
    close_all();
    return caf::scheduled_actor::cleanup(std::move(reason), unit);
  }

 private:
  network_turns turns_;
};

}  // namespace kahuna::messages

namespace caf {
template <>
class behavior_type_of<kahuna::messages::turn_taking_broker> {
 public:
  using type = behavior;
};
}  // namespace caf
