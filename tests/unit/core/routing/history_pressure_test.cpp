// Which history gives way for short disks.
#define CAF_SUITE history_pressure
#include "core/routing/history_pressure.hpp"

#include "caf/test/unit_test.hpp"

using namespace kahuna;
using namespace kahuna::routing;

namespace {

constexpr std::uint64_t megabytes = 1 << 20;
constexpr std::uint64_t an_hour = 3'600'000;

// Returns the pressed prefixes of a partition on three nodes, of which so many lack 100 MiB.
std::string pressed_by(std::uint32_t short_disks, const std::vector<std::pair<std::string, std::uint64_t>>& history_mib) {
  const history_setting setting{
      .rules = {{"a:", 0, an_hour}, {"b:", 0, an_hour}, {"ever/", 0, 0}, {"week/", 0, 168 * an_hour}}};
  const placement held{{node_id{1}, node_id{2}, node_id{3}}, {}};
  std::map<node_id, disk_room> rooms;
  std::map<node_id, disk_shortage> shortages;
  for (std::uint32_t node = 1; node <= short_disks; ++node) {
    rooms[node_id{node}] = disk_room::tight;
    auto& disk = shortages[node_id{node}] = {100 * megabytes};
    for (const auto& [prefix, mib] : history_mib) add_usage(disk.history, {{.prefix = prefix, .disk_bytes = mib * megabytes}});
  }
  auto room = room_of(held, rooms);
  press_history(room, held, shortages, setting);
  std::string names;
  for (const auto& prefix : room.pressed) names += '[' + prefix + ']';
  return names;
}

}  // namespace

CAF_TEST(a minority of short disks takes nothing) {
  CAF_CHECK_EQUAL(pressed_by(1, {{"", 900}, {"a:", 900}}), "");
  CAF_CHECK_EQUAL(pressed_by(2, {{"", 900}, {"a:", 900}}), "[a:]");
}

CAF_TEST(history that cannot help stays) {
  CAF_CHECK_EQUAL(pressed_by(3, {{"", 50}, {"a:", 49}}), "");
  CAF_CHECK_EQUAL(pressed_by(3, {{"", 900}, {"a:", 1}}), "[]");
}

CAF_TEST(the shortest rules give way first and only as many as needed) {
  CAF_CHECK_EQUAL(pressed_by(3, {{"", 900}, {"a:", 200}, {"b:", 20}, {"week/", 900}}), "[a:][b:]");
  CAF_CHECK_EQUAL(pressed_by(3, {{"", 900}, {"a:", 60}, {"week/", 60}}), "[a:][week/]");
  CAF_CHECK_EQUAL(pressed_by(3, {{"", 900}, {"ever/", 900}}), "[]");
  CAF_CHECK_EQUAL(pressed_by(3, {{"", 60}, {"ever/", 60}}), "[][ever/]");
}

CAF_TEST(the neediest disk does not decide alone) {
  const history_setting setting{.rules = {{"a:", 0, an_hour}}};
  const placement held{{node_id{1}, node_id{2}, node_id{3}}, {}};
  const auto pressed_for = [&](std::uint64_t first_bytes, std::uint64_t second_bytes) {
    const std::vector<history_usage> history{{.prefix = "", .disk_bytes = 900}, {.prefix = "a:", .disk_bytes = 100}};
    partition_room room{.majority = disk_room::tight};
    press_history(room, held, {{node_id{1}, {first_bytes, true, history}}, {node_id{2}, {second_bytes, false, history}}},
                  setting);
    CAF_CHECK(!room.is_urgent);
    return room.pressed;
  };
  using prefixes = std::vector<std::string>;
  CAF_CHECK(pressed_for(500, 50) == prefixes{"a:"});
  CAF_CHECK((pressed_for(5'000, 500) == prefixes{"", "a:"}));
  CAF_CHECK(pressed_for(disk_shortage::still_counting, 50).empty());
}

CAF_TEST(less helps the nearer a disk is to full) {
  const auto marks = marks_of(1024 * megabytes);  // tight below 512 MiB, full below 256 MiB
  const auto at = [&](std::uint64_t free_mib, disk_room room) { return shortage_of(free_mib * megabytes, marks, room); };
  CAF_CHECK_EQUAL(at(500, disk_room::tight).helpful_bytes, 76 * megabytes);
  CAF_CHECK_EQUAL(at(300, disk_room::tight).helpful_bytes, 44 * megabytes);
  CAF_CHECK_EQUAL(at(257, disk_room::tight).helpful_bytes, 16 * megabytes);
  CAF_CHECK_EQUAL(at(250, disk_room::full).helpful_bytes, 134 * megabytes);
  CAF_CHECK(!at(500, disk_room::tight).is_nearly_full && at(300, disk_room::tight).is_nearly_full);
}

CAF_TEST(the longest prefix matches) {
  const std::vector<history_rule> rules{{"a"}, {"ab"}, {"abc"}, {"b/"}};
  const auto match = [&](std::string_view key) {
    const auto found = longest_match(rules, key);
    return found == rules.end() ? "none" : found->prefix;
  };
  for (const auto* key : {"", "0", "b", "b0", "c"}) CAF_CHECK_EQUAL(match(key), "none");
  for (const auto* key : {"a", "aa", "ac"}) CAF_CHECK_EQUAL(match(key), "a");
  for (const auto* key : {"ab", "abb", "abd"}) CAF_CHECK_EQUAL(match(key), "ab");
  CAF_CHECK_EQUAL(match("b/k"), "b/");
}
