// Where actors run: on the network's own thread, or on the scheduler's.
//
// Every message between a broker and an actor of the scheduler wakes a thread up, which costs more than what most of them ask for.
// On the thread of the brokers, a message is only an entry in its list of what to do next. So Raft's peers, the tick and the log's
// writer always run there. Partitions and their managers run there too, unless the machine has cores for threads of their own; a
// spare thread serves the network during their long turns (spare_thread.hpp). The log's thread, which waits for the disk, is never
// the network's.
#pragma once

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include <caf/all.hpp>
#include <caf/io/all.hpp>

#include "actors/cluster/thread_load.hpp"
#include "messages/connection/network_turns.hpp"

namespace kahuna::actors {

// The base of an actor on the network's thread. It does what CAF's abstract_broker does to stay there.
template <class Base>
class on_network_thread : public Base {
 public:
  // Tests have no network.
  explicit on_network_thread(caf::actor_config& config, bool is_wanted = true, messages::turn_length length = messages::turn_length::brief) : Base(config) {
    if (is_wanted && this->home_system().has_middleman()) turns_.emplace(this->home_system().middleman().backend(), length);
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

// The base of an actor that evaluates requests. Each of its messages takes a bounded time, and it ends a turn after some milliseconds.
template <class Base>
class evaluating : public on_network_thread<Base> {
 public:
  explicit evaluating(caf::actor_config& config)
      : on_network_thread<Base>(config, messages::shared_turns_of(config.host->system()) != nullptr, messages::turn_length::lengthy) {}

  caf::resumable::resume_result resume(caf::execution_unit* unit, std::size_t messages_max) override {
    const auto began = messages::turn_list::coarse_time();
    const thread_load::turn measured(load_.get(), this->turns_.has_value(), began);
    for (std::size_t handled = 1;; ++handled) {
      const auto result = Base::resume(unit, 1);
      const bool has_time = handled < messages_max && messages::turn_list::coarse_time() - began < messages::turn_list::time_max;
      if (result != caf::resumable::resume_later || !has_time) return result;
    }
  }

  void report_turns_to(const std::shared_ptr<thread_load>& load) { load_ = load; }

 private:
  std::shared_ptr<thread_load> load_;
};

template <class Handle>
struct base_of;
template <class... Signatures>
struct base_of<caf::typed_actor<Signatures...>> {
  using type = caf::typed_event_based_actor<Signatures...>;
};

// What `Handle::stateful_pointer<State>` is for an actor that is always the scheduler's.
template <class Handle, class State>
using network_pointer = caf::stateful_actor<State, on_network_thread<typename base_of<Handle>::type>>*;
template <class Handle, class State>
using evaluating_pointer = caf::stateful_actor<State, evaluating<typename base_of<Handle>::type>>*;

}  // namespace kahuna::actors
