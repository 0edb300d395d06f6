// The subscribers of one node: their channels and patterns, and the bytes that wait to be sent to them. Pure. The port's hub
// owns it (ports/redis/message_hub.hpp).
//
// Invariants:
//   1. A subscription gets each delivered message that was committed after its `since`, in order, until it is ended or its
//      subscriber is *dropped*. A dropped subscriber gets no further byte, and its connection has to be closed.
//   2. Messages are encoded once for each topic and protocol, and their subscribers share those bytes.
//   3. The waiting messages take at most `waiting_bytes_max`. The subscribers that lag most are dropped for that.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/redis/channels.hpp"

namespace kahuna::redis {

// The first two are what a session may hold in one partition, since each topic has a count there.
inline constexpr std::size_t topics_max = 10'000;
inline constexpr std::size_t topic_bytes_max = 1 << 20;
inline constexpr std::size_t patterns_max = 1'000;
inline constexpr std::size_t subscriptions_max = 100'000;

// Returns the reply to UNSUBSCRIBE or PUNSUBSCRIBE for one topic, or for none.
std::string unsubscribed(bool is_pattern, const topic* from, std::size_t left, bool is_resp3);

class subscriptions {
 public:
  using subscriber_id = std::int64_t;
  struct caller {
    subscriber_id id = 0;
    std::string user{};  // empty: it may read everything
    bool is_resp3 = false;
  };
  struct table_figures {
    std::uint64_t channels = 0;
    std::uint64_t patterns = 0;
    std::uint64_t dropped_as_slow = 0;
  };
  enum class output : std::uint8_t { may_reply, unfinished, dropped };

  explicit subscriptions(std::size_t waiting_bytes_max) : waiting_bytes_max_(waiting_bytes_max) {}

  std::optional<reply> why_no_room(subscriber_id id, const std::vector<topic>& topics) const;
  // Returns the replies, which have to be sent before the subscriber's next output.
  std::string subscribe(const caller& who, const std::vector<topic>& topics, timestamp since);

  // The following functions require that the subscriber has subscribed, and has not been removed.
  std::vector<topic> topics_of(subscriber_id id, bool is_pattern) const;
  // These subscriptions no longer count, but they get messages until unsubscribe().
  void leave(subscriber_id id, const std::vector<topic>& topics);
  // Puts the replies after the waiting messages. Returns the number of subscriptions that are left.
  std::size_t unsubscribe(subscriber_id id, bool is_pattern, const std::vector<topic>& topics);
  // Appends waiting bytes to `out`, until that has at most `bytes_max`.
  output take_output(subscriber_id id, std::string& out, std::size_t bytes_max);
  void remove(subscriber_id id);

  // Delivers the first messages, for about a millisecond, and returns their number. Requires that there is one.
  std::size_t deliver(std::span<const message> messages);
  void drop_if(const std::function<bool(const std::string& user, const topic&)>& is_barred);
  // Returns the subscribers that were dropped, or that have got output while they had none.
  std::vector<subscriber_id> take_woken() { return std::exchange(woken_, {}); }

  // Returns the topics whose numbers of subscribers have changed, with those numbers.
  std::vector<std::pair<topic, std::size_t>> take_counts();
  void note_all_counts();
  bool has_counts() const { return !changed_.empty(); }

  // Returns how many subscriptions would get a message.
  std::size_t receivers(std::string_view channel) const;
  bool is_empty() const { return topics_.empty(); }
  std::size_t held_bytes() const;
  table_figures figures() const { return {topics_.size() - patterns_, patterns_, dropped_as_slow_}; }

 private:
  using chunk = std::shared_ptr<const std::string>;  // whole messages or replies
  struct subscriber {
    caller who;
    std::set<const topic*> topics{};  // keys of `topics_`
    std::deque<chunk> waiting{};
    std::size_t waiting_bytes = 0;
    std::size_t taken_bytes = 0;  // of the first chunk
    std::size_t owed_chunks = 0;  // so many come before the next reply
    bool is_dropped = false;
  };
  struct subscription {
    subscriber* of;
    timestamp since;
    bool is_leaving = false;
  };
  struct audience {
    std::map<subscriber_id, subscription> members;
    std::size_t leaving = 0;
  };
  using topic_map = std::map<topic, audience>;

  std::vector<const topic_map::value_type*> matching(std::string_view channel) const;
  void end(subscriber& of, topic_map::iterator what);
  // Returns the work that it has taken.
  std::size_t send(std::span<const message> run, const topic_map::value_type& to);
  chunk make_chunk(std::string bytes);
  void release(chunk& held);
  void append(subscriber& to, const chunk& bytes);
  void discard_output(subscriber& of);
  void drop(subscriber& who);
  void drop_slowest();

  const std::size_t waiting_bytes_max_;
  topic_map topics_;  // the channels come before the patterns
  std::map<subscriber_id, subscriber> subscribers_;
  std::set<topic> changed_;
  std::vector<subscriber_id> woken_;
  timestamp since_max_{};
  std::size_t patterns_ = 0;
  std::size_t subscriptions_ = 0;
  std::size_t topic_bytes_ = 0;
  std::size_t waiting_bytes_ = 0;  // each chunk once, and each reference to it
  std::uint64_t dropped_as_slow_ = 0;
};

}  // namespace kahuna::redis
