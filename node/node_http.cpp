#include <unistd.h>

#include <climits>
#include <utility>

#include "actors/gateway/client_rights.hpp"
#include "config/version.hpp"
#include "node/etcd_sources.hpp"
#include "node/monitoring/failure_monitor.hpp"
#include "node/monitoring/http_load.hpp"
#include "node/node_parts.hpp"
#include "node/node_ports.hpp"
#include "ports/api/api_door.hpp"
#include "ports/etcd/etcd_door.hpp"
#include "ports/files_door.hpp"
#include "ports/manual_door.hpp"
#include "ports/origin_rules.hpp"
#include "ports/original/original_door.hpp"
#include "ports/redis/redis_port.hpp"

namespace kahuna::node {

namespace {

// They check passwords, read and write long messages, and wait for the history of keys.
constexpr std::size_t http_workers = 4;

std::string without_scheme(const std::string& url) {
  const auto end = url.find("://");
  return end == std::string::npos ? url : url.substr(end + 3);
}

// Names by which browsers may request more than the state of the cluster (ports/origin_rules.hpp), besides those of the
// members.
std::vector<std::string> own_names(const config::node_options& options) {
  auto names = options.http_names;
  names.insert(names.end(), {options.http.value_or(options.listen).host, options.listen.host});
  if (options.advertise) names.push_back(options.advertise->host);
  if (auto name = ports::host_name(without_scheme(options.http_advertise))) names.push_back(std::move(*name));
  char own[HOST_NAME_MAX + 1] = "";
  if (::gethostname(own, sizeof own - 1) == 0 && own[0] != '\0') names.emplace_back(own);
  return names;
}

// Whether this is the name of a member, including members added after this node started.
bool is_of_member(const actors::shared_addresses& places, const std::string& name) {
  const auto all = places.all();
  return std::any_of(all.begin(), all.end(), [&](const auto& place) {
    return ports::host_name(place.address) == name || ports::host_name(without_scheme(place.url)) == name;
  });
}

std::string why_closed_to_data(const config::node_options& options) {
  const std::string remedy =
      options.http_serves == config::http_service::by_protection
          ? "other machines reach it without TLS; start the node with --certs and without --also-plain, or "
            "with --http-serves all"
          : "of --http-serves status; start the node with --http-serves all";
  return ": this port serves neither the console nor the HTTP API, because " + remedy +
         ", or run kahuna-cli console on your own machine";
}

long dialing_clients_max() { return static_cast<long>(std::min<std::size_t>(messages::open_files_max() / 32, 512)); }

// The address by which the http port's clients know their own node.
std::string own_endpoint(const config::node_options& options) {
  auto own = options.listen;
  if (own.host == "0.0.0.0") own.host = "127.0.0.1";
  if (own.host == "::") own.host = "::1";
  return own.text();
}

ports::redis::node_figures figures_for_redis(std::size_t memory_bytes_max, std::uint64_t evictions) {
  const auto own = read_own_process();
  const std::chrono::duration<double> uptime = std::chrono::system_clock::now().time_since_epoch() - own.start_time;
  return {.uptime_seconds = static_cast<std::uint64_t>(std::max(uptime.count(), 0.0)),
          .resident_bytes = own.resident_bytes,
          .memory_bytes_max = memory_bytes_max,
          .evictions = evictions,
          .user_seconds = own.user_seconds,
          .system_seconds = own.system_seconds};
}

}  // namespace

ports::common::front_settings running_node::implementation::front_settings() const {
  ports::common::front_settings settings;
  settings.cluster.endpoints = {own_endpoint(options)};
  settings.threads = std::max(connection_threads, 1u);
  settings.certs = options.certs;
  settings.users = [users = access, &level = level] {
    const bool is_compared = users->is_compared();
    const auto note_use = [shared = users.get()](const messages::act_for& who) {
      if (who.shown_by == messages::shown_by::password) shared->note_use(who.user, who.since_ms);
    };
    return ports::common::known_users{users->newest(), is_compared, note_use, level.get()};
  };
  settings.is_login_valid = [](const access::access_record& users, const messages::act_for& who) {
    return !actors::why_out(users, actors::identity_of(who));
  };
  settings.places = [places = http_places] {
    std::vector<ports::common::node_place> reached;
    for (auto& place : places->all())
      if (!place.url.empty()) reached.push_back({std::move(place.node), std::move(place.url)});
    return reached;
  };
  settings.identity = [places = http_places] { return places->identity(); };
  settings.value_bytes_max = static_cast<std::uint32_t>(options.max_value_size);
  settings.memory = http_budget;
  return settings;
}

ports::etcd::serving_node running_node::implementation::etcd_node() {
  ports::etcd::serving_node self{member.newest.cluster_id, member.self.value, options.etcd_version, config::version};
  self.partition = routing::partition_of_bucket(member.newest, routing::etcd_prefix).value;
  self.anonymous_user = options.anonymous_user;
  self.own_status = [this] {
    const auto known = status();
    auto own = known ? etcd_status_of(*known) : etcd::status_response{};
    // The size is that of all data, since partitions share their files.
    own.db_size = own.db_size_in_use = static_cast<std::int64_t>(directory_bytes(options.data_dir + "/data"));
    return own;
  };
  self.members = [places = http_places] {
    std::vector<ports::etcd::known_member> all;
    for (const auto& place : places->all()) all.push_back({place.id.value, place.node, place.address, place.url});
    return all;
  };
  self.judge = [this](const messages::act_for& who, const access::needs& wanted, std::string_view deed) {
    return judge_etcd_caller(*access->newest(), who, wanted, deed, secured.auditor());
  };
  return self;
}

std::string running_node::implementation::own_http_url(const std::vector<messages::listener>& listening) const {
  const auto* self = routing::find_member(member.newest, member.self);
  const auto said = self != nullptr ? said_address(options, member.formed, member.newest, *self) : std::string();
  const auto known = routing::parse_endpoint(said.empty() && self != nullptr ? self->address : said);
  const bool is_for_this_machine =
      std::all_of(listening.begin(), listening.end(), [](const auto& one) { return one.is_loopback; });
  return http_url(options, known ? known->host : options.listen.host, is_for_this_machine);
}

// Runs before the data is opened, to answer probes meanwhile.
std::optional<start_failure> running_node::implementation::open_http() {
  auto listening = options.http ? open_http_port(options) : std::vector<messages::listener>();
  if (!listening) return start_failure{2, listening.error().message};
  auto redis = options.redis ? open_redis_port(options) : std::vector<messages::listener>();
  if (!redis) return start_failure{2, redis.error().message};
  auto settings = front_settings();
  settings.audited = &secured.auditor();
  settings.failed = [monitor = std::make_shared<failure_monitor>(metrics, *http_load, *events)](
                        const ports::failed_request& failed) { monitor->count(failed, persistence::steady_now()); };
  http = std::make_unique<ports::web_system>(
      http_workers, *events, settings.threads,
      std::make_shared<messages::hosting_node>(messages::hosting_node{own_endpoint(options), inbox, dialing_clients_max()}));
  std::vector<std::shared_ptr<ports::common::front>> fronts;
  for (std::size_t i = 0; i < settings.threads; ++i) {
    settings.cluster.system = &http->actors(i);
    fronts.push_back(std::make_shared<ports::common::front>(settings, http->thread(i)));
  }

  node_door_sources sources;
  sources.self = member.self;
  sources.status = [this] { return status(); };
  sources.metrics = [this] { return metrics_text(); };
  sources.pace = [this] { return pace.reading(); };
  sources.access = access;
  sources.audited = &secured.auditor();
  std::vector<ports::web_system::doors> doors(fronts.size());
  auto state = std::make_unique<node_door>(http->thread(), std::move(sources));
  for (std::size_t i = 1; i < doors.size(); ++i) doors[i].push_back(std::make_unique<node_door>(http->thread(i), *state));
  doors.front().push_back(std::move(state));

  if (options.http && serves_data(options, *listening)) {
    http_places->heard(member.self, own_http_url(*listening));
    // Must come before the HTTP API, which has locks of all names below /v1/locks/.
    auto original = std::make_unique<ports::original::original_door>(fronts.front());
    for (std::size_t i = 1; i < doors.size(); ++i)
      doors[i].push_back(std::make_unique<ports::original::original_door>(fronts[i], *original));
    doors.front().push_back(std::move(original));
    for (std::size_t i = 0; i < doors.size(); ++i) {
      doors[i].push_back(std::make_unique<ports::api::api_door>(fronts[i]));
      doors[i].push_back(std::make_unique<ports::etcd::etcd_door>(fronts[i], etcd_node()));
      doors[i].push_back(std::make_unique<ports::files_door>("console", ports::console_files()));
      doors[i].push_back(std::make_unique<ports::manual_door>(http->thread(i), ports::installed_manual()));
    }
    if (!options.anonymous_user.empty())
      events->write(severity::info, "etcd's clients need no login", {{"user", options.anonymous_user}});
  } else if (options.http && options.http_serves == config::http_service::by_protection) {
    events->write(severity::info, "http port serves only the status",
                  {{"http", options.http->text()},
                   {"reason",
                    "the console and the HTTP API are off, because other machines could read and change all data without TLS; "
                    "give --certs, or "
                    "--http-serves all if that is intended"}});
  }

  ports::server_options serving;
  if (options.http && !serves_data(options, *listening)) serving.why_missing = why_closed_to_data(options);
  const auto shares = shares_of_open_files(memory.total);
  serving.connections_max = shares.http_max;
  serving.kept_free = shares.kept_free;
  serving.certificates = secured.certificates();
  serving.is_plain_allowed = options.also_plain;
  serving.origins.origins = options.http_origins;
  serving.origins.names = own_names(options);
  serving.origins.is_own_name = [places = http_places](const std::string& name) { return is_of_member(*places, name); };
  serving.failed = settings.failed;
  serving.answered = [this](std::string_view door, int status) { metrics.http_answered(door, status); };
  serving.memory = http_budget;
  serving.why_closed = [places = http_places] {
    const auto move = places->move();
    return move.has_begun() ? move.text() + (move.is_decided ? "; connect to that cluster" : "; retry") : std::string();
  };
  serving.is_stranded = [places = http_places] { return places->is_stranded(); };
  serving.is_leaving = [places = http_places] { return places->is_leaving(); };
  serving.count_conversations = [places = http_places](int change) { places->count_conversations(change); };
  serving.served = [load = http_load](const ports::served_call& call) { count_http_load(*load, call); };
  http->serve(*listening, serving, std::move(doors));
  const auto figures = [this] { return figures_for_redis(memory.total, evictions->value()); };
  if (options.redis) http->serve_also(*redis, ports::redis::make_port(fronts, {options.redis_lua, config::version, figures}));
  return std::nullopt;
}

}  // namespace kahuna::node
