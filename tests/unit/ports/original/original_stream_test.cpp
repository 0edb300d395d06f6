// Streams of the original Kahuna's calls: every item is answered once, under its own number.
#define CAF_SUITE original_stream
#include "caf/test/unit_test.hpp"

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/base/prng.hpp"
#include "core/base/protobuf.hpp"
#include "ports/original/item_stream.hpp"
#include "ports/original/services.hpp"
#include "tests/support/memory_backend.hpp"

using namespace kahuna;
using namespace kahuna::ports::original;
using kahuna::testing::memory_backend;

namespace {

// The caller's side of a stream.
struct caller_side {
  std::deque<std::optional<std::string>> said{};  // not taken yet; nothing: its end
  std::function<void(std::optional<std::string>)> take{};
  std::vector<std::string> heard{};
  std::vector<std::function<void()>> unread{};
  std::optional<int> ended{};
  std::function<void()> drain{};

  void say(std::optional<std::string> item) {
    said.push_back(std::move(item));
    give();
  }
  void give() {
    while (take && !said.empty()) {
      const auto to = take;
      auto next = std::move(said.front());
      said.pop_front();
      to(std::move(next));
    }
  }
  void read() {
    for (const auto& taken : std::exchange(unread, {})) taken();
  }
};

class memory_call final : public ports::rpc_exchange {
 public:
  explicit memory_call(caller_side& caller) : rpc_exchange(ports::request{}), caller_(caller) {}

  void listen(std::function<void(std::optional<std::string>)> take) override {
    caller_.take = std::move(take);
    caller_.give();
  }
  void begin_message(std::size_t) override { CAF_ERROR("the original's messages are sent whole"); }
  void answer_in_parts(std::vector<shared_bytes>) override {}
  void send_part(std::string, std::function<void()>) override {}
  void begin() override {}
  void send(std::string message, std::function<void()> taken) override {
    if (caller_.ended) return;
    caller_.heard.push_back(std::move(message));
    caller_.unread.push_back(std::move(taken));
  }
  void end(int code, std::string_view) override {
    if (!caller_.ended) caller_.ended = code;
  }
  void when_left(std::function<void()>) override {}
  void when_draining(std::function<void()> finish) override { caller_.drain = std::move(finish); }

 private:
  caller_side& caller_;
};

struct fixture {
  caller_side caller;
  const std::shared_ptr<memory_backend> cluster = std::make_shared<memory_backend>();

  void open(const std::string& path) {
    std::make_shared<item_stream>(std::make_shared<memory_call>(caller), *find_stream(path), [this] {
      return cluster;
    })->start();
  }
  ~fixture() { caller.take = {}; }
};

std::string item_of(std::uint64_t type, std::uint64_t number, int call, const std::string& message) {
  std::string bytes;
  protobuf::writer to(bytes);
  to(1, "", type);
  to(2, "", number);
  if (call != 0) to(call, "", std::optional(message));
  return bytes;
}

}  // namespace

CAF_TEST_FIXTURE_SCOPE(original_stream_tests, fixture)

CAF_TEST(items are answered under their numbers) {
  open("/KeyValuer/BatchClientKeyValueRequests");
  const auto set = protobuf::encode(set_request{{}, {"k"}, "v", {}, 0, 0, 0, durability::persistent});
  const auto get = protobuf::encode(get_request{{}, {"k"}, newest_revision, durability::persistent, {}});
  caller.say(item_of(1, 7, 3, set));
  caller.say(item_of(5, 8, 5, get));
  CAF_REQUIRE_EQUAL(caller.heard.size(), 2u);
  CAF_CHECK(caller.heard[0].starts_with("\x08\x01\x10\x07\x1a"));
  CAF_CHECK(caller.heard[1].starts_with("\x08\x05\x10\x08\x2a"));
  CAF_CHECK(caller.heard[1].contains("\x1a\x01v"));
  // The commit of an unknown transaction, an item of a later release, and one without a call.
  caller.say(item_of(12, 9, 14, ""));
  caller.say(item_of(99, 10, 77, "x"));
  caller.say(item_of(1, 11, 0, ""));
  CAF_REQUIRE_EQUAL(caller.heard.size(), 5u);
  CAF_CHECK_EQUAL(caller.heard[2], item_of(12, 9, 14, "\x10\x63"));
  CAF_CHECK_EQUAL(caller.heard[3], item_of(99, 10, 77, "\x10\x63"));
  CAF_CHECK_EQUAL(caller.heard[4], item_of(1, 11, 0, ""));
  caller.say(std::nullopt);
  CAF_CHECK(!caller.ended);
  caller.read();
  CAF_CHECK(caller.ended == 0);
}

CAF_TEST(locks have a stream of their own) {
  open("/Locker/BatchClientLockRequests");
  caller.say(item_of(1, 1, 3, protobuf::encode(lock_request{{"l"}, "me", 5'000, durability::ephemeral})));
  caller.say(item_of(3, 2, 4, protobuf::encode(unlock_request{{"l"}, "me", durability::ephemeral})));
  CAF_REQUIRE_EQUAL(caller.heard.size(), 2u);
  CAF_CHECK_EQUAL(caller.heard[1], item_of(3, 2, 4, "\x10\x03"));
  caller.read();
  CAF_CHECK(!caller.ended);
}

CAF_TEST(no more items are read from a caller that reads no answers) {
  open("/KeyValuer/BatchClientKeyValueRequests");
  constexpr auto items = 3 * item_stream::items_max;
  for (std::size_t i = 0; i < items; ++i) caller.say(item_of(6, i, 8, ""));
  caller.say(std::nullopt);
  CAF_CHECK_EQUAL(caller.heard.size(), item_stream::items_max);
  for (int i = 0; i < 100 && !caller.ended; ++i) caller.read();
  CAF_CHECK_EQUAL(caller.heard.size(), items);
  CAF_CHECK(caller.ended == 0);
}

CAF_TEST(a stream that drains ends after the answers to the items that it has taken) {
  open("/KeyValuer/BatchClientKeyValueRequests");
  for (std::size_t i = 0; i < 2 * item_stream::items_max; ++i) caller.say(item_of(6, i, 8, ""));
  caller.drain();
  CAF_CHECK(!caller.ended);
  caller.read();
  CAF_CHECK_EQUAL(caller.heard.size(), item_stream::items_max);
  CAF_CHECK_EQUAL(caller.said.size(), item_stream::items_max);
  CAF_CHECK(caller.ended == 14);
}

CAF_TEST(unread answers take bounded memory) {
  open("/KeyValuer/BatchClientKeyValueRequests");
  cluster->submit(kv::set_request{.key = "k", .value = std::string(1 << 20, 'v')}, [](const kv::operation_response&) {});
  const auto get = protobuf::encode(get_request{{}, {"k"}, newest_revision, durability::persistent, {}});
  for (std::size_t i = 0; i < 20; ++i) caller.say(item_of(5, i, 5, get));
  CAF_CHECK_EQUAL(caller.heard.size(), item_stream::bytes_max >> 20);
  for (int i = 0; i < 20; ++i) caller.read();
  CAF_CHECK_EQUAL(caller.heard.size(), 20u);
}

CAF_TEST(no answer is longer than the 4 MiB that clients accept) {
  open("/KeyValuer/BatchClientKeyValueRequests");
  const auto list = protobuf::encode(bucket_request{{}, {"b"}, durability::persistent, {}});
  for (const auto* key : {"b/1", "b/2", "b/3", "b/4"}) {
    cluster->submit(kv::set_request{.key = key, .value = std::string(1 << 20, 'v')}, [](const kv::operation_response&) {});
    caller.say(item_of(9, 1, 11, list));
    caller.read();
  }
  CAF_REQUIRE_EQUAL(caller.heard.size(), 4u);
  CAF_CHECK_GREATER(caller.heard[2].size(), 3u << 20);
  CAF_CHECK(caller.heard[3] == item_of(9, 1, 11, "\x10\x64"));
}

CAF_TEST(a refused call about several keys is answered without a message) {
  open("/KeyValuer/BatchClientKeyValueRequests");
  caller.say(item_of(2, 5, 4, protobuf::encode(set_many_request{std::vector<set_request>(call_items_max + 1)})));
  CAF_CHECK(caller.heard == std::vector{item_of(2, 5, 0, "")});
}

CAF_TEST(a stream of a range reads a page when the caller has taken the last one) {
  for (const auto* key : {"r/1", "r/2", "r/3", "r/4", "r/5", "r/6", "r/7"})
    cluster->submit(kv::set_request{.key = key, .value = std::string(key == std::string("r/3") ? 1 << 20 : 1, 'v')},
                    [](const kv::operation_response&) {});
  const auto stream_range = [&](const range_request& asked) {
    caller = {};
    serve_range_stream(std::make_shared<memory_call>(caller), protobuf::encode(asked), [this] { return cluster; });
  };
  stream_range({.prefix = {"r"}, .end = text{"r/7"}, .limit = 2, .space = durability::persistent});
  CAF_CHECK_EQUAL(caller.heard.size(), 1u);
  for (int i = 0; i < 10 && !caller.ended; ++i) caller.read();
  CAF_CHECK(caller.ended == 0);
  std::string pages;
  for (const auto& message : caller.heard) {
    const auto page = protobuf::decode<range_page>(message);
    for (const auto& item : page->items) pages += item.key.value.back();
    pages += page->has_more ? '+' : '.';
  }
  CAF_CHECK_EQUAL(pages, "12+3+45+6.");
  // Clients ignore the type of a page.
  cluster->failure = error{errc::permission_denied, "x"};
  stream_range({.prefix = {"r"}, .space = durability::persistent});
  CAF_CHECK(caller.heard.empty() && caller.ended == 7);
}

CAF_TEST(a burst is served in parts until the size of answers is known) {
  open("/KeyValuer/BatchClientKeyValueRequests");
  cluster->is_silent = true;
  const auto get = protobuf::encode(get_request{{}, {"k"}, newest_revision, durability::persistent, {}});
  for (std::size_t i = 0; i < 500; ++i) caller.say(item_of(5, i, 5, get));
  CAF_CHECK_EQUAL(cluster->asked, 64u);
}

CAF_TEST(hostile items end their stream or are answered) {
  prng dice(8);
  for (int i = 0; i < 3'000; ++i) {
    caller = {};
    open(dice.chance(1, 2) ? "/Locker/BatchClientLockRequests" : "/KeyValuer/BatchClientKeyValueRequests");
    auto item = item_of(dice.below(20), dice.next(), static_cast<int>(3 + dice.below(15)),
                        protobuf::encode(lock_request{{"l"}, "me", 5, durability::persistent}));
    for (auto changes = dice.below(4); changes > 0; --changes) item[dice.below(item.size())] = static_cast<char>(dice.next());
    caller.say(item);
    CAF_REQUIRE(caller.ended ? caller.ended == 3 && caller.heard.empty() : caller.heard.size() == 1);
    caller.take = {};
  }
}

CAF_TEST_FIXTURE_SCOPE_END()
