// The snapshots that a replica of a log sends and receives, piece by piece. Pure; owned by the log's driver.
//
//   piece := a piece of the own partition's view
//          | '#' partition:be32 index:be64 place:u8 a piece of a guest's view      place: 1 first, 2 last, 3 both
//
// Invariants:
//   1. the guests are sent first, so that the own partition, from whose index the log is replayed, is never ahead of them.
//   2. each follower has at most one open transfer, which holds a permit. Its pieces are read once each, in order, and
//      one at a time.
//   3. received pieces are stored in order from the first one on, so the rest of a snapshot is never taken for all of it.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "core/kv/mvcc/partition_store.hpp"
#include "core/raft/raft_input.hpp"

namespace kahuna::replica {

struct guest_piece {
  partition_id partition;
  log_index index;
  bool is_first = false;
  bool is_last = false;
  std::string_view bytes;
};
bool is_of_guest(std::string_view piece);
// nullopt: the piece belongs to the own partition, or its header is incomplete.
std::optional<guest_piece> guest_piece_of(std::string_view piece);

class outgoing_snapshots {
 public:
  struct part {
    partition_id partition;
    log_index index;
    std::unique_ptr<kv::snapshot_view> view;
  };

  bool is_open(const raft::snapshot_order& order) const;
  // The last of `parts` is the own partition.
  raft::snapshot_opened open(const raft::snapshot_order& order, std::vector<part> parts, std::shared_ptr<void> permit);
  // Ignores an order that is not for the next piece of an open transfer. The piece is read by a fetch, which is returned here
  // or with the piece before it.
  std::optional<fetch_order> order(const raft::snapshot_order& order, std::size_t bytes_max);
  struct fetched_piece {
    partition_id source;
    result<raft::snapshot_read> piece;  // error: data_corrupted, in the source; no further piece is read then
    std::optional<fetch_order> next{};
  };
  // To be called when a fetch has ended. nullopt: it has not read a piece of an open transfer.
  std::optional<fetched_piece> take_fetched(std::uint64_t number);
  void close(node_id peer) { transfers_.erase(peer); }
  void close_all() { transfers_.clear(); }

 private:
  // A fetch has these to itself until its end is reported, and keeps them if the transfer is closed.
  struct reader;
  struct transfer {
    std::uint64_t number = 0;
    std::shared_ptr<reader> views;
    std::shared_ptr<void> permit;
    std::uint64_t next_piece = 0;
    std::deque<std::size_t> ordered{};  // the bounds of the pieces from that one on; the first is being fetched
    std::uint64_t fetch_number = 0;
    bool has_ended = false;
  };

  fetch_order fetch_next(transfer& sent);

  std::map<node_id, transfer> transfers_;
  std::uint64_t last_fetch_ = std::uint64_t{1} << 63;  // above the numbers of the partitions' orders
};

// Few pieces wait here, since the leader waits for their acknowledgement.
class incoming_snapshot {
 public:
  // The first piece of a transfer replaces those that wait.
  void add(raft::snapshot_piece piece);
  // Returns the oldest waiting piece, or nullptr. The next four functions concern that piece.
  const raft::snapshot_piece* next() const { return waiting_.empty() ? nullptr : &waiting_.front(); }
  // Returns false if the piece has to be dropped. The leader then repeats the snapshot.
  bool begin_to_store();
  // For a piece of the own partition. Returns whether it is the first such piece.
  bool begin_own() { return !std::exchange(is_own_begun_, true); }
  raft::snapshot_piece take_stored();
  void drop_next();
  // Returns the last transfer of which pieces were dropped since the last call.
  std::optional<raft::snapshot_dropped> take_dropped() { return std::exchange(dropped_, std::nullopt); }

  // Drops the waiting pieces, and no longer relies on the stored ones.
  void forget();
  bool has_room() const { return has_room_; }
  // No piece is stored while the disk has no room. Returns true if the stores have to drop the pieces that they hold.
  bool on_room(bool has_room) { return std::exchange(has_room_, has_room) && !has_room && std::exchange(stored_, 0) != 0; }

 private:
  std::deque<raft::snapshot_piece> waiting_;
  std::optional<raft::snapshot_dropped> dropped_;
  std::uint64_t stored_ = 0;  // the number of pieces
  bool is_own_begun_ = false;
  bool has_room_ = true;
};

}  // namespace kahuna::replica
