// What of a node's messages to another one waits for its turn, so that what is small passes what is large. Pure.
//
// Large are appends and snapshot pieces from 64 KiB on: they wait while much is on its way already. Entries and pieces of one partition keep
// their order, because a follower takes a gap for a lost message. So does the question whether they have arrived. Heartbeats, votes and
// acknowledgements pass everything.
//
// Where the other node puts frames together that come in parts, everything from 512 KiB on goes so, one after the other: also requests that
// are passed on, and their answers.
#pragma once

#include <cstddef>
#include <deque>
#include <map>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "messages/protocol.hpp"

namespace kahuna::messages {

using held_item = std::variant<peer_envelope, forwarded_request, forwarded_reply>;

class held_messages {
 public:
  // So much may be on its way before anything large waits.
  static constexpr std::size_t under_way_bytes_max = 1 << 20;
  static constexpr std::size_t large_bytes_min = 64 << 10;
  // From here on a message is sent in parts.
  static constexpr std::size_t parted_bytes_min = 512 << 10;
  // Where more waits the other node takes too little. It is the largest value for each of 16 partitions.
  static constexpr std::size_t bytes_max = 256 << 20;

  // Takes out of `collected` what has to wait, where so many bytes are on their way.
  void hold_back(std::vector<peer_envelope>& collected, std::size_t under_way_bytes);
  // Those that are sent in parts.
  void hold_back(std::vector<forwarded_request>& collected) { hold_large(collected); }
  void hold_back(std::vector<forwarded_reply>& collected) { hold_large(collected); }

  // The next one, where there is one and it need not wait any longer. To be called when the one before it was sent whole.
  std::optional<held_item> next(std::size_t under_way_bytes);

  std::size_t bytes() const { return bytes_; }
  std::size_t reply_bytes() const { return reply_bytes_; }
  void clear() { *this = held_messages(); }

 private:
  template <class Item>
  void hold_large(std::vector<Item>& collected);
  void hold(held_item item);

  bool is_in_order(const peer_envelope& envelope) const;

  // The messages of a partition that wait, or are being sent.
  struct held_of_partition {
    std::size_t count = 0;
    std::optional<log_index> last_entry{};
  };

  std::deque<held_item> held_;
  std::map<partition_id, held_of_partition> held_of_;
  std::optional<partition_id> being_sent_;
  std::size_t bytes_ = 0;  // of those that wait
  std::size_t reply_bytes_ = 0;  // of the answers among them
};

}  // namespace kahuna::messages
