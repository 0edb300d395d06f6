// Faults that are planted in backups, restores and undo (core/base/test_hooks/planted_bug.hpp) are detected.
#define CAF_SUITE planted_backup
#include "caf/test/unit_test.hpp"

#include "tests/support/planted_bugs.hpp"
#include "tests/unit/persistence/backup/backup_trials.hpp"

using namespace kahuna::testing;

CAF_TEST(a difference that is left out is detected) { expect_caught("difference.last_key_skipped", 100, try_differences); }
CAF_TEST(an undo without conditions is detected) { expect_caught("undo.condition_left_out", 100, try_undo); }
CAF_TEST(a revision that is used again is detected) { expect_caught("restore.revision_goes_back", 100, try_restore); }
CAF_TEST(a backup without an end is detected) { expect_caught("backup.end_not_checked", 1, try_cut_file); }
CAF_TEST(a rescue from a shorter log is detected) { expect_caught("rescue.shorter_log", 100, try_rescue); }
CAF_TEST(rights that come back are detected) { expect_caught("archive.users_only_in_full", 100, try_archive); }
CAF_TEST(a backup of a cluster that was formed again is detected) {
  expect_caught("backup.formation_ignored", 100, try_archive);
}
CAF_TEST(a restore that stops at a gap is detected) { expect_caught("archive.gap_passed_over", 100, try_archive); }
CAF_TEST(an old rescue that overrides a backup is detected) { expect_caught("rescue.overrides_backup", 100, try_archive); }
CAF_TEST(a deletion after a jump of the clock is detected) { expect_caught("archive.clock_believed", 100, try_archive); }
