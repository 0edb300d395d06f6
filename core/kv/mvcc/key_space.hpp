// One of a partition's two key spaces, persistent or ephemeral.
//
// Owned by the partition core. The spaces differ in where versions are stored, when writes become visible, and how a list's
// view is kept; operations are evaluated alike (core/kv/mvcc/operations).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/api/operation.hpp"
#include "core/kv/mvcc/version_reader.hpp"

namespace kahuna::kv {

// The number of a proposal in this leadership, from 1; 0: none, applied state.
using proposal_number = std::uint64_t;

// The newest version written, and the proposal that must be applied before an answer may reveal it.
struct written_version : bounded_version {
  proposal_number rests_on = 0;
};

// The newest version that reads see, and the Unix time at which its expiry is judged.
struct readable_version : bounded_version {
  std::uint64_t judged_ms = 0;
};

class key_space {
 public:
  virtual ~key_space() = default;

  // Returns the version by which a write is evaluated. A value above the bound is omitted.
  virtual result<written_version> written(const std::string& key, std::uint32_t value_bytes_max) = 0;
  // Reads see the version once the proposal is applied, or at once in a space without a log. `judged_ms`: Unix time of the
  // write's evaluation.
  virtual void write(const std::string& key, version newest, proposal_number proposal, std::uint64_t judged_ms) = 0;

  // As a read at this Unix time sees it.
  virtual result<readable_version> readable(const std::string& key, std::uint32_t value_bytes_max, std::uint64_t now_ms) = 0;
  virtual result<std::optional<version>> at_revision(const std::string& key, std::int64_t revision) = 0;

  // A list that begins now shows exactly the modifications up to this stamp.
  virtual timestamp visible() const = 0;
  // Returns the last proposal under way that changes such a key.
  virtual proposal_number last_change_within(std::string_view prefix) const = 0;
  // Returns the view for a list's next page; chooses one for the first page. Errors: view_lost, unavailable.
  virtual result<read_view> open_view(std::string_view prefix, const read_view& asked, std::uint64_t now_ms) = 0;
  // Whether history that a later page needs is gone. Error: view_lost.
  virtual std::optional<error> why_view_is_lost(const read_keys& /*keys*/, const read_view& /*view*/) const {
    return std::nullopt;
  }
  // Keeps the view for the pages after this key, which are among `keys`. Error: overloaded, if there are too many.
  virtual std::optional<error> keep_view(const read_keys& keys, std::string_view prefix, std::string_view after,
                                         const read_view& view, std::uint64_t now_ms) = 0;
  virtual const version_reader& versions() const = 0;
};

struct read_outcome {
  operation_response response;
  std::uint64_t expired_ms = 0;  // latest expiry found to have passed (Unix time); 0: none
};

// Errors: data_corrupted, and those of a list's view.
read_outcome evaluate_read(key_space& keys, const get_request& request, std::uint64_t now_ms);
read_outcome evaluate_read(key_space& keys, const exists_request& request, std::uint64_t now_ms);
read_outcome evaluate_read(key_space& keys, const get_by_bucket_request& request, std::uint64_t now_ms);
read_outcome evaluate_read(key_space& keys, const scan_by_prefix_request& request, std::uint64_t now_ms);

// Returns the keys that a list has yet to read.
read_keys keys_read_by(const get_by_bucket_request& request);
read_keys keys_read_by(const scan_by_prefix_request& request);

// Whether a list needs a further page. One that its own limit has cut is complete.
inline bool needs_next_page(const list_response& page, std::uint32_t limit) {
  return !page.continue_after.empty() && (limit == 0 || page.items.size() < limit);
}

// 0: not passed by then.
inline std::uint64_t passed_expiry_ms(const std::optional<version>& newest, std::uint64_t now_ms) {
  return newest && !newest->is_tombstone && !newest->is_live(now_ms) ? newest->expires_at_ms : 0;
}

}  // namespace kahuna::kv
