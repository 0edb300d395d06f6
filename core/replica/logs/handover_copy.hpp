// How far a leader is with copying its ephemeral keys for a handover (handover_keys.hpp). Pure; owned by the log's driver.
//
// Invariants:
//   1. a leader has at most one copy that is wanted, or that is proposed and whose withdrawal is not applied.
//   2. if the handover fails, a proposed copy is withdrawn exactly once, and the leader serves only when that is applied.
//   3. copying pauses after a refusal or a failure, also across leaderships, because nothing is served during an attempt.
#pragma once

#include "core/base/time.hpp"
#include "core/raft/raft_input.hpp"

namespace kahuna::replica {

class handover_copy {
 public:
  static constexpr duration after_refusal = std::chrono::seconds(1);
  static constexpr duration after_failure = std::chrono::seconds(10);
  enum class phase : std::uint8_t { none, wanted, proposed, withdrawing, withdrawn };

  bool is(phase asked) const { return phase_ == asked; }
  bool may_begin(instant now) const { return !is(phase::proposed) && !is(phase::withdrawing) && now >= again_at_; }
  // Requires may_begin().
  void begin(const raft::handover& change) {
    phase_ = phase::wanted;
    change_ = change;
  }
  const raft::handover& wanted_for() const { return change_; }
  void on_proposed() { phase_ = phase::proposed; }
  void on_refused(instant now) { again_at_ = now + after_refusal; }
  // Returns true if a withdrawal has to be proposed. The pause lets the next ordered handover go on without a copy, in case the
  // disk is too slow for one.
  bool on_handover_failed(instant now) {
    if (!is(phase::wanted) && !is(phase::proposed)) return false;
    again_at_ = now + after_failure;
    phase_ = is(phase::proposed) ? phase::withdrawing : phase::none;
    return is(phase::withdrawing);
  }
  void on_withdrawal_applied() { phase_ = phase::withdrawn; }
  // For a change of role, a wanted copy that is not made, and a leader that serves again after a withdrawal.
  void end() { phase_ = phase::none; }

 private:
  phase phase_ = phase::none;
  raft::handover change_{};
  instant again_at_{};
};

}  // namespace kahuna::replica
