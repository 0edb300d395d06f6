// A library for LD_PRELOAD that makes a node's table files (*.sst) look as if they were on a slow disk, and never in the page
// cache.
//
// SLOW_READS names a file that holds the delay in microseconds. It must exist before the node starts, and can be overwritten in
// place at any moment. While the delay is above 0, each read of a table file waits that long, and one with RWF_NOWAIT fails
// with EAGAIN. Only calls of the C library's functions are affected, not those through syscall().
//
// A negative number is an errno instead, with which the reads of the files fail that have FAILING_READS_OF in their paths. Each
// failure appends a byte to the file FAILED_READS.
#include <sys/uio.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <thread>

#include "tests/support/preload/interposing.hpp"

using namespace kahuna::testing;

namespace {

long ordered_number() {
  static const char* const text = mapped_text("SLOW_READS");
  return std::strtol(text, nullptr, 10);
}

// Sets errno if it does.
bool fails(int descriptor) {
  const long number = ordered_number();
  if (number >= 0 || !has_in_path(descriptor, std::getenv("FAILING_READS_OF"))) return false;
  static const int tally = ::open(std::getenv("FAILED_READS"), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
  if (::write(tally, ".", 1) != 1) std::abort();
  errno = static_cast<int>(-number);
  return true;
}

std::chrono::microseconds delay_of(int descriptor) {
  const long delay_us = ordered_number();
  return std::chrono::microseconds(delay_us > 0 && has_in_path(descriptor, ".sst") ? delay_us : 0);
}

void wait_for_disk(int descriptor) { std::this_thread::sleep_for(delay_of(descriptor)); }

}  // namespace

extern "C" ssize_t read(int descriptor, void* to, size_t bytes) {
  static auto* const real = next<decltype(read)>("read");
  if (fails(descriptor)) return -1;
  wait_for_disk(descriptor);
  return real(descriptor, to, bytes);
}

extern "C" ssize_t pread(int descriptor, void* to, size_t bytes, off_t offset) {
  static auto* const real = next<decltype(pread)>("pread");
  if (fails(descriptor)) return -1;
  wait_for_disk(descriptor);
  return real(descriptor, to, bytes, offset);
}

extern "C" ssize_t preadv2(int descriptor, const iovec* to, int count, off_t offset, int flags) {
  static auto* const real = next<decltype(preadv2)>("preadv2");
  if (fails(descriptor)) return -1;
  if ((flags & RWF_NOWAIT) == 0) {
    wait_for_disk(descriptor);
  } else if (delay_of(descriptor).count() > 0) {
    errno = EAGAIN;
    return -1;
  }
  return real(descriptor, to, count, offset, flags);
}

// Code that is compiled with _FILE_OFFSET_BITS=64 calls these.
extern "C" ssize_t pread64(int descriptor, void* to, size_t bytes, off64_t offset) {
  return pread(descriptor, to, bytes, offset);
}

extern "C" ssize_t preadv64v2(int descriptor, const iovec* to, int count, off64_t offset, int flags) {
  return preadv2(descriptor, to, count, offset, flags);
}
