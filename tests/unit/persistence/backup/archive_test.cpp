#define CAF_SUITE archive
#include "persistence/backup/archive.hpp"

#include <cstdlib>

#include "caf/test/unit_test.hpp"
#include "tests/unit/persistence/backup/backup_trials.hpp"

using namespace kahuna;
using namespace kahuna::backup;

namespace {

constexpr std::uint64_t hour_ms = 3'600'000;

timestamp at_hour(std::uint64_t hour) { return timestamp_at(hour * hour_ms); }

archived_file full(std::uint64_t hour, std::uint64_t bytes = 1 << 20) {
  file_head head;
  head.as_of = at_hour(hour);
  return {"full " + std::to_string(hour), head, bytes};
}

archived_file changes(std::uint64_t from, std::uint64_t upto, std::uint64_t bytes = 1) {
  file_head head;
  head.kind = file_kind::changes;
  head.from = at_hour(from);
  head.as_of = at_hour(upto);
  return {"changes " + std::to_string(from) + "-" + std::to_string(upto), head, bytes};
}

std::string names(const archive& all, const std::vector<std::size_t>& files) {
  std::string text;
  for (const auto file : files) text += (text.empty() ? "" : ", ") + all.files()[file].name;
  return text;
}

std::string files_for(const archive& all, timestamp moment) {
  const auto found = all.files_for(moment);
  return found ? names(all, *found) : "";
}

timestamp next_changes_after(const archive& all) {
  const auto next = all.next_head(full(99).head);
  CAF_REQUIRE(next.has_value());
  return next->from;
}

}  // namespace

CAF_TEST(a moment needs the last full backup before it and the changes up to the file after it) {
  const archive all({changes(2, 3), full(1), changes(1, 2), changes(3, 4), full(4), changes(4, 5)});
  CAF_CHECK_EQUAL(files_for(all, at_hour(1) - 1), "");
  CAF_CHECK_EQUAL(files_for(all, at_hour(1)), "full 1, changes 1-2");
  CAF_CHECK_EQUAL(files_for(all, at_hour(1) + 1), "full 1, changes 1-2, changes 2-3");
  CAF_CHECK_EQUAL(files_for(all, at_hour(3) + 1), "full 1, changes 1-2, changes 2-3, changes 3-4");
  CAF_CHECK_EQUAL(files_for(all, at_hour(4)), "full 4, changes 4-5");
  CAF_CHECK_EQUAL(files_for(all, {}), "full 4, changes 4-5");
  CAF_CHECK_EQUAL(files_for(all, at_hour(5) + 1), "");
  CAF_CHECK(all.covered() == std::vector<covered_span>({{at_hour(1), at_hour(5)}}));
}

CAF_TEST(changes lead from one moment to a later one across full backups but not across gaps) {
  const archive all({full(1), changes(1, 2), changes(2, 3), full(3), changes(3, 4), changes(2, 5), changes(5, 6), full(8)});
  const auto between = [&](std::uint64_t after, std::uint64_t upto) -> std::string {
    const auto last = std::ranges::find(all.files(), at_hour(upto), [](const auto& file) { return file.head.as_of; });
    const auto found = all.changes_between(at_hour(after), static_cast<std::size_t>(last - all.files().begin()));
    return found ? names(all, *found) : "none";
  };
  CAF_CHECK_EQUAL(between(1, 4), "changes 1-2, changes 2-3, changes 3-4");
  CAF_CHECK_EQUAL(between(1, 6), "changes 1-2, changes 2-5, changes 5-6");
  CAF_CHECK_EQUAL(between(4, 4), "");
  CAF_CHECK_EQUAL(between(4, 6), "none");
  CAF_CHECK_EQUAL(between(6, 8), "none");
}

CAF_TEST(a moment within a gap is refused with those that are covered) {
  const archive all({full(1), changes(1, 2), changes(3, 4), full(6)});
  CAF_CHECK_EQUAL(files_for(all, at_hour(2)), "full 1, changes 1-2");
  const auto refused = all.files_for(at_hour(3));
  CAF_REQUIRE(!refused.has_value());
  CAF_CHECK_EQUAL(refused.error().message,
                  "the backups do not cover 1970-01-01 03:00:00 UTC; they cover 1970-01-01 01:00:00 to 1970-01-01 02:00:00, "
                  "1970-01-01 06:00:00 UTC");
  CAF_CHECK(!archive({changes(1, 2)}).files_for({}).has_value());
}

CAF_TEST(an older full backup is used if a later one is missing) {
  const archive all({full(1), changes(1, 2), changes(2, 3)});
  CAF_CHECK_EQUAL(files_for(all, at_hour(3)), "full 1, changes 1-2, changes 2-3");
}

CAF_TEST(changes that were saved again do not end the chain) {
  // The file 1-2 was damaged, so 1-4 was saved, and a whole copy of 1-2 returned.
  const archive all({full(1), changes(1, 2), changes(2, 3), changes(1, 4), changes(4, 5)});
  CAF_CHECK_EQUAL(files_for(all, {}), "full 1, changes 1-4, changes 4-5");
  CAF_CHECK_EQUAL(files_for(all, at_hour(2)), "full 1, changes 1-4, changes 4-5");
  CAF_CHECK(next_changes_after(all) == at_hour(5));
  CAF_CHECK_EQUAL(files_for(archive({full(1), changes(1, 2), changes(1, 2), changes(2, 3)}), {}),
                  "full 1, changes 1-2, changes 2-3");
}

CAF_TEST(a full backup is deleted only together with the changes after it) {
  const archive all({full(1), changes(1, 2), changes(2, 3), full(3), changes(3, 4), full(5)});
  CAF_CHECK_EQUAL(names(all, all.outdated(5 * hour_ms, 3 * hour_ms)), "");
  CAF_CHECK_EQUAL(names(all, all.outdated(5 * hour_ms, 2 * hour_ms)), "full 1, changes 1-2, changes 2-3");
  CAF_CHECK_EQUAL(names(all, all.outdated(9 * hour_ms, hour_ms)), "full 1, changes 1-2, changes 2-3, full 3, changes 3-4");
  CAF_CHECK_EQUAL(names(all, all.outdated(5 * hour_ms, 99 * hour_ms)), "");
}

CAF_TEST(the next backup continues from the last file unless a full one is due) {
  CAF_CHECK(next_changes_after(archive()) == timestamp{});
  const archive all({full(1), changes(1, 2)});
  CAF_CHECK(next_changes_after(all) == at_hour(2));
  CAF_CHECK(!all.is_full_due(3 * hour_ms, 3 * hour_ms));
  CAF_CHECK(all.is_full_due(4 * hour_ms, 3 * hour_ms));
  // Without the changes between them, no moment between the two full backups could be restored.
  const archive large({full(1), changes(1, 2, 2 << 20)});
  CAF_CHECK(next_changes_after(large) == at_hour(2));
  CAF_CHECK(large.is_full_due(3 * hour_ms, 3 * hour_ms));
}

CAF_TEST(names sort by their moments) {
  file_head head;
  head.as_of = timestamp_at(1'777'636'860'250);
  head.kind = file_kind::changes;
  CAF_CHECK_EQUAL(name_of(head), "20260501T120100.250Z.changes.zst");
}

CAF_TEST(files after a gap are named and need a moment) {
  const archive all({full(1), changes(1, 2), changes(3, 4), changes(4, 5)});
  const auto refused = all.files_for({});
  CAF_REQUIRE(!refused.has_value());
  CAF_CHECK(refused.error().message.starts_with("a file is missing before changes 3-4, "));
  CAF_CHECK(refused.error().message.ends_with("as of " + std::to_string(at_hour(2).value)));
  CAF_CHECK_EQUAL(all.gaps().size(), 1u);
  // The next backup closes the gap.
  const archive closed({full(1), changes(1, 2), changes(3, 4), changes(4, 5), changes(2, 6)});
  CAF_CHECK(closed.gaps().empty());
  CAF_CHECK_EQUAL(files_for(closed, {}), "full 1, changes 1-2, changes 2-6");
}

CAF_TEST(changes that lead past a later full backup are used and kept) {
  const archive all({full(1), changes(1, 2), full(2), changes(2, 3), full(4), changes(3, 5), changes(5, 6)});
  CAF_CHECK_EQUAL(files_for(all, {}), "full 2, changes 2-3, changes 3-5, changes 5-6");
  CAF_CHECK_EQUAL(names(all, all.outdated(6 * hour_ms, hour_ms)), "full 1, changes 1-2");
}

CAF_TEST(a cluster that was formed again continues a folder only after a restore) {
  auto old = full(2);
  old.head.formed_at_ms = hour_ms;
  auto next = full(4);
  next.head.formed_at_ms = 3 * hour_ms;
  CAF_CHECK(!archive({old}).next_head(next.head).has_value());
  CAF_CHECK_EQUAL(files_for(archive({old, next}), {}), "");
  CAF_CHECK_EQUAL(files_for(archive({old, next}), at_hour(2)), "full 2");
  CAF_CHECK(!archive({old}).next_head(full(4).head).has_value());
  // A file of an earlier release has no time of formation.
  CAF_CHECK(!archive({full(2)}).next_head(next.head).has_value());
  CAF_CHECK(archive({full(3)}).next_head(next.head)->kind == file_kind::changes);
  next.head.restored_from = at_hour(2) - 1;
  CAF_CHECK(!archive({old}).next_head(next.head).has_value());
  next.head.restored_from = at_hour(2);
  CAF_CHECK(archive({old}).next_head(next.head)->kind == file_kind::full);
  CAF_CHECK_EQUAL(files_for(archive({old, next}), {}), "full 4");
}

CAF_TEST(a wrong clock neither deletes backups nor passes for an idle cluster) {
  const archive all({full(1), changes(1, 2), full(2), changes(2, 3), full(3), changes(3, 9000), full(9000)});
  CAF_CHECK_EQUAL(names(all, all.outdated(9001 * hour_ms, 5 * hour_ms)), "");
  CAF_CHECK_EQUAL(names(all, all.outdated(20'000 * hour_ms, 5 * hour_ms)), "");
  const auto refused = all.next_head(full(4).head);
  CAF_REQUIRE(!refused.has_value());
  CAF_CHECK(refused.error().message.starts_with("the cluster's clock shows "));
}

// KAHUNA_SIM_SEEDS=10000 runs that many seeds.
CAF_TEST(each restore after random accidents is right or fails) {
  const char* wanted = std::getenv("KAHUNA_SIM_SEEDS");
  const std::uint64_t seeds = wanted != nullptr ? std::strtoull(wanted, nullptr, 10) : 100;
  for (std::uint64_t seed = 1; seed <= seeds; ++seed)
    if (const auto wrong = testing::try_archive(seed); !wrong.empty()) CAF_FAIL("seed " << seed << ", " << wrong);
}
