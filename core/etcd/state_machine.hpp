// etcd's key space, in the partition that has it: evaluates the requests of etcd's clients, ends leases, and answers watches.
//
// The partition core owns it, and it writes and answers through that host. core/etcd/records.hpp describes what it stores.
//
// Invariants:
//   1. writes are evaluated against the applied state with all changes under way; reads see the applied state only.
//   2. a revision's changes are in one log entry, together with their record in the log of changes.
//   3. a repeated write is answered as it was the first time: it is evaluated again as of the state that it found. What is
//      needed for that is kept for as long as answers are remembered.
//   4. a key is attached to the lease that its newest version names. A lease's mark for a key may be outdated, but is never
//      missing.
//   5. while a request is evaluated in slices, and until a revision with more changes than a slice is applied, the partition
//      evaluates nothing else. So such a revision needs no place among the changes under way.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "core/api/etcd_state.hpp"
#include "core/etcd/evaluate.hpp"
#include "core/etcd/events.hpp"
#include "core/etcd/host.hpp"
#include "core/etcd/range.hpp"
#include "core/etcd/stored_state.hpp"
#include "core/kv/coordination/basic_watch_table.hpp"
#include "core/kv/coordination/session_expiry.hpp"
#include "core/kv/mvcc/persistent_space.hpp"

namespace kahuna::etcd {

// A request that waits for events.
struct events_wait {
  std::uint64_t origin = 0;
  std::uint64_t client = 0;
  kv::etcd_watch_request asked{};
  std::optional<kv::changes_request> changes{};  // what Kahuna's own client asked for; `asked` is the same in etcd's terms
  std::int64_t from = 0;                         // events of earlier revisions were sent, or are not wanted
  instant over{};
  // These two are derived from `asked` when the wait begins.
  std::int64_t awaited = 0;
  key_range keys{};

  // A range may have any bounds, so it is filed under the prefix that its keys share, which other keys may have too.
  kv::range_name filed_under() const {
    return {keys.is_one_key() ? kv::watched_kind::key : kv::watched_kind::prefix, shared_prefix(keys)};
  }
};

class state_machine {
 public:
  // All must outlive this. `keys` are the keys of `store`.
  state_machine(host& partition, const kv::partition_store& store, kv::persistent_space& keys)
      : host_(partition), store_(store), versions_(keys) {}

  // This replica begins or ceases to serve the partition.
  void begin(instant now);
  void end(const error& why);
  void refuse_watches(const error& why);

  // Requires an operation on etcd's key space.
  void evaluate(const kv::partition_request& request, instant now);

  // Evaluates a range on the applied state of a replica that does not lead. nullopt: it has more than one page.
  std::optional<kv::operation_response> read_as_follower(const kv::etcd_read_request& asked, node_id leader);

  // --- the slices that host::continue_later() has asked for
  // False: the slice is for a request.
  bool go_on_ending_lease();
  // After a slice that has not asked for another one.
  void forget_slices();

  // Adds the log of its changes to the open batch, which is about to be proposed.
  void finish_batch(kv::write_batch& batch);
  void on_applied(kv::proposal_number proposal);
  // Answers the watches that the applied entries concern, and takes the next step of a sweep.
  void continue_after_applied(instant now);
  // Compacts history older than this; 0: never.
  void limit_history(std::uint64_t age_ms_max, bool is_promised) {
    history_age_ms_max_ = age_ms_max;
    is_history_promised_ = is_promised;
  }
  // Ends leases and waits, and removes compacted versions; to be called a few times a second.
  void sweep(std::uint64_t now_ms, instant now);
  void forget(std::uint64_t origin);

  std::int64_t revision() const { return applied_revision_ > 1 ? applied_revision_ : 0; }
  std::size_t leases() const { return leases_.size(); }
  std::size_t waiting() const { return watches_.size(); }

 private:
  struct lease {
    std::int64_t ttl = 0;             // in seconds
    kv::proposal_number changed = 0;  // the last proposal that granted it or marked a key
  };
  // The applied versions; the newest ones from the cache.
  class applied_versions final : public kv::version_reader {
   public:
    explicit applied_versions(kv::persistent_space& keys) : keys_(keys) {}

    result<std::optional<kv::version>> latest(std::string_view key) const override {
      auto found = keys_.written(std::string(key), kv::any_value_bytes);
      if (!found) return found.error();
      return std::move(found->newest);
    }
    result<std::optional<kv::version>> at_revision(std::string_view key, std::int64_t revision) const override {
      return keys_.versions().at_revision(key, revision);
    }
    std::optional<error> walk_range(const kv::key_walk& asked, const visitor& visit) const override {
      return keys_.versions().walk_range(asked, visit);
    }

   private:
    kv::persistent_space& keys_;
  };
  class space_view;
  class past_view;

  struct unfinished_evaluation {
    std::unique_ptr<key_space> space;
    std::int64_t revision = 0, compacted = 0;  // of the space when it began
    sliced_evaluation work;
  };
  // The keys of a lease, while they are read.
  struct lease_keys {
    std::int64_t id = 0;
    std::int64_t revision = 0;            // applied when the reading began
    bool is_silent = false;               // they are read to end the lease, and no request waits for that
    std::string after{};                  // the name of the last mark that was read
    std::vector<std::string> attached{};  // in order
    std::vector<std::string> outdated{};  // the names of the other marks
  };

  struct under_way {
    kv::proposal_number proposal = 0;
    std::int64_t revision = 0;  // the last one in it
    compaction compacted{};
    struct change {
      std::int64_t revision = 0;
      std::string key{};
      int keys_added = 0;
    };
    std::vector<change> changed{};
    bool is_restoring = false;  // the versions of its keys do not tell whether they are new
  };

  // --- state_machine.cpp
  bool answer_repeated(const kv::partition_request& request, instant now);
  kv::operation_response answer_again(const kv::partition_request& request, const kv::etcd_write_request& asked,
                                      const kv::write_result& result);
  bool is_admitted(const kv::partition_request& request);
  void evaluate(const kv::partition_request& request, const kv::etcd_write_request& asked, instant now);
  void evaluate(const kv::partition_request& request, const kv::etcd_read_request& asked, instant now);
  void evaluate(const kv::partition_request& request, const kv::etcd_watch_request& asked, instant now);
  // Answers the earlier request of a watch, since the client awaits a newer one.
  void replace_earlier(std::uint64_t client, std::uint64_t watch, instant now);
  void await_events(const kv::partition_request& request, events_wait wait, std::uint32_t wait_ms, instant now);
  // Sends the events from this revision on. Returns false if there are none.
  bool tell(const events_wait& asked, std::int64_t from);
  struct written {
    std::string answer{};
    bool has_changed = false;
  };
  // Takes the next slice of a Put, DeleteRange or Txn. Sets `is_unfinished_` if more are needed.
  template <class Space, class... Arguments>
  result<evaluation> evaluate_slice(kv::etcd_method method, std::string_view message, Arguments&&... of_space);
  // Returns true if the request has to wait for its next slice.
  bool continues_later(const kv::partition_request& request);
  // Errors: those that etcd's clients know, data_corrupted.
  result<written> apply_write(const kv::etcd_write_request& asked, timestamp stamp, instant now);
  std::optional<error> load_applied();
  result<std::string> answer_range(const kv::etcd_read_request& asked, std::string& next);
  kv::etcd_response response(shared_bytes message, std::int64_t revision) const;
  bool answer_events(std::uint64_t origin, const kv::etcd_watch_request& asked, std::int64_t from);
  void answer_unchanged(const kv::partition_request& request, const kv::write_result& result, kv::operation_response answer,
                        instant now);

  std::size_t revision_bytes_max() const { return kv::revision_bytes_max(host_.view().value_bytes_max); }
  // 0: nothing is under way.
  kv::proposal_number last_proposal() const { return under_way_.empty() ? 0 : under_way_.back().proposal; }
  under_way& open_entry(std::size_t bytes);
  // Requires that open_entry() was called.
  kv::write_batch& open_batch() { return *host_.open_entry(0).batch; }
  void put_record(std::string name, std::string value, timestamp stamp);
  void remove_record(std::string name);
  // Writes the next revision.
  void write(std::vector<key_change> changes, timestamp stamp);

  // --- state_machine_keys.cpp: the operations on keys in this space
  template <class Request>
  void evaluate_key_write(const kv::partition_request& request, const Request& asked, instant now);
  void evaluate_key_read(const kv::partition_request& request, instant now);
  // nullopt: the key does not exist.
  result<std::optional<kv::version>> newest_version(std::string_view key) const;

  // --- state_machine_changes.cpp
  void evaluate(const kv::partition_request& request, const kv::changes_request& asked, instant now);
  bool answer_changes(const events_wait& asked, std::int64_t from);

  // --- state_machine_backups.cpp: for backups and undo
  // The newest revision that was written by a moment. Error: history_collected.
  result<std::int64_t> revision_at(timestamp moment) const;
  void evaluate_state(const kv::partition_request& request, const kv::etcd_read_request& asked, instant now);
  struct state_answer {
    kv::etcd_state_page page{};
    std::int64_t revision = 0;
    std::string next{};
  };
  result<state_answer> read_state(const kv::etcd_state_request& wanted, const std::string& after) const;
  std::optional<error> add_keys(const kv::etcd_state_request& wanted, const std::string& after, state_answer& answer) const;
  std::optional<error> add_changes(const kv::etcd_state_request& wanted, std::int64_t from, state_answer& answer) const;
  kv::etcd_record record_of(key_value found, timestamp modified) const;
  result<written> replace(std::string_view message, timestamp stamp, instant now);

  // --- state_machine_leases.cpp
  void add_lease(std::int64_t id, std::int64_t ttl, timestamp stamp, instant now);
  result<written> grant(std::string_view message, timestamp stamp, instant now);
  result<written> revoke(std::string_view message, timestamp stamp);
  result<std::string> keep_alive(std::string_view message, instant now);
  result<std::string> time_to_live(std::string_view message, instant now);
  std::string list_leases(instant now) const;
  // Reads the next slice of `lease_keys_`: the keys that are attached in the applied state with the `newer` versions. Sets
  // `is_unfinished_` if more are needed.
  std::optional<error> read_keys_of_lease(std::int64_t id, const layered_state::changes& newer);
  // Returns the keys of a lease's first and last mark, if it has more than `count` marks; otherwise nothing.
  result<std::vector<std::string>> outer_keys_of_lease(std::int64_t id, std::uint64_t count) const;
  // Deletes a lease, its keys and its records. `named`: fails if other keys are attached too; its list is sorted.
  std::optional<error> end_lease(std::int64_t id, const lease_revoke_request* named, timestamp stamp);
  void end_silent_leases(instant now);
  void end_silent_lease(std::int64_t id);

  // --- state_machine_compaction.cpp
  result<written> compact(std::string_view message, timestamp stamp);
  void compact_to(const compaction& next, timestamp stamp);
  void move_floor(std::uint64_t now_ms);
  struct sweep_step {
    compaction reached;
    std::vector<kv::removal> removals{};
  };
  std::optional<error> find_compacted(std::uint64_t now_ms, const read_attempt& attempt, sweep_step& step) const;
  void sweep_history(std::uint64_t now_ms);

  // Makes the requests for this key due, which the revision has changed.
  void note_change(std::string_view key, std::int64_t revision);
  void answer_due(instant now);
  void end_waits(instant now);

  host& host_;
  const kv::partition_store& store_;

  const applied_versions versions_;
  const stored_state applied_{versions_, any_time};
  // The newest versions under way, and the proposal that each is in.
  layered_state::changes ahead_;
  std::unordered_map<std::string, kv::proposal_number> writer_of_;
  const layered_state newest_{applied_, ahead_};

  std::int64_t revision_ = 1;  // the newest one, under way or applied
  std::int64_t applied_revision_ = 1;
  compaction compacted_{};
  compaction applied_compacted_{};
  log_index loaded_at_{};  // the applied index at which a follower has read the applied revision and compaction from its store

  std::deque<under_way> under_way_;  // by rising proposal
  log_entry open_log_;               // of the open batch
  std::int64_t open_log_first_ = 0;
  std::set<std::string> open_records_;  // names without revisions that the open batch writes

  std::unordered_map<std::int64_t, lease> leases_;
  kv::session_expiry silence_;
  kv::basic_watch_table<events_wait> watches_;
  // The origins of the due requests, each with the first revision that concerns it. Some may no longer wait.
  std::map<std::uint64_t, std::int64_t> due_watches_;
  last_events events_;
  count_memory counts_;
  kv::proposal_number sweep_under_way_ = 0;
  std::uint64_t history_age_ms_max_ = 0;
  bool is_history_promised_ = false;
  bool are_leases_kept_ = false;  // while a backup is restored none ends

  bool is_to_wait_ = false;     // the present evaluation needs something that is under way
  bool is_unfinished_ = false;  // it needs another slice
  std::unique_ptr<unfinished_evaluation> evaluation_;
  std::optional<lease_keys> lease_keys_;
};

}  // namespace kahuna::etcd
