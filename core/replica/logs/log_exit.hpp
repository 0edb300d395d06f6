// Ends a partition's own log by a last entry, before the partition goes to the shared one. Part of each replica of that log.
//
// The leader appends the entry once every voter, the leader too, has the whole log on disk. So no replica needs a snapshot of
// this log while its partition is elsewhere: none could be made.
//
// The partition is served again when the node that leads the shared log learns that the entry is committed, also if a link
// between the two leaders is cut. If it hears this log's leader, that repeats the entry without waiting for an answer
// (raft::epoch_ended). If not, it campaigns in this log, and a replica that hears both takes the log over.
//
// A log that has ended *rests*: it gets no ticks, and so has neither heartbeats nor elections. A replica that has missed the
// end campaigns, which wakes the others for a while.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

#include "core/base/time.hpp"
#include "core/raft/leadership_rounds.hpp"
#include "core/raft/raft_core.hpp"
#include "core/replica/outputs.hpp"

namespace kahuna::replica {

class log_exit {
 public:
  static constexpr duration timeout = std::chrono::milliseconds(100);

  // `is_left`: the partition's store says that another log carries it.
  explicit log_exit(bool is_left = false, duration election_timeout = {})
      : is_left_(is_left), awake_for_(4 * election_timeout) {}

  // Whether the last entry is known to be committed.
  bool is_left() const { return is_left_; }
  bool rests(const raft::raft_core& core, instant now) const;
  // To be called with each input of the Raft core.
  void note_input(const raft::raft_input& input, instant now);
  // See partition_outputs::has_left.
  void note_left() { is_left_ = true; }
  // To be called with the entries that it hands out. Step it with the result at once.
  std::optional<raft::epoch_ended> note_committed(const std::vector<raft::log_entry>& entries, instant now);

  // Whether this message asks for a pre-vote in an epoch that has ended.
  static bool is_late_campaign(const raft::raft_core& core, const raft::peer_message& message);
  // Whether such a message comes from the leader of the host's log: then step the Raft core with raft::take_over.
  bool is_to_take_over(const raft::peer_message& message, const raft::replica_states& replica_states) const;

  // This version of the map has changed the log's voters: earlier orders to leave no longer count.
  void note_change(std::uint64_t version) { changed_by_ = std::max(changed_by_, version); }
  // Requires that the partition proposes nothing more.
  void begin(const leave_order& order, term_id term, instant now) { wanted_ = wish{order, term, now}; }

  enum class outcome : std::uint8_t {
    undecided,
    leaves,  // append last_entry() now
    stays,   // the partition may propose again
  };
  // To be called after each step of the Raft core. A lost leadership ends the order without an outcome.
  outcome look(const raft::raft_core& core, instant now);
  shared_bytes last_entry() const;

 private:
  struct wish {
    leave_order order;
    term_id term;
    instant since;
  };

  bool is_permitted(const raft::raft_core& core) const;

  std::optional<wish> wanted_;
  std::uint64_t changed_by_ = 0;
  bool is_left_;
  duration awake_for_;
  std::optional<instant> woken_at_;
  partition_id host_{};  // that the last entry names
};

}  // namespace kahuna::replica
