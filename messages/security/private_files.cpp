#include "messages/security/private_files.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "messages/os/owned_descriptor.hpp"

namespace kahuna::security {

namespace {

error failure_of_file(const std::string& path, const char* what) {
  return {errc::invalid_argument, path + ": can't be " + what + ": " + std::strerror(errno)};
}

}  // namespace

std::optional<error> write_file(const std::string& path, std::string_view bytes, mode_t mode) {
  const auto unfinished = path + ".new";
  const auto failed = [&] {
    auto why = failure_of_file(path, "written");
    ::unlink(unfinished.c_str());
    return why;
  };
  ::unlink(unfinished.c_str());  // left by an interrupted run
  const owned_descriptor descriptor(::open(unfinished.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode));
  if (descriptor < 0) return failed();
  const bool is_written = ::fchmod(descriptor, mode) == 0 &&
                          ::write(descriptor, bytes.data(), bytes.size()) == std::ssize(bytes) && ::fsync(descriptor) == 0;
  if (!is_written || std::rename(unfinished.c_str(), path.c_str()) != 0) return failed();
  return std::nullopt;
}

result<std::string> read_text_file(const std::string& path) {
  const std::ifstream in(path, std::ios::binary);
  std::ostringstream text;
  if (in) text << in.rdbuf();
  if (!in || text.bad()) return failure_of_file(path, "read");
  return std::move(text).str();
}

std::optional<error> make_folder(const std::string& path) {
  std::error_code failure;
  if (std::filesystem::is_directory(path, failure) || ::mkdir(path.c_str(), S_IRWXU) == 0) return std::nullopt;
  return failure_of_file(path, "made");
}

}  // namespace kahuna::security
