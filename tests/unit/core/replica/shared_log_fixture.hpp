// Two partitions, whose logs have their drivers on one node. Define CAF_SUITE before including this.
#pragma once

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "caf/test/unit_test.hpp"
#include "core/redis/evaluation.hpp"
#include "core/replica/logs/joint_entry.hpp"
#include "core/replica/logs/log_driver.hpp"
#include "messages/codec/codec.hpp"
#include "messages/codec/receipts.hpp"
#include "persistence/data_store.hpp"
#include "persistence/memory_store.hpp"
#include "tests/unit/core/replica/fetched_outputs.hpp"

namespace kahuna::testing::two_logs {

inline constexpr partition_id p0{0}, p1{1};
inline constexpr node_id n1{1}, n2{2};
inline constexpr instant now{std::chrono::seconds(100)};

// The drivers of both logs on one node.
struct node {
  std::shared_ptr<memory_budget> budget =
      std::make_shared<local_memory_budget>(std::size_t{16} << 20, 2);  // for ephemeral keys
  std::shared_ptr<persistence::memory_store> disk = std::make_shared<persistence::memory_store>();
  std::map<partition_id, std::unique_ptr<persistence::data_store>> stores;
  std::map<partition_id, std::unique_ptr<replica::log_driver>> logs;

  raft::replica_state raft_state;  // of both logs
  duration timeout_with_transactions;
  std::vector<kv::partition_reply> replies;  // to what was committed

  explicit node(duration timeout = {}) : timeout_with_transactions(timeout) { start(); }

  // As after a crash: what was not flushed is lost.
  void start() {
    logs.clear();
    stores.clear();
    for (const auto p : {p0, p1}) {
      stores[p] = *persistence::data_store::open(disk, p, [](const error& e) { CAF_FAIL(e.message); }, {300, 100});
      replica::driver_settings settings;
      settings.log = p;
      settings.encode = [](const kv::write_batch& batch) { return messages::encode(batch); };
      settings.take_permit = [] { return std::make_shared<bool>(); };
      settings.piece_bytes_max = [](std::uint64_t) { return std::size_t{50}; };
      settings.timeout_with_transactions = timeout_with_transactions;
      settings.applied_bytes_max = 500'000;
      settings.raft_state = [this] { return raft_state; };
      logs[p] = std::make_unique<replica::log_driver>(std::move(settings));
    }
    for (const auto p : {p0, p1}) {
      const auto at = log_of(p, stores[p]->applied_index());
      logs[at]->carry({carried(p), nullptr, std::nullopt}, now);
      if (at != p) logs[p]->note_elsewhere(p, replica::epoch_of(stores[p]->applied_index()), now);
    }
  }

  // The shared log reports damage.
  partition_id log_of(partition_id p, log_index applied) {
    const auto place = replica::find_log(p, applied, stores[p0].get());
    return place ? place->log : p0;
  }

  replica::carried_partition carried(partition_id p) {
    replica::carried_partition settings;
    settings.partition = p;
    settings.store = stores[p].get();
    settings.continue_after = [this, p](const raft::log_start& start) { stores[p]->continue_after(start); };
    settings.make_core = [this, p] {
      kv::partition_options options;
      options.receipts = messages::receipts();
      if (p == p0) options.checkpoint_entries = 1'000'000;
      options.ephemeral_budget = budget;
      options.slices = routing::hash_slices{2};
      return std::make_unique<kv::partition_core>(
          p, options, *stores[p], [](std::string_view payload) { return messages::decode<kv::write_batch>(payload); });
    };
    return settings;
  }

  // Gives what has left a log to the other one.
  void pass_on(replica::driver_outputs& outputs) {
    replies.insert(replies.end(), outputs.replies.begin(), outputs.replies.end());
    for (auto& moving : std::exchange(outputs.moving, {})) {
      const auto to = log_of(moving.what.partition, moving.core->applied_index());
      auto more = logs[to]->carry(std::move(moving), now);
      pass_on(more);
    }
  }
  void take(partition_id log, replica::raft_events events) {
    if (auto outputs = logs[log]->take(std::move(events), now)) pass_on(*outputs);
    auto outputs = logs[log]->take_ready();
    pass_on(outputs);
  }
  std::string value(partition_id p, const std::string& key) {
    const auto newest = stores[p]->latest(key);
    CAF_REQUIRE(newest.has_value());
    return *newest ? (*newest)->value.str() : "";
  }
};

struct fixture {
  explicit fixture(duration timeout = {}) : leader(timeout) {
    for (const auto p : {p0, p1}) elect(p, term_id{4});
  }

  // Without a lease each read and each ephemeral write waits for a confirmation.
  void elect(partition_id log, term_id term, bool has_lease = true) {
    const auto index = next(log);
    leader.take(log, {.role = raft::role_change{raft::role_kind::leader, term, n1, index}});
    if (has_lease) leader.take(log, {.lease = raft::lease_grant{term, now + std::chrono::hours(1)}});
    terms[log] = term;
    commit(log, {{term, index, raft::entry_kind::no_op, {}}});
  }
  log_index next(partition_id log) const {
    const auto found = entries.find(log);
    return found == entries.end() || found->second.empty() ? log_index{1} : found->second.back().index + 1;
  }
  void commit(partition_id log, const std::vector<raft::log_entry>& committed) {
    entries[log].insert(entries[log].end(), committed.begin(), committed.end());
    leader.take(log, {.committed = committed});
  }
  void commit(partition_id log, replica::driver_outputs outputs) {
    for (auto& payload : outputs.raft.proposals)
      commit(log, {{terms[log], next(log), raft::entry_kind::command, std::move(payload)}});
  }
  // Returns the number of entries that it took.
  std::size_t set(partition_id log, const std::vector<std::pair<partition_id, std::string>>& keys) {
    for (const auto& [p, key] : keys) {
      kv::operations work{{}, timestamp_at(1'700'000'000'000)};
      auto& request = work.requests.emplace_back();
      request.origin = request.sequence = ++asked;
      request.client = 1;
      request.issued_at = work.stamp;
      request.op = kv::set_request{.key = key, .value = shared_bytes("value of " + key)};
      auto* core = leader.logs[log]->find(p);
      CAF_REQUIRE(core != nullptr);
      core->step(std::move(work), now);
    }
    auto outputs = leader.logs[log]->take_ready();
    const auto count = outputs.raft.proposals.size();
    commit(log, std::move(outputs));
    return count;
  }
  // Writes a key of each partition.
  kv::joint_commit transaction(std::uint64_t number, const std::string& value) const {
    kv::joint_commit wanted;
    for (const auto p : {p0, p1}) {
      kv::intended_write write;
      write.key = (p == p0 ? "a" : "b") + std::to_string(number);
      write.version.value = shared_bytes(std::string(value));
      kv::participant_request asked{p, {{}, 1, number}, leader.logs.at(p0)->role_of(p0).term, p0, 0, {}};
      asked.body = kv::participant_commit{{}, {std::move(write)}, {}, 0, {}};
      wanted.parts.emplace_back().op = std::move(asked);
    }
    return wanted;
  }
  // Each transaction adds 1 to a key of each of these partitions. All come in one turn.
  replica::driver_outputs add_in_one_request(partition_id log, int transactions, const std::vector<partition_id>& partitions) {
    kv::run_and_commit_step step;
    for (const auto p : partitions) {
      std::string key = "n";
      while (routing::partition_of_key(routing::hash_slices{2}, key) != p) key += '+';
      step.operations.emplace_back(kv::add_request{.key = key});
    }
    const auto stamp = timestamp_at(1'700'000'000'000);
    kv::operations work{{}, stamp};
    for (int i = 0; i < transactions; ++i) {
      auto& request = work.requests.emplace_back();
      request.origin = request.sequence = ++asked;
      request.client = 1;
      request.issued_at = stamp;
      request.op = kv::transaction_request{{{stamp, 1, asked}, p1}, 1, 0, step};
    }
    leader.logs[log]->find(p1)->step(std::move(work), now);
    return leader.logs[log]->finish_turn({}, stamp, now);
  }
  // Sends a pipeline that raises a key of each of these partitions, and commits it. Returns the number of replies.
  std::size_t pipeline(partition_id log, const std::vector<partition_id>& partitions) {
    kv::redis_step step{.is_pipeline = true};
    for (const auto p : partitions) step.commands.push_back({0, {"INCR", shared_bytes(redis_key_of(p).substr(7))}});
    step.keys = redis::keys_of(step);
    const auto stamp = timestamp_at(1'700'000'000'000);
    kv::operations work{{}, stamp};
    auto& request = work.requests.emplace_back();
    request.origin = request.sequence = ++asked;
    request.client = 1;
    request.issued_at = stamp;
    request.op = kv::transaction_request{{{stamp, 1, asked}, p1}, 1, 0, step};
    leader.logs[log]->find(p1)->step(std::move(work), now);
    leader.replies.clear();
    commit(log, leader.logs[log]->finish_turn({}, stamp, now));
    return leader.replies.empty() ? 0 : std::get<kv::redis_response>(leader.replies.back().response).replies.size();
  }
  static std::string redis_key_of(partition_id p) {
    std::string key = "redis0:n";
    while (routing::partition_of_key(routing::hash_slices{2}, key) != p) key += '+';
    return key;
  }
  // `led`: the term in which this node leads the shared log.
  void begin_to_join(term_id led) {
    auto outputs = leader.logs[p1]->begin_to_leave({7, led}, now);
    CAF_REQUIRE(outputs.raft.leaves.has_value());
    commit(p1, std::move(outputs));
  }
  void join() {
    begin_to_join(terms[p0]);
    leave();
  }
  void leave() { commit(p1, {{terms[p1], next(p1), raft::entry_kind::command, shared_bytes(replica::leave_payload())}}); }

  // Its own log begins anew, and has no leader yet.
  void return_home() {
    const raft::configuration members{{n1, n2}, {}, {}, 9};
    commit(p0, leader.logs[p0]->begin_to_return(p1, members, timestamp_at(1'700'000'000'001), now));
    entries[p1] = {{replica::term_in_epoch(2, {}), replica::begin_of_epoch(2), raft::entry_kind::no_op, {}}};
  }

  // Returns the answer about partition 1, wherever it is; nullopt: it waits.
  std::optional<kv::operation_response> ask(kv::operation op) {
    const auto log = leader.logs[p0]->find(p1) != nullptr ? p0 : p1;
    kv::operations work{{}, timestamp_at(1'700'000'000'000)};
    auto& request = work.requests.emplace_back();
    request.origin = request.sequence = ++asked;
    request.client = 1;
    request.issued_at = work.stamp;
    request.term = leader.logs[log]->role_of(p1).term;
    request.op = std::move(op);
    leader.logs[log]->find(p1)->step(std::move(work), now);
    auto outputs = leader.logs[log]->take_ready();
    auto replies = std::move(outputs.replies);
    commit(log, std::move(outputs));
    for (auto& reply : replies)
      if (reply.origin == asked) return std::move(reply.response);
    return std::nullopt;
  }
  void set_ephemeral(const std::string& key, const std::string& value) {
    const auto answer = ask(kv::set_request{.key = key, .value = value, .space = kv::durability::ephemeral});
    const auto* set = answer ? std::get_if<kv::set_response>(&*answer) : nullptr;
    CAF_REQUIRE(set != nullptr && set->is_set);
  }
  // Returns revision and value, or "-" if the key does not exist.
  std::string get_ephemeral(const std::string& key) {
    const auto answer = ask(kv::get_request{.key = key, .space = kv::durability::ephemeral});
    const auto* got = answer ? std::get_if<kv::get_response>(&*answer) : nullptr;
    CAF_REQUIRE(got != nullptr);
    return got->is_found ? std::to_string(got->revision) + ' ' + got->value.str() : "-";
  }

  // Writes a persistent key, whose entry is not committed yet.
  void propose(partition_id log, const std::string& key) {
    kv::operations work{{}, timestamp_at(1'700'000'000'000)};
    auto& request = work.requests.emplace_back();
    request.origin = request.sequence = ++asked;
    request.client = 1;
    request.issued_at = work.stamp;
    request.op = kv::set_request{.key = key, .value = shared_bytes("value of " + key)};
    leader.logs[log]->find(log)->step(std::move(work), now);
  }
  // Partition 1's leader is ready to hand its own log over.
  void begin_handover() { begin_handover_of(p1); }
  void begin_handover_of(partition_id log, bool is_optional = true) {
    auto outputs = leader.logs[log]->take(
        {.handover =
             raft::handover{terms[log], 1, true, is_optional ? raft::handover_kind::optional : raft::handover_kind::planned}},
        now);
    CAF_REQUIRE(outputs.has_value());
    std::vector<raft::raft_input> inputs;
    while (outputs && (!outputs->raft.proposals.empty() || !outputs->inputs.empty())) {
      inputs.insert(inputs.end(), outputs->inputs.begin(), outputs->inputs.end());
      for (auto& payload : outputs->raft.proposals) {
        const raft::log_entry entry{terms[log], next(log), raft::entry_kind::command, std::move(payload)};
        entries[log].push_back(entry);
        leader.logs[log]->take({.committed = {entry}}, now);
      }
      outputs = leader.logs[log]->take_ready();
      leader.pass_on(*outputs);
    }
    CAF_REQUIRE_EQUAL(inputs.size(), 1u);
    CAF_CHECK(!std::get<raft::handover_prepared>(inputs.front()).is_declined);
  }
  // `other` gets all entries up to those of this log, and leads it in the next term. `is_late`: it applies them only then.
  void elect_other(node& other, partition_id log = p1, bool is_late = false) {
    const auto term = terms[log] + 1;
    const auto index = next(log);
    if (log == p0) other.take(p1, {.committed = entries[p1]});
    if (!is_late) other.take(log, {.committed = entries[log]});
    other.take(log, {.role = raft::role_change{raft::role_kind::leader, term, n2, index}});
    if (is_late) other.take(log, {.committed = entries[log]});
    other.take(log, {.lease = raft::lease_grant{term, now + std::chrono::hours(1)}});
    other.take(log, {.committed = {{term, index, raft::entry_kind::no_op, {}}}});
  }
  std::string get_ephemeral_at(node& other, const std::string& key) {
    kv::operations work{{}, timestamp_at(1'700'000'000'000)};
    auto& request = work.requests.emplace_back();
    request.origin = ++asked;
    request.op = kv::get_request{.key = key, .space = kv::durability::ephemeral};
    auto& log = *other.logs[other.logs[p0]->find(p1) != nullptr ? p0 : p1];
    log.find(p1)->step(std::move(work), now);
    const auto outputs = log.take_ready();
    CAF_REQUIRE_EQUAL(outputs.replies.size(), 1u);
    const auto* got = std::get_if<kv::get_response>(&outputs.replies.front().response);
    CAF_REQUIRE(got != nullptr);
    return got->is_found ? std::to_string(got->revision) + ' ' + got->value.str() : "-";
  }

  // Returns the pieces of a snapshot of a log that n2 is sent.
  std::vector<raft::snapshot_piece> snapshot_of(node& sender, partition_id log = p0) {
    std::vector<raft::snapshot_piece> pieces;
    const auto opened = sender.logs[log]->take(replica::snapshot_work{{{n2, 1, raft::snapshot_order::what::open, 0}}, {}}, now);
    CAF_REQUIRE_EQUAL(opened.inputs.size(), 1u);
    const auto index = std::get<raft::snapshot_opened>(opened.inputs.front()).index;
    while (pieces.empty() || !pieces.back().is_last) {
      const auto ordered =
          sender.logs[log]->take(replica::snapshot_work{{{n2, 1, raft::snapshot_order::what::read, pieces.size()}}, {}}, now);
      const auto read = testing::after_fetches(*sender.logs[log], ordered, now);
      CAF_REQUIRE_EQUAL(read.inputs.size(), 1u);
      const auto& piece = std::get<raft::snapshot_read>(read.inputs.front());
      pieces.push_back({terms[log], 1, {index, terms[log]}, piece.number, piece.is_last, piece.data, {{n1, n2}, {}, {}, 0}});
    }
    return pieces;
  }

  // Brings partition 1 to the shared log on `other`, where it lacks an entry and has got the one after that.
  void leave_behind(node& other) {
    join();
    set(p0, {{p1, "c"}});
    // On this node partition 1 has its own log again, and partition 0 lacks the entry that says so. The snapshot has partition
    // 0 alone.
    node sender;
    sender.logs[p0]->note_elsewhere(p1, std::uint64_t{2}, now);
    sender.take(p0, {.committed = entries[p0]});
    other.take(p1, {.committed = entries[p1]});
    auto outputs = other.logs[p0]->take(replica::snapshot_work{{}, snapshot_of(sender)}, now);
    CAF_REQUIRE_EQUAL(outputs.installed.size(), 1u);
    other.pass_on(outputs);
    CAF_REQUIRE(other.logs[p0]->find(p1) != nullptr);
    set(p0, {{p0, "b"}, {p1, "d"}});
    other.take(p0, {.committed = {entries[p0].back()}});
  }

  node leader;
  std::map<partition_id, term_id> terms;
  std::map<partition_id, std::vector<raft::log_entry>> entries;
  std::uint64_t asked = 0;
};

}  // namespace kahuna::testing::two_logs
