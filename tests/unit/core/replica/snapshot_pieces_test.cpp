// A snapshot is sent piece by piece with its guests first, and is stored only in order.
#define CAF_SUITE snapshot_pieces
#include "core/replica/logs/snapshot_pieces.hpp"

#include <string>

#include "caf/test/unit_test.hpp"

using namespace kahuna;
using namespace std::string_literals;

namespace {

constexpr partition_id own{0}, guest{7};
constexpr node_id n2{2}, n3{3};

// Each piece is one letter of the text. An exclamation mark is damage.
class letters final : public kv::snapshot_view {
 public:
  explicit letters(std::string text) : text_(std::move(text)) {}
  result<piece> next(std::size_t) override {
    if (text_.at(at_) == '!') return error{errc::data_corrupted, "damaged"};
    ++at_;
    return piece{text_.substr(at_ - 1, 1), at_ == text_.size()};
  }

 private:
  std::string text_;
  std::size_t at_ = 0;
};

raft::snapshot_order order(std::uint64_t number, std::uint64_t transfer = 1, node_id peer = n2) {
  return {peer, transfer, raft::snapshot_order::what::read, number};
}

struct fixture {
  raft::snapshot_opened open(const std::string& of_guest, const std::string& of_own, std::uint64_t transfer = 1) {
    std::vector<replica::outgoing_snapshots::part> parts;
    parts.push_back({guest, log_index{0x0102}, std::make_unique<letters>(of_guest)});
    parts.push_back({own, log_index{9}, std::make_unique<letters>(of_own)});
    return outgoing.open(order(0, transfer), std::move(parts), permit);
  }
  replica::outgoing_snapshots::fetched_piece run(const std::optional<fetch_order>& ordered) {
    CAF_REQUIRE(ordered.has_value());
    for (const auto& one : ordered->fetches) one();
    auto fetched = outgoing.take_fetched(ordered->number);
    CAF_REQUIRE(fetched.has_value());
    return std::move(*fetched);
  }
  raft::snapshot_read read(std::uint64_t number, partition_id source) {
    const auto fetched = run(outgoing.order(order(number), 1));
    CAF_REQUIRE(fetched.source == source && fetched.piece.has_value());
    return *fetched.piece;
  }

  // Receives pieces with these numbers, and returns the numbers of those that are stored.
  std::string receive(const std::vector<std::uint64_t>& numbers) {
    for (const auto number : numbers) incoming.add({{}, 1, {}, number, false, {}, {}});
    std::string stored;
    while (incoming.next() != nullptr) {
      if (incoming.begin_to_store())
        stored += std::to_string(incoming.take_stored().number);
      else
        incoming.drop_next();
    }
    return stored;
  }

  std::shared_ptr<int> permit = std::make_shared<int>();
  replica::outgoing_snapshots outgoing;
  replica::incoming_snapshot incoming;
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(snapshot_pieces_tests, fixture)

CAF_TEST(the pieces of a guest have a header and come before those of the own partition) {
  CAF_CHECK(open("abc", "de").index == log_index{9});
  const auto header = "#\0\0\0\7\0\0\0\0\0\0\1\2"s;
  const std::vector<std::string> expected{header + "\1" + "a", header + '\0' + "b", header + "\2" + "c", "d", "e"};
  for (std::uint64_t number = 0; number < expected.size(); ++number) {
    const auto piece = read(number, number < 3 ? guest : own);
    CAF_CHECK(piece.data.view() == expected[number]);
    CAF_CHECK_EQUAL(piece.is_last, number == 4);
  }
  CAF_CHECK(!outgoing.order(order(5), 1));
}

CAF_TEST(the header of a guest is read back) {
  open("a", "b");
  const auto bytes = read(0, guest).data.str();
  const auto piece = replica::guest_piece_of(bytes);
  CAF_REQUIRE(piece.has_value());
  CAF_CHECK(piece->partition == guest && piece->index == log_index{0x0102} && piece->is_first && piece->is_last);
  CAF_CHECK(piece->bytes == "a");
  const auto cut = bytes.substr(0, 13);
  CAF_CHECK(replica::is_of_guest(cut) && !replica::guest_piece_of(cut));
  CAF_CHECK(!replica::is_of_guest("") && !replica::guest_piece_of(std::string(20, 'b')));
}

CAF_TEST(only the next piece of the open transfer is read) {
  open("ab", "c");
  CAF_CHECK(!outgoing.order(order(1), 1));
  CAF_CHECK(!outgoing.order(order(0, 2), 1));
  CAF_CHECK(!outgoing.order(order(0, 1, n3), 1));
  read(0, guest);
  CAF_CHECK(!outgoing.order(order(0), 1));
}

CAF_TEST(pieces that are ordered together are fetched one at a time) {
  open("a", "bc");
  auto next = outgoing.order(order(0), 1);
  for (std::uint64_t number = 1; number < 5; ++number) CAF_CHECK(!outgoing.order(order(number), 1));
  std::string last_letters;
  while (next) {
    auto fetched = run(next);
    CAF_CHECK(!outgoing.take_fetched(next->number));
    CAF_CHECK_EQUAL(fetched.piece->number, last_letters.size());
    last_letters += fetched.piece->data.view().back();
    next = std::move(fetched.next);
  }
  CAF_CHECK_EQUAL(last_letters, "abc");
}

CAF_TEST(the fetch of a replaced transfer brings nothing) {
  open("a", "b");
  const auto outdated = outgoing.order(order(0), 1);
  open("x", "y", 2);
  const auto current = outgoing.order(order(0, 2), 1);
  outdated->fetches.front()();
  CAF_CHECK(!outgoing.take_fetched(outdated->number));
  CAF_CHECK_EQUAL(run(current).piece->data.view().back(), 'x');
}

CAF_TEST(a follower has one transfer which holds a permit until it is closed) {
  open("a", "b");
  open("a", "b", 2);
  CAF_CHECK(!outgoing.is_open(order(0)) && outgoing.is_open(order(0, 2)));
  outgoing.close(n3);
  CAF_CHECK_EQUAL(permit.use_count(), 2);
  outgoing.close(n2);
  CAF_CHECK_EQUAL(permit.use_count(), 1);
}

CAF_TEST(a damaged piece is not skipped) {
  open("!", "b");
  const auto first = outgoing.order(order(0), 1);
  CAF_CHECK(!outgoing.order(order(1), 1));
  const auto fetched = run(first);
  CAF_CHECK(fetched.source == guest && !fetched.piece.has_value() && !fetched.next);
  CAF_CHECK(!outgoing.order(order(0), 1) && !outgoing.order(order(1), 1));
}

CAF_TEST(pieces are stored in order from the first one on) {
  CAF_CHECK_EQUAL(receive({1, 2}), "");
  CAF_CHECK_EQUAL(receive({0, 1, 1, 3, 2}), "012");
  // A new transfer replaces the pieces that wait.
  CAF_CHECK_EQUAL(receive({3, 0, 1}), "01");
}

CAF_TEST(the own partition begins anew with each transfer) {
  receive({0});
  CAF_CHECK(incoming.begin_own());
  receive({1});
  CAF_CHECK(!incoming.begin_own());
  receive({0});
  CAF_CHECK(incoming.begin_own());
}

CAF_TEST(the rest of a forgotten snapshot is dropped) {
  receive({0, 1});
  incoming.add({{}, 1, {}, 2, false, {}, {}});
  incoming.forget();
  CAF_CHECK(incoming.next() == nullptr);
  CAF_CHECK_EQUAL(receive({2}), "");
}

CAF_TEST(a full disk drops the stored pieces once and takes no others) {
  receive({0, 1});
  CAF_CHECK(!incoming.on_room(true));
  CAF_CHECK(incoming.on_room(false));
  CAF_CHECK(!incoming.on_room(false));
  CAF_CHECK_EQUAL(receive({0}), "");
  CAF_CHECK(!incoming.on_room(true));
  CAF_CHECK_EQUAL(receive({2}), "");
  CAF_CHECK_EQUAL(receive({0}), "0");
}

CAF_TEST_FIXTURE_SCOPE_END()
