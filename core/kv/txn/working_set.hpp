// The keys of one transaction as it sees them: what it has read, and what it is to write over that.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "core/api/operation.hpp"
#include "core/kv/mvcc/operations/operations.hpp"

namespace kahuna::kv {

using key_name = std::pair<durability, std::string>;

// What a step does with the value that a key had before it, from the least to the most.
enum class value_use : std::uint8_t {
  none,
  ahead,     // a later step will probably need it
  needed,    // it may be compared, changed or returned
  returned,  // it is certainly a part of an answer whose size is limited
};

struct wanted_key {
  lock_demand lock = lock_demand::none;
  value_use use = value_use::none;
  bool is_written = false;  // by the operations of the step so far
};
using wanted_keys = std::map<key_name, wanted_key>;

struct working_key {
  partition_id partition{};
  std::optional<version> base{};
  bool was_live = false;
  bool is_value_omitted = false;  // from `base`, since no step has needed it
  lock_demand lock = lock_demand::none;
  std::optional<version> own{};       // of this transaction; a tombstone where it deletes
  std::optional<version> last_set{};  // what it set last, for which it takes one revision however often it sets
  bool keeps_session = false;         // of `last_set`: as of write_decision, for all that it did to the key
  std::vector<timestamp> required{};  // of a lock's record: the tokens by which the transaction requires the lock

  // What the transaction sees now. A key that had expired when it was read stays absent.
  std::optional<version> current() const;
  bool lacks_current_value() const { return is_value_omitted && was_live && !own; }
};

struct working_set {
  std::map<key_name, working_key> keys{};
  std::size_t written_bytes = 0;

  // Evaluates an operation as the partition would. Requires that its key is in `keys`. A write raises `stamp`, and its stamps
  // are provisional until the commit.
  template <class Request>
  result<step_answer> evaluate(const Request& request, timestamp& stamp, std::size_t written_bytes_max);

  bool has_writes() const;
  void drop_writes();
  std::vector<intended_write> written_at(partition_id partition) const;

 private:
  // Error: lost. The commit finds the holder with this token in the lock's record again, or says `lost` too.
  result<step_answer> require(const require_request& request, timestamp stamp);
  // Returns the revision of the effect. A key moves by one revision however often it is set.
  result<std::int64_t> write(const std::string& key, working_key& entry, version effect, bool keeps_session,
                             std::size_t written_bytes_max);
};

// What the step reads and writes, each key once, with the strongest lock. Not for a script, nor for the uses of Redis's values.
wanted_keys wanted_by(const transaction_step& step);

// Whether the answer to a write prevents the commit that came with it. To delete an absent key is as good as done, unless a
// condition demands that it exists. `deletion`: the write, if it is one.
bool prevents_commit(const step_answer& answer, const delete_request* deletion);

// Returns the version that a commit with this timestamp writes.
version stamped(const intended_write& write, timestamp committed);

template <class Request>
result<step_answer> working_set::evaluate([[maybe_unused]] const Request& request, [[maybe_unused]] timestamp& stamp,
                                          [[maybe_unused]] std::size_t written_bytes_max) {
  if constexpr (std::is_same_v<Request, wanted_lock>) {
    return step_answer(lock_response{});
  } else if constexpr (std::is_same_v<Request, require_request>) {
    return require(request, stamp);
  } else if constexpr (std::is_same_v<Request, get_request> || std::is_same_v<Request, exists_request>) {
    return step_answer(kv::evaluate(request, keys.at({request.space, request.key}).current(), unix_ms(stamp)));
  } else {
    auto& entry = keys.at({request.space, request.key});
    stamp = stamp + 1;
    auto decision = kv::evaluate(request, entry.current(), stamp);
    if (decision.failure) return *decision.failure;
    if (!decision.effect) return step_answer(decision.response);
    const auto revision = write(request.key, entry, std::move(*decision.effect), decision.keeps_session, written_bytes_max);
    if (!revision) return revision.error();
    decision.response.revision = *revision;
    return step_answer(decision.response);
  }
}

}  // namespace kahuna::kv
