#include "client/shell/spool.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>

#include "client/shell/write_all.hpp"
#include "core/base/check.hpp"

namespace kahuna::shell {

namespace {

// /tmp is often in memory.
std::string spool_folder() {
  const char* given = std::getenv("TMPDIR");
  return given != nullptr && *given != '\0' ? given : "/var/tmp";
}

error spool_failure(const std::string& why) {
  return {errc::unavailable,
          "a temporary file in " + spool_folder() + " can't be used: " + why + "; set TMPDIR to a folder with enough room"};
}

}  // namespace

std::optional<error> spool::open() {
  auto path = spool_folder() + "/kahuna-cli.XXXXXX";
  descriptor_.reset(::mkostemp(path.data(), O_CLOEXEC));
  if (descriptor_ < 0) return spool_failure(std::strerror(errno));
  ::unlink(path.c_str());
  return std::nullopt;
}

std::optional<error> spool::append(std::string_view bytes) {
  held_ += bytes;
  if (held_.size() <= held_bytes_max) return std::nullopt;
  if (descriptor_ < 0)
    if (auto failure = open()) return failure;
  if (write_all(descriptor_, held_) != held_.size()) return spool_failure(std::strerror(errno));
  file_bytes_ += held_.size();
  held_.clear();
  return std::nullopt;
}

result<std::string> spool::read(std::uint64_t at, std::size_t count) const {
  KAHUNA_CHECK(at + count <= size(), at, count, size());
  std::string bytes(std::min<std::uint64_t>(count, file_bytes_ - std::min(at, file_bytes_)), '\0');
  for (std::size_t done = 0; done < bytes.size();) {
    const auto got = ::pread(descriptor_, bytes.data() + done, bytes.size() - done, static_cast<off_t>(at + done));
    if (got < 0 && errno == EINTR) continue;
    if (got <= 0) return spool_failure(got < 0 ? std::strerror(errno) : "it is cut off");
    done += static_cast<std::size_t>(got);
  }
  if (bytes.size() < count) bytes.append(held_, at + bytes.size() - file_bytes_, count - bytes.size());
  return bytes;
}

}  // namespace kahuna::shell
