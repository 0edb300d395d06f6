// A copy of a stopped node's data directory that may be changed freely: the node can still start on the original.
//
// It is the folder `rescue` within the original, because files that never change are linked, not copied. The node's next start
// deletes what an interrupted copy has left.
#pragma once

#include <memory>
#include <string>

#include "messages/os/owned_descriptor.hpp"
#include "persistence/data_directory.hpp"

namespace kahuna::persistence {

class directory_copy {
 public:
  // Keeps the lock of the original as long as it lives, so no node runs on it meanwhile.
  static open_result<std::unique_ptr<directory_copy>> make(const std::string& original);

  const std::string& path() const { return path_; }

  ~directory_copy();
  directory_copy(const directory_copy&) = delete;
  directory_copy& operator=(const directory_copy&) = delete;

 private:
  directory_copy(int lock, std::string path) : lock_(lock), path_(std::move(path)) {}

  owned_descriptor lock_;
  std::string path_;
};

}  // namespace kahuna::persistence
