// The requests of a turn, and the transactions over several partitions of one log, whose parts are proposed as one entry.
#include <algorithm>
#include <utility>

#include "core/base/check.hpp"
#include "core/base/test_hooks/sometimes.hpp"
#include "core/replica/logs/joint_entry.hpp"
#include "core/replica/logs/log_driver.hpp"

namespace kahuna::replica {

namespace {

// Limits the transactions that are committed by one entry, unless one alone is larger. So each partition has one part in it.
constexpr std::size_t joint_commits_bytes_max = 256 << 10;
// While the store is full, it is asked again after this time.
constexpr std::chrono::milliseconds full_store_pause{10};

}  // namespace

// The log's partitions, as the admission queue sees them.
class log_driver::admitting final : public kv::admission_queue::host {
 public:
  admitting(log_driver& driver, timestamp stamp, instant now) : driver_(driver), stamp_(stamp), now_(now) {}

  instant clock() override { return driver_.settings_.clock(); }
  term_id leading_term(partition_id partition) override {
    const auto* core = driver_.find(partition);
    return core != nullptr ? core->leading_term() : term_id{};
  }
  bool is_serving(partition_id partition) override {
    const auto* core = driver_.find(partition);
    // A follower answers or refuses at once.
    return core != nullptr && (core->is_serving() || core->leading_term() == term_id{});
  }
  kv::partition_core::progress evaluate(partition_id partition, std::span<kv::partition_request> requests) override {
    return driver_.find(partition)->take(requests, stamp_, now_, driver_.find(driver_.settings_.log));
  }
  bool has_slice() override {
    return std::ranges::any_of(driver_.carried_, [](const auto& c) { return c.second.core->has_slice(); });
  }
  void take_slice() override {
    for (auto& [partition, c] : driver_.carried_)
      if (c.core->has_slice()) return c.core->step(kv::next_slice{stamp_}, now_);
  }
  std::size_t proposed_bytes() override {
    std::size_t bytes = 0;
    for (const auto& [partition, c] : driver_.carried_) bytes += c.core->proposed_bytes();
    return bytes;
  }
  bool is_store_lagging() override { return driver_.settings_.pressure() != store_pressure::none; }
  void refuse(std::uint64_t origin, error why) override { driver_.pending_.replies.push_back({origin, std::move(why)}); }

 private:
  log_driver& driver_;
  const timestamp stamp_;
  const instant now_;
};

void log_driver::admit(partition_id partition, std::vector<kv::partition_request> requests,
                       const std::shared_ptr<const memory_claim>& held, timestamp stamp, instant now) {
  auto kept = requests.begin();
  for (auto& request : requests) {
    if (take_for_follower(partition, request, stamp, now)) continue;
    if (&*kept != &request) *kept = std::move(request);
    ++kept;
  }
  evaluate_in_turn(partition, {requests.begin(), kept}, held, stamp, now);
}

void log_driver::on_fetched(partition_id partition, std::uint64_t number, timestamp stamp, instant now) {
  if (auto piece = outgoing_.take_fetched(number)) return take_piece(std::move(*piece));
  auto* core = find(partition);
  if (core == nullptr) return;
  auto [requests, held] = core->take_fetched(number, now);
  admit(partition, std::move(requests), held, stamp, now);
}

void log_driver::evaluate_in_turn(partition_id partition, std::span<kv::partition_request> requests,
                                  const std::shared_ptr<const memory_claim>& held, timestamp stamp, instant now) {
  admitting present(*this, stamp, now);
  admission_.take(present, partition, requests, held, now);
}

void log_driver::forget(partition_id partition, std::vector<std::uint64_t> origins, instant now) {
  if (admission_.size() != 0) admission_.forget(origins);
  find(partition)->step(kv::gone_requesters{std::move(origins)}, now);
}

driver_outputs log_driver::finish_turn(std::vector<kv::joint_commit> transactions, timestamp stamp, instant now) {
  if (is_applying_) apply_committed(now);
  if (role_.role != raft::role_kind::leader) ask_for_read_points(now);
  admitting present(*this, stamp, now);
  next_turn_ = admission_.go_on(present, now);
  // Earlier proposals get entries of their own.
  gather();
  if (!transactions.empty()) {
    commit_jointly(std::move(transactions), stamp, now);
    gather();
  }
  if (!whole_.empty()) {
    run_whole(stamp, now);
    gather();
  }
  // A request that has waited for a commit may have begun long work.
  if (!next_turn_ && present.has_slice()) next_turn_ = duration{};
  if (is_applying_) {
    const auto pause = settings_.pressure() == store_pressure::full ? full_store_pause : duration{};
    next_turn_ = std::min(next_turn_.value_or(pause), pause);
  }
  return std::exchange(pending_, {});
}

void log_driver::run_whole(timestamp stamp, instant now) {
  kv::whole_transaction_runner whole([this](partition_id partition) { return find(partition); }, stamp, now);
  // An entry of a partition's own log has only that partition's batch.
  const auto propose = [&] {
    const auto partitions = whole.take_written();
    if (!partitions.empty()) is_shared() ? propose_as_one(partitions) : gather();
  };
  for (auto left = whole_.size(); left != 0 && !whole.is_spent(); --left) {
    auto request = std::move(whole_.front());
    whole_.pop_front();
    const auto origin = request.origin;
    if (!whole.run(std::move(request)))
      pending_.replies.push_back({origin, error{errc::not_leader, "the partition is changing its log; retry"}});
    if (whole.written_bytes() > joint_commits_bytes_max) propose();
  }
  propose();
  pending_.transactions.add(whole.ended());
}

void log_driver::commit_jointly(std::vector<kv::joint_commit> transactions, timestamp stamp, instant now) {
  const auto bytes_of = [](const kv::joint_commit& wanted) {
    std::size_t bytes = 0;
    for (const auto& part : wanted.parts)
      bytes += kv::bytes_of(std::get<kv::participant_commit>(std::get<kv::participant_request>(part.op).body).writes);
    return bytes;
  };
  std::set<partition_id> all;
  std::set<partition_id> together;  // have parts in the next entry
  std::size_t bytes = 0;
  for (auto& wanted : transactions) {
    const auto more = bytes_of(wanted);
    if (!together.empty() && bytes + more > joint_commits_bytes_max) {
      propose_as_one(std::exchange(together, {}));
      bytes = 0;
    }
    if (auto refusal = commit(wanted, stamp, now, together)) {
      const auto& anchor = wanted.parts.front();
      kv::manager_news news;
      news.replies.push_back({anchor.origin, kv::participant_response(kv::transaction_status{
                                                 kv::transaction_state::pending, {}, std::move(*refusal)})});
      pending_.managers.emplace_back(std::get<kv::participant_request>(anchor.op).partition, std::move(news));
      continue;
    }
    KAHUNA_SOMETIMES("logs.joint_commit");
    bytes += more;
    all.insert(together.begin(), together.end());
  }
  if (!together.empty()) propose_as_one(together);
  // Others may have waited for their locks.
  for (const auto partition : all) find(partition)->step(kv::operations{}, now);
}

// The parts are judged and written in one turn, at one stamp above all that their partitions have given out, so that nothing
// comes between them. Returns why they can't be one entry; nothing is written then.
std::optional<std::string> log_driver::commit(kv::joint_commit& wanted, timestamp stamp, instant now,
                                              std::set<partition_id>& partitions) {
  const auto partition_of = [](const kv::partition_request& part) {
    return std::get<kv::participant_request>(part.op).partition;
  };
  for (const auto& part : wanted.parts) {
    const auto found = carried_.find(partition_of(part));
    // A paused partition is no reason for later transactions to commit in two phases.
    if (found == carried_.end() || !found->second.core->is_in_charge()) return "its partitions have logs of their own";
    stamp = std::max(stamp, found->second.core->last_stamp());
  }
  ++stamp;
  for (const auto& part : wanted.parts)
    if (!find(partition_of(part))->can_commit(part, stamp, now)) return "";
  for (auto& part : wanted.parts) {
    auto& asked = std::get<kv::participant_request>(part.op);
    std::get<kv::participant_commit>(asked.body).prepared = stamp - 1;
    partitions.insert(asked.partition);
    find(asked.partition)->commit(part, now);
  }
  return std::nullopt;
}

void log_driver::propose_as_one(const std::set<partition_id>& partitions) {
  std::string entry;
  for (const auto partition : partitions) {
    auto& c = carried_.at(partition);
    auto ready = c.core->take_ready();
    collect(partition, ready);
    KAHUNA_CHECK(ready.proposals.size() == 1, partition, ready.proposals.size());
    const auto index = partition == settings_.log ? log_index{} : next_index(c);
    append_part(entry, {partition, index, settings_.encode(*ready.proposals.front())});
  }
  pending_.raft.proposal_term = role_.term;
  pending_.raft.proposals.emplace_back(std::move(entry));
}

}  // namespace kahuna::replica
