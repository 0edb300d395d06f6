#define CAF_SUITE cli_shell_language
#include "client/shell/language/shell_language.hpp"

#include "caf/test/unit_test.hpp"

using namespace kahuna;
using namespace kahuna::shell;

namespace {

void check_wrong(std::string_view line, std::size_t column, const std::string& message) {
  const auto parsed = parse_input(line);
  CAF_MESSAGE(std::string(line));
  CAF_REQUIRE(std::holds_alternative<kv::syntax_error>(parsed));
  const auto& wrong = std::get<kv::syntax_error>(parsed);
  CAF_CHECK_EQUAL(wrong.column, column);
  CAF_CHECK_EQUAL(wrong.message, message);
}

operator_command asked(std::string_view line) {
  const auto parsed = parse_input(line);
  CAF_REQUIRE(std::holds_alternative<request>(parsed));
  const auto& what = std::get<request>(parsed);
  CAF_REQUIRE(std::holds_alternative<operator_command>(what));
  return std::get<operator_command>(what);
}

shell_command own(std::string_view line) {
  const auto parsed = parse_input(line);
  CAF_REQUIRE(std::holds_alternative<shell_command>(parsed));
  return std::get<shell_command>(parsed);
}

}  // namespace

CAF_TEST(operators commands) {
  CAF_CHECK(asked("cluster").what == inspection::cluster);
  CAF_CHECK(asked("Cluster TRANSFER-leader 3 N2 # x").what == inspection::transfer_leader);
  CAF_CHECK_EQUAL(asked("cluster transfer-leader 3 N2").node, "N2");
  CAF_CHECK_EQUAL(asked("cluster transfer-leader 3 N2").partition, 3u);
  const auto added = asked("cluster ADD N4=10.0.0.4:4870");
  CAF_CHECK(added.what == inspection::add);
  CAF_CHECK_EQUAL(added.node, "N4");
  CAF_CHECK_EQUAL(added.address, "10.0.0.4:4870");
  CAF_CHECK_EQUAL(added.op_name, "cluster add");
  CAF_CHECK(asked("cluster remove n2").what == inspection::remove);
  CAF_CHECK_EQUAL(asked("cluster remove n2").node, "n2");
  const auto replaced = asked("cluster replace n2 n4=[::1]:4870 # now");
  CAF_CHECK(replaced.what == inspection::replace);
  CAF_CHECK_EQUAL(replaced.node, "n2");
  CAF_CHECK_EQUAL(replaced.by, "n4");
  CAF_CHECK_EQUAL(replaced.address, "[::1]:4870");
  CAF_CHECK(asked("cluster set").what == inspection::settings);
  const auto sets_rule = [](std::string_view line, routing::history_rule rule) { return asked(line).history == routing::history_setting{.rules = {rule}}; };
  CAF_CHECK(sets_rule("cluster set history Redis0: 1h", {"Redis0:", 0, 3'600'000, true}));
  CAF_CHECK(sets_rule("cluster set history off forever no backups revisions 3", {"off", 3, 0, false}));
  CAF_CHECK(sets_rule("cluster set history a/ revisions 3", {"a/", 3, 0, true}));
  CAF_CHECK_EQUAL(asked("cluster set history a/ off").removed_rule, "a/");
  CAF_CHECK(sets_rule("cluster set history a/ 1h or less", {"a/", 0, 3'600'000, true, true}));
  CAF_CHECK(asked("cluster set history-max-age 1h or less").history.may_give_way == true);
  CAF_CHECK(asked("cluster set history-max-age forever").history.may_give_way == false);
  const auto kept = asked("cluster set HISTORY-max-age 30d");
  CAF_CHECK(kept.what == inspection::set);
  CAF_CHECK_EQUAL(kept.op_name, "cluster set");
  CAF_CHECK((kept.history == routing::history_setting{std::nullopt, std::uint64_t{30} * 86'400'000}));
  for (const std::string time : {"90min", "90 min", "'1 hour 30 minutes'", "1.5 h"})
    CAF_CHECK((asked("cluster set history-max-age " + time).history == routing::history_setting{std::nullopt, 5'400'000}));
  CAF_CHECK((asked("cluster set history-max-age off").history == routing::history_setting{std::nullopt, 0}));
  CAF_CHECK((asked("cluster set history-max-revisions 7").history == routing::history_setting{7, std::nullopt}));
  CAF_CHECK((asked("cluster set history-max-revisions off").history == routing::history_setting{0, std::nullopt}));
  CAF_CHECK(asked("cluster set mode read-only").mode == kv::partition_mode::read_only);
  CAF_CHECK(asked("cluster set mode open").what == inspection::set_mode);
  const auto placed = asked("cluster set leaders SPREAD");
  CAF_CHECK(placed.what == inspection::set);
  CAF_CHECK(placed.leaders == routing::leader_choice::spread);
  CAF_CHECK(asked("cluster set leaders auto").leaders == routing::leader_choice::automatic);
  for (const std::string zone : {"eu-West-1a", "1a", "off-site"}) CAF_CHECK(asked("cluster set leader-zone " + zone).leader_zone == zone);
  CAF_CHECK(asked("cluster set leader-zone off").leader_zone == "");
  CAF_CHECK(asked("cluster set leader-zone 'off'").leader_zone == "off");
  const auto drained = asked("cluster drain n2 wait 10m");
  CAF_CHECK(drained.what == inspection::drain);
  CAF_CHECK_EQUAL(drained.node, "n2");
  CAF_CHECK_EQUAL(drained.wait_ms, 600'000);
  CAF_CHECK_EQUAL(asked("cluster drain n2").wait_ms, 0);
  CAF_CHECK(asked("  STATUS\t# well?\r").what == inspection::status);
  const auto described = asked("describe Partition 4294967295");
  CAF_CHECK(described.what == inspection::partition);
  CAF_CHECK_EQUAL(described.partition, 4294967295u);
  CAF_CHECK_EQUAL(described.op_name, "describe partition");
  CAF_CHECK(!described.is_verbose && asked("describe partition 3 verbose").is_verbose);
}

CAF_TEST(commands of the shell) {
  CAF_CHECK(own("exit").action == shell_action::exit);
  CAF_CHECK(own("quit # now").action == shell_action::exit);
  CAF_CHECK(own("clear").action == shell_action::clear);
  const auto help = own("help  GET   by");
  CAF_CHECK(help.action == shell_action::help);
  CAF_CHECK_EQUAL(help.topic, "get by");
  const auto all = own("Help");
  CAF_CHECK_EQUAL(all.topic, "");
}

CAF_TEST(everything else is the command language) {
  CAF_CHECK(std::holds_alternative<std::monostate>(parse_input("")));
  CAF_CHECK(std::holds_alternative<std::monostate>(parse_input(" # cluster")));
  const auto parsed = parse_input("set cluster \"status\" # exit");
  CAF_REQUIRE(std::holds_alternative<request>(parsed));
  const auto& what = std::get<request>(parsed);
  CAF_REQUIRE(std::holds_alternative<kv::statement>(what));
  const auto& statement = std::get<kv::statement>(what);
  CAF_CHECK_EQUAL(statement.key.value_or(""), "cluster");
  check_wrong("delete foo#bar", 11, "a # inside a word; put the word in quotes if the # belongs to it, or a blank before the # to begin a comment");
  check_wrong("cluster remove n2#3", 18, "a # inside a word; put a blank before it to begin a comment");
}

CAF_TEST(mistakes are told with their place) {
  check_wrong("cluster list", 9, "expected transfer-leader, drain, add, remove, replace, address, set, compact, verify, promote or end of line, found list");
  check_wrong("cluster transfer-leader x n2", 25, "expected the number of a partition, found x");
  check_wrong("cluster transfer-leader 3", 26, "expected the name of a node, found end of line");
  check_wrong("cluster add", 12, "expected NODE=HOST[:PORT], found end of line");
  check_wrong("cluster add n4", 13, "expected NODE=HOST[:PORT], found n4");
  check_wrong("cluster add =h:1", 13, "expected NODE=HOST[:PORT], found =h:1");
  CAF_CHECK_EQUAL(asked("cluster add n4=h").address, "h:4870");
  check_wrong("cluster add n4=h:0", 13, "expected a port from 1 to 65535 in n4=h:0");
  check_wrong("cluster add n4=h:65536", 13, "expected a port from 1 to 65535 in n4=h:65536");
  check_wrong("cluster add n4=http://10.0.0.4:4870", 16, "http://10.0.0.4:4870 is not of the form HOST:PORT; leave out 'http://'");
  check_wrong("cluster add n4=2001:db8::4:4870", 16, "2001:db8::4:4870 is not of the form HOST:PORT; an IPv6 address stands in brackets, e.g. [::1]:4870");
  check_wrong("cluster replace n2 n4=m\xfcnchen:4870", 23, "m\\xfcnchen:4870 is not of the form HOST:PORT, e.g. 127.0.0.1:4870");
  check_wrong("cluster add n/4=h:1", 13, "a node's name is 1 to 64 letters, digits, '-', '_' or '.', not n/4");
  check_wrong("cluster add n4=h:1 n5=h:2", 20, "expected end of line, found n5");
  check_wrong("cluster set past 3", 13, "expected history, history-max-age, history-max-revisions, leaders, leader-zone, replication-factor, mode or end of line, found past");
  check_wrong("cluster set history a/", 23, "expected a time such as 1h, forever, revisions N or off, found end of line");
  check_wrong("cluster set history a/ 0", 24, "expected a time such as 1h, forever, revisions N or off, found 0");
  check_wrong("cluster set history a/ off no backups", 28, "expected end of line, found no; off removes the rule, and forever keeps all history");
  check_wrong("cluster set history \"\" off", 21, "the prefix is empty; for the keys without a rule, use cluster set history-max-age or history-max-revisions");
  check_wrong("cluster set mode restoring", 18, "expected read-only or open, found restoring");
  check_wrong("cluster set leaders even", 21, "expected auto, spread or gather, found even");
  check_wrong("cluster set leader-zone", 24, "expected the name of a zone, or off, found end of line");
  check_wrong("cluster drain", 14, "expected the name of a node, found end of line");
  check_wrong("cluster set history-max-age", 28, "expected a time such as 30d, forever or off, found end of line");
  check_wrong("cluster set history-max-age 7", 29,
              "the time 7 has no unit, and older data is deleted for good; write 7d or 7ms");
  check_wrong("cluster set history a/ 604800", 24,
              "the time 604800 has no unit, and older data is deleted for good; write 604800s or 604800ms");
  check_wrong("cluster set history-max-age 6M", 29,
              "expected a time such as 30d, forever or off, found 6M; M could mean minutes or months, so write min for minutes, or days as in 30d");
  check_wrong("cluster set history-max-age 6 months", 29,
              "expected a time such as 30d, forever or off, found 6 months; months and years differ in length, so write days, as in 30d");
  check_wrong("cluster set history 7d revisions 100", 21,
              "expected a prefix, found 7d; if that is the prefix, put it in quotes, or write forever after it");
  check_wrong("cluster set history-max-age -1d", 29, "expected a time such as 30d, forever or off, found -1d");
  check_wrong("cluster set history-max-revisions 3d", 35, "expected a number of revisions, or off, found 3d");
  check_wrong("cluster set history-max-revisions -3", 35, "number -3 is out of range; it must be 0 to 9223372036854775807");
  check_wrong("cluster set history-max-revisions 3 4", 37, "expected end of line, found 4");
  check_wrong("cluster remove", 15, "expected the name of a node, found end of line");
  check_wrong("cluster replace n2", 19, "expected NODE=HOST[:PORT], found end of line");
  check_wrong("describe", 9, "expected partition, found end of line");
  check_wrong("describe key", 10, "expected partition, found key");
  check_wrong("describe partition", 19, "expected the number of a partition, found end of line");
  check_wrong("describe partition x", 20, "expected the number of a partition, found x");
  check_wrong("describe partition -1", 20, "number -1 is out of range; it must be 0 to 4294967295");
  check_wrong("describe partition 4294967296", 20, "number 4294967296 is out of range; it must be 0 to 4294967295");
  check_wrong("describe partition 1 2", 22, "expected verbose or end of line, found 2");
  check_wrong("help nonsense", 6, "there is no command or topic nonsense; help lists all");
  check_wrong("help \x1b[2J", 6, "there is no command or topic \\x1b[2j; help lists all");
  check_wrong("clusters", 1, "unknown command clusters; did you mean cluster?");
  check_wrong("gte a", 1, "unknown command gte; did you mean get?");
  check_wrong("PUT a 1", 1, "unknown command PUT; to set a key: set KEY VALUE");
  check_wrong("frobnicate", 1, "unknown command frobnicate; help lists all");
  check_wrong("exit now", 6, "expected end of line, found now");
}

CAF_TEST(slips in a rule of history are pointed to what was probably meant) {
  const std::string no_time = "expected a time such as 1h, forever, revisions N or off, found end of line; ";
  const std::string taken = " as a prefix, put it in quotes; for the keys without a rule, write: cluster set history-max-";
  check_wrong("cluster set history revisions 5", 21, "to use revisions" + taken + "revisions N");
  check_wrong("cluster set history max-revisions 100", 21, "to use max-revisions" + taken + "revisions N");
  check_wrong("cluster set history 7d", 23,
              no_time + "7d is taken for the prefix, so name a prefix before it, or for the keys without a rule write: cluster set history-max-age 7d");
  check_wrong("cluster set history \"s/ 7d\"", 28, no_time + "all of \"s/ 7d\" is taken for the prefix, so put the time outside of the quotes");
  const auto doubt_on = [](const std::string& words) {
    const auto parsed = parse_input("cluster set " + words);
    const auto* wrong = std::get_if<kv::syntax_error>(&parsed);
    return wrong != nullptr ? wrong->message : "";
  };
  CAF_CHECK_EQUAL(doubt_on("history max-age 7d"), "to use max-age" + taken + "age TIME");
  CAF_CHECK(doubt_on("history 's/*' 7d").ends_with("for all keys that start with s/, leave it out"));
  for (const auto* words : {"history-max-age 7776000", "history s/ 7776000"}) CAF_CHECK(doubt_on(words).ends_with("write 7776000s or 7776000ms"));
  for (const auto* words : {"history s/ 7d", "history s/ 7 days", "history-max-age 0", "history-max-age 7776000ms"}) CAF_CHECK_EQUAL(doubt_on(words), "");
}
