// Answers watches of a partition's ephemeral keys.
//
// The keys exist only in this leader's memory. So an answer is confirmed like that of a read, and a position belongs to a
// leadership, whose term is in the answer. A client with a position from another leadership is told to begin again with the
// state (is_reset).
//
// Invariant, besides those of watch_feed: the list at the start of a watch shows the state at its first `upto`, or is refused
// as lost.
#pragma once

#include "core/kv/coordination/ephemeral_changes.hpp"
#include "core/kv/coordination/watch_feed.hpp"
#include "core/kv/txn/participant.hpp"

namespace kahuna::kv {

class ephemeral_feed final : public watch_feed {
 public:
  // All must outlive it.
  ephemeral_feed(participant_host& host, ephemeral_space& keys, const participant& transactions, const changes_limits& limits)
      : watch_feed(host, limits),
        keys_(keys),
        transactions_(transactions),
        changes_(keys, [this](std::string_view key, timestamp stamp) { waits_.note_change(key, stamp); }) {}

  // These functions are as in change_feed.
  void begin(term_id term);
  void end(const error& why);
  void on_applied();
  // Costs nothing unless there was a watch in this term.
  void answer_due(instant now);
  void sweep(instant now);
  void check_invariants() const;

 private:
  early_answer judge(const changes_request& asked) override;
  // Every later write gets a greater stamp.
  timestamp newest() const override { return host_.last_stamp(); }
  timestamp resolved(const changes_request& range) const override;
  timestamp kept_after(const changes_request& /*range*/) const override { return changes_.kept_after(); }
  result<changes_response> page(const changes_request& range, timestamp after, timestamp upto) const override {
    return changes_.page(range, after, upto, limits_);
  }
  timestamp position(timestamp /*at_least*/) override { return newest(); }
  result<timestamp> begin_watch(const changes_request& asked) override;
  result<changes_response> first_answer(const watch_table::wait& of, timestamp reached) const override;
  void send(std::uint64_t origin, changes_response response, instant now) override;
  bool is_of_another_leadership(const changes_request& asked) const;

  ephemeral_space& keys_;
  const participant& transactions_;
  ephemeral_changes changes_;
  timestamp began_{};      // what existed by then is from another leadership
  timestamp told_from_{};  // no answer of this term has an earlier position
};

}  // namespace kahuna::kv
