// Judges what the committed entries of partitions remove of history.
//
//   - A version goes no sooner than 15 s after it ceased to be current, and nothing that it hid comes to light.
//   - Keys with the protected prefix lose nothing, unless half of their partition's disks were short.
//   - From then on the partition admits the loss for that key, whatever rules come and go.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/ids.hpp"
#include "core/kv/mvcc/write_batch.hpp"

namespace kahuna::testing {

class history_checker {
 public:
  // Every setting of the run keeps the history of these keys for ever.
  void protect(std::string prefix) { protected_ = std::move(prefix); }
  void take_short_disks(partition_id partition) { partitions_[partition].was_short = true; }
  void take_batch(partition_id partition, const kv::write_batch& batch);

  // Returns the first violation; empty: there is none.
  const std::string& check() const { return wrong_; }

 private:
  struct known_version {
    kv::version written;
    bool is_removed = false;
  };
  struct known_key {
    std::vector<known_version> versions;  // oldest first
    std::uint64_t lost_below_ms = 0;
  };
  struct known_partition {
    std::map<std::string, known_key> keys;
    std::uint64_t collected_below_ms = 0;
    kv::history_scopes scopes;
    bool was_short = false;
  };

  void take_removal(known_partition& there, const kv::removal& gone, std::uint64_t now_ms);
  void judge_key(const known_partition& there, const std::string& name, const known_key& key);
  void fail(const std::string& key, std::string_view what);

  std::string protected_;
  std::map<partition_id, known_partition> partitions_;
  std::string wrong_;
};

}  // namespace kahuna::testing
