#define CAF_SUITE disk_room
#include "caf/test/unit_test.hpp"

#include <string>
#include <vector>

#include "core/routing/disk_room.hpp"

using namespace kahuna;
using namespace kahuna::routing;

namespace {

constexpr std::uint64_t mib = 1 << 20;
constexpr std::uint64_t gib = 1 << 30;

std::string states_of(const disk_marks& marks, const std::vector<std::uint64_t>& free_mib) {
  disk_gauge gauge;
  std::string said;
  for (const auto free : free_mib) said += std::string(said.empty() ? "" : " ") + to_string(gauge.look(free * mib, marks));
  return said;
}

const node_id n1{1}, n2{2}, n3{3}, n4{4};

}  // namespace

CAF_TEST(the reserve grows with the disk within bounds) {
  CAF_CHECK_EQUAL(marks_of(20 * gib).reserve, gib);
  CAF_CHECK_EQUAL(marks_of(4 * gib).reserve, 512 * mib);
  CAF_CHECK_EQUAL(marks_of(1000 * gib).reserve, 8 * gib);
  CAF_CHECK_EQUAL(marks_of(1000 * gib).tight, 20 * gib);
  CAF_CHECK_EQUAL(marks_of(20 * gib).tight, 4 * gib);
  CAF_CHECK_EQUAL(marks_of(20 * gib).out, 128 * mib);
  CAF_CHECK_EQUAL(marks_of(20 * gib).spare, 256 * mib);
  CAF_CHECK_EQUAL(marks_of(100 * gib, 2 * gib).reserve, 2 * gib);
  CAF_CHECK_EQUAL(marks_of(4 * gib, 2 * gib).reserve, gib);
  CAF_CHECK_EQUAL(marks_of(1000 * gib, temporary_reserve).tight, 128 * mib);
  CAF_CHECK_EQUAL(marks_of(1000 * gib, temporary_reserve).spare, 0u);
}

CAF_TEST(marks are in order and leave room for use on disks of any size) {
  for (std::uint64_t total = 64 * mib; total < 100'000 * gib; total = total / 3 * 4) {
    const auto marks = marks_of(total);
    CAF_CHECK(0 < marks.out && marks.out < marks.reserve && marks.reserve < marks.resume && marks.resume < marks.tight);
    CAF_CHECK_LESS_OR_EQUAL(marks.tight, total / 2);
    // The spare file's space is enough for a start, but not to end "full".
    CAF_CHECK(marks.spare > marks.out && marks.spare < marks.reserve);
    const auto budget = budget_of(marks);
    CAF_CHECK_LESS_OR_EQUAL(budget.write_buffer_bytes, std::size_t{32} << 20);
    // At worst both stores write out three buffers each, and the node still stops in order.
    CAF_CHECK_LESS(6 * budget.write_buffer_bytes + marks.out, marks.reserve + mib);
  }
  CAF_CHECK_EQUAL(budget_of(marks_of(100 * gib)).write_buffer_bytes, std::size_t{32} << 20);
  CAF_CHECK_EQUAL(budget_of(marks_of(100 * gib)).log_bytes_max, std::size_t{256} << 20);
}

CAF_TEST(a disk that was full takes data again only well above its reserve) {
  const auto marks = marks_of(20 * gib);  // tight below 4096, full below 1024, out below 128
  CAF_CHECK_EQUAL(states_of(marks, {8000, 4095, 4200, 4608}), "enough tight tight enough");
  CAF_CHECK_EQUAL(states_of(marks, {1024, 1023, 1024, 1535, 1536, 1024}), "tight full full full tight tight");
  CAF_CHECK_EQUAL(states_of(marks, {128, 127}), "full out");
  CAF_CHECK_EQUAL(states_of(marks, {10, 9000}), "out enough");
}

CAF_TEST(a disk is not out for space that a merge will return) {
  const auto marks = marks_of(20 * gib);
  CAF_CHECK_EQUAL(marks.left_by_merges(), 64 * mib);
  CAF_CHECK(disk_gauge().look(32 * mib, marks, true) == disk_room::full);
  CAF_CHECK(disk_gauge().look(31 * mib, marks, true) == disk_room::out);
}

CAF_TEST(a partition takes data as long as a majority has room) {
  const placement held{{n1, n2, n3}, {}};
  CAF_CHECK((room_of(held, {}) == partition_room{true, disk_room::enough}));
  CAF_CHECK((room_of(held, {{n1, disk_room::full}}) == partition_room{true, disk_room::enough}));
  CAF_CHECK((room_of(held, {{n1, disk_room::full}, {n2, disk_room::out}}) == partition_room{false, disk_room::full}));
  CAF_CHECK((room_of(held, {{n1, disk_room::tight}, {n2, disk_room::tight}, {n4, disk_room::full}}) ==
             partition_room{true, disk_room::tight}));
  // Nodes that are away commit nothing, but this matters only with a full disk.
  CAF_CHECK(!room_of(held, {{n1, disk_room::full}}, {n3}).takes_data);
  CAF_CHECK(room_of(held, {}, {n2, n3}).takes_data);
  // Half is no majority.
  CAF_CHECK(!room_of({{n1, n2}, {}}, {{n1, disk_room::full}}).takes_data);
  CAF_CHECK(!room_of({{n1}, {}}, {{n1, disk_room::full}}).takes_data);
  // During a move both groups need room.
  CAF_CHECK(!room_of({{n1}, {n1, n2, n3}}, {{n1, disk_room::full}}).takes_data);
  CAF_CHECK(!room_of({{n1}, {n2}}, {{n2, disk_room::full}}).takes_data);
}
