// Simulated nodes meet like links and gateways (actors/link_actor.cpp, gateway_frames.cpp): each compares members' data
// directories, records new ones on disk, and only then accepts other messages.
#include <limits>
#include <utility>

#include "core/base/test_hooks/sometimes.hpp"
#include "core/routing/membership/readiness.hpp"
#include "tests/sim/cluster/node.hpp"

namespace kahuna::testing {

namespace {

constexpr std::int64_t never = std::numeric_limits<std::int64_t>::max();

// Differs for each directory of each node.
std::uint64_t incarnation_of(node_id node, std::uint64_t directory) { return directory * 100 + node.value; }

}  // namespace

void node::hold_back() { starts_at_ = never; }
bool node::is_held_back() const { return !is_up() && starts_at_ == never; }

void node::take_directory_of(node& former) {
  former.crash(0);
  log_.replace(&former.log_);
  data_ = former.data_;
  highest_applied_ = former.highest_applied_;
  noted_ = former.noted_;
  directories_ = 0;
  has_former_data_ = has_ever_voted();
}

bool node::has_ever_voted() {
  for (std::uint32_t p = 0; p < formed_->partitions; ++p)
    if (log_.durable(partition_id{p}).state.term != term_id{}) return true;
  return false;
}

void node::begin_meetings() {
  met_.clear();
  contradicting_.clear();
  known_ = std::make_unique<routing::acquaintances>(id(), incarnation_of(id(), directories_));
  known_->on_map(*remembered_);
  std::vector<routing::acquaintance> noted;
  for (const auto& [member, one] : noted_) noted.push_back(one);
  known_->learn(no_node, noted);
  if (board_.w.options.has_introductions() && is_founder_ && !has_ever_voted() && !is_known_to_be_new_)
    known_->wait_for_others();
}

void node::complete_welcome(messages::welcome& said) {
  said.now = clock_->told_to_clients();
  said.incarnation = incarnation_of(id(), directories_);
  said.known = known_->all();
}

void node::start_as_new() {
  is_known_to_be_new_ = true;
  if (!is_up() || takes_part()) return;
  KAHUNA_SOMETIMES("members.founder_is_said_to_be_new");
  crash(board_.w.draw(1'000, 500'000));
}

bool node::has_met(node& other) {
  if (!board_.w.options.has_introductions() || &other == this) return true;
  const auto own = met_[other.id()];
  const auto its = other.met_[id()];
  if (own.life == other.life_ && its.life == life_) {
    if (!own.is_noted || !its.is_noted) return false;
    if (!takes_part()) known_->on_known_by(other.id());
    if (!other.takes_part()) other.known_->on_known_by(id());
    return true;
  }
  const bool can_talk = other.is_up() && !other.is_paused() && !board_.net.is_cut(number_, other.number_) &&
                        !board_.net.is_cut(other.number_, number_);
  if (!can_talk) return false;
  const auto told = other.known_->all();
  if (known_->find_contradiction(other.id(), told)) {
    take_contradiction(other);
    other.take_contradiction(*this);
  } else {
    const auto said = known_->all();
    take_met(other, told);
    other.take_met(*this, said);
  }
  return false;
}

// Links connect by themselves; here others are met when something is sent, which a waiting founder does not do.
void node::meet_all() {
  for (const auto& other : board_.nodes) has_met(*other);
}

void node::note_met(const std::vector<routing::acquaintance>& learned) {
  for (const auto& one : learned) noted_[one.node] = one;
}

void node::take_met(const node& other, const std::vector<routing::acquaintance>& told) {
  auto learned = known_->learn(other.id(), told);
  met_[other.id()] = {other.life_, false};
  post(clock_dice_.between(50, 1'000 * static_cast<std::uint64_t>(board_.w.options.disk_ms_max)),
       [this, peer = other.id(), life = other.life_, learned = std::move(learned)] {
         note_met(learned);
         if (met_[peer].life == life) met_[peer].is_noted = true;
       });
}

// On disk before any later entry.
bool node::take_introduction(node_id from, const std::vector<routing::acquaintance>& told) {
  if (known_->find_contradiction(from, told)) {
    met_.erase(from);
    take_contradiction(*board_.nodes[from.value - 1]);
    return false;
  }
  note_met(known_->learn(from, told));
  return true;
}

// The operator follows the node's advice.
void node::take_contradiction(const node& by) {
  if (board_.w.options.has_members())
    throw violation("nodes " + std::to_string(id().value) + " and " + std::to_string(by.id().value) +
                    " know a member by different directories, so a healthy one would end");
  if (!takes_part() && by.known_->find_contradiction(id(), known_->all()) == id()) {
    known_->on_refused_by(by.id());
    if (!known_->waits_in_vain()) return;
    return post(0, [this] {
      KAHUNA_SOMETIMES("members.founder_without_its_data_ends");
      end_for_good();
    });
  }
  if (!by.takes_part()) return;
  contradicting_.insert(by.id());
  if (!routing::is_outvoted(*formed_, id(), contradicting_, false)) return;
  post(0, [this] {
    KAHUNA_SOMETIMES("members.node_of_a_former_cluster_ends");
    begin_with_an_empty_directory();
  });
}

void node::begin_with_an_empty_directory() {
  crash(board_.w.draw(100'000, 500'000));
  log_.replace(nullptr);
  data_ = make_data();
  highest_applied_.clear();
  noted_.clear();
  has_former_data_ = false;
  directories_ += 2;  // the first one was the new cluster's
}

}  // namespace kahuna::testing
