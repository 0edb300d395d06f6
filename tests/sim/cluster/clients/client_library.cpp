#include "tests/sim/cluster/clients/client_library.hpp"

#include <algorithm>
#include <utility>

#include "core/base/test_hooks/sometimes.hpp"
#include "tests/sim/cluster/clients/client_network.hpp"

namespace kahuna::testing {

namespace {

constexpr std::int64_t library_tick_us = 20'000;
constexpr std::int64_t handshake_timeout_us = 1'000'000;
constexpr std::int64_t redial_us_min = 10'000;
constexpr std::int64_t redial_us_max = 300'000;
constexpr std::int64_t stall_us_max = 1'500'000;
constexpr std::uint32_t simulated_value_bytes_max = 1 << 20;

// Simulated nodes serve every operation at any format level. Each is in some zone, so that clients can prefer it for reads.
routing::partition_map as_told_to_clients(routing::partition_map map) {
  for (auto& member : map.members)
    if (member.zone.empty()) member.zone = client_network::zone_name(member.id.value);
  return map;
}

}  // namespace

client_library::client_library(world& shared, client_network& outside, std::uint64_t number,
                               kahuna::client::client_core_options options)
    : world_(shared), outside_(outside), number_(number), core_(std::move(options), prng(shared.dice.next()), now()) {
  honour_soon();
}

// --- the core -----------------------------------------------------------------------------------------------------

void client_library::submit(kv::operation op, std::int64_t timeout_us, answer_handler done) {
  // A transaction belongs to the library that sends it.
  if (auto* step = std::get_if<kv::transaction_request>(&op)) step->transaction.id.client = number_;
  const auto token = next_token_++;
  requests_.emplace(token, open_request{std::move(done)});
  core_.submit(token, std::move(op), duration(timeout_us), now(), true);
  honour_soon();
  if (!std::exchange(is_ticking_, true)) tick_while_busy();
}

void client_library::close() {
  is_closed_ = true;
  requests_.clear();
  for (auto& [slot, one] : dialers_) one.current = nullptr;
}

void client_library::tick_while_busy() {
  world_.at(library_tick_us, [this] {
    core_.tick(now());
    honour();
    is_ticking_ = !requests_.empty();
    if (is_ticking_) tick_while_busy();
  });
}

void client_library::honour_soon() {
  if (std::exchange(is_honour_due_, true)) return;
  world_.at(world_.draw(1, 200), [this] {
    is_honour_due_ = false;
    honour();
  });
}

void client_library::honour() {
  if (is_closed_) return;
  core_.check_invariants();
  auto ready = core_.take_ready();
  for (auto& [slot, batch] : ready.send) send(dialers_.at(slot).current, std::move(batch));
  for (auto& [slot, address] : ready.connect) {
    dialers_[slot] = {std::move(address)};
    dial(slot, 0);
  }
  for (const auto slot : ready.disconnect) dialers_.at(slot).current = nullptr;
  if (ready.followed) KAHUNA_SOMETIMES("client.follows_to_another_cluster");
  for (auto& [token, response] : ready.answers) {
    auto request = std::move(requests_.at(token));
    requests_.erase(token);
    request.seen.response = std::move(response);
    request.done(std::move(request.seen));
  }
}

// --- connecting ---------------------------------------------------------------------------------------------------

void client_library::dial(node_slot slot, std::int64_t delay_us) {
  const auto line = dialers_.at(slot).current = std::make_shared<connection>(connection{slot});
  carry(line->at_node_us, delay_us, [this, line] {
    if (!is_current(line)) return;
    const auto found = outside_.resolve(dialers_.at(line->slot).address);
    if (!found) return lose(line, {errc::unavailable, "the connection was refused"});
    line->to = *found;
    outside_.note_dialed(*found);
    found->cluster->run_in(found->node, found->life, [this, line] { accept(line); });
    world_.at(handshake_timeout_us, [this, line] {
      if (!line->is_open) lose(line, {errc::unavailable, "no welcome came in time"});
    });
  });
}

void client_library::accept(const connection_pointer& line) {
  auto& cluster = *line->to.cluster;
  auto view = cluster.view_of(line->to.node);
  // The node has been removed, and is about to end.
  if (routing::find_member(view.map, line->to.id()) == nullptr) return;
  messages::welcome said;
  said.version = format_level_max;
  said.node = line->to.id();
  said.map = as_told_to_clients(view.map);
  said.value_bytes_max = simulated_value_bytes_max;
  cluster.complete_welcome(line->to.node, said);
  line->is_accepted = true;
  to_client(line, 0, [this, line, said = std::move(said), leaders = messages::leaders{std::move(view.leaders)}] {
    on_welcome(line, said);
    if (core_.node_at(line->slot) != no_node) core_.leaders_came(line->slot, leaders, now());
  });
}

void client_library::on_welcome(const connection_pointer& line, const messages::welcome& said) {
  if (const auto objection = core_.node_answered(line->slot, said, now())) return lose(line, *objection);
  line->is_open = true;
  dialers_.at(line->slot).pause_us = 0;
  core_.node_opened(line->slot, said, now());
}

// Without a reset, only the client's pings find that the connection is gone.
void client_library::break_off(const connection_pointer& line) {
  if (std::exchange(line->is_broken, true)) return;
  const auto noticed_within_us = world_.dice.chance(1, 4) ? 2'000 * std::int64_t{world_.options.attempt_ms} : 10'000;
  world_.at(world_.draw(100, noticed_within_us), [this, line] { lose(line, {errc::unavailable, "the connection broke"}); });
}

void client_library::lose(const connection_pointer& line, const error& reason) {
  if (!is_current(line)) return;
  core_.node_lost(line->slot, reason, false, now());
  auto& pause_us = dialers_.at(line->slot).pause_us;
  pause_us = std::clamp(2 * pause_us, redial_us_min, redial_us_max);
  dial(line->slot, world_.draw(pause_us / 2, pause_us));
  honour_soon();
}

// --- frames -------------------------------------------------------------------------------------------------------

// Returns how much longer than usual a frame takes, or nullopt if it is lost.
std::optional<std::int64_t> client_library::draw_stall(const connection_pointer& line) {
  if (world_.is_faulty && world_.percent(world_.options.loss_percent)) break_off(line);
  if (line->is_broken) return std::nullopt;
  return world_.is_faulty && world_.percent(world_.options.late_percent) ? world_.draw(0, stall_us_max) : 0;
}

void client_library::carry(std::int64_t& last_arrival_us, std::int64_t stall_us, event arrive) {
  const auto delay_us = stall_us + world_.draw(50, world_.options.delay_ms_max * 1'000);
  last_arrival_us = std::max(last_arrival_us, world_.now() + delay_us);
  world_.at(last_arrival_us - world_.now(), std::move(arrive));
}

void client_library::to_client(const connection_pointer& line, std::int64_t stall_us, event arrive) {
  if (line->is_broken) return;
  carry(line->at_client_us, stall_us, [this, line, arrive = std::move(arrive)] {
    // The core may have left the slot, and not have said so yet.
    if (!is_current(line) || (line->is_open && core_.node_at(line->slot) == no_node)) return;
    arrive();
    honour();
  });
}

void client_library::send(const connection_pointer& line, messages::client_requests batch) {
  for (const auto& request : batch.requests) {
    auto& seen = requests_.at(request.sequence).seen;
    seen.meant_for = request.term;
    seen.issued_at = request.issued_at;
  }
  const auto stall_us = draw_stall(line);
  if (!stall_us) return;
  const auto serve = [this, line, batch = std::move(batch)] {
    for (const auto& request : batch.requests) {
      // A node may die of any request.
      if (line->to.cluster->life_of(line->to.node) != line->to.life) return;
      line->to.cluster->serve(line->to.node, number_, request, batch.observed,
                              [this, line, sequence = request.sequence, attempt = request.attempt](const answer& given) {
                                reply(line, {sequence, attempt, given.response}, given.now, given.era);
                              });
    }
  };
  carry(line->at_node_us, *stall_us, [to = line->to, serve] { to.cluster->run_in(to.node, to.life, serve); });
}

void client_library::reply(const connection_pointer& line, const messages::client_reply& said, timestamp told, term_id era) {
  // A node that refuses a request has told of its new leader before.
  if (std::holds_alternative<error>(said.response)) outside_.tell_news(*line->to.cluster, line->to.node);
  const auto stall_us = draw_stall(line);
  if (!stall_us) return;
  to_client(line, *stall_us, [this, line, said, told, era] {
    if (const auto found = requests_.find(said.sequence); found != requests_.end()) found->second.seen.era = era;
    observed_ = std::max(observed_, told);
    core_.replies_came(line->slot, {told, {said}}, now());
  });
}

void client_library::on_process_changed(const node_process& now_running) {
  for (const auto& [slot, one] : dialers_)
    if (const auto& line = one.current; line != nullptr && line->to.cluster == now_running.cluster)
      if (line->to.node == now_running.node && line->to.life != now_running.life) break_off(line);
}

void client_library::on_map(const node_process& at, const routing::partition_map& map) {
  for (const auto& [slot, one] : dialers_)
    if (one.current != nullptr && one.current->is_accepted && one.current->to == at)
      to_client(one.current, 0,
                [this, news = messages::map_news{map.version, as_told_to_clients(map)}] { core_.map_came(news, now()); });
}

void client_library::on_leaders(const node_process& at, const std::vector<routing::partition_leader>& leaders) {
  for (const auto& [slot, one] : dialers_)
    if (one.current != nullptr && one.current->is_accepted && one.current->to == at)
      to_client(one.current, 0, [this, from = slot, leaders] { core_.leaders_came(from, {leaders}, now()); });
}

}  // namespace kahuna::testing
