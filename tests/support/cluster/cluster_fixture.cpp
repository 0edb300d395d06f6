#include "tests/support/cluster/cluster_fixture.hpp"

#include <signal.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <iterator>
#include <nlohmann/json.hpp>
#include <set>

#include "config/node_options.hpp"
#include "core/base/check.hpp"
#include "core/replica/leaders/layout.hpp"
#include "core/replica/logs/epoch.hpp"
#include "core/routing/log_state.hpp"
#include "core/routing/membership/placement.hpp"
#include "tests/support/cluster/certificates.hpp"
#include "tests/support/loads/load_pace.hpp"
#include "tests/support/socket.hpp"
#include "tests/support/callers/wire_client.hpp"

namespace kahuna::testing {

namespace {

// The smallest disk on which the stores have their normal sizes. It is nearly full below 4 GiB, however large the real one is.
const environment_setting disk_size("KAHUNA_TEST_DISK_GIB", "20");

// Both ways of running partitions, whatever machine this is. With KAHUNA_TEST_THREADS=N, most nodes have N threads.
std::string partition_threads_of(int node) {
  if (const char* given = std::getenv("KAHUNA_TEST_THREADS")) return node % 3 == 0 ? "0" : given;
  return node % 2 == 0 ? "2" : "0";
}

}  // namespace

std::optional<environment_setting> test_hooks_or_skip() {
#ifdef KAHUNA_FAULT_POINTS
  return std::optional<environment_setting>(std::in_place, "KAHUNA_BIN", std::nullopt);
#else
  std::puts("  -> skipped: this case needs the test hooks of a debug build");
  return std::nullopt;
#endif
}

std::string programs_folder() {
  const char* given = std::getenv("KAHUNA_BIN");
  return given != nullptr ? std::filesystem::absolute(given).string() : KAHUNA_BIN_DIR;
}

std::string node_program() { return programs_folder() + "/kahuna-node"; }
std::string cli_program() { return programs_folder() + "/kahuna-cli"; }

std::map<std::string, int> cluster_view::led() const {
  std::map<std::string, int> counts;
  for (const auto& partition : partitions)
    if (!partition.leader.empty()) ++counts[partition.leader];
  return counts;
}

bool cluster_view::has_leader_everywhere() const {
  return !partitions.empty() && std::none_of(partitions.begin(), partitions.end(), [](const auto& p) { return p.leader.empty(); });
}

cluster::cluster(cluster_options options) : options_(std::move(options)) {
  for (int node = 1; node <= options_.nodes; ++node) {
    members_.emplace_back();
    members_.back().port = free_port();
    members_.back().http_port = free_port();
  }
}

const cluster::member& cluster::at(int node) const { return members_.at(static_cast<std::size_t>(node - 1)); }
cluster::member& cluster::at(int node) { return members_.at(static_cast<std::size_t>(node - 1)); }

std::string cluster::endpoint(int node) const { return host(node) + ':' + std::to_string(at(node).port); }

std::vector<std::string> cluster::endpoints() const {
  std::vector<std::string> all;
  for (int node = 1; node <= size(); ++node) all.push_back(endpoint(node));
  return all;
}

int cluster::add_node() {
  members_.emplace_back();
  members_.back().port = free_port();
  members_.back().http_port = free_port();
  members_.back().is_founder = false;
  return size();
}

std::string cluster::initial_cluster() const {
  std::string text;
  for (int node = 1; node <= options_.nodes; ++node)
    text += (text.empty() ? "" : ",") + node_name(node) + "=" + endpoint(node);
  return text;
}

std::filesystem::path cluster::data_directory(int node) const { return directory_.path() / node_name(node); }

std::string cluster::log(int node) const { return read_file(directory_.path() / (node_name(node) + ".log")); }

std::vector<std::string> cluster::command(int node) {
  std::vector<std::string> words{at(node).program.empty() ? node_program() : at(node).program,
                                 "--node-id", node_name(node),
                                 "--listen", endpoint(node),
                                 "--http", host(node) + ':' + std::to_string(http_port(node)),
                                 "--data-dir", data_directory(node).string(),
                                 "--partition-threads", partition_threads_of(node)};
  if (at(node).is_founder) {
    words.insert(words.end(), {"--initial-cluster", initial_cluster()});
  } else {
    int running = 1;
    while (running < size() && (running == node || !is_running(running))) ++running;
    words.insert(words.end(), {"--join", endpoint(running)});
  }
  words.insert(words.end(), at(node).arguments.begin(), at(node).arguments.end());
  words.insert(words.end(), options_.node_arguments.begin(), options_.node_arguments.end());
  if (options_.network) {
    if (!std::ranges::contains(words, "--certs")) words.emplace_back("--insecure");
    const auto prefix = options_.network->prefix(node);
    words.insert(words.begin(), prefix.begin(), prefix.end());
  }
  return words;
}

void cluster::secure(int node, const certificates& by, std::vector<std::string> further) {
  if (administrator_.empty()) administrator_ = by.user("admin");
  further.insert(further.begin(), {"--certs", by.node(node_name(node))});
  set_arguments(node, std::move(further));
}

void cluster::secure_all(const certificates& by) {
  for (int node = 1; node <= size(); ++node) secure(node, by);
}

void cluster::start(int node) {
  KAHUNA_CHECK(!is_running(node), node);
  const auto log = directory_.path() / (node_name(node) + ".log");
  const auto& given = at(node).arguments;
  at(node).speaks_tls = std::find(given.begin(), given.end(), "--certs") != given.end();
  at(node).running.emplace(command(node), process_files{{}, log, log});
}

void cluster::start_all() {
  for (int node = 1; node <= size(); ++node)
    if (!is_running(node)) start(node);
}

void cluster::start_all_and_wait() {
  start_all();
  const auto is_decided = [&] { return !are_all_running() || wait_ready(milliseconds(0)); };
  // The time for much data depends on the machine's load, so the limit begins anew as long as snapshots arrive.
  const auto last_installed = [&] {
    std::vector<std::size_t> places;
    for (int node = 1; node <= size(); ++node) places.push_back(log(node).rfind("snapshot installed"));
    return places;
  };
  for (auto before = last_installed(); !eventually(std::chrono::seconds(60), is_decided, milliseconds(20));) {
    auto now = last_installed();
    KAHUNA_CHECK(now != before, "the cluster is not ready, and has made no progress for 60 s", last_words());
    before = std::move(now);
  }
  KAHUNA_CHECK(are_all_running(), "a node has exited", last_words());
}

bool cluster::are_all_running() {
  return std::ranges::all_of(members_, [](member& one) { return one.running && one.running->is_running(); });
}

std::string cluster::last_words() {
  std::string logs;
  for (int node = 1; node <= size(); ++node) {
    const auto log = this->log(node);
    logs += "\n--- " + node_name(node) + (is_ready(node) ? " (ready)" : is_running(node) ? " (not ready)" : " (ended)") + ", its last words:\n" +
            log.substr(log.size() - std::min<std::size_t>(log.size(), 2000));
  }
  return logs;
}

bool cluster::is_running(int node) { return at(node).running && at(node).running->is_running(); }

pid_t cluster::process_id(int node) const {
  KAHUNA_CHECK(at(node).running.has_value(), node);
  return at(node).running->id();
}

void cluster::kill(int node) {
  KAHUNA_CHECK(is_running(node), node, log(node));
  kill_unless_ended(node);
}

void cluster::kill_unless_ended(int node) {
  if (!is_running(node)) return;
  load_pace::before_fault();
  at(node).running->send(SIGKILL);
  KAHUNA_CHECK(at(node).running->wait(milliseconds(60'000)).has_value(), node);
}

void cluster::kill_all() {
  std::vector<int> victims;
  for (int node = 1; node <= size(); ++node)
    if (is_running(node)) victims.push_back(node);
  load_pace::before_fault();
  for (const int node : victims) at(node).running->send(SIGKILL);
  for (const int node : victims) KAHUNA_CHECK(at(node).running->wait(milliseconds(60'000)).has_value(), node);
}

std::optional<exit_state> cluster::stop(int node, milliseconds patience) {
  KAHUNA_CHECK(is_running(node), node, log(node));
  load_pace::before_fault();
  at(node).running->send(SIGTERM);
  return at(node).running->wait(patience);
}

std::optional<exit_state> cluster::wait_for_end(int node, milliseconds patience) {
  KAHUNA_CHECK(at(node).running.has_value(), node);
  return at(node).running->wait(patience);
}

void cluster::pause(int node) {
  KAHUNA_CHECK(is_running(node), node, log(node));
  load_pace::before_fault();
  at(node).running->send(SIGSTOP);
}

void cluster::resume(int node) {
  KAHUNA_CHECK(is_running(node), node, log(node));
  load_pace::before_fault();
  at(node).running->send(SIGCONT);
}

namespace {

// Beyond loopback the http port of a secured node speaks TLS.
bool is_ready_over_tls(int port, const std::string& host, const std::string& certs) {
  const auto own = security::credentials::load(certs);
  KAHUNA_CHECK(own.has_value(), own ? "" : own.error().message);
  tcp_socket connection(port, host);
  if (!connection.is_open()) return false;
  security::tls_channel tls(*own, security::tls_side::dialing);
  std::string answer;
  std::vector<char> sealed;
  tls.seal("GET /ready HTTP/1.0\r\nHost: " + host + "\r\n\r\n", sealed);
  constexpr std::string_view ready = "HTTP/1.1 200";
  while (answer.size() < ready.size()) {
    if (!connection.send({sealed.data(), sealed.size()})) return false;
    const auto received = connection.receive_next(milliseconds(2000));
    if (!received || tls.open(*received, [&](std::string_view said) { answer += said; })) break;
    sealed.clear();
    tls.seal({}, sealed);
  }
  return answer.starts_with(ready);
}

}  // namespace

bool cluster::is_ready(int node) const {
  if (options_.network && at(node).speaks_tls) return is_ready_over_tls(http_port(node), host(node), administrator_);
  const auto answer = http_get(http_port(node), "/ready", milliseconds(2000), host(node));
  // Such a node is ready for a restore to continue.
  return answer && (answer->status == 200 || answer->body.starts_with("closed:"));
}

bool cluster::wait_ready(milliseconds patience) {
  return eventually(
      patience,
      [&] {
        for (int node = 1; node <= size(); ++node)
          if (is_running(node) && !is_ready(node)) return false;
        return true;
      },
      milliseconds(20));
}

// What the http port tells to whoever has logged in there.
std::optional<cluster_view> cluster::view_over_tls(int node) const {
  constexpr milliseconds patience(2000);
  wire_client asking(port(node), administrator_, host(node));
  const auto welcome = asking.shake_hands(static_cast<std::uint64_t>(process_id(node)), patience);
  if (!welcome) return std::nullopt;
  // The node may be of the previous release.
  std::vector<char> question;
  messages::append_frame(question, messages::frame_kind::cluster_request, messages::cluster_request{1, {}}, welcome->version);
  if (!asking.say({question.begin(), question.end()})) return std::nullopt;
  std::optional<messages::cluster_reply> said;
  while (!said) {
    const auto frame = asking.hear(patience);
    if (!frame) return std::nullopt;
    if (frame->kind != messages::frame_kind::cluster_reply) continue;
    auto decoded = messages::decode<messages::cluster_reply>(frame->body);
    if (!decoded) return std::nullopt;
    said = std::move(*decoded);
  }
  const auto& map = asking.map();
  const auto name_of = [&](node_id id) {
    const auto* member = routing::find_member(map, id);
    return member != nullptr ? member->name : std::string();
  };
  cluster_view view;
  view.node_id = name_of(said->node);
  for (const auto& member : map.members)
    view.alive[member.name] = std::find(said->alive.begin(), said->alive.end(), member.id) != said->alive.end();
  for (std::uint32_t number = 0; number < map.partitions; ++number) {
    const partition_id id{number};
    partition_view partition;
    partition.id = number;
    for (const auto& led : said->leaders)
      if (led.partition == id) partition.leader = name_of(led.leader), partition.term = led.term.value;
    const auto replica = std::find_if(said->replicas.begin(), said->replicas.end(), [&](const auto& r) { return r.partition == id; });
    const auto holders = routing::replicas_of(map, id);
    partition.is_hosted = std::find(holders.begin(), holders.end(), said->node) != holders.end();
    if (partition.is_hosted && replica == said->replicas.end()) return std::nullopt;
    if (replica != said->replicas.end()) {
      // Of a partition that shares a log, the replica reports the term of that log.
      if (partition.leader.empty()) partition.term = replica->term.value;
      partition.commit_index = replica->commit_index.value;
      partition.applied_index = replica->applied_index.value;
    }
    view.partitions.push_back(std::move(partition));
  }
  return view;
}

std::optional<cluster_view> cluster::view(int node) const {
  if (at(node).speaks_tls) return view_over_tls(node);
  const auto answer = http_get(http_port(node), "/v1/cluster", milliseconds(2000), host(node));
  if (!answer || answer->status != 200) return std::nullopt;
  const auto json = nlohmann::json::parse(answer->body, nullptr, false);
  KAHUNA_CHECK(json.is_object(), "not an object:", answer->body);
  cluster_view view;
  view.node_id = json.at("node_id").get<std::string>();
  for (const auto& member : json.at("members")) view.alive[member.at("id").get<std::string>()] = member.at("alive").get<bool>();
  for (const auto& partition : json.at("partitions")) {
    const auto& leader = partition.at("leader");
    const auto index = [&](const char* name) { return partition.at(name).is_null() ? std::uint64_t{0} : partition.at(name).get<std::uint64_t>(); };
    // A node that has just started reports no indexes yet.
    const auto& holders = partition.at("replicas");
    const bool is_hosted = !partition.at("commit_index").is_null() || std::find(holders.begin(), holders.end(), view.node_id) != holders.end();
    view.partitions.push_back({partition.at("id").get<std::uint32_t>(), leader.is_null() ? "" : leader.get<std::string>(),
                               partition.at("term").get<std::uint64_t>(), index("commit_index"), index("applied_index"), is_hosted});
  }
  return view;
}

std::map<int, int> cluster::led_by_node() {
  std::map<int, int> counts;
  for (int node = 1; node <= size(); ++node) {
    // A node knows best what it leads itself.
    const auto seen = is_running(node) ? view(node) : std::nullopt;
    if (!seen) continue;
    const auto led = seen->led();
    const auto own = led.find(node_name(node));
    counts[node] = own == led.end() ? 0 : own->second;
  }
  KAHUNA_CHECK(!counts.empty(), "no node answers");
  return counts;
}

void cluster::spread_leaders() {
  // A new cluster does not have its format level at once.
  const auto is_set = [&] { return run_cli(1, {"cluster", "set", "leaders", "spread"}).status == 0; };
  KAHUNA_CHECK(eventually(std::chrono::seconds(60), is_set, milliseconds(100)), "leaders can't be spread");
  are_leaders_spread_ = true;
}

std::string cluster::option_value(const std::string& name) const {
  for (const auto& words : {options_.node_arguments, at(1).arguments})
    if (const auto option = std::find(words.begin(), words.end(), name); option != words.end()) return *std::next(option);
  return "";
}

bool cluster::may_share_log() const {
  if (const auto logs = option_value("--logs"); !logs.empty()) return logs == "shared";
  const char* given = std::getenv("KAHUNA_LOGS");
  return given != nullptr ? std::string(given) == "shared" : config::node_options{}.shares_log;
}

// Only the plan itself is at rest: leaders may be even, and still on their way.
bool cluster::is_settled(const cluster_view& seen) const {
  if (!seen.has_leader_everywhere()) return false;
  std::vector<std::pair<std::string, std::string>> founders;
  for (int node = 1; node <= size(); ++node) founders.emplace_back(node_name(node), "");
  const auto factor = option_value("--replication-factor");
  auto map = routing::form_cluster(founders, static_cast<std::uint32_t>(seen.partitions.size()), factor.empty() ? 3 : static_cast<std::uint32_t>(std::stoi(factor)));
  if (are_leaders_spread_) map.leaders.choice = routing::leader_choice::spread;
  while (const auto step = routing::next_step(map, routing::active_members(map))) map.placements[step->partition.value].voters = step->replicas;
  const auto plan = replica::plan_layout(map).value();
  if (may_share_log()) map.hosts = plan.hosts;
  return std::ranges::all_of(seen.partitions, [&](const partition_view& partition) {
    const auto& leader = plan.is_gathered() ? seen.partitions.front().leader : routing::find_member(map, plan.leaders[partition.id])->name;
    return partition.leader == leader && ((partition.term & routing::shared_term_bit) != 0) == routing::may_share_log(map, partition_id{partition.id});
  });
}

std::map<std::uint32_t, std::uint64_t> cluster::settled_terms() {
  std::map<std::uint32_t, std::uint64_t> terms;
  int asked = 1;
  const auto is_settled_everywhere = [&] {
    for (int node = size(); node >= 1; --node) {
      if (!is_running(node)) continue;
      asked = node;
      const auto seen = view(node);
      if (!seen || !is_settled(*seen)) return false;
      for (const auto& partition : seen->partitions) terms[partition.id] = partition.term;
    }
    return !terms.empty();
  };
  const bool is_at_rest = eventually(std::chrono::seconds(60), is_settled_everywhere, milliseconds(100));
  KAHUNA_CHECK(is_at_rest, "leaders do not come to rest, as seen by", node_name(asked), log(asked));
  return terms;
}

int cluster::busiest_leader() {
  const auto counts = led_by_node();
  return std::max_element(counts.begin(), counts.end(), [](const auto& a, const auto& b) { return a.second < b.second; })->first;
}

int cluster::least_leader() {
  const auto counts = led_by_node();
  return std::min_element(counts.begin(), counts.end(), [](const auto& a, const auto& b) { return a.second < b.second; })->first;
}

namespace {

// Nodes give a partition's indexes in the log that carries it now. Numbers them over all its logs, as core/replica/logs/epoch.hpp does.
std::uint64_t index_over_logs(const partition_view& partition, std::uint64_t index) {
  const auto begin = replica::begin_of_epoch(replica::epoch_of(term_id{partition.term})).value;
  // While a partition moves, its term may be of the next log already.
  return replica::epoch_of(log_index{index}) == 0 ? begin + index : index;
}

}  // namespace

std::optional<cluster::index_by_partition> cluster::committed_beside(int node) {
  index_by_partition committed;
  for (int other = 1; other <= size(); ++other) {
    if (other == node || !is_running(other)) continue;
    const auto seen = view(other);
    if (!seen) return std::nullopt;
    // A node without a replica knows the partition's term, but no index. The term alone would give a goal that no log reaches.
    for (const auto& partition : seen->partitions)
      if (partition.commit_index != 0)
        committed[partition.id] = std::max(committed[partition.id], index_over_logs(partition, partition.commit_index));
  }
  return committed;
}

std::optional<std::string> cluster::wait_until_caught_up(int node, milliseconds patience) {
  std::optional<index_by_partition> goal;
  std::string lacking;
  std::set<std::uint32_t> behind;
  const auto has_all = [&] {
    behind.clear();
    if (!goal) goal = committed_beside(node);
    const auto own = goal ? view(node) : std::nullopt;
    if (!own) {
      lacking = goal ? node_name(node) + " does not answer" : "another node does not answer";
      return false;
    }
    lacking.clear();
    for (const auto& partition : own->partitions) {
      if (!partition.is_hosted || index_over_logs(partition, partition.applied_index) >= (*goal)[partition.id]) continue;
      behind.insert(partition.id);
      lacking += "\npartition " + std::to_string(partition.id) + ": others had committed " + std::to_string((*goal)[partition.id]) +
                 "; here committed " + std::to_string(partition.commit_index) + ", applied " + std::to_string(partition.applied_index) +
                 ", leader '" + partition.leader + "' of term " + std::to_string(partition.term);
    }
    return lacking.empty();
  };
  bool is_caught_up = false;
  eventually(patience, [&] { return (is_caught_up = has_all()) || !is_running(node); }, milliseconds(50));
  if (is_caught_up) return std::nullopt;
  for (const auto partition : behind)
    lacking += '\n' + run_cli(node, {"--describe-partition", std::to_string(partition)}).output;
  return lacking + "\n--- what " + node_name(node) + " said:\n" + log(node);
}

run_result cluster::run_cli(int node, std::vector<std::string> arguments, const std::string& input) const {
  std::vector<std::string> command{cli_program(), "--connect", endpoint(node)};
  if (at(node).speaks_tls) command.insert(command.end(), {"--certs", administrator_});
  command.insert(command.end(), arguments.begin(), arguments.end());
  // Some sessions are a thousand writes, one after the other, and each waits for the disk.
  return run(command, input, std::chrono::seconds(120));
}

run_result cluster::run_impatient_cli(int node, const std::vector<std::string>& arguments, const std::string& input) const {
  constexpr int no_node_reached = 3;
  run_result ran;
  eventually(std::chrono::seconds(60), [&] { return (ran = run_cli(node, arguments, input)).status != no_node_reached; });
  return ran;
}

}  // namespace kahuna::testing
