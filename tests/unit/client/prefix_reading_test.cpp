// Reads a prefix from partitions, which are maps here.
#define CAF_SUITE prefix_reading
#include "client/prefix_reading.hpp"

#include <map>

#include "caf/test/unit_test.hpp"
#include "core/routing/partition_map.hpp"

using namespace kahuna;
using namespace kahuna::client;

namespace {

// Answers at once, in small pages.
struct fake_cluster {
  static constexpr routing::hash_slices slices{4};
  std::map<std::string, std::string> parts[slices.partitions];
  std::size_t page_keys = 3;
  std::map<std::uint32_t, timestamp> settled;  // the moment of its first answer
  std::size_t scans = 0;
  std::optional<error> failure;
  std::string readable;  // prefix of readable keys

  void set(const std::string& key) { parts[routing::partition_of_key(slices, key).value][key] = "v" + key; }

  kv::operation_response answer(const kv::operation& op) {
    if (const auto* clock = std::get_if<kv::read_clock_request>(&op))
      return kv::clock_response{timestamp{1000 + clock->partition.value}};
    if (const auto* exists = std::get_if<kv::exists_request>(&op)) {
      if (!exists->key.starts_with(readable)) return error{errc::permission_denied, exists->key};
      settled[routing::partition_of_key(slices, exists->key).value] = exists->as_of;
      return kv::exists_response{};
    }
    if (const auto* bucket = std::get_if<kv::get_by_bucket_request>(&op))
      return answer(kv::scan_by_prefix_request{.prefix = bucket->bucket + "/",
                                               .partition = routing::partition_of_bucket(slices, bucket->bucket),
                                               .after = bucket->after,
                                               .view = bucket->view});
    const auto& scan = std::get<kv::scan_by_prefix_request>(op);
    ++scans;
    if (failure) return *failure;
    if (!scan.prefix.starts_with(readable)) return error{errc::permission_denied, "prefix [" + scan.prefix + "]"};
    if (scan.view.visible != timestamp{} && settled.contains(scan.partition.value))
      CAF_CHECK_EQUAL(scan.view.visible, settled.at(scan.partition.value));
    kv::list_response page;
    page.view = scan.view.visible != timestamp{} ? scan.view : kv::read_view{timestamp{55}, 0};
    const auto& keys = parts[scan.partition.value];
    for (auto next = scan.after < scan.prefix ? keys.lower_bound(scan.prefix) : keys.upper_bound(scan.after);
         next != keys.end() && next->first.starts_with(scan.prefix); ++next) {
      if (page.items.size() == page_keys) {
        page.has_more = true;
        page.continue_after = page.items.back().key;
        break;
      }
      page.items.push_back({next->first, next->second, 0, 0, timestamp{1}});
    }
    return page;
  }

  client_channel channel(std::function<void(duration, std::function<void()>)> run_later = {}) {
    return {.ask_within = [this](const kv::operation& op, std::chrono::milliseconds,
                                 const client_channel::answered& done) { done(answer(op)); },
            .run_later = std::move(run_later),
            .slices = slices};
  }

  // Returns all keys read, separated by blanks, or the error.
  std::string read(const std::string& prefix, list_options options = {}) {
    const auto reading = std::make_shared<prefix_reading>(channel(), list_query{list_kind::scan, prefix, options});
    std::string text;
    for (bool is_over = false; !is_over;)
      reading->next([&](result<std::vector<kv::listed_key>> batch) {
        is_over = !batch || batch->empty();
        if (!batch) text = batch.error().message;
        if (batch)
          for (const auto& item : *batch) text += (text.empty() ? "" : " ") + item.key;
      });
    return text;
  }
};

struct fixture : fake_cluster {
  fixture() {
    for (char c = 'a'; c <= 'z'; ++c)
      for (const std::string below : {"", "/1", "/2"}) set(c + below);
    for (char c = 'a'; c <= 'z'; ++c)
      for (const std::string below : {"", "/1", "/2"}) all += (all.empty() ? "" : " ") + (c + below);
  }

  std::string all;
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(prefix_reading_tests, fixture)

CAF_TEST(a reading that resumes outlasts lost views and a rate limit) {
  auto failing = channel();
  std::size_t requests = 0;
  failing.ask_within = [&](const kv::operation& op, std::chrono::milliseconds, const client_channel::answered& done) {
    if (++requests % 3 != 0)
      return done(error{errc::overloaded, "user ann has exceeded its limit of 1/s; retry after 9000 ms"});
    if (std::get<kv::scan_by_prefix_request>(op).view.visible != timestamp{}) return done(error{errc::unavailable, "evicted"});
    done(answer(op));
  };
  const auto reading =
      std::make_shared<prefix_reading>(failing, list_query{list_kind::scan, "", {.limit = 3, .resumes = true}});
  std::string text;
  for (bool is_over = false; !is_over;)
    reading->next([&](const result<std::vector<kv::listed_key>>& batch) {
      is_over = !batch || batch->empty();
      if (batch)
        for (const auto& item : *batch) text += (text.empty() ? "" : " ") + item.key;
    });
  CAF_CHECK_EQUAL(text, all);
}

CAF_TEST(keys come in order over all partitions) {
  CAF_CHECK_EQUAL(read(""), all);
  CAF_CHECK_EQUAL(read("c"), "c c/1 c/2");
  CAF_CHECK_EQUAL(read("c/"), "c/1 c/2");
  CAF_CHECK_EQUAL(read("none"), "");
  CAF_CHECK_EQUAL(read("", {.after = "y/1"}), "y/2 z z/1 z/2");
  for (std::size_t keys : {1, 2, 100}) {
    page_keys = keys;
    CAF_CHECK_EQUAL(read(""), all);
  }
}

CAF_TEST(the empty prefix has the keys of all first bytes) {
  set("\x01");
  set("\xff");
  CAF_CHECK_EQUAL(read(""), "\x01 " + all + " \xff");
  CAF_CHECK_EQUAL(read("", {.after = "y/1"}), "y/2 z z/1 z/2 \xff");
  CAF_CHECK_EQUAL(read("c"), "c c/1 c/2");
}

CAF_TEST(all partitions are read as of the same moment and settle it first) {
  CAF_CHECK_EQUAL(read("", {.as_of = timestamp{77}}), all);
  CAF_CHECK_EQUAL(settled.size(), 4u);
  for (const auto& [partition, moment] : settled) CAF_CHECK_EQUAL(moment, timestamp{77});
  CAF_CHECK_EQUAL(read("", {.is_as_of_now = true}), all);
  for (const auto& [partition, moment] : settled) CAF_CHECK_EQUAL(moment, timestamp{1003});
}

CAF_TEST(nodes keep the history until a slow reader has finished) {
  std::vector<std::pair<duration, std::function<void()>>> timers;
  for (const auto& options : {list_options{}, list_options{.as_of = timestamp{77}}}) {
    settled.clear();
    const auto later = [&](duration pause, std::function<void()> run) { timers.emplace_back(pause, std::move(run)); };
    auto reading = std::make_shared<prefix_reading>(channel(later), list_query{list_kind::scan, "", options});
    const auto is_more_there = [&] {
      bool is_more = false;
      reading->next([&](const result<std::vector<kv::listed_key>>& batch) { is_more = batch && !batch->empty(); });
      return is_more;
    };
    CAF_REQUIRE(is_more_there());
    for (int minutes = 0; minutes < 3; ++minutes) {
      settled.clear();
      CAF_REQUIRE_EQUAL(timers.size(), 1u);
      CAF_CHECK(timers[0].first == std::chrono::minutes(1));
      std::exchange(timers, {})[0].second();
      CAF_CHECK_EQUAL(settled.size(), 4u);
      for (const auto& [partition, moment] : settled)
        CAF_CHECK_EQUAL(moment, options.as_of != timestamp{} ? options.as_of : timestamp{1003});
    }
    while (is_more_there()) continue;
    settled.clear();
    std::exchange(timers, {})[0].second();
    CAF_CHECK(settled.empty());
    CAF_CHECK(timers.empty());
  }
  // A list of one page costs nothing more.
  page_keys = 1'000;
  const auto never = [](duration, const std::function<void()>&) { CAF_ERROR("a timer was set"); };
  const auto reading = std::make_shared<prefix_reading>(channel(never), list_query{list_kind::scan, "", {}});
  reading->next([](const auto&) {});
}

CAF_TEST(a reading names the keys whose history it needs) {
  std::function<void()> renew;
  auto noting = channel([&](duration, std::function<void()> run) { renew = std::move(run); });
  std::vector<std::optional<key_range>> held;
  noting.ask_within = [&](const kv::operation& op, std::chrono::milliseconds, const client_channel::answered& done) {
    if (const auto* clock = std::get_if<kv::read_clock_request>(&op)) held.push_back(clock->held);
    if (const auto* exists = std::get_if<kv::exists_request>(&op)) held.push_back(exists->held);
    done(answer(op));
  };
  page_keys = 1;
  const auto reading =
      std::make_shared<prefix_reading>(noting, list_query{list_kind::scan, "", {.is_as_of_now = true, .before = "x"}});
  reading->next([](const auto&) {});
  CAF_REQUIRE(renew != nullptr);
  std::exchange(renew, nullptr)();
  CAF_CHECK(held == std::vector<std::optional<key_range>>(3 * slices.partitions, key_range{"", "x"}));
}

CAF_TEST(a reading can stop asking and change the size of its pages) {
  auto over = channel();
  std::vector<std::function<void()>> under_way;
  std::uint32_t limit = 0;
  over.ask_within = [&](const kv::operation& op, std::chrono::milliseconds, const client_channel::answered& done) {
    if (const auto* scan = std::get_if<kv::scan_by_prefix_request>(&op)) CAF_CHECK_EQUAL(scan->limit, limit);
    under_way.emplace_back([this, op, done] { done(answer(op)); });
  };
  const auto reading = std::make_shared<prefix_reading>(over, list_query{list_kind::scan, "", {.as_of = timestamp{77}}});
  std::string text;
  for (bool is_over = false; !is_over;) {
    bool is_answered = false;
    reading->next([&](const result<std::vector<kv::listed_key>>& batch) {
      is_answered = true;
      CAF_REQUIRE(batch.has_value());
      is_over = batch->empty();
      for (const auto& item : *batch) text += (text.empty() ? "" : " ") + item.key;
    });
    const auto answer_one = [&] {
      const auto first = std::move(under_way.front());
      under_way.erase(under_way.begin());
      first();
    };
    while (!is_answered) answer_one();
    bool is_settled = false;
    reading->settle([&] { is_settled = true; });
    for (auto left = under_way.size(); left > 0; --left) {
      CAF_CHECK(!is_settled);
      answer_one();
      CAF_CHECK_EQUAL(under_way.size(), left - 1);
    }
    CAF_CHECK(is_settled);
    limit = limit == 0 ? 2 : 0;
    reading->change_limit(limit);
  }
  CAF_CHECK_EQUAL(text, all);
}

CAF_TEST(the right to read a prefix is enough to read it as of a moment) {
  for (const std::string prefix : {"c/", "c", "none/"}) {
    settled.clear();
    readable = prefix;
    CAF_CHECK_EQUAL(read(prefix, {.is_as_of_now = true}), prefix == "c/" ? "c/1 c/2" : prefix == "c" ? "c c/1 c/2" : "");
    CAF_CHECK_EQUAL(settled.size(), 4u);
  }
  readable = "c/";
  for (const std::string prefix : {"", "c", "d/"})
    CAF_CHECK_EQUAL(read(prefix, {.is_as_of_now = true}), "prefix [" + prefix + "]");
}

CAF_TEST(a bucket is read a page at a time and its history is kept) {
  std::vector<std::function<void()>> timers;
  const auto later = [&](duration, std::function<void()> run) { timers.push_back(std::move(run)); };
  const auto reading = std::make_shared<prefix_reading>(channel(later), list_query{list_kind::bucket, "c/", {}});
  const auto next = [&] {
    std::string keys;
    reading->next([&](const result<std::vector<kv::listed_key>>& batch) {
      CAF_REQUIRE(batch.has_value());
      for (const auto& item : *batch) keys += item.key + ' ';
    });
    return keys;
  };
  page_keys = 1;
  CAF_CHECK_EQUAL(next(), "c/1 ");
  CAF_CHECK_EQUAL(scans, 1u);  // pages are requested when wanted
  CAF_REQUIRE_EQUAL(timers.size(), 1u);
  settled.clear();
  std::exchange(timers, {})[0]();
  CAF_REQUIRE_EQUAL(settled.size(), 1u);
  CAF_CHECK(settled.begin()->first == routing::partition_of_bucket(slices, "c").value);
  CAF_CHECK_EQUAL(settled.begin()->second, timestamp{55});
  CAF_CHECK_EQUAL(next(), "c/2 ");
  CAF_CHECK_EQUAL(next(), "");
  CAF_CHECK_EQUAL(scans, 2u);
}

CAF_TEST(an error ends the reading) {
  failure = error{errc::unavailable, "nobody"};
  CAF_CHECK_EQUAL(read("c"), "nobody");
  failure = error{errc::invalid_argument, "no such"};
  CAF_CHECK_EQUAL(read(""), "no such");
}

CAF_TEST_FIXTURE_SCOPE_END()
