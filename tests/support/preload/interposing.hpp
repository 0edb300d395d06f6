// What the libraries for LD_PRELOAD share.
#pragma once

#include <dlfcn.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <cstring>

namespace kahuna::testing {

// Returns the function that the library has replaced.
template <class Function>
Function* next(const char* name) {
  return reinterpret_cast<Function*>(::dlsym(RTLD_NEXT, name));
}

inline bool has_in_path(int descriptor, const char* of) {
  char link[64];
  std::snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
  char path[4096];
  const auto length = ::readlink(link, path, sizeof path - 1);
  if (length <= 0) return false;
  path[length] = '\0';
  return std::strstr(path, of) != nullptr;
}

// Maps the short file that the environment names in `variable`, so that its changes show without a system call. The text is
// empty if there is no such file. Overwrite the file in place, because reading a truncated one ends the process.
inline const char* mapped_text(const char* variable) {
  const char* path = std::getenv(variable);
  const int file = path == nullptr ? -1 : ::open(path, O_RDONLY | O_CLOEXEC);
  void* const page = file < 0 ? MAP_FAILED : ::mmap(nullptr, 32, PROT_READ, MAP_SHARED, file, 0);
  return page == MAP_FAILED ? "" : static_cast<const char*>(page);
}

}  // namespace kahuna::testing
