#include "persistence/data_directory.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <limits>
#include <utility>
#include <vector>

#include "core/routing/disk_room.hpp"
#include "messages/codec/portable_archive.hpp"
#include "messages/os/owned_descriptor.hpp"
#include "persistence/data_store.hpp"
#include "persistence/disk_space.hpp"
#include "persistence/failed_reads.hpp"
#include "persistence/migration/lift.hpp"
#include "persistence/record.hpp"
#include "persistence/rocksdb/rocksdb_store.hpp"

namespace kahuna::persistence {

namespace {

namespace fs = std::filesystem;

constexpr const char* identity_name = "identity";
constexpr const char* new_identity_name = "identity.new";
constexpr const char* newest_map_name = "newest-map";
constexpr const char* access_name = "access";
constexpr const char* rejoin_name = "rejoin";
constexpr const char* secured_name = "secured";
constexpr const char* invited_name = "invited";

constexpr std::size_t files_deleted_at_once = 100;

open_failure usage(std::string message) { return {false, std::move(message)}; }
open_failure damage(std::string message) { return {true, std::move(message)}; }

std::string system_error_text() { return std::strerror(errno); }

open_failure unwritten(const std::string& file) {
  const bool is_out_of_room = code_of_errno(errno) == errc::read_only;
  return {false, file + ": can't be written: " + system_error_text(), is_out_of_room};
}

bool sync_path(const std::string& path, int flags) {
  const owned_descriptor descriptor(::open(path.c_str(), flags | O_CLOEXEC));
  return descriptor >= 0 && ::fsync(descriptor) == 0;
}

// Whole or not at all: written next to it, synced, renamed, and the rename synced.
std::optional<open_failure> write_record(const std::string& path, const std::string& name, const std::string& record) {
  const auto file = path + '/' + name;
  const auto unfinished = file + ".new";
  // Not as the umask says: it may hold what logins are checked by.
  const owned_descriptor made(::open(unfinished.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
  if (made < 0) return unwritten(unfinished);
  {
    std::ofstream out(unfinished, std::ios::binary | std::ios::trunc);
    out << record;
    out.close();
    if (!out) return unwritten(unfinished);
  }
  if (!sync_path(unfinished, O_RDONLY) || ::rename(unfinished.c_str(), file.c_str()) != 0 || !sync_path(path, O_RDONLY | O_DIRECTORY))
    return unwritten(file);
  return std::nullopt;
}

std::optional<open_failure> write_identity(const std::string& path, const identity& id) {
  return write_record(path, identity_name, encode_record(identity_name, id, format_level_first));
}

// With the newest map at its own level.
std::optional<open_failure> write_whole_identity(const std::string& path, identity& id) {
  id.format_version = id.newest.noted_level;
  if (auto failure = write_record(path, newest_map_name, encode_record(newest_map_name, id.newest, id.newest.noted_level))) return failure;
  return write_identity(path, id);
}

struct small_file {
  std::string contents;  // as far as they were read
  int failure = 0;       // errno

  bool is_missing() const { return failure == ENOENT; }
  // Whether it was not read for a reason that says nothing of its contents.
  bool is_unreadable() const { return failure != 0 && !means_damage(failure); }
};

small_file read_small_file(const std::string& file) {
  const owned_descriptor descriptor(read_patiently([&] { return ::open(file.c_str(), O_RDONLY | O_CLOEXEC); }));
  if (descriptor < 0) return {"", errno};
  small_file found;
  std::array<char, 16 << 10> piece{};
  const auto read_piece = [&] { return ::read(descriptor, piece.data(), piece.size()); };
  ssize_t count = 0;
  while ((count = read_patiently(read_piece)) > 0) found.contents.append(piece.data(), static_cast<std::size_t>(count));
  if (count < 0) found.failure = errno;
  return found;
}

open_failure unreadable_file(const std::string& file, const small_file& read) {
  return usage(file + ": " + std::strerror(read.failure) + (read.failure == EACCES ? "; give this user access to it" : "; start the node again"));
}

// What the identity has no room for. A crash between the two writes leaves the newer one here.
std::optional<open_failure> read_newest_map(const std::string& path, identity& id) {
  if (!has_newest_map(id)) return std::nullopt;
  const auto file = path + '/' + newest_map_name, aside = path + '/' + data_directory::damaged_name + '/';
  auto read = read_small_file(file);
  // A crash in put_aside() can leave the map in the other folder, where the identity arrives last.
  if (read.is_missing() && read_small_file(aside + identity_name).is_missing()) read = read_small_file(aside + newest_map_name);
  if (read.is_unreadable()) return unreadable_file(file, read);
  auto newest = decode_record<routing::partition_map>(newest_map_name, read.contents);
  if (!newest) return damage(file + ": is damaged (" + newest.error().message + "); restore it from a copy, or replace this node");
  if (newest->version >= id.newest.version) id.newest = std::move(*newest);
  return std::nullopt;
}

// Makes the directory, and those above it that are missing. An entry is durable when the directory that it stands in is synced.
std::optional<open_failure> make_directory(const std::string& path) {
  std::error_code failure;
  std::vector<fs::path> made;
  for (auto at = fs::absolute(path, failure); !failure && !at.empty() && !fs::exists(at, failure); at = at.parent_path()) made.push_back(at);
  fs::create_directories(path, failure);
  if (failure) return usage(path + ": can't be made: " + failure.message());
  // Values are nobody else's business.
  if (!made.empty()) fs::permissions(path, fs::perms::owner_all, failure);
  for (const auto& directory : made) sync_path(directory.parent_path(), O_RDONLY | O_DIRECTORY);
  return std::nullopt;
}

// The directory may belong to another user, as a volume of Kubernetes does, so its entries are closed too.
void close_to_others(const std::string& path) {
  std::error_code ignored;
  const auto close = [&](const fs::path& file) {
    constexpr auto others = fs::perms::group_all | fs::perms::others_all;
    if ((fs::status(file, ignored).permissions() & others) != fs::perms::none) fs::permissions(file, others, fs::perm_options::remove, ignored);
  };
  close(path);
  for (const auto& entry : fs::directory_iterator(path, ignored)) close(entry.path());
}

// Whether users outside the groups of this process may enter the directory.
bool admits_others(const std::string& path) {
  struct stat status {};
  if (::stat(path.c_str(), &status) != 0) return false;
  const bool is_group_ours = status.st_gid == ::getegid() || ::group_member(status.st_gid) != 0;
  return (status.st_mode & (S_IXOTH | (is_group_ours ? 0 : S_IXGRP))) != 0;
}

// Opening the stores writes out what their journals hold, a write buffer each at most. Where the disk is full in
// the middle of that, RocksDB dies of an assertion, which says nothing of the disk (docs/internals/storage.md).
result<routing::disk_marks> look_for_room(const std::string& path, std::uint64_t reserve_wanted) {
  auto space = space_of(path);
  if (!space) return routing::marks_of(std::numeric_limits<std::uint64_t>::max(), reserve_wanted);
  const auto marks = routing::marks_of(space->total_bytes, reserve_wanted);
  if (space->free_bytes < 2 * marks.out && spare_file(path).remove()) space = space_of(path);
  if (!space || space->free_bytes >= marks.out) return marks;
  return error{errc::read_only, path + ": No space left on device: " + std::to_string(space->free_bytes >> 20) + " MiB are free, a start needs " +
                                      std::to_string(marks.out >> 20) + "; make room, then start the node again; if the other nodes are healthy, you can " +
                                      "instead empty this directory and start the node with --rejoin"};
}

open_failure failure_of(const error& e, const std::string& path) {
  if (e.code == errc::data_corrupted) return damage_at(path, e);
  return {false, e.message, e.code == errc::read_only};
}

// Returns between three quarters and all of a memtable's bytes. Replicas get the same writes, so with equal memtables they
// would all flush and compact at the same moments. Any five members with consecutive numbers get different sizes.
std::size_t staggered(std::size_t bytes, node_id member) {
  constexpr std::array<std::size_t, 5> sixteenths{13, 16, 14, 12, 15};
  return bytes / 16 * sixteenths[member.value % sixteenths.size()];
}

}  // namespace

open_failure damage_at(const std::string& path, const error& why) {
  return damage(why.message.starts_with(path) ? why.message : path + ": " + why.message);
}

open_result<std::optional<identity>> data_directory::inspect(const std::string& path) {
  std::error_code failure;
  const auto status = fs::status(path, failure);
  if (status.type() == fs::file_type::not_found) return std::optional<identity>();
  if (failure) return usage(path + ": " + failure.message());
  if (status.type() != fs::file_type::directory) return usage(path + ": is not a directory; give another --data-dir");
  if (::access(path.c_str(), R_OK | W_OK | X_OK) != 0)
    return usage(path + ": " + system_error_text() + "; give this user access to it, or another --data-dir");

  const auto file = path + '/' + identity_name;
  const auto read = read_small_file(file);
  if (read.is_unreadable()) return unreadable_file(file, read);
  if (read.is_missing()) {
    for (const auto& entry : fs::directory_iterator(path, failure)) {
      const auto name = entry.path().filename().string();
      // The last one is in the root of each ext4 file system, which may be given to a node as a whole.
      if (name == lock_name || name == new_identity_name || name == spare_file::name || name == "lost+found") continue;
      if (name == damaged_name || name == claimed_name || name.starts_with(rejoin_name) || name.starts_with(secured_name) || name.starts_with(invited_name)) continue;
      if (name == "log" || name == "data" || name == "log.synced")
        return damage(file + ": is missing beside the data; restore it from a copy, or replace this node");
      return usage(path + ": holds '" + name + "' and is no data directory of Kahuna; give an empty one");
    }
    return std::optional<identity>();
  }
  auto found = decode_record<identity>(identity_name, read.contents);
  if (!found) return damage(file + ": is damaged (" + found.error().message + "); restore it from a copy, or replace this node");
  if (found->format_version > format_level_max)
    return usage(path + ": has the format of a newer version; start that version");
  if (!found->is_complete) return std::optional<identity>();
  if (auto wrong = read_newest_map(path, *found)) return std::move(*wrong);
  lift(*found);
  if (!routing::is_well_formed(found->map) || !routing::is_well_formed(found->newest))
    return damage(file + ": holds a partition map that is none; restore it from a copy, or replace this node");
  return std::optional(std::move(*found));
}

open_result<access::access_record> data_directory::inspect_access(const std::string& path) {
  const auto file = path + '/' + access_name;
  const auto read = read_small_file(file);
  if (read.is_missing()) return access::access_record{};
  if (read.is_unreadable()) return unreadable_file(file, read);
  auto found = decode_record<access::access_record>(access_name, read.contents);
  // Without it users could be let in who were removed.
  if (!found) return damage(file + ": is damaged (" + found.error().message + "); restore it from a copy, or from another node's data directory");
  if (!access::is_well_formed(*found))
    return damage(file + ": holds users or roles that are not in order; restore it from a copy, or from another node's data directory");
  return std::move(*found);
}

rejoin_note data_directory::inspect_rejoin(const std::string& path) {
  auto note = decode_record<rejoin_note>(rejoin_name, read_small_file(path + '/' + rejoin_name).contents);
  return note ? std::move(*note) : rejoin_note{};
}

std::optional<open_failure> data_directory::remember(const std::string& path, const rejoin_note& note) {
  return write_record(path, rejoin_name, encode_record(rejoin_name, note));
}

std::optional<open_failure> data_directory::remember_claim(const std::string& path, const std::string& text) {
  return write_record(path, claimed_name, text + '\n');
}

bool data_directory::is_invited(const std::string& path) { return !read_small_file(path + '/' + invited_name).is_missing(); }

std::optional<open_failure> data_directory::remember_invited(const std::string& path) {
  return write_record(path, invited_name, "kahuna-node setup has prepared this directory. Its node may form a cluster here once.\n");
}

void data_directory::forget_invited(const std::string& path) { ::unlink((path + '/' + invited_name).c_str()); }

bool data_directory::was_secured(const std::string& path) { return !read_small_file(path + '/' + secured_name).is_missing(); }

std::optional<open_failure> data_directory::remember_secured(const std::string& path) {
  return write_record(path, secured_name, "This data needs logins. The node starts only with --certs, or with --insecure.\n");
}

std::optional<open_failure> data_directory::put_aside(const std::string& path) {
  const auto aside = path + '/' + damaged_name;
  std::error_code failure;
  // Of an earlier damage: the identity comes last.
  if (fs::exists(aside + '/' + identity_name, failure)) fs::remove_all(aside, failure);
  if (auto wrong = make_directory(aside)) return wrong;
  const auto move = [&](const std::vector<const char*>& names) -> std::optional<open_failure> {
    for (const auto* name : names) {
      if (!fs::exists(path + '/' + name, failure)) continue;
      fs::rename(path + '/' + name, aside + '/' + name, failure);
      if (failure) return usage(path + '/' + name + ": can't be moved to " + aside + ": " + failure.message());
    }
    for (const auto& directory : {aside, path})
      if (!sync_path(directory, O_RDONLY | O_DIRECTORY)) return unwritten(directory);
    return std::nullopt;
  };
  if (auto wrong = move({"data", "log", "log.synced", newest_map_name, access_name})) return wrong;
  return move({identity_name});
}

bool data_directory::delete_damaged(const std::string& path) {
  const fs::path aside = path + '/' + damaged_name;
  std::error_code failure;
  std::vector<fs::path> files;
  for (auto entry = fs::recursive_directory_iterator(aside, failure);
       !failure && entry != fs::recursive_directory_iterator() && files.size() < files_deleted_at_once; entry.increment(failure))
    if (!entry->is_directory(failure)) files.push_back(entry->path());
  for (const auto& file : files) fs::remove(file, failure);
  if (files.size() == files_deleted_at_once) return false;
  fs::remove_all(aside, failure);
  return true;
}

open_result<std::unique_ptr<data_directory>> data_directory::open(const std::string& path, const identity& expected,
                                                                  fatal_handler fatal, std::uint64_t reserve_wanted, disk_calls* calls,
                                                                  const std::vector<routing::acquaintance>& met,
                                                                  const damage_handler& damaged, const store_memory& memory) {
  const disk_calls::call waiting(calls, disk_calls::kind::thorough);
  std::error_code failure;
  if (auto wrong = make_directory(path)) return std::move(*wrong);
  const auto lock_path = path + '/' + lock_name;
  const int lock = ::open(lock_path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (lock < 0) return usage(lock_path + ": " + system_error_text());
  std::unique_ptr<data_directory> opened(new data_directory(lock, path));
  if (::flock(lock, LOCK_EX | LOCK_NB) != 0) return usage(path + ": another node runs on it; stop it, or give another --data-dir");

  fs::remove_all(path + '/' + copy_name, failure);
  const auto marks = look_for_room(path, reserve_wanted);
  if (!marks) return open_failure{false, marks.error().message, true};
  const auto buffer_bytes = staggered(std::min(routing::budget_of(*marks).write_buffer_bytes, memory.write_buffer_bytes), expected.node);
  opened->memtable_bytes_ = buffer_bytes;
  const auto cache = make_block_cache(memory.block_cache_bytes);

  // Under the lock: nobody changes it between the look and the opening.
  auto inspected = inspect(path);
  if (!inspected) return inspected.error();
  close_to_others(path);
  const auto& found = inspected.value();
  const bool is_new = !found.has_value();
  auto id = is_new ? expected : *found;
  if (is_new) {
    id.is_complete = false;
    if (auto wrong = write_identity(path, id)) return std::move(*wrong);
    for (const auto* leftover : {"log", "data", "log.synced", access_name, claimed_name}) fs::remove_all(path + '/' + leftover, failure);
  }
  // Older programs must refuse the directory before its stores get anything new.
  if (std::exchange(id.is_lifted, false))
    if (auto wrong = write_whole_identity(path, id)) return std::move(*wrong);

  opened->room_ = std::make_shared<compaction_room>(buffer_bytes);
  // A compaction that the last run had no room for would otherwise fill the disk at once.
  if (space_of(path)) opened->room_->forbid();
  // The kept entries must fit on level 1, however small the memory is. On deeper levels, they would stay long after they are dropped.
  const auto log_unit_bytes = staggered(routing::budget_of(*marks).write_buffer_bytes, expected.node);
  auto log = open_rocksdb({.path = path + "/log", .kept = journal::own, .may_create = is_new, .block_cache = cache, .write_buffer_bytes = buffer_bytes,
                           .compaction_unit_bytes = log_unit_bytes, .nearby = raft_log_writes, .room = opened->room_, .calls = calls, .damaged = damaged, .fatal = fatal, .preallocates = !marks->is_temporary});
  if (!log) return failure_of(log.error(), path + "/log");
  auto data = open_rocksdb({.path = path + "/data", .kept = journal::none, .may_create = is_new, .block_cache = cache, .write_buffer_bytes = buffer_bytes, .nearby = data_store_writes, .groups = data_store_groups, .room = opened->room_, .calls = calls, .damaged = damaged, .fatal = fatal, .preallocates = !marks->is_temporary});
  if (!data) return failure_of(data.error(), path + "/data");
  auto mark = synced_mark::open(path + "/log.synced", is_new, calls);
  if (!mark) return failure_of(mark.error(), path + "/log.synced");
  if ((*mark)->is_half_damaged()) opened->repaired_ = path + "/log.synced: one of its two numbers was damaged, the other one counts";
  opened->log_files_ = std::move(*log);
  auto log_store = raft_log_store::open(opened->log_files_, std::move(*mark), std::move(fatal));
  if (!log_store) return damage(path + "/log: " + log_store.error().message);

  if (is_new) {
    if (!met.empty())
      if (const auto wrong = (*log_store)->remember_members(met)) return failure_of(*wrong, path + "/log");
    id.is_complete = true;
    if (auto wrong = write_whole_identity(path, id)) return std::move(*wrong);
  }
  opened->identity_ = std::move(id);
  opened->data_ = std::move(*data);
  opened->log_ = std::move(*log_store);
  return opened;
}

result<bool> data_directory::has_voted() const {
  for (std::uint32_t number = 0; number < identity_.map.partitions; ++number)
    if (auto voted = log_->has_voted(partition_id{number}); !voted || *voted) return voted;
  return false;
}

open_result<bool> data_directory::form_anew(const std::string& path, const identity& found, const routing::partition_map& first, fatal_handler fatal) {
  auto opened = open(path, found, std::move(fatal));
  if (!opened) return opened.error();
  const auto& directory = opened.value();
  const auto has_voted = directory->has_voted();
  if (!has_voted) return failure_of(has_voted.error(), path + "/log");
  if (*has_voted) return false;
  for (std::uint32_t number = 0; number < found.map.partitions; ++number)
    if (const auto failure = data_store::clear(*directory->data_, partition_id{number})) return failure_of(*failure, path + "/data");
  if (const auto failure = directory->data_->flush()) return failure_of(*failure, path + "/data");
  if (auto wrong = directory->remember(first)) return std::move(*wrong);
  return true;
}

open_result<bool> data_directory::give_up_unused(const std::string& path, const identity& found, fatal_handler fatal) {
  auto opened = open(path, found, std::move(fatal));
  if (!opened) return opened.error();
  const auto has_voted = opened.value()->has_voted();
  if (!has_voted) return failure_of(has_voted.error(), path + "/log");
  if (*has_voted) return false;
  auto id = found;
  id.is_complete = false;
  if (auto wrong = write_identity(path, id)) return std::move(*wrong);
  return true;
}

std::optional<open_failure> data_directory::remember(const routing::partition_map& newest) {
  identity_.newest = newest;
  return write_whole_identity(path_, identity_);
}

std::optional<open_failure> data_directory::remember(const access::access_record& newest) {
  return write_record(path_, access_name, encode_record(access_name, newest, identity_.newest.noted_level));
}

bool data_directory::is_open_to_others() const {
  return admits_others(path_) && (admits_others(path_ + "/log") || admits_others(path_ + "/data"));
}

data_directory::~data_directory() {
  log_.reset();
  log_files_.reset();
  data_.reset();
}

}  // namespace kahuna::persistence
