#include "client/cluster_overview.hpp"

#include <algorithm>
#include <map>
#include <set>

#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/text/formatted.hpp"
#include "core/routing/disk_room.hpp"
#include "core/routing/membership/commit_history.hpp"
#include "core/routing/membership/placement.hpp"
#include "core/routing/membership/replica_census.hpp"

namespace kahuna::client {

namespace {

struct heard {
  std::map<node_id, const messages::cluster_reply*> answered;
  std::set<node_id> reached;  // by the nodes that answered
};

// A node's own word counts before what it has told others.
messages::node_condition condition_of(const heard& all, node_id node) {
  const messages::node_condition* told = nullptr;
  for (const auto& [by, reply] : all.answered)
    for (const auto& condition : reply->conditions)
      if (condition.node == node && (by == node || told == nullptr)) told = &condition;
  return told != nullptr ? *told : messages::node_condition{node, {}, format_level_min};
}

// Nodes report the sums of their replicas. `held`: how many each node has.
std::vector<routing::history_usage> usage_of_one_copy(const heard& all, const std::map<node_id, std::size_t>& held, std::uint32_t partitions) {
  std::map<std::string, routing::history_usage> sums;
  std::size_t replicas = 0;
  for (const auto& [node, count] : held) {
    const auto condition = condition_of(all, node);
    if (!condition.history.empty()) replicas += count;
    for (const auto& usage : condition.history) add_usage(sums[usage.prefix], usage);
  }
  std::vector<routing::history_usage> found;
  for (auto& [prefix, sum] : sums) {
    sum.prefix = prefix;
    for (auto* bytes : {&sum.live_bytes, &sum.history_bytes, &sum.disk_bytes}) *bytes = (*bytes * partitions + replicas - 1) / replicas;
    found.push_back(std::move(sum));
  }
  return found;
}

messages::answered_requests answered_by(const heard& all, node_id node) {
  const auto found = all.answered.find(node);
  return found != all.answered.end() ? found->second->answered : messages::answered_requests{};
}

const messages::replica_report* report_of(const heard& all, node_id node, partition_id partition) {
  const auto found = all.answered.find(node);
  if (found == all.answered.end()) return nullptr;
  const auto& reports = found->second->replicas;
  const auto report = std::find_if(reports.begin(), reports.end(), [&](const auto& r) { return r.partition == partition; });
  return report == reports.end() ? nullptr : &*report;
}

// Whether this node knows of the term, and says that the partition has no leader. Others hear of that only seconds later.
bool has_stepped_down(const heard& all, const messages::partition_leader& named) {
  const auto found = all.answered.find(named.leader);
  if (found == all.answered.end() || KAHUNA_PLANTED("leaders.old_news_believed")) return false;
  return std::ranges::any_of(found->second->leaders, [&](const auto& own) {
    return own.partition == named.partition && own.term >= named.term && own.leader == no_node;
  });
}

// Whether this node knows that another partition's log carries this one. Its report of the replica then has the term of that log,
// which says nothing of the partition's own terms. It is even higher than those if the host was once a guest itself.
bool is_guest_at(const heard& all, node_id node, partition_id partition) {
  return std::ranges::any_of(all.answered.at(node)->leaders, [&](const auto& known) {
    return known.partition == partition && (known.term.value & routing::shared_term_bit) != 0;
  });
}

// The highest term of which a leader is known, and who that is. A later one counts where so many replicas are in it that the
// others are no majority: a replica that is cut off from its group campaigns in terms of its own, and keeps nobody from leading.
// What a replica says of itself counts like what nodes have heard of others.
messages::partition_leader leader_of(const heard& all, const std::vector<node_id>& replicas, partition_id partition) {
  messages::partition_leader best{partition, {}, no_node};
  std::map<node_id, term_id> terms;  // that each node knows
  const auto consider = [&](node_id by, term_id term, node_id leader) {
    terms[by] = std::max(terms[by], term);
    if (leader != no_node && (best.leader == no_node || term > best.term)) best = {partition, term, leader};
  };
  for (const auto& [node, reply] : all.answered)
    for (const auto& entry : reply->leaders)
      if (entry.partition == partition) consider(node, entry.term, entry.leader);
  for (const auto replica : replicas)
    if (const auto* report = report_of(all, replica, partition); report != nullptr && !is_guest_at(all, replica, partition))
      consider(replica, report->term, report->role == raft::role_kind::leader ? replica : no_node);
  // The last leader of a term may be gone, and those whom it left behind not know yet.
  if (!all.answered.contains(best.leader) && !all.reached.contains(best.leader)) best.leader = no_node;
  if (has_stepped_down(all, best)) best.leader = no_node;
  auto highest = best.term;
  std::size_t later = 0;
  for (const auto replica : replicas)
    if (const auto known = terms.find(replica); known != terms.end() && known->second > best.term) {
      highest = std::max(highest, known->second);
      ++later;
    }
  const bool has_majority = 2 * (replicas.size() - later) > replicas.size();
  if (best.leader == no_node || !has_majority) return {partition, highest, no_node};
  return best;
}

std::string name_of(const routing::partition_map& map, node_id node) {
  const auto* member = routing::find_member(map, node);
  return member != nullptr ? member->name : std::to_string(node.value);
}

// The trouble of a node whose replicas the last verification has named, as long as it holds them; "": it has none.
std::string differing_partitions(const cluster_overview& overview, node_id node) {
  std::string numbers;
  for (const auto& partition : overview.partitions) {
    const bool is_held = std::ranges::find(partition.replicas, node.value, &replica_overview::number) != partition.replicas.end();
    if (is_held && std::ranges::count(partition.verified.differing, node) != 0)
      numbers += (numbers.empty() ? "" : ", ") + std::to_string(partition.id);
  }
  if (numbers.empty()) return {};
  return "its data differs from that of other replicas in partition " + numbers + "; \"cluster verify\" says what to do";
}

void add_trouble(member_overview& member, std::string kind, std::string text) {
  member.trouble_kinds.push_back(std::move(kind));
  member.troubles.push_back(std::move(text));
}

// Adds a trouble for each partition that this member leads, and whose oldest promise has outlasted a usual election.
void add_old_promises(const heard& all, member_overview& member) {
  constexpr std::uint64_t old_ms = 5'000;
  const auto reply = all.answered.find(node_id{member.number});
  if (reply == all.answered.end()) return;
  for (const auto& replica : reply->second->replicas)
    if (const auto anchor = std::to_string(replica.promise_anchor.value); replica.promise_age_ms >= old_ms)
      add_trouble(member, "blocked keys", "a transaction has blocked keys of partition " + std::to_string(replica.partition.value) + " for " +
                         std::to_string(replica.promise_age_ms / 1000) + " s, and only partition " + anchor +
                         " can decide it; check that a majority of its replicas is running");
}

bool are_linked(const heard& all, node_id one, node_id other) {
  const auto reaches = [&](node_id from, node_id to) {
    const auto reply = all.answered.find(from);
    return reply != all.answered.end() && std::ranges::count(reply->second->alive, to) != 0;
  };
  return reaches(one, other) && reaches(other, one);
}

std::optional<std::uint32_t> index_built_percent_of(const std::vector<messages::replica_report>& replicas) {
  std::size_t sum = 0;
  for (const auto& replica : replicas) sum += replica.index_built_percent.value_or(100);
  return sum < 100 * replicas.size() ? std::optional(static_cast<std::uint32_t>(sum / replicas.size())) : std::nullopt;
}

// Judges each replica by the log that carries its partition. Fills in what may fail, and how far changes and members have come.
class replica_judge {
 public:
  replica_judge(const routing::partition_map& map, const heard& all) : map_(map), all_(all) {
    for (const auto& [node, reply] : all.answered) {
      const auto condition = condition_of(all, node);
      // Without the number of its start, a node reports no readiness either.
      const bool is_silent = condition.start == 0;
      if (is_silent) silent_.insert(node);
      for (const auto& replica : reply->replicas) progress_[node].bytes_received += replica.received_snapshot_bytes;
      standings_[node] = routing::standing_of(condition.is_ready || is_silent, condition.disk == disk_verdict::hanging, condition.troubles);
    }
  }

  // `leaders`: by partition.
  void fill(cluster_overview& overview, const std::vector<messages::partition_leader>& leaders) {
    std::vector<std::set<node_id>> counting;
    for (auto& partition : overview.partitions) counting.push_back(judge_replicas(partition, leaders));
    auto tolerance = routing::tolerance_of(map_, counting);
    overview.failures_survived = tolerance.failures_survived;
    overview.vital_zones = std::move(tolerance.vital_zones);
    if (overview.steps_left != 0) add_plan(overview);
    for (auto& member : overview.members) {
      const node_id node{member.number};
      const auto& come = progress_[node];
      if (const auto reply = all_.answered.find(node); reply != all_.answered.end())
        member.index_built_percent = index_built_percent_of(reply->second->replicas);
      if (standing(node) != routing::node_standing::failed && come.replicas_up_to_date < come.replicas_wanted) member.progress = come;
      // The node itself reports this only seconds later, and not at all if it lacks few entries.
      if (standing(node) == routing::node_standing::sound && left_behind_.contains(node))
        add_trouble(member, "lag", "it has not caught up yet: it lacks writes that are more than " + std::to_string(routing::commit_history::age.count()) + " s old");
    }
  }

 private:
  routing::node_standing standing(node_id node) const {
    const auto found = standings_.find(node);
    return found != standings_.end() ? found->second : routing::node_standing::failed;
  }

  routing::replica_reading read(node_id node, const messages::partition_leader& log) const {
    const auto* own = report_of(all_, node, log.partition);
    const auto* leading = report_of(all_, log.leader, log.partition);
    routing::replica_reading reading{standing(node)};
    if (own != nullptr) reading.committed = own->commit_index;
    if (leading != nullptr) {
      reading.leader_committed = leading->commit_index;
      reading.long_committed = leading->long_committed;
    }
    reading.is_following = own != nullptr && leading != nullptr && own->term == leading->term && are_linked(all_, node, log.leader);
    return reading;
  }

  // Whether a planned change explains that the partition has no leader. That holds only for seconds, because a voter without a
  // leader then reports a trouble.
  bool is_election_planned(partition_id id, bool is_guest) const {
    const bool is_changing = !map_.placements[id.value].is_settled() || (!is_guest && routing::may_share_log(map_, id));
    const auto nodes = routing::replicas_of(map_, id);
    return is_changing && std::ranges::all_of(nodes, [&](node_id node) {
             return standing(node) == routing::node_standing::sound && !silent_.contains(node) &&
                    std::ranges::all_of(nodes, [&](node_id other) { return are_linked(all_, node, other); });
           });
  }

  // Returns the nodes whose replicas count toward the partition's quorum.
  std::set<node_id> judge_replicas(partition_overview& partition, const std::vector<messages::partition_leader>& leaders) {
    const partition_id id{partition.id};
    const bool is_guest = (partition.term & routing::shared_term_bit) != 0;
    const auto& log = leaders[is_guest ? routing::host_of(map_, id).value : id.value];
    partition.is_between_leaders = !partition.leader && is_election_planned(id, is_guest);
    std::set<node_id> counting;
    for (auto& replica : partition.replicas) {
      const node_id node{replica.number};
      const auto reading = read(node, log);
      replica.is_being_copied = std::ranges::count(map_.placements[id.value].voters, node) == 0;
      const bool counts = replica.is_being_copied ? routing::counts_in_target(reading) : routing::is_up_to_date(reading);
      if (counts) counting.insert(node);
      if (!replica.is_being_copied && routing::is_left_behind(reading)) left_behind_.insert(node);
      auto& come = progress_[node];
      ++come.replicas_wanted;
      // Without a leader, no voter is known to be behind.
      if (replica.is_being_copied) {
        ++come.replicas_being_copied;
      } else if (counts || !reading.leader_committed) {
        ++come.replicas_up_to_date;
        continue;
      }
      if (reading.leader_committed && !reading.is_empty() && summed_.emplace(node, log.partition).second)
        come.entries_behind += routing::entries_between(*reading.committed, *reading.leader_committed);
    }
    const auto& voters = map_.placements[id.value].voters;
    const auto able = std::ranges::count_if(voters, [&](node_id node) { return counting.contains(node); });
    partition.lacks_quorum = !partition.leader && 2 * static_cast<std::size_t>(able) <= voters.size();
    return counting;
  }

  void add_plan(cluster_overview& overview) {
    const auto voters = routing::final_voters(map_);
    for (partition_id id{0}; id.value < map_.partitions; ++id) {
      if (voters[id.value] != map_.placements[id.value].voters) ++overview.partitions_to_move;
      const auto holding = routing::replicas_of(map_, id);
      for (const auto node : voters[id.value])
        if (std::ranges::count(holding, node) == 0) ++progress_[node].replicas_wanted;
    }
  }

  const routing::partition_map& map_;
  const heard& all_;
  std::map<node_id, routing::node_standing> standings_;  // of the nodes that have answered
  std::set<node_id> silent_;                             // those that never report a lack of readiness
  std::set<node_id> left_behind_;                        // those with a voter that lacks old entries
  std::map<node_id, member_progress> progress_;
  std::set<std::pair<node_id, partition_id>> summed_;  // the logs whose entries are in `progress_`
};

}  // namespace

const replica_state* partition_overview::leading() const {
  for (const auto& replica : replicas)
    if (leader && replica.node == *leader && replica.state) return &*replica.state;
  return nullptr;
}

cluster_overview merge_views(const routing::partition_map& map, const std::vector<messages::cluster_reply>& replies) {
  heard all;
  for (const auto& reply : replies) {
    all.answered.emplace(reply.node, &reply);
    all.reached.insert(reply.alive.begin(), reply.alive.end());
  }

  cluster_overview overview;
  overview.cluster_id = formatted("{:016x}", map.cluster_id);
  overview.identity = routing::identity_of(map);
  overview.move = map.move;
  if (!replies.empty()) overview.answered_by = name_of(map, replies.front().node);

  std::map<node_id, std::size_t> led;
  std::vector<messages::partition_leader> leaders;
  for (std::uint32_t number = 0; number < map.partitions; ++number) {
    const partition_id id{number};
    const auto replicas = routing::replicas_of(map, id);
    const auto leader = leader_of(all, replicas, id);
    leaders.push_back(leader);
    partition_overview partition{number, std::nullopt, leader.term.value, {}};
    if (leader.leader != no_node) {
      partition.leader = name_of(map, leader.leader);
      ++led[leader.leader];
    }
    partition.log = routing::log_state_of(map, leader);
    const auto* leading = report_of(all, leader.leader, id);
    if (leading != nullptr) partition.mode = leading->mode;
    if (leading != nullptr && number == 0) {
      overview.standby = leading->standby;
      overview.standby_lag_ms = leading->standby_lag_ms;
    }
    for (const auto node : replicas) {
      replica_overview replica{name_of(map, node), std::nullopt, node.value};
      if (const auto* member = routing::find_member(map, node)) replica.zone = member->zone;
      if (const auto* report = report_of(all, node, id)) {
        if (report->backups.saved_until > overview.backups.saved_until) overview.backups = report->backups;
        replica.state = replica_state{report->role, report->term.value, report->commit_index.value, report->applied_index.value,
                                      std::nullopt, report->description, report->digest};
        if (report->verified.of > partition.verified.of) partition.verified = report->verified;
        // The two were asked at different moments: a replica that was asked later may be ahead.
        if (leading != nullptr) replica.state->lag = routing::entries_between(report->applied_index, leading->commit_index);
      }
      partition.replicas.push_back(std::move(replica));
    }
    overview.partitions.push_back(std::move(partition));
  }
  std::map<node_id, std::size_t> held;
  for (std::uint32_t number = 0; number < map.partitions; ++number)
    for (const auto node : routing::replicas_of(map, partition_id{number})) ++held[node];
  overview.history_usage = usage_of_one_copy(all, held, map.partitions);
  std::map<node_id, routing::disk_room> rooms;
  std::set<node_id> away;
  for (const auto& member : map.members) {
    auto condition = condition_of(all, member.id);
    rooms[member.id] = condition.disk_room;
    if (!all.answered.contains(member.id) && !all.reached.contains(member.id)) away.insert(member.id);
    overview.history_options.push_back(condition.history_options);
    overview.history_since_ms = std::max(overview.history_since_ms, condition.history_since_ms);
    overview.members.push_back({member.name, member.address, all.answered.contains(member.id), led[member.id], held[member.id], member.state, member.zone,
                                std::move(condition.troubles), condition.level, condition.merged, member.id.value, condition.openness, condition.certificate_until_ms,
                                std::move(condition.program_version), std::move(condition.http_address), answered_by(all, member.id)});
    auto& added = overview.members.back();
    added.is_disk_full = condition.disk_room >= routing::disk_room::full;
    added.trouble_kinds = std::move(condition.trouble_kinds);
    added.trouble_kinds.resize(added.troubles.size());
    if (std::any_of(map.drained.begin(), map.drained.end(), [&](const auto& drained) { return drained.id == member.id; }))
      add_trouble(added, "drain", "drained: it leads nothing until its next start");
    if (auto differing = differing_partitions(overview, member.id); !differing.empty()) add_trouble(added, "difference", std::move(differing));
    add_old_promises(all, added);
    if (const auto reply = all.answered.find(member.id); reply != all.answered.end()) {
      added.load = reply->second->load;
      added.report = reply->second->report;
      added.common_options = std::move(condition.common_options);
      added.inherited_options = std::move(condition.inherited_options);
    }
  }
  for (auto& partition : overview.partitions) partition.takes_data = routing::room_of(map.placements[partition.id], rooms, away).takes_data;
  overview.level = map.level;
  overview.history = map.history;
  overview.leaders = map.leaders;
  overview.steps_left = routing::steps_left(map);
  overview.replication_factor = map.replication_factor;
  replica_judge(map, all).fill(overview, leaders);
  return overview;
}

std::vector<routing::history_usage> losses_of_removed_rules(const cluster_overview& overview) {
  const auto& rules = overview.history.rules;
  std::vector<routing::history_usage> losses;
  for (const auto& usage : overview.history_usage) {
    const auto rule = routing::longest_match(rules, usage.prefix);
    const auto around = std::ranges::find(overview.history_usage, rule != rules.end() ? rule->prefix : std::string(), &routing::history_usage::prefix);
    if (usage.since_ms > (around != overview.history_usage.end() ? around->since_ms : 0)) losses.push_back(usage);
  }
  return losses;
}

void add_usage(routing::history_usage& sum, const routing::history_usage& more) {
  sum.live_bytes += more.live_bytes;
  sum.history_bytes += more.history_bytes;
  sum.disk_bytes += more.disk_bytes;
  sum.since_ms = std::max(sum.since_ms, more.since_ms);
  sum.given_up_ms = std::max(sum.given_up_ms, more.given_up_ms);
}

std::string_view role_name(raft::role_kind role) {
  switch (role) {
    case raft::role_kind::follower:
      return "follower";
    case raft::role_kind::candidate:
      return "candidate";
    case raft::role_kind::leader:
      return "leader";
  }
  return "unknown";
}

}  // namespace kahuna::client
