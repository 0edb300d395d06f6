#include "node/monitoring/node_door.hpp"

#include <algorithm>
#include <atomic>
#include <utility>

#include "core/base/text/formatted.hpp"
#include "messages/json/cluster.hpp"
#include "messages/security/secret_bytes.hpp"
#include "node/monitoring/http_guard.hpp"

namespace kahuna::node {

namespace {

constexpr std::string_view text_type = "text/plain";

struct reply {
  int status = 200;
  std::string_view type = text_type;
  std::string body{};
};

std::optional<std::string> known_name_of(const routing::partition_map& map, node_id id) {
  const auto* member = routing::find_member(map, id);
  return member != nullptr ? std::optional(member->name) : std::nullopt;
}

json::member told_member(const routing::member& member, const actors::node_status& status) {
  const bool is_alive = std::find(status.alive.begin(), status.alive.end(), member.id) != status.alive.end();
  json::member told{member.name, member.address, is_alive, member.id.value, member.state};
  told.zone = member.zone;
  for (const auto& condition : status.conditions) {
    if (condition.node != member.id) continue;
    if (!condition.troubles.empty()) told.troubles = condition.troubles;
    if (!condition.program_version.empty()) told.version = condition.program_version;
  }
  return told;
}

json::partition told_partition(const messages::partition_leader& known, const actors::node_status& status) {
  json::partition told{known.partition.value, known_name_of(status.map, known.leader), known.term.value, {}, {}, {}};
  for (const auto replica : routing::replicas_of(status.map, known.partition))
    told.replicas.push_back({known_name_of(status.map, replica), replica.value});
  const auto here = std::find_if(status.replicas.begin(), status.replicas.end(),
                                 [&](const auto& replica) { return replica.partition == known.partition; });
  // Only partitions with a replica here have indexes.
  if (here != status.replicas.end()) {
    told.commit_index = here->commit_index.value;
    told.applied_index = here->applied_index.value;
  }
  told.log = routing::log_state_of(status.map, known);
  return told;
}

// etcd has a path for each of its checks.
bool is_single_check(std::string_view path) {
  return path == "/readyz/linearizable_read" || path == "/readyz/serializable_read" || path == "/readyz/data_corruption" ||
         path == "/readyz/non_learner";
}

// Probes that were written for etcd or Kubernetes use other names.
std::string own_path(const std::string& path) {
  if (path == "/livez" || path == "/livez/serializable_read") return "/health";
  return path == "/readyz" || is_single_check(path) ? "/ready" : path;
}

// The query of /ready.
struct probe {
  bool accepts_standby = false;
  bool is_of_haproxy = false;
};

reply unknown_state() { return {503, "application/json", "{\"error\":\"the node did not report its state in time\"}\n"}; }

void tell(ports::exchange& asking, reply what) {
  ports::fields head{{"Content-Type", std::string(what.type)}, {"Connection", "close"}};
  if (what.status == 401) head.add("WWW-Authenticate", "Basic realm=\"kahuna\", charset=\"UTF-8\"");
  if (what.status == 200 && is_single_check(asking.asked().path())) what.body = "ok\n";
  asking.answer(what.status, std::move(head), std::move(what.body));
}

}  // namespace

std::string cluster_json(node_id self, const actors::node_status& status) {
  json::cluster told{formatted("{:016x}", status.map.cluster_id), known_name_of(status.map, self), {}, {}};
  for (const auto& member : status.map.members) told.members.push_back(told_member(member, status));
  for (const auto& known : status.leaders) told.partitions.push_back(told_partition(known, status));
  json::value out;
  json::put_cluster(out, told, json::teller::http_port);
  // Names in older maps may be invalid UTF-8.
  return json::to_line(out) + '\n';
}

// Prepares answers on workers, since collecting the node's state takes time.
class node_door::answers {
 public:
  explicit answers(node_door_sources sources)
      : sources_(std::move(sources)), guard_(sources_.access, *sources_.audited, sources_.status) {}

  // nullopt: needs a worker.
  std::optional<reply> at_once(std::string_view path) const {
    if (path == "/health") return reply{200, text_type, "ok\n"};
    if (path != "/ready") return std::nullopt;
    const auto disk = sources_.pace();
    return disk.is_hanging ? std::optional(reply{503, text_type, hanging_text(disk) + '\n'}) : std::nullopt;
  }

  reply find(const ports::caller& who, std::string_view authorization, std::string_view path, probe asked) {
    if (path == "/ready") return answer_probe(asked);
    if (auto verdict = guard_.judge(who, authorization, path); verdict.status != 200)
      return {verdict.status, text_type, std::move(verdict.text) + '\n'};
    if (path == "/metrics") return {200, "text/plain; version=0.0.4", sources_.metrics()};
    const auto now = sources_.status();
    return now ? reply{200, "application/json", cluster_json(sources_.self, *now)} : unknown_state();
  }

 private:
  // After a quick restart, HAProxy still passes connections on, and has already counted failed checks. One more would make it
  // cut those connections, whereas 404 only keeps new ones away.
  reply answer_probe(probe asked) {
    auto found = readiness(asked.accepts_standby);
    if (found.status == 200) has_passed_probe_ = true;
    if (found.status != 200 && asked.is_of_haproxy && !has_passed_probe_) found.status = 404;
    return found;
  }

  reply readiness(bool accepts_standby) const {
    const auto now = sources_.status();
    if (!now) return unknown_state();
    const bool is_ready = now->readiness.is_ready;
    if (now->map.move.has_begun()) return {503, text_type, "closed: " + now->map.move.text() + '\n'};
    // Only the probe tells this: for systemd and for the other members the node has caught up, and may take over from them.
    const auto closed = std::ranges::find(now->partitions, kv::partition_mode::restoring,
                                          [](const auto& partition) { return partition.figures.mode; });
    if (is_ready && closed != now->partitions.end()) {
      if (!closed->figures.standby.is_standby)
        return {503, text_type, "closed: a restore has not finished, so clients are refused\n"};
      if (!accepts_standby) return {503, text_type, "closed: this cluster is a standby, so clients are refused\n"};
    }
    return {is_ready ? 200 : 503, text_type, (is_ready ? "ready" : now->readiness.reason) + '\n'};
  }

  const node_door_sources sources_;
  http_guard guard_;
  std::atomic<bool> has_passed_probe_{false};
};

node_door::node_door(ports::executor& thread, node_door_sources sources)
    : thread_(thread), answers_(std::make_shared<answers>(std::move(sources))) {}

bool node_door::takes(const ports::request& head) const {
  const auto path = own_path(head.path());
  return (head.method == "GET" || head.method == "HEAD") &&
         (path == "/health" || path == "/ready" || path == "/metrics" || path == "/v1/cluster");
}

void node_door::serve(std::shared_ptr<ports::exchange> asking) {
  if (auto known = answers_->at_once(own_path(asking->asked().path()))) return tell(*asking, std::move(*known));
  const auto& target = asking->asked().asks_for;
  // Copied, since the exchange belongs to the server's thread.
  thread_.work(
      [answers = answers_, who = asking->asked().from, path = own_path(asking->asked().path()),
       asked = probe{target.find("standby").has_value(), target.find("haproxy").has_value()},
       authorization = std::string(asking->asked().head.find("Authorization").value_or(""))]() mutable {
        auto found = answers->find(who, authorization, path, asked);
        security::wipe(authorization);
        return found;
      },
      [asking](reply found) { tell(*asking, std::move(found)); }, ports::executor::lane::probes);
}

}  // namespace kahuna::node
