// Claims that wait for one lock, oldest first, in the leader's memory.
//
// A claim carries its age, so it keeps its place at a new leader. After a long wait the place is kept until the client repeats
// the claim (core/api/claim_wait.hpp).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include "core/api/coordination_operation.hpp"
#include "core/base/time.hpp"
#include "core/kv/mvcc/lock_record.hpp"

namespace kahuna::kv {

struct waiting_claim {
  std::uint64_t origin = 0;
  claim_request asked;
  instant until;                // then the answer is that the lock is busy
  bool is_asked_again = false;  // the client will repeat it after that answer
  bool is_answered = false;     // keeps its place, but is granted nothing until the client repeats it
  std::uint64_t sequence = 0;   // of its request
};

inline claim_identity identity_of(const claim_request& asked) { return {asked.session.number, asked.number}; }

class claim_queue {
 public:
  // Requires that this claim is not in the queue.
  void add(waiting_claim claim) {
    const std::pair place(claim.asked.asked_at, identity_of(claim.asked));
    asked_at_.emplace(place.second, place.first);
    claims_.emplace(place, std::move(claim));
  }

  bool is_empty() const { return claims_.empty(); }
  std::size_t size() const { return claims_.size(); }
  const waiting_claim& first() const { return claims_.begin()->second; }
  waiting_claim take_first() { return *take(claims_.begin()->first.second); }

  // At most `count`.
  template <class Visit>
  void for_first(std::size_t count, Visit visit) const {
    for (auto next = claims_.begin(); next != claims_.end() && count != 0; ++next, --count) visit(next->second);
  }

  // nullptr: not in the queue.
  const waiting_claim* find(const claim_identity& identity) const {
    const auto known = asked_at_.find(identity);
    return known == asked_at_.end() ? nullptr : &claims_.at({known->second, identity});
  }

  // Ignores the claim itself.
  bool has_older(timestamp asked_at, const claim_identity& identity) const {
    for (const auto& [place, claim] : claims_) {
      if (place >= std::pair(asked_at, identity)) return false;
      if (place.second != identity) return true;
    }
    return false;
  }

  // nullopt: not in the queue.
  std::optional<waiting_claim> take(const claim_identity& identity) {
    const auto known = asked_at_.extract(identity);
    if (known.empty()) return std::nullopt;
    return std::move(claims_.extract({known.mapped(), known.key()}).mapped());
  }

 private:
  std::map<std::pair<timestamp, claim_identity>, waiting_claim> claims_;
  std::map<claim_identity, timestamp> asked_at_;  // of the same claims
};

}  // namespace kahuna::kv
