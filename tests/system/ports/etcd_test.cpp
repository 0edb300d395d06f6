// etcd's key space on real nodes: every write is applied once while leaders are killed, and a watch hears each of them once.
#define CAF_SUITE system_etcd
#include "caf/test/unit_test.hpp"

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <future>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "client/client.hpp"
#include "client/internal/answers.hpp"
#include "core/etcd/messages.hpp"
#include "messages/json/bytes.hpp"
#include "tests/support/callers/curl.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/eventually.hpp"

using namespace kahuna;
using namespace kahuna::testing;
using std::chrono::milliseconds;

namespace {

result<kv::etcd_response> ask(client::client& connection, kv::operation op) {
  auto answer = std::make_shared<std::promise<kv::operation_response>>();
  connection.submit(std::move(op), {.timeout = milliseconds(40'000)},
                    [answer](kv::operation_response told) { answer->set_value(std::move(told)); });
  return client::answer_as<kv::etcd_response>(answer->get_future().get());
}

client::client connect(const cluster& nodes) {
  std::optional<client::client> connection;
  CAF_REQUIRE(eventually(milliseconds(30'000), [&] {
    auto opened = client::client::connect({.endpoints = nodes.endpoints()});
    if (opened) connection.emplace(std::move(*opened));
    return connection.has_value();
  }));
  return std::move(*connection);
}

template <class Message>
Message decoded(const kv::etcd_response& told) {
  auto read = protobuf::decode<Message>(told.message.view());
  CAF_REQUIRE(read.has_value());
  return std::move(read).value();
}

std::string base64(const std::string& text) { return json::to_base64(text); }

}  // namespace

CAF_TEST(writes are applied once while leaders are killed) {
  cluster nodes({.nodes = 3, .node_arguments = {}});
  nodes.start_all_and_wait();
  auto connection = connect(nodes);
  const auto put = [](const std::string& key, const std::string& value) {
    return kv::etcd_write_request{kv::etcd_method::put, protobuf::encode(etcd::put_request{.key = key, .value = value})};
  };
  // The cluster comes to its release's level with its first leader.
  CAF_REQUIRE(eventually(milliseconds(30'000), [&] { return ask(connection, put("first", "")).has_value(); }));

  constexpr int writers = 4, writes_min = 150;
  std::vector<int> writes(writers);
  std::vector<std::thread> threads;
  std::atomic<int> failures = 0, answered = 0;
  std::atomic<bool> are_kills_over = false;
  for (int writer = 0; writer < writers; ++writer)
    threads.emplace_back([&, writer] {
      for (int& written = writes[writer]; written < writes_min || !are_kills_over;) {
        const auto told = ask(connection, put("k" + std::to_string(writer), std::to_string(++written)));
        failures += !told.has_value();
        ++answered;
        std::this_thread::sleep_for(milliseconds(20));
      }
    });
  for (int kills = 0; kills < 3; ++kills) {
    const int wanted = answered + 100;
    CAF_CHECK(eventually(milliseconds(60'000), [&] { return answered >= wanted; }));
    const auto leader = nodes.busiest_leader();
    nodes.kill(leader);
    nodes.start(leader);
    CAF_CHECK(nodes.wait_ready(milliseconds(60'000)));
  }
  are_kills_over = true;
  for (auto& thread : threads) thread.join();
  CAF_CHECK_EQUAL(failures.load(), 0);
  const auto writes_to = [&](const std::string& key) { return writes.at(std::stoul(key.substr(1))); };

  const auto read =
      ask(connection, kv::etcd_read_request{
                          kv::etcd_method::range, protobuf::encode(etcd::range_request{.key = "k", .range_end = "l"}), 0, {}});
  CAF_REQUIRE(read.has_value());
  const auto found = decoded<etcd::range_response>(*read);
  CAF_REQUIRE_EQUAL(found.kvs.size(), static_cast<std::size_t>(writers));
  for (const auto& one : found.kvs) {
    CAF_CHECK_EQUAL(one.value, std::to_string(writes_to(one.key)));
    CAF_CHECK_EQUAL(one.version, writes_to(one.key));
  }

  std::map<std::string, int> heard;
  for (std::int64_t from = 1; from <= read->revision;) {
    const auto page = ask(connection, kv::etcd_watch_request{.first = "k", .range_end = "l", .from = from});
    CAF_REQUIRE(page.has_value());
    const auto told = decoded<etcd::watch_response>(*page);
    for (const auto& event : told.events) {
      CAF_CHECK(event.kv->mod_revision >= from);
      CAF_CHECK_EQUAL(event.kv->value, std::to_string(++heard[event.kv->key]));
    }
    from = page->revision + 1;
  }
  CAF_CHECK_EQUAL(heard.size(), static_cast<std::size_t>(writers));
  for (const auto& [key, count] : heard) CAF_CHECK_EQUAL(count, writes_to(key));
}

CAF_TEST(a quiet watch outlasts a compaction and the loss of its leader) {
  cluster nodes({.nodes = 3, .node_arguments = {}});
  nodes.start_all_and_wait();
  auto connection = connect(nodes);
  const auto write = [&](kv::etcd_method method, const auto& message) {
    const auto told = ask(connection, kv::etcd_write_request{method, protobuf::encode(message)});
    CAF_REQUIRE(told.has_value());
    return told->revision;
  };
  const auto put = [&](const std::string& key, const std::string& value) {
    return write(kv::etcd_method::put, etcd::put_request{.key = key, .value = value});
  };
  const auto first = put("quiet", "first");
  put("busy", "");
  const int leader = nodes.busiest_leader();
  std::vector<process> watches;
  const auto watch = [&](std::int64_t from) {
    const auto output = nodes.directory() / ("watch" + std::to_string(watches.size()));
    const auto body =
        R"({"create_request":{"key":")" + base64("quiet") + R"(","start_revision":)" + std::to_string(from) + "}}";
    const auto url = "http://127.0.0.1:" + std::to_string(nodes.http_port(leader % 3 + 1)) + "/v3/watch";
    watches.emplace_back(std::vector<std::string>{"/usr/bin/curl", "-sN", "-m", "100", "-d", body, url},
                         process_files{{}, output, {}});
    return output;
  };
  const auto shows = [](const std::filesystem::path& output, const std::string& text) {
    return eventually(milliseconds(30'000), [&] { return read_file(output).contains(text); });
  };
  const auto from_now = watch(0), from_before = watch(first);
  CAF_REQUIRE(shows(from_now, "\"created\":true") && shows(from_before, base64("first")));

  put("busy", "");
  write(kv::etcd_method::compact, etcd::compaction_request{put("busy", ""), false});
  nodes.kill(leader);
  put("quiet", "last");
  CAF_CHECK(shows(from_now, base64("last")));
  CAF_CHECK(shows(from_before, base64("last")));
  CAF_CHECK(shows(watch(first), "\"compact_revision\""));
}

CAF_TEST(every node answers by JSON and a lease ends with its keys) {
  cluster nodes({.nodes = 3, .node_arguments = slow_elections});
  nodes.start_all_and_wait();
  const auto post = [&](int node, const std::string& path, const std::string& body) {
    return curl(nodes.http_port(node), "-X POST -d '" + body + "' h/v3/" + path);
  };
  const auto key = "\"key\":\"" + base64("a") + "\"";
  CAF_REQUIRE(
      eventually(milliseconds(30'000), [&] { return post(1, "lease/grant", R"({"TTL":"10","ID":"7"})").status == 200; }));
  CAF_CHECK_EQUAL(post(2, "kv/put", "{" + key + ",\"value\":\"" + base64("1") + "\",\"lease\":\"7\"}").status, 200);
  const auto read = post(3, "kv/range", "{" + key + "}").body;
  CAF_CHECK(read.contains("\"value\":\"MQ==\",\"lease\":\"7\"}],\"count\":\"1\"}"));
  CAF_CHECK_EQUAL(post(3, "kv/put", "{}").body,
                  R"({"error":"etcdserver: key is not provided","message":"etcdserver: key is not provided","code":3})");
  CAF_CHECK(post(2, "cluster/member/list", "{}").body.find(R"("clientURLs":["http://)") != std::string::npos);

  // Kahuna's own doors reach the same keys.
  const auto ask = [&](const std::string& arguments) {
    const auto answer = curl(nodes.http_port(1), arguments);
    CAF_MESSAGE(arguments << " -> " << answer.status << ' ' << answer.body);
    return answer;
  };
  const auto shell = [&](std::vector<std::string> words) { return nodes.run_cli(2, std::move(words)); };
  CAF_CHECK_EQUAL(ask("'h/v1/keys/a?etcd'").body, "1");
  CAF_CHECK_EQUAL(ask("h/v1/keys/a").status, 404);
  const auto set = ask("-X PUT -d x 'h/v1/keys/e/k?etcd'");
  CAF_CHECK_EQUAL(set.status, 200);
  CAF_CHECK_EQUAL(ask("-X PUT -d y -H 'If-Match: " + set.field("ETag") + "' 'h/v1/keys/e/k?etcd'").status, 200);
  CAF_CHECK_EQUAL(ask("-X PUT -d y -H 'If-Match: " + set.field("ETag") + "' 'h/v1/keys/e/k?etcd'").status, 412);
  for (const auto* refused : {"ex=1h", "ephemeral", "session=5f2c9a0be1d7c344-30000"})
    CAF_CHECK_EQUAL(ask("-X PUT -d z 'h/v1/keys/e/k?etcd&" + std::string(refused) + "'").status, 400);
  CAF_CHECK_EQUAL(shell({"etcd", "get", "e/k", "--raw"}).output, "y");
  CAF_CHECK_EQUAL(shell({"etcd", "count", "e/"}).output.substr(0, 6), "1 key ");
  const auto changes = ask("'h/v1/watch?etcd&prefix=e/&from=1&limit=2'").body;
  CAF_CHECK(changes.find(R"("key":"e/k","value":"x")") < changes.find(R"("key":"e/k","value":"y")"));
  CAF_CHECK(changes.ends_with("{\"status\":\"finished\",\"count\":2}\n"));
  const auto watched = shell({"etcd", "watch", "by", "bucket", "e", "from", "1", "latest", "limit", "1"}).output;
  CAF_CHECK(watched.contains(" set e/k y\n"));
  CAF_CHECK(ask("'h/v1/history/e/k?etcd&limit=1'").body.contains(R"("value":"y")"));

  const auto is_gone = [&] { return post(1, "kv/range", "{" + key + "}").body.find("count") == std::string::npos; };
  CAF_CHECK(eventually(milliseconds(40'000), is_gone, milliseconds(100)));
}
