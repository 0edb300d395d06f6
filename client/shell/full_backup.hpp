// Reads all keys of a full backup as of one moment, page by page: first those of etcd's clients, then the others. It passes
// over the keys that the head omits. Waits for the answers.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/prefix_reading.hpp"
#include "client/shell/etcd_reading.hpp"
#include "persistence/backup/backup_file.hpp"

namespace kahuna::shell {

class full_backup {
 public:
  // Reads the first pages of the head's prefix, and puts their moment and revision into the head. `as_of` 0: now. The client
  // must outlive the result.
  static result<std::unique_ptr<full_backup>> begin(client::client& connection, backup::file_head& head, timestamp as_of,
                                                    std::uint32_t page_keys);

  // Returns false if no key was left.
  result<bool> put_page(backup::file_writer& lines);

  void change_limit(std::uint32_t page_keys);
  // The reading that may ask for pages ahead; nullptr: its turn has not come.
  client::prefix_reading* reading_ahead() const { return of_etcd_ ? nullptr : own_.get(); }

 private:
  result<std::vector<kv::listed_key>> next_keys();
  void pass_over_omitted(const std::string& last);

  client::client* connection_ = nullptr;
  std::string prefix_;
  range_set omitted_;
  std::uint32_t page_keys_ = 0;
  std::optional<etcd_reading> of_etcd_;  // until it has ended
  std::shared_ptr<client::prefix_reading> own_;
  // The first pages, until they are written.
  std::optional<std::vector<kv::etcd_record>> first_records_;
  std::optional<std::vector<kv::listed_key>> first_keys_;
};

// The keys of etcd's clients that a backup has.
inline key_selection etcd_range(const backup::file_head& head) {
  return {kv::watched_kind::prefix, head.prefix, kv::durability::etcd};
}

}  // namespace kahuna::shell
