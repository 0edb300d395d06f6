// Connects the node's subscribers with the cluster, with the node's own rights. It has one watch of all messages, and stores
// the numbers of subscribers in a session, so that they vanish with the node. It does neither while the node has no
// subscribers. Only on the first thread of the port.
//
// Invariants:
//   1. While there are subscribers that are not dropped, the watch goes on without a gap.
//   2. One round of counts is written at a time, so that no older count replaces a newer one. After a write has failed, the
//      next look() writes all counts in a new session, and the old one expires with whatever was left in it.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "ports/redis/message_hub.hpp"

namespace kahuna::ports::redis {

class message_feed : public std::enable_shared_from_this<message_feed> {
 public:
  static std::shared_ptr<message_feed> make(const std::shared_ptr<message_hub>& hub, std::shared_ptr<common::front> front);

  message_feed(std::shared_ptr<message_hub> hub, std::shared_ptr<common::front> front);

 private:
  // The counts that are written together, and the sessions that wait until the watch has reported them.
  struct round {
    std::vector<std::function<void(bool)>> waiters;
    timestamp written{};
  };

  // Returns a callback for any thread, which continues on the feed's unless the feed has been destroyed.
  template <class Answer, class Then>
  std::function<void(Answer)> here(Then then);
  executor& thread() const { return front_->context()->thread; }
  void advance();
  void connect();
  void write_more();
  void on_written(const kv::operation_response& answer);
  void release_waiters();
  void read();
  void deliver();
  void judge();
  void stop_watching();
  void look();

  const std::shared_ptr<message_hub> hub_;
  const std::shared_ptr<common::front> front_;
  const std::string name_;  // of this process, in the keys of counts
  std::shared_ptr<common::principal> by_;
  bool is_connecting_ = false;
  executor::timer look_;

  std::optional<client::watch> watch_;
  std::uint64_t watches_ = 0;  // that have ended
  partition_id partition_{};
  std::vector<kahuna::redis::message> page_;
  std::size_t delivered_ = 0;  // of the page
  timestamp page_end_{};
  timestamp position_{};  // everything up to here is in the table

  kv::session_reference session_{};
  bool are_counts_wrong_ = false;
  std::deque<round> rounds_;
  std::vector<std::pair<kahuna::redis::topic, std::size_t>> unwritten_;  // of the last round
  std::size_t writes_ = 0;                                               // of the last round, that are under way
};

}  // namespace kahuna::ports::redis
