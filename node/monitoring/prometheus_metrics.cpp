#include "node/monitoring/prometheus_metrics.hpp"

#include <prometheus/metric_family.h>
#include <prometheus/text_serializer.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <initializer_list>
#include <utility>
#include <vector>

#include "client/shell/output/output.hpp"
#include "actors/gateway/counted_operations.hpp"
#include "config/version.hpp"
#include "core/base/check.hpp"
#include "core/routing/log_state.hpp"
#include "messages/connection/open_files.hpp"

namespace kahuna::node {

namespace {

using prometheus::MetricFamily;
using prometheus::MetricType;

const prometheus::Histogram::BucketBoundaries second_bounds{0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025,
                                                            0.05,   0.1,     0.25,   0.5,   1,      2.5,   5};
const prometheus::Histogram::BucketBoundaries count_bounds{1, 2, 4, 8, 16, 32, 64, 128, 256, 1024, 4096, 16384};

double seconds_of(duration d) { return std::chrono::duration<double>(d).count(); }

// 0 done, 1 judged and not done (not set, not found, busy, not held), else 1 + the error's code.
std::size_t outcome_of(const kv::operation_response& response) {
  if (const auto* failure = std::get_if<error>(&response)) return 1 + static_cast<std::size_t>(failure->code);
  const bool is_absent = std::visit(
      [](const auto& answer) {
        if constexpr (requires { answer.is_found; })
          return !answer.is_found;
        else if constexpr (requires { answer.is_locked; })
          return !answer.is_locked;
        else if constexpr (requires { answer.is_unlocked; })
          return !answer.is_unlocked;
        else if constexpr (requires { answer.is_relocked; })
          return !answer.is_relocked;
        else
          return false;
      },
      response);
  return is_absent || kv::is_refusal(response) ? 1 : 0;
}

std::string name_of(kv::durability space) {
  constexpr std::string_view names[] = {"persistent", "ephemeral", "etcd"};
  return std::string(names[static_cast<std::size_t>(space)]);
}

std::string outcome_name(std::size_t outcome) {
  if (outcome == 0) return "done";
  if (outcome == 1) return "not_done";
  return std::string(to_string(static_cast<errc>(outcome - 1)));
}

// One family that is read at a scrape.
class family_builder {
 public:
  family_builder(std::vector<MetricFamily>& out, const char* name, const char* help, MetricType type) : out_(out) {
    family_.name = name;
    family_.help = help;
    family_.type = type;
  }
  ~family_builder() { out_.push_back(std::move(family_)); }
  family_builder(const family_builder&) = delete;
  family_builder& operator=(const family_builder&) = delete;

  void add(double value, std::vector<prometheus::ClientMetric::Label> labels = {}) {
    prometheus::ClientMetric metric;
    metric.label = std::move(labels);
    metric.gauge.value = value;
    metric.counter.value = value;
    family_.metric.push_back(std::move(metric));
  }

 private:
  std::vector<MetricFamily>& out_;
  MetricFamily family_;
};

prometheus::ClientMetric::Label label(const char* name, std::string value) {
  prometheus::ClientMetric::Label made;
  made.name = name;
  made.value = std::move(value);
  return made;
}

std::string name_of(const routing::partition_map& map, node_id id) {
  const auto* member = routing::find_member(map, id);
  return member != nullptr ? member->name : "?";
}

void read_replicas(std::vector<MetricFamily>& out, const routing::partition_map& map, const actors::node_status& status) {
  const auto partition_of = [](const actors::replica_status& r) { return label("partition", std::to_string(r.partition.value)); };
  const auto each = [&](const char* name, const char* help, MetricType type, auto value) {
    family_builder family(out, name, help, type);
    for (const auto& r : status.replicas) family.add(static_cast<double>(value(r)), {partition_of(r)});
  };
  using replica = actors::replica_status;
  each("kahuna_raft_term", "Raft term of the replica on this node.", MetricType::Gauge, [](const replica& r) { return r.term.value; });
  each("kahuna_raft_is_leader", "1 where this node leads the partition.", MetricType::Gauge,
       [](const replica& r) { return r.role == raft::role_kind::leader ? 1 : 0; });
  each("kahuna_raft_has_leader", "1 where the replica knows a leader.", MetricType::Gauge,
       [](const replica& r) { return r.leader != no_node ? 1 : 0; });
  each("kahuna_raft_commit_index", "Highest log index known to be committed.", MetricType::Gauge,
       [](const replica& r) { return r.commit_index.value; });
  each("kahuna_raft_applied_index", "Highest log index applied to the data.", MetricType::Gauge,
       [](const replica& r) { return r.applied_index.value; });
  each("kahuna_raft_apply_lag_entries", "Committed entries that are not applied yet.", MetricType::Gauge,
       [](const replica& r) { return r.commit_index.value - std::min(r.applied_index.value, r.commit_index.value); });
  {
    family_builder family(out, "kahuna_raft_follower_lag_entries",
                          "On the leader's node: log entries that a follower has not acknowledged.", MetricType::Gauge);
    for (const auto& r : status.replicas)
      for (const auto& [follower, match] : r.followers)
        family.add(static_cast<double>(r.last_index.value - std::min(match.value, r.last_index.value)),
                   {partition_of(r), label("follower", name_of(map, follower))});
  }
  {
    // Of all partitions, not only of those that have a replica here: where all nodes of a partition are down, others tell of it.
    family_builder family(out, "kahuna_partition_has_leader", "1 where this node knows and reaches the leader of the partition, held here or not.",
                          MetricType::Gauge);
    for (std::uint32_t number = 0; number < map.partitions; ++number) {
      const auto leads = [&](const messages::partition_leader& known) {
        return known.partition.value == number && known.leader != no_node &&
               std::find(status.alive.begin(), status.alive.end(), known.leader) != status.alive.end();
      };
      family.add(std::any_of(status.leaders.begin(), status.leaders.end(), leads) ? 1 : 0, {label("partition", std::to_string(number))});
    }
  }
  const auto each_log = [&](const char* name, const char* help, std::initializer_list<routing::log_state> states) {
    family_builder family(out, name, help, MetricType::Gauge);
    for (const auto& known : status.leaders) {
      const auto state = routing::log_state_of(map, known);
      family.add(std::find(states.begin(), states.end(), state) != states.end() ? 1 : 0, {label("partition", std::to_string(known.partition.value))});
    }
  };
  using routing::log_state;
  each_log("kahuna_partition_shares_log", "1 where another partition's log has the partition's writes (--logs shared).",
             {log_state::shared, log_state::returning});
  each_log("kahuna_partition_changes_log", "1 while the partition is to join another partition's log, or to get its own back.",
             {log_state::joining, log_state::returning});
  {
    family_builder family(out, "kahuna_peer_alive", "1 where this node reaches the other one.", MetricType::Gauge);
    for (const auto& member : map.members) {
      const bool is_alive = std::find(status.alive.begin(), status.alive.end(), member.id) != status.alive.end();
      // A member that was added and has not been started is not down.
      if (is_alive || member.state != routing::member_state::joining) family.add(is_alive ? 1 : 0, {label("node", member.name)});
    }
  }
  family_builder zones(out, "kahuna_peer_zone", "Always 1, for each member that has a zone.", MetricType::Gauge);
  for (const auto& member : map.members)
    if (!member.zone.empty() && routing::find_member(map, member.name) == &member) zones.add(1, {label("node", member.name), label("zone", member.zone)});
}

void read_partitions(std::vector<MetricFamily>& out, const actors::node_status& status) {
  const auto each = [&](const char* name, const char* help, MetricType type, auto value) {
    family_builder family(out, name, help, type);
    for (const auto& p : status.partitions)
      family.add(static_cast<double>(value(p.figures)), {label("partition", std::to_string(p.partition.value))});
  };
  using figures = kv::partition_figures;
  each("kahuna_cache_hits_total", "Newest versions found in the cache.", MetricType::Counter, [](const figures& f) { return f.cache_hits; });
  each("kahuna_cache_misses_total", "Newest versions read from the store.", MetricType::Counter, [](const figures& f) { return f.cache_misses; });
  each("kahuna_cache_bytes", "Bytes of newest versions in the cache.", MetricType::Gauge, [](const figures& f) { return f.cache_bytes; });
  each("kahuna_follower_reads_total", "Reads that this node answered as a follower.", MetricType::Counter,
       [](const figures& f) { return f.follower_reads; });
  each("kahuna_versions_collected_total", "Old versions that were taken away.", MetricType::Counter,
       [](const figures& f) { return f.versions_collected; });
  each("kahuna_index_building", "1 while this node builds the index of the present keys.", MetricType::Gauge,
       [](const figures& f) { return f.index_built_percent ? 1 : 0; });
  each("kahuna_index_built_ratio", "About how much of the index this node has built, from 0 to 1.", MetricType::Gauge,
       [](const figures& f) { return f.index_built_percent.value_or(100) / 100.0; });
  each("kahuna_takes_data", "0 where the disks of most nodes that hold the partition are full.", MetricType::Gauge,
       [](const figures& f) { return f.takes_data ? 1 : 0; });
  each("kahuna_partition_mode", "0 open, 1 read-only, 2 restoring, 3 standby, 4 closed for a move; the last three refuse clients.", MetricType::Gauge,
       [](const figures& f) { return f.standby.is_standby ? 3 : f.mode == kv::partition_mode::closed ? 4 : static_cast<int>(f.mode); });
  each("kahuna_ephemeral_keys", "Ephemeral keys held here.", MetricType::Gauge, [](const figures& f) { return f.ephemeral_keys; });
  each("kahuna_ephemeral_partition_bytes", "Memory of the ephemeral keys held here.", MetricType::Gauge,
       [](const figures& f) { return f.ephemeral_bytes; });
  each("kahuna_ephemeral_evictions_total", "Ephemeral keys that were evicted because ephemeral-max-bytes was reached.",
       MetricType::Counter, [](const figures& f) { return f.ephemeral_evictions; });
  each("kahuna_pending_requests", "Requests that wait for an entry, a read or a no-op.", MetricType::Gauge,
       [](const figures& f) { return f.pending_requests; });
  each("kahuna_transaction_promises", "Transactions that are prepared here and not decided.", MetricType::Gauge,
       [](const figures& f) { return f.promises; });
  each("kahuna_oldest_promise_seconds", "The age of the oldest of those transactions, at the leader.", MetricType::Gauge,
       [](const figures& f) { return static_cast<double>(f.promise_age_ms) / 1000; });
  each("kahuna_lock_holders", "Transactions that hold locks here or have promised.", MetricType::Gauge,
       [](const figures& f) { return f.lock_holders; });
  each("kahuna_lock_waiters", "Transactions and single writes that wait for a lock.", MetricType::Gauge,
       [](const figures& f) { return f.lock_waiters; });
  each("kahuna_waiting_watches", "Requests that wait for a change of a key.", MetricType::Gauge,
       [](const figures& f) { return f.waiting_watches; });
  each("kahuna_changes_told_total", "Changes that were delivered to watchers.", MetricType::Counter,
       [](const figures& f) { return f.changes_told; });
  each("kahuna_sessions", "Sessions that have keys or locks in the partition.", MetricType::Gauge,
       [](const figures& f) { return f.sessions; });
  each("kahuna_sessions_lost_total", "Those that ended because their client fell silent, by partition.", MetricType::Counter,
       [](const figures& f) { return f.sessions_lost; });
  each("kahuna_waiting_claims", "Requests that wait for a lock of clients to come free.", MetricType::Gauge,
       [](const figures& f) { return f.waiting_claims; });
  each("kahuna_request_window_clients", "Clients whose answers are remembered.", MetricType::Gauge,
       [](const figures& f) { return f.window_clients; });
}

// Known to the leader of partition 0.
void read_backups(std::vector<MetricFamily>& out, const actors::node_status& status) {
  kv::partition_figures first;
  for (const auto& p : status.partitions)
    if (p.partition == partition_id{0}) first = p.figures;
  const auto& backups = first.backups;
  family_builder(out, "kahuna_standby_lag_seconds", "The age of the last backup that a standby has restored; 0: there is none, or another node knows.",
                 MetricType::Gauge)
      .add(static_cast<double>(first.standby_lag_ms) / 1000);
  const auto seconds_of = [](timestamp moment) { return static_cast<double>(unix_ms(moment)) / 1000; };
  family_builder(out, "kahuna_backup_timestamp_seconds", "The moment of the last backup of all keys; 0: there is none, or another node knows.",
                 MetricType::Gauge)
      .add(seconds_of(backups.saved_until));
  const bool has_two = backups.saved_before != timestamp{};
  family_builder(out, "kahuna_backup_interval_seconds", "The time between the last two backups of all keys.", MetricType::Gauge)
      .add(has_two ? seconds_of(backups.saved_until) - seconds_of(backups.saved_before) : 0);
}

// A label must be UTF-8, so other bytes of a prefix are escaped.
void read_history_rules(std::vector<MetricFamily>& out, const routing::partition_map& map, const actors::node_status& status) {
  const auto each = [&](const auto& all, const char* name, const char* help, auto field, double unit = 1) {
    family_builder family(out, name, help, MetricType::Gauge);
    for (const auto& one : all) family.add(static_cast<double>(one.*field) / unit, {label("prefix", shell::escape_text(one.prefix))});
  };
  using routing::history_rule;
  const auto& rules = map.history.rules;
  each(rules, "kahuna_history_max_age_seconds", "How long a rule keeps history; 0: for ever.", &history_rule::age_ms_max, 1000);
  each(rules, "kahuna_history_max_revisions", "How many revisions of a key a rule keeps; 0: all.", &history_rule::revisions_max);
  each(rules, "kahuna_history_in_backups", "0 if backups leave out the keys of a rule.", &history_rule::is_in_backups);
  if (status.conditions.empty()) return;
  using routing::history_usage;
  const auto& usage = status.conditions.front().history;
  each(usage, "kahuna_live_bytes", "Names and values of the present keys under a rule, on this node.", &history_usage::live_bytes);
  each(usage, "kahuna_history_bytes", "Names and values of their replaced, deleted and expired versions.", &history_usage::history_bytes);
  each(usage, "kahuna_history_disk_bytes", "What that history takes in this node's files.", &history_usage::disk_bytes);
  each(usage, "kahuna_history_since_timestamp_seconds", "Since when that history is complete; 0: nothing was removed.", &history_usage::since_ms, 1000);
  each(usage, "kahuna_history_given_up_timestamp_seconds", "When short disks last took history that the rule keeps; 0: never.", &history_usage::given_up_ms, 1000);
}

void read_integrity(std::vector<MetricFamily>& out, const node_reading& reading) {
  const auto seconds = [](std::uint64_t ms) { return static_cast<double>(ms) / 1000; };
  const auto& files = reading.files;
  family_builder(out, "kahuna_file_check_bytes_total", "Bytes that the background check has read.", MetricType::Counter)
      .add(static_cast<double>(files.bytes_checked));
  family_builder(out, "kahuna_file_check_timestamp_seconds", "When the background check last found all files whole; 0: not since the start.",
                 MetricType::Gauge)
      .add(seconds(files.checked_ms));
  family_builder(out, "kahuna_data_damaged", "1 from when this node finds damage until it gives up its data.", MetricType::Gauge)
      .add(files.is_damaged ? 1 : 0);
  family_builder(out, "kahuna_data_replaced_timestamp_seconds", "When this node last gave up damaged data; 0: never.", MetricType::Gauge)
      .add(seconds(files.replaced_ms));
  family_builder verified(out, "kahuna_verify_timestamp_seconds", "When the replicas were last compared; 0: never.", MetricType::Gauge);
  family_builder differs(out, "kahuna_replica_differs", "1 where the last comparison found that the replica on this node differs.", MetricType::Gauge);
  const auto& conditions = reading.status.conditions;
  const auto self = conditions.empty() ? no_node : conditions.front().node;
  for (const auto& p : reading.status.partitions) {
    const auto partition = label("partition", std::to_string(p.partition.value));
    verified.add(seconds(unix_ms(p.figures.verified.of)), {partition});
    differs.add(std::ranges::count(p.figures.verified.differing, self) != 0 ? 1 : 0, {partition});
  }
}

// Taken when the program is loaded, so that a later step of the clock does not look like a restart.
const std::chrono::duration<double> process_start_time = std::chrono::system_clock::now().time_since_epoch();

void read_process(std::vector<MetricFamily>& out) {
  const auto own = read_own_process();
  std::error_code ignored;
  std::size_t descriptors = 0;
  for (auto entry = std::filesystem::directory_iterator("/proc/self/fd", ignored); entry != std::filesystem::directory_iterator();
       entry.increment(ignored))
    ++descriptors;
  family_builder(out, "process_resident_memory_bytes", "Resident memory.", MetricType::Gauge)
      .add(static_cast<double>(own.resident_bytes));
  family_builder(out, "process_cpu_seconds_total", "CPU time, user and system.", MetricType::Counter)
      .add(own.user_seconds + own.system_seconds);
  family_builder(out, "process_start_time_seconds", "Unix time at which the process started.", MetricType::Gauge).add(process_start_time.count());
  family_builder(out, "process_open_fds", "Open file descriptors.", MetricType::Gauge).add(static_cast<double>(descriptors));
  family_builder(out, "process_max_fds", "How many file descriptors may be open.", MetricType::Gauge)
      .add(static_cast<double>(messages::open_files_max()));
}

void read_security(std::vector<MetricFamily>& out, const security_reading& reading) {
  family_builder(out, "kahuna_open", "1 where whoever reaches this node from another machine may read and change everything; meant: by --insecure.", MetricType::Gauge)
      .add(reading.is_open ? 1 : 0, {label("meant", reading.is_meant ? "yes" : "no")});
  {
    family_builder family(out, "kahuna_certificate_expiry_timestamp_seconds", "Unix time at which this node's certificate expires (only with --certs).",
                          MetricType::Gauge);
    if (reading.certificate_until) family.add(*reading.certificate_until);
  }
  {
    family_builder family(out, "kahuna_certificate_renewal_refused",
                          "1 where the files of --certs have changed and are not taken, so that a restart would fail (only with --certs).",
                          MetricType::Gauge);
    if (reading.certificate_until) family.add(reading.is_renewal_refused ? 1 : 0);
  }
  {
    family_builder family(out, "kahuna_logins_total", "Logins of users and nodes, by whether they were let in.", MetricType::Counter);
    family.add(static_cast<double>(reading.audited.logins), {label("result", "done")});
    family.add(static_cast<double>(reading.audited.refusals), {label("result", "refused")});
  }
  family_builder(out, "kahuna_denials_total", "Requests that were refused because their user lacks a right.", MetricType::Counter)
      .add(static_cast<double>(reading.audited.denials));
  family_builder(out, "kahuna_audit_lines_lost_total", "Lines that the audit log lacks, because its disk was full or too slow.", MetricType::Counter)
      .add(static_cast<double>(reading.audited.lines_lost));
}

}  // namespace

process_reading read_own_process() {
  std::size_t pages = 0, resident = 0;
  std::ifstream("/proc/self/statm") >> pages >> resident;
  rusage used{};
  ::getrusage(RUSAGE_SELF, &used);
  const auto seconds = [](const timeval& t) { return static_cast<double>(t.tv_sec) + static_cast<double>(t.tv_usec) / 1e6; };
  return {process_start_time, resident * static_cast<std::size_t>(::sysconf(_SC_PAGESIZE)), seconds(used.ru_utime), seconds(used.ru_stime)};
}

prometheus_metrics::prometheus_metrics() {
  using namespace prometheus;
  operations_ = &BuildCounter()
                     .Name("kahuna_operations_total")
                     .Help("Operations answered to clients of this node, by kind, durability and result.")
                     .Register(registry_);
  seconds_ = &BuildHistogram()
                      .Name("kahuna_operation_seconds")
                      .Help("From a request's arrival at this node to its answer; without those that wait for a change or a lock.")
                      .Register(registry_);
  for (std::size_t kind = 0; kind < kinds; ++kind)
    for (const auto space : {kv::durability::persistent, kv::durability::ephemeral})
      if (!kv::operation_rows[kind].name.starts_with("etcd_")) latency_of(kind, space);
  append_entries_ = &BuildHistogram()
                         .Name("kahuna_raft_append_entries")
                         .Help("Entries of each append request sent to a follower.")
                         .Register(registry_)
                         .Add({}, count_bounds);
  sync_seconds_ = &BuildHistogram().Name("kahuna_log_sync_seconds").Help("Writing and syncing the log, once.").Register(registry_).Add({}, second_bounds);
  sync_partitions_ = &BuildHistogram()
                          .Name("kahuna_log_sync_partitions")
                          .Help("Partitions whose appends one sync made durable.")
                          .Register(registry_)
                          .Add({}, count_bounds);
  auto& transactions = BuildCounter().Name("kahuna_transactions_total").Help("Transactions that this node coordinated to their end.").Register(registry_);
  transactions_committed_ = &transactions.Add({{"result", "committed"}});
  transactions_aborted_ = &transactions.Add({{"result", "aborted"}});
  auto& commits = BuildCounter().Name("kahuna_commits_total").Help("Transactions that this node committed, by the protocol.").Register(registry_);
  for (const auto* kind : kv::commit_kind_names) commits_.push_back(&commits.Add({{"kind", kind}}));
  reservation_restarts_ = &BuildCounter().Name("kahuna_reservation_restarts_total").Help("Times that a transaction released its keys and queued for them again.").Register(registry_).Add({});
  leader_changes_ = &BuildCounter().Name("kahuna_leader_changes_total").Help("New leaders that this node heard of, over all partitions.").Register(registry_).Add({});
  auto& connections = BuildGauge().Name("kahuna_connections").Help("Accepted connections, by who is at the other end.").Register(registry_);
  auto& plain = BuildGauge().Name("kahuna_plain_connections").Help("Those of kahuna_connections that are not encrypted.").Register(registry_);
  const auto gauges_of = [&](const char* role) { return connection_gauges{&connections.Add({{"role", role}}), &plain.Add({{"role", role}})}; };
  client_connections_ = gauges_of("client");
  node_connections_ = gauges_of("node");
  connections_closed_ = &BuildCounter().Name("kahuna_connections_closed_total").Help("Connections that this node closed, by reason.").Register(registry_);
  http_requests_ = &BuildCounter()
                        .Name("kahuna_http_requests_total")
                        .Help("Requests answered by the http port, by the part that serves them and status.")
                        .Register(registry_);
  port_errors_ = &BuildCounter()
                      .Name("kahuna_port_errors_total")
                      .Help("Requests and commands that the http port and the Redis port answered with an error.")
                      .Register(registry_);
  auto& mailboxes = BuildHistogram().Name("kahuna_mailbox_depth").Help("Messages waiting for an actor, seen at its ticks.").Register(registry_);
  for (const char* actor : {"gateway", "partition", "raft_peer", "log_writer"})
    mailboxes_[actor] = &mailboxes.Add({{"actor", actor}}, Histogram::BucketBoundaries{0, 1, 4, 16, 64, 256, 1024, 4096, 16384});
}

prometheus::Histogram& prometheus_metrics::latency_of(std::size_t operation, kv::durability space) {
  auto*& series = operation_seconds_[operation][static_cast<std::size_t>(space)];
  if (series == nullptr)
    series = &seconds_->Add({{"operation", std::string(kv::operation_rows[operation].name)}, {"durability", name_of(space)}},
                            second_bounds);
  return *series;
}

void prometheus_metrics::operation_answered(std::size_t operation, kv::durability space, const kv::operation_response& response,
                                            std::optional<duration> took) {
  const auto outcome = actors::carries_only_errors(response) ? outcome_of(error{errc::invalid_argument, {}}) : outcome_of(response);
  KAHUNA_CHECK(operation < kinds && outcome < outcomes, operation, outcome);
  const auto s = static_cast<std::size_t>(space);
  // Called on the gateway's thread alone, so the pointers need no guard; a series is made when it first counts.
  auto*& count = operation_counts_[operation][s][outcome];
  if (count == nullptr)
    count = &operations_->Add({{"operation", std::string(kv::operation_rows[operation].name)},
                               {"durability", name_of(space)},
                               {"result", outcome_name(outcome)}});
  count->Increment();
  if (took) latency_of(operation, space).Observe(seconds_of(*took));
}

void prometheus_metrics::synced(std::size_t partitions, duration took) {
  sync_seconds_->Observe(seconds_of(took));
  sync_partitions_->Observe(static_cast<double>(partitions));
}

void prometheus_metrics::connections(std::size_t clients, std::size_t nodes) {
  client_connections_.set(clients);
  node_connections_.set(nodes);
}

void prometheus_metrics::secured_connections(std::size_t clients, std::size_t nodes) {
  client_connections_.secured_now = clients;
  node_connections_.secured_now = nodes;
}

void prometheus_metrics::connection_gauges::set(std::size_t all_now) {
  all->Set(static_cast<double>(all_now));
  plain->Set(static_cast<double>(all_now - std::min(secured_now, all_now)));
}

void prometheus_metrics::connection_closed(std::string_view reason) {
  connections_closed_->Add({{"reason", std::string(reason)}}).Increment();
}

void prometheus_metrics::transactions_ended(const kv::transaction_counts& ended) {
  for (std::size_t kind = 0; kind < commits_.size(); ++kind) {
    if (ended.commits[kind] == 0) continue;
    commits_[kind]->Increment(static_cast<double>(ended.commits[kind]));
    transactions_committed_->Increment(static_cast<double>(ended.commits[kind]));
  }
  transactions_aborted_->Increment(static_cast<double>(ended.aborted));
  reservation_restarts_->Increment(static_cast<double>(ended.restarts));
}

void prometheus_metrics::mailbox_seen(std::string_view actor, std::size_t waiting) {
  if (const auto found = mailboxes_.find(actor); found != mailboxes_.end()) found->second->Observe(static_cast<double>(waiting));
}

void prometheus_metrics::http_answered(std::string_view door, int status) {
  const std::lock_guard guard(http_mutex_);
  auto*& count = http_counts_[{door, status}];
  if (count == nullptr) count = &http_requests_->Add({{"door", std::string(door)}, {"status", std::to_string(status)}});
  count->Increment();
}

std::string prometheus_metrics::text(const routing::partition_map& map, const pace_reading& pace, const node_reading* reading) const {
  auto families = registry_.Collect();
  read_process(families);
  family_builder(families, "kahuna_build_info", "Always 1; version: of the program that runs.", MetricType::Gauge).add(1, {label("version", config::version)});
  read_security(families, read_security_());
  family_builder(families, "kahuna_disk_hanging", "1 while the disk leaves a write, sync or read unanswered for so long that this node leads nothing.",
                 MetricType::Gauge)
      .add(pace.is_hanging ? 1 : 0);
  family_builder(families, "kahuna_disk_wait_seconds", "How long the oldest write, sync or read under way has waited for the disk.", MetricType::Gauge)
      .add(seconds_of(pace.waited));
  if (reading != nullptr) {
    read_replicas(families, map, reading->status);
    read_partitions(families, reading->status);
    read_backups(families, reading->status);
    read_history_rules(families, map, reading->status);
    read_integrity(families, *reading);
    {
      family_builder files(families, "kahuna_disk_bytes", "Bytes of files on disk.", MetricType::Gauge);
      files.add(static_cast<double>(reading->log_disk_bytes), {label("store", "log")});
      files.add(static_cast<double>(reading->data_disk_bytes), {label("store", "data")});
    }
    family_builder(families, "kahuna_disk_free_bytes", "Free bytes on the disk of the data directory.", MetricType::Gauge)
        .add(static_cast<double>(reading->disk.space.free_bytes));
    family_builder(families, "kahuna_disk_reserve_bytes", "Below so many free bytes no more data is taken (disk-reserve).", MetricType::Gauge)
        .add(static_cast<double>(reading->disk.marks.reserve));
    family_builder(families, "kahuna_disk_room", "0 enough, 1 tight: history may be given up, 2 full: no more data is taken, 3 out: the node stops.",
                   MetricType::Gauge)
        .add(static_cast<double>(reading->disk.room));
    family_builder(families, "kahuna_ephemeral_bytes", "Memory of all ephemeral keys of this node.", MetricType::Gauge)
        .add(static_cast<double>(reading->ephemeral_bytes));
    family_builder(families, "kahuna_ephemeral_max_bytes", "What ephemeral keys may take (ephemeral-max-bytes).", MetricType::Gauge)
        .add(static_cast<double>(reading->ephemeral_bytes_max));
    family_builder(families, "kahuna_longest_turn_seconds", "The most CPU time that a partition has used without a break.", MetricType::Gauge)
        .add(reading->longest_turn.count());
    family_builder(families, "kahuna_memory_budget_bytes", "The node's memory budget (memory); 0: it has none.", MetricType::Gauge)
        .add(static_cast<double>(reading->memory_bytes_max));
    {
      family_builder used(families, "kahuna_request_memory_bytes", "Memory of requests and answers under way.", MetricType::Gauge);
      for (const auto& part : reading->request_memory) used.add(static_cast<double>(part.bytes), {label("part", part.name)});
    }
    {
      family_builder most(families, "kahuna_request_memory_max_bytes", "What they may take before large ones are refused.", MetricType::Gauge);
      for (const auto& part : reading->request_memory) most.add(static_cast<double>(part.bytes_max), {label("part", part.name)});
    }
    family_builder(families, "kahuna_clock_ahead_seconds", "This machine's clock less the cluster's time, by which keys expire.", MetricType::Gauge)
        .add(std::chrono::duration<double>(reading->clock_ahead).count());
  }
  return prometheus::TextSerializer().Serialize(families);
}

std::uint64_t directory_bytes(const std::string& path) {
  std::uint64_t bytes = 0;
  std::error_code ignored;
  for (auto entry = std::filesystem::recursive_directory_iterator(path, ignored);
       entry != std::filesystem::recursive_directory_iterator(); entry.increment(ignored)) {
    const auto size = entry->file_size(ignored);
    if (!ignored) bytes += size;
    ignored.clear();
  }
  return bytes;
}

}  // namespace kahuna::node
