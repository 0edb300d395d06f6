#include "core/replica/logs/log_exit.hpp"

#include <algorithm>

#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "core/replica/logs/joint_entry.hpp"

namespace kahuna::replica {

namespace {

constexpr std::uint64_t lag_max = 256;  // entries on their way to a voter that keeps up

// A voter that lacks entries when it starts again could not tell: the shared log proves to it that the partition has left.
bool have_all_voters_everything(const raft::raft_core& core) {
  if (KAHUNA_PLANTED("logs.left_before_all_have_the_log")) return core.commit_index() == core.last_index();
  return core.is_log_everywhere();
}

// Whether a voter lags too far to catch up in time. It may be down.
bool is_one_far_behind(const raft::raft_core& core) {
  const auto matches = core.match_indexes();
  return std::any_of(matches.begin(), matches.end(), [&](const auto& match) {
    return core.members().is_voter(match.first) && match.second + lag_max < core.last_index();
  });
}

}  // namespace

// The leader stays awake longer than its followers, or they would campaign and wake it again.
bool log_exit::rests(const raft::raft_core& core, instant now) const {
  const auto awake_for = core.role() == raft::role_kind::leader ? 2 * awake_for_ : awake_for_;
  return is_left_ && (!woken_at_ || now - *woken_at_ > awake_for);
}

// A snapshot begins the log anew.
void log_exit::note_input(const raft::raft_input& input, instant now) {
  if (std::holds_alternative<raft::snapshot_installed>(input)) is_left_ = false;
  const auto* received = std::get_if<raft::receive>(&input);
  if (is_left_ && received != nullptr && std::holds_alternative<raft::vote_request>(received->message.body)) woken_at_ = now;
}

std::optional<raft::epoch_ended> log_exit::note_committed(const std::vector<raft::log_entry>& entries, instant now) {
  const auto last = std::ranges::find_if(entries, [](const raft::log_entry& entry) {
    return entry.kind == raft::entry_kind::command && is_leave(entry.payload.view());
  });
  if (last == entries.end()) return std::nullopt;
  is_left_ = true;
  woken_at_ = now;
  host_ = host_of_leave(last->payload.view());
  return raft::epoch_ended{last->index};
}

// A candidate of a later epoch knows that the partition has returned, and needs this replica's vote.
bool log_exit::is_late_campaign(const raft::raft_core& core, const raft::peer_message& message) {
  const auto* request = std::get_if<raft::vote_request>(&message.body);
  return core.has_epoch_ended() && request != nullptr && request->is_pre_vote &&
         raft::epoch_of(request->term) == raft::epoch_of(core.term());
}

bool log_exit::is_to_take_over(const raft::peer_message& message, const raft::replica_states& replica_states) const {
  const auto* shared = replica_states.find(host_);
  if (shared == nullptr || shared->leader != message.peer || KAHUNA_PLANTED("logs.left_log_not_taken_over")) return false;
  KAHUNA_SOMETIMES("logs.left_log_taken_over");
  return true;
}

// Returns false if a later version of the map has changed the voters, or is changing them.
bool log_exit::is_permitted(const raft::raft_core& core) const {
  const auto& members = core.members();
  return !members.is_joint() && members.learners.empty() && std::max(members.change_id, changed_by_) < wanted_->order.version;
}

log_exit::outcome log_exit::look(const raft::raft_core& core, instant now) {
  if (!wanted_) return outcome::undecided;
  if (core.role() != raft::role_kind::leader || core.term() != wanted_->term) {
    wanted_.reset();
    return outcome::undecided;
  }
  const bool is_over = !is_permitted(core) || is_one_far_behind(core) || now - wanted_->since > timeout;
  const bool leaves = !is_over && have_all_voters_everything(core);
  if (!is_over && !leaves) return outcome::undecided;
  if (leaves) host_ = wanted_->order.host;
  wanted_.reset();
  return leaves ? outcome::leaves : outcome::stays;
}

shared_bytes log_exit::last_entry() const { return shared_bytes(join_payload(host_)); }

}  // namespace kahuna::replica
