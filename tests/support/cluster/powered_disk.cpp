#include "tests/support/cluster/powered_disk.hpp"

#include <fcntl.h>
#include <linux/loop.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <fstream>
#include <string>

#include "core/base/check.hpp"
#include "tests/support/cluster/small_disk.hpp"

namespace kahuna::testing {

namespace {

constexpr milliseconds mount_timeout(30'000);
constexpr const char* format_program = "/sbin/mkfs.ext4";
constexpr const char* cache_program = KAHUNA_BIN_DIR "/../tests/volatile_cache";

// EXT4_IOC_SHUTDOWN and EXT4_GOING_FLAGS_NOLOGFLUSH, which Debian 12's headers lack.
constexpr unsigned long shutdown_request = 0x8004587D;
constexpr std::uint32_t without_journal = 2;

bool can_open(const char* device) {
  const int descriptor = ::open(device, O_RDWR | O_CLOEXEC);
  return descriptor >= 0 && ::close(descriptor) == 0;
}

// Returns the open device, and sets its `name`. It becomes free by itself when nothing uses it any more, also if the test
// crashes.
int attach_loop_device(const std::filesystem::path& file, std::string& name) {
  const int control = ::open("/dev/loop-control", O_RDWR | O_CLOEXEC);
  const int backing = ::open(file.c_str(), O_RDWR | O_CLOEXEC);
  KAHUNA_CHECK(control >= 0 && backing >= 0, std::strerror(errno));
  loop_config config{};
  config.fd = static_cast<std::uint32_t>(backing);
  config.info.lo_flags = LO_FLAGS_AUTOCLEAR;
  int device = -1;
  // Another program may take the free device first.
  const bool is_attached = eventually(mount_timeout, [&] {
    if (device >= 0) ::close(device);
    name = "/dev/loop" + std::to_string(::ioctl(control, LOOP_CTL_GET_FREE));
    device = ::open(name.c_str(), O_RDWR | O_CLOEXEC);
    return device >= 0 && ::ioctl(device, LOOP_CONFIGURE, &config) == 0;
  });
  KAHUNA_CHECK(is_attached, name, std::strerror(errno));
  ::close(backing);
  ::close(control);
  return device;
}

void unmount_when_unused(const std::filesystem::path& path) {
  const bool is_unmounted = eventually(mount_timeout, [&] { return ::umount(path.c_str()) == 0; });
  KAHUNA_CHECK(is_unmounted, path.string(), std::strerror(errno));
}

}  // namespace

std::unique_ptr<powered_disk> powered_disk::mount(const std::filesystem::path& directory, std::size_t bytes,
                                                  std::uint64_t seed) {
  const bool has_programs = ::access(format_program, X_OK) == 0 && ::access(cache_program, X_OK) == 0;
  if (!has_programs || !can_open("/dev/loop-control") || !can_open("/dev/fuse") || !enter_mount_namespace()) {
    std::puts("  -> skipped: cutting the power needs root, loop devices, FUSE, libfuse3-dev and e2fsprogs");
    return nullptr;
  }
  std::filesystem::create_directories(directory);
  std::unique_ptr<powered_disk> disk(new powered_disk(directory, seed));
  for (const auto& file : {disk->image(), disk->cached_image()}) std::ofstream(file).close();
  std::filesystem::resize_file(disk->image(), bytes);
  const auto formatted = run({format_program, "-q", "-b", "4096", disk->image().string()});
  KAHUNA_CHECK(formatted.status == 0, formatted.error);
  disk->attach();
  return disk;
}

// Lazily, because the test's nodes may still run.
powered_disk::~powered_disk() {
  ::umount2(directory_.c_str(), MNT_DETACH);
  ::close(device_);
  ::umount2(cached_image().c_str(), MNT_DETACH);
}

void powered_disk::cut_power() { cache_->send(SIGUSR1); }

void powered_disk::restore_power() {
  shut_down();
  detach();
  attach();
}

bool powered_disk::holds(int descriptor) const {
  struct stat file{};
  struct stat device{};
  return ::fstat(descriptor, &file) == 0 && ::fstat(device_, &device) == 0 && S_ISBLK(device.st_mode) &&
         file.st_dev == device.st_rdev;
}

void powered_disk::attach() {
  const auto log = files_.path() / "log";
  cache_.emplace(std::vector<std::string>{cache_program, image(), cached_image(), std::to_string(dice_.next())},
                 process_files{{}, log, log});
  const bool is_served = eventually(mount_timeout, [&] { return std::filesystem::file_size(cached_image()) != 0; });
  KAHUNA_CHECK(is_served, read_file(log));
  std::string name;
  device_ = attach_loop_device(cached_image(), name);
  const bool is_mounted = ::mount(name.c_str(), directory_.c_str(), "ext4", 0, "noinit_itable") == 0;
  KAHUNA_CHECK(is_mounted, name, std::strerror(errno));
}

void powered_disk::shut_down() const {
  const int top = ::open(directory_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  // The call stops whatever file system the descriptor is on, even the machine's own.
  const bool is_stopped = holds(top) && ::ioctl(top, shutdown_request, &without_journal) == 0;
  KAHUNA_CHECK(is_stopped, directory_.string(), std::strerror(errno));
  ::close(top);
}

void powered_disk::detach() {
  unmount_when_unused(directory_);
  ::close(device_);
  device_ = -1;
  unmount_when_unused(cached_image());
  const auto ended = cache_->wait(mount_timeout);
  KAHUNA_CHECK(ended && ended->status == 0, read_file(files_.path() / "log"));
}

}  // namespace kahuna::testing
