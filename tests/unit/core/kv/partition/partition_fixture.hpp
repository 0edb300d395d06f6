// A partition core against a hand-driven Raft: what it proposes is committed when the test says so.
#pragma once

#include "caf/test/unit_test.hpp"

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "core/base/check.hpp"
#include "core/kv/partition/partition_core.hpp"
#include "messages/codec/codec.hpp"
#include "messages/codec/receipts.hpp"
#include "messages/protocol.hpp"
#include "persistence/data_store.hpp"
#include "persistence/memory_store.hpp"

namespace kahuna::testing {

using namespace kv;

inline constexpr std::uint64_t wall_ms = 1'700'000'000'000;

struct partition_fixture {
  partition_fixture() : disk(std::make_shared<persistence::memory_store>()) { open(); }

  // As after a restart: from what the store recorded last, with every entry after it applied again.
  void open(partition_options with = {}) {
    with.checkpoint_entries = 5;
    with.receipts = messages::receipts();
    core.reset();
    auto opened = persistence::data_store::open(through(disk), partition_id{0}, [](const error& e) { CAF_FAIL(e.message); }, {300, 100});
    store = std::move(*opened);
    core = std::make_unique<partition_core>(partition_id{0}, with, *store,
                                            [](std::string_view payload) { return messages::decode<write_batch>(payload); });
    leadership = std::make_unique<log_leadership>();
    core->enter_log(*leadership);
    committed_entries again;
    for (const auto& entry : log)
      if (entry.index > store->applied_index()) again.entries.push_back(entry);
    core->step(std::move(again), now);
    core->take_ready();
    replies.clear();
    reads.clear();
  }

  // These pass Raft's events on as the log's driver does.
  void step(partition_input input) {
    if (const auto* role = std::get_if<raft::role_change>(&input)) leadership->on_role(*role);
    if (const auto* handover = std::get_if<raft::handover>(&input); handover != nullptr && handover->is_under_way) leadership->on_handover();
    core->step(std::move(input), now);
    finish_step();
  }
  void step(const raft::lease_grant& lease) { leadership->on_lease(lease); }
  void step(const std::vector<raft::read_answer>& answers) {
    std::vector<partition_reply> released;
    for (const auto& read : answers)
      for (auto& waiting : leadership->take_answers_of_read(read.read_id)) core->on_confirmation(waiting, read.is_safe, released);
    keep_replies(std::move(released));
    finish_step();
  }

  void finish_step() {
    core->check_invariants();
    drain();
    while (takes_slices && core->has_slice()) take_slice();
  }

  void take_slice() {
    core->step(next_slice{timestamp_at(wall)}, now);
    core->check_invariants();
    drain();
  }

  void drain() {
    // As the log's driver does.
    auto ready = core->has_ready() ? core->take_ready() : kv::partition_ready{};
    KAHUNA_CHECK(!core->has_ready());
    core->check_invariants();
    for (const auto& batch : ready.proposals) {
      CAF_REQUIRE(ready.proposal_term == term);
      uncommitted.push_back({term, log_index{0}, raft::entry_kind::command, encoded(*batch)});
    }
    keep_replies(std::move(ready.replies));
    if (leadership->wants_read()) reads.push_back(leadership->take_read().read_id);
    for (const auto& question : ready.manager.questions) questions.push_back(question);
    for (auto& order : ready.fetches) fetches.push_back(std::move(order));
  }

  void keep_replies(std::vector<partition_reply> sent) {
    for (auto& reply : sent) {
      CAF_REQUIRE(!replies.contains(reply.origin));
      replies.emplace(reply.origin, std::move(reply.response));
    }
  }

  // Runs the oldest order, as a reading thread would.
  void fetch_next() {
    const auto order = std::move(fetches.front());
    fetches.pop_front();
    for (const auto& one : order.fetches) one();
    step(operations{core->take_fetched(order.number, now).requests, timestamp_at(wall)});
  }

  void lead(std::uint64_t new_term, bool with_lease = true) {
    term = term_id{new_term};
    uncommitted.push_back({term, log_index{0}, raft::entry_kind::no_op, {}});
    step(raft::role_change{raft::role_kind::leader, term, node_id{1}, last + uncommitted.size()});
    if (with_lease) step(raft::lease_grant{term, now + std::chrono::hours(1)});
  }

  void follow(std::uint64_t new_term) {
    term = term_id{new_term};
    step(raft::role_change{raft::role_kind::follower, term, node_id{2}, {}});
  }

  // The oldest `count` proposals are committed.
  void commit(std::size_t count = 1'000'000) {
    committed_entries entries;
    for (; count > 0 && !uncommitted.empty(); --count) {
      auto entry = uncommitted.front();
      uncommitted.pop_front();
      entry.index = ++last;
      entries.entries.push_back(entry);
      log.push_back(entry);
    }
    step(std::move(entries));
  }

  std::uint64_t ask(operation op, std::uint64_t client = 1, std::uint64_t sequence = 0, std::uint64_t floor = 0, std::uint32_t attempt = 1) {
    partition_request request;
    request.origin = ++origin;
    request.client = client;
    request.sequence = sequence != 0 ? sequence : ++next_sequence;
    request.floor = floor;
    request.attempt = attempt;
    request.issued_at = timestamp_at(wall + client_ahead_ms);
    request.term = term;
    request.op = std::move(op);
    operations work;
    work.stamp = timestamp_at(wall);
    work.requests.push_back(std::move(request));
    step(std::move(work));
    return origin;
  }

  static operation set(const std::string& key, const std::string& value, bool nx = false) {
    set_request request;
    request.key = key;
    request.value = value;
    request.if_absent = nx;
    return request;
  }
  static operation expiring(const std::string& key, const std::string& value, std::int64_t expires_ms) {
    set_request request;
    request.key = key;
    request.value = value;
    request.expires = std::chrono::milliseconds(expires_ms);
    return request;
  }
  static operation conditional(const std::string& key, const std::string& value, bool xx) {
    set_request request;
    request.key = key;
    request.value = value;
    request.if_present = xx;
    return request;
  }
  static operation ephemeral(operation op) {
    std::visit(
        [](auto& request) {
          if constexpr (requires { request.space; }) request.space = durability::ephemeral;
        },
        op);
    return op;
  }
  static operation get(const std::string& key) {
    get_request request;
    request.key = key;
    return request;
  }

  bool is_answered(std::uint64_t o) const { return replies.contains(o); }
  std::string answer(std::uint64_t o) {
    if (!is_answered(o)) return "none";
    const auto& response = replies.at(o);
    if (const auto* e = std::get_if<error>(&response)) return std::string(to_string(e->code));
    if (const auto* s = std::get_if<set_response>(&response)) return (s->is_set ? "set r" : "not set r") + std::to_string(s->revision);
    if (const auto* g = std::get_if<get_response>(&response)) return g->is_found ? g->value.str() + " r" + std::to_string(g->revision) : "not found";
    if (const auto* d = std::get_if<delete_response>(&response)) return (d->is_deleted ? "deleted r" : "not found r") + std::to_string(d->revision);
    return "other";
  }

  std::vector<raft::log_entry> log;  // committed
  std::shared_ptr<persistence::memory_store> disk;
  // What the partition sees of the disk.
  std::function<std::shared_ptr<persistence::ordered_store>(std::shared_ptr<persistence::memory_store>)> through = [](auto all) {
    return all;
  };
  std::unique_ptr<persistence::data_store> store;
  std::unique_ptr<log_leadership> leadership;
  std::unique_ptr<partition_core> core;
  instant now{std::chrono::seconds(100)};
  std::uint64_t wall = wall_ms;
  std::uint64_t client_ahead_ms = 0;  // of the clients' estimate of the time
  bool takes_slices = true;           // false: the test calls take_slice()
  term_id term;
  log_index last;
  std::deque<raft::log_entry> uncommitted;
  // Leaves out of each entry what an earlier release did not write.
  std::function<void(write_batch&)> change_entry;

  std::string encoded(write_batch batch) const {
    if (change_entry) change_entry(batch);
    return messages::encode(batch);
  }
  std::map<std::uint64_t, operation_response> replies;
  std::vector<std::uint64_t> reads;
  std::vector<manager_news::question> questions;
  std::deque<fetch_order> fetches;
  std::uint64_t origin = 0;
  std::uint64_t next_sequence = 100;
};

}  // namespace kahuna::testing
