// Evaluates Put, DeleteRange and Txn: a pure function from the request and a state to the answer and the changes.
//
// As in etcd 3.5, comparisons see the state before the txn, and each operation sees the changes of those before it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/api/etcd_operation.hpp"
#include "core/base/errc.hpp"
#include "core/etcd/key_state.hpp"

namespace kahuna::etcd {

// etcd's keys as a request finds them.
class key_space {
 public:
  virtual ~key_space() = default;

  virtual std::int64_t revision() const = 0;
  // Older revisions can't be read; -1: all can.
  virtual std::int64_t compacted() const = 0;
  virtual const key_state& newest() const = 0;
  // Requires a revision between compacted() and revision().
  virtual result<std::unique_ptr<key_state>> at(std::int64_t revision) const = 0;
  virtual bool has_lease(std::int64_t id) const = 0;
  // Of the changes of one request, as entry_bytes_of() counts them.
  virtual std::size_t changed_bytes_max() const { return kv::revision_bytes_max(0); }
};

inline constexpr std::size_t key_bytes_max = 4'096;
// Of an answer that has no pages. It travels in one frame.
inline constexpr std::size_t answer_bytes_max = 4 << 20;

struct key_change {
  std::string key{};
  std::optional<key_value> put{};  // nullopt: deleted
  std::int64_t lease_before = 0;   // 0: it had none
};

// Returns what a change takes in a log entry: its version, its line in the log of changes, and the marks of its leases.
std::size_t entry_bytes_of(const key_change& change);

struct evaluation {
  std::string answer{};               // etcd's message, without a header
  std::vector<key_change> changes{};  // all of one revision: the next one
};

// Evaluates a request in slices, each of which reads a bounded number of keys and bytes. The space must not change in between.
class sliced_evaluation {
 public:
  // `method`: put, delete_range or txn. `space` must outlive this.
  sliced_evaluation(kv::etcd_method method, std::string_view message, const key_space& space);
  ~sliced_evaluation();

  // nullopt: another slice is needed. Errors: those of errors.hpp, data_corrupted.
  std::optional<result<evaluation>> go_on(std::size_t keys);

 private:
  class evaluator;
  std::unique_ptr<evaluator> evaluator_;
};

// Returns why a range can't be read as of this revision; nullopt: it can.
std::optional<error> why_not_at(std::int64_t revision, const key_space& space);

}  // namespace kahuna::etcd
