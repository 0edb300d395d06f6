// Which history gives way for short disks.
#define CAF_SUITE history_pressure
#include "core/routing/history_pressure.hpp"

#include "caf/test/unit_test.hpp"

using namespace kahuna;
using namespace kahuna::routing;

namespace {

constexpr std::uint64_t megabytes = 1 << 20;
constexpr std::uint64_t an_hour = 3'600'000;

const history_setting giving_way{.rules = {{"a:", 0, an_hour, true, true},
                                           {"b:", 0, an_hour, true, true},
                                           {"ever/", 0, 0, true, true},
                                           {"week/", 0, 168 * an_hour, true, true}}};

// Returns the pressed prefixes of a partition on three nodes, of which so many lack 100 MiB.
std::string pressed_by(std::uint32_t short_disks, const std::vector<std::pair<std::string, std::uint64_t>>& history_mib,
                       const history_setting& setting = giving_way, bool is_nearly_full = true) {
  const placement held{{node_id{1}, node_id{2}, node_id{3}}, {}};
  std::map<node_id, disk_room> rooms;
  std::map<node_id, disk_shortage> shortages;
  for (std::uint32_t node = 1; node <= short_disks; ++node) {
    rooms[node_id{node}] = disk_room::tight;
    auto& disk = shortages[node_id{node}] = {100 * megabytes, is_nearly_full};
    for (const auto& [prefix, mib] : history_mib) add_usage(disk.history, {{.prefix = prefix, .disk_bytes = mib * megabytes}});
  }
  auto room = room_of(held, rooms);
  press_history(room, held, shortages, setting);
  std::string names;
  for (const auto& [prefix, kept_ms] : room.pressed) names += '[' + prefix + ']';
  return names;
}

}  // namespace

CAF_TEST(a minority of short disks takes nothing) {
  CAF_CHECK_EQUAL(pressed_by(1, {{"", 900}, {"a:", 900}}), "");
  CAF_CHECK_EQUAL(pressed_by(2, {{"", 900}, {"a:", 900}}), "[a:]");
}

CAF_TEST(disks that are only tight take nothing) {
  CAF_CHECK_EQUAL(pressed_by(3, {{"", 900}, {"a:", 900}}, giving_way, false), "");
}

CAF_TEST(a limit that an operator has set is a promise) {
  const history_setting promised{.rules = {{"a:", 0, an_hour}, {"ever/", 0, 0}, {"week/", 0, 168 * an_hour, true, true}}};
  CAF_CHECK_EQUAL(pressed_by(3, {{"a:", 900}, {"ever/", 900}}, promised), "");
  CAF_CHECK_EQUAL(pressed_by(3, {{"a:", 900}, {"week/", 900}}, promised), "[week/]");
  CAF_CHECK_EQUAL(pressed_by(3, {{"", 900}, {"ever/", 900}}, promised), "[]");
  for (const history_setting& of_others :
       {history_setting{.age_ms_max = an_hour}, {.revisions_max = 5}, {.age_ms_max = 0, .may_give_way = false}})
    CAF_CHECK_EQUAL(pressed_by(3, {{"", 900}}, of_others), "");
  for (const history_setting& of_others : {history_setting{.age_ms_max = 0}, {.age_ms_max = an_hour, .may_give_way = true}})
    CAF_CHECK_EQUAL(pressed_by(3, {{"", 900}}, of_others), "[]");
}

CAF_TEST(full disks name the largest promise) {
  const placement held{{node_id{1}}, {}};
  auto room = room_of(held, {{node_id{1}, disk_room::full}});
  const std::vector<history_usage> history{{.prefix = "a:", .disk_bytes = 200}, {.prefix = "ever/", .disk_bytes = 900}};
  press_history(room, held, {{node_id{1}, {100, true, history}}}, {.rules = {{"a:", 0, an_hour}, {"ever/", 0, 0}}});
  CAF_CHECK(room.pressed.empty());
  CAF_CHECK_EQUAL(room.history_advice, "shorten the rule of history for ever/ (forever) with \"cluster set history\"");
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
  const history_setting setting{.rules = {{"a:", 0, an_hour, true, true}}};
  const placement held{{node_id{1}, node_id{2}, node_id{3}}, {}};
  const auto pressed_for = [&](std::uint64_t first_bytes, std::uint64_t second_bytes) {
    const std::vector<history_usage> history{{.prefix = "", .disk_bytes = 900}, {.prefix = "a:", .disk_bytes = 100}};
    partition_room room{.majority = disk_room::tight};
    press_history(room, held, {{node_id{1}, {first_bytes, true, history}}, {node_id{2}, {second_bytes, true, history}}},
                  setting);
    std::vector<std::string> pressed;
    for (const auto& [prefix, kept_ms] : room.pressed) pressed.push_back(prefix);
    return pressed;
  };
  using prefixes = std::vector<std::string>;
  CAF_CHECK(pressed_for(500, 50) == prefixes{"a:"});
  CAF_CHECK((pressed_for(5'000, 500) == prefixes{"", "a:"}));
  CAF_CHECK(pressed_for(disk_shortage::still_counting, 50).empty());
}

CAF_TEST(history gives way where a lost node makes a full disk refuse writes) {
  const auto node = [](std::uint32_t number) { return node_id{number}; };
  const auto decide = [&](std::uint32_t nodes, disk_room first, bool is_nearly_full, const std::set<node_id>& away,
                          bool is_lost) {
    placement held;
    for (std::uint32_t number = 1; number <= nodes; ++number) held.voters.push_back(node(number));
    const auto lost = is_lost ? away : std::set<node_id>();
    auto room = room_of(held, {{node(1), first}}, away, lost);
    press_history(room, held, {{node(1), {100, is_nearly_full, {{.disk_bytes = 900}}}}}, {}, lost);
    return room;
  };
  const partition_room untouched;
  const partition_room refusing{.takes_data = false, .misses_nodes = true};
  const partition_room giving_up{false, disk_room::full, {{"", 0}}, false, true};
  CAF_CHECK(decide(3, disk_room::full, true, {node(3)}, true) == giving_up);
  CAF_CHECK(decide(5, disk_room::full, true, {node(4), node(5)}, true) == giving_up);
  CAF_CHECK((decide(3, disk_room::tight, true, {node(3)}, true) == partition_room{true, disk_room::tight, {{"", 0}}}));
  // A restart costs no history, nor that of etcd's key space.
  CAF_CHECK(decide(3, disk_room::full, true, {node(3)}, false) == refusing);
  CAF_CHECK(decide(3, disk_room::tight, true, {node(3)}, false) == untouched);
  // No refusal is near.
  CAF_CHECK(decide(3, disk_room::tight, false, {node(3)}, true) == untouched);
  CAF_CHECK(decide(5, disk_room::full, true, {node(5)}, true) == untouched);
  // Free space does not help a node that is cut off.
  CAF_CHECK(decide(3, disk_room::full, true, {node(2), node(3)}, true) == refusing);
}

CAF_TEST(a node is lost only after an unbroken absence) {
  const std::set away{node_id{3}};
  absence_watch watch;
  const auto is_lost = [&](const std::set<node_id>& nodes, int seconds) {
    return watch.look(nodes, instant(std::chrono::seconds(seconds))) == away;
  };
  CAF_CHECK(!is_lost(away, 100) && !is_lost(away, 129) && !is_lost({}, 130));
  CAF_CHECK(!is_lost(away, 131) && !is_lost(away, 160) && is_lost(away, 161));
}

CAF_TEST(the strictest option is in force where the cluster sets no limit) {
  const std::vector<history_setting> options{{}, {0, 2 * an_hour}, {5, an_hour}, {7, 0}};
  CAF_CHECK((limits_in_force({}, options) == history_setting{5, an_hour}));
  CAF_CHECK((limits_in_force({0, 9 * an_hour}, options) == history_setting{0, 9 * an_hour}));
  CAF_CHECK(limits_in_force({}, {{0, 0}}) == history_setting{});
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
