// The command remembers nothing, and every step may be repeated. The move is decided by one change of the first cluster's
// partition map. The standby is opened only after that, and the move can be cancelled only before it.
// Once the standby also has the ephemeral keys, a hash of its identity replaces the move's number. A repeated command knows by
// this whether a cluster that it finds open has everything.
#include "cli/transfer/move_steps.hpp"

#include <algorithm>
#include <chrono>

#include "client/shell/output/output.hpp"
#include "client/shell/standby.hpp"
#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/text/moment.hpp"
#include "core/routing/hash_slices.hpp"

namespace kahuna::cli {

namespace {

constexpr std::chrono::milliseconds move_look_interval{100};
// A shorter wait is not worth a message.
constexpr std::chrono::seconds quiet_wait_max{1};

// A closed partition still takes back claims, and opens an empty session to remember one whose session it does not know.
// Programs that keep asking for locks would therefore keep the list of sessions from ever being empty.
bool holds_anything(const client::listed_session& session) { return !session.keys.empty() || !session.locks.empty(); }

class cluster_mover {
 public:
  cluster_mover(move_means& means, const move_command& order, std::uint64_t number)
      : means_(means),
        first_(means.modes(move_side::first)),
        standby_(means.modes(move_side::standby)),
        order_(order),
        number_(number),
        wait_(order.wait_ms) {}

  transfer_report run() {
    try {
      move_ = means_.inspect(move_side::first).move;
      if (move_.has_begun() && move_.to != order_.to) return {move_.text() + "; repeat the command with that address", false};
      if (!move_.has_begun()) prepare();
      if (!move_.is_decided) hand_over();
      const auto receiver = routing::stable_hash(means_.inspect(move_side::standby).identity);
      promote(receiver);
      // Another run of this command may have done the work.
      if (move_.number != receiver && means_.inspect(move_side::first).move.number != receiver)
        return {order_.to +
                    " is open, but not by this move: it is another cluster, or was promoted without the ephemeral keys; "
                    "check its keys before you switch the programs to it",
                false};
      return {"the cluster has moved to " + order_.to + "; now switch the address that the programs use", true};
    } catch (const move_failure& failure) {
      if (move_.is_decided) return {failure.message + "\nthe move has not finished; repeat the command", false};
      if (!move_.has_begun()) return {failure.message, false};
      return {failure.message + "\nthe cluster may be closed; repeat the command, or open it again: cluster move cancel",
              false};
    }
  }

 private:
  // Finds mistakes while the first cluster still serves, and leaves little for the last backup.
  void prepare() {
    means_.require_folder();
    if (required(change_mode(first_, {})).mode == kv::partition_mode::restoring)
      throw move_failure{"this cluster is a standby or is being restored; connect to the cluster that serves the programs"};
    standby_state();
    // These need the rights of an administrator, and change nothing.
    required(means_.change_move({}));
    required(take_standby_step(standby_, {kv::standby_step::withdraw_promotion}));
    // A cancellation that has failed may have left partitions closed. They answer this command only once it has closed them
    // too.
    const auto modes = required(set_mode(first_, {}));
    if (std::ranges::count(modes, kv::partition_mode::closed, &kv::mode_response::mode) != 0) return;
    refuse_lasting_holders();
    copy_persistent_keys();
  }

  void refuse_lasting_holders() {
    const auto until_ms = unix_ms(means_.read_clock(move_side::first)) + order_.wait_ms;
    for (const auto& lock : means_.locks(0))
      for (const auto& holder : lock.holders)
        if (holder.expires_at_ms > until_ms)
          throw move_failure{"the lock " + escape_text(lock.name) + " is held until " + write_date(holder.expires_at_ms) +
                             ", and neither cluster would serve before that; move once it is free, or allow a longer wait"};
    for (const auto& session : means_.sessions())
      if (holds_anything(session) && session.ttl >= wait_)
        throw move_failure{
            "a session has a TTL of " + std::to_string(session.ttl.count()) +
            " ms, for which neither cluster would serve; end its program (see \"sessions\"), or allow a longer wait"};
  }

  void hand_over() {
    standby_state();
    if (!move_.has_begun()) record({order_.to, false, number_});
    close_first();
    means_.say("the first cluster is closed");
    // No session can be renewed and no lock claimed, so each holder has given up by the time that its lock ends here.
    await([&] {
      if (KAHUNA_PLANTED("move.locks_not_awaited")) return std::string();
      if (const auto held = means_.locks(1); !held.empty()) return "the lock " + escape_text(held.front().name) + " to end";
      return std::string(std::ranges::none_of(means_.sessions(), holds_anything) ? "" : "the sessions to end");
    });
    if (!KAHUNA_PLANTED("move.last_backup_left_out")) copy_persistent_keys();
    const auto standby = standby_state();
    record({order_.to, true, move_.number, standby.reached, standby.source});
  }

  // A cancellation that has ended before a partition closes cannot open it, so this command has to. If a later move has closed
  // the partition since, it refuses that.
  void close_first() {
    required(set_mode(first_, {.mode = kv::partition_mode::closed}));
    // Unlike an inspection, these changes of nothing compare with the newest map.
    const auto confirmed = means_.change_move({move_, move_});
    if (!confirmed && means_.change_move({})) {
      required(set_mode(first_, {.mode = kv::partition_mode::open}));
      move_ = {};
      throw move_failure{"another command has cancelled the move, and this cluster serves again"};
    }
    required(confirmed);
  }

  void record(const routing::planned_move& next) {
    const routing::change_move step{move_, next};
    move_.to = next.to;  // the step may be taken without an answer
    required(means_.change_move(step));
    move_ = next;
  }

  void copy_persistent_keys() {
    const auto newest = means_.save_backup();
    await([&] {
      const auto state = standby_state();
      if (state.target != timestamp{} &&
          !backup::is_same_cluster(newest.head, {.as_of = state.target, .formed_at_ms = state.source}))
        throw move_failure{order_.to + " is the standby of another cluster; name the one that follows this folder"};
      if (state.is_complete() && state.reached >= newest.head.as_of) return std::string();
      return "\"restore FOLDER follow\" to restore " + escape_text(newest.name) + ", or its copy, into the standby";
    });
  }

  void promote(std::uint64_t receiver) {
    const auto modes = required(set_mode(standby_, {}));
    if (!modes.front().standby.is_standby) {
      if (!kv::has_guest(modes.front().mode) && modes.front().backups.saved_until >= move_.reached) return;
      throw move_failure{order_.to + " does not serve this cluster's keys; see \"status\" there"};
    }
    const auto& standby = modes.front().standby;
    if (standby.reached < move_.reached || !backup::is_same_cluster({.as_of = standby.reached, .formed_at_ms = standby.source},
                                                                    {.as_of = move_.reached, .formed_at_ms = move_.source}))
      throw move_failure{order_.to +
                         " no longer has this cluster's last backup; let \"restore FOLDER follow\" restore it there"};
    if (!is_promotion_unfinished(modes)) {
      // Each cluster admits only one client, which may have been an earlier run of this command.
      close_first();
      required(set_mode(standby_, {.standby = {kv::standby_step::take_over}}));
      means_.copy_ephemeral_keys();
      // Tokens of locks are times, and must go on rising.
      await([&] {
        return std::string(means_.read_clock(move_side::standby) > standby.reached ? "" : "the standby's clock, which is slow");
      });
      record({move_.to, true, receiver, move_.reached, move_.source});
    }
    // The follower ends with success if it opens the standby itself. The standby has everything even if it does not.
    if (!promote_standby(standby_, standby_answers_within, false)) required(open_standby(standby_));
  }

  kv::standby_state standby_state() {
    const auto state = required(change_mode(standby_, {})).standby;
    if (!state.is_standby && move_.has_begun())
      throw move_failure{order_.to +
                         " has been opened by another command, and may be serving without the last writes; stop it first"};
    if (!state.is_standby)
      throw move_failure{order_.to + " is not a standby; name a cluster that \"restore FOLDER follow\" keeps current"};
    return state;
  }

  // `awaited` returns what is still missing, or "".
  void await(const std::function<std::string()>& awaited) const {
    const auto began = first_.now();
    for (std::string told;; first_.sleep(move_look_interval)) {
      const auto what = awaited();
      if (what.empty()) return;
      const auto waited = first_.now() - began;
      if (waited >= wait_) throw move_failure{"gave up waiting for " + what + "; find the cause, or allow a longer wait"};
      if (waited >= quiet_wait_max && std::exchange(told, what) != what) means_.say("waits for " + what);
    }
  }

  move_means& means_;
  const mode_channel first_;
  const mode_channel standby_;
  const move_command& order_;
  const std::uint64_t number_;
  const std::chrono::milliseconds wait_;
  routing::planned_move move_;
};

// Returns why the standby may be serving, or "" if it is seen not to.
std::string doubt_about_standby(const routing::planned_move& move, const standby_inquiry& ask_standby) {
  if (!move.has_begun()) return "";
  auto doubt = move.text() + ", which may be serving";
  if (move.is_decided) return doubt;
  const auto seen = ask_standby(move.to);
  if (!seen)
    return doubt + ", and cannot be asked (" + seen.error().message + "); if it has its own certificates, add: certs FOLDER";
  return kv::has_guest(seen->mode) ? "" : doubt;
}

}  // namespace

transfer_report run_move(move_means& means, const move_command& order, std::uint64_t number) {
  return cluster_mover(means, order, number).run();
}

transfer_report cancel_move(move_means& means, const standby_inquiry& ask_standby, bool is_anyway) try {
  const auto connection = means.modes(move_side::first);
  const auto move = means.inspect(move_side::first).move;
  const auto doubt = doubt_about_standby(move, ask_standby);
  const bool may_serve = !doubt.empty();
  if (may_serve && !is_anyway)
    return {doubt + "; if you have stopped that cluster, give up its writes by adding: anyway", false};
  const auto find_closed = [&] {
    const auto modes = required(set_mode(connection, {}));
    std::vector<partition_id> found;
    for (std::uint32_t number = 0; number < modes.size(); ++number)
      if (modes[number].mode == kv::partition_mode::closed) found.push_back(partition_id{number});
    return found;
  };
  const auto closed = find_closed();
  if (!move.has_begun() && closed.empty()) return {"this cluster is not moving", true};
  // Only the client that has closed a partition last may open it. So a move that begins after the cancellation stays closed.
  for (const auto one : closed) required(change_mode(connection, {.partition = one, .mode = kv::partition_mode::closed}));
  required(means.change_move({move, {}}));
  for (const auto one : closed) required(change_mode(connection, {.partition = one, .mode = kv::partition_mode::open}));
  if (!find_closed().empty())
    return {"a running \"cluster move\" has closed further partitions; end it, and repeat this command", false};
  return {"the move is cancelled, and this cluster serves again" +
              (may_serve ? "; make sure that " + move.to + " stays stopped" : ""),
          true};
} catch (const move_failure& failure) {
  return {failure.message, false};
}

}  // namespace kahuna::cli
