// Undo, backup and restore by kahuna-cli: the steps of docs/operate/backup.md after a wrong deletion, a bad deployment and the
// loss of a whole cluster.
#define CAF_SUITE system_backup
#include <sys/stat.h>

#include <algorithm>
#include <csignal>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <memory>
#include <nlohmann/json.hpp>
#include <regex>
#include <thread>

#include "caf/test/unit_test.hpp"
#include "core/base/prng.hpp"
#include "tests/support/callers/curl.hpp"
#include "tests/support/cluster/metrics_page.hpp"
#include "tests/support/cluster/secured_cluster.hpp"
#include "tests/support/cluster/small_disk.hpp"
#include "tests/support/environment_setting.hpp"
#include "tests/support/loads/recorded_load.hpp"
#include "tests/support/socket.hpp"
#include "tests/support/terminal.hpp"

using namespace kahuna;
using namespace kahuna::testing;
using nlohmann::json;
using namespace std::string_literals;

namespace {

// A cluster as kahuna-cli sees it.
struct served {
  explicit served(cluster_options options) : nodes(std::move(options)) { start(); }

  void start() { nodes.start_all_and_wait(); }

  // Returns what was said, without times.
  std::string cli(std::vector<std::string> arguments, const std::string& input = "", int expected = 0) {
    if (arguments.empty() || arguments.front() != "--timeout") arguments.insert(arguments.begin(), {"--timeout", "30s"});
    const auto ran = nodes.run_cli(1, std::move(arguments), input);
    if (ran.status != expected) CAF_ERROR("status " << ran.status << ": " << ran.output << ran.error);
    return std::regex_replace(ran.output + ran.error, std::regex(" [0-9.]+ms| +set [0-9T:.-]+Z"), "");
  }
  json as_json(const std::string& command) {
    return json::parse(nodes.run_cli(1, {"--timeout", "30s", "--format", "json", "-e", command}).output);
  }
  json status() { return as_json("status"); }
  std::string now() { return as_json("set clock tick")["modified"].get<std::string>(); }
  // Every key with its value and expiry.
  std::string keys(const std::string& prefix = "") {
    std::string text;
    const auto found = as_json("scan by prefix \"" + prefix + "\" as of now");
    for (const auto& item : found["items"])
      text += item["key"].get<std::string>() + "=" + item["value"].get<std::string>() +
              (item.contains("expires") ? " expires " + item["expires"].dump() : "") + "\n";
    return text;
  }

  cluster nodes;
};

bool has(const std::string& text, const std::string& part) {
  if (text.contains(part)) return true;
  CAF_MESSAGE("'" << text << "' has no '" << part << '\'');
  return false;
}

// The moment in "… as of 117669005913030658 (2026-05-01…".
kahuna::timestamp moment_in(const std::string& text) {
  std::smatch found;
  CAF_REQUIRE(std::regex_search(text, found, std::regex("as of ([0-9]+)")));
  return kahuna::timestamp{std::stoull(found[1].str())};
}

run_result save_stopped(const cluster& nodes, int node, const std::string& file) {
  return run({"/bin/sh", "-c", node_program() + " --data-dir " + nodes.data_directory(node).string() + " --rescue > " + file});
}

// Returns the blocks of shell commands in a section of the manual's page on backups.
std::vector<std::string> commands_of_section(const std::string& title) {
  const auto page = read_file(KAHUNA_SOURCE_DIR "/docs/operate/backup.md");
  const auto begin = page.find("## " + title);
  const auto end = page.find("\n## ", begin);
  const std::string mark = "```sh\n";
  std::vector<std::string> blocks;
  for (auto at = page.find(mark, begin); at < end; at = page.find(mark, at)) {
    at += mark.size();
    blocks.push_back(page.substr(at, page.find("```", at) - at));
  }
  return blocks;
}

const cluster_options one_node{.nodes = 1, .node_arguments = {"--partitions", "4"}};

}  // namespace

CAF_TEST(undo restores keys that were deleted or changed by mistake) {
  served here(one_node);
  here.cli({}, "set services/a 1\nset services/b 2 ex 1h\nset services/c/d 3\nset other 1\n");
  const auto before = here.keys("services/");
  const auto good = here.now();
  here.cli({}, "delete services/a\nset services/b 20\nset services/new x\nset other 2\n");
  const auto bad = here.keys("services/");

  const auto shown = here.cli({"undo", "by", "prefix", "services/", "as", "of", good, "preview"});
  CAF_CHECK(has(shown, "+ services/a  \"1\"\n~ services/b  \"20\" → \"2\"\n- services/new  \"x\"\n3 of 4 keys differ"));
  CAF_CHECK(has(shown, " differ; 1 to restore, 1 to change, 1 to delete\n"));
  CAF_CHECK_EQUAL(here.keys("services/"), bad);
  const auto written = here.cli({"undo", "by", "prefix", "services/", "as", "of", good, "yes"});
  CAF_CHECK(has(written, "3 keys written; 1 restored, 1 changed, 1 deleted; to undo this: undo by prefix services/ as of "));
  CAF_CHECK_EQUAL(here.keys("services/"), before);
  CAF_CHECK(has(here.cli({"undo", "by", "prefix", "services/", "as", "of", good, "yes"}), "0 of 3 keys differ"));
  CAF_CHECK(has(here.cli({"undo", "by", "prefix", "misspelt/", "as", "of", good}, "", 4),
                "0 of 0 keys differ; no such key exists now or existed at that moment"));
  // As the answer says.
  std::smatch moment;
  CAF_REQUIRE(std::regex_search(written, moment, std::regex("as of ([0-9]+)")));
  here.cli({"undo", "by", "bucket", "services", "as", "of", moment[1].str(), "yes"});
  CAF_CHECK_EQUAL(here.keys("services/"), bad);
  here.cli({"undo", "services/b", "as", "of", good, "yes"});
  CAF_CHECK(has(here.keys(), "services/b=2 expires"));
  CAF_CHECK(has(here.keys(), "other=2"));
  const auto told = here.as_json("undo other as of " + good);
  CAF_CHECK_EQUAL(told["items"][0].value("change", ""), "replace");

  here.cli({}, "etcd set k good\n");
  const auto good_in_etcd = here.now();
  here.cli({}, "etcd set k bad\netcd set l bad\n");
  CAF_CHECK(has(here.cli({}, "etcd undo by prefix '' as of " + good_in_etcd + " yes\n"), "to undo this: etcd undo by prefix"));
  CAF_CHECK(has(here.cli({}, "etcd scan by prefix ''\n"), " k good\n1 key"));
  // A program writes what it has shown, or hears that it has changed.
  const auto bring_back = [&](const std::string& more) { return here.as_json("undo other as of " + good + more); };
  const auto seen = bring_back("")["as_of"].get<std::string>();
  here.cli({"set", "other", "changed"});
  const auto changed = bring_back(" shown " + seen + " yes");
  CAF_CHECK_EQUAL(changed.value("status", ""), "changed");
  CAF_CHECK_EQUAL(changed["items"][0]["now"].value("value", ""), "changed");
  CAF_CHECK_EQUAL(bring_back(" shown " + changed["as_of"].get<std::string>() + " yes").value("status", ""), "written");
  here.cli({"set", "other", "2"});

  // A person is asked.
  const temporary_directory home;
  terminal shell({cli_program(), "--connect", here.nodes.endpoint(1)},
                 {{"TERM", "dumb"}, {"INPUTRC", "/dev/null"}, {"HOME", home.path().string()}, {"LANG", "C.UTF-8"}});
  CAF_CHECK(shell.shows("kahuna> "));
  shell.type("undo other as of " + good + "\r");
  CAF_CHECK(shell.shows("write this? [y/N] "));
  here.cli({"set", "other", "3"});
  shell.type("y\r");
  CAF_CHECK(shell.shows("some were changed meanwhile, and nothing was written; write this? [y/N] "));
  shell.type("y\r");
  CAF_CHECK(shell.shows("1 key written"));
  CAF_CHECK(has(here.keys(), "other=1"));
}

CAF_TEST(undo restores keys without touching newer ones) {
  served here(one_node);
  here.cli({}, "set conf/a 1\nset conf/b 1\nset conf/c 1\nset redis0:old 1\n");
  const auto good = here.now();
  here.cli({}, "delete conf/a\ndelete conf/b\nset conf/c 2\nset conf/d 2\ndelete redis0:old\nset redis0:new 2\n");
  const auto bad = here.keys();
  const auto undo = "undo by prefix '' as of " + good;
  const auto counted = here.as_json(undo);
  CAF_CHECK(counted["restored"] == 3 && counted["changed"] == 1 && counted["deleted"] == 2);

  CAF_CHECK(has(here.cli({"-e", undo + " except redis0: yes"}, "", 1), "or write: except prefix PREFIX"));
  CAF_CHECK(has(here.cli({"-e", undo + " except prefix redis0: except prefix redis1: yes"}, "", 1), "starts with \"redis1:\""));
  CAF_CHECK_EQUAL(here.keys(), bad);

  CAF_CHECK(has(here.cli({"undo", "by", "prefix", "", "as", "of", good, "except", "prefix", "redis0:", "nx", "yes"}),
                "2 keys written; 2 restored, 0 changed, 0 deleted; left out by nx or except: 4;"));
  CAF_CHECK_EQUAL(here.keys(), "clock=tick\nconf/a=1\nconf/b=1\nconf/c=2\nconf/d=2\nredis0:new=2\n");
  // An exception may name a key that does not differ.
  const auto written = here.cli({"-e", undo + " except conf/a except redis0:old except prefix redis0:n yes"});
  CAF_CHECK_EQUAL(here.keys(), "clock=tick\nconf/a=1\nconf/b=1\nconf/c=1\nredis0:new=2\n");
  // The command that reverts it spares the same keys.
  here.cli({"set", "redis0:new", "3"});
  const auto reverting = written.substr(written.find("undo by prefix"));
  here.cli({"-e", reverting.substr(0, reverting.size() - 1) + " yes"});
  CAF_CHECK_EQUAL(here.keys(), "clock=tick\nconf/a=1\nconf/b=1\nconf/c=2\nconf/d=2\nredis0:new=3\n");
}

CAF_TEST(a backup says when the history no longer reaches the last one) {
  const auto hooks = test_hooks_or_skip();
  if (!hooks) return;
  const environment_setting held("KAHUNA_HISTORY_HELD_MS", "1000");
  const temporary_directory folder;
  const auto archive = folder.path().string();
  served here(one_node);
  here.cli({}, "cluster set history-max-revisions 1\nset k 1\n");
  here.cli({"backup", archive});
  here.cli({"set", "k", "2"});
  CAF_CHECK(here.cli({"backup", archive}).find("history") == std::string::npos);
  CAF_CHECK(!here.status().contains("backups_too_rare"));
  here.cli({}, "set k 3\nset k 4\n");
  CAF_CHECK(eventually(milliseconds(90'000), [&] { return here.status().contains("backups_too_rare"); }, milliseconds(500)));
  CAF_CHECK(has(here.cli({"backup", archive}), "the history no longer reaches back to the last backup"));
  CAF_CHECK(has(here.cli({"backup", "verify", archive}), "can be restored, because no file has the changes of that time"));
}

CAF_TEST(more keys than fit into one transaction come back in several) {
  served here(one_node);
  std::string commands;
  for (int i = 0; i < 12'000; ++i) commands += "set many/" + std::to_string(i) + " v\n";
  here.cli({}, commands);
  const auto good = here.now();
  here.cli({"delete", "by", "prefix", "many/", "yes"});
  CAF_CHECK(has(here.cli({"undo", "by", "prefix", "many/", "as", "of", good, "yes"}), "12000 keys written"));
  CAF_CHECK_EQUAL(here.cli({"count", "many/"}), "12000 keys\n");
}

CAF_TEST(a lost cluster comes back from an archive in another size) {
  const temporary_directory folder;
  const auto archive = folder.path().string();
  std::string then, last;
  {
    served old(one_node);
    old.cli({}, "set a/1 one\nset a/2 two ex 1h\nset b three\nset gone 1\nset s 1 session\netcd set a/1 of-etcd\n");
    CAF_CHECK(has(old.cli({"backup", archive}), "5 keys, as of "));
    old.cli({}, "set a/1 changed\ndelete gone\nextend a/2 2h\nset c new\netcd set e new\n");
    const auto saved = old.cli({"backup", archive});
    CAF_CHECK(has(saved, "changes, as of "));
    std::smatch moment;
    CAF_REQUIRE(std::regex_search(saved, moment, std::regex("as of ([0-9]+)")));
    then = old.keys();
    old.cli({}, "set a/1 later\ndelete b\n");
    // So that nothing is lost between the last backup and the end.
    CAF_CHECK(has(old.cli({"cluster", "set", "mode", "read-only"}), "read-only"));
    CAF_CHECK(has(old.cli({"set", "c", "2"}, "", 1), "read_only"));
    CAF_CHECK_EQUAL(old.status().value("mode", ""), "read-only");
    old.cli({"backup", archive});
    last = old.keys();
    CAF_CHECK(old.status().contains("last_backup"));
    CAF_CHECK(read_metrics(old.nodes.http_port(1)).sum("kahuna_backup_timestamp_seconds") > 1e9);

    CAF_CHECK(has(old.cli({"backup", "list", archive}), "any moment from "));
    CAF_CHECK(has(old.cli({"backup", "verify", archive}), "3 files with "));
    CAF_CHECK(
        has(old.cli({"backup", "show", archive, "a/", "as", "of", moment[1].str()}), "{\"key\":\"a/1\",\"value\":\"changed\""));
    struct stat found{};
    for (const auto& file : std::filesystem::directory_iterator(folder.path())) {
      CAF_CHECK_EQUAL(::stat(file.path().c_str(), &found), 0);
      CAF_CHECK_EQUAL(found.st_mode & 0777u, 0600u);
    }
    // A part of it, into the cluster that serves.
    old.cli({"cluster", "set", "mode", "open"});
    CAF_CHECK(has(old.cli({"restore", archive, "key", "b", "as", "of", moment[1].str(), "yes"}),
                  "1 key restored; 1 added, 0 changed, 0 deleted; to undo this: undo b as of "));
    CAF_CHECK(has(old.keys(), "b=three"));
    CAF_CHECK(has(old.cli({"restore", archive}, "", 1), "the cluster has keys"));
    CAF_CHECK(!old.status().contains("mode"));
  }
  served larger({.nodes = 3, .node_arguments = {"--partitions", "7"}});
  CAF_CHECK(has(larger.cli({"restore", archive}), "keys restored, as of "));
  CAF_CHECK_EQUAL(larger.keys(), last);
  CAF_CHECK_EQUAL(larger.as_json("get a/1").value("revision", 0), 1'000'000'002);
  CAF_CHECK(has(larger.cli({}, "etcd scan by prefix ''\n"), "a/1 of-etcd\nr1000000003 e new\n"));
  CAF_CHECK(!larger.status().contains("mode"));

  // Damage is found before anything is written.
  larger.cli({"delete", "all", "keys", "yes"});
  const auto newest = [&] {
    std::filesystem::path found;
    for (const auto& file : std::filesystem::directory_iterator(folder.path()))
      if (file.path().extension() == ".zst") found = std::max(found, file.path());
    return found;
  }();
  std::filesystem::resize_file(newest, std::filesystem::file_size(newest) - 1);
  CAF_CHECK(has(larger.cli({"restore", archive}, "", 1), "the backup is damaged"));
  std::filesystem::remove(newest);
  // What is left has everything up to the file before.
  const auto command = "restore";
  CAF_CHECK(!has(larger.cli({command, archive, "by", "prefix", "", "yes"}), "damaged"));
  CAF_CHECK_EQUAL(larger.keys(), then);
}

CAF_TEST(damaged files do not stop backups) {
  const temporary_directory folder;
  const auto archive = folder.path().string();
  served here(one_node);
  // Returns the file that it has made.
  const auto back_up = [&](const std::string& key, const std::string& expected) {
    here.cli({"set", key, "1"});
    const auto said = here.cli({"backup", archive, "keep", "14d"});
    CAF_CHECK(has(said, expected));
    std::smatch file;
    CAF_REQUIRE(std::regex_search(said, file, std::regex(", in (\\S+)\n")));
    return file[1].str();
  };
  const auto cut_short = [](const std::string& file) {
    std::filesystem::resize_file(file, std::filesystem::file_size(file) - 1);
  };
  const auto full = back_up("a", "1 key, as of ");
  const auto changes = back_up("b", "1 change, as of ");
  back_up("c", "1 change, as of ");
  cut_short(changes);
  const auto before_next = "data_corrupted: " + changes + ": the backup is damaged: ";
  back_up("d", before_next);
  CAF_CHECK(has(here.cli({"backup", "list", archive}, "", 1), before_next));
  CAF_CHECK(has(here.cli({"backup", "verify", archive}, "", 1), before_next));
  CAF_CHECK(has(here.cli({"restore", archive, "by", "prefix", "", "yes"}, "", 1), before_next));
  // Without it nothing is missing: the last file begins before it.
  std::filesystem::rename(changes, changes + ".damaged");
  CAF_CHECK(has(here.cli({"backup", "show", archive}), "4 keys"));

  cut_short(full);
  back_up("e", "5 keys, as of ");
  std::filesystem::remove(full);
  CAF_CHECK(has(here.cli({"backup", "show", archive}), "5 keys"));
}

CAF_TEST(a restore whose client was killed can be repeated and no other client is served before) {
  const temporary_directory folder;
  const auto file = (folder.path() / "all.zst").string();
  std::string all;
  {
    served old(one_node);
    std::string commands;
    for (int i = 0; i < 20'000; ++i) commands += "set k" + std::to_string(100'000 + i) + " " + std::string(100, 'v') + "\n";
    old.cli({}, commands);
    old.cli({"cluster", "set", "mode", "read-only"});
    old.cli({"backup", file});
    all = old.keys();
  }
  // On a busy machine the command may end before it is killed: then again, in a new cluster.
  std::unique_ptr<served> left;
  const auto modes = [&] { return read_metrics(left->nodes.http_port(1)).sum("kahuna_partition_mode"); };
  const auto is_cut_off = [&] {
    left = std::make_unique<served>(one_node);
    // The partitions are closed and opened one by one.
    const auto is_restoring = [&] { return left->status().value("mode", "") == "restoring" && modes() == 4 * 2.0; };
    process restoring({cli_program(), "--connect", left->nodes.endpoint(1), "restore", file}, {});
    CAF_CHECK(eventually(milliseconds(60'000), [&] { return is_restoring() || !restoring.is_running(); }));
    if (restoring.is_running()) restoring.send(SIGKILL);
    restoring.wait(milliseconds(20'000));
    return is_restoring();
  };
  CAF_REQUIRE(is_cut_off() || is_cut_off() || is_cut_off());
  auto& here = *left;
  // Every attempt must fail. One that a busy node has not answered in time fails without the reason, and is repeated.
  const auto is_refused = [&](const std::string& command) {
    return eventually(milliseconds(60'000), [&] {
      const auto ran = here.nodes.run_impatient_cli(1, {"--timeout", "300ms", "-e", command});
      CAF_CHECK_EQUAL(ran.status, 1);
      return (ran.output + ran.error).contains("unavailable");
    });
  };
  CAF_CHECK(is_refused("get k100000"));
  here.nodes.kill(1);
  here.nodes.start_all_and_wait();
  CAF_CHECK(is_refused("set x 1"));
  const auto ready = [&] { return http_get(here.nodes.http_port(1), "/ready", milliseconds(20'000)).value().status; };
  CAF_CHECK_EQUAL(ready(), 503);
  CAF_CHECK_EQUAL(modes(), 4 * 2.0);
  CAF_CHECK(has(here.cli({"restore", file}), "keys restored"));
  CAF_CHECK(here.keys() == all);
  CAF_CHECK_EQUAL(ready(), 200);
  CAF_CHECK_EQUAL(modes(), 0.0);
}

CAF_TEST(a restore waits until retries of the saved writes are too old) {
  const temporary_directory folder;
  const auto file = (folder.path() / "all.zst").string();
  const auto said = folder.path() / "said";
  served old(one_node);
  served here(one_node);
  const auto add = [&](const std::string& attempt) {
    const auto header = "Kahuna-Request: client=7f3a90b2c4d5e6f7, number=1, " + attempt;
    return curl(old.nodes.http_port(1), "-X PATCH -H '" + header + "' h/v1/keys/orders?add=1").status;
  };
  const auto began = std::chrono::steady_clock::now();
  CAF_REQUIRE_EQUAL(add("try=1"), 200);
  old.cli({"backup", file});

  process restoring({cli_program(), "--connect", here.nodes.endpoint(1), "restore", file},
                    {.input = {}, .output = {}, .error = said});
  std::string text;
  std::smatch seconds;
  CAF_REQUIRE(eventually(milliseconds(60'000), [&] {
    text = read_file(said);
    return std::regex_search(text, seconds, std::regex("waits ([0-9]+) s"));
  }));
  CAF_CHECK_EQUAL(here.status().value("mode", ""), "restoring");
  // The age that a retry has when the restore opens the cluster.
  const auto age = std::chrono::steady_clock::now() - began + std::chrono::seconds(std::stoi(seconds[1].str()));
  CAF_CHECK_EQUAL(add("try=2, age=" + std::to_string(age / milliseconds(1))), 504);
}

CAF_TEST(users and roles come with the keys) {
  const temporary_directory folder;
  const auto file = (folder.path() / "all.zst").string();
  const std::string password = "correct horse battery";
  {
    secured_cluster old({.nodes = 1});
    must(client::add_user(old.admin(), "ann", password));
    must(client::grant(old.admin(), {on_prefix(access::right::read, "a/")}, "ann"));
    must(old.admin().set({.key = "a/1", .value = "one"}));
    CAF_CHECK(eventually(
        milliseconds(60'000), [&] { return old.nodes.run_cli(1, {"cluster", "set", "mode", "read-only"}).status == 0; },
        milliseconds(50)));
    const auto saved = old.nodes.run_cli(1, {"backup", file});
    CAF_CHECK(has(saved.error, "1 key, users and roles, as of "));
  }
  secured_cluster here({.nodes = 1});
  const auto restored = here.nodes.run_cli(1, {"restore", file});
  CAF_CHECK(has(restored.error, "users: ann"));
  auto ann = must(here.log_in("ann", password));
  CAF_CHECK_EQUAL(must(ann.get({.key = "a/1"})).value.str(), "one");
}

CAF_TEST(what is too large for a cluster is refused before anything is written) {
  const temporary_directory folder;
  const auto file = (folder.path() / "all.zst").string();
  {
    served old({.nodes = 1, .node_arguments = {"--max-value-size", "3000"}});
    old.cli({}, "set large " + std::string(2'000, 'v') + "\nset small v\n");
    old.cli({"backup", file});
    // A misspelt prefix replaces no backup, and a missing folder gets none.
    const auto bytes = std::filesystem::file_size(file);
    CAF_CHECK(has(old.cli({"backup", file, "lrage"}, "", 1), "no key starts with lrage"));
    CAF_CHECK_EQUAL(std::filesystem::file_size(file), bytes);
    const auto missing = (folder.path() / "missing").string();
    CAF_CHECK(has(old.cli({"backup", missing, "keep", "14d"}, "", 1), "make the folder first"));
    CAF_CHECK(!std::filesystem::exists(missing));
    const auto script = (folder.path() / "script").string();
    std::ofstream(script) << "#!/bin/sh\n";
    CAF_CHECK(has(old.cli({"backup", script}, "", 1), "is not a backup"));
    CAF_CHECK_EQUAL(std::filesystem::file_size(script), 10u);
  }
  served here({.nodes = 1, .node_arguments = {"--max-value-size", "1000"}});
  const auto refused = here.cli({"restore", file}, "", 1);
  CAF_CHECK(
      has(refused,
          "the value of large has 2000 bytes, but this cluster accepts only 1000: restart its nodes with --max-value-size"));
  CAF_CHECK_EQUAL(here.keys(), "");
  CAF_CHECK(!here.status().contains("mode"));
  CAF_CHECK(has(here.cli({"restore", file, "by", "prefix", "", "yes"}, "", 1), "the value of large has 2000 bytes"));
}

CAF_TEST(a backup has the partitions that no surviving node has) {
  const temporary_directory folder;
  const auto archive = folder.path().string();
  const auto rescued = archive + "/n2.rescue";
  std::string all;
  {
    served old({.nodes = 2, .node_arguments = {"--partitions", "4", "--replication-factor", "1"}});
    std::string commands;
    for (int i = 0; i < 40; ++i) commands += "set k" + std::to_string(i) + " old\n";
    old.cli({}, commands + "etcd set e 1\n");
    old.cli({"backup", archive});
    all = old.keys();
    old.nodes.kill_all();
    const auto saved = save_stopped(old.nodes, 2, rescued);
    if (saved.status != 0) CAF_ERROR(saved.error);
  }
  served here(one_node);
  CAF_CHECK(has(here.cli({"backup", "verify", rescued}), " of 4 partitions from a stopped node"));
  CAF_CHECK(has(here.cli({"restore", rescued}, "", 1), "accept the loss by adding: anyway"));
  CAF_CHECK_EQUAL(here.keys(), "");
  here.cli({"restore", rescued, "by", "prefix", "k1", "yes"});
  CAF_CHECK(!here.keys().empty() && here.keys() == here.keys("k1"));
  const auto alone = here.cli({"restore", rescued, "by", "prefix", "", "yes"});
  CAF_CHECK(has(alone, "their keys are lost, unless you also name a backup"));
  CAF_CHECK_NOT_EQUAL(here.keys(), all);
  const auto both = here.cli({"restore", rescued, archive, "by", "prefix", "", "yes"});
  CAF_CHECK(has(both, ", because no node has them: "));
  CAF_CHECK_EQUAL(here.keys(), all);
  here.cli({"restore", rescued, archive, "etcd", "key", "e", "yes"});
  // The file says nothing of the other partitions, so their keys stay.
  CAF_CHECK(has(here.cli({"restore", rescued, "by", "prefix", "", "yes"}), "left out, because no file has their partitions"));
  here.cli({"restore", rescued, "etcd", "key", "e", "yes"});
  CAF_CHECK_EQUAL(here.keys(), all);
  CAF_CHECK(has(here.cli({}, "etcd scan by prefix ''\n"), " e 1\n"));
}

CAF_TEST(a rescue takes damaged and outdated partitions from the backup) {
  const temporary_directory folder;
  const auto archive = folder.path().string();
  const auto early = archive + "/early.rescue";
  const auto damaged = archive + "/damaged.rescue";
  std::string all;
  {
    served old(one_node);
    prng draw(5);
    std::string commands;
    for (int i = 0; i < 2'000; ++i) {
      commands += "set k" + std::to_string(i) + " ";
      for (int part = 0; part < 10; ++part) commands += std::to_string(draw.below(UINT64_MAX));
      commands += "\n";
    }
    old.cli({}, commands);
    old.nodes.stop(1);
    CAF_CHECK_EQUAL(save_stopped(old.nodes, 1, early).status, 0);
    old.nodes.start_all_and_wait();
    old.cli({"set", "k0", "saved"});
    old.cli({"backup", archive});
    all = old.keys();
    std::string later;
    for (int i = 0; i < 40; ++i) later += "set later" + std::to_string(i) + " v\n";
    old.cli({}, later);
    old.cli({"--timeout", "30s", "cluster", "compact"});
    old.nodes.stop(1);
    std::filesystem::path table;
    for (const auto& file : std::filesystem::directory_iterator(old.nodes.data_directory(1) / "data"))
      if (file.path().extension() == ".sst" && (table.empty() || file.file_size() > std::filesystem::file_size(table)))
        table = file.path();
    auto bytes = read_file(table);
    bytes[bytes.size() / 3] = static_cast<char>(~bytes[bytes.size() / 3]);
    std::ofstream(table, std::ios::binary) << bytes;
    const auto saved = save_stopped(old.nodes, 1, damaged);
    CAF_CHECK_EQUAL(saved.status, 4);
    CAF_CHECK(has(saved.error, "the output has all partitions but these damaged ones: "));
  }
  served here(one_node);
  CAF_CHECK(has(here.cli({"restore", early, archive, "by", "prefix", "", "yes"}), "because no node has later writes"));
  CAF_CHECK(here.keys() == all);
  const auto mixed = here.cli({"restore", damaged, archive, "by", "prefix", "", "yes"});
  CAF_CHECK(has(mixed, "a transaction on several of them may be restored only in part"));
  CAF_CHECK(here.keys("k") == all);
  CAF_CHECK(!here.keys("later").empty());
}

CAF_TEST(a cluster that is formed again gets its folder back only with its keys) {
  const temporary_directory folder;
  const auto archive = folder.path().string();
  served here(one_node);
  here.cli({}, "set a 1\ncluster set history-max-age 36h\ncluster set leaders spread\ncluster set mode read-only\n");
  const auto saved = moment_in(here.cli({"backup", archive}));
  here.nodes.kill(1);
  std::filesystem::remove_all(here.nodes.data_directory(1));
  here.start();
  CAF_CHECK(has(here.cli({"backup", archive}, "", 1), "is from an earlier cluster"));
  CAF_CHECK(has(here.cli({"restore", archive}), "; settings: history-max-age, leaders"));
  const auto status = here.status();
  CAF_CHECK_EQUAL(status.value("history_max_age_ms", 0), 36 * 3'600'000);
  CAF_CHECK_EQUAL(status.value("leaders", ""), "spread");
  CAF_CHECK_EQUAL(status.value("last_backup", std::uint64_t{0}), unix_ms(saved));
  for (const std::string key : {"b", "c", "d"}) {
    here.cli({"set", key, "1"});
    here.cli({"backup", archive});
  }
  CAF_CHECK(has(here.cli({"backup", "verify", archive}), "2 full backups, 2 files of changes"));
  CAF_CHECK(has(here.cli({"backup", "show", archive}), "4 keys"));
}

CAF_TEST(rights that were revoked after the full backup stay revoked) {
  const temporary_directory folder;
  const auto archive = folder.path().string();
  std::string with_users;
  {
    secured_cluster old({.nodes = 1});
    const auto cli = [&](std::vector<std::string> words) {
      const auto ran = old.nodes.run_cli(1, std::move(words));
      if (ran.status != 0) CAF_ERROR(ran.error);
      return ran.error;
    };
    CAF_CHECK(eventually(
        milliseconds(60'000), [&] { return old.nodes.run_cli(1, {"cluster", "set", "mode", "read-only"}).status == 0; },
        milliseconds(50)));
    cli({"user", "add", "ann"});
    cli({"backup", archive});
    cli({"-e", "user remove ann", "-e", "user add cat", "-e", "grant read on all keys to cat"});
    CAF_CHECK(has(cli({"backup", archive}), "0 changes, users and roles, as of "));
    const auto unchanged = cli({"backup", archive});
    CAF_CHECK(has(unchanged, "0 changes, as of "));
    with_users = std::to_string(moment_in(unchanged).value);
    old.ours.user("cat");
    const auto by_reader = run({cli_program(), "--connect", old.nodes.endpoint(1), "--certs",
                                (old.ours.folder() / "cat").string(), "backup", archive});
    CAF_CHECK(has(by_reader.error, "without users and roles"));
  }
  secured_cluster here({.nodes = 1});
  const auto refused = here.nodes.run_cli(1, {"restore", archive});
  CAF_CHECK(refused.status == 1 && has(refused.error, "only older backups have the users"));
  CAF_CHECK(has(here.nodes.run_cli(1, {"restore", archive, "as", "of", with_users}).error, "users: cat\n"));
}

CAF_TEST(a backup fails if outdated files remain but is complete) {
  const temporary_directory folder;
  const auto archive = folder.path().string();
  served here(one_node);
  // The file must be large, so that its beginning can be read without its end.
  for (const std::string key : {"a", "b", "c", "d"}) here.cli({}, "set " + key + " " + std::string(900'000, 'v') + "\n");
  std::string said;
  for (int round = 0; round < 3; ++round) said = here.cli({"backup", archive, "full", "1ms"});
  std::smatch newest;
  CAF_REQUIRE(std::regex_search(said, newest, std::regex(", in (\\S+)\n")));
  std::filesystem::resize_file(newest[1].str(), std::filesystem::file_size(newest[1].str()) - 1);
  here.cli({"set", "later", "1"});
  const auto failed = here.cli({"backup", archive, "keep", "1ms"}, "", 1);
  CAF_CHECK(has(failed, "older backups are kept"));
  CAF_CHECK(has(failed, "the backup is complete, but outdated files remain"));
  std::filesystem::remove(newest[1].str());
  CAF_CHECK(has(here.cli({"backup", "show", archive, "later"}), "1 key"));
}

CAF_TEST(a backup of another cluster or prefix does not destroy a file) {
  const temporary_directory folder;
  const auto file = (folder.path() / "all.zst").string();
  const auto aside = file + ".replaced";
  {
    served old(one_node);
    old.cli({}, "set a 1\nset b 1\n");
    for (int round = 0; round < 2; ++round) old.cli({"backup", file});
    CAF_CHECK(!std::filesystem::exists(aside));
    CAF_CHECK(has(old.cli({"backup", file, "a"}), "which is now in " + aside));
    CAF_CHECK(has(old.cli({"backup", "show", aside}), "2 keys"));
    old.cli({"backup", file});
    CAF_CHECK(has(old.cli({"backup", "show", aside + ".2"}), "1 key"));
  }
  served empty(one_node);
  for (int round = 0; round < 2; ++round) empty.cli({"backup", file});
  CAF_CHECK(has(empty.cli({"backup", "show", aside}), "2 keys"));
}

CAF_TEST(top names a backup) {
  const temporary_directory folder;
  served here(one_node);
  here.cli({"set", "a/1", "1"});
  CAF_CHECK(!has(here.cli({"top", "once"}), "(backup)"));
  here.cli({"backup", folder.path().string()});
  CAF_CHECK(has(here.cli({"top", "once"}), "127.0.0.1 (backup)"));
}

CAF_TEST(slips in the commands for backups and history are refused) {
  const temporary_directory folder;
  const auto archive = folder.path().string();
  served here(one_node);
  here.cli({"set", "a/1", "1"});
  CAF_CHECK(has(here.cli({"backup", archive, "14d"}, "", 1), "write: keep 14d"));
  CAF_CHECK(has(here.cli({"backup", archive, "keep", "7776000"}, "", 2), "7776000 has no unit"));
  CAF_CHECK(has(here.cli({"backup", archive + "/part", "b/"}, "", 1), "no key starts with b/"));
  CAF_CHECK(!std::filesystem::exists(archive + "/part"));
  CAF_CHECK(has(here.cli({"backup", archive + "/missing/"}, "", 1), "missing/ is not a folder"));
  here.cli({"set", "14d", "1"});
  CAF_CHECK(has(here.cli({"backup", archive + "/days", "14d"}), "1 key under the prefix 14d"));

  CAF_REQUIRE(eventually(
      milliseconds(60'000), [&] { return here.as_json("cluster set history c/ 1m no backups")["status"] == "set"; },
      milliseconds(50)));
  CAF_CHECK(has(here.cli({"cluster", "set", "history", "c/", "revisions", "5"}), "former rule, which was: c/ 1m no backups\n"));
  CAF_CHECK(has(here.cli({"cluster", "set", "history", "max-age", "7d"}, "", 1), "cluster set history-max-age TIME"));

  here.cli({"user", "add", "shop", "with", "secret"});
  here.cli({"user", "add-secret", "shop"});
  CAF_CHECK(here.cli({"user", "revoke-secret", "shop", "old"}).find("nothing") == std::string::npos);
  CAF_CHECK(has(here.cli({"user", "revoke-secret", "shop", "old"}, "", 1), "shop has only one secret, so nothing was changed"));
}

CAF_TEST(the keys of a second cluster are added without harm to the first) {
  const temporary_directory folder;
  const auto rescued = (folder.path() / "n1.rescue").string();
  {
    served second(one_node);
    second.cli({}, "set both second\nset stray 1\nlock job ex 1h\netcd set e 1\n");
    second.nodes.kill_all();
    CAF_REQUIRE_EQUAL(save_stopped(second.nodes, 1, rescued).status, 0);
  }
  served first(one_node);
  first.cli({}, "set both first\nset own 1\n");
  const auto refused = first.cli({"restore", rescued}, "", 1);
  CAF_CHECK(has(refused, "import - nx") && !refused.contains("data directories"));
  CAF_CHECK(has(first.cli({"backup", "show", rescued, "st"}), ": 1 key\n"));
  first.cli({"import", "-", "nx"}, first.nodes.run_cli(1, {"backup", "show", rescued}).output);
  CAF_CHECK_EQUAL(first.keys(), "both=first\nown=1\nstray=1\n");
  first.cli({"etcd", "import", "-", "nx"}, first.nodes.run_cli(1, {"backup", "show", rescued, "etcd"}).output);
  CAF_CHECK_EQUAL(first.as_json("etcd get e").value("value", ""), "1");
}

CAF_TEST(a shorter keep frees a full disk) {
  const temporary_directory folder;
  const auto archive = (folder.path() / "disk").string();
  const auto disk = small_disk::mount(archive, 4 << 20);
  if (!disk) return;
  served here(one_node);
  here.cli({"set", "a", "1"});
  for (int round = 0; round < 4; ++round) here.cli({"backup", archive, "full", "1ms", "keep", "14d"});
  disk->fill();
  CAF_CHECK(has(here.cli({"backup", archive, "keep", "14d"}, "", 1), "give a shorter time after keep"));
  CAF_CHECK(has(here.cli({"backup", archive, "keep", "1ms"}), " outdated files; the folder now begins with " + archive));
}

CAF_TEST(an undo that gives up says what it has written) {
  served here(one_node);
  auto writer = connect_or_fail(here.nodes.endpoints(), milliseconds(20'000));
  for (int i = 0; i < 120; ++i) must(writer.set({.key = "app/" + std::to_string(100 + i), .value = std::string(20'000, 'v')}));
  const auto good = here.now();
  here.cli({"delete", "by", "prefix", "app/", "yes"});
  must(writer.set({.key = "app/visits", .value = "0"}));
  std::jthread visits([&](const std::stop_token& stop) {
    for (int i = 1; !stop.stop_requested(); ++i)
      static_cast<void>(writer.set({.key = "app/visits", .value = std::to_string(i)}));
  });
  // The writer may pause for long enough on a busy machine, and then the undo succeeds.
  const auto ran = here.nodes.run_cli(1, {"--timeout", "20s", "undo", "by", "prefix", "app/", "as", "of", good, "yes"});
  const auto said = ran.output + ran.error;
  CAF_CHECK(has(said, ran.status == 0 ? "121 keys written" : "such as app/visits"));
  CAF_REQUIRE(has(said, "to undo this: undo by prefix app/ as of "));
  const auto before = std::to_string(moment_in(said).value);
  here.cli({"undo", "by", "prefix", "app/", "as", "of", before, "except", "app/visits", "yes"});
  CAF_CHECK_EQUAL(here.cli({"count", "app/1"}), "0 keys\n");
  CAF_CHECK(
      has(here.cli({"undo", "by", "prefix", "app/", "as", "of", good, "except", "app/visits", "except", "app/100", "yes"}),
          "119 keys written"));
  visits.request_stop();
  visits.join();

  here.cli({"undo", "by", "prefix", "app/", "as", "of", good, "yes"});
  CAF_CHECK(has(here.cli({}, "set app/held v session\nset app/100 changed\nundo by prefix app/ as of " + good + " yes\n"),
                "1 key written; 0 restored, 1 changed, 0 deleted; keys of sessions stay as they are: 1; to undo this"));
}

CAF_TEST(the memory of undo and of restores from a pipe does not grow with the keys) {
  const temporary_directory folder;
  const auto file = (folder.path() / "all.zst").string();
  served here({.nodes = 1, .node_arguments = {"--partitions", "4", "--election-timeout", "3000"}});
  // Returns the most memory that the command had, in KiB. Its input is the backup.
  const auto peak_of = [&](std::vector<std::string> words) {
    words.insert(words.begin(), {cli_program(), "--connect", here.nodes.endpoint(1), "--timeout", "20s"});
    process running(words, {file, {}, {}});
    std::size_t peak = 0;
    for (; running.is_running(); std::this_thread::sleep_for(milliseconds(5))) {
      const auto status = read_file("/proc/" + std::to_string(running.id()) + "/status");
      if (const auto at = status.find("VmHWM:"); at != std::string::npos && status.contains("kahuna-cli"))
        peak = std::stoull(status.substr(at + 6));
    }
    CAF_CHECK(running.wait(milliseconds(0)).value().status == 0);
    return peak;
  };
  auto writer = connect_or_fail(here.nodes.endpoints(), milliseconds(20'000));
  prng draw(5);
  std::vector<std::vector<std::size_t>> peaks;
  for (const int keys : {800, 4'000}) {
    const auto bucket = "b" + std::to_string(keys);
    std::string value(20'000, '\0');
    for (int i = 0; i < keys; ++i) {
      // Each draw gives eight letters, out of the 64 that begin with the digits.
      for (std::size_t at = 0; at < value.size(); at += sizeof(std::uint64_t)) {
        const std::uint64_t letters = (draw.next() & 0x3f3f'3f3f'3f3f'3f3f) + 0x3030'3030'3030'3030;
        std::memcpy(&value[at], &letters, sizeof letters);
      }
      must(writer.set({.key = bucket + '/' + std::to_string(i), .value = value}));
    }
    const auto good = here.now();
    here.cli({"--timeout", "20s", "backup", file});
    auto& peak = peaks.emplace_back();
    for (const auto& command : std::vector<std::vector<std::string>>{
             {"--format", "json", "undo", "by", "prefix", bucket + '/', "as", "of", good, "yes"},
             {"undo", "by", "bucket", bucket, "as", "of", good, "yes"},
             {"restore", "-", "by", "prefix", bucket + '/', "yes"}}) {
      here.cli({"--timeout", "20s", "delete", "by", "prefix", bucket + '/', "yes"});
      peak.push_back(peak_of(command));
      CAF_CHECK(
          has(here.cli({"--timeout", "20s", "restore", file, "by", "prefix", bucket + '/'}), "all keys are as in the backup"));
    }
  }
  for (std::size_t command = 0; command < peaks[0].size(); ++command) {
    CAF_MESSAGE(peaks[0][command] << " KiB for 16 MB, " << peaks[1][command] << " KiB for 80 MB");
    CAF_CHECK_LESS(peaks[1][command], peaks[0][command] * 3 / 2);
  }
}

CAF_TEST(the commands of the manual keep encrypted copies and restore them) {
  if (run({"/bin/sh", "-c", "command -v age && command -v rclone"}).status != 0) {
    CAF_MESSAGE("skipped: age or rclone is not installed");
    return;
  }
  const temporary_directory folder;
  const auto top = folder.path().string();
  const auto blocks = commands_of_section("Keeping encrypted copies");
  CAF_REQUIRE_EQUAL(blocks.size(), 5u);
  const auto shell = [&](const served& at, const std::string& commands) {
    const auto setting =
        "set -e; cd " + top + "; export PATH=" + programs_folder() + ":$PATH KAHUNA_CONNECT=" + at.nodes.endpoint(1) +
        " RCLONE_CONFIG=rclone.conf RCLONE_CONFIG_OFFSITE_TYPE=alias RCLONE_CONFIG_OFFSITE_REMOTE=" + top + "/remote\n";
    const auto ran = run({"/bin/bash", "-c", setting + std::regex_replace(commands, std::regex("/backup/"), "backup/")});
    if (ran.status != 0) CAF_ERROR(commands << ran.error);
    return ran.error;
  };
  served old(one_node);
  old.cli({"set", "a", "1"});
  shell(old, "mkdir backup\n" + blocks[0] + blocks[1]);
  CAF_CHECK(has(shell(old, blocks[3]), "1 file with 1 line whole"));
  for (const std::string commands : {"set b 2\n", "delete a\nset c 3\n", "set d 4\ncluster set mode read-only\n"}) {
    old.cli({}, commands);
    shell(old, "kahuna-cli backup backup\n" + blocks[2]);
  }
  served here(one_node);
  CAF_CHECK(has(shell(here, blocks[4]), "3 keys restored"));
  CAF_CHECK_EQUAL(here.keys(), old.keys());
  CAF_CHECK(
      has(shell(here, "! cat backup/*.zst | head -c -1 | kahuna-cli restore - by prefix '' yes"), "the backup is damaged"));
}

// KAHUNA_FULL=1: as the timer does it, once a minute.
CAF_TEST(every moment of a cluster under load comes back in another one) {
  const bool is_full = std::getenv("KAHUNA_FULL") != nullptr;
  const auto pause = is_full ? milliseconds(60'000) : milliseconds(300);
  const temporary_directory folder;
  const auto archive = folder.path().string();
  prng draw(36);
  served old({.nodes = 3, .node_arguments = {"--partitions", "5"}});
  recorded_load load(old.nodes.endpoints());
  std::string endpoints;
  for (const auto& endpoint : old.nodes.endpoints()) endpoints += (endpoints.empty() ? "" : ",") + endpoint;
  const auto back_up = [&] {
    const auto ran = run({cli_program(), "--connect", endpoints, "--timeout", "20s", "backup", archive, "keep", "14d"});
    if (ran.status != 0) CAF_FAIL(ran.error);
    return moment_in(ran.error);
  };
  const auto first = back_up();
  for (int round = 0; round < (is_full ? 10 : 3); ++round) {
    const auto victim = 1 + static_cast<int>(draw.below(3));
    old.nodes.kill(victim);
    std::this_thread::sleep_for(pause);
    back_up();
    old.nodes.start_all_and_wait();
  }
  load.stop();
  old.cli({"cluster", "set", "mode", "read-only"});
  const auto last = back_up();
  CAF_MESSAGE(load.changes() << " changes, " << load.unsure().size() << " keys left out");
  CAF_CHECK_GREATER(load.changes(), 100u);

  served other({.nodes = 1, .node_arguments = {"--partitions", "7"}});
  auto reader = connect_or_fail(other.nodes.endpoints(), milliseconds(20'000));
  const auto spaces = {kahuna::kv::durability::persistent, kahuna::kv::durability::etcd};
  const auto is_as_of = [&](kahuna::timestamp moment) {
    for (const auto space : spaces) {
      recorded_load::state found;
      for (const auto& key : must(reader.scan_by_prefix("", {.space = space})).items)
        if (space != kahuna::kv::durability::etcd || !load.unsure().contains(key.key)) found[key.key] = key.value.str();
      const auto expected = load.at(moment, space);
      CAF_REQUIRE_GREATER(expected.size(), 2u);
      if (found == expected) continue;
      for (const auto& [key, value] : expected)
        if (!found.contains(key) || found.at(key) != value) CAF_MESSAGE(key << " was " << value);
      return false;
    }
    return true;
  };
  other.cli({"restore", archive});
  CAF_CHECK(is_as_of(last));
  for (int compared = 0; compared < 5;) {
    const kahuna::timestamp moment{first.value + draw.below(last.value - first.value)};
    // At first the load has written little.
    if (std::ranges::any_of(spaces, [&](auto space) { return load.at(moment, space).size() <= 2; })) continue;
    ++compared;
    const auto as_of = std::to_string(moment.value);
    other.cli({"restore", archive, "by", "prefix", "", "as", "of", as_of, "yes"});
    other.cli({"restore", archive, "etcd", "by", "prefix", "", "as", "of", as_of, "yes"});
    CAF_CHECK(is_as_of(moment));
  }
}
