#include "node/startup/join_request.hpp"

#include <algorithm>
#include <random>
#include <thread>
#include <utility>

#include "messages/connection/handshake.hpp"
#include "node/startup/blocking_connection.hpp"

namespace kahuna::node {

namespace {

using clock = blocking_connection::clock;

constexpr std::chrono::seconds patience{10};
constexpr std::chrono::milliseconds attempt_time{3000};
constexpr std::chrono::milliseconds pause{100};

error no_answer(const std::string& address) {
  return {errc::unavailable, address + " does not answer; give --join the address of a member that runs"};
}

// One attempt at one member. Where another leads partition 0, `leader` is its address.
result<admission> ask(const std::string& address, routing::join_cluster wanted, std::string& leader,
                      const std::shared_ptr<const security::credentials>& own, const join_condition* condition) {
  blocking_connection connection(address, attempt_time, own);
  if (!connection.is_open()) return no_answer(address);
  messages::hello hello;
  hello.role = messages::connection_role::client;
  hello.client_id = std::random_device{}() | 1;
  if (!connection.send(messages::frame_kind::hello, hello)) return no_answer(address);
  std::optional<routing::partition_map> map;
  std::vector<routing::acquaintance> met;
  node_id here;
  const std::uint64_t token = 1;
  while (const auto frame = connection.receive()) {
    if (frame->kind == messages::frame_kind::refusal) {
      const auto said = messages::decode<messages::refusal>(frame->body);
      return said ? error{said->is_final ? errc::permission_denied : errc::unavailable, address + " refuses this node: " + messages::explained(*said, "it").message} : said.error();
    }
    if (frame->kind == messages::frame_kind::welcome) {
      const auto said = messages::decode<messages::welcome>(frame->body);
      if (!said) return error{errc::unavailable, address + ": " + said.error().message};
      if (const auto wrong = messages::check_welcome(*said)) return error{errc::unavailable, address + ": " + *wrong};
      connection.speak(said->version);
      map = said->map;
      met = said->known;
      here = said->node;
    } else if (frame->kind == messages::frame_kind::leaders && map) {
      const auto known = messages::decode<messages::leaders>(frame->body);
      if (!known) return error{errc::unavailable, address + ": " + known.error().message};
      const auto system = std::find_if(known->partitions.begin(), known->partitions.end(), [](const auto& entry) { return entry.partition == partition_id{0}; });
      const auto* member = system != known->partitions.end() ? routing::find_member(*map, system->leader) : nullptr;
      if (member == nullptr) return error{errc::unavailable, "partition 0 of the cluster has no leader now, so nobody can join it; check that a majority of its nodes is running"};
      if (member->id != here) {
        leader = member->address;
        return error{errc::not_leader, address + " does not lead partition 0"};
      }
      const auto* before = routing::find_member(*map, wanted.name);
      wanted.known_as = before != nullptr ? before->id : map->next_node;
      const bool is_sent = condition != nullptr
                               ? connection.send(messages::frame_kind::cluster_request, messages::cluster_request{token, std::nullopt})
                               : connection.send(messages::frame_kind::membership_request, messages::membership_request{token, wanted});
      if (!is_sent) return no_answer(address);
    } else if (frame->kind == messages::frame_kind::cluster_reply && map && condition != nullptr) {
      const auto seen = messages::decode<messages::cluster_reply>(frame->body);
      if (!seen) return error{errc::unavailable, address + ": " + seen.error().message};
      if (auto obstacle = condition->find_obstacle(*map, *seen); !obstacle.empty()) return error{errc::unavailable, std::move(obstacle)};
      if (!connection.send(messages::frame_kind::membership_request, messages::membership_request{token, wanted})) return no_answer(address);
    } else if (frame->kind == messages::frame_kind::membership_reply) {
      auto reply = messages::decode<messages::membership_reply>(frame->body);
      if (!reply) return error{errc::unavailable, address + ": " + reply.error().message};
      if (reply->refusal) return *reply->refusal;
      if (!routing::is_well_formed(reply->map) || routing::find_member(reply->map, reply->node) == nullptr)
        return error{errc::unavailable, address + " answered with an invalid partition map"};
      return admission{std::move(*reply), std::move(met)};
    }
  }
  if (const auto& wrong = connection.failure()) return error{errc::unavailable, address + ": " + wrong->message};
  return no_answer(address);
}

}  // namespace

result<admission> ask_to_join(const std::vector<std::string>& members, const routing::join_cluster& wanted,
                              const credentials_choice& choice, const join_condition* condition) {
  const auto deadline = clock::now() + (condition != nullptr ? condition->patience : patience);
  error last{errc::unavailable, "this node knows the address of no other member; add --join HOST:PORT with that of a running one"};
  if (members.empty()) return last;
  for (std::size_t turn = 0; clock::now() < deadline; ++turn) {
    const auto ways = choice.in_turn();
    auto address = members[turn / ways.size() % members.size()];
    for (int hops = 0; hops < 2; ++hops) {
      std::string leader;
      auto answer = ask(address, wanted, leader, ways[turn % ways.size()], condition);
      if (answer || (condition == nullptr && (!is_retryable(answer.error().code) || answer.error().code == errc::timeout))) return answer;
      last = answer.error();
      if (leader.empty()) break;
      address = leader;
    }
    std::this_thread::sleep_for(pause);
  }
  return last;
}

}  // namespace kahuna::node
