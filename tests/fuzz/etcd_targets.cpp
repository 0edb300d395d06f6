// Input from etcd's clients: their messages as protocol buffers and as JSON, and the frames of HTTP/2 around them.
#include <algorithm>
#include <chrono>
#include <ctime>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/api/etcd_ranges.hpp"
#include "core/base/check.hpp"
#include "core/etcd/evaluate.hpp"
#include "core/etcd/records.hpp"
#include "ports/common/json_messages.hpp"
#include "ports/common/protocol_forms.hpp"
#include "ports/http2_session.hpp"
#include "tests/fuzz/allocation_meter.hpp"
#include "tests/fuzz/byte_source.hpp"
#include "tests/fuzz/fuzz_target.hpp"
#include "tests/support/etcd_evaluation.hpp"

namespace kahuna::fuzz {

namespace {

using kv::etcd_method;

// Checks at its end that this thread has worked for a time that is linear in the size of an input. The factor is that of a
// build with sanitizers on a slow machine.
class time_bound {
 public:
  explicit time_bound(std::size_t input_bytes) : input_bytes_(input_bytes) {}
  time_bound(const time_bound&) = delete;
  time_bound& operator=(const time_bound&) = delete;
  ~time_bound() { KAHUNA_CHECK(used_us() - began_us_ <= 200'000 + 20 * input_bytes_, used_us() - began_us_, input_bytes_); }

 private:
  static std::size_t used_us() {
    timespec used{};
    ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
    return static_cast<std::size_t>(used.tv_sec * 1'000'000 + used.tv_nsec / 1'000);
  }

  const std::size_t input_bytes_;
  const std::size_t began_us_ = used_us();
};

// --- messages -----------------------------------------------------------------------------------------------------

template <class Message>
void check_message(std::string_view input) {
  const auto read = protobuf::decode<Message>(input);
  if (!read) return;
  const auto written = protobuf::encode(*read);
  const auto again = protobuf::decode<Message>(written);
  KAHUNA_CHECK(again && protobuf::encode(*again) == written, written.size());
}

template <class Message>
void check_json(std::string_view input) {
  // Only an object may cost more than its bytes, as a message in a list that grows.
  const allocation_bound bound{32, 4096 + 4096 * static_cast<std::size_t>(std::ranges::count(input, '{'))};
  const auto read = read_within(bound, input.size(), [&] { return ports::common::from_json<Message>(input); });
  if (!read) return;
  const auto written = ports::common::json_of(*read);
  const auto again = ports::common::from_json<Message>(written);
  KAHUNA_CHECK(again && protobuf::encode(*again) == protobuf::encode(*read), written);
}

// The first byte selects the kind of message.
void fuzz_etcd_message(std::string_view input) {
  constexpr void (*checks[])(std::string_view) = {
      check_message<etcd::range_request>,        check_message<etcd::txn_request>,
      check_message<etcd::txn_response>,         check_message<etcd::watch_response>,
      check_message<etcd::lease_revoke_request>, check_message<etcd::log_entry>,
      check_message<etcd::compaction>,           check_message<etcd::lease_time_to_live_response>};
  byte_source source(input);
  checks[source.take_byte() % std::size(checks)](source.rest());
}

etcd::txn_request sample_txn() {
  etcd::txn_request asked;
  asked.compare.push_back({.target = etcd::compare_target::create, .key = "a", .create_revision = 0});
  asked.compare.push_back({.target = etcd::compare_target::value, .key = "b", .value = "1", .range_end = "c"});
  asked.success.emplace_back().request_put = etcd::put_request{.key = "a", .value = "2", .lease = 300, .prev_kv = true};
  asked.success.emplace_back().request_range = etcd::range_request{.key = "a", .range_end = std::string(1, '\0'), .limit = 2};
  auto& inner = asked.failure.emplace_back().request_txn = std::make_unique<etcd::txn_request>();
  inner->success.emplace_back().request_delete_range = etcd::delete_range_request{"a", "b", true};
  return asked;
}

std::vector<std::string> etcd_message_seeds() {
  const etcd::key_value found{"a", 2, 3, 2, "1", 7};
  etcd::watch_response events;
  events.events.push_back({etcd::event_type::put, found, found});
  return {
      std::string(1, '\0') + protobuf::encode(etcd::range_request{.key = "a", .range_end = "b", .limit = 3, .revision = -1}),
      "\1" + protobuf::encode(sample_txn()),
      "\3" + protobuf::encode(events),
      "\4" + protobuf::encode(etcd::lease_revoke_request{7, {"a", "b"}}),
      "\5" + protobuf::encode(etcd::log_entry{{{9, {{"a", false}, {"b", true}}}, {10, {}}}}),
      "\7" + protobuf::encode(etcd::lease_time_to_live_response{{}, 7, 3, 5, {"a"}})};
}

// --- requests -----------------------------------------------------------------------------------------------------

// A few keys. Records each range that is read.
class watched_state final : public etcd::key_state {
 public:
  result<std::optional<etcd::key_value>> find(std::string_view key) const override {
    looked_at.push_back(range_of_key(std::string(key)));
    const auto found = keys_.find(key);
    return found != keys_.end() ? std::optional(found->second) : std::nullopt;
  }
  using key_state::walk;
  std::optional<error> walk(std::string_view first, std::string_view end, const visitor& visit, std::string*) const override {
    looked_at.push_back({std::string(first), std::string(end)});
    for (auto i = keys_.lower_bound(first); i != keys_.end() && (end.empty() || i->first < end); ++i)
      if (!visit(etcd::key_value(i->second))) break;
    return std::nullopt;
  }

  mutable std::vector<key_range> looked_at{};

 private:
  const std::map<std::string, etcd::key_value, std::less<>> keys_{
      {"a", {"a", 2, 5, 3, "1", 0}}, {"a/b", {"a/b", 3, 3, 1, "", 7}}, {"b", {"b", 4, 4, 1, "2", 0}}};
};

class watched_space final : public etcd::key_space {
 public:
  std::int64_t revision() const override { return 5; }
  std::int64_t compacted() const override { return 2; }
  const etcd::key_state& newest() const override { return state; }
  result<std::unique_ptr<etcd::key_state>> at(std::int64_t) const override {
    return std::unique_ptr<etcd::key_state>(std::make_unique<watched_state>());
  }
  bool has_lease(std::int64_t id) const override { return id == 7; }

  watched_state state{};
};

// Rights are judged by the ranges that a request names: it must look at no other key, and change none.
void fuzz_etcd_request(std::string_view input) {
  byte_source source(input);
  constexpr etcd_method methods[] = {etcd_method::put, etcd_method::delete_range, etcd_method::txn};
  const auto method = methods[source.take_byte() % std::size(methods)];
  const auto message = source.rest();
  // An operation of two bytes has 400 in memory, but there are at most so many; the constant is theirs.
  constexpr allocation_bound request_bound{128, 32 << 20};
  const watched_space space;
  const auto made = read_within(request_bound, message.size(), [&] { return etcd::evaluate(method, message, space, 1); });
  const auto named = kv::ranges_of(method, message);
  KAHUNA_CHECK(named || !made, message.size());
  if (!made) {
    KAHUNA_CHECK(!made.error().message.empty());
    return;
  }
  const auto is_named = [&](const key_range& range, bool is_written) {
    return std::any_of(named->begin(), named->end(), [&](const kv::named_range& one) {
      const auto known = etcd::range_of(std::string(one.first), std::string(one.range_end));
      if (is_written && !one.is_written) return false;
      return known.from <= range.from && (known.to.empty() || (!range.to.empty() && range.to <= known.to));
    });
  };
  for (const auto& range : space.state.looked_at) KAHUNA_CHECK(is_named(range, false), range.from, range.to);
  for (const auto& change : made->changes) KAHUNA_CHECK(is_named(range_of_key(change.key), true), change.key);
}

std::vector<std::string> etcd_request_seeds() {
  return {std::string(1, '\0') + protobuf::encode(etcd::put_request{.key = "a", .value = "2", .lease = 7, .prev_kv = true}),
          "\1" + protobuf::encode(etcd::delete_range_request{"a", "b", true}), "\2" + protobuf::encode(sample_txn())};
}

// --- JSON ---------------------------------------------------------------------------------------------------------

// A body, which may have several messages; the first byte selects their kind.
void fuzz_etcd_json(std::string_view input) {
  constexpr void (*checks[])(std::string_view) = {check_json<etcd::txn_request>, check_json<etcd::range_request>,
                                                  check_json<etcd::watch_response>, check_json<etcd::lease_grant_request>};
  byte_source source(input);
  const auto check = checks[source.take_byte() % std::size(checks)];
  const time_bound in_time(input.size());
  for (const auto value : ports::common::values_in(source.rest())) check(value);
}

std::vector<std::string> etcd_json_seeds() {
  // A reader that parsed each level by itself would copy this text forty times.
  std::string nested = R"({"success":[{"requestPut":{"key":")" + std::string(3'000, 'A') + R"("}}]})";
  for (int level = 0; level < 20; ++level) nested = R"({"success":[{"requestTxn":)" + nested + "}]}";
  return {
      std::string(1, '\0') + nested,
      std::string(1, '\0') + ports::common::json_of(sample_txn()),
      std::string(1, '\0') + R"({"compare":[{"key":"YQ","target":"MOD","modRevision":3,"result":2}],"success":[]})",
      R"({"key":"AA==","rangeEnd":"AA==","limit":"3","sort_order":"DESCEND","keys_only":true,"x":[{"y":null}]} {"key":"_-8="})",
      "\2{\"events\":[{\"kv\":{\"key\":\"YQ==\",\"version\":\"1\"}}],\"cancel_reason\":\"a \\u00e9\"}",
      "\3{\"TTL\":-1,\"ID\":\"7\"}"};
}

// --- HTTP/2 -------------------------------------------------------------------------------------------------------

// Sends each message back.
struct echoing_carrier final : ports::http2_carrier {
  bool serve(std::shared_ptr<ports::rpc_exchange> call) override {
    if (const auto limit = call->asked().head.find("grpc-timeout")) {
      const auto time = ports::common::timeout_in(*limit);
      KAHUNA_CHECK(!time || time->count() >= 0, *limit);
    }
    call->when_left([] {});
    call->listen([this, call](std::optional<std::string> message) {
      if (!message) return call->end(0);
      KAHUNA_CHECK(message->size() <= message_bytes_max(), message->size());
      call->send(std::move(*message));
    });
    return true;
  }
  ports::caller from() const override { return {}; }
  std::size_t message_bytes_max() const override { return 1'000; }
  bool hold_bytes(std::ptrdiff_t bytes) override {
    held += bytes;
    KAHUNA_CHECK(held >= 0, held);
    return held <= 10'000;
  }
  std::shared_ptr<memory_budget> memory() const override { return budget; }
  void wake() override {}
  void post(std::function<void()> what) override { posted.push_back(std::move(what)); }
  void run_posted() {
    for (; !posted.empty(); posted.pop_front()) posted.front()();
  }

  std::shared_ptr<memory_budget> budget = std::make_shared<local_memory_budget>(64 << 10, 1);
  std::ptrdiff_t held = 0;
  std::deque<std::function<void()>> posted{};
};

// Blocks of a connection, after its preface. Whatever they are, no call remains at its end.
void fuzz_http2(std::string_view input) {
  const time_bound in_time(input.size());
  const allocation_meter meter;
  echoing_carrier carrier;
  {
    ports::http2_session session(carrier);
    bool is_good = session.receive(ports::http2_session::preface);
    ports::http2_session::clock::time_point now{};
    for (byte_source source(input); !source.is_empty() && is_good;) {
      is_good = session.receive(source.take_block());
      using std::chrono::seconds;
      if (is_good) session.look(now += seconds(4), {seconds(30), seconds(10), seconds(60)});
      carrier.run_posted();
      while (!session.take_output(4'096).empty()) carrier.run_posted();
    }
    session.close();
    carrier.run_posted();
    KAHUNA_CHECK(!session.has_calls() && carrier.held == 0, carrier.held);
  }
  carrier.run_posted();
  KAHUNA_CHECK(carrier.budget->used() == 0, carrier.budget->used());
  // A byte of a head may stand for a field of 4 KiB in the table of header compression, which is copied twice.
  const auto heads = 16 * 1024 * std::min<std::size_t>(input.size(), 4 * ports::http2_session::streams_max);
  KAHUNA_CHECK(meter.total_bytes() <= heads + 256 * input.size() + (64 << 10), meter.total_bytes(), input.size());
}

std::string http2_frame(int type, int flags, int stream, const std::string& payload) {
  std::string frame;
  for (const int shift : {16, 8, 0}) frame += static_cast<char>(payload.size() >> shift);
  frame += static_cast<char>(type);
  frame += static_cast<char>(flags);
  for (const int shift : {24, 16, 8, 0}) frame += static_cast<char>(stream >> shift);
  return frame + payload;
}

// Names and values as they are, without compression.
std::string http2_head(int stream) {
  std::string fields;
  const std::pair<std::string, std::string> all[] = {
      {":method", "POST"},  {":path", "/etcdserverpb.KV/Put"},    {":scheme", "http"},
      {":authority", "n1"}, {"content-type", "application/grpc"}, {"grpc-timeout", "250m"}};
  for (const auto& [name, value] : all)
    fields.append(1, '\0')
        .append(1, static_cast<char>(name.size()))
        .append(name)
        .append(1, static_cast<char>(value.size()))
        .append(value);
  return http2_frame(1, 4, stream, fields);
}

std::vector<std::string> http2_seeds() {
  const std::string message("\0\0\0\0\5hello", 10);
  const auto settings = http2_frame(4, 0, 0, {});
  const auto call = settings + http2_head(1) + http2_frame(0, 1, 1, message);
  return {block_of(call), block_of(call.substr(0, 60)) + block_of(call.substr(60)),
          block_of(settings + http2_head(1) + http2_frame(0, 0, 1, message + message)) + block_of(http2_head(3)) +
              block_of(http2_frame(3, 0, 1, std::string("\0\0\0\10", 4)) + http2_frame(0, 1, 3, message.substr(0, 7))),
          block_of(settings + http2_frame(6, 0, 0, "12345678") + http2_frame(8, 0, 0, std::string("\0\0\1\0", 4)))};
}

}  // namespace

std::vector<fuzz_target> etcd_targets() {
  return {{"etcd_message", fuzz_etcd_message, etcd_message_seeds},
          {"etcd_request", fuzz_etcd_request, etcd_request_seeds},
          {"etcd_json", fuzz_etcd_json, etcd_json_seeds},
          {"http2", fuzz_http2, http2_seeds}};
}

}  // namespace kahuna::fuzz
