// The reads that wait at a follower of one partition (docs/internals/partitions.md). Pure; owned by the log's driver.
//
// The follower asks its leader for a read index, and evaluates the reads when it has applied exactly so far. One question is
// under way at a time, and the reads that arrive meanwhile share the next one. A read that is refused here goes to the leader.
//
// Invariants:
//   1. a read gets the answer to a question that was sent after the read had arrived.
//   2. no read gets a point before the leader has applied all that it had proposed at its first answer. After a crash, the
//      store may hold writes beyond its applied index, and these are among those proposals.
//   3. after an answer or an entry has come late, no read waits for another until one has come in time. The follower goes on
//      asking meanwhile, so it learns that it has caught up without delaying a read.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

#include "core/kv/txn/partition_request.hpp"

namespace kahuna::replica {

class follower_reads {
 public:
  static constexpr std::chrono::milliseconds timeout{250};

  void add(kv::partition_request read) { unasked_.push_back(std::move(read)); }

  bool wants_question() const { return question_ == 0 && !unasked_.empty() && !is_lagging(); }
  // Requires wants_question(), and a token that is new and not 0.
  void note_question(std::uint64_t token, instant now);
  // `point`: nullptr if the question has failed. Returns false if the token is not that of the question under way.
  bool take_answer(std::uint64_t token, const kv::read_point* point, instant now);

  bool is_due(log_index applied) const;
  // Returns the reads to evaluate now, with their points.
  std::vector<kv::partition_request> take_due(log_index applied, instant now);
  // Returns the reads that must not wait, or no longer. Call it after take_due() and note_question().
  std::vector<kv::partition_request> take_refused(instant now);
  // Returns all reads, because the leader or the log has changed.
  std::vector<kv::partition_request> take_all();

  bool is_idle() const { return question_ == 0 && unasked_.empty() && answered_.empty() && refused_.empty(); }

 private:
  struct batch {
    std::vector<kv::partition_request> reads{};
    instant asked_at{};
    log_index index{};
    bool has_waited = false;  // for its entry

    bool is_late(instant now) const { return now - asked_at > timeout; }
  };

  bool is_lagging() const { return are_entries_late_ && !answered_.empty(); }
  void refuse_all();

  std::vector<kv::partition_request> unasked_;
  std::uint64_t question_ = 0;  // the token of the one under way
  batch asked_;
  std::deque<batch> answered_;
  std::vector<kv::partition_request> refused_;
  std::optional<std::pair<term_id, std::uint64_t>> first_proposals_;  // see invariant 2
  bool are_answers_late_ = false;
  bool are_entries_late_ = false;
};

}  // namespace kahuna::replica
