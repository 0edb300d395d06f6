#include "tests/sim/cluster/clients/member_changes.hpp"

#include <algorithm>
#include <utility>

#include "core/base/test_hooks/sometimes.hpp"
#include "core/routing/membership/placement.hpp"

namespace kahuna::testing {

namespace {

constexpr std::size_t members_max = 7;
constexpr std::size_t zones = 3;
constexpr std::int64_t attempt_us = 600'000;

// The same for all: nobody is reached by it.
std::string address_of(const std::string& name) { return name + ":1"; }

bool are_all_active(const routing::partition_map& map) {
  return std::all_of(map.members.begin(), map.members.end(), [](const auto& m) { return m.state == routing::member_state::active; });
}

}  // namespace

std::string member_changes::new_name() { return "m" + std::to_string(++names_); }

const routing::member& member_changes::any_member(const routing::partition_map& map) { return map.members[board_.w.dice.below(map.members.size())]; }

void member_changes::want_something() {
  if (is_asking_) return;
  const auto newest = board_.newest_map();
  const auto& map = *newest;
  // Were its successor taken away, it would be a member again that nobody has.
  if (is_one_lost(map)) return;
  if (board_.w.options.changes_factor && board_.w.dice.chance(1, 3))
    return ask({routing::set_replication_factor{static_cast<std::uint32_t>(board_.w.draw(1, 5))}, {}});
  const bool is_full = map.members.size() >= members_max;
  const bool grows = board_.w.options.has_empty_founders && !is_full && board_.w.dice.chance(2, 3);
  const auto kind = grows ? 0 : board_.w.options.only_replaces ? 6 + board_.w.dice.below(4) : board_.w.dice.below(10);
  if (kind < 3 && !is_full) {
    const auto name = new_name();
    ask({routing::add_member{name, address_of(name)}, {}});
  } else if (kind < 6) {
    ask({routing::remove_member{any_member(map).name}, {}});
  } else if (kind < 8 && !is_full) {
    const auto name = new_name();
    ask({routing::replace_member{any_member(map).name, name, address_of(name)}, {}});
  } else if (can_lose_data(map)) {
    lose_data();
  }
}

void member_changes::move_to_another_zone() {
  auto& n = *board_.nodes[board_.w.dice.below(board_.nodes.size())];
  n.set_zone("z" + std::to_string(board_.w.dice.below(zones)));
}

bool member_changes::is_one_lost(const routing::partition_map& map) const {
  return std::any_of(map.members.begin(), map.members.end(), [&](const auto& m) {
    return m.id.value <= board_.nodes.size() && board_.nodes[m.id.value - 1]->is_gone();
  });
}

// More than one of three may not be lost for good.
bool member_changes::can_lose_data(const routing::partition_map& map) const {
  // The groups may be about to shrink.
  if (map.replication_factor < 3) return false;
  return are_all_active(map) && std::all_of(map.placements.begin(), map.placements.end(),
                                            [](const auto& held) { return held.is_settled() && held.voters.size() >= 3; });
}

void member_changes::lose_data() {
  const auto newest = board_.newest_map();
  const auto& lost = any_member(*newest);
  KAHUNA_SOMETIMES("members.one_loses_its_data");
  board_.nodes[lost.id.value - 1]->end_for_good();
  // Founders that have not voted yet may wait for it.
  for (const auto& n : board_.nodes) n->start_as_new();
  ask_to_join_again(lost);
}

// Before the cluster has taken it in.
void member_changes::lose_joining(node_id joining) {
  const auto newest = board_.newest_map();
  const auto* lost = routing::find_member(*newest, joining);
  auto& its = *board_.nodes[joining.value - 1];
  if (is_asking_ || !its.is_up() || lost == nullptr || lost->state != routing::member_state::joining) return;
  KAHUNA_SOMETIMES("members.joining_node_loses_its_data");
  its.begin_with_an_empty_directory();
  its.hold_back();
  ask_to_join_again(*lost);
}

void member_changes::ask_to_join_again(const routing::member& lost) {
  ask({routing::join_cluster{lost.name, 1, 0, true, lost.id}, lost.id});
}

void member_changes::ask(wish w) {
  is_asking_ = true;
  ask_node(w);
}

void member_changes::ask_node(const wish& w) {
  auto& world = board_.w;
  const auto attempt = ++attempt_;
  const auto to = static_cast<int>(any_member(*board_.newest_map()).id.value) - 1;
  board_.net.send(network::outside, to, network::copies::one, [this, w, attempt, to] {
    if (static_cast<std::size_t>(to) >= board_.nodes.size()) return;
    auto& asked = *board_.nodes[static_cast<std::size_t>(to)];
    asked.deliver([this, &asked, w, attempt, to] {
      asked.members().ask(w.what, [this, w, attempt, to](const routing::command_answer& answer) {
        board_.net.send(to, network::outside, network::copies::one, [this, w, attempt, answer] { take_answer(w, attempt, answer); });
      });
    });
  });
  world.at(attempt_us, [this, w, attempt] {
    if (is_asking_ && attempt == attempt_) ask_node(w);
  });
}

void member_changes::take_answer(const wish& w, std::uint64_t attempt, const routing::command_answer& answer) {
  if (!is_asking_ || attempt != attempt_) return;
  if (answer.refusal) {
    refusal_ = answer.refusal->message;
    if (is_given_up(w, answer.refusal->code)) {
      is_asking_ = false;
      if (w.lost != no_node) board_.nodes[w.lost.value - 1]->end_for_good();
      return;
    }
    return board_.w.at(board_.w.draw(1'000, 100'000), [this, w, attempt] {
      if (is_asking_ && attempt == attempt_) ask_node(w);
    });
  }
  is_asking_ = false;
  board_.w.note(answer.outcome.node.value);
  if (std::holds_alternative<routing::set_replication_factor>(w.what)) KAHUNA_SOMETIMES("members.factor_set");
  if (w.lost == no_node) return;
  auto& lost = *board_.nodes[w.lost.value - 1];
  answer.outcome.node == w.lost ? lost.start_in(0) : lost.end_for_good();
}

// Whether nothing more is to be had by asking again.
bool member_changes::is_given_up(const wish& w, errc refused_as) const {
  if (refused_as == errc::not_leader || refused_as == errc::leadership_lost || refused_as == errc::overloaded) return false;
  // Its successor may run already, and nobody have heard that it was let in.
  if (w.lost != no_node) return routing::find_member(*board_.newest_map(), std::get<routing::join_cluster>(w.what).name)->id != w.lost;
  KAHUNA_SOMETIMES("members.change_refused");
  return true;
}

std::string member_changes::describe() const {
  return (is_asking_ ? "a change is asked for" : "nothing is asked for") + std::string(", ") + std::to_string(attempt_) + " attempts, the last refusal: " + refusal_;
}

// Also where whoever asked for it was not told, or an attempt came so late that it was granted anew.
void member_changes::start_the_expected() {
  const auto newest = board_.newest_map();
  for (const auto& m : newest->members)
    while (m.state == routing::member_state::joining && board_.nodes.size() < m.id.value) {
      const auto place = static_cast<int>(board_.nodes.size());
      board_.nodes.push_back(std::make_unique<node>(board_, place, newest, false));
      board_.nodes.back()->start_in(board_.w.draw(0, 300'000));
      if (board_.w.options.loses_joining && board_.w.dice.chance(1, 2))
        board_.w.at(board_.w.draw(0, 600'000), [this, joining = m.id] { lose_joining(joining); });
    }
}

}  // namespace kahuna::testing
