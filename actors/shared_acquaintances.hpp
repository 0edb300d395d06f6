// The data directories by which this node knows the members, for all its threads. The gateway and the links compare them with
// other nodes' reports; the cluster's actor asks which members were never met.
//
// While a founder without data waits for others, its replicas hear neither messages nor ticks, as if it were cut off.
//
// A report must be on disk before anything else is accepted from that node: the connection waits for the log_disk.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/routing/membership/acquaintances.hpp"

namespace kahuna::actors {

class shared_acquaintances {
 public:
  explicit shared_acquaintances(node_id self = {}, std::uint64_t incarnation = 0) : self_(self), known_(self, incarnation) {}

  // Restores the notes from before a restart.
  void restore(const std::vector<routing::acquaintance>& noted) {
    const std::lock_guard lock(mutex_);
    static_cast<void>(known_.learn(no_node, noted));
    ++version_;
  }

  void on_map(const routing::partition_map& map) {
    const std::lock_guard lock(mutex_);
    known_.on_map(map);
    noted_level_ = map.noted_level;
    look_whether_to_wait();
  }

  // This node is a founder that has never voted. Must be called before other nodes are let in.
  void wait_for_others() {
    const std::lock_guard lock(mutex_);
    known_.wait_for_others();
    look_whether_to_wait();
  }
  void on_known_by(node_id member) {
    const std::lock_guard lock(mutex_);
    known_.on_known_by(member);
    look_whether_to_wait();
  }
  // Returns whether this node will never take part.
  bool on_refused_by(node_id member) {
    const std::lock_guard lock(mutex_);
    known_.on_refused_by(member);
    return known_.waits_in_vain();
  }
  bool takes_part() const { return takes_part_; }
  std::set<node_id> awaited() const {
    const std::lock_guard lock(mutex_);
    return known_.awaited();
  }

  // Returns whether this node must stop.
  bool on_claim(node_id teller, const std::vector<routing::acquaintance>& told) {
    const std::lock_guard lock(mutex_);
    return known_.on_claim(teller, told);
  }
  // A node has dialed this one during its start, so some cluster expects a member at this address.
  void note_expected() { is_expected_ = true; }
  bool is_expected() const { return is_expected_; }

  // A member that another node knows by another data directory than this one.
  struct contradiction {
    node_id member;
    std::string name;
    bool is_teller_waiting = false;  // then the teller has no data, and is wrong
  };
  struct meeting {
    std::optional<contradiction> wrong;  // then nothing was learned
    bool is_noted = true;                // everything known here is on disk
    // If not noted: give these to the log_writer, which answers after all earlier writes, then call note_done().
    std::vector<routing::acquaintance> learned{};
  };

  std::optional<contradiction> find_contradiction(node_id teller, const std::vector<routing::acquaintance>& told) const {
    const std::lock_guard lock(mutex_);
    return contradicted_by(teller, told);
  }

  meeting meet(node_id teller, const std::vector<routing::acquaintance>& told) {
    const std::lock_guard lock(mutex_);
    meeting outcome;
    outcome.wrong = contradicted_by(teller, told);
    if (outcome.wrong) return outcome;
    outcome.learned = known_.learn(teller, told);
    if (!outcome.learned.empty()) ++version_;
    outcome.is_noted = outcome.learned.empty() && being_noted_ == 0;
    if (!outcome.is_noted) ++being_noted_;
    return outcome;
  }

  // The log_writer has answered.
  void note_done() {
    const std::lock_guard lock(mutex_);
    --being_noted_;
  }

  std::vector<routing::acquaintance> all() const {
    const std::lock_guard lock(mutex_);
    return known_.all();
  }
  // Increases with each change. Call it before all(), which is then no older.
  std::uint64_t version() const { return version_; }

  std::set<node_id> never_met_of(const routing::partition_map& map) const {
    const std::lock_guard lock(mutex_);
    std::set<node_id> unknown;
    for (const auto& m : map.members)
      if (m.id != self_ && !known_.has_met(m.id)) unknown.insert(m.id);
    return unknown;
  }

  // Level at which the cluster writes: older programs can't read it.
  format_level noted_level() const {
    const std::lock_guard lock(mutex_);
    return noted_level_;
  }

 private:
  std::optional<contradiction> contradicted_by(node_id teller, const std::vector<routing::acquaintance>& told) const {
    const auto member = known_.find_contradiction(teller, told);
    if (!member) return std::nullopt;
    return contradiction{*member, known_.name_of(*member), routing::is_waiting(told, teller)};
  }

  // Other nodes are told before they get the first message of a replica here.
  void look_whether_to_wait() {
    if (known_.takes_part() == takes_part_) return;
    ++version_;
    takes_part_ = known_.takes_part();
  }

  mutable std::mutex mutex_;
  const node_id self_;
  routing::acquaintances known_;
  std::atomic<std::uint64_t> version_{1};
  std::atomic<bool> takes_part_{true};
  std::atomic<bool> is_expected_{false};
  std::size_t being_noted_ = 0;
  format_level noted_level_ = format_level_min;
};

}  // namespace kahuna::actors
