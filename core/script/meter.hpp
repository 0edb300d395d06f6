// Counts the steps and the memory of one script, and ends it when either exceeds its bound.
//
// Everything in core/script reports a script's error by throwing `failure`. None leaves the machine.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "core/api/script_operation.hpp"

namespace kahuna::script {

struct failure {
  std::string message;
  std::optional<std::uint32_t> offset{};  // in the text; without it, that of the instruction that runs
};

[[noreturn]] inline void fail(std::string message) { throw failure{std::move(message)}; }

inline constexpr std::size_t bytes_per_step = 64;

class meter {
 public:
  // To be called before the work is done.
  void count_steps(std::uint64_t steps) {
    steps_ += steps;
    if (steps_ > kv::script_steps_max)
      fail("the script takes more than " + std::to_string(kv::script_steps_max) + " steps; do less work in one script");
  }
  void count_work_on(std::size_t bytes) { count_steps(bytes / bytes_per_step); }

  std::uint64_t steps() const { return steps_; }
  std::size_t bytes() const { return bytes_; }

 private:
  friend class claim;

  std::uint64_t steps_ = 0;
  std::size_t bytes_ = 0;
};

// Memory that is counted as long as this object lives. It grows before the memory is allocated.
class claim {
 public:
  explicit claim(meter& counted, std::size_t bytes = 0) : meter_(counted) { grow(bytes); }
  claim(const claim&) = delete;
  claim& operator=(const claim&) = delete;
  ~claim() { shrink(bytes_); }

  void grow(std::size_t bytes) {
    if (bytes > kv::script_memory_bytes_max - meter_.bytes_)
      fail("the script needs more than " + std::to_string(kv::script_memory_bytes_max >> 20) +
           " MiB of memory; keep fewer or shorter values");
    meter_.bytes_ += bytes;
    bytes_ += bytes;
  }

  void shrink(std::size_t bytes) {
    meter_.bytes_ -= bytes;
    bytes_ -= bytes;
  }

  // Makes room for `size` elements in a vector or string whose capacity this claim counts.
  template <class Container>
  void reserve(Container& container, std::size_t size) {
    if (size <= container.capacity()) return;
    constexpr auto element_bytes = sizeof(typename Container::value_type);
    const auto capacity = size > 2 * container.capacity() ? size : 2 * container.capacity();
    meter_.count_work_on(container.size() * element_bytes);
    grow(capacity * element_bytes);
    container.reserve(capacity);
    shrink(std::exchange(reserved_bytes_, capacity * element_bytes));
  }

 private:
  meter& meter_;
  std::size_t bytes_ = 0;
  std::size_t reserved_bytes_ = 0;  // the part of bytes_ that reserve() has added
};

}  // namespace kahuna::script
