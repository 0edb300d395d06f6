// A library to be loaded before a node (LD_PRELOAD): syncs of its files fail, as those of a disk that is failing do, or hang.
//
// While the file exists that the environment names in FAILING_SYNC_WHILE, fsync and fdatasync of files whose path contains
// FAILING_SYNC_OF answer EIO. What was written before is lost to nobody here: that a failed sync may also have dropped it is why a
// node may not go on.
//
// While the file exists that the environment names in HANGING_SYNC_WHILE, they do not return for files whose path contains what that file
// says. With SLOW_SYNC_WHILE they take 200 ms instead. With SKIPPED_SYNC_WHILE they succeed and do nothing. With ANNOUNCED_SYNC_WHILE
// they first write a byte to the pipe ANNOUNCED_SYNC_TO.
#include <dlfcn.h>
#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>

#include "tests/support/preload/interposing.hpp"

using namespace kahuna::testing;

namespace {

bool is_to_fail(int descriptor) {
  const char* while_exists = std::getenv("FAILING_SYNC_WHILE");
  const char* of = std::getenv("FAILING_SYNC_OF");
  if (while_exists == nullptr || of == nullptr || ::access(while_exists, F_OK) != 0) return false;
  return has_in_path(descriptor, of);
}

bool is_named_by(const char* variable, int descriptor) {
  const char* while_exists = std::getenv(variable);
  if (while_exists == nullptr) return false;
  const int file = ::open(while_exists, O_RDONLY | O_CLOEXEC);
  if (file < 0) return false;
  char of[4096];
  const auto length = ::read(file, of, sizeof of - 1);
  ::close(file);
  if (length <= 0) return false;
  of[length] = '\0';
  return has_in_path(descriptor, of);
}

void announce() {
  const char* name = std::getenv("ANNOUNCED_SYNC_TO");
  const int pipe = name == nullptr ? -1 : ::open(name, O_WRONLY | O_NONBLOCK | O_CLOEXEC);
  if (pipe < 0) return;
  [[maybe_unused]] const auto written = ::write(pipe, "s", 1);
  ::close(pipe);
}

using sync_function = int (*)(int);

int sync_or_fail(const char* name, int descriptor) {
  if (is_to_fail(descriptor)) {
    errno = EIO;
    return -1;
  }
  while (is_named_by("HANGING_SYNC_WHILE", descriptor)) ::poll(nullptr, 0, 10);
  if (is_named_by("SLOW_SYNC_WHILE", descriptor)) ::poll(nullptr, 0, 200);
  if (is_named_by("ANNOUNCED_SYNC_WHILE", descriptor)) announce();
  if (is_named_by("SKIPPED_SYNC_WHILE", descriptor)) return 0;
  return reinterpret_cast<sync_function>(::dlsym(RTLD_NEXT, name))(descriptor);
}

}  // namespace

extern "C" int fsync(int descriptor) { return sync_or_fail("fsync", descriptor); }
extern "C" int fdatasync(int descriptor) { return sync_or_fail("fdatasync", descriptor); }
