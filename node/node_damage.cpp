#include <filesystem>
#include <utility>

#include "actors/post.hpp"
#include "messages/wall_clock.hpp"
#include "node/node_parts.hpp"
#include "node/recovery/damaged_data.hpp"

namespace kahuna::node {

namespace {

constexpr std::chrono::seconds damage_look_interval{1};
constexpr std::chrono::seconds long_interval{60};  // if nothing changes soon
constexpr int quiet_looks = 10;                    // before the log says why the node stays as it is

}  // namespace

void running_node::implementation::begin_checking_files() {
  if (options.file_check_interval_ms == 0) return;
  const std::chrono::milliseconds pause(options.file_check_interval_ms);
  checker.begin({directory->data(), directory->log_files()}, pause, [this](const error& damage) {
    if (!damages->found()) events->write(severity::error, "damaged file", {{"reason", damage.message}});
    damages->note(damage.message);
  });
}

void running_node::implementation::stay(const std::string& reason) {
  if (std::exchange(stays_for, reason) == reason) return;
  events->write(severity::error, "not rejoining", {{"reason", reason}});
  actors::post(cluster, actors::trouble_told{"damage", *damages->found() + "; the node can't replace its data: " + reason});
}

bool running_node::implementation::is_to_rejoin() {
  const auto damage = damages->found();
  const auto now = std::chrono::steady_clock::now();
  if (!damage || now < next_damage_look) return false;
  next_damage_look = now + damage_look_interval;
  if (damaged_since_ms == 0) {
    damaged_since_ms = unix_now_ms();
    actors::post(cluster,
                 actors::trouble_told{"damage", *damage + "; the node replaces its data if the others can do without it"});
  }
  const auto seen = status();
  if (!seen) return false;
  const auto ready = ready_nodes(seen->conditions, seen->alive);
  const auto need = rejoin.look({seen->map, member.self, seen->leaders, ready},
                                instant(std::chrono::duration_cast<duration>(now.time_since_epoch())));
  if (!need) return false;
  if (!need->empty()) {
    if (++needed_looks > quiet_looks) stay(*need);
    return false;
  }
  if (const auto why = note_damage(options, *damage, damaged_since_ms); !why.empty()) {
    next_damage_look = now + long_interval;
    stay(why);
    return false;
  }
  hand_over();
  return true;
}

bool running_node::is_to_rejoin() { return implementation_->is_to_rejoin(); }

void running_node::delete_damaged() {
  const auto& node = *implementation_;
  const auto& directory = node.options.data_dir;
  if (!std::filesystem::exists(directory + '/' + persistence::data_directory::damaged_name)) return;
  if (persistence::data_directory::delete_damaged(directory)) node.events->write(severity::info, "damaged data replaced", {});
}

}  // namespace kahuna::node
