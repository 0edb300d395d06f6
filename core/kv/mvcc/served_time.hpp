// The last minutes in which a partition has served, as one replica has seen them. The request window forgets by this time.
//
// The cluster's time also passes during an outage, and it leaps when the cluster restarts with corrected clocks. A retry by
// HTTP gets its time from the node that receives it, so it looks new after both. The partition must therefore still remember
// the first try.
//
// This is not replicated state: the leader writes its result into each entry (write_batch::unserved_ms). A replica that has
// just started knows of no earlier service, so as a leader it keeps all clients for a whole span.
#pragma once

#include <cstdint>
#include <deque>

namespace kahuna::kv {

class served_time {
 public:
  // Of a longer time between two notes, only this much counts as service.
  static constexpr std::uint64_t step_ms_max = 2'000;

  explicit served_time(std::uint64_t span_ms) : span_ms_(span_ms) {}

  // The partition serves at this Unix time.
  void note(std::uint64_t now_ms);
  // How much more than `span_ms` lies between `now_ms` and the beginning of the last `span_ms` of service.
  std::uint64_t unserved_ms(std::uint64_t now_ms) const;

 private:
  struct period {
    std::uint64_t from_ms;
    std::uint64_t until_ms;
  };

  std::uint64_t span_ms_;
  std::deque<period> periods_;
  std::uint64_t served_ms_ = 0;  // the sum of periods_, which is at most span_ms_
};

}  // namespace kahuna::kv
