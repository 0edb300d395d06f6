#include "persistence/rocksdb/info_log.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <cstdio>
#include <ctime>

#include "core/base/text/moment.hpp"
#include "core/base/text/units.hpp"
#include "messages/os/owned_descriptor.hpp"

namespace kahuna::persistence {

info_log_file::info_log_file(const std::string& store_path)
    : Logger(rocksdb::InfoLogLevel::WARN_LEVEL), path_(store_path + "/LOG") {}

void info_log_file::Logv(const char* format, va_list arguments) {
  std::array<char, 2048> text{};
  if (std::vsnprintf(text.data(), text.size(), format, arguments) < 0) return;
  const auto line = format_utc(static_cast<std::uint64_t>(std::time(nullptr)) * 1000, "%FT%TZ ") + text.data() + '\n';

  const std::lock_guard guard(lock_);
  const owned_descriptor file(::open(path_.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644));
  if (file < 0) return;
  if (::write(file, line.data(), line.size()) > 0 && ::lseek(file, 0, SEEK_CUR) >= bytes_max)
    static_cast<void>(std::rename(path_.c_str(), (path_ + ".old").c_str()));
}

}  // namespace kahuna::persistence
