#define CAF_SUITE backup_words
#include "cli/transfer/backup_commands.hpp"

#include "caf/test/unit_test.hpp"

using namespace kahuna;
using namespace kahuna::cli;

namespace {

using words = std::vector<std::string>;

backup_command backup_of(const words& said) {
  const auto read = read_backup_arguments(said);
  if (!read) CAF_FAIL(read.error());
  return std::get<backup_command>(*read);
}

restore_command restore_of(const words& said) {
  const auto read = read_backup_arguments(said);
  if (!read) CAF_FAIL(read.error());
  return std::get<restore_command>(*read);
}

std::string why_not(const words& said) {
  const auto read = read_backup_arguments(said);
  return read ? "" : read.error();
}

}  // namespace

CAF_TEST(the options of a backup are read) {
  using action = backup_command::action;
  CAF_CHECK_EQUAL(backup_of({"backup", "-"}).place, "-");
  const auto all = backup_of({"backup", "dir", "a/", "keep", "14d", "full", "12h"});
  CAF_CHECK(all.what == action::save && !is_offline(all));
  CAF_CHECK_EQUAL(all.prefix, "a/");
  CAF_CHECK_EQUAL(all.keep_ms, 14u * 86'400'000u);
  CAF_CHECK_EQUAL(all.full_after_ms, 12u * 3'600'000u);
  CAF_CHECK(all.is_for_folder && !backup_of({"backup", "file", "a/"}).is_for_folder);
  CAF_CHECK(backup_of({"backup", "dir", "full", "1d"}).prefix.empty());
  CAF_CHECK_EQUAL(backup_of({"backup", "./keep", "14d"}).prefix, "14d");
  CAF_CHECK_EQUAL(backup_of({"backup", "keep", "a/"}).place, "keep");
  CAF_CHECK(backup_of({"backup", "list", "dir"}).what == action::list);
  CAF_CHECK(backup_of({"backup", "verify", "file"}).what == action::verify);
  const auto shown = backup_of({"backup", "show", "file", "a/", "as", "of", "2026-05-01T12:00:00Z"});
  CAF_CHECK(shown.what == action::show && is_offline(shown));
  CAF_CHECK_EQUAL(unix_ms(shown.as_of), 1'777'636'800'000u);
  CAF_CHECK(backup_of({"backup", "show", "file", "etcd"}).is_of_etcd);
  CAF_CHECK_EQUAL(backup_of({"backup", "file", "etcd"}).prefix, "etcd");
}

CAF_TEST(a restore is of everything or of a part) {
  const auto all = restore_of({"restore", "n1.rescue", "n4.rescue", "as", "of", "-10m", "without", "users"});
  CAF_CHECK_EQUAL(all.places.size(), 2u);
  CAF_CHECK(!all.range && all.is_without_users && all.as_of != timestamp{});
  const auto part = restore_of({"restore", "dir", "by", "bucket", "a/", "yes"});
  CAF_CHECK(part.range == (key_selection{kv::watched_kind::bucket, "a"}) && part.is_confirmed);
  CAF_CHECK(restore_of({"restore", "dir", "key", "k"}).range == (key_selection{kv::watched_kind::key, "k"}));
  CAF_CHECK(restore_of({"restore", "dir", "etcd", "key", "k"}).range ==
            (key_selection{kv::watched_kind::key, "k", kv::durability::etcd}));
  CAF_CHECK(restore_of({"restore", "dir", "by", "prefix", ""}).range == (key_selection{kv::watched_kind::prefix, ""}));
}

CAF_TEST(an error says which word was expected) {
  CAF_CHECK_EQUAL(why_not({"backup"}), "expected a file, a folder or - (standard output)");
  CAF_CHECK_EQUAL(why_not({"backup", "list", "dir", "more"}), "expected nothing more, found more");
  CAF_CHECK_EQUAL(why_not({"backup", "dir", "keep", "soon"}), "expected a time, such as 1d, found soon");
  CAF_CHECK_EQUAL(why_not({"backup", ""}), "the name of the file or folder is empty; give one");
  CAF_CHECK_EQUAL(why_not({"backup", "dir", "keep", "14"}),
                  "the time 14 has no unit, and older data is deleted for good; write 14d or 14ms");
  CAF_CHECK(why_not({"backup", "dir", "keep", "1M"}).contains("M could mean minutes or months"));
  CAF_CHECK(why_not({"backup", "keep", "1M"}).starts_with("name a folder"));
  CAF_CHECK_EQUAL(backup_of({"backup", "dir", "keep", "14", "days", "full", "1d"}).keep_ms, 14 * std::uint64_t{86'400'000});
  CAF_CHECK_EQUAL(why_not({"backup", "keep", "14d"}), "name a folder before keep; for a file of that name write ./keep");
  CAF_CHECK(!why_not({"backup", "full", "1d", "keep", "14d"}).empty());
  CAF_CHECK_EQUAL(why_not({"restore"}), "expected a file or a folder with backups");
  CAF_CHECK(why_not({"restore", "dir", "yes"}).starts_with("yes is only for parts"));
  CAF_CHECK(restore_of({"restore", "dir", "follow", "without", "users"}).follows);
  CAF_CHECK(why_not({"restore", "dir", "follow", "as", "of", "-10m"}).starts_with("follow takes everything from one folder"));
  CAF_CHECK(why_not({"restore", "dir", "other", "follow"}).starts_with("follow takes everything from one folder"));
  CAF_CHECK(!why_not({"restore", "dir", "key", "a", "key", "b"}).empty());
  CAF_CHECK(restore_of({"restore", "dir", "without", "waiting", "without", "users"}).is_without_waiting);
  CAF_CHECK(why_not({"restore", "dir", "follow", "without", "waiting"}).ends_with("leave out `without waiting`"));
  CAF_CHECK(why_not({"restore", "dir", "key", "a", "without", "waiting"}).ends_with("leave out `without waiting`"));
  CAF_CHECK(!why_not({"restore", "dir", "key", "a", "more"}).empty());
  CAF_CHECK(!why_not({"restore", "dir", "as", "of", "once"}).empty());
  CAF_CHECK(why_not({"restore", "dir", "as", "of", "5"}).starts_with("this moment is before 2000"));
  CAF_CHECK_EQUAL(why_not({"restore", "dir", "etcd"}), "expected key, by bucket or by prefix after etcd");
}

CAF_TEST(a time without a unit is refused) {
  CAF_CHECK(why_not({"backup", "dir", "keep", "7776000"}).ends_with("write 7776000s or 7776000ms"));
  CAF_CHECK(why_not({"backup", "dir", "full", "24"}).ends_with("write 24s or 24ms"));
  CAF_CHECK_EQUAL(why_not({"backup", "dir", "keep", "14", "days", "full", "24h"}), "");
  CAF_CHECK_EQUAL(why_not({"backup", "dir", "keep", ""}), "expected a time, such as 1d, found an empty argument");
}
