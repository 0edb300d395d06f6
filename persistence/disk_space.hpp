// The free space of a disk, and a file that is kept only to be deleted when a start finds no space
// (core/routing/disk_room.hpp).
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace kahuna::persistence {

struct disk_space {
  std::uint64_t free_bytes = 0;  // available to this process
  std::uint64_t total_bytes = 0;
  std::uint64_t withheld_bytes = 0;  // unused, but reserved for root
};

// The space of the path's file system; nullopt: unknown.
std::optional<disk_space> space_of(const std::string& path);

// The file `reserve` of a data directory.
class spare_file {
 public:
  static constexpr const char* name = "reserve";

  explicit spare_file(const std::string& directory) : path_(directory + '/' + name) {}

  bool exists() const;
  // Reserves space without writing it. Returns false, and leaves nothing behind, if there is no room or support.
  bool make(std::uint64_t bytes) const;
  // Returns whether the file existed.
  bool remove() const;

 private:
  std::string path_;
};

}  // namespace kahuna::persistence
