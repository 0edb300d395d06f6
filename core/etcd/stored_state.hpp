// etcd's key space as it is stored: the newest state, those of older revisions, and the log of changes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/errc.hpp"
#include "core/etcd/key_state.hpp"
#include "core/etcd/records.hpp"
#include "core/kv/mvcc/partition_store.hpp"

namespace kahuna::etcd {

inline constexpr timestamp any_time{~std::uint64_t{0}};

// A walk that follows the index. These names have no expiry.
inline kv::key_walk present_names(key_range range, timestamp visible = any_time) {
  return {.range = std::move(range), .visible = visible, .live_at_ms = UINT64_MAX};
}

// The state as of a stamp, `visible`.
class stored_state final : public key_state {
 public:
  // `versions` must outlive this.
  stored_state(const kv::version_reader& versions, timestamp visible) : versions_(versions), visible_(visible) {}

  result<std::optional<key_value>> find(std::string_view key) const override;
  using key_state::walk;
  std::optional<error> walk(std::string_view first, std::string_view end, const visitor& visit,
                            std::string* cut) const override;
  std::optional<error> walk_names(const key_range& range, const visitor& visit, std::string* cut) const override;
  // As walk(), with the stamp at which each key was set.
  using stamped_visitor = std::function<bool(key_value&& found, timestamp modified)>;
  std::optional<error> walk_stamped(std::string_view first, std::string_view end, const stamped_visitor& visit,
                                    std::string* cut) const;
  // Visits those of the sorted `keys` that exist. For many keys this costs far less than find() for each.
  std::optional<error> find_each(const std::vector<std::string>& keys, const std::function<void(key_value&&)>& visit) const;

 private:
  using version_visitor = std::function<bool(std::string_view name, const kv::version& newest)>;
  std::optional<error> walk_present(std::string_view first, std::string_view end, bool omits_values,
                                    const version_visitor& visit, std::string* cut) const;

  const kv::version_reader& versions_;
  timestamp visible_;
};

// The keys that each revision changed. Records follow each other without gaps.
class change_log {
 public:
  struct record {
    std::int64_t first = 0;  // revision
    std::vector<log_revision> revisions{};

    std::int64_t next() const { return first + static_cast<std::int64_t>(revisions.size()); }
  };

  explicit change_log(const kv::partition_store& store) : store_(store) {}

  // nullopt: no such revision is stored. Error of all these functions: data_corrupted.
  result<std::optional<record>> newest() const;
  result<std::optional<record>> containing(std::int64_t revision) const;
  result<std::optional<record>> beginning_at(std::int64_t revision) const;
  // The stamp of a revision.
  result<std::optional<timestamp>> stamp_of(std::int64_t revision) const;

 private:
  const kv::partition_store& store_;
};

// The first version of a key after this place, in the order from the newest to the oldest.
result<std::optional<kv::version>> first_after(const kv::partition_store& store, const kv::version_position& place);
// The newest version of a key that is older than `revision`; a deleted key has none.
result<std::optional<key_value>> value_before(const kv::partition_store& store, const std::string& key, std::int64_t revision);

error damaged(std::string_view name);

}  // namespace kahuna::etcd
