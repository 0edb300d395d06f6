// A client's logic among simulated nodes, in virtual time.
#pragma once

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "caf/test/unit_test.hpp"
#include "client/internal/client_core.hpp"

namespace kahuna::tests {

struct sent_request {
  client::node_slot slot;
  messages::client_request request;
};

struct client_core_fixture {
  explicit client_core_fixture(std::vector<std::string> endpoints = {"h:1"}, bool are_nodes_certified = false)
      : map(routing::form_cluster({{"n1", "h:1"}, {"n2", "h:2"}, {"n3", "h:3"}}, 4, 3)) {
    client::client_core_options options;
    options.endpoints = std::move(endpoints);
    options.are_nodes_certified = are_nodes_certified;
    core = std::make_unique<client::client_core>(options, prng(1), now);
    drain();
  }

  void drain() {
    core->check_invariants();
    auto ready = core->take_ready();
    core->check_invariants();
    for (auto& connection : ready.connect) dialed.push_back(connection);
    for (auto& [slot, batch] : ready.send) {
      ++frames;
      for (auto& request : batch.requests) requests.push_back({slot, std::move(request)});
    }
    for (auto& [token, response] : ready.answers) CAF_REQUIRE(answers.emplace(token, std::move(response)).second);
  }

  messages::welcome welcome_of(std::uint32_t node) {
    messages::welcome said;
    said.version = level;
    said.node = node_id{node};
    said.incarnation = node;
    said.now = timestamp_at(1'700'000'000'000);
    said.map = map;
    said.value_bytes_max = 1 << 20;
    return said;
  }

  void open(client::node_slot slot, std::uint32_t node) {
    core->node_opened(slot, welcome_of(node), now);
    drain();
  }
  void lose(client::node_slot slot) {
    core->node_lost(slot, {errc::unavailable, "broke"}, false, now);
    drain();
  }
  // Connects all three nodes; n1 leads everything.
  void open_all() {
    open(0, 1);
    open(1, 2);
    open(2, 3);
    lead(1, 1);
  }
  void lead(std::uint32_t node, std::uint64_t term) {
    messages::leaders news;
    for (std::uint32_t p = 0; p < map.partitions; ++p)
      news.partitions.push_back({partition_id{p}, term_id{term}, node_id{node}});
    core->leaders_came(0, news, now);
    drain();
  }
  void pass(std::chrono::milliseconds time) {
    for (; time.count() > 0; time -= std::chrono::milliseconds(10)) {
      now += std::chrono::milliseconds(10);
      core->tick(now);
      drain();
    }
  }
  // Answers the last attempt sent to this node.
  void reply(client::node_slot slot, std::uint64_t sequence, kv::operation_response response) {
    const auto last = std::find_if(requests.rbegin(), requests.rend(),
                                   [&](const sent_request& s) { return s.slot == slot && s.request.sequence == sequence; });
    reply_to(slot, sequence, last != requests.rend() ? last->request.attempt : 1, std::move(response));
  }
  void reply_to(client::node_slot slot, std::uint64_t sequence, std::uint32_t attempt, kv::operation_response response) {
    messages::client_replies replies;
    replies.now = timestamp_at(1'700'000'000'500);
    replies.replies.push_back({sequence, attempt, std::move(response)});
    core->replies_came(slot, std::move(replies), now);
    drain();
  }
  std::uint64_t submit(kv::operation op, std::chrono::milliseconds timeout = std::chrono::milliseconds(5000)) {
    core->submit(++token, std::move(op), timeout, now);
    drain();
    return token;
  }
  static kv::operation set(const std::string& key, std::size_t bytes = 1) {
    kv::set_request request;
    request.key = key;
    request.value = std::string(bytes, 'v');
    return request;
  }
  static kv::operation get(const std::string& key) {
    kv::get_request request;
    request.key = key;
    return request;
  }
  std::string answer(std::uint64_t t) {
    const auto found = answers.find(t);
    if (found == answers.end()) return "none";
    if (const auto* e = std::get_if<error>(&found->second)) return std::string(to_string(e->code));
    return "answered";
  }
  static error fails(errc code) { return {code, "because"}; }

  routing::partition_map map;
  format_level level = format_level_max;  // of the nodes
  instant now{std::chrono::seconds(1000)};
  std::unique_ptr<client::client_core> core;
  std::vector<std::pair<client::node_slot, std::string>> dialed;
  std::vector<sent_request> requests;
  std::size_t frames = 0;
  std::map<std::uint64_t, kv::operation_response> answers;
  std::uint64_t token = 0;
};

}  // namespace kahuna::tests
