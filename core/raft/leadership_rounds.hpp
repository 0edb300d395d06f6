// Confirms in one round that a node still leads all its groups: ReadIndex [Ongaro14 §6.4] without a round for each group.
//
// A read may be answered once a majority of its group's voters have said, after the read came, that they know no newer term
// than its leader's. Then no other leader was elected before the read, so none had acknowledged anything that this leader
// lacks. Nodes answer from their replicas' states, which change before any message that depends on them leaves: so no leader
// is elected before its voters report the newer term.
//
// Each other node has one question under way at a time, which names all groups with reads since its last one. Reads that come
// meanwhile share the next.
//
// Only the fastest majority is asked. All nodes are asked while one of them is late, and in one tick of every
// `ticks_between_races`, to find the fastest.
//
// A lost, late, doubled or overtaken question confirms nothing: an answer counts only for the question under way and the terms
// that it named. Without confirmation in time the group's own round decides (raft_read.cpp), and refuses the reads if the
// leadership is lost.
//
// Pure; owned by the gateway, or by the simulation's node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <utility>
#include <vector>

#include "core/base/fields.hpp"
#include "core/base/ids.hpp"
#include "core/raft/configuration.hpp"
#include "core/raft/raft_input.hpp"

namespace kahuna::raft {

// --- what nodes say to each other ---------------------------------------------------------------------------------

struct leadership {
  partition_id partition;
  term_id term;

  KAHUNA_FIELDS(leadership, partition, term)
};

// Asks whether the other node's replicas know newer terms than these.
struct leadership_question {
  std::uint64_t number = 0;
  std::vector<leadership> led;

  KAHUNA_FIELDS(leadership_question, number, led)
};

struct leadership_answer {
  std::uint64_t number = 0;  // the question's
  std::vector<partition_id> unconfirmed;

  KAHUNA_FIELDS(leadership_answer, number, unconfirmed)
};

// --- what a node knows of its own replicas ------------------------------------------------------------------------

struct replica_state {
  term_id term;
  configuration members;  // in force in its log
  node_id leader = no_node;
};

class replica_states {
 public:
  // To be called with a replica's outputs before any of them is processed. The last state of a stopped replica stays true.
  void take(partition_id partition, const ready& news);
  static bool is_changed_by(const ready& news) { return news.role.has_value() || news.configuration.has_value(); }
  // nullptr: unknown.
  const replica_state* find(partition_id partition) const;
  leadership_answer answer(const leadership_question& question) const;

 private:
  std::map<partition_id, replica_state> of_;
};

// --- the rounds ---------------------------------------------------------------------------------------------------

class leadership_rounds {
 public:
  // `timeout`: the ticks that an answer may take, and that a read may wait.
  leadership_rounds(node_id self, std::uint64_t timeout) : self_(self), timeout_(timeout) {}

  struct reads_of {
    leadership led;  // in which they were evaluated
    std::vector<read> reads;
  };

  void on_reads(const reads_of& asked);
  void on_answer(node_id peer, const leadership_answer& answer);
  // `is_askable`: the node is connected.
  void on_peer(node_id peer, bool is_askable);
  void tick();

  struct outputs {
    std::vector<std::pair<node_id, leadership_question>> questions;
    std::vector<reads_of> confirmed;
    std::vector<reads_of> passed_on;  // to the groups' own rounds
  };
  // To be called after one or several of the above. `own`: the current states of this node's replicas.
  outputs take_outputs(const replica_states& own);

  std::size_t waiting() const { return waiting_.size(); }

 private:
  static constexpr auto last_place = std::numeric_limits<std::size_t>::max();

  struct peer {
    std::uint64_t asked = 0;  // number of the question under way; 0: none
    std::uint64_t asked_in_tick = 0;
    std::vector<leadership> led;  // that it named
    // Rank of its answer when all nodes were last asked, in `raced_in_tick`.
    std::size_t place = last_place;
    std::uint64_t raced_in_tick = std::numeric_limits<std::uint64_t>::max();
    bool is_silent = false;  // its last question timed out
  };
  // The last questions in which a node confirmed and did not confirm a group's leadership.
  struct word {
    std::uint64_t confirmed = 0;
    std::uint64_t unconfirmed = 0;
  };
  struct waiting_read {
    read asked;
    std::uint64_t came_after = 0;  // the last question sent before
    std::uint64_t came_in_tick = 0;
  };
  struct group {
    term_id term;
    std::vector<waiting_read> reads;  // by arrival
    std::map<node_id, word> words;
  };

  std::vector<read> take_confirmed(group& of, const configuration& members) const;
  bool is_hopeless(const group& of, const configuration& members) const;
  void ask(const leadership& led, const group& of, const configuration& members,
           std::map<node_id, std::vector<leadership>>& wanted) const;
  bool is_race() const { return ticks_ % ticks_between_races == 0; }
  bool is_late(const peer& asked) const { return asked.is_silent || (asked.asked != 0 && ticks_ > asked.asked_in_tick + 1); }
  std::vector<node_id> quickest_majority(const group& of, const configuration& members) const;

  static constexpr std::uint64_t ticks_between_races = 64;

  const node_id self_;
  const std::uint64_t timeout_;
  std::map<node_id, peer> peers_;          // that can be asked
  std::map<partition_id, group> waiting_;  // only groups with reads
  std::uint64_t last_question_ = 0;
  std::uint64_t ticks_ = 0;
  std::size_t answered_in_race_ = 0;
};

}  // namespace kahuna::raft
