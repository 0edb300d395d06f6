#include "tests/sim/cluster/clients/exchange.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "core/api/answer_digest.hpp"
#include "core/api/request_route.hpp"
#include "tests/sim/cluster/clients/client_network.hpp"

namespace kahuna::testing {

exchange::exchange(world& shared) : w(shared), net(shared), outside(std::make_unique<client_network>(*this)) {}
exchange::~exchange() = default;

void exchange::run_in(int node, std::uint64_t life, event what) {
  if (life != 0 && life_of(node) == life) deliver(node, std::move(what));
}

bool exchange::is_connected(int from, int to) { return life_of(to) != 0 && !net.is_cut(from, to) && !net.is_cut(to, from); }

std::uint64_t exchange::await_answer(question asked, std::int64_t budget_us) {
  const auto token = next_token_++;
  questions_[token] = std::move(asked);
  w.at(budget_us, [this, token] { answered(token, {error{errc::timeout, "no answer came in time"}, {}, {}}); });
  return token;
}

void exchange::ask(int from, int to, partition_id partition, kv::partition_request request, timestamp clock, std::int64_t budget_us,
                   answer_handler done) {
  request.origin = await_answer({from, partition, std::move(done)}, budget_us);
  net.send(from, to, network::copies::maybe_two, [this, to, partition, clock, budget_us, request = std::move(request)] {
    arrive(to, partition, request, clock, budget_us);
  });
}

// As actors/gateway/gateway_requests.cpp does it.
void exchange::serve(int node, std::uint64_t client, messages::client_request request, timestamp clock, answer_handler done) {
  const auto wait_ms = kv::wait_ms_of(request.op);
  const auto budget_ms = wait_ms == 0 ? request.budget_ms : std::max(request.budget_ms, wait_ms + 5'000);
  kv::partition_request own{{client, request.sequence, request.attempt, request.floor, request.issued_at}, 0, request.term, std::move(request.op)};
  own.is_for_follower = request.is_for_follower;
  route(node, routing::may_go::anywhere, std::move(own), clock, budget_ms * std::int64_t{1'000}, std::move(done));
}

void exchange::route(int node, routing::may_go way, kv::partition_request request, timestamp clock, std::int64_t budget_us, answer_handler done) {
  const node_id self{static_cast<std::uint32_t>(node) + 1};
  const auto view = view_of(node);
  const auto is_linked = [&](node_id peer) { return peer != self && peer.value <= node_count() && routing::find_member(view.map, peer) != nullptr; };
  std::set<node_id> connected;
  for (const auto& m : view.map.members)
    if (is_linked(m.id) && is_connected(node, static_cast<int>(m.id.value) - 1)) connected.insert(m.id);
  const std::set<node_id> ready;  // the simulation's requests take any relay
  // A node without the replica refuses the request when it arrives.
  const auto found = kv::find_route(request.op, way, {self, view.map, view.leaders, connected, ready}, [](partition_id) { return true; }, is_linked);
  if (!found) return done({found.error(), {}, {}});
  const bool is_here = found->next == self || request.is_for_follower;
  if (!is_here && !connected.contains(found->next)) return done({kv::no_way_to(found->partition, found->next), {}, {}});
  const auto in_this_life = [this, node, life = life_of(node), done = std::move(done)](const answer& a) { run_in(node, life, [done, a] { done(a); }); };
  const auto token = request.origin = await_answer({is_here ? own_gateway : node, found->partition, in_this_life}, budget_us);
  if (is_here) return arrive(node, found->partition, std::move(request), clock, budget_us);
  // Nothing of a client arrives twice: what it sends again is another attempt, and says so.
  const auto to = static_cast<int>(found->next.value) - 1;
  net.send(node, to, network::copies::one, [=, this, life = life_of(to)] {
    run_in(to, life, [=, this] { route(to, routing::after(way), request, clock, budget_us, [=, this](const answer& a) { reply(to, token, a); }); });
  });
}

void exchange::reply(int node, std::uint64_t token, answer a) {
  const auto asked = questions_.find(token);
  if (asked == questions_.end()) return;
  w.note(kv::digest_of(a.now.value, a.response));
  if (asked->second.from == own_gateway) return answered(token, a);
  net.send(node, asked->second.from, network::copies::maybe_two, [this, token, a = std::move(a)] { answered(token, a); });
}

std::optional<partition_id> exchange::partition_asked(std::uint64_t token) const {
  const auto asked = questions_.find(token);
  if (asked == questions_.end()) return std::nullopt;
  return asked->second.partition;
}

void exchange::answered(std::uint64_t token, const answer& a) {
  const auto found = questions_.find(token);
  if (found == questions_.end()) return;
  const auto done = std::move(found->second.done);
  questions_.erase(found);
  done(a);
}

}  // namespace kahuna::testing
