// Users load, save and inspect their data with kahuna-cli.
#define CAF_SUITE system_shell_data
#include <sys/stat.h>

#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>
#include <regex>
#include <sstream>

#include "caf/test/unit_test.hpp"
#include "client/client.hpp"
#include "client/shell/single_command.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/terminal.hpp"

using namespace kahuna::testing;
using nlohmann::json;
using namespace std::string_literals;

namespace {

struct fixture {
  fixture() { nodes.start_all_and_wait(); }

  run_result cli(std::vector<std::string> arguments, const std::string& input = "") {
    return nodes.run_cli(1, std::move(arguments), input);
  }

  // Returns the output without times.
  std::string said(std::vector<std::string> arguments, const std::string& input = "") {
    const auto ran = cli(std::move(arguments), input);
    return std::regex_replace(ran.output + ran.error, std::regex(" [0-9.]+ms"), "");
  }

  std::string exported(std::vector<std::string> more = {}) {
    more.insert(more.begin(), "export");
    const auto ran = cli(std::move(more));
    CAF_CHECK_EQUAL(ran.status, 0);
    return ran.output;
  }

  cluster nodes{{.nodes = 1, .node_arguments = {"--partitions", "4"}}};
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(system_shell_data_tests, fixture)

CAF_TEST(keys and buckets are listed and counted) {
  CAF_CHECK_EQUAL(said({}, "set a/1 x\nset a/2 y\nset a/b/3 z\nset top t ex 1h\nset gone g\ndelete gone\n"),
                  "r0 set\nr0 set\nr0 set\nr0 set\nr0 set\nr0 deleted\n");
  CAF_CHECK_EQUAL(said({}, "keys\ncount\nbuckets\n"),
                  "a/1\na/2\na/b/3\ntop\n4 keys\n4 keys\na 2\na/b 1\n2 buckets, 1 key in none\n");
  CAF_CHECK_EQUAL(said({}, "keys a/ limit 2\nkeys a/ after a/2\nscan by prefix \"\" limit 1\n"),
                  "a/1\na/2\n2 keys more\na/b/3\n1 key\nr0 a/1 x\n1 key more\n");
  CAF_CHECK_EQUAL(said({"keys", "a/b"}), "a/b/3\n");
  CAF_CHECK_EQUAL(said({"ttl", "a/1"}), "r0 never expires\n");
  CAF_CHECK(std::regex_match(said({"ttl", "top"}), std::regex("r0 expires in (1h|59m [0-9]+s)\n")));
  CAF_CHECK_EQUAL(said({"ttl", "gone"}), "r-1 not found\n");
  CAF_CHECK_EQUAL(said({}, "ekeys\neset e 1\nekeys\nebuckets\n"), "0 keys\nr0 set\ne\n1 key\n0 buckets, 1 key in none\n");
  const auto list = json::parse(cli({"--format", "json", "-e", "buckets a"}).output);
  CAF_CHECK_EQUAL(list["items"].dump(), R"([{"bucket":"a","bytes":8,"keys":2},{"bucket":"a/b","bytes":6,"keys":1}])");
}

CAF_TEST(a scan as of a moment is one consistent read) {
  const auto stamp = [&](const std::string& command) {
    return json::parse(cli({"--format", "json", "-e", command}).output)["modified"].get<std::string>();
  };
  stamp("set m/1 old");
  const auto moment = stamp("set n/1 old");
  stamp("set m/1 new");
  stamp("set o/1 new");
  stamp("delete n/1");
  CAF_CHECK_EQUAL(said({}, "scan by prefix \"\" as of " + moment + "\n"), "r0 m/1 old\nr0 n/1 old\n2 keys\n");
  CAF_CHECK_EQUAL(said({}, "scan by prefix \"\" as of now\n"), "r1 m/1 new\nr0 o/1 new\n2 keys\n");
  CAF_CHECK_EQUAL(said({}, "begin as of " + moment + "\nkeys\ncount m\nrollback\n"),
                  "begun\nm/1\nn/1\n2 keys\n1 key\nrolled back\n");
}

CAF_TEST(many keys are deleted after a question) {
  CAF_CHECK_EQUAL(cli({}, "set d/1 x\nset d/2 x\nset d/e/3 x\nset k x\n").status, 0);
  const auto refused = cli({"delete", "by", "prefix", "d/"});
  CAF_CHECK_EQUAL(refused.status, 1);
  CAF_CHECK(refused.error.contains("write yes at the end"));
  CAF_CHECK_EQUAL(said({}, "delete by bucket d yes\nkeys\n"), "2 deleted\nd/e/3\nk\n2 keys\n");

  const temporary_directory home;
  terminal shell({cli_program(), "--connect", nodes.endpoint(1)},
                 {{"TERM", "dumb"}, {"INPUTRC", "/dev/null"}, {"HOME", home.path().string()}, {"LANG", "C.UTF-8"}});
  CAF_CHECK(shell.shows("kahuna> "));
  for (const auto& [said, outcome] : {std::pair("n\r"s, "\n0 deleted"s), {"\x03", "\n0 deleted"}, {"y\r", "\n1 deleted"}}) {
    shell.type("delete by prefix d\r");
    CAF_CHECK(shell.shows("delete 1 key that starts with d? [y/N] "));
    shell.type(said);
    CAF_CHECK(shell.shows(outcome));
    CAF_CHECK(shell.shows("kahuna> "));
  }
  CAF_CHECK_EQUAL(said({"count"}), "1 key\n");
}

CAF_TEST(several keys in one command and the history of a key) {
  CAF_CHECK_EQUAL(said({}, "set h/1 a\nset h/2 b\n"), "r0 set\nr0 set\n");
  pause_briefly(milliseconds(2));  // a date names a whole millisecond, which must not include the deletion
  CAF_CHECK_EQUAL(said({}, "get h/1 h/2 h/3\ndelete h/1 h/3\n"), "r0 h/1 a\nr0 h/2 b\nr-1 h/3 not found\n2 keys\n1 deleted\n");
  CAF_CHECK_EQUAL(cli({"--check", "get", "h/1", "h/2"}).status, 4);
  CAF_CHECK_EQUAL(cli({"--check", "get", "h/2", "h/2"}).status, 0);
  const auto items = json::parse(cli({"--format", "json", "-e", "get h/2 h/1"}).output)["items"];
  CAF_CHECK_EQUAL(items[0]["value"].get<std::string>() + " " + items[1]["status"].get<std::string>(), "b not found");

  for (int i = 0; i < 30; ++i) CAF_CHECK_EQUAL(cli({"set", "turns", std::to_string(i)}).status, 0);
  CAF_CHECK_EQUAL(said({}, "delete turns\nset turns last ex 1h\n"), "r29 deleted\nr30 set\n");
  const auto undated = [&](const std::string& command) {
    return std::regex_replace(said({}, command), std::regex("[0-9]{4}-[0-9-]+T[0-9:]+\\.[0-9]{3}Z "), "");
  };
  CAF_CHECK_EQUAL(undated("history turns limit 3\n"), "r30 set last\nr29 deleted\nr29 set 29\n3 changes more\n");
  CAF_CHECK_EQUAL(undated("history h/1\n"), "r0 deleted\nr0 set a\n2 changes\n");
  CAF_CHECK_EQUAL(undated("delete turns\nhistory turns limit 2\n"), "r30 deleted\nr30 deleted\nr30 set last\n2 changes more\n");
  CAF_CHECK_EQUAL(undated("history nothing\n"), "0 changes\n");
  // Requests accept the shown date as a moment.
  const auto listed = cli({"history", "h/1"}).output;
  std::smatch set_at;
  CAF_REQUIRE(std::regex_search(listed, set_at, std::regex("r0 (\\S+) set a")));
  CAF_CHECK_EQUAL(said({}, "get h/1 as of " + set_at[1].str() + "\n"), "r0 a\n");
  CAF_CHECK_EQUAL(said({}, "get h/1 as of 1h\n"), "r-1 not found\n");
}

CAF_TEST(raw output has exactly the bytes of a value) {
  const auto bytes = "two\nlines\n\0\xff"s;
  CAF_CHECK_EQUAL(cli({"set", "cert", "-"}, bytes).status, 0);
  CAF_CHECK_EQUAL(cli({"get", "cert", "--raw"}).output, bytes);
  CAF_CHECK_EQUAL(cli({"--get", "cert", "--raw"}).output, bytes);
  const auto absent = cli({"get", "nothing", "--raw"});
  CAF_CHECK_EQUAL(absent.status, 1);
  CAF_CHECK_EQUAL(absent.output, "");
  CAF_CHECK_EQUAL(absent.error, "kahuna-cli: nothing is not there\n");
  CAF_CHECK_EQUAL(cli({"--check", "get", "nothing", "--raw"}).status, 4);
  // Likewise numbers and tokens.
  CAF_CHECK_EQUAL(cli({"add", "visits", "3", "--raw"}).output, "3");
  CAF_CHECK_EQUAL(cli({"-e", "eadd visits 4", "--raw"}).output, "4");
  CAF_CHECK_EQUAL(cli({"count", "--raw"}).output, "2");
  CAF_CHECK_EQUAL(cli({"ttl", "cert", "--raw"}).output, "0");
  const auto full = cli({"add", "visits", "1", "max", "3", "--raw"});
  CAF_CHECK_EQUAL(full.output, "");
  CAF_CHECK_EQUAL(full.error, "kahuna-cli: visits stays 3, since the sum would be too high\n");
  CAF_CHECK_EQUAL(full.status, 4);
  const auto token = cli({"lock", "once", "ex", "1m", "--raw"}).output;
  const auto busy = cli({"--check", "lock", "once", "ex", "1m", "--raw"});
  CAF_CHECK_EQUAL(busy.output, "");
  CAF_CHECK_EQUAL(busy.error, "kahuna-cli: once is not free\n");
  CAF_CHECK_EQUAL(busy.status, 4);
  CAF_CHECK_EQUAL(said({"unlock", "once", token}), "unlocked\n");
  // If a script takes the whole line for the value.
  const auto whole = cli({"get", "cert"});
  CAF_CHECK(whole.output.starts_with("r0 two\\nlines"));
  CAF_CHECK_EQUAL(whole.error,
                  "-- this output includes the revision and the time; kahuna-cli get KEY --raw prints the value alone\n");
}

CAF_TEST(a hint counts the keys that only start with the given name) {
  CAF_CHECK_EQUAL(cli({}, "set app/web/1 a\nset app/webmail/1 b\nset app/web/eu/1 c\n").status, 0);
  const auto listed = cli({"get", "by", "prefix", "app/web"});
  CAF_CHECK_EQUAL(listed.output, "r0 app/web/1 a\n");
  CAF_CHECK(listed.error.find("3 keys start with app/web, which scan by prefix lists and delete by prefix deletes\n") !=
            std::string::npos);
  CAF_CHECK_EQUAL(cli({"get", "by", "bucket", "app/web"}).error, "");
  CAF_CHECK(cli({"get", "app/"}).error.contains("3 keys start with app/: scan by prefix lists them\n"));
  CAF_CHECK(cli({"watch", "app/web/", "for", "10ms"}).error.contains("for the keys below it, write by prefix app/web/"));
}

// Values may have two lines and any text. Answers name their requests.
CAF_TEST(requests can be sent as json) {
  std::string requests;
  for (int i = 0; i < 500; ++i)
    requests +=
        json{{"id", i}, {"command", {"set", "notes/" + std::to_string(i), "call back\nset notes/0 \"stolen\"\n"}}}.dump() +
        "\n";
  requests += R"({"id":"last","command":["get","notes/0"]})"
              "\n"
              R"({"id":[],"command":["get","notes/0"]})"
              "\nget notes/1\n";
  const auto answered = cli({"--format", "json"}, requests);
  CAF_CHECK_EQUAL(answered.status, 1);
  std::istringstream lines(answered.output);
  std::string line;
  for (int i = 0; i < 500 && std::getline(lines, line); ++i) {
    const auto answer = json::parse(line);
    CAF_CHECK_EQUAL(answer.at("id").get<int>(), i);
    CAF_CHECK_EQUAL(answer["status"].get<std::string>(), "set");
  }
  CAF_REQUIRE(std::getline(lines, line).good());
  CAF_CHECK_EQUAL(json::parse(line)["value"].get<std::string>(), "call back\nset notes/0 \"stolen\"\n");
  CAF_CHECK(line.starts_with("{\"id\":\"last\",\"op\":\"get\""));
  CAF_REQUIRE(std::getline(lines, line).good());
  CAF_CHECK_EQUAL(json::parse(line)["message"].get<std::string>(),
                  "line 502: an id must be a string or a whole number of 64 bits");
  CAF_REQUIRE(std::getline(lines, line).good());
  CAF_CHECK(json::parse(line).contains("value"));
  CAF_CHECK(!std::getline(lines, line));
}

CAF_TEST(what is exported can be imported) {
  std::string commands;
  for (int i = 0; i < 5000; ++i)
    commands += "set big/" + std::to_string(i % 50) + "/" + std::to_string(i) + " " + std::to_string(i) + "\n";
  CAF_CHECK_EQUAL(cli({}, commands + "set 'odd \\xff' '\\x00\\xfe' ex 1h\nset brief 1 ex 1ms\n").status, 0);
  const auto all = exported();
  CAF_CHECK(exported() == all);
  CAF_CHECK_EQUAL(std::count(all.begin(), all.end(), '\n'), 5001);
  CAF_CHECK_EQUAL(exported({"big/7/", "limit", "2", "after", "big/7/1057"}).find("{\"key\":\"big/7/107\""), 0u);
  const auto misnamed = cli({"export", "./all.jsonl"});
  CAF_CHECK_EQUAL(misnamed.status, 1);
  CAF_CHECK(misnamed.error.contains("no key starts with ./all.jsonl; to write a file of that name: "));
  CAF_CHECK(misnamed.error.ends_with(" export > FILE\n"));
  // A truncated file ends with a whole line; the suggested command writes the rest.
  const temporary_directory home;
  const auto file = (home.path() / "all.jsonl").string();
  const std::vector<std::string> shell{
      "/usr/bin/env", "KAHUNA_CONNECT=" + nodes.endpoint(1),
      "PATH=" + std::filesystem::path(cli_program()).parent_path().string() + ":" + std::getenv("PATH"), "bash", "-c"};
  const auto in_shell = [&](const std::string& command) {
    auto all_words = shell;
    all_words.push_back(command);
    return run(all_words);
  };
  const auto full = in_shell("trap '' XFSZ; ulimit -f 100; kahuna-cli export > " + file);
  CAF_CHECK_EQUAL(full.status, 1);
  CAF_CHECK(full.error.starts_with("kahuna-cli: cannot write the output: File too large after 1,"));
  CAF_CHECK(all.starts_with(read_file(file)) && read_file(file).ends_with("}\n"));
  const auto rest = in_shell(full.error.substr(full.error.rfind("kahuna-cli export"))
                                 .substr(0, full.error.size() - full.error.rfind("kahuna-cli export") - 1) +
                             " >> " + file);
  CAF_CHECK_EQUAL(rest.status, 0);
  CAF_CHECK(read_file(file) == all);

  // A script's unset variable deletes nothing.
  CAF_CHECK_EQUAL(cli({"delete", "by", "prefix", "", "yes"}).status, 2);
  CAF_CHECK_EQUAL(exported(), all);
  CAF_CHECK_EQUAL(cli({"delete", "all", "keys"}).status, 1);
  CAF_CHECK_EQUAL(cli({"delete", "all", "keys", "yes"}).status, 0);
  CAF_CHECK_EQUAL(exported(), "");
  const auto in = cli({"import"}, all);
  CAF_CHECK_EQUAL(in.status, 0);
  CAF_CHECK_EQUAL(in.error, "kahuna-cli: 5,001 keys imported\n");
  // Equal but for revisions, stamps and milliseconds of the expiry.
  const auto plain = [](const std::string& text) {
    return std::regex_replace(text, std::regex("\"(revision|expires|modified)\":\"?[0-9]+\"?,?"), "");
  };
  CAF_CHECK(plain(exported()) == plain(all));
  CAF_CHECK_EQUAL(cli({"import", "-", "nx"}, all).error, "kahuna-cli: 0 keys imported, 5,001 were there\n");
}

CAF_TEST(keys of sessions are marked in an export and left out by an import) {
  const temporary_directory home;
  terminal shell({cli_program(), "--connect", nodes.endpoint(1)},
                 {{"TERM", "dumb"}, {"INPUTRC", "/dev/null"}, {"HOME", home.path().string()}, {"LANG", "C.UTF-8"}});
  CAF_CHECK(shell.shows("kahuna> "));
  shell.type("set s/program 10.0.0.7 session\r");
  CAF_CHECK(shell.shows("r0 set"));
  CAF_CHECK_EQUAL(cli({"set", "s/setting", "1"}).status, 0);
  const auto all = exported({"s/"});
  CAF_CHECK(std::regex_search(
      all,
      std::regex(
          "\\{\"key\":\"s/program\",[^\n]*,\"session\":true\\}\n\\{\"key\":\"s/setting\",[^\n]*[0-9]\",\"export\":[^\n]*\n")));
  shell.type("\x04");
  CAF_REQUIRE(shell.wait().has_value());
  CAF_CHECK_EQUAL(said({"keys", "s/"}), "s/setting\n");
  CAF_CHECK_EQUAL(cli({"import"}, all).error,
                  "kahuna-cli: 1 key imported, 1 of a session left out: its program sets it again\n");
  CAF_CHECK_EQUAL(said({"keys", "s/"}), "s/setting\n");
}

CAF_TEST(data of other programs is imported and mistakes are named with their line) {
  CAF_CHECK_EQUAL(cli({"import"},
                      "{\"key\":\"u/ann\",\"value\":{\"age\":7}}\r\n\n{\"key\":\"u/ann\",\"value\":\"last\"}\n{\"key\":\"u/"
                      "ben\",\"value\":12}")
                      .status,
                  0);
  CAF_CHECK_EQUAL(said({"get", "by", "bucket", "u"}), "r1 u/ann last\nr0 u/ben 12\n");
  const auto stopped = cli({"import"}, "{\"key\":\"v/1\",\"value\":\"1\"}\n{\n\"v/2\": 2 }\n");
  CAF_CHECK_EQUAL(stopped.status, 1);
  CAF_CHECK(stopped.error.starts_with("kahuna-cli: line 2: the object continues in the next line; "));
  CAF_CHECK(stopped.error.ends_with("1 key imported; to continue there: kahuna-cli --connect " + nodes.endpoint(1) +
                                    " import - from 2\n"));
  CAF_CHECK_EQUAL(cli({"import", "-", "from", "2"}, "no line\n{\"key\":\"v/2\",\"value\":\"2\"}\n").status, 0);
  CAF_CHECK_EQUAL(said({"count", "v/"}), "2 keys\n");
  CAF_CHECK_EQUAL(cli({"import", "/no/such/file"}).status, 1);
  // The suggested command can be pasted.
  const temporary_directory home;
  const auto path = (home.path() / "ann's keys.jsonl").string();
  std::ofstream(path) << "{\"key\":\"no value\"}\n";
  CAF_CHECK(cli({"import", path}).error.ends_with(" import '" + home.path().string() + "/ann'\\''s keys.jsonl' from 1\n"));
  for (const auto& [line, cause] :
       {std::pair("{\"key\":\"Z\xfcrich\",\"value\":\"1\"}"s, "line 1, column 10: the text is not in UTF-8"s),
        {"// a remark\n{\"key\":\"w\",\"value\":1}\n", "line 1, column 1: the file does not begin with a JSON object"},
        {"{\"key\":\"w\",\"value\":NaN}\n", "line 1, column 20: invalid literal"},
        {"{\"key\":\"w\",\"value\":" + std::string(90'000, '[') + std::string(90'000, ']') + "}",
         "line 1, column 1019: more than 1000 lists"}})
    CAF_CHECK_EQUAL(cli({"import"}, line).error.substr(12, cause.size()), cause);
}

CAF_TEST(a value that a shell would run is exported as a variable only on request) {
  said({"set", "shell/A", "it's `id`"});
  const auto refused = cli({"export", "shell/", "format", "env"});
  CAF_CHECK_EQUAL(refused.status, 1);
  CAF_CHECK_EQUAL(refused.output, "");
  CAF_CHECK(refused.error.contains("would run a part of the value of shell/A"));
  CAF_CHECK_EQUAL(cli({"export", "shell/", "format", "env", "anyway"}).output, "A=\"it's `id`\"\n");
}

CAF_TEST(the files of other programs are checked as a whole and then imported) {
  const std::string env = "export A=1\r\nB=\"x y\"\r\n";
  CAF_CHECK_EQUAL(said({"import", "-", "under", "env/", "preview"}, env),
                  "{\"key\":\"env/A\",\"value\":\"1\"}\n{\"key\":\"env/B\",\"value\":\"x y\"}\n"
                  "kahuna-cli: 2 keys would be imported (format env); nothing was changed\n");
  for (const auto* wrong : {"A=1\nB=$A\n", "key,value\na,1\na,2\n", "{\"a\":1,\"__kahuna:b\":2}", "db:\n  port: 1\n"}) {
    const auto refused = cli({"import"}, wrong);
    CAF_CHECK_EQUAL(refused.status, 1);
    CAF_CHECK(refused.error.ends_with("\nnothing was changed\n"));
  }
  CAF_CHECK_EQUAL(said({"count"}), "0 keys\n");

  CAF_CHECK_EQUAL(said({"import", "-", "under", "env/", "prefix", "B"}, env),
                  "kahuna-cli: 1 key imported, 1 does not start with B\n");
  for (const auto* text : {"Title\n\nkey;value\ncsv;1,5\n", R"({"json":{"id":76561198000000000123}})",
                           R"([{"key":"consul","flags":0,"value":"NTQzMg=="}])",
                           R"({"header":{"revision":2},"kvs":[{"key":"ZXRjZA==","value":"MQ=="}],"count":1})"})
    CAF_CHECK_EQUAL(cli({"import"}, text).status, 0);
  CAF_CHECK_EQUAL(said({"scan", "by", "prefix", ""}),
                  "r0 consul 5432\nr0 csv 1,5\nr0 env/B x y\nr0 etcd 1\nr0 json/id 76561198000000000123\n");

  // Only the cluster knows its limit for values. The command that continues repeats the options.
  const auto large = "a=1\nb=" + std::string(1'200'000, 'x') + "\nc=3\n";
  const auto stopped = cli({"import", "-", "under", "large/"}, large);
  CAF_CHECK_EQUAL(stopped.status, 1);
  CAF_CHECK(stopped.error.starts_with("kahuna-cli: key 2 (\"b\"): invalid_argument: "));
  CAF_CHECK(stopped.error.ends_with(" import - from 2 under large/ format env\n"));
  CAF_CHECK_EQUAL(said({"import", "-", "from", "3", "under", "large/", "format", "env"}, large),
                  "kahuna-cli: 1 key imported\n");
  CAF_CHECK_EQUAL(said({"keys", "large/"}), "large/a\nlarge/c\n");
}

CAF_TEST(an import keeps numbers and expiries and says what it leaves out) {
  const auto numbers =
      cli({"import"},
          "\xef\xbb\xbf{\"key\":\"wei\",\"value\":123456789012345678901}\r\n{\"key\":\"price\",\"value\":1.10}\r\n"
          "{\"key\":\"order\",\"value\":{\"id\": 76561198000000000123,\"amount\":2.50}}\r\n");
  CAF_CHECK_EQUAL(numbers.error, "kahuna-cli: 3 keys imported\n");
  CAF_CHECK_EQUAL(cli({"get", "wei", "--raw"}).output, "123456789012345678901");
  CAF_CHECK_EQUAL(cli({"get", "price", "--raw"}).output, "1.10");
  CAF_CHECK_EQUAL(cli({"get", "order", "--raw"}).output, "{\"id\": 76561198000000000123,\"amount\":2.50}");

  const auto seconds = cli({"import"}, "{\"key\":\"offer\",\"value\":\"summer\",\"expires\":4102444800}\n");
  CAF_CHECK_EQUAL(seconds.status, 1);
  CAF_CHECK(seconds.error.starts_with(
      "kahuna-cli: line 1: \"expires\" is Unix time in milliseconds, and 4102444800 would be long ago"));
  const auto later = cli({"import"}, "{\"key\":\"offer\",\"value\":\"summer\",\"expires\":4102444800000000}\n");
  CAF_CHECK_EQUAL(later.status, 1);
  CAF_CHECK(later.error.starts_with("kahuna-cli: line 1: \"expires\" is more than 100 years ahead"));
  CAF_CHECK_EQUAL(cli({"import"}, "{\"key\":\"offer\",\"value\":\"summer\",\"expires\":4102444800000}\n").error,
                  "kahuna-cli: 1 key imported\n");
  const auto expires = json::parse(cli({"--format", "json", "-e", "get offer"}).output)["expires"].get<double>();
  CAF_CHECK_LESS(std::abs(expires - 4102444800000), 60'000.0);

  // The key would never expire.
  const auto with_ttl = "{\"key\":\"a\",\"value\":\"1\",\"owner\":\"ann\"}\n{\"key\":\"b\",\"value\":\"1\",\"ttl\":60}\n"s;
  const auto refused = cli({"import"}, with_ttl);
  CAF_CHECK_EQUAL(refused.status, 1);
  CAF_CHECK(refused.error.starts_with(
      "kahuna-cli: line 1: \"owner\" is not a field of a key, and is ignored; the fields are key, value, expires, "
      "key_base64 and value_base64\nkahuna-cli: line 2: \"ttl\" is not a field of a key, so the key would never expire"));
  CAF_CHECK_EQUAL(cli({"--check", "exists", "b"}).status, 4);
  const auto left_out = cli({"import", "-", "without", "ttl", "without", "owner"}, with_ttl);
  CAF_CHECK_EQUAL(left_out.status, 0);
  CAF_CHECK_EQUAL(left_out.error, "kahuna-cli: 2 keys imported\n");
  CAF_CHECK_EQUAL(said({"ttl", "b"}), "r0 never expires\n");

  const auto without_value = cli({"import"}, "{\"key\":\"c\",\"value\":null}\n{\"key\":\"d\",\"value\":null}\n");
  CAF_CHECK_EQUAL(
      without_value.error,
      "kahuna-cli: line 1: \"value\" is null, and stored as the text null; if there is no value, leave out the line, or "
      "write \"\"\nkahuna-cli: 2 keys imported\n");
}

CAF_TEST(probable mistakes in scripts are refused) {
  for (const auto& refused : {cli({"set", "leader", "nx", "ex", "30s"}), cli({"lock", "shared", "--", "true"})}) {
    CAF_CHECK_EQUAL(refused.status, 2);
    CAF_CHECK(refused.error.contains(" may be the option or the "));
  }
  const auto misspelt = run({"/usr/bin/env", "KAHUNA_CHEK=1", cli_program(), "-c", nodes.endpoint(1), "exists", "nothing"});
  CAF_CHECK_EQUAL(misspelt.status, 2);
  CAF_CHECK_EQUAL(misspelt.error,
                  "kahuna-cli: KAHUNA_CHEK is not a setting; rename it to KAHUNA_CHECK, or unset it (--help tells more)\n");
}

CAF_TEST(an exact import makes the keys those of the export) {
  CAF_CHECK_EQUAL(cli({}, "set a/1 one\nset a/2 two\nset a/3 three\nset b/1 other\n").status, 0);
  const temporary_directory home;
  const auto save = [&](const std::string& name, const std::string& lines) {
    const auto path = (home.path() / name).string();
    std::ofstream(path) << lines;
    return path;
  };
  const auto all = save("all.jsonl", exported());
  const auto some = save("a.jsonl", exported({"a/"}));
  const auto change = [&] { CAF_CHECK_EQUAL(cli({}, "set a/2 wrong\ndelete a/3\nset a/9 wrong\nset b/9 kept\n").status, 0); };
  change();
  const auto found = said({"keys"});

  // It shows the plan, and needs a yes.
  const auto refused = cli({"import", some, "exact"});
  CAF_CHECK_EQUAL(refused.status, 1);
  CAF_CHECK_EQUAL(
      refused.error,
      "kahuna-cli: keys that start with a/: 2 keys to set (1 new), 1 to delete, 1 is equal; write yes at the end of "
      "the command to do it\nnothing was changed\n");
  CAF_CHECK_EQUAL(said({"keys"}), found);
  const auto done = cli({"import", some, "exact", "yes"});
  CAF_CHECK_EQUAL(done.status, 0);
  CAF_CHECK(done.error.ends_with("kahuna-cli: 2 keys imported, 1 deleted\n"));
  CAF_CHECK_EQUAL(said({"scan", "by", "prefix", ""}), "r0 a/1 one\nr2 a/2 two\nr1 a/3 three\nr0 b/1 other\nr0 b/9 kept\n");
  CAF_CHECK(cli({"import", some, "exact"}).error.ends_with("3 are equal; there is nothing to do\n"));

  // Part of a larger export.
  change();
  CAF_CHECK_EQUAL(cli({"import", all, "prefix", "a/", "exact", "yes"}).status, 0);
  CAF_CHECK_EQUAL(said({"keys"}), "a/1\na/2\na/3\nb/1\nb/9\n");

  // An incomplete export deletes nothing.
  change();
  const auto before = said({"scan", "by", "prefix", ""});
  const auto text = read_file(all);
  const auto first_line = text.find('\n') + 1;
  for (const auto& [lines, why] : {std::pair(text.substr(0, text.size() / 2), "cut off"s),
                                   {text.substr(0, first_line), "does not end like a whole export"},
                                   {text.substr(first_line), "the export had 4 keys, and the file has 3"},
                                   {"", "the file has no key"},
                                   {exported({"limit", "2"}), "does not end like a whole export"},
                                   {exported({"after", "a/1"}), "does not end like a whole export"}}) {
    const auto ran = cli({"import", save("part.jsonl", lines), "exact", "yes"});
    CAF_CHECK_EQUAL(ran.status, 1);
    CAF_CHECK_EQUAL(ran.error.contains(why) ? "" : ran.error, "");
  }
  CAF_CHECK_EQUAL(cli({"import", all, "prefix", "", "exact", "yes"}).status, 2);
  CAF_CHECK_EQUAL(cli({"import", some, "prefix", "b/", "exact", "yes"}).status, 1);
  CAF_CHECK_EQUAL(said({"scan", "by", "prefix", ""}), before);

  // At a terminal it asks. A live program's keys stay.
  terminal shell({cli_program(), "--connect", nodes.endpoint(1)},
                 {{"TERM", "dumb"}, {"INPUTRC", "/dev/null"}, {"HOME", home.path().string()}, {"LANG", "C.UTF-8"}});
  CAF_CHECK(shell.shows("kahuna> "));
  shell.type("set a/program 10.0.0.7 session\r");
  CAF_CHECK(shell.shows("r0 set"));
  for (const auto& [answer, outcome] : {std::pair("n\r"s, "nothing was changed"s), {"y\r", "2 keys imported, 1 deleted"}}) {
    terminal import({cli_program(), "--connect", nodes.endpoint(1), "import", some, "exact"},
                    {{"TERM", "dumb"}, {"LANG", "C.UTF-8"}});
    CAF_CHECK(import.shows("2 keys to set (1 new), 1 to delete, 1 is equal, 1 of a session stays"));
    CAF_CHECK(import.shows("go on? [y/N] "));
    import.type(answer);
    CAF_CHECK(import.shows(outcome));
    CAF_CHECK(import.wait().has_value());
  }
  CAF_CHECK_EQUAL(said({"keys", "a/"}), "a/1\na/2\na/3\na/program\n");
}

CAF_TEST(the first permanent error ends an import at once) {
  const auto large = "{\"key\":\"b\",\"value\":\"" + std::string(1'200'000, 'x') + "\"}\n";
  const auto refused = cli({"import"}, "{\"key\":\"a\",\"value\":\"1\"}\n" + large + "{\"key\":\"c\",\"value\":\"1\"}\n");
  CAF_CHECK_EQUAL(refused.status, 1);
  CAF_CHECK(refused.error.starts_with(
      "kahuna-cli: line 2: invalid_argument: value has 1200000 bytes; at most 1048576 are allowed: start "
      "every node with --max-value-size 2MiB; to skip the line, continue from 3\n"));
  CAF_CHECK(refused.error.ends_with(" import - from 2\n"));

  // Errors and Ctrl-C end it while a pipe is silent.
  const temporary_directory home;
  const auto pipe = (home.path() / "pipe").string();
  const auto said = home.path() / "said";
  CAF_REQUIRE_EQUAL(::mkfifo(pipe.c_str(), 0600), 0);
  const auto import_pipe = [&](const std::string& lines, int signal) {
    std::filesystem::remove(said);
    process import({cli_program(), "-c", nodes.endpoint(1), "import", pipe}, {.input = {}, .output = {}, .error = said});
    std::ofstream writer(pipe);
    writer << lines << std::flush;
    if (signal != 0) {
      CAF_CHECK(eventually(
          std::chrono::seconds(20), [&] { return cli({"exists", "piped"}).output.contains("exists"); }, milliseconds(50)));
      import.send(signal);
    }
    const auto ended = import.wait(std::chrono::seconds(20));
    CAF_REQUIRE(ended);
    CAF_CHECK_EQUAL(ended->status, 1);
    return read_file(said);
  };
  CAF_CHECK(import_pipe("{\"key\":\"__kahuna:a\",\"value\":\"1\"}\n", 0)
                .starts_with("kahuna-cli: line 1: invalid_argument: key starts with"));
  CAF_CHECK_EQUAL(import_pipe("{\"key\":\"piped\",\"value\":\"1\"}\n", SIGINT),
                  "kahuna-cli: line 2: stopped\n1 key imported; to continue there: kahuna-cli --connect " + nodes.endpoint(1) +
                      " import " + pipe + " from 2\n");
}

CAF_TEST(piped commands keep the order of each key) {
  std::string commands;
  std::string expected;
  for (int i = 0; i < 300; ++i) {
    commands += "set same " + std::to_string(i) + "\nset other/" + std::to_string(i) + " 1\nget same\n";
    expected += "r" + std::to_string(i) + " set\nr0 set\nr" + std::to_string(i) + " " + std::to_string(i) + "\n";
  }
  CAF_CHECK(said({}, commands) == expected);
  CAF_CHECK_EQUAL(said({}, "set x 1\ncount\nbegin\nset x 2\nset y 1\ncommit\nget x\n"),
                  "r0 set\n302 keys\nbegun\nr1 set\nr0 set\ncommitted\nr1 2\n");
}

CAF_TEST(a file of one line may end with CR LF) {
  for (const std::string file : {"only=1\r\n", "\r\nonly=1\r\n", "{\"only\":1}\r\n"}) {
    CAF_CHECK_EQUAL(cli({"import"}, file).status, 0);
    CAF_CHECK_EQUAL(cli({"--raw", "get", "only"}).output, "1");
    cli({"delete", "only"});
  }
}

CAF_TEST(text in other encodings is converted or refused) {
  const auto latin = cli({}, "set city 'Z\xfcrich'\nget city\n");
  CAF_CHECK_EQUAL(latin.status, 1);
  CAF_CHECK((latin.output + latin.error).contains("the text is not in UTF-8; save it as UTF-8"));
  CAF_CHECK_EQUAL(said({}, "get city\n"), "r-1 not found\n");
  // As PowerShell writes files.
  CAF_CHECK_EQUAL(said({}, "\xff\xfeg\0e\0t\0 \0x\0\r\0\n\0"s), "r-1 not found\n");
}

CAF_TEST(an open quote continues in the next line) {
  const temporary_directory home;
  terminal shell({cli_program(), "--connect", nodes.endpoint(1)},
                 {{"TERM", "dumb"}, {"INPUTRC", "/dev/null"}, {"HOME", home.path().string()}, {"LANG", "C.UTF-8"}});
  CAF_CHECK(shell.shows("kahuna> "));
  shell.type("set poem \"one\r");
  CAF_CHECK(shell.shows("...> "));
  shell.type("two\" ex 1h\r");
  CAF_CHECK(shell.shows("\nr0 set "));
  CAF_CHECK_EQUAL(cli({"get", "poem", "--raw"}).output, "one\ntwo");
  CAF_CHECK(shell.shows("kahuna> "));
  shell.type("get \"poem\r");
  CAF_CHECK(shell.shows("...> "));
  shell.type("\x03");
  CAF_CHECK(shell.shows("kahuna> "));
  shell.type("get poem\r");
  CAF_CHECK(shell.shows("\nr0 one\\ntwo "));
}

// As in docs/reference/shell.md.
CAF_TEST(the examples for programs in the manual work) {
  const auto page = read_file(std::filesystem::path(KAHUNA_SOURCE_DIR) / "docs" / "reference" / "shell.md");
  const auto section = page.substr(page.find("## From programs"));
  const std::string folder = std::filesystem::path(cli_program()).parent_path().string();
  const std::vector<std::pair<std::string, std::vector<std::string>>> languages{
      {"sh", {"sh", "-c"}}, {"python", {"python3", "-c"}}, {"js", {"node", "--input-type=module", "-e"}}};
  for (const auto& [language, interpreter] : languages) {
    const auto begin = section.find("```" + language + "\n") + 4 + language.size();
    const auto code = section.substr(begin, section.find("```", begin) - begin);
    std::vector<std::string> command{"/usr/bin/env", "PATH=" + folder + ":" + std::getenv("PATH"),
                                     "KAHUNA_CONNECT=" + nodes.endpoint(1)};
    auto known = command;
    known.insert(known.end(), {interpreter.front(), "--version"});
    if (language != "sh" && run(known).status != 0) {
      CAF_MESSAGE("there is no " << interpreter.front() << " here");
      continue;
    }
    command.insert(command.end(), interpreter.begin(), interpreter.end());
    command.push_back(code);
    const auto ran = run(command);
    CAF_CHECK_EQUAL(language + ": " + ran.output + ran.error, language + ": hello world\n");
  }
}

CAF_TEST(single commands run without a terminal) {
  auto connection = kahuna::client::client::connect({.endpoints = {nodes.endpoint(1)}});
  CAF_REQUIRE(connection);
  const auto run = [&](const std::string& text) { return kahuna::shell::run_command(*connection, text, {.keys_max = 2}); };
  const auto told = [&](const std::string& text) {
    auto object = run(text).json();
    for (const auto* field : {"elapsed_ms", "modified"}) object.erase(field);
    return object.dump();
  };
  const auto field = [&](const std::string& text, const char* name) {
    const auto object = run(text).json();
    return object.contains(name) ? object[name].dump() : object.dump();
  };
  const auto wrong = [&](const std::string& text) {
    const auto reply = run(text);
    CAF_CHECK(reply.failure() == kahuna::errc::invalid_argument);
    return reply.json()["message"].get<std::string>();
  };
  CAF_CHECK_EQUAL(told("set greeting \"hello world\"\r\n"), R"({"op":"set","key":"greeting","status":"set","revision":0})");
  CAF_CHECK_EQUAL(told(R"({"id":7,"command":["get","greeting"]})"),
                  R"({"id":7,"op":"get","key":"greeting","status":"found","value":"hello world","revision":0})");
  CAF_CHECK(run("get nothing").is_no());
  CAF_CHECK(run("get greeting").text().starts_with("r0 hello world "));
  // Lists end at the caller's bound.
  for (const auto* key : {"l/1", "l/2", "l/3"}) run("set "s + key + " 1");
  CAF_CHECK_EQUAL(field("scan by prefix l/", "count"), "2");
  CAF_CHECK_EQUAL(field("count l/", "count"), "3");
  // A lock with an expiry outlasts the command; its token releases it.
  const auto token = run("lock db ex 1m").json()["token"].get<std::string>();
  CAF_CHECK_EQUAL(field("holders db", "status"), "\"held\"");
  CAF_CHECK_EQUAL(field("unlock db " + token, "status"), "\"unlocked\"");
  CAF_CHECK_EQUAL(field("holders db", "status"), "\"free\"");
  // They need a shell that goes on, or a person.
  for (const auto* text : {"begin", "commit", "watch a", "observe db", "session", "end session"})
    CAF_CHECK(wrong(text).contains("needs an interactive shell"));
  CAF_CHECK(wrong("lock db").contains("add ex TIME"));
  CAF_CHECK(wrong("set a 1 session").contains("ex TIME instead"));
  CAF_CHECK(wrong("unlock db").contains("token"));
  CAF_CHECK(wrong("delete by prefix l/").contains("write yes"));
  CAF_CHECK(wrong("user add ann with password").contains("JSON request"));
  CAF_CHECK_EQUAL(wrong("get a\nget b"), "column 6: one command at a time; write \\n in quotes for a line break in a value");
  CAF_CHECK_EQUAL(wrong("set a"), "column 6: expected a value, found end of line");
  CAF_CHECK_EQUAL(wrong(" # nothing"), "the command is empty; help lists all commands");
  CAF_CHECK_EQUAL(
      run(R"({"command":["user","add","ann","with","password"],"password":"correct horse battery"})").failure().has_value(),
      false);
}

CAF_TEST_FIXTURE_SCOPE_END()
