#include <algorithm>
#include <utility>

#include "actors/post.hpp"
#include "core/base/text/units.hpp"
#include "core/routing/membership/formation.hpp"
#include "core/routing/membership/zones.hpp"
#include "node/node_parts.hpp"
#include "node/node_ports.hpp"
#include "node/recovery/damaged_data.hpp"
#include "node/startup/formation_way.hpp"
#include "node/startup/peer_probe.hpp"
#include "node/startup/second_cluster.hpp"

namespace kahuna::node {

namespace {

void end_by(const error& e) {
  actors::die(e.code == errc::data_corrupted ? actors::fatal_status::damaged : actors::status_of(e), e.message);
}

}  // namespace

start_failure failure_of(const persistence::open_failure& wrong) {
  return {wrong.is_out_of_room ? out_of_room : wrong.is_damage ? 4 : 2, wrong.message};
}

result<std::unique_ptr<running_node>, start_failure> running_node::start(const config::node_options& options) {
  auto impl = std::make_unique<implementation>(options);
  if (auto failure = impl->start()) {
    impl->stop_actors();
    return std::move(*failure);
  }
  return std::unique_ptr<running_node>(new running_node(std::move(impl)));
}

std::optional<start_failure> running_node::implementation::start() {
  if (auto failure = divide_memory()) return failure;
  if (const auto failure = secured.open()) return start_failure{2, failure->message};
  // Before the node joins a cluster, which it could not take back.
  if (const auto refusal = why_exposed(options)) return start_failure{2, refusal->message};
  const auto choice = secured.choice();
  auto inspected = persistence::data_directory::inspect(options.data_dir);
  if (!inspected) return failure_of(inspected.error());
  if (options.certs.empty() && !options.insecure && persistence::data_directory::was_secured(options.data_dir))
    return start_failure{2, options.data_dir +
                                ": holds the data of a secured cluster, but --certs is missing; give --certs, or " +
                                "give --insecure to let everyone read and change the data"};
  auto& found = inspected.value();
  if (found && found->is_lifted) {
    if (auto refusal = why_not_to_lift(*found, options.election_timeout_ms, choice))
      return start_failure{2, options.data_dir + ": " + *refusal};
    events->write(severity::info, "migrating the data directory", {{"level", std::to_string(found->newest.level)}});
  }
  // A founder that was refused before it voted has a directory, but no data.
  if (found && found->is_founder && options.rejoin) {
    const auto given_up = persistence::data_directory::give_up_unused(options.data_dir, *found, end_by);
    if (!given_up) return failure_of(given_up.error());
    if (given_up.value()) found.reset();
  }
  if (found)
    if (const auto wrong = form_as_restarted(options.data_dir, *found, end_by)) return failure_of(*wrong);
  if (found)
    if (auto refusal = why_claimed(options.data_dir)) return start_failure{2, std::move(*refusal)};
  auto rejoined = rejoin_if_noted(options, found, choice, *events);
  replaced_ms = persistence::data_directory::inspect_rejoin(options.data_dir).rejoined_ms;
  auto kept = persistence::data_directory::inspect_access(options.data_dir);
  if (!kept) return failure_of(kept.error());
  access = std::make_shared<actors::shared_access_record>(std::move(kept.value()));
  result<membership, start_failure> agreed = start_failure{};
  // A node with data knows its cluster: it does not join another one, and has lost nothing.
  if (rejoined) {
    agreed = std::move(*rejoined);
  } else if (found) {
    if (options.join)
      events->write(severity::info, "join not needed",
                    {{"reason", "the data directory has a member's data; to join another cluster, delete it first"}});
    agreed = membership_of(options, *found);
  } else if (options.join || options.rejoin) {
    agreed = join_cluster(options, choice);
  } else if (options.invited && !persistence::data_directory::is_invited(options.data_dir)) {
    return start_failure{2, options.data_dir + ": has no data, although this node was set up before; mount its disk, or give " +
                                "--rejoin if the data is lost and the other nodes are running"};
  } else {
    agreed = found_cluster(options);
  }
  if (!agreed) return agreed.error();
  member = std::move(agreed.value());
  if (routing::is_formed(member.newest)) level.note_formed(routing::formed_at_ms(member.newest.version));
  level.raise(member.newest.level);
  if (const auto failure = secured.expect_members(member.newest.members.size())) return start_failure{2, failure->message};
  acquaintances = std::make_shared<actors::shared_acquaintances>(member.self, member.incarnation);
  acquaintances->on_map(member.newest);

  watch_disk();
  const auto share_of_keys = [&](std::size_t bytes) {
    return std::make_shared<actors::shared_memory_budget>(bytes, member.newest.partitions);
  };
  ephemeral_budget.emplace(share_of_keys(memory.unshared_ephemeral_keys)).evictions = evictions;
  for (const auto& [prefix, bytes] : options.ephemeral_shares)
    ephemeral_budget->shares.push_back({prefix, share_of_keys(bytes)});
  for (auto& share : ephemeral_budget->shares)
    for (auto* count : {&share.dead_values, &share.dead_records}) *count = kv::make_shared_count<std::atomic<std::size_t>>();
  if (auto failure = bind_ports()) return failure;
  if (member.is_new && member.is_founder)
    if (const auto refusal =
            ask_members_for_refusal(member.newest, member.self, member.incarnation, options.election_timeout_ms, choice))
      return start_failure{2, *refusal};
  if (member.is_new && member.is_founder && member.newest.members.size() == 1 && !options.is_temporary)
    if (auto refusal = why_not_to_form_alone(*acquaintances)) return start_failure{2, std::move(*refusal)};
  if (auto failure = open_data()) return failure;
  choose_zone();
  // All members must be added before the first message: their number determines how much each clock counts.
  for (const auto& peer : member.newest.members)
    if (peer.id != member.self && !routing::is_superseded(member.newest, peer)) clock.add_member(peer.id);
  spawn_confirmer();
  for (const auto& peer : member.newest.members)
    if (peer.id != member.self && !routing::is_superseded(member.newest, peer)) links[peer.id] = spawn_link(peer);
  if (auto failure = open_replicas()) return failure;
  wire();
  events->write(severity::info, "started",
                {{"listen", options.listen.text()},
                 {"bound", bound},
                 {"data_dir", options.data_dir},
                 {"members", std::to_string(member.newest.members.size())},
                 {"partitions", std::to_string(member.newest.partitions)},
                 {"cores", std::to_string(cores)},
                 {"partition_threads", std::to_string(partition_threads)},
                 {"connection_threads", std::to_string(connection_threads)},
                 {"memory", memory.total != 0 ? format_bytes(memory.total) : "unlimited"},
                 {"zone", zone.empty() ? "none" : zone}});
  return std::nullopt;
}

std::optional<start_failure> running_node::implementation::divide_memory() {
  auto plan = config::plan_memory(options, config::read_container_limit());
  if (!plan) return start_failure{2, plan.error().message};
  memory = std::move(*plan);
  reading = std::make_shared<actors::reading_threads>(memory.reading_threads);
  if (!memory.warning.empty()) events->write(severity::warn, "too little memory", {{"reason", memory.warning}});
  partition_budget = std::make_shared<actors::shared_memory_budget>(memory.partitions, 1);
  transaction_budget = std::make_shared<actors::shared_memory_budget>(memory.transactions, 1);
  http_budget = std::make_shared<actors::shared_memory_budget>(memory.http, 1);
  return std::nullopt;
}

// A missing option is harmless. With another zone in it, either the option or the placement of the replicas is wrong.
void running_node::implementation::choose_zone() {
  const auto choice = routing::choose_zone(member.newest, member.self, options.zone, options.former_zone);
  zone = choice.zone;
  if (choice.is_as_given) return;
  const auto reason = options.zone.empty() ? "--zone is missing, so the node stays in zone " + zone + "; add --zone " + zone
                                           : "--zone is " + options.zone + ", but the node stays in zone " + zone +
                                                 "; correct the option, or confirm the change with --former-zone " + zone;
  events->write(severity::warn, "zone kept", {{"reason", reason}});
  if (!options.zone.empty()) actors::post(cluster, actors::trouble_told{"zone", reason});
}

// Until wire() is called, connections are told to retry.
std::optional<start_failure> running_node::implementation::bind_ports() {
  auto port = open_node_port(options);
  if (!port) return start_failure{2, port.error().message};
  bound = port->bound;
  spawn_cluster(port->is_for_this_machine);
  tell_unreached(*port, options, *events);
  secured.tell_openness(port->is_for_this_machine, metrics);
  spawn_gateway(std::move(port->sockets));
  return options.http || options.redis ? open_http() : std::nullopt;
}

std::optional<start_failure> running_node::implementation::open_data() {
  persistence::identity identity;
  identity.node = member.self;
  identity.incarnation = member.incarnation;
  identity.map = member.formed;
  identity.is_founder = member.is_founder;
  identity.newest = member.newest;
  const auto fatal = [this](const error& e) { end_by(begin_anew_if_damaged(options, e)); };
  auto opened = persistence::data_directory::open(options.data_dir, identity, fatal, options.disk_reserve_bytes, &pace.calls(),
                                                  member.known, [report = damages](const error& e) { report->note(e.message); },
                                                  {memory.block_cache, memory.memtable});
  if (!opened) return failure_of(opened.error());
  directory = std::move(opened.value());
  if (!options.certs.empty() && !options.also_plain && !persistence::data_directory::was_secured(options.data_dir))
    if (const auto wrong = persistence::data_directory::remember_secured(options.data_dir)) return failure_of(*wrong);
  persistence::data_directory::forget_invited(options.data_dir);
  budget = routing::budget_of(disk->look().marks);
  // A memtable that fills up before the flush would be written as a file of its own.
  budget.log_bytes_to_flush = std::min(budget.log_bytes_to_flush, directory->memtable_bytes() / 4 * 3);
  if (member.is_new) events->write(severity::info, "data directory made", {{"data_dir", options.data_dir}});
  if (!options.empty_config.empty())
    events->write(severity::warn, "the configuration file sets nothing", {{"file", options.empty_config}});
  if (!directory->repaired().empty())
    events->write(severity::warn, "data directory repaired", {{"what", directory->repaired()}});
  if (directory->is_open_to_others())
    events->write(severity::warn, "data directory open to others",
                  {{"data_dir", options.data_dir},
                   {"reason",
                    "other users of this machine can read the data, and the node cannot change that; make its user the "
                    "owner of the directory, on a file system that keeps modes"}});
  const auto met = directory->log()->met_members();
  if (!met) return failure_of(persistence::damage_at(options.data_dir + "/log", met.error()));
  acquaintances->restore(*met);
  // Before the first link: if a node introduced itself without saying that it waits, it would count as one that has voted.
  const auto has_voted = directory->has_voted();
  if (!has_voted) return failure_of(persistence::damage_at(options.data_dir + "/log", has_voted.error()));
  may_form_otherwise = member.is_founder && !*has_voted;
  if (member.is_founder && !*has_voted && !options.first_start) acquaintances->wait_for_others();
  directory->log()->write_at(level);
  begin_checking_files();
  spawn_disk_actors();
  return std::nullopt;
}

}  // namespace kahuna::node
