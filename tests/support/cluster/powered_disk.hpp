// A disk whose power a test can cut. Unlike SIGKILL, a cut loses the page cache, and tears the writes that are under way.
//
// It is ext4 on a loop device, in a mount namespace of the test program. The loop device is on a file of volatile_cache.cpp.
#pragma once

#include <cstddef>
#include <filesystem>
#include <memory>
#include <optional>

#include "core/base/prng.hpp"
#include "tests/support/loads/load_pace.hpp"
#include "tests/support/process.hpp"

namespace kahuna::testing {

class powered_disk {
 public:
  // Mounts an empty disk on the directory, which is made. Where the machine can't do that, it reports a skipped case and
  // returns nothing.
  static std::unique_ptr<powered_disk> mount(const std::filesystem::path& directory, std::size_t bytes, std::uint64_t seed);
  ~powered_disk();
  powered_disk(const powered_disk&) = delete;
  powered_disk& operator=(const powered_disk&) = delete;

  // Nothing reaches the disk from here on. Send SIGKILL to its users first, so that they acknowledge nothing after the cut.
  void cut_power();
  // Stops the file system without writing its journal, and mounts it again from what has survived. Requires that its users have
  // ended.
  void restore_power();

  // Whether that open file is on this disk's own loop device.
  bool holds(int descriptor) const;

 private:
  powered_disk(std::filesystem::path directory, std::uint64_t seed) : directory_(std::move(directory)), dice_(seed) {}

  std::filesystem::path image() const { return files_.path() / "image"; }
  std::filesystem::path cached_image() const { return files_.path() / "cached"; }
  void attach();
  void shut_down() const;
  void detach();

  std::filesystem::path directory_;
  prng dice_;
  temporary_directory files_;
  std::optional<process> cache_;
  int device_ = -1;
  // A cut is aimed at a sync, and cannot wait for a load to speed up.
  load_pace::full_speed hurried_;
};

}  // namespace kahuna::testing
