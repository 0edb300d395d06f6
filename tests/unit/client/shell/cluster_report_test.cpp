#define CAF_SUITE cli_cluster_report
#include "client/shell/cluster_verification.hpp"
#include "client/shell/output/cluster_report.hpp"

#include <nlohmann/json.hpp>

#include "caf/test/unit_test.hpp"
#include "client/shell/output/newcomer.hpp"
#include "client/shell/output/output.hpp"
#include "client/shell/output/overview_report.hpp"
#include "core/routing/history_rules.hpp"
#include "messages/node_report.hpp"

using namespace kahuna;
using namespace kahuna::shell;
using namespace std::chrono_literals;

namespace {

client::replica_state at(raft::role_kind role, std::uint64_t commit, std::uint64_t applied, std::optional<std::uint64_t> lag) {
  return {role, 4, commit, applied, lag, "node 1 leader"};
}

// n2 is down; partition 1 has no leader where `is_impaired`.
client::cluster_overview two_nodes(bool is_down, bool is_impaired) {
  client::cluster_overview overview{
      "00ff", "n1", {{"n1", "127.0.0.1:4870", true, 1, 2}, {"n2", "10.0.0.2:4870", !is_down, 0, 2}}, {}};
  client::partition_overview partition{0, "n1", 4, {{"n1", at(raft::role_kind::leader, 1200, 1200, 0)}, {"n2", std::nullopt}}};
  if (!is_down) partition.replicas[1].state = at(raft::role_kind::follower, 1190, 1180, 20);
  overview.partitions.push_back(partition);
  if (is_impaired)
    overview.partitions.push_back(
        {1, std::nullopt, 7, {{"n1", at(raft::role_kind::candidate, 3, 3, std::nullopt)}, {"n2", std::nullopt}}});
  for (std::uint32_t i = 0; i < 2; ++i) {
    overview.members[i].number = i + 1;
    for (auto& known : overview.partitions) known.replicas[i].number = i + 1;
  }
  return overview;
}

std::string formatted(outcome what, output_style style = {}) {
  return format_answer({"cluster", std::nullopt, std::move(what), 12ms}, style);
}

}  // namespace

CAF_TEST(tables are aligned) {
  CAF_CHECK_EQUAL(formatted(cluster_answer{two_nodes(true, true)}),
                  "node  address         state  leads  holds  version\n"
                  "n1    127.0.0.1:4870  alive  1      2      ?\n"
                  "n2    10.0.0.2:4870   down   0      2      ?\n"
                  "\n"
                  "partition  leader  term  committed  replicas  lag\n"
                  "0          n1      4     1200       n1 n2     0 ?\n"
                  "1          none    7     ?          n1 n2     ? ?\n"
                  "impaired 12ms\n");
  const auto alone = formatted(cluster_answer{two_nodes(false, false)}, {output_format::console, list_footer::hidden});
  CAF_CHECK(alone.ends_with("0 20\n"));
}

CAF_TEST(leaders outside the preferred zone are a trouble) {
  auto overview = two_nodes(false, false);
  overview.leaders.zone = "east";
  CAF_CHECK(judge(overview).text.starts_with("degraded: leader-zone east: no member is in this zone"));
  overview.members[1].zone = "east";
  CAF_CHECK(judge(overview).text.starts_with("degraded: leader-zone east: other zones lead 1 partition;"));
  overview.partitions[0].leader = "n2";
  CAF_CHECK_EQUAL(judge(overview).word, "healthy");
  // The zone has no replica of this partition.
  overview.partitions[0].leader = "n1";
  overview.partitions[0].replicas.pop_back();
  CAF_CHECK_EQUAL(judge(overview).word, "healthy");
}

CAF_TEST(a member that leaves and its successor of the same name are told apart) {
  auto overview = two_nodes(true, false);
  overview.members[1].state = routing::member_state::leaving;
  overview.members.push_back({"n2", "10.0.0.2:4870", true, 0, 1, routing::member_state::active});
  overview.members.back().number = 4;
  overview.partitions[0].replicas.push_back({"n2", at(raft::role_kind::follower, 1190, 1180, 20), 4});
  CAF_CHECK_EQUAL(formatted(cluster_answer{overview}, {output_format::console, list_footer::hidden}),
                  "node  address         state          leads  holds  version\n"
                  "n1    127.0.0.1:4870  alive          1      2      ?\n"
                  "n2#2  10.0.0.2:4870   down, leaving  0      2      ?\n"
                  "n2#4  10.0.0.2:4870   alive          0      1      ?\n"
                  "\n"
                  "partition  leader  term  committed  replicas      lag\n"
                  "0          n1      4     1200       n1 n2#2 n2#4  0 ? 20\n");
}

CAF_TEST(status says whether the cluster serves) {
  CAF_CHECK_EQUAL(formatted(status_answer{two_nodes(false, false)}),
                  "answered by  n1\n"
                  "cluster      00ff\n"
                  "nodes        2 of 2 alive\n"
                  "partitions   1, 0 without a leader\n"
                  "formats      9\n"
                  "healthy: every node answers and every partition has a leader 12ms\n");
  const auto degraded = formatted(status_answer{two_nodes(true, false)});
  CAF_CHECK(degraded.find("nodes        1 of 2 alive, down: n2\n") != std::string::npos);
  CAF_CHECK(degraded.ends_with("\ndegraded: n2 does not answer; every partition has a leader 12ms\n"));
  const auto impaired = formatted(status_answer{two_nodes(true, true)});
  CAF_CHECK(impaired.ends_with("\nimpaired: 1 partition has no leader; n2 does not answer 12ms\n"));
}

CAF_TEST(status says how many nodes may fail) {
  const auto shows = [](const client::cluster_overview& overview, const std::string& line) {
    return formatted(status_answer{overview}).find("\nreplicas     " + line + '\n') != std::string::npos;
  };
  auto overview = two_nodes(false, false);
  overview.replication_factor = 3;
  CAF_CHECK(shows(overview, "2 of each partition (replication factor 3); no node may fail"));
  overview.replication_factor = 2;
  overview.failures_survived = 2;
  CAF_CHECK(shows(overview, "2 of each partition; 2 nodes may fail"));
  overview.members[1].is_alive = false;
  overview.failures_survived = 1;
  CAF_CHECK(shows(overview, "2 of each partition; 1 more node may fail"));
  overview.failures_survived = 0;
  overview.partitions[0].lacks_quorum = true;
  CAF_CHECK(shows(overview, "2 of each partition; 1 partition has no quorum"));
}

CAF_TEST(differing options are a warning that leaves the verdict alone) {
  auto overview = two_nodes(false, false);
  const auto says = [&](const std::string& text) { return formatted(status_answer{overview}).find(text) != std::string::npos; };
  overview.members[0].common_options = std::vector<std::string>{"--election-timeout 1s", "--logs own"};
  CAF_CHECK(!says("options"));
  overview.members[1].common_options = std::vector<std::string>{"--election-timeout 1s"};
  CAF_CHECK(says("\noptions      n1 has --logs own, but n2 does not; give all nodes the same value\nhealthy"));
  CAF_CHECK(!says("--election-timeout"));
}

CAF_TEST(an addition beyond the replicas offers both ways to grow) {
  const auto note = [](std::size_t members, std::uint32_t factor) {
    client::cluster_overview overview;
    overview.members.resize(members);
    overview.replication_factor = factor;
    return note_on_addition(overview);
  };
  CAF_CHECK_EQUAL(note(3, 3), "");
  CAF_CHECK_EQUAL(note(5, 5), "");
  CAF_CHECK_EQUAL(note(4, 5), "");
  CAF_CHECK_EQUAL(note(3, 1), "the data will be spread, which adds capacity; each partition keeps 1 replica, so still no node may fail\nyou can instead let every node "
                              "hold everything, so that 1 of 3 nodes may fail\nfor that, before you start the node, run: cluster set replication-factor 3");
  CAF_CHECK_EQUAL(note(4, 3), "the data will be spread, which adds capacity; each partition keeps 3 replicas, so still only 1 node may fail\nyou can instead let every node "
                              "hold everything, so that 2 of 5 nodes may fail\nfor that, before you start the node, run: cluster set replication-factor 5\nthen add one more node");
  CAF_CHECK_EQUAL(note(5, 3) + "\nthen add one more node", note(4, 3));
  CAF_CHECK_EQUAL(note(10, 9), "the data will be spread, which adds capacity; each partition keeps 9 replicas, so still only 4 nodes may fail");
}

CAF_TEST(an addition to a cluster with zones reminds of the option) {
  client::cluster_overview overview;
  overview.members.resize(2);
  overview.members[0].zone = "a";
  overview.members[1].state = routing::member_state::joining;
  CAF_CHECK_EQUAL(note_on_addition(overview), "the members have zones, so start the node with --zone");
}

CAF_TEST(an addition says when transactions cost more) {
  const auto says_so = [](std::size_t members, std::size_t partitions, routing::leader_choice choice = {}) {
    client::cluster_overview overview;
    overview.members.resize(members);
    overview.partitions.resize(partitions);
    overview.replication_factor = 3;
    overview.leaders.choice = choice;
    return note_on_addition(overview).find("transactions over several buckets cost more") != std::string::npos;
  };
  CAF_CHECK(says_so(4, 16));
  CAF_CHECK(!says_so(3, 16));
  CAF_CHECK(says_so(5, 16));
  CAF_CHECK(!says_so(4, 1));
  CAF_CHECK(!says_so(4, 16, routing::leader_choice::spread));
}

CAF_TEST(a change says when it lets no node fail) {
  const auto note = [](std::size_t members, std::uint32_t factor) {
    client::cluster_overview overview;
    overview.members.resize(members);
    overview.replication_factor = factor;
    return note_on_few_replicas(overview);
  };
  CAF_CHECK_EQUAL(note(3, 3), "");
  CAF_CHECK_EQUAL(note(3, 5), "");
  CAF_CHECK_EQUAL(note(3, 2), "each partition has 2 replicas, so no node may fail, and a failed node can't be removed or replaced; "
                              "to survive the loss of one, run: cluster set replication-factor 3");
  CAF_CHECK(note(2, 3).ends_with("to survive the loss of one, grow to 3 nodes"));
  CAF_CHECK(note(2, 1).ends_with("grow to 3 nodes and run: cluster set replication-factor 3"));
}

CAF_TEST(a verification names the replicas that are not like the majority) {
  using names = std::vector<std::string>;
  constexpr timestamp now{9}, earlier{8};
  const auto compare = [&](const std::vector<kv::replica_digest>& digests) {
    client::partition_overview partition;
    for (const auto& digest : digests) {
      partition.replicas.push_back({"n" + std::to_string(partition.replicas.size() + 1), client::replica_state{}});
      partition.replicas.back().state->digest = digest;
    }
    return compare_replicas(partition, now);
  };
  const kv::replica_digest one{now, now, 5, 1, true}, other{now, now, 5, 2, true};
  CAF_CHECK_EQUAL(compare({one, one, one}).agreeing, (names{"n1", "n2", "n3"}));
  CAF_CHECK_EQUAL(compare({other, one, one}).differing, (names{"n1"}));
  CAF_CHECK_EQUAL(compare({one, other}).differing, (names{"n1", "n2"}));
  const auto unfinished = compare({one, {now, now, 3, 7}, {earlier, earlier, 5, 2, true}, {now, earlier, 5, 2, true}, {.is_damaged = true}});
  CAF_CHECK_EQUAL(unfinished.awaited, (names{"n2", "n3"}));
  CAF_CHECK_EQUAL(unfinished.missed, (names{"n4"}));
  CAF_CHECK_EQUAL(unfinished.damaged, (names{"n5"}));
  CAF_CHECK(unfinished.differing.empty());
}

CAF_TEST(members on their way in or out are counted by whether they answer) {
  auto overview = two_nodes(true, false);
  overview.members[1].state = routing::member_state::leaving;
  overview.members.push_back({"n3", "10.0.0.3:4870", false, 0, 0, routing::member_state::joining});
  const auto text = formatted(status_answer{overview});
  CAF_CHECK(text.find("nodes        1 of 3 alive, down: n2, awaited: n3\n") != std::string::npos);
  CAF_CHECK(text.ends_with("\ndegraded: n2 does not answer; every partition has a leader 12ms\n"));
  // Once it holds nothing, it may be gone.
  overview.members[1].replicas = 0;
  CAF_CHECK(formatted(status_answer{overview}).find("\nhealthy: ") != std::string::npos);
}

CAF_TEST(progress is shown without a warning) {
  const output_style json_style{output_format::json, list_footer::shown};
  const auto has = [](const std::string& text, const std::string& part) { return text.find(part) != std::string::npos; };
  auto overview = two_nodes(false, false);
  CAF_CHECK(!has(formatted(status_answer{overview}), "progress") && !has(formatted(status_answer{overview}, json_style), "catching_up"));
  overview.partitions_to_move = 36;
  overview.members[1].progress = client::member_progress{12, 48, 1, 3200, 23U << 20U};
  overview.partitions[0].replicas[1].is_being_copied = true;
  CAF_CHECK(has(formatted(status_answer{overview}), "\nprogress     36 partitions to move\n"
                                                    "progress     n2: 12 of 48 replicas up to date, 1 being copied, 3200 entries behind, 23MiB received\n"));
  CAF_CHECK_EQUAL(judge(overview).word, "healthy");
  for (const auto& row : status_rows(overview)) CAF_CHECK(row.back().t == tone::plain);
  const std::string figures = R"("replicas_up_to_date":12,"replicas_wanted":48,"replicas_being_copied":1,"entries_behind":3200,"bytes_received":24117248})";
  CAF_CHECK(has(formatted(status_answer{overview}, json_style), R"("partitions_to_move":36,"catching_up":[{"id":"n2","number":2,)" + figures + "]"));
  const auto listed = formatted(cluster_answer{overview}, json_style);
  CAF_CHECK(has(listed, R"("progress":{)" + figures) && has(listed, R"("being_copied_to":[2])"));
}

CAF_TEST(the building of an index is shown as progress) {
  auto overview = two_nodes(false, false);
  overview.members[1].index_built_percent = 40;
  CAF_CHECK(formatted(status_answer{overview}).find("\nprogress     n2: its index is 40% built\n") != std::string::npos);
  CAF_CHECK(formatted(status_answer{overview}, {output_format::json, list_footer::shown})
                .find(R"("building_index":[{"id":"n2","number":2,"percent":40}])") != std::string::npos);
  CAF_CHECK_EQUAL(judge(overview).word, "healthy");
}

CAF_TEST(a planned change of leader impairs nothing) {
  auto overview = two_nodes(false, true);
  CAF_CHECK_EQUAL(judge(overview).word, "impaired");
  overview.partitions[1].is_between_leaders = true;
  CAF_CHECK_EQUAL(judge(overview).text, "healthy: every node answers and a planned move changes the leader of 1 partition");
  for (const auto& row : status_rows(overview)) CAF_CHECK(row.back().t == tone::plain);
  overview.partitions[0].leader.reset();
  CAF_CHECK_EQUAL(judge(overview).text, "impaired: 2 partitions have no leader");
}

CAF_TEST(what the cluster keeps of history is shown) {
  const output_style json_style{output_format::json, list_footer::shown};
  CAF_CHECK_EQUAL(formatted(settings_answer{{std::nullopt, 90'000'000}, true}),
                  "history-max-age        25h\n"
                  "history-max-revisions  not set: each node uses its own option\n"
                  "leaders                auto\n"
                  "set 12ms\n");
  CAF_CHECK_EQUAL(formatted(settings_answer{{7, 0}, false}),
                  "history-max-age        off\n"
                  "history-max-revisions  7\n"
                  "leaders                auto\n"
                  "3 settings 12ms\n");
  CAF_CHECK_EQUAL(formatted(settings_answer{{}, true, {routing::leader_choice::spread}}, json_style),
                  R"({"op":"cluster","status":"set","leaders":"spread","elapsed_ms":12.0})"
                  "\n");
  const settings_answer with_zone{{}, false, {.zone = "east"}};
  CAF_CHECK(formatted(with_zone).ends_with("leader-zone            east\n4 settings 12ms\n"));
  CAF_CHECK(formatted(with_zone, json_style).find(R"("leader_zone":"east")") != std::string::npos);
  CAF_CHECK_EQUAL(formatted(drain_answer{"n2"}), "n2 leads nothing until its next start 12ms\n");
  CAF_CHECK_EQUAL(formatted(drain_answer{"n2"}, json_style),
                  R"({"op":"cluster","status":"drained","node":"n2","elapsed_ms":12.0})"
                  "\n");
  CAF_CHECK_EQUAL(formatted(settings_answer{{std::nullopt, 90'000'000}, true}, json_style),
                  R"({"op":"cluster","status":"set","history_max_age_ms":90000000,"elapsed_ms":12.0})"
                  "\n");
  auto overview = two_nodes(false, false);
  overview.history = {7, std::uint64_t{30} * 86'400'000};
  overview.history_since_ms = 1'000;
  CAF_CHECK(formatted(status_answer{overview})
                .find("history      kept for 30d; at most 7 revisions of a key; since 1970-01-01 00:00:01 UTC\n") !=
            std::string::npos);
  const auto status = nlohmann::json::parse(formatted(status_answer{overview}, json_style));
  CAF_CHECK_EQUAL(status.value("history_max_revisions", 0), 7);
  CAF_CHECK_EQUAL(status.value("history_max_age_ms", std::uint64_t{0}), std::uint64_t{2'592'000'000});
}

CAF_TEST(status says how many partitions share a log) {
  using routing::log_state;
  const output_style json_style{output_format::json, list_footer::shown};
  auto overview = two_nodes(false, false);
  CAF_CHECK_EQUAL(formatted(status_answer{overview}).find("logs"), std::string::npos);
  for (std::uint32_t id = 1; id < 4; ++id) overview.partitions.push_back({id, "n1", 4, {}});
  overview.partitions[1].log = overview.partitions[2].log = log_state::shared;
  overview.partitions[3].log = log_state::joining;
  CAF_CHECK(formatted(status_answer{overview}).find("\nlogs         2 shared, 1 joining (4 partitions in 2 logs)\n") != std::string::npos);
  CAF_CHECK(formatted(status_answer{overview}, json_style).find(R"("logs":{"shared":2,"joining":1})") != std::string::npos);
  CAF_CHECK(formatted(cluster_answer{overview}, json_style).find(R"("log":"joining")") != std::string::npos);
  overview.partitions[3].log = log_state::shared;
  CAF_CHECK(formatted(status_answer{overview}).find("\nlogs         one for all partitions\n") != std::string::npos);
  overview.partitions[3].log = log_state::returning;
  CAF_CHECK(formatted(status_answer{overview}).find("\nlogs         2 shared, 1 returning (4 partitions in 1 log)\n") != std::string::npos);
}

CAF_TEST(a partition is described) {
  const auto overview = two_nodes(true, false);
  CAF_CHECK_EQUAL(formatted(partition_answer{overview.partitions[0], true}),
                  "replica  role             term  committed  applied  lag\n"
                  "n1       leader           4     1200       1200     0\n"
                  "n2       does not answer\n"
                  "n1: node 1 leader\n"
                  "partition 0 led by n1 12ms\n");
}

CAF_TEST(a partition in a shared log has the same term in both tables) {
  auto overview = two_nodes(false, false);
  auto& partition = overview.partitions[0];
  constexpr auto epoch = 3 * routing::shared_term_bit;
  partition.term = epoch + 1'000'004;
  for (auto& replica : partition.replicas) {
    replica.state->term = partition.term;
    replica.state->commit_index += epoch;
    replica.state->applied_index += epoch;
  }
  CAF_CHECK_EQUAL(cluster_tables(overview, false), cluster_tables(two_nodes(false, false), false));
  CAF_CHECK_EQUAL(partition_table(partition, false, false),
                  "replica  role      term  committed  applied  lag\n"
                  "n1       leader    4     1200       1200     0\n"
                  "n2       follower  4     1190       1180     20\n");
}

CAF_TEST(zones are the last column) {
  auto overview = two_nodes(true, false);
  overview.members[1].zone = overview.partitions[0].replicas[1].zone = "b";
  CAF_CHECK(cluster_tables(overview, false).starts_with("node  address         state  leads  holds  version  zone\n"
                                                        "n2    10.0.0.2:4870   down   0      2      ?        b\n"
                                                        "n1    127.0.0.1:4870  alive  1      2      ?        -\n"));
  CAF_CHECK_EQUAL(partition_table(overview.partitions[0], false, false),
                  "replica  role             term  committed  applied  lag  zone\n"
                  "n1       leader           4     1200       1200     0    -\n"
                  "n2       does not answer                                 b\n");
  const output_style as_json{output_format::json, list_footer::shown};
  const auto members = nlohmann::json::parse(formatted(cluster_answer{overview}, as_json))["members"];
  CAF_CHECK(!members[0].contains("zone") && members[1].value("zone", "") == "b");
  CAF_CHECK(formatted(partition_answer{overview.partitions[0]}, as_json).find(R"("answered":false,"zone":"b")") != std::string::npos);
}

CAF_TEST(status says whether a zone may fail) {
  auto overview = two_nodes(false, false);
  const auto shows = [&](const std::string& line, const std::string& fields) {
    return status_lines(overview, false).find("\nzones        " + line + '\n') != std::string::npos &&
           formatted(status_answer{overview}, {output_format::json, list_footer::shown}).find(fields) != std::string::npos;
  };
  overview.members[0].zone = "a";
  CAF_CHECK(shows("a (n1); n2 has no zone, so start each node with --zone",
                  R"("nodes_without_zone":["n2"],"zones":{"a":{"nodes":["n1"],"may_fail":false}})"));
  overview.members[1].state = routing::member_state::joining;
  CAF_CHECK(shows("a (n1); any one zone may fail", R"("zones":{"a":{"nodes":["n1"],"may_fail":true}})"));
  overview.members[1].zone = "b";
  overview.vital_zones = {"b"};
  CAF_CHECK(shows("a (n1), b (n2); b must not fail", R"("may_fail":true},"b":{"nodes":["n2"],"may_fail":false})"));
  overview.vital_zones = {"a", "b"};
  CAF_CHECK(shows("a (n1), b (n2); no zone may fail", R"("may_fail":false},"b")"));
}

CAF_TEST(status names the zones that are down and the members that are leaving) {
  auto overview = two_nodes(true, false);
  const auto has = [&](const std::string& text) { return status_lines(overview, false).find(text) != std::string::npos; };
  overview.members[0].zone = overview.members[1].zone = "a";
  CAF_CHECK(!has("down zones") && !has("leaving"));
  overview.members[1].zone = "b";
  CAF_CHECK(has("\ndown zones   b\n"));
  overview.members[1].state = routing::member_state::leaving;
  CAF_CHECK(has("\nleaving      n2\n"));
}

CAF_TEST(json has the fields of the http port and more) {
  const output_style json_style{output_format::json, list_footer::shown};
  CAF_CHECK_EQUAL(
      formatted(cluster_answer{two_nodes(true, false)}, json_style),
      R"({"op":"cluster","status":"found","cluster_id":"00ff","node_id":"n1","members":[)"
      R"({"id":"n1","address":"127.0.0.1:4870","alive":true,"leads":1,"holds":2,"state":"active","number":1},)"
      R"({"id":"n2","address":"10.0.0.2:4870","alive":false,"leads":0,"holds":2,"state":"active","number":2}],)"
      R"("partitions":[{"id":0,"leader":"n1","term":4,"replicas":["n1","n2"],"commit_index":1200,"applied_index":1200,)"
      R"("lag":{"n1":0,"n2":null},"replica_numbers":[1,2]}],"elapsed_ms":12.0})"
      "\n");
  const auto status = nlohmann::json::parse(formatted(status_answer{two_nodes(true, true)}, json_style));
  CAF_CHECK_EQUAL(status.value("health", ""), "impaired");
  CAF_CHECK_EQUAL(status.value("nodes_alive", 0), 1);
  CAF_CHECK_EQUAL(status.value("partitions_without_leader", 0), 1);
  const auto overview = two_nodes(true, true);
  const auto described = nlohmann::json::parse(formatted(partition_answer{overview.partitions[1]}, json_style));
  CAF_CHECK(described["leader"].is_null());
  CAF_CHECK_EQUAL(described["replicas"][0].value("role", ""), "candidate");
  CAF_CHECK_EQUAL(described["replicas"][1].dump(), R"({"answered":false,"node":"n2"})");
}

CAF_TEST(colours are only where they are wanted) {
  output_style coloured;
  coloured.is_coloured = coloured.are_errors_coloured = true;
  CAF_CHECK_EQUAL(formatted(kv::set_response{true, 3, {}}, coloured), "\x1b[2mr3\x1b[0m set \x1b[2m12ms\x1b[0m\n");
  CAF_CHECK_EQUAL(formatted(error{errc::timeout, "late"}, coloured), "\x1b[31merror: timeout: late\x1b[0m\n");
  coloured.are_errors_coloured = false;
  CAF_CHECK_EQUAL(formatted(error{errc::timeout, "late"}, coloured), "error: timeout: late\n");
  CAF_CHECK(formatted(cluster_answer{two_nodes(true, true)}, coloured).find("\x1b[31mdown\x1b[0m") != std::string::npos);
  coloured.format = output_format::json;
  CAF_CHECK_EQUAL(formatted(cluster_answer{two_nodes(true, true)}, coloured).find('\x1b'), std::string::npos);
}

CAF_TEST(lists are aligned for a terminal alone) {
  client::key_list list{.items = {{.key = "a", .value = "1", .revision = 12},
                                  {.key = "gr\xc3\xbc\xc3\x9f"
                                          "e",
                                   .value = "2",
                                   .revision = 3}}};
  CAF_CHECK_EQUAL(formatted(list),
                  "r12 a 1\nr3 gr\xc3\xbc\xc3\x9f"
                  "e 2\n2 keys 12ms\n");
  output_style terminal;
  terminal.is_for_terminal = true;
  CAF_CHECK_EQUAL(formatted(list, terminal),
                  "r12 a     1\nr3  gr\xc3\xbc\xc3\x9f"
                  "e 2\n2 keys 12ms\n");
  // A very long key takes its own room and nobody else's.
  list.items[0].key = std::string(100, 'k');
  CAF_CHECK_EQUAL(formatted(list, terminal), "r12 " + std::string(100, 'k') +
                                                 " 1\nr3  gr\xc3\xbc\xc3\x9f"
                                                 "e 2\n2 keys 12ms\n");
}

CAF_TEST(what was abandoned) {
  CAF_CHECK_EQUAL(formatted(abandoned{true}), "abandoned; the write may still be applied 12ms\n");
  CAF_CHECK_EQUAL(formatted(abandoned{false}), "abandoned 12ms\n");
  CAF_CHECK_EQUAL(formatted(abandoned{true}, {output_format::json}),
                  R"({"op":"cluster","status":"abandoned","applied":"unknown","elapsed_ms":12.0})"
                  "\n");
}

CAF_TEST(a caret stands under the place) {
  CAF_CHECK_EQUAL(format_caret("set a", 6), "  set a\n       ^\n");
  CAF_CHECK_EQUAL(format_caret("nonsense", 1), "  nonsense\n  ^\n");
  CAF_CHECK_EQUAL(format_caret("", 1), "  \n  ^\n");
  CAF_CHECK_EQUAL(format_caret("a", 99), "  a\n   ^\n");
  // Columns of the terminal, not bytes; and nothing that it would obey.
  CAF_CHECK_EQUAL(format_caret("\"\xc3\xbc\" x", 6), "  \"\xc3\xbc\" x\n      ^\n");
  CAF_CHECK_EQUAL(format_caret("\t\x1b[2J x", 6), "  \\t\\x1b[2J x\n           ^\n");
  // Of a long line what is near.
  const auto cut = format_caret(std::string(500, 'a') + std::string(500, 'b'), 501);
  CAF_CHECK_EQUAL(cut, "  …" + std::string(36, 'a') + std::string(36, 'b') + "…\n  " + std::string(37, ' ') + "^\n");
}

CAF_TEST(members on their way in or out are told apart from those that are down) {
  auto overview = two_nodes(true, false);
  overview.members[1].state = routing::member_state::joining;
  const auto joining = cluster_tables(overview, false);
  CAF_CHECK(joining.find("n2    10.0.0.2:4870   awaited") != std::string::npos);
  CAF_CHECK_EQUAL(judge(overview).word, "healthy");
  overview.members[1].state = routing::member_state::leaving;
  CAF_CHECK(cluster_tables(overview, false).find("down, leaving") != std::string::npos);
  overview.members[1].is_alive = true;
  CAF_CHECK(cluster_tables(overview, false).find("alive, leaving") != std::string::npos);
}

CAF_TEST(the command that starts a new member is whole) {
  const auto start_command = [](const std::string& name, const std::string& address, const std::string& member, const std::string& certs, const std::string& zone = "") {
    newcomer node{name, address, {{"node-id", name}, {"listen", address}, {"join", member}}};
    if (!zone.empty()) node.options["zone"] = zone;
    return shell::start_command(node, certs);
  };
  CAF_CHECK_EQUAL(start_command("n4", "10.0.0.4:4870", "10.0.0.1:4870", ""),
                  "kahuna-node --node-id n4 --listen 10.0.0.4:4870 --join 10.0.0.1:4870 --data-dir /var/lib/kahuna --insecure");
  CAF_CHECK_EQUAL(start_command("n4", "10.0.0.4:4870", "10.0.0.1:4870", "certs/admin"),
                  "kahuna-node --node-id n4 --listen 10.0.0.4:4870 --join 10.0.0.1:4870 --data-dir /var/lib/kahuna --certs "
                  "/etc/kahuna/certs");
  for (const std::string certs : {"certs/admin", "certs/admin/"})
    CAF_CHECK_EQUAL(
        start_command("n4", "127.0.0.1:4876", "127.0.0.1:4870", certs),
        "kahuna-node --node-id n4 --listen 127.0.0.1:4876 --join 127.0.0.1:4870 --data-dir kahuna-data-n4 --certs certs/n4");
  CAF_CHECK_EQUAL(start_command("n4", "[::1]:4876", "[::1]:4870", "ann's $(id)/certs/admin", "a;b"),
                  "kahuna-node --node-id n4 --listen '[::1]:4876' --join '[::1]:4870' --data-dir kahuna-data-n4 --zone 'a;b' "
                  "--certs 'ann'\\''s $(id)/certs/n4'");
  for (const std::string word : {"", "*", "a?", "~", "a|b", "a&", "$a", "`a`", "<a", "#a", "!a", "{a,b}"})
    CAF_CHECK_EQUAL(shell_quoted(word), "'" + word + "'");
}

CAF_TEST(what became of a change of members is said) {
  using state = change_answer::state;
  const auto said = [](change_answer what, output_format format = output_format::console) {
    return format_answer({"cluster add", std::nullopt, std::move(what), 12ms}, {format, list_footer::shown});
  };
  CAF_CHECK_EQUAL(said({state::done, false, "n4", "", ""}), "n4 added 12ms\n");
  CAF_CHECK_EQUAL(said({state::done, true, "n4", "", ""}), "n4 removed 12ms\n");
  CAF_CHECK_EQUAL(said({state::done, false, "n2", "n4", ""}), "n2 replaced by n4 12ms\n");
  CAF_CHECK_EQUAL(said({state::waits_for_node, false, "n4", "", "kahuna-node --node-id n4"}),
                  "n4 added 12ms\nstart it with this command:\nkahuna-node --node-id n4\n");
  CAF_CHECK_EQUAL(said({state::waits_for_node, false, "n2", "n4", "x"}), "n4 will replace n2 12ms\nstart it with this command:\nx\n");
  CAF_CHECK_EQUAL(said({state::waits_for_node, false, "n4", "", "x"}, output_format::json),
                  R"({"op":"cluster add","status":"waiting","node":"n4","start":"x","elapsed_ms":12.0})"
                  "\n");
  CAF_CHECK_EQUAL(said({state::done, false, "n2", "n4", ""}, output_format::json),
                  R"({"op":"cluster add","status":"replaced","node":"n2","by":"n4","elapsed_ms":12.0})"
                  "\n");
}

CAF_TEST(who is let in is told where it is worth a word) {
  using messages::openness;
  auto overview = two_nodes(false, false);
  // As released programs know it, or nodes that listen on loopback alone: n2's address is another machine's, but it does not
  // say.
  CAF_CHECK(!admission_of(overview));
  CAF_CHECK(status_lines(overview, false).find("access ") == std::string::npos);
  // It says that others reach it, though the address that members use is one of its own machine.
  overview.members[0].openness = openness::open;
  CAF_REQUIRE(admission_of(overview).has_value());
  CAF_CHECK_EQUAL(std::string(admission_of(overview)->text), "open: whoever reaches n1 may read and change everything");
  overview.members[1].openness = openness::open;
  CAF_REQUIRE(admission_of(overview).has_value());
  CAF_CHECK_EQUAL(std::string(admission_of(overview)->text), "open: whoever reaches n1, n2 may read and change everything");
  CAF_CHECK(status_lines(overview, false).find("access       open: ") != std::string::npos);
  overview.members[0].openness = overview.members[1].openness = openness::secured;
  overview.members[1].certificate_until_ms = 1'777'636'803'000;
  CAF_CHECK_EQUAL(std::string(admission_of(overview)->text), "secured");
  CAF_CHECK(status_lines(overview, false).find("good until 2026-05-01 12:00:03 UTC (n2)") != std::string::npos);
  CAF_CHECK(formatted(status_answer{overview}, {output_format::json})
                .find(R"("access":"secured","certificates_until":1777636803000)") != std::string::npos);
  overview.members[0].openness = openness::also_plain;
  CAF_CHECK_EQUAL(std::string(admission_of(overview)->word), "also plain");
}

CAF_TEST(a cluster is not healthy while a restore has closed it) {
  auto overview = two_nodes(false, false);
  overview.partitions[0].mode = kv::partition_mode::read_only;
  CAF_CHECK_EQUAL(judge(overview).word, "healthy");
  overview.partitions[0].mode = kv::partition_mode::restoring;
  CAF_CHECK_EQUAL(judge(overview).word, "impaired");
  CAF_CHECK(status_lines(overview, false).find("if the restore was interrupted, run it again") != std::string::npos);
}

CAF_TEST(status shows the rules that matter and what they hold) {
  auto overview = two_nodes(false, false);
  const auto shows = [&](const std::string& text) { return status_lines(overview, false).find(text) != std::string::npos; };
  auto& rules = overview.history.rules = routing::default_rules();
  overview.history_usage = {{"", 10, 20}};
  overview.backups = {timestamp_at(1'700'000'000'000), timestamp_at(1'600'000'000'000)};
  CAF_CHECK(!shows("history"));
  overview.history_usage = {{"", 10, 20}, {"redis1:", 100, 200, 0, 1000}, {"redis2:", 1, 2, 0, 2000, 3000}};
  rules.back() = {"redis9:", 2, 60'000, false};
  CAF_CHECK(shows("history      redis0: to redis8:, redis10: to redis15: kept for 1h or less; since 1970-01-01 00:00:02 UTC; 101B live, 202B of history; "
                  "short disks took history at 1970-01-01 00:00:03 UTC\n"
                  "history      redis9: kept for 1m; at most 2 revisions of a key; no backups\n"
                  "history      other keys: 10B live, 20B of history\n"));
  CAF_CHECK(!shows("\nbackups"));
  rules.back().is_in_backups = true;
  CAF_CHECK(shows("the history of redis9: is too short for the moments between backups"));
  json::value status;
  put_status(status, overview);
  CAF_CHECK_EQUAL(status["history_rules"].back().dump(), R"({"prefix":"redis9:","max_age_ms":60000,"max_revisions":2,"backups":true,"or_less":false})");
  CAF_CHECK_EQUAL(status["history_usage"].back().dump(), R"({"prefix":"redis2:","live_bytes":1,"history_bytes":2,"disk_bytes":0,"since":2000,"given_up":3000})");
  CAF_CHECK(formatted(settings_answer{overview.history}).ends_with("redis9: 1m revisions 2\nleaders                auto\n5 settings 12ms\n"));
}

CAF_TEST(status shows the options in force and the losses of removed rules) {
  auto overview = two_nodes(false, false);
  const auto shows = [&](const std::string& text) { return status_lines(overview, false).find(text) != std::string::npos; };
  overview.history_options = {{0, 3'600'000}};
  overview.history_usage = {{"", 10, 20}, {"tmp/", 0, 0, 0, 2000}};
  overview.backups = {timestamp_at(1'700'000'000'000), timestamp_at(1'600'000'000'000)};
  CAF_CHECK(shows("history      tmp/ had a rule that was removed; since 1970-01-01 00:00:02 UTC\n"
                  "history      other keys: kept for 1h; 10B live, 20B of history\n"));
  CAF_CHECK(shows("the last two are further apart than the history reaches"));
  json::value status;
  put_status(status, overview);
  CAF_CHECK_EQUAL(status["history_max_age_ms"].dump(), "3600000");
}

CAF_TEST(status says that a full disk refuses writes) {
  auto overview = two_nodes(true, false);
  overview.members[0].is_disk_full = true;
  overview.partitions[0].takes_data = false;
  CAF_CHECK_EQUAL(judge(overview).text,
                  "impaired: writes that add data are refused in 1 partition, because the disk of n1 is full and n2 does not answer");
}

CAF_TEST(status warns if backups are further apart than the history reaches) {
  constexpr std::uint64_t hour_ms = 3'600'000, last_ms = 1'700'000'000'000;
  const auto warns = [&](std::uint64_t apart_ms, std::optional<std::uint64_t> age_ms_max, std::uint64_t history_since_ms) {
    auto overview = two_nodes(false, false);
    overview.backups = {timestamp_at(last_ms), timestamp_at(last_ms - apart_ms)};
    overview.history.age_ms_max = age_ms_max;
    overview.history_since_ms = history_since_ms;
    json::value status;
    put_status(status, overview);
    const bool is_shown = status_lines(overview, false).find("\nbackups ") != std::string::npos;
    CAF_CHECK_EQUAL(status.contains("backups_too_rare"), is_shown);
    return is_shown;
  };
  CAF_CHECK(warns(24 * hour_ms, hour_ms, 0));
  CAF_CHECK(warns(hour_ms, std::nullopt, last_ms + 1));
  CAF_CHECK(!warns(hour_ms / 2, hour_ms, last_ms - hour_ms));
  CAF_CHECK(!warns(24 * hour_ms, 0, 0));
}

CAF_TEST(members stand by zone with their disk and memory and uptime) {
  auto overview = two_nodes(false, false);
  overview.members[0].zone = "b";
  overview.members[1].zone = "a";
  overview.members[0].report = messages::node_report{{100ull << 30, 58ull << 30, 90 << 20, 256 << 20, 100'000'000}};
  CAF_CHECK(cluster_tables(overview, false)
                .starts_with("node  address         state  leads  holds  version  disk  free   memory  uptime  zone\n"
                             "n2    10.0.0.2:4870   alive  0      2      ?        ?     ?      ?       ?       a\n"
                             "n1    127.0.0.1:4870  alive  1      2      ?        42%   58GiB  90MiB   1d3h    b\n"));
  json::value cluster;
  put_cluster(cluster, overview);
  CAF_CHECK(cluster["members"][0].dump().ends_with(R"("disk_bytes":107374182400,"disk_free_bytes":62277025792,)"
                                                   R"("memory_bytes":94371840,"memory_budget_bytes":268435456,"uptime_ms":100000000})"));
  CAF_CHECK(!cluster["members"][1].contains("uptime_ms"));
}

CAF_TEST(the activity has a number for each interval and names the nodes without a report) {
  auto overview = two_nodes(false, false);
  overview.members[0].report = messages::node_report{.activity = {5, 7, {{6, {30, 20, 1}, 500, 2500}}}};
  json::value status;
  put_activity(status, overview);
  CAF_CHECK_EQUAL(status["activity"].dump(), R"({"from":50000,"interval_ms":10000,"reads":[0,30],"writes":[0,20],"errors":[0,1],)"
                                             R"("retries":[0,0],"median_ms":[null,0.5],"p99_ms":[null,2.5],"missing":["n2"]})");
}

CAF_TEST(the lines of status say which of them warn) {
  json::value status;
  put_status_lines(status, two_nodes(true, false));
  CAF_CHECK_EQUAL(status["lines"][2].dump(), R"({"name":"nodes","text":"1 of 2 alive, down: n2","warns":true})");
  CAF_CHECK_EQUAL(status["lines"][3].dump(), R"({"name":"partitions","text":"1, 0 without a leader","warns":false})");
  auto troubled = two_nodes(false, false);
  troubled.members[1].troubles = {"it is full"};
  troubled.members[1].trouble_kinds = {"disk"};
  put_status_lines(status, troubled);
  CAF_CHECK_EQUAL(status["lines"].back().dump(), R"({"name":"trouble","text":"n2: it is full","warns":true,"kind":"disk"})");
}
