#define CAF_SUITE move_steps
#include "cli/transfer/move_steps.hpp"

#include "caf/test/unit_test.hpp"

#include "core/base/refusals.hpp"
#include "core/kv/mvcc/mode_record.hpp"

using namespace kahuna;
using namespace kahuna::cli;

namespace {

// Two clusters of one partition. The standby has every backup at once, and the first cluster's sessions never end.
class two_clusters final : public move_means {
 public:
  explicit two_clusters(client::listed_session lasting) : lasting_(std::move(lasting)) {}

  kv::mode_record first{};
  kv::mode_record standby{.mode = kv::partition_mode::restoring, .standby = {.is_standby = true}};

  mode_channel modes(move_side side) override {
    mode_channel channel;
    channel.partitions = 1;
    channel.send = [this, &record = side == move_side::first ? first : standby](const kv::mode_request& asked) {
      has_closed_ = has_closed_ || asked.mode == kv::partition_mode::closed;
      record = kv::changed_by(record, asked, 1, {});
      std::promise<kv::operation_response> answer;
      answer.set_value(kv::mode_response{.mode = record.mode, .backups = record.backups, .standby = record.standby});
      return answer.get_future();
    };
    channel.sleep = [this](duration length) { return now_ += length; };
    return channel;
  }
  client::cluster_overview inspect(move_side) override {
    client::cluster_overview seen;
    seen.move = move_;
    return seen;
  }
  timestamp read_clock(move_side side) override {
    // A closed partition answers only the client that has closed it.
    if (side == move_side::first && first.mode == kv::partition_mode::closed && !has_closed_)
      throw move_failure{closed_for_move().message};
    return timestamp_at(++clock_ms_);
  }
  result<client::cluster_overview> change_move(const routing::change_move& step) override {
    move_ = step.to;
    return inspect(move_side::first);
  }
  std::vector<kv::listed_lock> locks(std::uint32_t) override { return {}; }
  std::vector<client::listed_session> sessions() override { return {lasting_}; }
  void require_folder() override {}
  backup::archived_file save_backup() override {
    backup::archived_file saved;
    saved.head.as_of = standby.standby.reached = standby.standby.target = read_clock(move_side::first);
    return saved;
  }
  void copy_ephemeral_keys() override {}
  void say(const std::string&) override {}

 private:
  client::listed_session lasting_;
  routing::planned_move move_;
  instant now_{};
  std::uint64_t clock_ms_ = 1'000;
  bool has_closed_ = false;
};

transfer_report move_within_a_minute(two_clusters& clusters) {
  return run_move(clusters, {.to = "standby:1", .wait_ms = 60'000}, 7);
}

}  // namespace

CAF_TEST(a session that holds nothing does not hold up the move) {
  for (const auto ttl : {std::chrono::seconds(10), std::chrono::seconds(600)}) {
    two_clusters clusters({.id = 1, .ttl = ttl});
    CAF_CHECK(move_within_a_minute(clusters).is_complete);
    CAF_CHECK(clusters.first.mode == kv::partition_mode::closed);
    CAF_CHECK(clusters.standby.mode == kv::partition_mode::open);
  }
}

CAF_TEST(a cluster that a failed cancellation has left closed can move) {
  two_clusters clusters({.id = 1});
  clusters.first.mode = kv::partition_mode::closed;
  CAF_CHECK(move_within_a_minute(clusters).is_complete);
  CAF_CHECK(clusters.standby.mode == kv::partition_mode::open);
}

CAF_TEST(the standby stays closed while a session has a key) {
  two_clusters clusters({.id = 1, .ttl = std::chrono::seconds(10), .keys = {"a"}});
  CAF_CHECK(move_within_a_minute(clusters).summary.starts_with("gave up waiting for the sessions to end"));
  CAF_CHECK(clusters.standby.mode == kv::partition_mode::restoring);
}

CAF_TEST(the move does not begin if a session with a key would outlast the wait) {
  two_clusters clusters({.id = 1, .ttl = std::chrono::seconds(600), .keys = {"a"}});
  CAF_CHECK(move_within_a_minute(clusters).summary.starts_with("a session has a TTL of 600000 ms"));
  CAF_CHECK(clusters.first.mode == kv::partition_mode::open);
}
