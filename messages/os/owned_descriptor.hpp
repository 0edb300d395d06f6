// Owns a file descriptor, and closes it. It converts to an int for system calls; a negative one means none.
#pragma once

#include <unistd.h>

#include <cerrno>
#include <utility>

namespace kahuna {

class owned_descriptor {
 public:
  owned_descriptor() = default;
  explicit owned_descriptor(int number) : number_(number) {}
  owned_descriptor(owned_descriptor&& other) noexcept : number_(other.release()) {}
  owned_descriptor& operator=(owned_descriptor&& other) noexcept {
    reset(other.release());
    return *this;
  }
  ~owned_descriptor() { reset(); }

  operator int() const& { return number_; }
  operator int() const&& = delete;  // the number would outlive its descriptor

  // Keeps errno, so that a function can close its files and still report why it has failed.
  void reset(int number = -1) {
    const int failure = errno;
    if (const int old = std::exchange(number_, number); old >= 0) ::close(old);
    errno = failure;
  }

  [[nodiscard]] int release() { return std::exchange(number_, -1); }

 private:
  int number_ = -1;
};

}  // namespace kahuna
