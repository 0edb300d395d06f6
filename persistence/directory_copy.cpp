#include "persistence/directory_copy.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>

#include "persistence/disk_space.hpp"

namespace kahuna::persistence {

namespace {

namespace fs = std::filesystem;

// Only these files of RocksDB never change.
bool is_unchanging(const fs::path& file) { return file.extension() == ".sst"; }

void copy_folder(const fs::path& from, const fs::path& to) {
  fs::create_directory(to);
  for (const auto& entry : fs::directory_iterator(from)) {
    const auto name = entry.path().filename();
    if (name == data_directory::copy_name || name == data_directory::lock_name || name == spare_file::name) continue;
    // RocksDB had not finished deleting it.
    if (name.extension() == ".trash") continue;
    if (entry.is_directory())
      copy_folder(entry.path(), to / name);
    else if (is_unchanging(entry.path()))
      fs::create_hard_link(entry.path(), to / name);
    else if (entry.is_regular_file())
      fs::copy_file(entry.path(), to / name);
  }
}

}  // namespace

open_result<std::unique_ptr<directory_copy>> directory_copy::make(const std::string& original) {
  const auto lock_path = original + '/' + data_directory::lock_name;
  const int lock = ::open(lock_path.c_str(), O_RDWR | O_CLOEXEC);
  if (lock < 0)
    return open_failure{false, lock_path + ": " + std::strerror(errno) + "; give the data directory of a node, as its user"};
  std::unique_ptr<directory_copy> made(new directory_copy(lock, original + '/' + data_directory::copy_name));
  if (::flock(lock, LOCK_EX | LOCK_NB) != 0) {
    made->path_.clear();
    return open_failure{false, original + ": a node runs on it; stop it first"};
  }
  try {
    fs::remove_all(made->path_);
    copy_folder(original, made->path_);
  } catch (const fs::filesystem_error& e) {
    const bool is_full = e.code() == std::errc::no_space_on_device;
    return open_failure{false, std::string("the data directory can't be copied: ") + e.what(), is_full};
  }
  return made;
}

directory_copy::~directory_copy() {
  std::error_code ignored;
  if (!path_.empty()) fs::remove_all(path_, ignored);
}

}  // namespace kahuna::persistence
