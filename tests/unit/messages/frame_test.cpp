#define CAF_SUITE frame
#include "caf/test/unit_test.hpp"

#include "core/base/prng.hpp"
#include "messages/codec/portable_archive.hpp"
#include "messages/connection/frame.hpp"

using namespace kahuna;
using namespace kahuna::messages;

namespace {

std::string frame_of(const ping& body) {
  std::string bytes;
  append_frame(bytes, frame_kind::ping, body);
  return bytes;
}

std::string header(std::uint32_t length) {
  std::string bytes;
  for (int shift = 0; shift < 32; shift += 8) bytes.push_back(static_cast<char>(length >> shift));
  return bytes;
}

}  // namespace

CAF_TEST(a frame is its length and kind and body) {
  const auto bytes = frame_of({5});
  CAF_CHECK_EQUAL(bytes, std::string("\x03\x00\x00\x00\x04\x00\x05", 7));
}

CAF_TEST(frames are found however their bytes arrive) {
  std::string bytes;
  for (std::uint64_t i = 0; i < 50; ++i) append_frame(bytes, i % 2 == 0 ? frame_kind::ping : frame_kind::pong, ping{i * 1000});
  for (std::uint64_t seed = 0; seed < 20; ++seed) {
    prng dice(seed);
    frame_reader reader(handshake_frame_bytes_max);
    std::uint64_t found = 0;
    for (std::size_t at = 0; at < bytes.size();) {
      const auto count = std::min<std::size_t>(seed == 0 ? 1 : dice.between(1, 40), bytes.size() - at);
      reader.feed(bytes.data() + at, count);
      at += count;
      while (const auto frame = reader.next()) {
        CAF_REQUIRE(frame->kind == (found % 2 == 0 ? frame_kind::ping : frame_kind::pong));
        CAF_REQUIRE_EQUAL(+decode<ping>(frame->body)->token, found * 1000);
        ++found;
      }
    }
    CAF_CHECK_EQUAL(found, 50u);
    CAF_CHECK(!reader.has_partial_frame());
    CAF_CHECK(!reader.failure());
  }
}

CAF_TEST(a length is refused when its header has come) {
  for (const std::uint32_t length : {0u, 1u << 31, 0xFFFFFFFFu, handshake_frame_bytes_max + 1}) {
    frame_reader reader(handshake_frame_bytes_max);
    const auto bytes = header(length);
    reader.feed(bytes.data(), bytes.size());
    CAF_CHECK(!reader.next());
    CAF_CHECK(reader.failure().has_value());
    // Nothing comes out any more.
    const auto good = frame_of({1});
    reader.feed(good.data(), good.size());
    CAF_CHECK(!reader.next());
  }
}

CAF_TEST(the bound can be raised and an unknown kind is refused) {
  frame_reader reader(100);
  reader.set_bound(1000);
  auto bytes = header(500) + static_cast<char>(frame_kind::ping) + std::string(499, 'x');
  reader.feed(bytes.data(), bytes.size());
  CAF_CHECK(reader.next().has_value());
  bytes = header(2) + std::string("\xfe\x00", 2);
  reader.feed(bytes.data(), bytes.size());
  CAF_CHECK(!reader.next());
  CAF_CHECK(reader.failure().has_value());
}

CAF_TEST(half a frame is noticed) {
  frame_reader reader(100);
  CAF_CHECK(!reader.has_partial_frame());
  const auto bytes = frame_of({1});
  reader.feed(bytes.data(), bytes.size() - 1);
  CAF_CHECK(!reader.next());
  CAF_CHECK(reader.has_partial_frame());
  reader.feed(bytes.data() + bytes.size() - 1, 1);
  CAF_CHECK(reader.next().has_value());
  CAF_CHECK(!reader.has_partial_frame());
}

namespace {

// `rest`: so many bytes of the body follow in other parts.
std::string part(frame_kind kind, std::uint32_t rest, const std::string& bytes) {
  return header(part_flag | static_cast<std::uint32_t>(1 + part_rest_bytes + bytes.size())) + static_cast<char>(kind) + header(rest) + bytes;
}

// Why the reader refuses what it is fed, or what comes out of it.
std::string outcome_of(const std::string& bytes) {
  frame_reader reader(100);
  reader.feed(bytes.data(), bytes.size());
  std::string out;
  while (const auto frame = reader.next()) out += std::to_string(static_cast<int>(frame->kind)) + ':' + std::string(frame->body) + ' ';
  if (reader.failure()) return reader.failure()->message;
  return out + (reader.has_partial_frame() ? "and a rest" : "");
}

}  // namespace

CAF_TEST(parts are put together and whole frames pass between them) {
  const auto between = frame_of({'x'});
  CAF_CHECK_EQUAL(outcome_of(part(frame_kind::pong, 2, "a") + between + part(frame_kind::pong, 1, "b") + part(frame_kind::pong, 0, "c") + between),
                  std::string("4:\0x 5:abc 4:\0x ", 16));
  CAF_CHECK_EQUAL(outcome_of(part(frame_kind::pong, 0, "abc") + part(frame_kind::ping, 0, "d")), "5:abc 4:d ");
  CAF_CHECK_EQUAL(outcome_of(part(frame_kind::pong, 2, "a") + part(frame_kind::pong, 1, "b")), "and a rest");
}

CAF_TEST(parts that belong to no frame are refused) {
  const std::string broken = "a part of a frame that does not continue the one before it";
  CAF_CHECK_EQUAL(outcome_of(part(frame_kind::pong, 2, "a") + part(frame_kind::pong, 0, "c")), broken);
  CAF_CHECK_EQUAL(outcome_of(part(frame_kind::pong, 2, "a") + part(frame_kind::pong, 2, "b")), broken);
  CAF_CHECK_EQUAL(outcome_of(part(frame_kind::pong, 1, "a") + part(frame_kind::ping, 0, "b")), broken);
  CAF_CHECK_EQUAL(outcome_of(part(frame_kind::pong, 1, "")), "a part of a frame without bytes");
  CAF_CHECK_EQUAL(outcome_of(part(frame_kind::pong, 98, "a")), "and a rest");
  CAF_CHECK_EQUAL(outcome_of(part(frame_kind::pong, 99, "a")), "a frame of 101 bytes in parts; up to 100 are allowed here");
  CAF_CHECK_EQUAL(outcome_of(part(frame_kind::pong, 0xFFFFFFFF, "a")), "a frame of 4294967297 bytes in parts; up to 100 are allowed here");
}

CAF_TEST(a frame that comes in parts is known by its number) {
  frame_reader reader(100);
  const auto feed = [&](const std::string& bytes) {
    reader.feed(bytes.data(), bytes.size());
    while (reader.next()) {}
  };
  CAF_CHECK_EQUAL(reader.large_frame(), 0u);
  feed(part(frame_kind::pong, 2, "abc"));
  CAF_CHECK_EQUAL(reader.large_frame(), 1u);
  CAF_CHECK_EQUAL(reader.large_frame_bytes(), 3u);
  feed(part(frame_kind::pong, 0, "de"));
  CAF_CHECK_EQUAL(reader.large_frame(), 0u);
  feed(part(frame_kind::pong, 1, "a"));
  CAF_CHECK_EQUAL(reader.large_frame(), 2u);
}
