// Lists joined from pages. The test answers for the partitions.
#define CAF_SUITE whole_list
#include "client/internal/whole_list.hpp"

#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "caf/test/unit_test.hpp"

using namespace kahuna;
using namespace kahuna::client;
using std::chrono::milliseconds;

namespace {

struct fixture {
  struct request {
    kv::operation op;
    milliseconds timeout;
    client_channel::answered done;
  };

  fixture() {
    channel.ask_within = [this](kv::operation op, milliseconds timeout, client_channel::answered done) {
      asked.push_back({std::move(op), timeout, std::move(done)});
    };
    channel.run_later = [](duration, const std::function<void()>&) { CAF_ERROR("a timer was set"); };
    channel.slices = {4};
    channel.timeout = milliseconds(5'000);
  }

  void read(list_query query) {
    answer.reset();
    const auto take = [this](result<key_list> list) {
      CAF_CHECK(!answer.has_value());
      answer.emplace(std::move(list));
    };
    read_whole_list(channel, std::move(query), take, [this] { return now; });
  }
  // Answers the oldest request.
  void reply(kv::operation_response response) {
    CAF_REQUIRE(!asked.empty());
    const auto first = std::move(asked.front());
    asked.pop_front();
    first.done(std::move(response));
  }
  template <class Request>
  const Request& only() {
    CAF_REQUIRE_EQUAL(asked.size(), 1u);
    return std::get<Request>(asked.front().op);
  }
  static kv::list_response page(const std::vector<std::string>& keys, std::string continue_after = {}, bool has_more = false) {
    kv::list_response made;
    for (const auto& key : keys) made.items.push_back({key, "x", 0, 0, {}});
    made.continue_after = std::move(continue_after);
    made.has_more = has_more;
    made.view = {timestamp{5}, 6};
    return made;
  }
  // The keys, then "…" if more follow; or the error.
  std::string heard() {
    if (!answer) return "nothing";
    if (!*answer) return std::string(to_string(answer->error().code));
    std::string keys;
    for (const auto& item : (*answer)->items) keys += item.key + ' ';
    return keys + ((*answer)->has_more ? "…" : "");
  }

  instant now;
  client_channel channel;
  std::deque<request> asked;
  std::optional<result<key_list>> answer;
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(whole_list_tests, fixture)

CAF_TEST(a bucket is joined from its pages at one view) {
  read({list_kind::bucket, "a/b/", {.as_of = timestamp{3}}});
  CAF_CHECK_EQUAL(only<kv::get_by_bucket_request>().bucket, "a/b");
  CAF_CHECK(only<kv::get_by_bucket_request>().view == kv::read_view{});
  reply(page({"a/b/1", "a/b/2"}, "a/b/2", true));
  CAF_CHECK_EQUAL(only<kv::get_by_bucket_request>().after, "a/b/2");
  CAF_CHECK((only<kv::get_by_bucket_request>().view == kv::read_view{timestamp{5}, 6}));
  CAF_CHECK_EQUAL(only<kv::get_by_bucket_request>().as_of, timestamp{3});
  // A page cut before any live key says where to continue.
  reply(page({}, "a/b/2x"));
  CAF_CHECK_EQUAL(only<kv::get_by_bucket_request>().after, "a/b/2x");
  reply(page({"a/b/3"}));
  CAF_CHECK_EQUAL(heard(), "a/b/1 a/b/2 a/b/3 ");
  CAF_CHECK(asked.empty());
}

CAF_TEST(a list requests no more keys than its limit) {
  const list_query two{list_kind::bucket, "a", {.limit = 2}};
  read(two);
  CAF_CHECK_EQUAL(+only<kv::get_by_bucket_request>().limit, 2u);
  reply(page({"a/1", "a/2"}, "a/2", true));
  CAF_CHECK_EQUAL(heard(), "a/1 a/2 …");
  // After a page cut early, one more says whether keys follow.
  for (const bool has_more : {false, true}) {
    read(two);
    reply(page({"a/1"}, "a/1", true));
    CAF_CHECK_EQUAL(+only<kv::get_by_bucket_request>().limit, 1u);
    reply(page({"a/2"}, "a/5"));
    CAF_CHECK_EQUAL(only<kv::get_by_bucket_request>().after, "a/5");
    CAF_CHECK_EQUAL(+only<kv::get_by_bucket_request>().limit, 1u);
    reply(has_more ? page({"a/6"}, "a/6") : page({}));
    CAF_CHECK_EQUAL(heard(), has_more ? "a/1 a/2 …" : "a/1 a/2 ");
  }
  CAF_CHECK(asked.empty());
}

CAF_TEST(a list whose view is lost is restarted) {
  read({list_kind::bucket, "a", {}});
  reply(page({"a/1"}, "a/1", true));
  reply(error{errc::view_lost, "too long ago"});
  CAF_CHECK_EQUAL(only<kv::get_by_bucket_request>().after, "");
  CAF_CHECK(only<kv::get_by_bucket_request>().view == kv::read_view{});
  reply(page({"a/0"}));
  CAF_CHECK_EQUAL(heard(), "a/0 ");
}

CAF_TEST(a lost view is reported as unavailable) {
  channel.timeout = milliseconds(0);
  read({list_kind::bucket, "a", {}});
  reply(error{errc::view_lost, "too long ago"});
  CAF_CHECK_EQUAL(heard(), "unavailable");
}

CAF_TEST(the clocks of a few keys are read after the keys have waited for their transactions) {
  std::optional<timestamp> moment;
  const std::vector<std::string> keys{"a/1", "a/2"};
  read_clocks_of(channel, keys, kv::durability::persistent, [&](const result<timestamp>& now) { moment = now.value(); });
  reply(error{errc::permission_denied, "not this key"});
  CAF_CHECK_EQUAL(only<kv::exists_request>().key, "a/2");
  reply(kv::exists_response{});
  CAF_CHECK(only<kv::read_clock_request>().partition == channel.partition_of("a/1"));
  reply(kv::clock_response{timestamp{9}});
  CAF_CHECK(moment == timestamp{9});
}

CAF_TEST(a scan is merged from all partitions) {
  for (const std::uint32_t limit : {0, 3}) {
    read({list_kind::scan, "k", {.limit = limit}});
    for (int partition = 0; partition < 4; ++partition) reply(kv::clock_response{timestamp{5}});
    CAF_CHECK_EQUAL(asked.size(), 4u);
    for (int i = 9; i > 5; --i) reply(page({"k" + std::to_string(i)}));
    CAF_CHECK_EQUAL(heard(), limit == 0 ? "k6 k7 k8 k9 " : "k6 k7 k8 …");
  }
}

CAF_TEST(a list fails with its first part that fails) {
  read({list_kind::scan, "k", {}});
  for (int partition = 0; partition < 4; ++partition) reply(kv::clock_response{timestamp{5}});
  reply(error{errc::data_corrupted, "damaged"});
  CAF_CHECK_EQUAL(heard(), "data_corrupted");
  while (!asked.empty()) reply(page({}));
}

CAF_TEST(the timeout is for a whole list and for each page of all keys) {
  read({list_kind::bucket, "a", {}});
  CAF_CHECK(asked.front().timeout == milliseconds(5'000));
  now += milliseconds(20);
  reply(page({"a/1"}, "a/1", true));
  CAF_CHECK(asked.front().timeout == milliseconds(4'980));
  reply(page({}));
  read({list_kind::scan, "", {}});
  now += milliseconds(20);
  reply(page({"a"}, "a", true));
  CAF_CHECK(asked.back().timeout == milliseconds(5'000));
  // A reading lives until its requests are answered.
  while (!asked.empty()) reply(page({}));
}

CAF_TEST_FIXTURE_SCOPE_END()
