// The messages of etcd_method::state and etcd_method::replace, by which backups and undo read and write the keys of etcd's
// clients.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/protobuf.hpp"

namespace kahuna::kv {

// A key as it was set last, or its deletion.
struct etcd_record {
  std::string key{};
  std::string value{};
  std::int64_t create_revision = 0;
  std::int64_t mod_revision = 0;
  std::int64_t version = 0;  // 0: deleted
  std::int64_t lease = 0;
  std::int64_t lease_ttl = 0;  // in seconds
  std::uint64_t modified = 0;  // commit timestamp

  bool is_deleted() const { return version == 0; }

  friend bool operator==(const etcd_record&, const etcd_record&) = default;

  KAHUNA_PROTOBUF((1, key, ""), (2, value, ""), (3, create_revision, ""), (4, mod_revision, ""), (5, version, ""),
                  (6, lease, ""), (7, lease_ttl, ""), (8, modified, ""))
};

// Reads the keys of a range as of a moment, in key order; or, with `after`, what has changed since then, in commit order. The
// answer has an etcd_state_page, and in `revision` the key space's revision of that moment. Error: history_collected.
struct etcd_state_request {
  std::string key{};
  std::string range_end{};  // as in etcd
  std::uint64_t as_of = 0;  // a commit timestamp
  std::uint64_t after = 0;  // likewise; not 0: only changes after it
  std::uint64_t limit = 0;  // of keys as of a moment: at most so many; 0 = as many as a page holds

  KAHUNA_PROTOBUF((1, key, ""), (2, range_end, ""), (3, as_of, ""), (4, after, ""), (5, limit, ""))
};

struct etcd_state_page {
  std::vector<etcd_record> records{};

  KAHUNA_PROTOBUF((1, records, ""))
};

// Sets and deletes keys, all in one revision.
//
// Without `revision_min` each key must have its record's `mod_revision` (0: be absent), or nothing is changed; keys are set
// without a lease. With `revision_min` this restores a backup, and is only accepted from the client of a `restoring` partition:
// the key space's revision becomes at least `revision_min`, older ones are compacted, and the keys keep their records'
// create_revision, version and lease.
struct etcd_replace_request {
  std::vector<etcd_record> records{};
  std::int64_t revision_min = 0;

  KAHUNA_PROTOBUF((1, records, ""), (2, revision_min, ""))
};

}  // namespace kahuna::kv
