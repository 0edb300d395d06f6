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
#include "messages/os/owned_descriptor.hpp"

namespace kahuna::shell {

class spool {
 public:
  static constexpr std::size_t held_bytes_max = 2 << 20;

  // Error: unavailable, if the file cannot be written. The spool is then of no further use.
  std::optional<error> append(std::string_view bytes);
  std::uint64_t size() const { return file_bytes_ + held_.size(); }
  // Requires that these bytes were appended.
  result<std::string> read(std::uint64_t at, std::size_t count) const;

 private:
  std::optional<error> open();

  owned_descriptor descriptor_;
  std::uint64_t file_bytes_ = 0;
  std::string held_;  // what follows the file's bytes
};

}  // namespace kahuna::shell
