// Decides when an HTTP/2 connection answers its caller's pings. Pure; owned by an http2_session.
//
// gRPC's Go client sends a ping whenever it receives data and has no ping outstanding, to estimate the window that it needs.
// With small messages, each one therefore costs both sides another exchange. An answer that waits saves all pings meanwhile.
// Pings that check whether a connection is alive are rare, and those of a large transfer enlarge its window, so neither waits.
#pragma once

#include <algorithm>
#include <cstddef>

namespace kahuna::ports {

class ping_pace {
 public:
  // The client averages the round-trip times of its first ten pings. Afterwards it forgets a late answer within a few pings.
  static constexpr int burst_max = 16;
  // The client enlarges its first window of 64 KiB once two thirds of it are in flight.
  static constexpr std::size_t large_bytes_min = 32 << 10;

  void note_sent(std::size_t bytes) { sent_bytes_ += bytes; }
  // Allows one more answer. To be called several times a second.
  void tick() { answers_left_ = std::min(answers_left_ + 1, burst_max); }

  // `unsent_bytes`: of the messages that wait for the caller.
  bool may_answer(std::size_t unsent_bytes) const {
    return answers_left_ > 0 || sent_bytes_ == 0 || sent_bytes_ + unsent_bytes >= large_bytes_min;
  }
  void note_answer() {
    answers_left_ = std::max(answers_left_ - 1, 0);
    sent_bytes_ = 0;
  }

 private:
  int answers_left_ = burst_max;
  std::size_t sent_bytes_ = 0;  // of messages, since the last answer
};

}  // namespace kahuna::ports
