// volatile_cache IMAGE FILE SEED: serves IMAGE at FILE, by FUSE, as a disk with a volatile cache (powered_disk.hpp).
//
// SIGUSR1 cuts the power. Each page that was written since the last flush then survives or not, as the seed decides, and all
// later writes are lost. The program ends when FILE is unmounted, and leaves IMAGE as the disk would be.
#define FUSE_USE_VERSION 31
#include <fcntl.h>
#include <fuse.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <map>
#include <string>

#include "core/base/prng.hpp"

namespace {

constexpr off_t page_bytes = 4096;
// A flush takes time, so that a cut can come in the middle of it.
constexpr useconds_t flush_us = 500;

std::atomic<bool> is_cut = false;

class cached_disk {
 public:
  cached_disk(int image, std::uint64_t seed) : image_(image), dice_(seed) {}

  off_t size() const { return ::lseek(image_, 0, SEEK_END); }
  int read(char* bytes, std::size_t count, off_t at) const { return answer(::pread(image_, bytes, count, at)); }

  int write(const char* bytes, std::size_t count, off_t at) {
    notice_cut();
    for (auto page = at - at % page_bytes; page < at + static_cast<off_t>(count); page += page_bytes) {
      const auto [kept, is_new] = durable_.try_emplace(page);
      if (is_new && ::pread(image_, kept->second.data(), page_bytes, page) != page_bytes) return -EIO;
    }
    return answer(::pwrite(image_, bytes, count, at));
  }

  void flush() {
    ::usleep(flush_us);
    if (!is_cut) durable_.clear();
  }

  // Returns false if the image could not be written.
  bool finish() {
    notice_cut();
    if (!has_lost_power_) return true;
    bool is_written = true;
    for (const auto& [page, bytes] : durable_) is_written &= ::pwrite(image_, bytes.data(), page_bytes, page) == page_bytes;
    return is_written;
  }

 private:
  static int answer(ssize_t count) { return count < 0 ? -errno : static_cast<int>(count); }

  void notice_cut() {
    if (has_lost_power_ || !is_cut) return;
    has_lost_power_ = true;
    std::erase_if(durable_, [this](const auto&) { return dice_.chance(1, 2); });
  }

  int image_;
  kahuna::prng dice_;
  std::map<off_t, std::array<char, page_bytes>> durable_;  // what the disk holds of the pages whose new content is only cached
  bool has_lost_power_ = false;
};

cached_disk& served_disk() { return *static_cast<cached_disk*>(fuse_get_context()->private_data); }

}  // namespace

int main(int argc, char** argv) {
  const int image = argc == 4 ? ::open(argv[1], O_RDWR | O_CLOEXEC) : -1;
  if (image < 0) {
    std::fputs("the image can't be opened; run volatile_cache IMAGE FILE SEED\n", stderr);
    return 2;
  }
  cached_disk disk(image, std::stoull(argv[3]));
  std::signal(SIGUSR1, [](int) { is_cut = true; });

  fuse_operations operations{};
  operations.getattr = [](const char*, struct stat* status, fuse_file_info*) {
    status->st_mode = S_IFREG | 0600;
    status->st_nlink = 1;
    status->st_size = served_disk().size();
    return 0;
  };
  operations.read = [](const char*, char* to, std::size_t count, off_t at, fuse_file_info*) {
    return served_disk().read(to, count, at);
  };
  operations.write = [](const char*, const char* from, std::size_t count, off_t at, fuse_file_info*) {
    return served_disk().write(from, count, at);
  };
  operations.fsync = [](const char*, int, fuse_file_info*) {
    served_disk().flush();
    return 0;
  };
  // In the foreground, and on one thread.
  std::string foreground = "-f";
  std::string single = "-s";
  std::array arguments{argv[0], foreground.data(), single.data(), argv[2]};
  const int status = fuse_main(static_cast<int>(arguments.size()), arguments.data(), &operations, &disk);
  return disk.finish() ? status : 1;
}
