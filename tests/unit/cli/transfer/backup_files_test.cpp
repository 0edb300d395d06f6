#define CAF_SUITE backup_files
#include "cli/transfer/backup_files.hpp"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "caf/test/unit_test.hpp"
#include "cli/transfer/backup_commands.hpp"
#include "cli/transfer/new_file.hpp"

using namespace kahuna;
using namespace kahuna::cli;
namespace fs = std::filesystem;

namespace {

constexpr std::uint64_t hour_ms = 3'600'000;
constexpr std::uint64_t first_ms = 1'777'636'800'000;  // 2026-05-01T12:00:00Z

timestamp at_hour(std::uint64_t hour) { return timestamp_at(first_ms + hour * hour_ms); }

// A folder of backups. Each file has one key, and some have so many that reading the head does not read all.
class archive_folder {
 public:
  archive_folder() {
    std::string pattern = fs::temp_directory_path() / "kahuna_backups_XXXXXX";
    if (::mkdtemp(pattern.data()) == nullptr) CAF_FAIL("no temporary directory");
    path_ = pattern;
  }
  archive_folder(const archive_folder&) = delete;
  archive_folder& operator=(const archive_folder&) = delete;
  ~archive_folder() {
    std::error_code ignored;
    fs::remove_all(path_, ignored);
  }

  std::string add_full(std::uint64_t hour, int keys = 1) {
    backup::file_head head;
    head.as_of = at_hour(hour);
    return add(head, keys);
  }
  std::string add_changes(std::uint64_t from, std::uint64_t upto) {
    backup::file_head head;
    head.kind = backup::file_kind::changes;
    head.from = at_hour(from);
    head.as_of = at_hour(upto);
    return add(head, 1);
  }

  std::string path() const { return path_.string(); }
  std::size_t count() const { return static_cast<std::size_t>(std::distance(fs::directory_iterator(path_), {})); }

 private:
  std::string add(const backup::file_head& head, int keys) const {
    auto path = (path_ / backup::name_of(head)).string();
    const auto file = new_file::create(path);
    CAF_REQUIRE(file.has_value());
    backup::file_writer lines(head, [&](std::string_view bytes) { return (*file)->write(bytes); });
    for (int i = 0; i < keys; ++i)
      lines.put(kv::listed_key{"k" + std::to_string(i), std::string(1000, 'v'), 0, 0, head.as_of, false});
    CAF_REQUIRE(!lines.finish() && !(*file)->keep());
    return path;
  }

  fs::path path_;
};

void cut_short(const std::string& path) { fs::resize_file(path, fs::file_size(path) - 1); }

transfer_report look(backup_command::action what, const std::string& place) {
  backup_command order;
  order.what = what;
  order.place = place;
  return read_backups(order);
}

constexpr auto list = backup_command::action::list;
constexpr auto verify = backup_command::action::verify;

bool has(const std::string& text, const std::string& part) {
  if (text.contains(part)) return true;
  CAF_MESSAGE("'" << text << "' has no '" << part << '\'');
  return false;
}

}  // namespace

CAF_TEST(each damaged file is named and the whole ones are found) {
  archive_folder folder;
  folder.add_full(0);
  const auto first = folder.add_changes(0, 1);
  folder.add_changes(1, 2);
  const auto deep = folder.add_full(2, 3000);
  CAF_CHECK(look(list, folder.path()).is_complete);
  CAF_CHECK(look(verify, folder.path()).is_complete);
  CAF_CHECK(has(look(verify, folder.path()).summary, "4 files with 3,003 lines whole; "));

  cut_short(first);
  cut_short(deep);
  const auto foreign = folder.path() + "/notes.zst";
  std::ofstream(foreign) << "no backup";
  const auto listed = look(list, folder.path());
  CAF_CHECK(!listed.is_complete);
  CAF_CHECK(has(listed.summary, "data_corrupted: " + first +
                                    ": the backup is damaged: it ends too early; "
                                    "put a whole copy in its place, or move the file away\n"));
  CAF_CHECK(
      has(listed.summary, foreign + ": this is no backup; name a file that \"backup\" has written, or move the file away\n"));
  CAF_CHECK(has(listed.summary, deep + ": the backup is damaged after byte "));
  CAF_CHECK(has(listed.summary, "1 full backup, 1 file of changes"));
  const auto verified = look(verify, folder.path());
  CAF_CHECK(!verified.is_complete);
  for (const auto& path : {first, deep, foreign}) CAF_CHECK(has(verified.summary, path + ": "));
  CAF_CHECK(has(verified.summary, "\n2 files with 2 lines whole; "));

  const auto alone = look(verify, first);
  CAF_CHECK(!alone.is_complete);
  CAF_CHECK_EQUAL(std::count(alone.summary.begin(), alone.summary.end(), '\n'), 0);
  // A restore might otherwise take an older state for the last one.
  CAF_CHECK(!find_backups({folder.path()}));
}

CAF_TEST(changes go on from before a damaged file) {
  archive_folder folder;
  const auto full = folder.add_full(0);
  folder.add_changes(0, 1);
  const auto middle = folder.add_changes(1, 2);
  folder.add_changes(2, 3);
  const auto next = [&] {
    const auto found = look_for_backups({folder.path()});
    CAF_REQUIRE(found.has_value());
    auto head = found->archive.files().front().head;
    head.from = {};
    head.as_of = at_hour(4);
    const auto completed = found->archive.next_head(head);
    CAF_REQUIRE(completed.has_value());
    return completed->from;
  };
  CAF_CHECK(next() == at_hour(3));
  cut_short(middle);
  CAF_CHECK(next() == at_hour(1));
  cut_short(full);
  CAF_CHECK(next() == timestamp{});
}

CAF_TEST(old backups stay until the full one after them is known to be whole) {
  archive_folder folder;
  folder.add_full(0);
  folder.add_changes(0, 24);
  const auto second = folder.add_full(24, 3000);
  const auto third = folder.add_full(48, 3000);
  const auto whole = folder.path() + "/copy";
  fs::copy_file(second, whole);
  const auto clean_up = [&](std::uint64_t hour) {
    const auto failure = delete_outdated(folder.path(), first_ms + hour * hour_ms, 12 * hour_ms);
    return failure ? failure->message : "";
  };
  CAF_CHECK_EQUAL(clean_up(35), "");
  CAF_CHECK_EQUAL(folder.count(), 5u);

  // Damaged after its head.
  cut_short(second);
  CAF_CHECK(has(clean_up(37), second + ": the backup is damaged after byte "));
  CAF_CHECK(has(clean_up(37), "; until then older backups are kept"));
  CAF_CHECK_EQUAL(folder.count(), 5u);
  // Damaged in its head.
  fs::resize_file(second, 10);
  CAF_CHECK_EQUAL(clean_up(35), "");
  CAF_CHECK(has(clean_up(37), second + ": the backup is damaged: "));
  CAF_CHECK(has(clean_up(37), "; until then older backups are kept"));
  CAF_CHECK_EQUAL(folder.count(), 5u);

  fs::copy_file(whole, second, fs::copy_options::overwrite_existing);
  CAF_CHECK_EQUAL(clean_up(37), "");
  CAF_CHECK_EQUAL(folder.count(), 3u);
  // What can't be read is not deleted either.
  fs::resize_file(second, 10);
  CAF_CHECK_EQUAL(clean_up(61), "");
  CAF_CHECK(fs::exists(second) && fs::exists(third));
}

CAF_TEST(missing files and missing ends are named) {
  archive_folder folder;
  const auto full = folder.add_full(0, 3000);
  const auto first = folder.add_changes(0, 1);
  const auto second = folder.add_changes(1, 2);
  fs::remove(first);
  for (const auto what : {list, verify}) {
    const auto report = look(what, folder.path());
    CAF_CHECK(!report.is_complete && has(report.summary, "a file is missing before " + second));
  }
  CAF_CHECK(look(verify, second).is_complete);
  fs::remove(second);
  cut_short(full);
  CAF_CHECK(!look(list, folder.path()).is_complete);
  CAF_CHECK(look_for_complete_backups({folder.path()})->archive.files().empty());
  fs::remove(full);
  CAF_CHECK(!look(verify, folder.path()).is_complete);
}

CAF_TEST(a second writer of a file is refused and harms nothing) {
  const archive_folder folder;
  const auto path = folder.path() + "/all.zst";
  std::ofstream(path + ".part") << "left by a backup that was killed";
  std::ofstream(folder.path() + "/download.part") << "of another program";
  const auto first = new_file::create(path);
  CAF_REQUIRE(first.has_value() && !(*first)->write("first"));
  CAF_CHECK(!new_file::create(path).has_value());
  delete_unfinished(folder.path());
  CAF_CHECK(!(*first)->keep());
  CAF_CHECK_EQUAL(fs::file_size(path), 5u);
  CAF_CHECK_EQUAL(folder.count(), 2u);
}

CAF_TEST(links and pipes are written through) {
  const archive_folder folder;
  const auto write = [](const std::string& path) {
    const auto file = new_file::create(path);
    return file && !(*file)->write("bytes") && !(*file)->keep();
  };
  const auto link = folder.path() + "/link";
  fs::create_symlink("target", link);
  CAF_CHECK(write(link) && fs::is_symlink(link) && fs::file_size(folder.path() + "/target") == 5);
  const auto pipe = folder.path() + "/pipe";
  CAF_REQUIRE_EQUAL(::mkfifo(pipe.c_str(), 0600), 0);
  const int reader = ::open(pipe.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
  CAF_CHECK(write(pipe) && fs::is_fifo(pipe));
  std::string received(10, '\0');
  CAF_CHECK_EQUAL(::read(reader, received.data(), received.size()), 5);
  ::close(reader);
}

CAF_TEST(the newest backup of each cluster and prefix survives in place of one file) {
  const archive_folder folder;
  const auto path = folder.path() + "/one";
  std::uint64_t hour = 0;
  const auto save = [&](std::uint64_t formed_at_ms, const std::string& prefix) {
    const backup::file_head head{
        .cluster = "00ff", .prefix = prefix, .partitions = 1, .as_of = at_hour(++hour), .formed_at_ms = formed_at_ms};
    const auto file = new_file::create(path);
    CAF_REQUIRE(file.has_value());
    backup::file_writer lines(head, [&](std::string_view bytes) { return (*file)->write(bytes); });
    CAF_REQUIRE(!lines.finish() && !preserve_former(**file, path, head) && !(*file)->keep());
  };
  const auto hour_in = [&](const std::string& ending) -> std::uint64_t {
    const auto found = find_backups({path + ending});
    return found ? (unix_ms(found->files().front().head.as_of) - first_ms) / hour_ms : 0;
  };
  // The node comes back empty twice. The first time, it does not know yet when its cluster was formed.
  const auto third_ms = first_ms + 3 * hour_ms + 1;
  for (const auto formed_at_ms : {first_ms, first_ms, std::uint64_t{0}, third_ms}) save(formed_at_ms, "");
  CAF_CHECK_EQUAL(hour_in(".replaced"), 2u);
  CAF_CHECK_EQUAL(hour_in(".replaced.2"), 3u);
  // A job that alternates needs one file for each prefix.
  for (int round = 0; round < 3; ++round)
    for (const auto* prefix : {"services/", "config/"}) save(third_ms, prefix);
  CAF_CHECK_EQUAL(hour_in(".replaced"), 2u);
  CAF_CHECK_EQUAL(hour_in(".replaced.3"), 4u);
  CAF_CHECK_EQUAL(hour_in(".replaced.4"), 9u);
  CAF_CHECK_EQUAL(hour_in(".replaced.5"), 8u);
  CAF_CHECK_EQUAL(folder.count(), 6u);
  // Nothing shows that a file without a readable head is superseded.
  fs::resize_file(path, 10);
  save(third_ms, "config/");
  CAF_CHECK_EQUAL(fs::file_size(path + ".replaced.6"), 10u);
}

CAF_TEST(a refused folder says whether the cluster or the prefix differs) {
  const backup::archive found(std::vector{backup::archived_file{"f", {.cluster = "01", .prefix = "14d", .as_of = at_hour(0)}}});
  const auto refusal = [&](const std::string& cluster, const std::string& prefix) {
    return found.next_head({.cluster = cluster, .prefix = prefix, .as_of = at_hour(1)}).error().message;
  };
  CAF_CHECK(has(refusal("01", ""), "f is a backup of the prefix 14d, but this command saves all keys; "));
  CAF_CHECK(has(refusal("02", "14d"), "f is from another cluster; "));
  CAF_CHECK(
      has(refusal("02", "a/"), "another cluster, and is a backup of the prefix 14d, but this command saves the prefix a/"));
}
