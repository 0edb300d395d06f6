#include "persistence/rocksdb/manifest_files.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <string_view>
#include <utility>

#include <rocksdb/file_system.h>

#include "core/base/text/units.hpp"
#include "messages/os/owned_descriptor.hpp"
#include "persistence/record.hpp"
#include "persistence/rocksdb/journal_end.hpp"

namespace kahuna::persistence {

namespace {

constexpr std::string_view manifest_prefix = "MANIFEST-";
constexpr std::string_view manifest_mark_name = "manifest.synced";

struct manifest_mark {
  std::uint64_t number = 0;
  std::uint64_t bytes = 0;
};

// Returns nothing if that is not the name of a MANIFEST.
std::optional<std::uint64_t> manifest_number(std::string_view name) {
  if (!name.starts_with(manifest_prefix)) return std::nullopt;
  return parse_whole<std::uint64_t>(name.substr(manifest_prefix.size()));
}

// Opens the file, changes it and syncs it. Returns errno, which is 0 after success.
template <class Change>
int change_durably(const std::filesystem::path& path, int flags, Change change) {
  const owned_descriptor descriptor(::open(path.c_str(), flags | O_CLOEXEC, 0644));
  if (descriptor < 0) return errno;
  // A short write sets no errno.
  errno = ENOSPC;
  return change(descriptor) && ::fdatasync(descriptor) == 0 ? 0 : errno;
}

// RocksDB syncs the directory before it appends to a new MANIFEST, so the mark's name is durable by then.
rocksdb::IOStatus write_mark(const std::filesystem::path& path, const manifest_mark& mark) {
  std::string bytes;
  append_be64(bytes, mark.number);
  append_be64(bytes, mark.bytes);
  seal(manifest_mark_name, bytes);
  const int failure = change_durably(path, O_WRONLY | O_CREAT,
                                     [&](int file) { return ::write(file, bytes.data(), bytes.size()) == std::ssize(bytes); });
  if (failure == 0) return rocksdb::IOStatus::OK();
  if (failure == ENOSPC) return rocksdb::IOStatus::NoSpace(path.string(), std::strerror(failure));
  return rocksdb::IOStatus::IOError(path.string(), std::strerror(failure));
}

std::optional<manifest_mark> read_mark(const std::filesystem::path& path) {
  std::ifstream in(path, std::ios::binary);
  std::string bytes(2 * sizeof(std::uint64_t) + sizeof(std::uint32_t), '\0');
  if (!in.read(bytes.data(), std::ssize(bytes)) || !unseal(manifest_mark_name, bytes)) return std::nullopt;
  return manifest_mark{read_be64(bytes.data()), read_be64(bytes.data() + sizeof(std::uint64_t))};
}

using failure_listener = std::function<void(const error&)>;

rocksdb::IOStatus reported(rocksdb::IOStatus status, const failure_listener& failed) {
  if (!status.ok()) failed({status.IsNoSpace() ? errc::read_only : errc::unavailable, status.ToString()});
  return status;
}

class manifest_file final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  manifest_file(std::unique_ptr<rocksdb::FSWritableFile> file, std::filesystem::path mark_path, std::uint64_t number,
                failure_listener failed)
      : FSWritableFileOwnerWrapper(std::move(file)),
        mark_path_(std::move(mark_path)),
        number_(number),
        failed_(std::move(failed)) {}

  rocksdb::IOStatus Append(const rocksdb::Slice& bytes, const rocksdb::IOOptions& options,
                           rocksdb::IODebugContext* debug) override {
    return reported(FSWritableFileOwnerWrapper::Append(bytes, options, debug), failed_);
  }
  rocksdb::IOStatus Append(const rocksdb::Slice& bytes, const rocksdb::IOOptions& options,
                           const rocksdb::DataVerificationInfo& checksum, rocksdb::IODebugContext* debug) override {
    return reported(FSWritableFileOwnerWrapper::Append(bytes, options, checksum, debug), failed_);
  }
  rocksdb::IOStatus Sync(const rocksdb::IOOptions& options, rocksdb::IODebugContext* debug) override {
    const auto status = FSWritableFileOwnerWrapper::Sync(options, debug);
    return reported(status.ok() ? write_mark(mark_path_, {number_, GetFileSize(options, debug)}) : status, failed_);
  }

 private:
  std::filesystem::path mark_path_;
  std::uint64_t number_;
  failure_listener failed_;
};

class marking_file_system final : public rocksdb::FileSystemWrapper {
 public:
  marking_file_system(const std::shared_ptr<rocksdb::FileSystem>& base, failure_listener failed)
      : FileSystemWrapper(base), failed_(std::move(failed)) {}
  const char* Name() const override { return "kahuna.manifest_files"; }

  rocksdb::IOStatus NewWritableFile(const std::string& name, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file, rocksdb::IODebugContext* debug) override {
    auto status = FileSystemWrapper::NewWritableFile(name, options, file, debug);
    const std::filesystem::path path(name);
    const auto number = manifest_number(path.filename().string());
    if (!number) return status;
    if (!status.ok()) return reported(std::move(status), failed_);
    // The former MANIFEST needs its mark no longer, and that file may belong to another user.
    const auto mark_path = path.parent_path() / manifest_mark_name;
    ::unlink(mark_path.c_str());
    *file = std::make_unique<manifest_file>(std::move(*file), mark_path, *number, failed_);
    return status;
  }

 private:
  failure_listener failed_;
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> manifest_file_system(const std::shared_ptr<rocksdb::FileSystem>& base,
                                                          std::function<void(const error&)> failed) {
  return std::make_shared<marking_file_system>(base, std::move(failed));
}

std::optional<error> cut_manifest(const std::string& store_path) {
  const std::filesystem::path store(store_path);
  std::string name;
  std::ifstream current(store / "CURRENT");
  std::getline(current, name);
  const auto mark = read_mark(store / manifest_mark_name);
  if (!mark || manifest_number(name) != mark->number) return std::nullopt;

  const auto path = store / name;
  std::ifstream in(path, std::ios::binary);
  // RocksDB reports a file that it can't open.
  if (!in) return std::nullopt;
  const auto end = end_of_records(in);
  if (in.bad()) return error{errc::unavailable, path.string() + ": can't be read: " + std::strerror(errno)};
  if (end < mark->bytes)
    return error{errc::data_corrupted, path.string() + ": is damaged after " + std::to_string(end) + " of the " +
                                           std::to_string(mark->bytes) + " bytes that were synced"};
  // An intact file is synced too: after a killed process, its end may be in the page cache alone, and the mark will soon name
  // another file.
  std::error_code ignored;
  const bool is_intact = std::filesystem::file_size(path, ignored) == end;
  const auto cut = [&](int file) { return is_intact || ::ftruncate(file, static_cast<off_t>(end)) == 0; };
  const int failure = change_durably(path, is_intact ? O_RDONLY : O_WRONLY, cut);
  if (failure != 0) return error{errc::unavailable, path.string() + ": can't be cut: " + std::strerror(failure)};
  return std::nullopt;
}

}  // namespace kahuna::persistence
