// Reads and replaces keys of etcd's clients for backups, restores and undo (core/api/etcd_state.hpp). Waits for the answers.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/client.hpp"
#include "client/shell/key_changes.hpp"
#include "core/api/etcd_state.hpp"
#include "persistence/backup/difference.hpp"

namespace kahuna::shell {

// Reads the keys of a range as of a moment, or their changes, page by page.
class etcd_reading {
 public:
  // The client must outlive this. `after` not 0: the changes after this moment.
  etcd_reading(client::client& connection, const key_selection& range, timestamp as_of, timestamp after = {});

  // Returns the next records; empty: there are no more. Errors include history_collected.
  result<std::vector<kv::etcd_record>> next();
  // The revision of the whole key space at that moment; known after the first page. 0: no key was ever written.
  std::int64_t revision() const { return revision_; }
  // Applies to later pages; 0: as many keys as a page holds.
  void change_limit(std::uint32_t keys) { wanted_.limit = keys; }

 private:
  client::client& connection_;
  key_selection range_;
  kv::etcd_state_request wanted_;
  std::string after_;
  std::int64_t revision_ = 0;
  bool has_ended_ = false;
};

// Returns the keys as backup::listed_record() does.
backup::key_source etcd_records(client::client& connection, const key_selection& range, timestamp moment);

}  // namespace kahuna::shell
