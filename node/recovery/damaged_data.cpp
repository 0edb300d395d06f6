#include "node/recovery/damaged_data.hpp"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <cstring>
#include <fstream>
#include <limits>
#include <utility>

#include "actors/fatal.hpp"
#include "core/replica/automatic_rejoin.hpp"
#include "core/routing/disk_room.hpp"
#include "messages/wall_clock.hpp"
#include "node/monitoring/prometheus_metrics.hpp"
#include "node/startup/join_request.hpp"
#include "persistence/disk_space.hpp"

namespace kahuna::node {

namespace {

// After a power cut the other nodes may still be starting.
constexpr std::chrono::seconds agreement_time_max{60};

std::optional<persistence::identity> identity_in(const std::string& directory) {
  return persistence::data_directory::inspect(directory).value_or(std::nullopt);
}

std::vector<std::string> addresses_of_others(const persistence::identity& own) {
  std::vector<std::string> addresses;
  for (const auto& m : own.newest.members)
    if (m.id != own.node && m.state == routing::member_state::active) addresses.push_back(m.address);
  return addresses;
}

// The damaged data is kept until the node holds everything again.
std::string find_lack_of_room(const config::node_options& options) {
  const auto space = persistence::space_of(options.data_dir);
  if (!space) return "";
  const auto needed = directory_bytes(options.data_dir + "/data") + directory_bytes(options.data_dir + "/log") +
                      routing::marks_of(space->total_bytes, options.disk_reserve_bytes).reserve;
  if (space->free_bytes >= needed) return "";
  return "the disk has no room for a second copy: " + std::to_string(space->free_bytes >> 20) + " MiB are free, " +
         std::to_string(needed >> 20) + " are needed; make room, then start the node again";
}

}  // namespace

std::set<node_id> ready_nodes(const std::vector<messages::node_condition>& conditions, const std::vector<node_id>& alive) {
  std::set<node_id> ready;
  for (const auto& condition : conditions)
    if (condition.is_ready && std::find(alive.begin(), alive.end(), condition.node) != alive.end())
      ready.insert(condition.node);
  return ready;
}

std::string note_damage(const config::node_options& options, const std::string& damage, std::uint64_t found_ms) {
  const auto own = identity_in(options.data_dir);
  if (!own) return "its data directory does not name its node";
  if (addresses_of_others(*own).empty()) return "no other node has its data; restore a backup into a new cluster";
  auto note = persistence::data_directory::inspect_rejoin(options.data_dir);
  const auto now_ms = unix_now_ms();
  if (auto why = replica::why_not_again({note.rejoined_ms, note.refused_ms}, found_ms, now_ms); !why.empty()) return why;
  if (auto why = find_lack_of_room(options); !why.empty()) return why;
  note.incarnation = own->incarnation;
  note.damage = damage;
  note.is_granted = false;
  const auto failure = persistence::data_directory::remember(options.data_dir, note);
  return failure ? failure->message : "";
}

std::optional<result<membership, start_failure>> rejoin_if_noted(const config::node_options& options,
                                                                 const std::optional<persistence::identity>& found,
                                                                 const credentials_choice& choice, event_log& events) {
  const auto& directory = options.data_dir;
  auto note = persistence::data_directory::inspect_rejoin(directory);
  if (note.incarnation == 0) return std::nullopt;
  const auto own = found ? found : identity_in(directory + '/' + persistence::data_directory::damaged_name);
  if (!own || own->incarnation != note.incarnation) return std::nullopt;

  events.write(severity::warn, "rejoining", {{"damage", note.damage}});
  const auto find_obstacle = [&](const routing::partition_map& map, messages::cluster_reply seen) -> std::string {
    if (note.is_granted) return "";
    // This node leads nothing any more.
    for (auto& known : seen.leaders)
      if (known.leader == own->node) known.leader = no_node;
    return replica::find_need_for({map, own->node, seen.leaders, ready_nodes(seen.conditions, seen.alive)});
  };
  const join_condition condition{find_obstacle, agreement_time_max};
  const auto port = options.advertise.value_or(options.listen).port;
  const auto answer =
      ask_to_join(addresses_of_others(*own), {options.node_id, port, options.election_timeout_ms, true}, choice, &condition);
  if (!answer) {
    if (!found) return start_failure{2, "the node has given up damaged data and can't rejoin: " + answer.error().message};
    note.incarnation = 0;
    note.refused_ms = unix_now_ms();
    static_cast<void>(persistence::data_directory::remember(directory, note));
    events.write(severity::error, "not rejoining", {{"reason", answer.error().message}});
    return std::nullopt;
  }
  note.is_granted = true;
  note.rejoined_ms = unix_now_ms();
  if (const auto failure = persistence::data_directory::remember(directory, note)) return failure_of(*failure);
  if (found)
    if (const auto failure = persistence::data_directory::put_aside(directory)) return failure_of(*failure);
  return membership_of(*answer);
}

void begin_anew(std::string setting) {
  std::ifstream in("/proc/self/cmdline", std::ios::binary);
  std::string words((std::istreambuf_iterator<char>(in)), std::istreambuf_iterator<char>());
  std::vector<char*> arguments;
  for (std::size_t at = 0, end = 0; (end = words.find('\0', at)) != std::string::npos; at = end + 1)
    arguments.push_back(&words[at]);
  arguments.push_back(nullptr);
  // By its own path, since the process gets its name from there. An upgrade may have deleted the program.
  std::string program(4096, '\0');
  const auto length = ::readlink("/proc/self/exe", program.data(), program.size());
  program.resize(length < 0 ? 0 : static_cast<std::size_t>(length));
  if (::access(program.c_str(), X_OK) != 0) program = "/proc/self/exe";
  // The first of two equal names counts.
  std::vector<char*> environment;
  if (!setting.empty()) environment.push_back(setting.data());
  for (auto* const* entry = environ; *entry != nullptr; ++entry) environment.push_back(*entry);
  environment.push_back(nullptr);
  std::fflush(nullptr);
  // Linux refuses new threads during execve(). A thread that would end the node for that reason waits at its message instead.
  ::flockfile(stderr);
  ::close_range(STDERR_FILENO + 1, std::numeric_limits<unsigned>::max(), CLOSE_RANGE_CLOEXEC);
  ::execve(program.c_str(), arguments.data(), environment.data());
  actors::die(actors::fatal_status::failed,
              "the node can't restart itself: " + std::string(std::strerror(errno)) + "; start it again");
}

error begin_anew_if_damaged(const config::node_options& options, error e) {
  if (e.code != errc::data_corrupted) return e;
  const auto reason = note_damage(options, e.message, unix_now_ms());
  if (reason.empty()) begin_anew();
  e.message += "; the node can't replace its data: " + reason;
  return e;
}

}  // namespace kahuna::node
