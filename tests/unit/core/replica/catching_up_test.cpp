// A follower catches up behind a slow link, over which nothing is sent twice.
#define CAF_SUITE catching_up
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "caf/test/unit_test.hpp"
#include "tests/support/raft_replica.hpp"

using namespace kahuna;
using namespace std::chrono_literals;

namespace {

constexpr node_id n1{1}, n2{2}, n3{3};
constexpr std::size_t piece_bytes = 100'000;
constexpr std::size_t state_bytes = 40 * piece_bytes;
constexpr duration step_time = 50ms;

std::size_t bytes_of(const raft::message_body& body) {
  std::size_t bytes = 0;
  if (const auto* piece = std::get_if<raft::install_snapshot_request>(&body)) bytes = piece->data.size();
  if (const auto* append = std::get_if<raft::append_request>(&body))
    for (const auto& entry : append->entries) bytes += entry.payload.size();
  return bytes;
}

// n1 leads. Its messages reach n3 in order, at 100 kB/s, so a heartbeat waits for seconds.
struct fixture {
  explicit fixture(bool begins_with_snapshot = false) {
    raft::raft_options options;
    options.silence_max = 30s;
    options.append_bytes_max = piece_bytes;
    options.inflight_bytes_max = 8 * piece_bytes;
    options.log_bytes_kept = options.log_bytes_max = 12 * piece_bytes;
    options.first_leader = n1;
    for (const auto id : {n1, n2, n3}) {
      options.begins_with_snapshot = begins_with_snapshot && id == n3;
      replicas.push_back(std::make_unique<testing::raft_replica>(id, std::vector{n1, n2, n3}, options, id.value));
      replicas.back()->start(now);
    }
    pass(1s);
    CAF_REQUIRE(leader().core().role() == raft::role_kind::leader);
  }

  testing::raft_replica& leader() { return *replicas[0]; }
  testing::raft_replica& far() { return *replicas[2]; }

  void write(std::size_t bytes) {
    leader().step(raft::propose{leader().core().term(), {shared_bytes(std::string(bytes, 'v'))}}, now);
    settle();
    leader().step(raft::flushed{leader().core().applied_index(), 1, has_room}, now);
  }

  void miss(std::size_t pieces) {
    for (std::size_t i = 0; i < pieces; ++i) write(piece_bytes);
    pass(1s);
    is_cut = false;
  }

  void pass(duration time, std::size_t written_each_step = 0) {
    for (const auto end = now + time; now < end;) {
      now += step_time;
      for (auto& replica : replicas) replica->step(raft::tick{}, now);
      if (written_each_step != 0) write(written_each_step);
      credit = link.empty() ? 0 : credit + piece_bytes / 20;
      for (; !link.empty() && bytes_of(link.front()) <= credit; link.pop_front()) {
        credit -= bytes_of(link.front());
        carried += bytes_of(link.front());
        if (bytes_of(link.front()) == 0 || !std::exchange(loses_next, false))
          far().step(raft::receive{{n1, link.front()}}, now);
      }
      for (; !unstored.empty() && !is_disk_held_up; unstored.pop_front()) store(unstored.front());
      settle();
    }
  }

  void store(const raft::snapshot_piece& piece) {
    far().step(raft::snapshot_stored{piece.term, piece.transfer, piece.number}, now);
    if (piece.is_last) far().step(raft::snapshot_installed{{piece.at, piece.members}}, now);
  }

  void obey(const raft::snapshot_order& order) {
    if (order.wanted == raft::snapshot_order::what::open) {
      ++snapshots;
      leader().step(raft::snapshot_opened{order.peer, order.transfer, leader().core().applied_index()}, now);
    } else if (order.wanted == raft::snapshot_order::what::read) {
      const bool is_last = order.number + 1 == state_bytes / piece_bytes;
      leader().step(raft::snapshot_read{n3, order.transfer, order.number, is_last, shared_bytes(std::string(piece_bytes, 's'))},
                    now);
    }
  }

  void honour(testing::raft_replica& from) {
    auto ready = from.take_ready();
    if (!ready.committed.empty()) from.step(raft::applied{ready.committed.back().index}, now);
    for (const auto& order : ready.snapshot_orders) obey(order);
    unstored.insert(unstored.end(), ready.snapshot_pieces.begin(), ready.snapshot_pieces.end());
    for (auto& [to, body] : ready.messages) {
      if (is_cut && (to == n3 || from.id() == n3)) continue;
      if (to == n3 && from.id() == n1)
        link.push_back(std::move(body));
      else
        replicas.at(to.value - 1)->step(raft::receive{{from.id(), std::move(body)}}, now);
    }
  }

  void settle() {
    for (bool is_quiet = false; !std::exchange(is_quiet, true);)
      for (auto& from : replicas) {
        for (; from->core().has_ready(); is_quiet = false) honour(*from);
        for (; from->has_write_under_way(); is_quiet = false) from->finish_write(now);
      }
  }

  bool has_caught_up() { return far().core().last_index() == leader().core().last_index(); }

  instant now{100s};
  std::vector<std::unique_ptr<testing::raft_replica>> replicas;
  std::deque<raft::message_body> link;
  std::deque<raft::snapshot_piece> unstored;
  std::size_t credit = 0;
  std::size_t carried = 0;
  int snapshots = 0;
  bool is_cut = true;
  bool loses_next = false;
  bool is_disk_held_up = false;
  bool has_room = true;
};

struct new_voter : fixture {
  new_voter() : fixture(true) {}
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(founders, fixture)

CAF_TEST(late entries are not sent again) {
  miss(10);
  pass(12s);
  CAF_CHECK(has_caught_up());
  CAF_CHECK_EQUAL(carried, 10 * piece_bytes);
  CAF_CHECK_EQUAL(snapshots, 0);
}

CAF_TEST(the last entry is sent again if it was lost) {
  miss(0);
  pass(1s);
  loses_next = true;
  write(piece_bytes);
  pass(3s);
  CAF_CHECK(has_caught_up());
  CAF_CHECK_EQUAL(carried, 2 * piece_bytes);
}

CAF_TEST(one snapshot suffices if the link is faster than the writes) {
  miss(20);
  // The log grows by more than twice its limit during the snapshot.
  const auto written_each_step = piece_bytes / 20 * 7 / 10;
  pass(150s, written_each_step);
  pass(3s);
  CAF_CHECK(has_caught_up());
  CAF_CHECK_EQUAL(snapshots, 1);
  CAF_CHECK_LESS_OR_EQUAL(carried, state_bytes + 150s / step_time * written_each_step);
}

CAF_TEST(a leader without room on its disk keeps no more than its limit) {
  has_room = false;
  miss(20);
  pass(39s, piece_bytes / 20 * 7 / 10);
  CAF_CHECK_LESS(leader().core().last_index() - leader().core().first_index(), 400u);
}

CAF_TEST(pieces that wait for the disk are not sent again) {
  miss(20);
  pass(10s);
  is_disk_held_up = true;
  pass(60s);
  is_disk_held_up = false;
  pass(35s);
  CAF_CHECK(has_caught_up());
  CAF_CHECK_EQUAL(carried, state_bytes);
}

CAF_TEST(a lost piece is sent again without a new snapshot) {
  miss(20);
  pass(39500ms);
  loses_next = true;
  pass(10s);
  CAF_CHECK(!loses_next);
  CAF_CHECK(has_caught_up());
  CAF_CHECK_EQUAL(snapshots, 1);
}

CAF_TEST(a snapshot begins again when the follower has dropped its pieces) {
  miss(20);
  pass(10s);
  is_disk_held_up = true;
  pass(10s);
  far().step(raft::snapshot_dropped{unstored.back().term, unstored.back().transfer}, now);
  unstored.clear();
  is_disk_held_up = false;
  pass(50s);
  CAF_CHECK(has_caught_up());
  CAF_CHECK_EQUAL(snapshots, 2);
}

CAF_TEST_FIXTURE_SCOPE_END()

CAF_TEST_FIXTURE_SCOPE(added, new_voter)

CAF_TEST(a replica that begins with a snapshot gets one although the log is whole) {
  miss(1);
  pass(50s);
  CAF_CHECK(has_caught_up());
  CAF_CHECK_EQUAL(snapshots, 1);
}

CAF_TEST_FIXTURE_SCOPE_END()
