// Where the actors of partitions run: on the scheduler's threads, or on the network's own.
//
// Every message between a broker and an actor of the scheduler wakes a thread up, which costs more than what most of them ask for.
// Where a machine has hardly more cores than a node has threads that matter, partitions do better on the thread of the brokers that
// they talk to: a message to them is then an entry in its list of what to do next. With many cores they are spread over threads of
// their own instead. The log's thread, which waits for the disk, is never the network's.
#pragma once

#include <algorithm>
#include <functional>
#include <optional>
#include <thread>
#include <utility>

#include <caf/all.hpp>
#include <caf/io/all.hpp>

#include "actors/long_turns.hpp"
#include "messages/connection/network_turns.hpp"

namespace kahuna::actors {

// The configuration's entry that decides for a whole actor system; missing: the scheduler's threads.
inline constexpr char on_network_thread_option[] = "kahuna.partitions-on-network-thread";

// The base of such an actor, or, where `Always`, of one that is on the network's thread however many cores there are; it does what CAF's abstract_broker does to stay on that thread.
template <class Base, bool Always = false>
class maybe_on_network_thread : public Base {
 public:
  explicit maybe_on_network_thread(caf::actor_config& config) : Base(config) {
    // Tests have no network.
    const bool is_there = Always ? this->home_system().has_middleman() : caf::get_or(this->home_system().config(), on_network_thread_option, false);
    if (is_there) turns_.emplace(this->home_system().middleman().backend());
  }

  using Base::enqueue;
  void enqueue(caf::mailbox_element_ptr element, caf::execution_unit* unit) override {
    Base::enqueue(std::move(element), turns_ ? &*turns_ : unit);
  }

  void launch(caf::execution_unit* unit, bool is_lazy, bool is_hidden) override {
    Base::launch(turns_ ? &*turns_ : unit, is_lazy, is_hidden);
  }

  caf::resumable::subtype_t subtype() const override {
    return turns_ ? caf::resumable::io_actor : Base::subtype();
  }

 protected:
  std::optional<messages::network_turns> turns_;
};

// The base of an actor that evaluates requests. Some of them take longer than heartbeats may wait, so it ends a turn after some
// milliseconds, and leaves the network's thread for the scheduler's while its turns are long.
template <class Base>
class evaluating : public maybe_on_network_thread<Base> {
 public:
  using maybe_on_network_thread<Base>::maybe_on_network_thread;

  caf::resumable::resume_result resume(caf::execution_unit* unit, std::size_t messages_max) override {
    constexpr std::size_t messages_between_looks = 4;
    const auto began = messages::turn_list::coarse_time();
    if (may_block_ && may_block_()) long_turns_.announce(began);
    if (change_thread(began)) return caf::resumable::awaiting_message;
    long_turns::begin(began);
    for (std::size_t handled = messages_between_looks;; handled += messages_between_looks) {
      const auto result = Base::resume(unit, std::min(messages_max, messages_between_looks));
      const auto now = messages::turn_list::coarse_time();
      if (result == caf::resumable::resume_later && handled < messages_max && now - began < messages::turn_list::time_max) continue;
      long_turns_.end(began, now);
      return result;
    }
  }

  bool are_turns_long() const { return is_in_node_ && long_turns_.are_expected(messages::turn_list::coarse_time()); }
  // `may_block` is asked before each turn.
  void expect_long_turns_while(std::function<bool()> may_block) { may_block_ = std::move(may_block); }

 private:
  // Messages always wake the actor on the network's thread. Returns whether it was passed on to another thread.
  bool change_thread(std::chrono::milliseconds now) {
    auto& turns = this->turns_;
    if (!turns) return false;
    const bool is_on_network = std::this_thread::get_id() == turns->network().thread_id();
    if (!is_on_network) long_turns::lower_priority_of_this_thread();
    if (is_on_network != long_turns_.are_expected(now)) return false;
    this->intrusive_ptr_add_ref_impl();
    is_on_network ? this->home_system().scheduler().enqueue(this) : turns->exec_later(this);
    return true;
  }

  // Simulations must not depend on real time.
  const bool is_in_node_ = static_cast<bool>(caf::get_if<bool>(&this->home_system().config(), on_network_thread_option));
  long_turns long_turns_;
  std::function<bool()> may_block_;
};

template <class Handle, bool Always = false>
struct network_thread_base_of;
template <class... Signatures, bool Always>
struct network_thread_base_of<caf::typed_actor<Signatures...>, Always> {
  using type = maybe_on_network_thread<caf::typed_event_based_actor<Signatures...>, Always>;
  using evaluating_type = evaluating<caf::typed_event_based_actor<Signatures...>>;
};

// What `Handle::stateful_pointer<State>` is for an actor that is always the scheduler's.
template <class Handle, class State>
using placed_pointer = caf::stateful_actor<State, typename network_thread_base_of<Handle>::type>*;
template <class Handle, class State>
using evaluating_pointer = caf::stateful_actor<State, typename network_thread_base_of<Handle>::evaluating_type>*;
template <class Handle, class State>
using network_pointer = caf::stateful_actor<State, typename network_thread_base_of<Handle, true>::type>*;

}  // namespace kahuna::actors
