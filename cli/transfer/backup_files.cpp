#include "cli/transfer/backup_files.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <system_error>
#include <utility>

#include "cli/progress.hpp"
#include "cli/transfer/backup_commands.hpp"
#include "client/shell/output/output.hpp"
#include "client/shell/spool.hpp"
#include "messages/os/owned_descriptor.hpp"

namespace kahuna::cli {

namespace {

constexpr std::size_t read_at_once = 256 << 10;

error unreadable(const std::string& path) {
  const int code = errno;
  return {errc::invalid_argument,
          escape_text(path) + " can't be read: " + std::strerror(code) + "; check that it is a file which this user may read"};
}

// Adds the file's name to an error of its reader, which does not know it.
error in_file(const std::string& path, error why) {
  why.message = escape_text(path) + ": " + why.message;
  if (why.code == errc::data_corrupted) why.message += "; put a whole copy in its place, or move the file away";
  return why;
}

// Returns the next bytes; empty: the file has ended.
result<std::string> read_some(int descriptor, const std::string& path) {
  std::string bytes(read_at_once, '\0');
  for (;;) {
    const auto count = ::read(descriptor, bytes.data(), bytes.size());
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return unreadable(path);
    bytes.resize(static_cast<std::size_t>(count));
    return bytes;
  }
}

result<backup::file_reader::source> source_of(const backup::archived_file& file) {
  using source = backup::file_reader::source;
  if (file.content)
    return source([content = file.content, at = std::uint64_t{0}]() mutable {
      auto bytes = content(at);
      if (bytes) at += bytes->size();
      return bytes;
    });
  const auto opened = std::make_shared<owned_descriptor>(::open(file.name.c_str(), O_RDONLY | O_CLOEXEC));
  if (*opened < 0) return unreadable(file.name);
  return source([opened, path = file.name] { return read_some(*opened, path); });
}

struct opened_backup {
  std::unique_ptr<backup::file_reader> reader;
  backup::file_head head;
};

// Opens a file, and reads its head.
result<opened_backup> open_backup(const backup::archived_file& file) {
  auto source = source_of(file);
  if (!source) return source.error();
  auto reader = std::make_unique<backup::file_reader>(std::move(*source));
  auto head = reader->read_head();
  if (!head) return in_file(file.name, head.error());
  return opened_backup{std::move(reader), std::move(*head)};
}

result<verified_files> verify_file(const backup::archived_file& file) {
  auto opened = open_backup(file);
  if (!opened) return opened.error();
  for (verified_files found;;) {
    const auto line = opened->reader->next();
    if (!line) return in_file(file.name, line.error());
    if (!*line) return found;
    const auto* key = std::get_if<backup::key_record>(&**line);
    const auto* record = std::get_if<kv::etcd_record>(&**line);
    const auto bytes = key != nullptr ? key->value.size() : record != nullptr ? record->value.size() : 0;
    found.value_bytes_max = std::max(found.value_bytes_max, bytes);
    ++found.lines;
  }
}

// Reads only the end of a file. The answer may be false for a complete file whose last frame is very large.
bool seems_complete(const backup::archived_file& file) {
  constexpr std::uint64_t tail_bytes = 3 << 20;
  const owned_descriptor opened(::open(file.name.c_str(), O_RDONLY | O_CLOEXEC));
  if (opened < 0) return false;
  std::string tail(std::min(file.bytes, tail_bytes), '\0');
  const auto count = ::pread(opened, tail.data(), tail.size(), static_cast<off_t>(file.bytes - tail.size()));
  return count == static_cast<ssize_t>(tail.size()) && backup::has_last_line(tail);
}

bool is_stream(const std::string& place) {
  struct stat found{};
  return place == "-" || (::stat(place.c_str(), &found) == 0 && !S_ISREG(found.st_mode) && !S_ISDIR(found.st_mode));
}

// Returns the files in a pipe, without their heads.
result<std::vector<backup::archived_file>> read_stream(const std::string& place) {
  const auto name = place == "-" ? "standard input" : place;
  const owned_descriptor opened(place == "-" ? ::fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0)
                                             : ::open(place.c_str(), O_RDONLY | O_NOCTTY | O_CLOEXEC));
  if (opened < 0) return unreadable(name);
  if (::isatty(opened) == 1)
    return error{errc::invalid_argument, escape_text(name) + " is a terminal; pipe a backup into this command, or name a file"};
  const auto all = std::make_shared<spool>();
  backup::file_splitter splitter;
  for (;;) {
    const auto more = read_some(opened, name);
    if (!more) return more.error();
    if (more->empty()) break;
    splitter.take(*more);
    if (auto failure = all->append(*more)) return *failure;
  }
  const auto& offsets = splitter.offsets();
  std::vector<backup::archived_file> files;
  for (std::size_t i = 0; i < offsets.size(); ++i) {
    const auto bytes = (i + 1 < offsets.size() ? offsets[i + 1] : all->size()) - offsets[i];
    const auto content = [all, offset = offsets[i], bytes](std::uint64_t at) {
      return all->read(offset + at, std::min<std::uint64_t>(read_at_once, bytes - at));
    };
    files.push_back({offsets.size() == 1 ? name : "file " + std::to_string(i + 1) + " of " + name, {}, bytes, content});
  }
  return files;
}

result<found_backups> look_for(const std::vector<std::string>& places, bool checks_ends) {
  std::vector<backup::archived_file> files;
  std::vector<error> failures;
  std::vector<std::string> failed_paths;
  const auto take = [&](backup::archived_file file, bool is_in_folder) {
    const auto opened = open_backup(file);
    auto failure = opened ? std::nullopt : std::optional(opened.error());
    // A damaged file in a pipe may hide the files after it, so it counts even if it is not needed itself.
    if (opened && (file.content || (checks_ends && !seems_complete(file))))
      if (const auto verified = verify_file(file); !verified) failure = verified.error();
    if (!failure) {
      file.head = opened->head;
      return files.push_back(std::move(file));
    }
    // A reader's advice is to name another file, but this one was found in a folder.
    if (is_in_folder && failure->code != errc::data_corrupted) failure->message += ", or move the file away";
    failures.push_back(std::move(*failure));
    failed_paths.push_back(std::move(file.name));
  };
  const auto on_disk = [](const std::string& path) {
    std::error_code ignored;
    return backup::archived_file{path, {}, std::filesystem::file_size(path, ignored), nullptr};
  };
  for (const auto& place : places) {
    if (is_stream(place)) {
      auto piped = read_stream(place);
      if (!piped) return piped.error();
      for (auto& file : *piped) take(std::move(file), false);
    } else if (is_folder(place)) {
      std::error_code failure;
      for (const auto& entry : std::filesystem::directory_iterator(place, failure))
        if (entry.path().extension() == backup::file_ending) take(on_disk(entry.path().string()), true);
      if (failure) return error{errc::invalid_argument, escape_text(place) + " can't be read: " + failure.message()};
    } else {
      take(on_disk(place), false);
    }
  }
  return found_backups{backup::archive(std::move(files)), std::move(failures), std::move(failed_paths)};
}

error with_older_kept(error why) {
  why.message += "; until then older backups are kept";
  return why;
}

// Returns the fault of an unreadable full backup that would make the file `oldest` outdated. Only its name shows its moment.
std::optional<error> why_held_back(const found_backups& looked, const backup::file_head& oldest, std::uint64_t kept_from_ms) {
  const auto newest_name = backup::name_of({.kind = backup::file_kind::full, .as_of = timestamp_at(kept_from_ms)});
  for (std::size_t i = 0; i < looked.unreadable.size(); ++i) {
    const auto name = std::filesystem::path(looked.unreadable_paths[i]).filename().string();
    if (name.contains(".full.") && name > backup::name_of(oldest) && name <= newest_name)
      return with_older_kept(looked.unreadable[i]);
  }
  return std::nullopt;
}

// Returns nullopt if the file cannot be read, or is from a rescue.
std::optional<backup::file_head> head_of_backup(const std::string& path) {
  auto opened = open_backup({.name = path});
  if (!opened || opened->head.kind == backup::file_kind::rescue) return std::nullopt;
  return std::move(opened->head);
}

// Whether a folder with the earlier backup would accept the later one.
bool is_continued_by(const backup::file_head& earlier, const backup::file_head& later) {
  return backup::archive(std::vector{backup::archived_file{.head = earlier}}).next_head(later).has_value();
}

std::optional<error> delete_oldest(const backup::archive& found, const std::vector<std::size_t>& outdated) {
  // Reading its head has not shown whether the rest is whole.
  const auto oldest_kept = outdated.size();
  if (const auto verified = verify_files(found, {oldest_kept}); !verified) return with_older_kept(verified.error());
  // The newest file goes first, so that an interruption leaves no gap.
  for (auto file = outdated.rbegin(); file != outdated.rend(); ++file) {
    const auto& name = found.files()[*file].name;
    if (::unlink(name.c_str()) != 0 && errno != ENOENT)
      return error{errc::internal, "the outdated backup " + escape_text(name) + " cannot be deleted: " + std::strerror(errno) +
                                       "; check the folder's permissions"};
  }
  say("deleted " + number_of(outdated.size(), "outdated file") + "; the folder now begins with " +
      escape_text(found.files()[oldest_kept].name));
  return std::nullopt;
}

}  // namespace

bool is_folder(const std::string& path) {
  std::error_code ignored;
  return path != "-" && std::filesystem::is_directory(path, ignored);
}

result<found_backups> look_for_backups(const std::vector<std::string>& places) { return look_for(places, false); }

result<found_backups> look_for_complete_backups(const std::vector<std::string>& places) { return look_for(places, true); }

result<backup::archive> find_backups(const std::vector<std::string>& places) {
  auto found = look_for_backups(places);
  if (!found) return found.error();
  if (!found->unreadable.empty()) return found->unreadable.front();
  return std::move(found->archive);
}

backup::saved_state::opener opener_of(const backup::archive& found, std::vector<std::size_t> chain) {
  std::vector<backup::archived_file> files;
  files.reserve(chain.size());
  for (const auto file : chain) files.push_back(found.files()[file]);
  return [files = std::move(files)](std::size_t number) -> result<std::unique_ptr<backup::file_reader>> {
    auto opened = open_backup(files[number]);
    if (!opened) return opened.error();
    return std::move(opened->reader);
  };
}

result<verified_files> verify_files(const backup::archive& found, const std::vector<std::size_t>& files) {
  verified_files all;
  for (const auto file : files) {
    const auto one = verify_file(found.files()[file]);
    if (!one) return one.error();
    all.lines += one->lines;
    all.value_bytes_max = std::max(all.value_bytes_max, one->value_bytes_max);
  }
  return all;
}

std::optional<error> delete_outdated(const std::string& folder, std::uint64_t now_ms, std::uint64_t keep_ms) {
  const auto looked = look_for_backups({folder});
  if (!looked) return looked.error();
  const auto& found = looked->archive;
  const auto outdated = found.outdated(now_ms, keep_ms);
  if (!outdated.empty())
    if (auto failure = delete_oldest(found, outdated)) return failure;
  if (found.files().empty() || keep_ms > now_ms) return std::nullopt;
  return why_held_back(*looked, found.files()[outdated.size()].head, now_ms - keep_ms);
}

std::optional<error> preserve_former(new_file& file, const std::string& place, const backup::file_head& head) {
  std::error_code ignored;
  if (place == "-" || !std::filesystem::is_regular_file(place, ignored) || std::filesystem::file_size(place, ignored) == 0)
    return std::nullopt;
  const auto former = head_of_backup(place);
  if (former && is_continued_by(*former, head)) return std::nullopt;
  const auto aside = file.set_former_aside([&](const std::string& path) {
    const auto kept = head_of_backup(path);
    return former && kept && backup::is_same_cluster(*kept, *former) && is_continued_by(*kept, *former);
  });
  if (!aside) return aside.error();
  if (!aside->empty())
    say(escape_text(place) +
        (former ? " held a backup of another cluster or prefix" : " held no usable backup, but other data") +
        ", which is now in " + escape_text(*aside));
  return std::nullopt;
}

}  // namespace kahuna::cli
