// The entries that a leader has proposed and not yet applied, and the open batch that it is filling.
//
// It knows no partition and no store, so one queue can serve all the partitions of a log.
//
// Invariants:
//   1. The proposals of a leadership are numbered from 1 on, without gaps. The queue has those after applied(), up to last().
//   2. Only the last one can be open. A closed batch never changes.
//   3. bytes() is the sum of what was counted for the proposals in the queue.
#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <string>
#include <unordered_map>

#include "core/kv/mvcc/key_space.hpp"
#include "core/kv/mvcc/write_batch.hpp"

namespace kahuna::kv {

class proposal_queue {
 public:
  bool is_empty() const { return last() == applied_; }
  bool is_open() const { return open_ != nullptr; }
  bool has_closed() const { return !closed_.empty(); }
  proposal_number applied() const { return applied_; }
  proposal_number last() const { return applied_ + closed_.size() + (is_open() ? 1 : 0); }
  std::size_t bytes() const { return closed_bytes_ + open_bytes_; }
  std::size_t open_bytes() const { return open_bytes_; }

  // Opens a batch unless one is open. No content of the batch may have a higher stamp than `stamp`.
  const std::shared_ptr<write_batch>& open(timestamp stamp);
  // Returns a proposal whose stamp is at least `moment`. It opens one with `stamp`, unless the last one is closed and will do.
  proposal_number reach(timestamp moment, timestamp stamp);

  // These require an open batch.
  write_batch& batch() { return *open_; }
  void count(std::size_t bytes) { open_bytes_ += bytes; }
  // For a key without history: returns its version in the open batch. nullptr: the caller must append its first one now.
  version* replaceable_version(const std::string& key);
  std::shared_ptr<const write_batch> close();

  // These require a closed batch. The second one counts it as applied.
  const std::shared_ptr<const write_batch>& first() const;
  std::shared_ptr<const write_batch> take_first();

 private:
  struct proposal {
    std::shared_ptr<const write_batch> batch;
    std::size_t bytes = 0;
  };

  proposal_number applied_ = 0;
  std::deque<proposal> closed_;
  std::size_t closed_bytes_ = 0;
  std::shared_ptr<write_batch> open_;
  std::size_t open_bytes_ = 0;
  std::unordered_map<std::string, std::size_t> replaceable_;  // places among the mutations of the open batch
};

}  // namespace kahuna::kv
