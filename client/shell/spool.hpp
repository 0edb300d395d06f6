// Bytes that a command has to read again, however many there are. The first few MiB stay in memory, and more go to a temporary
// file.
//
// The file has no name, so it vanishes with the process. Only its owner can read it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/errc.hpp"

namespace kahuna::shell {

class spool {
 public:
  static constexpr std::size_t held_bytes_max = 2 << 20;

  spool() = default;
  ~spool();
  spool(const spool&) = delete;
  spool& operator=(const spool&) = delete;

  // Error: unavailable, if the file cannot be written. The spool is then of no further use.
  std::optional<error> append(std::string_view bytes);
  std::uint64_t size() const { return file_bytes_ + held_.size(); }
  // Requires that these bytes were appended.
  result<std::string> read(std::uint64_t at, std::size_t count) const;

 private:
  std::optional<error> open();

  int descriptor_ = -1;
  std::uint64_t file_bytes_ = 0;
  std::string held_;  // what follows the file's bytes
};

}  // namespace kahuna::shell
