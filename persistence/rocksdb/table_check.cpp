#include "persistence/rocksdb/table_check.hpp"

#include <fcntl.h>
#include <rocksdb/convenience.h>
#include <rocksdb/env.h>
#include <rocksdb/file_system.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <memory>

#include "messages/os/owned_descriptor.hpp"
#include "persistence/failed_reads.hpp"

namespace kahuna::persistence {

namespace {

constexpr std::size_t direct_alignment = 4096;
constexpr std::size_t checked_piece_bytes = 256 << 10;

// Repeats a call whose failure would mean damage. After other failures, the next round checks the file.
template <class Call>
auto confirmed(const Call& call) {
  return read_patiently(call, means_damage);
}

// One open table. It holds the piece that was read last, since RocksDB asks for one block at a time.
class checked_table {
 public:
  checked_table(const std::string& path, const std::function<bool(std::size_t)>& go_on) : path_(path), go_on_(go_on) {
    const auto open_with = [&](int flags) {
      return confirmed([&] { return ::open(path.c_str(), O_RDONLY | O_CLOEXEC | flags); });
    };
    descriptor_.reset(open_with(O_DIRECT));
    if (descriptor_ < 0 && errno == EINVAL) descriptor_.reset(open_with(0));
    if (descriptor_ < 0) note_errno();
  }

  // Why the file could not be read, which RocksDB's status may not tell.
  const std::optional<error>& failure() const { return failure_; }

  // Returns how many bytes were copied: fewer at the end of the file, or after a failure.
  std::size_t read(std::uint64_t offset, std::size_t bytes, char* into) {
    std::size_t done = 0;
    while (done < bytes && !failure_) {
      const auto at = offset + done;
      const auto is_held = [&] { return at >= piece_at_ && at < piece_at_ + piece_bytes_; };
      if (!is_held()) load(at - at % direct_alignment);
      if (!is_held()) break;
      const auto count = std::min<std::size_t>(bytes - done, piece_at_ + piece_bytes_ - at);
      std::memcpy(into + done, piece_->bytes + (at - piece_at_), count);
      done += count;
    }
    return done;
  }

 private:
  struct alignas(direct_alignment) aligned_piece {
    char bytes[checked_piece_bytes];
  };

  void load(std::uint64_t at) {
    const auto read_piece = [&] {
      return confirmed([&] { return ::pread(descriptor_, piece_->bytes, checked_piece_bytes, static_cast<off_t>(at)); });
    };
    auto count = read_piece();
    // Some file systems take the flag, and then refuse the reads.
    if (count < 0 && errno == EINVAL && ::fcntl(descriptor_, F_SETFL, 0) == 0) count = read_piece();
    if (count < 0) return note_errno();
    piece_at_ = at;
    piece_bytes_ = static_cast<std::size_t>(count);
    if (!go_on_(piece_bytes_)) failure_ = error{errc::unavailable, path_ + ": the check was ended"};
  }

  void note_errno() {
    const int code = errno;
    failure_ = error{means_damage(code) ? errc::data_corrupted : errc::unavailable, path_ + ": " + std::strerror(code)};
  }

  const std::string& path_;
  const std::function<bool(std::size_t)>& go_on_;
  owned_descriptor descriptor_;
  std::unique_ptr<aligned_piece> piece_ = std::make_unique<aligned_piece>();
  std::uint64_t piece_at_ = 0;
  std::size_t piece_bytes_ = 0;
  std::optional<error> failure_;
};

class checked_file final : public rocksdb::FSRandomAccessFile {
 public:
  explicit checked_file(checked_table& table) : table_(table) {}

  rocksdb::IOStatus Read(std::uint64_t offset, std::size_t bytes, const rocksdb::IOOptions&, rocksdb::Slice* result,
                         char* scratch, rocksdb::IODebugContext*) const override {
    *result = {scratch, table_.read(offset, bytes, scratch)};
    return table_.failure() ? rocksdb::IOStatus::IOError("the table was not read") : rocksdb::IOStatus::OK();
  }

 private:
  checked_table& table_;
};

class checked_file_system final : public rocksdb::FileSystemWrapper {
 public:
  explicit checked_file_system(checked_table& table) : FileSystemWrapper(rocksdb::FileSystem::Default()), table_(table) {}

  const char* Name() const override { return "kahuna.checked_table"; }
  rocksdb::IOStatus NewRandomAccessFile(const std::string&, const rocksdb::FileOptions&,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file, rocksdb::IODebugContext*) override {
    *file = std::make_unique<checked_file>(table_);
    return rocksdb::IOStatus::OK();
  }

 private:
  checked_table& table_;
};

}  // namespace

std::optional<error> check_table(const std::string& path, const std::function<bool(std::size_t bytes)>& go_on) {
  checked_table table(path, go_on);
  if (table.failure()) return table.failure();
  const auto environment = rocksdb::NewCompositeEnv(std::make_shared<checked_file_system>(table));
  rocksdb::Options options;
  options.env = environment.get();
  rocksdb::ReadOptions once;
  once.fill_cache = false;
  const auto status = rocksdb::VerifySstFileChecksum(options, rocksdb::EnvOptions(), once, path);
  if (table.failure()) return table.failure();
  if (status.ok()) return std::nullopt;
  // The store has written the file itself, so a form that RocksDB does not know is damage too.
  return error{status.IsIOError() ? errc::unavailable : errc::data_corrupted, path + ": " + status.ToString()};
}

}  // namespace kahuna::persistence
