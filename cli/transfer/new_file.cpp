#include "cli/transfer/new_file.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <system_error>

#include "cli/shell_names.hpp"
#include "client/shell/output/output.hpp"
#include "client/shell/write_all.hpp"
#include "messages/os/owned_descriptor.hpp"
#include "persistence/backup/archive.hpp"

namespace kahuna::cli {

namespace {

constexpr mode_t for_owner_alone = S_IRUSR | S_IWUSR;

error unwritable(const std::string& path) {
  const int code = errno;
  const bool is_full = code == ENOSPC || code == EDQUOT;
  return {errc::invalid_argument, escape_text(path) + " can't be written: " + std::strerror(code) +
                                      (is_full ? "; free some space, or give a shorter time after keep" : "")};
}

error being_written(const std::string& place) {
  return {errc::unavailable, "another backup is being written into " + escape_text(place) + "; wait until it has finished"};
}

bool has_name(int descriptor, const std::string& path) {
  struct stat opened{};
  struct stat named{};
  return ::fstat(descriptor, &opened) == 0 && ::stat(path.c_str(), &named) == 0 && opened.st_dev == named.st_dev &&
         opened.st_ino == named.st_ino;
}

// Follows symbolic links, even to a file that does not exist yet. nullopt: they form a loop.
std::optional<std::string> target_of(std::filesystem::path path) {
  constexpr int links_max = 40;
  for (int links = 0; links < links_max; ++links) {
    std::error_code no_link;
    const auto next = std::filesystem::read_symlink(path, no_link);
    if (no_link) return path.string();
    path = path.parent_path() / next;
  }
  return std::nullopt;
}

std::optional<error> sync_folder_of(const std::string& path) {
  const auto folder = (std::filesystem::path(path).parent_path() / ".").string();
  const owned_descriptor opened(::open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (opened < 0) return unwritable(folder);
  // Some file systems cannot sync a folder. PostgreSQL accepts that too.
  const bool is_done = ::fsync(opened) == 0 || errno == EINVAL || errno == EBADF || errno == ENOTSUP;
  return is_done ? std::nullopt : std::optional(unwritable(folder));
}

}  // namespace

result<std::unique_ptr<new_file>> new_file::create(const std::string& path) {
  const auto directly = [](int opened, const std::string& name) -> result<std::unique_ptr<new_file>> {
    if (opened < 0) return unwritable(name);
    return std::unique_ptr<new_file>(new new_file(opened, name, {}));
  };
  if (path == "-" || has_name(STDOUT_FILENO, path))
    return directly(::fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0), "standard output");
  if (struct stat found{}; ::stat(path.c_str(), &found) == 0 && !S_ISREG(found.st_mode))
    return directly(::open(path.c_str(), O_WRONLY | O_NOCTTY | O_CLOEXEC), path);
  const auto target = target_of(path);
  if (!target) return error{errc::invalid_argument, escape_text(path) + " is a loop of symbolic links; name another file"};
  return create_beside(*target);
}

// Only the holder of the unfinished file's lock may change, rename or delete it.
result<std::unique_ptr<new_file>> new_file::create_beside(const std::string& path) {
  auto unfinished = path + std::string(backup::unfinished_ending);
  owned_descriptor opened(::open(unfinished.c_str(), O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, for_owner_alone));
  // A missing folder is no fault of the temporary name.
  if (opened < 0) return unwritable(errno == ENOENT || errno == ENOTDIR ? path : unfinished);
  const bool is_locked = ::flock(opened, LOCK_EX | LOCK_NB) == 0;
  if (is_locked ? !has_name(opened, unfinished) : errno == EWOULDBLOCK) return being_written(path);
  if (!is_locked) {
    // The file system has no locks, so each writer needs a name of its own.
    opened.reset();
    ::unlink(unfinished.c_str());
    unfinished = path + ".XXXXXX" + std::string(backup::unfinished_ending);
    opened.reset(::mkostemps(unfinished.data(), static_cast<int>(backup::unfinished_ending.size()), O_CLOEXEC));
    if (opened < 0) return unwritable(unfinished);
  }
  std::unique_ptr<new_file> file(new new_file(opened.release(), path, unfinished));
  if (::ftruncate(file->descriptor_, 0) != 0) return unwritable(unfinished);
  return file;
}

new_file::~new_file() {
  if (!unfinished_.empty()) ::unlink(unfinished_.c_str());
}

std::optional<error> new_file::write(std::string_view bytes) {
  if (write_all(descriptor_, bytes) != bytes.size()) return unwritable(path_);
  return std::nullopt;
}

std::optional<error> new_file::keep() {
  if (unfinished_.empty()) return std::nullopt;
  if (::fsync(descriptor_) != 0 || ::rename(unfinished_.c_str(), path_.c_str()) != 0) return unwritable(path_);
  unfinished_.clear();
  return sync_folder_of(path_);
}

result<std::string> new_file::set_former_aside(const std::function<bool(const std::string& path)>& may_overwrite) {
  if (unfinished_.empty()) return std::string();
  auto aside = path_ + ".replaced";
  struct stat found{};
  for (int number = 2; ::lstat(aside.c_str(), &found) == 0; ++number) {
    if (S_ISREG(found.st_mode) && may_overwrite(aside)) break;
    aside = path_ + ".replaced." + std::to_string(number);
  }
  if (::rename(path_.c_str(), aside.c_str()) != 0) return unwritable(aside);
  return aside;
}

void delete_unfinished(const std::string& folder) {
  const auto ending = std::string(backup::file_ending) + std::string(backup::unfinished_ending);
  std::error_code ignored;
  for (const auto& entry : std::filesystem::directory_iterator(folder, ignored)) {
    const auto path = entry.path().string();
    if (!path.ends_with(ending)) continue;
    const owned_descriptor opened(::open(path.c_str(), O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
    if (opened < 0) continue;
    if (::flock(opened, LOCK_EX | LOCK_NB) == 0 && has_name(opened, path)) ::unlink(path.c_str());
  }
}

result<std::unique_ptr<folder_lock>> folder_lock::take(const std::string& folder) {
  const auto path = folder + "/.lock";
  const int opened = ::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, for_owner_alone);
  if (opened < 0) return unwritable(path);
  std::unique_ptr<folder_lock> lock(new folder_lock(opened));
  if (::flock(opened, LOCK_EX | LOCK_NB) == 0) return lock;
  const int code = errno;
  if (code == EWOULDBLOCK) return being_written(folder);
  return error{errc::invalid_argument, escape_text(path) + " can't be locked: " + std::strerror(code) +
                                           "; use a file system that has locks, or mount NFS with local_lock=flock"};
}

}  // namespace kahuna::cli
