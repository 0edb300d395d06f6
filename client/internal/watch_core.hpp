// The logic of a watch, without its client: what to ask each partition, and in which order to report the answers. Pure: takes
// the query, answers and the time, and returns requests and batches. A key, bucket or lock is in one partition; a prefix has a
// *part* in each. A part has one request under way, which waits at its leader, and holds at most about one page that was not
// returned yet: so a reader that stops causes no requests.
//
// Ephemeral keys mostly end with their partition's leader. Then the watch begins again with the state, which is all that the
// next leader knows. Each part begins at its own moment, since leaders keep no earlier one.
//
//   beginning   each partition answers from which stamp on it will report. With order::all they share one moment: the
//               highest of these stamps, once all partitions have resolved it.
//   listing     if the state is asked for, and is a list: what exists at exactly that stamp.
//   following   the changes after it.
//
// Invariants:
// 1. each change is given out once. An answer counts only if no later request was sent for its part: the later one begins at
// the same stamp, and brings the same changes.
// 2. with order::all nothing is given out before every partition has resolved its stamp. Partitions without writes are asked to
// resolve it: at once for a single change, and closings_pause apart for many.
// 3. after a position that was given out, nothing is repeated or missing. Within a state there is no position.
// 4. nodes keep the history that follows while the state is read, and between requests that are `every` apart.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/watch.hpp"
#include "core/api/operation.hpp"
#include "core/base/prng.hpp"
#include "core/base/time.hpp"
#include "core/routing/hash_slices.hpp"

namespace kahuna::client {

struct watch_request {
  std::uint64_t number = 0;  // its answer has the same
  kv::operation op;
  std::chrono::milliseconds timeout{0};  // 0: the client's
};

class watch_core {
 public:
  static constexpr std::chrono::milliseconds wait{25'000};  // of a request at its leader
  static constexpr std::chrono::milliseconds closings_pause{50};

  // `watch`: random, and not 0.
  watch_core(watch_query query, const routing::hash_slices& slices, std::uint64_t watch);

  // Call it at most once for each request; with an error if its answer was lost.
  void answer_came(std::uint64_t number, kv::operation_response answer, instant now);

  // Call it after each answer and batch, and at next_look().
  std::vector<watch_request> take_requests(instant now);
  // nullopt: not before an answer comes.
  std::optional<instant> next_look() const { return next_look_; }

  // Changes, or the end of the state. An error is the last.
  std::optional<result<watch_batch>> take_batch();
  // Without changes: the present position.
  watch_batch standing() const;

  std::vector<partition_id> partitions() const;

  // The next batch, which may be empty, will have everything acknowledged before this call.
  void begin_sync();

  // Makes nodes forget the waiting requests, which are no longer needed.
  std::vector<kv::operation> take_farewell();

  void check_invariants() const;

 private:
  enum class phase : std::uint8_t { beginning, listing, following };

  struct part {
    partition_id partition{};
    timestamp upto{};  // everything up to here has come; 0: the part has not begun
    timestamp told{};  // everything up to here was given out
    term_id term{};
    std::vector<kv::key_change> held{};  // not given out, by rising stamps
    std::size_t held_bytes = 0;
    bool has_more = false;  // more follows `upto`, or may follow

    std::uint64_t asked = 0;  // the number of the request under way; 0: none
    timestamp until{};        // the stamp that it is to resolve
    bool is_waiting = false;  // at the leader
    instant ask_from{};       // not before
    instant paused_until{};   // after a failure
    instant closed_at{};
    std::uint32_t failures = 0;      // in a row
    bool has_answered = false;       // since the watch began
    std::optional<error> failure{};  // why it has not answered
    bool is_told = false;            // `upto` is from a node, not from the program
    bool is_until_refused = false;
    instant hold_from{};  // when to ask next that its history is kept

    struct complete_answer {
      timestamp upto{};
      instant at{};
    };
    // The oldest and the newest answer without more to follow, of which some changes may still be held.
    std::optional<complete_answer> first_complete{};
    std::optional<complete_answer> last_complete{};
    std::optional<instant> complete_at{};  // of the newest such answer that was given out

    std::string listed_to{};
    bool is_listed = false;

    std::uint64_t clock_asked = 0;
    bool has_clock = false;
  };

  enum class sync_phase : std::uint8_t { none, reading_clocks, reaching };

  bool is_ordered() const { return query_.order == watch_order::all && parts_.size() > 1; }
  bool is_ephemeral() const { return query_.space == kv::durability::ephemeral; }
  bool is_list() const { return kind_ == kv::watched_kind::bucket || kind_ == kv::watched_kind::prefix; }
  std::optional<error> find_wrong() const;
  void start_at(const watch_position& position);
  std::uint64_t number_for(std::size_t index, bool is_clock);

  kv::changes_request request_of(std::size_t index) const;
  std::optional<kv::operation> wanted(std::size_t index, instant now);
  std::optional<kv::operation> wanted_to_begin(std::size_t index, instant now);
  std::optional<kv::operation> wanted_page(std::size_t index, instant now);
  std::optional<kv::operation> wanted_changes(std::size_t index, instant now);
  std::optional<kv::operation> wanted_clock(std::size_t index, instant now);
  std::optional<kv::operation> wanted_hold(std::size_t index, instant now);
  bool is_early(instant when, instant now);
  bool is_full(const part& p) const;

  void on_changes(part& p, kv::changes_response answer, instant now);
  static void note_complete(part& p);
  std::optional<std::chrono::steady_clock::time_point> complete_at() const;
  std::uint32_t wait_ms() const;
  void on_page(part& p, kv::list_response page);
  void on_clock(part& p, const kv::operation_response& answer, instant now);
  void on_failure(part& p, error failure, instant now);
  void on_collected(timestamp oldest, instant now);
  void on_reset(instant now);
  void begin_anew(instant now);
  void end_beginning();
  void hold(part& p, std::vector<kv::key_change> changes);

  std::optional<result<watch_batch>> take_one();
  std::optional<watch_batch> take_state();
  std::optional<watch_batch> take_from_one_part();
  std::optional<watch_batch> take_resolved();
  std::optional<result<watch_batch>> take_synced();
  timestamp resolved() const;
  watch_position position() const;
  bool is_current() const;

  watch_query query_;
  kv::watched_kind kind_ = kv::watched_kind::key;
  std::string name_;
  const routing::hash_slices slices_;
  std::vector<std::string> names_;  // a key for each part, once needed
  std::uint64_t watch_;
  prng dice_;

  std::vector<part> parts_;
  phase phase_ = phase::beginning;
  bool is_state_due_ = false;  // before changes
  timestamp moment_{};         // at which all parts begin together
  timestamp highest_{};        // of the held changes, with order::all
  std::size_t next_part_ = 0;  // whose changes are given out first
  std::uint64_t requests_ = 0;
  std::optional<instant> next_look_;

  bool is_anything_told_ = false;
  bool is_reset_due_ = false;  // the next batch reports it
  std::optional<error> failure_;

  sync_phase sync_ = sync_phase::none;
  timestamp sync_until_{};
  watch_batch gathered_;
};

}  // namespace kahuna::client
