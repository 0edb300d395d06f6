// A partition's part in reads at followers (core/replica/logs/follower_reads.hpp): it names read indexes while it leads, and
// evaluates reads at such an index while it follows.
//
// Owned by the partition core.
//
// Invariants:
//   1. A follower answers only at exactly the read index, and as of the leader's time.
//   2. It gives the answer that the leader would have given. Where it cannot know that answer, it refuses the read.
#pragma once

#include <cstdint>
#include <optional>

#include "core/kv/partition/parts/answer_sender.hpp"
#include "core/kv/partition/parts/leader_services.hpp"

namespace kahuna::kv {

class follower_reader {
 public:
  // All must outlive it.
  follower_reader(partition_context& context, partition_contents& contents, const serving_state& serving,
                  leader_services& services, answer_sender& answers)
      : context_(context), contents_(contents), serving_(serving), services_(services), answers_(answers) {}

  // Answers a follower's read_point_request. `applied`: the last applied entry of the log. `is_confirmed`: a majority has
  // confirmed this leadership since the follower's reads arrived.
  void name_read_index(std::uint64_t origin, raft::log_position applied, bool is_confirmed, timestamp stamp, instant now);

  bool is_at_read_index(const partition_request& request) const;
  // Requires is_at_read_index().
  void answer(const partition_request& request);
  std::uint64_t answered() const { return answered_; }

 private:
  // nullopt: only the leader can answer.
  std::optional<operation_response> read(const partition_request& request);
  template <class Request>
  std::optional<operation_response> read_keys_at(const Request& request, std::uint64_t now_ms);

  partition_context& context_;
  partition_contents& contents_;
  const serving_state& serving_;
  leader_services& services_;
  answer_sender& answers_;
  std::uint64_t answered_ = 0;
};

}  // namespace kahuna::kv
