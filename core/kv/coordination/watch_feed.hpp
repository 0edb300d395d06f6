// Answers watches of one key space of a partition: reads that wait for a change.
//
// Owned by the leader's change_feed. A watch names the stamp up to which it knows everything, and gets the later changes. So
// after a lost answer, a new leader or a slow reader, the next request simply continues. The two key spaces differ in where
// changes are kept, and in how an answer is confirmed: persistent_feed.hpp, ephemeral_feed.hpp.
//
// Invariants:
//   1. an answer reaches a stamp below which no change of the range can come.
//   2. all changes of one stamp are in one answer.
//   3. a waiting request is answered, refused or forgotten.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "core/kv/coordination/watch_table.hpp"
#include "core/kv/mvcc/operations/changes.hpp"
#include "core/kv/txn/participant_host.hpp"

namespace kahuna::kv {

inline constexpr std::size_t waiting_watches_max = 131'072;  // of a partition and key space

class watch_feed {
 public:
  // The host must outlive it.
  watch_feed(participant_host& host, const changes_limits& limits) : host_(host), limits_(limits) {}
  watch_feed(const watch_feed&) = delete;
  watch_feed& operator=(const watch_feed&) = delete;
  virtual ~watch_feed() = default;

  // Requires a changes_request for this key space, and that this replica serves.
  void evaluate(const partition_request& request, instant now);
  // The client disconnected or lost the right to read.
  void forget(std::uint64_t origin) { waits_.take(origin); }
  void refuse_all(const error& why);

  // Whether answer_due() has left requests for its next call.
  bool has_slice() const { return is_settled_ && !waits_.is_empty(); }
  std::size_t waiting() const { return waits_.size(); }
  std::uint64_t told() const { return told_; }  // changes

 protected:
  using early_answer = std::optional<result<changes_response>>;

  // --- the key space
  // Answers a request that can't go on from its position; nullopt: it can. Called first for each request.
  virtual early_answer judge(const changes_request& asked) = 0;
  // All changes up to here are known, except those of open transactions.
  virtual timestamp newest() const = 0;
  // All changes of the range up to here are known.
  virtual timestamp resolved(const changes_request& range) const = 0;
  // Later changes of the range are kept.
  virtual timestamp kept_after(const changes_request& range) const = 0;
  virtual result<changes_response> page(const changes_request& range, timestamp after, timestamp upto) const = 0;
  // Returns a stamp recent enough for a position, and not below `at_least`. If it is above newest(), it will soon be reached.
  virtual timestamp position(timestamp at_least = {}) = 0;
  virtual duration wait_max() const { return duration::max(); }
  // Returns the stamp that the first answer of a watch has to reach.
  virtual result<timestamp> begin_watch(const changes_request& /*asked*/) { return position(); }
  virtual result<changes_response> first_answer(const watch_table::wait& of, timestamp reached) const = 0;
  virtual void send(std::uint64_t origin, changes_response response, instant now) = 0;

  // --- for derived classes
  static changes_response nothing_upto(timestamp upto);
  // Refuses a position or `until` in the future.
  std::optional<error> refuse_future(const changes_request& asked) const;
  // Sends what is new to due ranges; if `is_settled_`, also answers requests that waited for a stamp or a transaction.
  void answer_due(instant now);
  // Answers requests whose time is over.
  void end_waits(instant now);
  void check_invariants() const;

  participant_host& host_;
  changes_limits limits_;
  watch_table waits_;
  term_id term_{};           // in answers; 0: positions do not depend on it
  bool is_settled_ = false;  // a stamp was reached, or a transaction ended, since the last answer_due()

 private:
  bool is_known_quiet(const changes_request& asked) const;
  void tell(watch_table::range& range, instant now);
  void answer_awaiting(instant now);
  void answer_reached(const watch_table::wait& of, timestamp reached, instant now);
  void reply(std::uint64_t origin, result<changes_response> response, instant now);

  std::uint64_t told_ = 0;
  std::size_t state_bytes_ = 0;  // of the values in all first answers
};

}  // namespace kahuna::kv
