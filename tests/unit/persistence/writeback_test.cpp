// A flush hands its file to the disk in pieces, and waits for each one where the system allows that.
#define CAF_SUITE writeback
#include <fcntl.h>

#include <atomic>
#include <cerrno>
#include <string>

#include "caf/test/unit_test.hpp"
#include "persistence/rocksdb/rocksdb_store.hpp"
#include "tests/support/process.hpp"

using namespace kahuna;
using namespace kahuna::persistence;

namespace {

std::atomic<bool> is_waiting_refused{false};
std::atomic<int> awaited_pieces{0}, queued_pieces{0};

void flush_eight_mebibytes() {
  awaited_pieces = queued_pieces = 0;
  const kahuna::testing::temporary_directory directory;
  auto opened = open_rocksdb({.path = directory.path().string(), .kept = journal::none, .may_create = true});
  CAF_REQUIRE(opened.has_value());
  const auto batch = (*opened)->make_batch();
  for (int i = 0; i < 128; ++i) batch->put(family::main, "key" + std::to_string(i), std::string(64 << 10, 'v'));
  CAF_REQUIRE(!(*opened)->write(*batch, sync::no));
  CAF_CHECK(!(*opened)->flush());
}

}  // namespace

// This takes the place of the C library's function in the whole program. It writes nothing, which the later sync makes up for.
extern "C" int sync_file_range(int, off64_t, off64_t count, unsigned flags) {
  const bool waits = (flags & SYNC_FILE_RANGE_WAIT_BEFORE) != 0;
  if (waits && is_waiting_refused) {
    errno = ENOSYS;
    return -1;
  }
  if (count != 0) ++(waits ? awaited_pieces : queued_pieces);
  return 0;
}

CAF_TEST(a flush waits for each piece of its file) {
  flush_eight_mebibytes();
  CAF_CHECK_GREATER(awaited_pieces.load(), 4);
  CAF_CHECK_EQUAL(queued_pieces.load(), 0);
}

CAF_TEST(a flush succeeds where the system refuses such waits) {
  is_waiting_refused = true;
  flush_eight_mebibytes();
  is_waiting_refused = false;
  CAF_CHECK_GREATER(queued_pieces.load(), 4);
}
