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
  raft::snapshot_read read(std::uint64_t number, partition_id source) {
    CAF_REQUIRE(outgoing.source_of(order(number)) == source);
    const auto piece = outgoing.read(order(number), 1);
    CAF_REQUIRE(piece.has_value());
    return *piece;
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
  CAF_CHECK(!outgoing.source_of(order(5)));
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
  CAF_CHECK(!outgoing.source_of(order(1)));
  CAF_CHECK(!outgoing.source_of(order(0, 2)));
  CAF_CHECK(!outgoing.source_of(order(0, 1, n3)));
  read(0, guest);
  CAF_CHECK(!outgoing.source_of(order(0)));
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
  CAF_CHECK(!outgoing.read(order(0), 1).has_value());
  CAF_CHECK(!outgoing.source_of(order(1)));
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
