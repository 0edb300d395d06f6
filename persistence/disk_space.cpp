#include "persistence/disk_space.hpp"

#include <fcntl.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>

#include "messages/os/owned_descriptor.hpp"

namespace kahuna::persistence {

std::optional<disk_space> space_of(const std::string& path) {
  struct statvfs status{};
  if (::statvfs(path.c_str(), &status) != 0 || status.f_blocks == 0) return std::nullopt;
  disk_space space{std::uint64_t{status.f_bavail} * status.f_frsize, std::uint64_t{status.f_blocks} * status.f_frsize};
  space.withheld_bytes = std::uint64_t{status.f_bfree - std::min(status.f_bfree, status.f_bavail)} * status.f_frsize;
  // For tests, which would find a large disk nearly full with 20 GiB free.
  if (const char* gib = std::getenv("KAHUNA_TEST_DISK_GIB")) {
    space.total_bytes = std::min<std::uint64_t>(space.total_bytes, std::strtoull(gib, nullptr, 10) << 30);
    space.free_bytes = std::min(space.free_bytes, space.total_bytes);
    space.withheld_bytes = 0;
  }
  return space;
}

bool spare_file::exists() const { return ::access(path_.c_str(), F_OK) == 0; }

bool spare_file::make(std::uint64_t bytes) const {
  const owned_descriptor file(::open(path_.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
  if (file < 0) return false;
  // fallocate() takes all space that is left before it fails, which other programs would notice. posix_fallocate() would write
  // the whole file on file systems without support.
  struct statvfs status{};
  const bool has_room = ::fstatvfs(file, &status) == 0 && std::uint64_t{status.f_bavail} * status.f_frsize >= bytes;
  const bool is_made = has_room && ::fallocate(file, 0, 0, static_cast<off_t>(bytes)) == 0;
  if (!is_made) ::unlink(path_.c_str());
  return is_made;
}

bool spare_file::remove() const { return ::unlink(path_.c_str()) == 0; }

}  // namespace kahuna::persistence
