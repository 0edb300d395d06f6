// What the comparison with a real server (tests/redis) cannot see: stored messages, stamps, buffers and limits.
#define CAF_SUITE subscriptions
#include "caf/test/unit_test.hpp"

#include <malloc.h>

#include <map>
#include <string>

#include "core/base/prng.hpp"
#include "core/redis/subscriptions.hpp"
#include "tests/support/scripts/redis_driver.hpp"

using namespace kahuna;
using namespace std::string_literals;
using redis::subscriptions;
using testing::redis_driver;

namespace {

const redis::topic news{false, "news"}, all{true, "*"};

redis::message on_news(std::uint64_t stamp, std::string payload) { return {timestamp{stamp}, 1, "news", std::move(payload)}; }

std::string pushed(const std::string& payload) {
  return "*3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$" + std::to_string(payload.size()) + "\r\n" + payload + "\r\n";
}

void deliver(subscriptions& table, const std::vector<redis::message>& messages) {
  for (std::size_t done = 0; done < messages.size();) done += table.deliver(std::span(messages).subspan(done));
}

std::string output_of(subscriptions& table, subscriptions::subscriber_id id) {
  std::string out;
  return table.take_output(id, out, 1 << 20) == subscriptions::output::dropped ? "dropped" : out;
}

// Returns "CHANNEL=PAYLOAD " for each message that a watch would find in the keys.
std::string published_in(const redis_driver& node) {
  std::vector<kv::key_change> changes;
  for (const auto& [key, version] : node.store)
    changes.push_back({.key = key, .value = version.value, .modified = version.modified});
  std::string text;
  for (const auto& one : redis::messages_in(changes)) text += one.channel.str() + '=' + one.payload.str() + ' ';
  return text;
}

}  // namespace

CAF_TEST(the messages of a step keep their order across channels and scripts) {
  redis_driver node;
  node.run(redis_driver::step_of({{"PUBLISH", "z/%", "1"},
                                  {redis::publishing_eval, "redis.call('publish', 'z/%', 2)", "0"},
                                  {redis::publishing_eval, "redis.call('publish', 'a', 'undone') error('failed')", "0"},
                                  {redis::publishing_eval, "redis.call('publish', 'a', 3)", "0"},
                                  {redis::publishing_eval, "redis.call('publish', 'a', 'undone') error('failed')", "0"},
                                  {"PUBLISH", "a", "4"},
                                  {"PUBLISH", "z/%", ""}}));
  CAF_CHECK_EQUAL(published_in(node), "z/%=1 z/%=2 a=3 a=4 z/%= ");
  const auto& stored = node.store["redis#channel:/z%2F%25"];
  CAF_CHECK_EQUAL(stored.value.str(), "1:13:z/%1:11:73:z/%0:");
  CAF_CHECK_EQUAL(stored.expires_at_ms, 1'060'000u);
  // The next revision does not repeat them.
  node.ask({"PUBLISH", "z/%", "5"});
  CAF_CHECK_EQUAL(published_in(node), "z/%=2 a=3 a=4 z/%=5 ");
}

CAF_TEST(a message costs the same however many its step has published) {
  redis_driver node;
  const redis_driver::words command{"PUBLISH", "news", std::string(1'000, 'x')};
  node.run(redis_driver::step_of(std::vector(kv::runner_keys_max, command), true));
  // A longer step takes locks once the turn's spare steps are used up.
  CAF_CHECK_EQUAL(node.slices, 1u);
  CAF_CHECK_EQUAL(published_in(node).size(), kv::runner_keys_max * 1'006);
}

CAF_TEST(a pipeline ends before a message that fits only by itself) {
  redis_driver node;
  node.bounds.value_bytes_max = 100;
  const redis_driver::words command{"PUBLISH", "news", std::string(60, 'x')};
  const auto replies_to = [&](bool is_pipeline) {
    return std::get<kv::redis_response>(node.run(redis_driver::step_of({command, command}, is_pipeline))).replies;
  };
  CAF_CHECK_EQUAL(replies_to(true).size(), 1u);
  CAF_CHECK(replies_to(false).at(1).view().starts_with("-ERR what this command or transaction publishes"));
  CAF_CHECK_EQUAL(published_in(node), "news=" + command[2].str() + ' ');
}

CAF_TEST(a right on one channel publishes to no other) {
  redis_driver node;
  CAF_CHECK(node.ask({"EVAL", "return redis.call('publish', 'a', 1)", "0"}).starts_with("-ERR the script may not publish"));
  node.store[redis::channel_key("mine")].value = redis::stored_message(1, "mine2", "forged");
  node.store[redis::channel_key("torn")].value = redis::stored_message(1, "torn", "whole") + "1:24:torn9:part";
  CAF_CHECK_EQUAL(published_in(node), "torn=whole ");
}

CAF_TEST(the key of a count gives back its name) {
  for (const auto& name : {""s, "%:"s, "a/b%2F\0%"s})
    CAF_CHECK(redis::name_in_count_key(redis::count_prefix({false, name}) + "17") == name);
}

CAF_TEST(a subscription gets what was committed after it began) {
  subscriptions table(1 << 20);
  table.subscribe({1}, {news}, timestamp{10});
  table.subscribe({2}, {news}, timestamp{12});
  deliver(table, {on_news(10, "a"), on_news(11, "b"), on_news(12, "c"), on_news(13, "d"), on_news(14, "e")});
  CAF_CHECK(table.take_woken() == (std::vector<subscriptions::subscriber_id>{1, 2}));
  CAF_CHECK_EQUAL(output_of(table, 1), pushed("b") + pushed("c") + pushed("d") + pushed("e"));
  CAF_CHECK_EQUAL(output_of(table, 2), pushed("d") + pushed("e"));
}

CAF_TEST(a subscriber of two topics gets each message by both before the next) {
  subscriptions table(1 << 20);
  table.subscribe({1}, {news, all}, timestamp{1});
  deliver(table, {on_news(2, "first"), on_news(2, "second")});
  const auto out = output_of(table, 1);
  CAF_CHECK(out.starts_with(pushed("first") + "*4\r\n$8\r\npmessage\r\n"));
  CAF_CHECK_LESS(out.rfind("first"), out.find("second"));
}

CAF_TEST(no reply comes within a message or before the end of a subscription) {
  subscriptions table(1 << 20);
  table.subscribe({1}, {news}, timestamp{1});
  table.leave(1, {news});
  CAF_CHECK_EQUAL(table.take_counts().at(0).second, 0u);
  deliver(table, {on_news(2, "last")});
  CAF_CHECK_EQUAL(table.unsubscribe(1, false, {news}), 0u);
  deliver(table, {on_news(3, "late")});
  std::string sent;
  for (auto state = subscriptions::output::unfinished; state == subscriptions::output::unfinished;) {
    std::string out;
    state = table.take_output(1, out, 7);
    CAF_REQUIRE(!out.empty() && out.size() <= 7);
    sent += out;
  }
  CAF_CHECK_EQUAL(sent, pushed("last") + redis::unsubscribed(false, &news, 0, false));
  CAF_CHECK(table.is_empty() && !table.has_counts() && table.held_bytes() == 0);
}

CAF_TEST(subscribers share their bytes and only the one that lags is dropped) {
  const std::string payload(10'000, 'x');
  subscriptions table(35'000);
  for (int id = 0; id < 100; ++id) table.subscribe({id}, {news}, timestamp{1});
  const auto at_rest = table.held_bytes();
  for (std::uint64_t stamp = 2; stamp < 8; ++stamp) {
    deliver(table, {on_news(stamp, payload)});
    CAF_CHECK_LESS_OR_EQUAL(table.held_bytes(), at_rest + 35'000);
    for (int id = 1; id < 100; ++id) CAF_REQUIRE(output_of(table, id) == pushed(payload));
  }
  CAF_CHECK_EQUAL(output_of(table, 0), "dropped");
  CAF_CHECK_EQUAL(table.figures().dropped_as_slow, 1u);
  for (int id = 0; id < 100; ++id) table.remove(id);
  CAF_CHECK_EQUAL(table.held_bytes(), 0u);
}

CAF_TEST(subscribers that read between the slices are not dropped) {
  subscriptions table(8 << 20);
  constexpr int patterns = 20;
  for (int id = 0; id < patterns; ++id) table.subscribe({id}, {{true, std::string(id + 1, '*')}}, timestamp{1});
  const std::vector page(100, on_news(2, std::string(10'000, 'x')));
  for (std::size_t done = 0; done < page.size();) {
    done += table.deliver(std::span(page).subspan(done));
    for (int id = 0; id < patterns; ++id) output_of(table, id);
  }
  CAF_CHECK_EQUAL(table.figures().dropped_as_slow, 0u);
}

CAF_TEST(short messages count with all their memory) {
  subscriptions table(64 << 20);
  table.subscribe({1}, {news}, timestamp{1});
  const auto heap = ::mallinfo2().uordblks;
  for (int count = 0; count < 10'000; ++count) deliver(table, {on_news(2, "x")});
  CAF_CHECK_LESS(::mallinfo2().uordblks, heap + table.held_bytes());
}

CAF_TEST(random subscribers get what a simple table would give them) {
  const std::vector<redis::topic> topics{news, {false, "other"}, all, {true, "n*"}};
  struct expectation {
    std::map<redis::topic, std::uint64_t> since;
    std::string unread;
  };
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    prng dice(seed);
    subscriptions table(dice.chance(1, 2) ? 3'000 : 1 << 20);
    std::map<subscriptions::subscriber_id, expectation> model;
    std::uint64_t stamp = 1;
    for (int turn = 0; turn < 300; ++turn) {
      const auto id = static_cast<subscriptions::subscriber_id>(dice.between(1, 4));
      const auto& what = topics[dice.between(0, topics.size() - 1)];
      const auto action = model.contains(id) ? dice.between(0, 7) : 0;
      auto& own = model[id];
      if (action == 0) {
        table.subscribe({id}, {what}, timestamp{own.since.try_emplace(what, stamp + dice.between(0, 3)).first->second});
      } else if (action == 1) {
        table.leave(id, {what});
        own.since.erase(what);
        own.unread += redis::unsubscribed(what.is_pattern, &what, table.unsubscribe(id, what.is_pattern, {what}), false);
      } else if (action < 4) {
        std::vector<redis::message> page;
        for (auto left = dice.between(1, 6); left != 0; --left) {
          stamp += dice.between(0, 1);
          const auto& channel = topics[dice.between(0, 3) / 3].name;
          const auto payload = std::to_string(dice.between(0, 1'000'000));
          page.push_back({timestamp{stamp}, 1, channel, payload});
          for (auto& [other, wanted] : model)
            for (const auto& [by, since] : wanted.since) {
              if (stamp <= since || !redis::matches_channel(by.name, channel)) continue;
              redis::reply push{.kind = redis::reply_kind::array,
                                .items = {redis::bulk(by.is_pattern ? "pmessage" : "message")}};
              if (by.is_pattern) push.items.push_back(redis::bulk(by.name));
              push.items.insert(push.items.end(), {redis::bulk(channel), redis::bulk(payload)});
              wanted.unread += redis::encode(push, false);
            }
        }
        deliver(table, page);
      } else if (std::string out; table.take_output(id, out, dice.between(1, 900)) == subscriptions::output::dropped) {
        table.remove(id);
        model.erase(id);
      } else {
        CAF_REQUIRE(own.unread.starts_with(out) && out.empty() == own.unread.empty());
        own.unread.erase(0, out.size());
      }
    }
    for (const auto& [id, wanted] : model) table.remove(id);
    CAF_REQUIRE(table.is_empty() && table.held_bytes() == 0);
  }
}

CAF_TEST(a subscriber that loses a right gets no waiting message) {
  subscriptions table(1 << 20);
  table.subscribe({1, "ann"}, {news, all}, timestamp{1});
  table.subscribe({2, "ann"}, {news}, timestamp{1});
  deliver(table, {on_news(2, "a")});
  table.drop_if([](const std::string& user, const redis::topic& what) { return user == "ann" && what.is_pattern; });
  CAF_CHECK_EQUAL(output_of(table, 1), "dropped");
  CAF_CHECK_EQUAL(output_of(table, 2), pushed("a"));
}

CAF_TEST(channels and patterns and subscriptions have limits) {
  const auto numbered = [](bool is_pattern, std::size_t count, std::size_t padding = 0) {
    std::vector<redis::topic> topics;
    while (topics.size() < count) topics.push_back({is_pattern, std::to_string(topics.size()) + std::string(padding, 'x')});
    return topics;
  };
  subscriptions table(1 << 20);
  CAF_CHECK(!table.why_no_room(1, numbered(true, redis::patterns_max)));
  CAF_CHECK(table.why_no_room(1, numbered(true, redis::patterns_max + 1)).has_value());
  CAF_CHECK(table.why_no_room(1, numbered(false, 1'100, 1'000)).has_value());
  const auto most = numbered(false, redis::topics_max);
  for (int id = 0; id < 10; ++id) {
    CAF_REQUIRE(!table.why_no_room(id, most));
    table.subscribe({id}, most, timestamp{1});
    CAF_CHECK(table.why_no_room(id, {news}).has_value());
  }
  CAF_CHECK(table.why_no_room(10, {most[0]}).has_value());
  CAF_CHECK(!table.why_no_room(9, {most[0]}));
}
