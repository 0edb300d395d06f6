// The requests of a turn, and the transactions over several partitions of one log, whose parts are proposed as one entry.
#include <algorithm>
#include <iterator>
#include <utility>

#include "core/replica/logs/log_driver.hpp"

namespace kahuna::replica {

namespace {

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
    return driver_.find(partition)->take(requests, stamp_, now_);
  }
  bool has_slice() override {
    return std::ranges::any_of(driver_.carried_, [](const auto& c) { return c.second.core->has_slice(); });
  }
  void run_slice() override {
    for (auto& [partition, c] : driver_.carried_)
      if (c.core->has_slice()) return c.core->step(kv::next_slice{stamp_}, now_);
  }
  std::size_t proposed_bytes() override {
    std::size_t bytes = 0;
    for (const auto& [partition, c] : driver_.carried_) bytes += c.core->proposals().bytes();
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
  if (auto piece = outgoing_.take_fetched(number)) return on_piece(std::move(*piece));
  auto* core = find(partition);
  if (core == nullptr) return;
  auto [requests, held] = core->take_fetched(number, now);
  admit(partition, std::move(requests), held, stamp, now);
}

void log_driver::evaluate_in_turn(partition_id partition, std::span<kv::partition_request> requests,
                                  const std::shared_ptr<const memory_claim>& held, timestamp stamp, instant now) {
  admitting present(*this, stamp, now);
  admission_.admit(present, partition, requests, held, now);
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
  if (!transactions.empty() || !whole_.empty()) run_transactions(std::move(transactions), stamp, now);
  // A request that has waited for a commit may have begun long work.
  if (!next_turn_ && present.has_slice()) next_turn_ = duration{};
  if (is_applying_) {
    const auto pause = settings_.pressure() == store_pressure::full ? full_store_pause : duration{};
    next_turn_ = std::min(next_turn_.value_or(pause), pause);
  }
  return std::exchange(pending_, {});
}

void log_driver::run_transactions(std::vector<kv::joint_commit> commits, timestamp stamp, instant now) {
  kv::whole_transaction_runner runner([this](partition_id partition) { return find(partition); },
                                      [this](const std::set<partition_id>& as_one) { gather(as_one); }, stamp, now);
  if (!commits.empty()) {
    auto refusals = runner.commit_jointly(std::move(commits));
    std::ranges::move(refusals, std::back_inserter(pending_.managers));
    // This is what has waited for their locks.
    gather();
  }
  if (whole_.empty()) return;
  for (auto left = whole_.size(); left != 0 && !runner.is_spent(); --left) {
    auto request = std::move(whole_.front());
    whole_.pop_front();
    const auto origin = request.origin;
    if (!runner.run(std::move(request)))
      pending_.replies.push_back({origin, error{errc::not_leader, "the partition is changing its log; retry"}});
  }
  runner.propose();
  pending_.transactions.add(runner.ended());
}

}  // namespace kahuna::replica
