#define CAF_SUITE framed_stream
#include "caf/test/unit_test.hpp"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "core/base/prng.hpp"
#include "messages/codec/portable_archive.hpp"
#include "messages/connection/framed_stream.hpp"

using namespace kahuna;
using namespace kahuna::messages;

namespace {

// Imitates an encrypted channel: a record is a length byte and masked bytes, and is answered by an empty one. One special byte
// ends the channel.
class masking_channel final : public byte_channel {
 public:
  static constexpr std::size_t record_bytes_max = 100;
  static constexpr char mask = 0x55;
  static constexpr char last = 0x7e;

  std::optional<error> open(std::string_view received, frame_reader& into) override {
    waiting_ += received;
    while (!waiting_.empty()) {
      if (waiting_.front() == last) return error{errc::unavailable, "ended"};
      const auto length = static_cast<unsigned char>(waiting_.front());
      if (length > record_bytes_max) return error{errc::invalid_argument, "a record is too long"};
      if (waiting_.size() <= length) break;
      auto record = waiting_.substr(1, length);
      waiting_.erase(0, 1u + length);
      for (char& c : record) c ^= mask;
      into.feed(record.data(), record.size());
      if (length != 0) ++owed_;
    }
    return std::nullopt;
  }

  void seal(std::string_view frames, std::vector<char>& to_socket) override {
    to_socket.insert(to_socket.end(), std::exchange(owed_, 0), '\0');
    for (std::size_t at = 0; at < frames.size();) {
      const auto length = std::min(record_bytes_max, frames.size() - at);
      to_socket.push_back(static_cast<char>(length));
      for (const auto end = at + length; at < end; ++at) to_socket.push_back(static_cast<char>(frames[at] ^ mask));
    }
  }

  void end(std::vector<char>& to_socket) override { to_socket.push_back(last); }

  bool has_partial_record() const override { return !waiting_.empty(); }

 private:
  std::string waiting_;
  std::size_t owed_ = 0;
};

std::string take_outgoing(framed_stream& stream) {
  std::string taken;
  stream.write_outgoing([&](std::string_view piece) { taken += piece; });
  return taken;
}

// Everything sent by one side arrives at the other, in pieces of any size.
void check_exchange(framed_stream& from, framed_stream& to, std::uint64_t seed) {
  prng dice(seed);
  std::uint64_t sent = 0;
  std::uint64_t received = 0;
  for (int turn = 0; turn < 20; ++turn) {
    for (auto frames = dice.below(30); frames > 0; --frames) from.append(frame_kind::ping, ping{1000 * ++sent});
    const auto bytes = take_outgoing(from);
    for (std::size_t at = 0; at < bytes.size();) {
      const auto count = std::min<std::size_t>(dice.between(1, 200), bytes.size() - at);
      to.feed(bytes.data() + at, count);
      at += count;
      while (const auto frame = to.next()) {
        CAF_REQUIRE(frame->kind == frame_kind::ping);
        CAF_REQUIRE_EQUAL(+decode<ping>(frame->body)->token, 1000 * ++received);
      }
    }
    CAF_REQUIRE_EQUAL(received, sent);
    CAF_REQUIRE(!to.has_partial_frame());
    CAF_REQUIRE(!to.failure());
  }
}

}  // namespace

CAF_TEST(without a channel the bytes are the frames) {
  framed_stream from(handshake_frame_bytes_max);
  framed_stream to(handshake_frame_bytes_max);
  from.append(frame_kind::ping, ping{5});
  CAF_CHECK_EQUAL(from.collected_bytes(), 7u);
  CAF_CHECK_EQUAL(take_outgoing(from), std::string("\x03\x00\x00\x00\x04\x00\x05", 7));
  CAF_CHECK_EQUAL(from.collected_bytes(), 0u);
  CAF_CHECK_EQUAL(take_outgoing(from), "");
  for (std::uint64_t seed = 0; seed < 20; ++seed) check_exchange(from, to, seed);
}

CAF_TEST(a channel transforms all bytes both ways) {
  for (std::uint64_t seed = 0; seed < 20; ++seed) {
    framed_stream from(handshake_frame_bytes_max);
    framed_stream to(handshake_frame_bytes_max);
    from.protect(std::make_unique<masking_channel>());
    to.protect(std::make_unique<masking_channel>());
    check_exchange(from, to, seed);
    // The channel's own output is no frame for either side.
    const auto said = take_outgoing(to);
    CAF_CHECK(!said.empty());
    from.feed(said.data(), said.size());
    CAF_CHECK(!from.next());
    CAF_CHECK(!from.failure());
    check_exchange(to, from, seed);
  }
}

CAF_TEST(half a record counts as half a frame and a bad one ends the stream) {
  framed_stream from(handshake_frame_bytes_max);
  framed_stream to(handshake_frame_bytes_max);
  from.protect(std::make_unique<masking_channel>());
  to.protect(std::make_unique<masking_channel>());
  from.append(frame_kind::ping, ping{5});
  const auto bytes = take_outgoing(from);
  to.feed(bytes.data(), bytes.size() - 1);
  CAF_CHECK(!to.next());
  CAF_CHECK(to.has_partial_frame());
  to.feed(bytes.data() + bytes.size() - 1, 1);
  CAF_CHECK(to.next().has_value());
  CAF_CHECK(!to.has_partial_frame());
  to.feed("\x7f", 1);
  CAF_REQUIRE(to.failure().has_value());
  CAF_CHECK_EQUAL(to.failure()->message, "a record is too long");
  // Nothing more comes out.
  to.feed(bytes.data(), bytes.size());
  CAF_CHECK(!to.next());
}

// Programs of earlier levels would take it for malformed input.
CAF_TEST(the end of a stream is announced) {
  framed_stream from(handshake_frame_bytes_max);
  framed_stream to(handshake_frame_bytes_max);
  CAF_CHECK(from.farewell().empty());
  from.protect(std::make_unique<masking_channel>());
  to.protect(std::make_unique<masking_channel>());
  from.append(frame_kind::ping, ping{5});
  auto bytes = take_outgoing(from);
  CAF_CHECK(!to.has_ended());
  const auto& farewell = from.farewell();
  bytes.append(farewell.begin(), farewell.end());
  to.feed(bytes.data(), bytes.size());
  CAF_CHECK(to.next().has_value());
  CAF_CHECK(!to.next().has_value());
  CAF_CHECK(to.has_ended());
  // A failure is not an end.
  framed_stream broken(handshake_frame_bytes_max);
  broken.protect(std::make_unique<masking_channel>());
  broken.feed("\x7f", 1);
  CAF_CHECK(broken.failure().has_value() && !broken.has_ended());
}

namespace {

std::shared_ptr<const client_replies> large_replies() {
  client_replies replies{timestamp{3}, {}};
  for (std::uint64_t i = 0; i < 3; ++i)
    replies.replies.push_back(
        {i, 1,
         kv::get_response{.is_found = true, .value = std::string(i == 1 ? 10 : 600'000 + i, static_cast<char>('a' + i))}});
  return std::make_shared<const client_replies>(std::move(replies));
}

// Returns the received body, and counts the pings before it.
std::string exchange_large(framed_stream& from, framed_stream& to, std::uint64_t& pings) {
  std::string found;
  while (from.has_large()) {
    from.append_part();
    from.append(frame_kind::ping, ping{1});
    const auto bytes = take_outgoing(from);
    for (std::size_t at = 0; at < bytes.size(); at += 10'000) {
      to.feed(bytes.data() + at, std::min<std::size_t>(10'000, bytes.size() - at));
      while (const auto frame = to.next()) {
        if (frame->kind == frame_kind::client_replies) found = frame->body;
        if (found.empty()) ++pings;
      }
    }
  }
  CAF_CHECK(!to.failure());
  CAF_CHECK(!to.has_partial_frame());
  return found;
}

}  // namespace

CAF_TEST(a large frame is sent in parts and others are sent between them) {
  for (const bool is_protected : {false, true}) {
    framed_stream from(frame_bytes_max(1 << 20));
    framed_stream to(frame_bytes_max(1 << 20));
    if (is_protected) {
      from.protect(std::make_unique<masking_channel>());
      to.protect(std::make_unique<masking_channel>());
    }
    std::uint64_t pings = 0;
    from.begin_large(frame_kind::client_replies, large_replies());
    CAF_CHECK(exchange_large(from, to, pings) == encode(*large_replies()));
    CAF_CHECK_EQUAL(pings, 4u);
  }
}

CAF_TEST(a large frame that was sent in part begins again on another stream) {
  framed_stream first(frame_bytes_max(1 << 20));
  framed_stream second(frame_bytes_max(1 << 20));
  framed_stream to(frame_bytes_max(1 << 20));
  first.begin_large(frame_kind::client_replies, large_replies());
  first.append_part();
  second.put_large(first.take_large());
  CAF_CHECK(!first.has_large());
  std::uint64_t pings = 0;
  CAF_CHECK(exchange_large(second, to, pings) == encode(*large_replies()));
}
