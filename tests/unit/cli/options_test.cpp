#define CAF_SUITE cli_options
#include "cli/options.hpp"

#include "caf/test/unit_test.hpp"

using namespace kahuna;
using namespace kahuna::cli;

namespace {

using arguments = std::vector<std::string>;

std::string joined(const arguments& given) {
  std::string text;
  for (const auto& a : given) text += "[" + a + "]";
  return text;
}

options good(const arguments& given) {
  const auto parsed = parse_options(given);
  if (const auto* e = std::get_if<usage_error>(&parsed)) CAF_FAIL(joined(given) << ": " << e->message);
  CAF_REQUIRE(std::holds_alternative<options>(parsed));
  return std::get<options>(parsed);
}

void check_one_shot(const arguments& given, const kv::statement& expected) {
  const auto chosen = good(given);
  CAF_REQUIRE(chosen.one_shot.has_value());
  if (std::get<kv::statement>(*chosen.one_shot) != expected) CAF_ERROR("not the expected statement: " << joined(given));
}

}  // namespace

CAF_TEST(defaults) {
  const auto chosen = good({});
  CAF_CHECK_EQUAL(joined(chosen.endpoints), "[127.0.0.1:4870]");
  CAF_CHECK(chosen.format == output_format::console);
  CAF_CHECK_EQUAL(chosen.timeout.count(), 5000);
  CAF_CHECK(chosen.commands.empty());
  CAF_CHECK(!chosen.one_shot);
}

CAF_TEST(general options in every spelling) {
  CAF_CHECK_EQUAL(joined(good({"-c", "a:1,b:2"}).endpoints), "[a:1][b:2]");
  CAF_CHECK_EQUAL(joined(good({"-ca:1"}).endpoints), "[a:1]");
  CAF_CHECK_EQUAL(joined(good({"--connect", "a:1"}).endpoints), "[a:1]");
  CAF_CHECK_EQUAL(joined(good({"--connect=a:1"}).endpoints), "[a:1]");
  CAF_CHECK(good({"--format", "json"}).format == output_format::json);
  CAF_CHECK(good({"--format=console"}).format == output_format::console);
  CAF_CHECK_EQUAL(good({"--timeout", "1ms"}).timeout.count(), 1);
  CAF_CHECK_EQUAL(good({"--timeout", "60000"}).timeout.count(), 60'000);
  CAF_CHECK_EQUAL(joined(good({"-e", "get a", "--timeout", "9ms", "-e", "# b"}).commands), "[get a][# b]");
  CAF_CHECK(std::holds_alternative<help_request>(parse_options({"--get", "a", "--help"})));
  CAF_CHECK(std::holds_alternative<version_request>(parse_options({"--version"})));
}

CAF_TEST(who logs in by password needs to know the cluster) {
  const auto chosen = good({"--certs", "certs", "--user", "ann"});
  CAF_CHECK_EQUAL(chosen.user, "ann");
  CAF_CHECK_EQUAL(good({"--certs", "certs", "get", "k", "--user", "ann"}).user, "ann");
  CAF_CHECK(std::holds_alternative<usage_error>(parse_options({"--user", "ann"})));
  CAF_CHECK(std::holds_alternative<usage_error>(parse_options({"--certs", "certs", "--user", ""})));
  CAF_CHECK(std::holds_alternative<usage_error>(parse_options({}, {.user = "ann"})));
  const auto from_environment = parse_options({}, {.certs = "certs", .user = "ann"});
  CAF_REQUIRE(std::holds_alternative<options>(from_environment));
  CAF_CHECK_EQUAL(std::get<options>(from_environment).user, "ann");
  // A command of several words is one.
  const auto granted = good({"grant", "read,", "write", "on", "prefix", "a b/", "to", "web"});
  CAF_REQUIRE(granted.one_shot.has_value());
  CAF_CHECK(std::holds_alternative<access_order>(*granted.one_shot));
}

CAF_TEST(the console takes a port or nothing) {
  const auto port_of = [](const arguments& given) {
    const auto chosen = good(given);
    return chosen.console ? int{chosen.console->port} : -1;
  };
  CAF_CHECK_EQUAL(port_of({"console"}), 0);
  CAF_CHECK_EQUAL(port_of({"console", "8080", "--connect", "a:1"}), 8080);
  CAF_CHECK(!good({}).console);
  for (const arguments& wrong : {arguments{"console", "0"}, arguments{"console", "65536"}, arguments{"console", "http"},
                                 arguments{"console", "1", "2"}, arguments{"-e", "get a", "console"}})
    CAF_CHECK(std::holds_alternative<usage_error>(parse_options(wrong)));
}

CAF_TEST(one shot operations) {
  const auto ephemeral = kv::durability::ephemeral;
  check_one_shot({"--set", "k", "--value", "v"}, {"set", "k", kv::set_request{.key = "k", .value = "v"}});
  check_one_shot({"--value", "v", "--ephemeral", "--set", "k"},
                 {"eset", "k", kv::set_request{.key = "k", .value = "v", .space = ephemeral}});
  check_one_shot({"--set", "k", "--value", "v", "--expires", "10000", "--nx", "--xx", "--cmp", "", "--cmprev", "-1"},
                 {"set", "k",
                  kv::set_request{.key = "k",
                                  .value = "v",
                                  .if_absent = true,
                                  .if_present = true,
                                  .if_value = shared_bytes(),
                                  .if_revision = -1,
                                  .expires = std::chrono::milliseconds(10'000)}});
  check_one_shot({"--get", "k"}, {"get", "k", kv::get_request{.key = "k"}});
  check_one_shot({"--get", "k", "--at", "-5"}, {"get", "k", kv::get_request{.key = "k", .at_revision = -5}});
  check_one_shot({"--exists", "k", "--ephemeral"}, {"eexists", "k", kv::exists_request{.key = "k", .space = ephemeral}});
  check_one_shot({"--delete", "k"}, {"delete", "k", kv::delete_request{.key = "k"}});
  check_one_shot({"--extend", "k", "--expires", "0"}, {"extend", "k", kv::extend_request{.key = "k"}});
  check_one_shot({"--delete", "k", "--cmp", "v", "--cmprev", "3"},
                 {"delete", "k", kv::delete_request{.key = "k", .if_value = shared_bytes("v"), .if_revision = 3}});
  check_one_shot({"--extend", "k", "--expires", "5s", "--cmp", "v", "--cmprev", "3"},
                 {"extend", "k", kv::extend_request{.key = "k", .if_value = shared_bytes("v"), .if_revision = 3, .expires = std::chrono::milliseconds(5000)}});
  check_one_shot({"--get-by-bucket", "b"}, {"get by bucket", {}, kv::list_command{.prefix_or_bucket = "b"}});
  check_one_shot({"--get-by-prefix", "b"}, {"get by prefix", {}, kv::list_command{.prefix_or_bucket = "b"}});
  check_one_shot({"--scan-by-prefix", "p", "--ephemeral"},
                 {"escan by prefix", {}, kv::list_command{.is_scan = true, .prefix_or_bucket = "p", .space = ephemeral}});
}

CAF_TEST(operators options) {
  const auto asked = [](const arguments& given) { return std::get<operator_command>(good(given).one_shot.value()); };
  CAF_CHECK(asked({"--cluster"}).what == inspection::cluster);
  CAF_CHECK(asked({"--status", "--format", "json"}).what == inspection::status);
  const auto described = asked({"--describe-partition", "7"});
  CAF_CHECK(described.what == inspection::partition);
  CAF_CHECK_EQUAL(described.partition, 7u);
  const std::vector<std::pair<arguments, std::string>> wrong{
      {{"--describe-partition", "x"}, "--describe-partition must be a whole number of 64 bits, not x"},
      {{"--describe-partition", "-1"}, "--describe-partition must be the number of a partition"},
      {{"--describe-partition", "4294967296"}, "--describe-partition must be the number of a partition"},
      {{"--describe-partition"}, "--describe-partition needs a value"},
      {{"cluster", "set", "history", "", "7d", "revisions", "100"},
       "the argument after 'cluster set history' is empty; if it comes from a variable, set that variable"},
      {{"cluster", "set", "history", "a/", "", "revisions", "100"},
       "the argument after 'cluster set history a/' is empty; if it comes from a variable, set that variable"},
      {{"--cluster", "--status"}, "--cluster and --status exclude each other; give one of them"},
      {{"--cluster", "--ephemeral"}, "--ephemeral does not go with --cluster"},
      {{"--status=1"}, "--status takes no value"},
  };
  for (const auto& [given, message] : wrong) {
    const auto parsed = parse_options(given);
    CAF_REQUIRE(std::holds_alternative<usage_error>(parsed));
    CAF_CHECK_EQUAL(std::get<usage_error>(parsed).message, message);
  }
}

CAF_TEST(the prefix of a rule is one argument) {
  const auto line_with = [](const std::string& prefix) { return good({"cluster", "set", "history", prefix, "1h"}).commands.at(0); };
  CAF_CHECK_EQUAL(line_with("a/"), "cluster set history a/ 1h");
  CAF_CHECK_EQUAL(line_with("redis#cursor:"), "cluster set history \"redis#cursor:\" 1h");
  CAF_CHECK_EQUAL(line_with("a b"), "cluster set history \"a b\" 1h");
  CAF_CHECK_EQUAL(line_with("'a b'"), "cluster set history 'a b' 1h");
}

CAF_TEST(an operators command may stand behind the options) {
  const auto given = good({"-c", "h:1", "--format", "json", "cluster", "add", "n4=h:4"});
  CAF_CHECK(given.commands == std::vector<std::string>{"cluster add n4=h:4"});
  CAF_CHECK(good({"status"}).commands == std::vector<std::string>{"status"});
  CAF_CHECK(good({"-e", "set a 1", "describe", "partition", "3"}).commands == (std::vector<std::string>{"set a 1", "describe partition 3"}));
}

CAF_TEST(every command may stand there as plain words) {
  check_one_shot({"get", "foo"}, {"get", "foo", kv::get_request{.key = "foo"}});
  check_one_shot({"set", "greeting", "hello \"world\"\n", "ex", "60s"},
                 {"set", "greeting", kv::set_request{.key = "greeting", .value = "hello \"world\"\n", .expires = std::chrono::milliseconds(60'000)}});
  check_one_shot({"set", "cert", "-----BEGIN"}, {"set", "cert", kv::set_request{.key = "cert", .value = "-----BEGIN"}});
  check_one_shot({"delete", "user#42"}, {"delete", "user#42", kv::delete_request{.key = "user#42"}});
  check_one_shot({"get foo at 3"}, {"get", "foo", kv::get_request{.key = "foo", .at_revision = 3}});
  check_one_shot({"set", "k", "--", "--raw"}, {"set", "k", kv::set_request{.key = "k", .value = "--raw"}});
  const auto raw = good({"get", "cert", "--raw", "-c", "h:1", "--timeout=2s"});
  CAF_CHECK(raw.is_raw);
  for (const arguments& one : {arguments{"add", "n", "1"}, {"count", "a/"}, {"ttl", "a"}, {"lock", "a", "ex", "1m"}, {"-e", "get a"}}) {
    auto given = one;
    given.push_back("--raw");
    CAF_CHECK(good(given).is_raw);
    CAF_CHECK(good(given).one_shot.has_value());
  }
  CAF_CHECK_EQUAL(joined(raw.endpoints), "[h:1]");
  CAF_CHECK_EQUAL(raw.timeout.count(), 2000);
  CAF_CHECK(good({"set", "cert", "-"}).is_value_from_input);
  CAF_CHECK(!good({"set", "cert", "--", "--"}).is_value_from_input);
  CAF_CHECK(good({"etcd", "set", "cert", "-"}).is_value_from_input);
  CAF_CHECK(!good({"etcd", "set", "-", "v"}).is_value_from_input);
  CAF_CHECK(good({"-e", "set a 1", "get", "a b"}).commands == (std::vector<std::string>{"set a 1", "get \"a b\""}));
  const auto help = parse_options({"set", "--help"});
  CAF_REQUIRE(std::holds_alternative<help_request>(help));
  CAF_CHECK_EQUAL(std::get<help_request>(help).topic, "set");
  CAF_CHECK(std::get<help_request>(parse_options({"help", "get", "by"})).topic == "get by");
  CAF_CHECK(std::get<help_request>(parse_options({"help", "replace", "a", "node"})).topic == "replace");
  CAF_CHECK(std::get<usage_error>(parse_options({"help", "nonsense"})).message == "there is no command or topic nonsense");
}

// Where the system's shell has taken the quotes away.
CAF_TEST(a key named by needs no quotes among plain words) {
  check_one_shot({"get", "by"}, {"get", "by", kv::get_request{.key = "by"}});
  check_one_shot({"eget", "BY", "at", "0"}, {"eget", "BY", kv::get_request{.key = "BY", .space = kv::durability::ephemeral, .at_revision = 0}});
  check_one_shot({"delete", "by", "cmprev", "3"}, {"delete", "by", kv::delete_request{.key = "by", .if_revision = 3}});
  check_one_shot({"watch", "by", "state"}, {"watch", std::nullopt, kv::watch_command{.name = "by", .with_state = true}});
  // Where both could be meant, the keyword is.
  check_one_shot({"keys", "limit", "5"}, {"keys", std::nullopt, kv::list_command{.is_scan = true, .limit = 5, .content = kv::list_content::keys}});
  check_one_shot({"get", "by", "bucket", "b"}, {"get by bucket", std::nullopt, kv::list_command{.prefix_or_bucket = "b"}});
  CAF_CHECK(good({"-e", "set a 1", "get", "by"}).commands == (std::vector<std::string>{"set a 1", "get \"by\""}));
  // What should follow these may have been an empty variable of a script: an export of nothing is not to pass for a whole one.
  for (const arguments& cut_off : {arguments{"export", "after"}, arguments{"export", "as"}, arguments{"keys", "limit"}, arguments{"count", "after"}})
    CAF_CHECK(std::holds_alternative<usage_error>(parse_options(cut_off)));
  // One word with blanks is a line, in which quotes count.
  CAF_CHECK(std::holds_alternative<usage_error>(parse_options({"get by"})));
}

CAF_TEST(the environment names nodes where no option does) {
  const auto endpoints = [](const arguments& given, const char* connect) { return joined(std::get<options>(parse_options(given, {.connect = connect})).endpoints); };
  CAF_CHECK_EQUAL(endpoints({}, "a:1,b:2"), "[a:1][b:2]");
  CAF_CHECK_EQUAL(endpoints({"-c", "c:3"}, "a:1"), "[c:3]");
  CAF_CHECK_EQUAL(endpoints({}, ""), "[127.0.0.1:4870]");
  const auto wrong = parse_options({}, {.connect = "a:1,"});
  CAF_REQUIRE(std::holds_alternative<usage_error>(wrong));
  CAF_CHECK_EQUAL(std::get<usage_error>(wrong).message, "KAHUNA_CONNECT needs HOST:PORT, or several with commas between them");
}

CAF_TEST(a variable that is nearly a setting is refused) {
  const auto doubts = [](std::vector<const char*> environment, const arguments& given = {"get", "a"}) {
    environment.push_back(nullptr);
    const auto parsed = parse_options(given, {.all = environment.data()});
    return std::holds_alternative<options>(parsed) ? "" : std::get<usage_error>(parsed).message;
  };
  CAF_CHECK_EQUAL(doubts({"KAHUNA_CONECT=h:1"}), "KAHUNA_CONECT is not a setting; rename it to KAHUNA_CONNECT, or unset it");
  CAF_CHECK_EQUAL(doubts({"KAHUNA_CONECT=h:1"}, {"-c", "h:1", "get", "a"}), "");
  CAF_CHECK_EQUAL(doubts({"KAHUNA_CONECT=h:1", "KAHUNA_CONNECT=h:1"}), "");
  CAF_CHECK_EQUAL(doubts({"KAHUNA_PASSWORDFILE=/p"}), "KAHUNA_PASSWORDFILE is not a setting; rename it to KAHUNA_PASSWORD_FILE, or unset it");
  CAF_CHECK_EQUAL(doubts({"KAHUNA_TIMEOUT=2s"}), "KAHUNA_TIMEOUT is not a setting; give --timeout, or unset it");
  CAF_CHECK_EQUAL(doubts({"KAHUNA_TIMEOUT=2s"}, {"--timeout", "2s", "get", "a"}), "");
  const std::vector<const char*> misspelt{"KAHUNA_CERT=certs", nullptr};
  const auto refused = parse_options({"get", "a"}, {.user = "ann", .all = misspelt.data()});
  CAF_REQUIRE(std::holds_alternative<usage_error>(refused));
  CAF_CHECK(std::get<usage_error>(refused).message == "KAHUNA_CERT is not a setting; rename it to KAHUNA_CERTS, or unset it");
  // In the container of a node, and in another one.
  CAF_CHECK_EQUAL(doubts({"KAHUNA_NODE_ID=n1", "KAHUNA_LISTEN=h:1", "KAHUNA_HTTP=h:2", "KAHUNA_INITIAL_CLUSTER=n1=h:1", "KAHUNA_DATA_DIR=/d",
                          "KAHUNA_JOIN=h:1", "KAHUNA_CONFIG=/c", "KAHUNA_LOGS=own", "KAHUNA_PORT=tcp://10.0.0.1:4870",
                          "KAHUNA_SERVICE_HOST=10.0.0.1", "KAHUNA_PORT_4870_TCP=tcp://10.0.0.1:4870", "KAHUNA_TOKEN=1", "KAHUNA_LOCK=a",
                          "KAHUNA_CHANGE=set", "KAHUNA_KEY=a", "KAHUNA_VALUE=1", "KAHUNA_REVISION=1", "KAHUNA_SEED=1", "KAHUNA_FULL=1"}),
                  "");
}

CAF_TEST(a word that may be an option or a value is refused) {
  const auto doubt = [](const arguments& given) {
    const auto parsed = parse_options(given);
    const auto* wrong = std::get_if<usage_error>(&parsed);
    return wrong != nullptr ? wrong->message : "";
  };
  CAF_CHECK(doubt({"set", "leader", "nx", "ex", "30s"}).contains("nx may be the option or the VALUE; for the option, give the VALUE before it, and for the text, write 'nx'"));
  CAF_CHECK(doubt({"--set", "leader", "--value", "--nx"}).ends_with("for the text, write --value=--nx"));
  CAF_CHECK(doubt({"lock", "shared", "ex", "30s"}).contains("shared may be the option or the NAME"));
  for (const arguments& clear : {arguments{"set", "leader", "", "nx"}, {"set", "leader", "n1", "nx"}, {"set", "k", "session"},
                                 {"set", "k", "nx", "nx"}, {"--set", "k", "--value", "nx", "--nx"}, {"get", "nx"}})
    CAF_CHECK_EQUAL(doubt(clear), "");
}

CAF_TEST(values are taken as they are) {
  for (const std::string value : {"", "-5", "--get", "-e", "--", "a=b", "two words", "\xff"}) {
    check_one_shot({"--set", "k", "--value", value}, {"set", "k", kv::set_request{.key = "k", .value = value}});
    check_one_shot({"--set", "k", "--value=" + value}, {"set", "k", kv::set_request{.key = "k", .value = value}});
  }
  CAF_CHECK(good({"--set", "k", "--value", "-"}).is_value_from_input);
  CAF_CHECK(!good({"--set", "k", "--value", "--"}).is_value_from_input);
}

CAF_TEST(a no has an exit status of its own where that is wanted) {
  const auto is_checked = [](const arguments& given, const char* check) {
    return std::get<options>(parse_options(given, {.check = check})).is_checked;
  };
  CAF_CHECK(is_checked({"--check", "get", "a"}, nullptr));
  CAF_CHECK(is_checked({"status", "--check"}, nullptr));
  CAF_CHECK(is_checked({"get", "a"}, "1"));
  for (const char* check : {"0", "", static_cast<const char*>(nullptr)}) CAF_CHECK(!is_checked({"get", "a"}, check));
  CAF_CHECK(std::holds_alternative<usage_error>(parse_options({"get", "a"}, {.check = "perhaps"})));
}

CAF_TEST(a program stands after two dashes) {
  const auto lock = good({"-c", "h:1", "lock", "jobs/report", "wait", "5s", "--", "sh", "-c", "exit 3", "--"});
  CAF_REQUIRE(lock.program.has_value());
  CAF_CHECK(lock.program->words == (arguments{"sh", "-c", "exit 3", "--"}));
  CAF_CHECK(lock.program->when == program_command::occasion::lock);
  const auto wanted = std::get<kv::lock_command>(std::get<kv::statement>(lock.program->asked).what);
  CAF_CHECK_EQUAL(wanted.name, "jobs/report");
  CAF_CHECK_EQUAL(wanted.wait_ms, 5000);
  // Of all other commands it says that what follows are no options.
  check_one_shot({"set", "k", "--", "--raw"}, {"set", "k", kv::set_request{.key = "k", .value = "--raw"}});
  check_one_shot({"get", "--", "--prefix"}, {"get", "--prefix", kv::get_request{.key = "--prefix"}});
  // As in every release.
  check_one_shot({"get", "--prefix"}, {"get", "--prefix", kv::get_request{.key = "--prefix"}});
  check_one_shot({"get", "--k", "at", "0"}, {"get", "--k", kv::get_request{.key = "--k", .at_revision = 0}});
  CAF_CHECK(std::holds_alternative<usage_error>(parse_options({"-e", "get a", "lock", "x", "--", "true"})));
}

CAF_TEST(the word etcd names the keys of its clients) {
  constexpr auto etcd = kv::durability::etcd;
  check_one_shot({"etcd", "set", "k", "1"}, {"etcd set", "k", kv::set_request{.key = "k", .value = "1", .space = etcd}});
  check_one_shot({"etcd", "history", "k"}, {"etcd history", "k", kv::history_command{.key = "k", .space = etcd}});
  const auto watch = good({"etcd", "watch", "k", "--", "true"});
  CAF_REQUIRE(watch.program.has_value());
  CAF_CHECK(std::get<kv::watch_command>(std::get<kv::statement>(watch.program->asked).what).space == etcd);
  const auto out = good({"-c", "h:1", "etcd", "export", "a/"}).transfer;
  CAF_REQUIRE(out.has_value() && std::holds_alternative<export_command>(*out));
  CAF_CHECK(std::get<export_command>(*out).what.space == etcd);
  CAF_CHECK_EQUAL(std::get<export_command>(*out).program, "kahuna-cli --connect h:1 etcd");
  const auto in = good({"etcd", "import", "-", "without", "expires"}).transfer;
  CAF_REQUIRE(in.has_value() && std::holds_alternative<import_command>(*in));
  CAF_CHECK(std::get<import_command>(*in).space == etcd);
}

CAF_TEST(wrong usage is told in one line) {
  const std::vector<std::pair<arguments, std::string>> table{
      {{"--frobnicate"}, "unknown option --frobnicate"},
      {{"--time", "5"}, "unknown option --time"},
      {{"--verison"}, "unknown option --verison; did you mean --version?"},
      {{"begin"},
       "begin alone does nothing; give each command of the transaction with -e, or put them in a file: kahuna-cli < FILE"},
      {{"delete", "a", "--yes"},
       "expected cmp, cmprev, a key or end of line, found --yes; to use it as a key, put it first, or in quotes; a command's own options have no dashes"},
      {{"get", "--prefix", "x"},
       "unknown option --prefix; a command's own options have no dashes. For all keys with that prefix: scan by prefix PREFIX. To use it as a key, "
       "put it after --: get -- --prefix"},
      {{"etcd", "delete", "--all", "x"}, "unknown option --all; a command's own options have no dashes. To use it as a key, put it after --: delete -- --all"},
      {{"keys", "--limit", "5"}, "expected limit, after, before, reverse, as of or end of line, found 5; a command's own options have no dashes"},
      {{"exists", "a", "b c"}, "expected as of or end of line, found b c"},
      {{"exists a 'b c'"}, "expected as of or end of line, found quoted text"},
      {{"delete", "by", "prefix", "", "yes"}, "an empty prefix means every key; if you want to delete all keys, write: delete all keys"},
      {{"lock", "a b"},
       "the lock would be released as soon as this command ends; give ex TIME, or a command after --: kahuna-cli lock 'a b' -- COMMAND"},
      {{"set", "a", "1", "session"},
       "the key would be deleted as soon as this command ends; give ex TIME instead of session, or set it in an interactive shell"},
      {{"elect", "a"},
       "unknown command elect; to stand for election: lock NAME wait 1h note VALUE; for a program: kahuna-cli elect NAME -- COMMAND"},
      {{"begin", "timeout=5s"},
       "begin alone does nothing; give each command of the transaction with -e, or put them in a file: kahuna-cli < FILE"},
      {{"get", "by", "bukket", "b"}, "expected bucket or prefix after by"},
      {{"delete", "by", "bucket"}, "expected a bucket, found end of line"},
      {{"subscribe", "a"}, "unknown command subscribe; to see changes: watch KEY, or watch by prefix PREFIX"},
      {{"-x"}, "unknown option -x"},
      {{"--"}, "unknown option --"},
      {{"---c", "a:1"}, "unknown option ---c"},
      {{"--=1"}, "unknown option --=1"},
      {{"get"}, "expected a key, found end of line"},
      {{"a\nb"}, "unknown command a\\nb"},
      {{""}, "unknown command "},
      {{"-"}, "unknown command -; help lists all"},
      {{"put", "a", "1"}, "unknown command put; to set a key: set KEY VALUE"},
      {{"--get", "a", "get", "a"}, "unexpected argument get; give one command, by options or as plain words"},
      {{"exit"}, "exit works only in the interactive shell; to open it, run kahuna-cli without a command"},
      {{"--raw", "--exists", "a"}, "--raw works only with a single get, add, count, ttl, lock, eval or run, whose answer is one value"},
      {{"--raw", "-e", "get a", "-e", "get b"}, "--raw works only with a single get, add, count, ttl, lock, eval or run, whose answer is one value"},
      {{"get", "a", "--raw", "--format", "json"}, "--raw cannot be combined with --format json; leave one of them out"},
      {{"--on-error", "pray"}, "--on-error must be continue, rollback or stop, not pray"},
      {{"--at-once", "0"}, "--at-once must be 1 to 10000"},
      {{"--get"}, "--get needs a value"},
      {{"-e"}, "--execute needs a value"},
      {{"--set", "k", "--value", "v", "--nx=1"}, "--nx takes no value"},
      {{"--get", "a", "--get", "b"}, "--get is given twice"},
      {{"--set", "k", "--value", "v", "--nx", "--nx"}, "--nx is given twice"},
      {{"--get", "a", "--exists", "a"}, "--get and --exists exclude each other; give one of them"},
      {{"--get", "a", "-e", "get a"}, "--get and -e exclude each other; give one of them"},
      {{"--set", "k"}, "--set needs --value"},
      {{"--extend", "k"}, "--extend needs --expires"},
      {{"--value", "v"}, "--value needs an operation, such as --set"},
      {{"--ephemeral", "-e", "get a"}, "--ephemeral needs an operation, such as --set"},
      {{"--get", "k", "--nx"}, "--nx does not go with --get"},
      {{"--set", "k", "--value", "v", "--at", "1"}, "--at does not go with --set"},
      {{"--get", "k", "--at", "x"}, "--at must be a whole number of 64 bits, not x"},
      {{"--get", "k", "--at", " 1"}, "--at must be a whole number of 64 bits, not  1"},
      {{"--get", "k", "--at", "+1"}, "--at must be a whole number of 64 bits, not +1"},
      {{"--get", "k", "--at", "1 "}, "--at must be a whole number of 64 bits, not 1 "},
      {{"--get", "k", "--at", ""}, "--at must be a whole number of 64 bits, not nothing"},
      {{"--extend", "k", "--expires", "9223372036854775808"},
       "--expires must be a whole number of 64 bits, not 9223372036854775808"},
      {{"--timeout", "0"}, "--timeout must be 1 to 60000 ms"},
      {{"--timeout", "60001"}, "--timeout must be 1 to 60000 ms"},
      {{"--timeout", "5 potatoes"}, "--timeout must be a whole number of 64 bits, not 5 potatoes"},
      {{"--format", "xml"}, "--format must be console or json, not xml"},
      {{"--connect", ""}, "--connect needs HOST:PORT, or several with commas between them"},
      {{"--connect", "a:1,"}, "--connect needs HOST:PORT, or several with commas between them"},
      {{"--connect", "a:1,,b:2"}, "--connect needs HOST:PORT, or several with commas between them"},
  };
  for (const auto& [given, message] : table) {
    const auto parsed = parse_options(given);
    const auto* e = std::get_if<usage_error>(&parsed);
    CAF_CHECK_EQUAL(joined(given) + ": " + (e ? e->message : "no error"), joined(given) + ": " + message);
  }
}

CAF_TEST(the help names every option) {
  const auto text = help_text();
  for (const auto* name : {"--connect", "--format", "--timeout", "-e", "--set", "--value", "--expires", "--nx", "--xx", "--cmp", "--cmprev",
                           "--get", "--at", "--exists", "--delete", "--extend", "--get-by-prefix", "--get-by-bucket", "--scan-by-prefix",
                           "--ephemeral", "--version"})
    CAF_CHECK(text.find(name) != std::string::npos);
}
