#define CAF_SUITE etcd_pages
#include "cli/transfer/etcd/etcd_pages.hpp"

#include <algorithm>
#include <functional>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "caf/test/unit_test.hpp"

using namespace kahuna;

namespace {

// Reads 100,000 keys from a model of etcd. With ranges that have no end, it would count each key 800 times.
void check_pages_of(const std::function<std::string(int)>& key_of) {
  std::set<std::string> sorted{std::string(1, '\0'), "\xff", "\xff\xff"};
  for (int number = 0; number < 100'000; ++number) sorted.insert(key_of(number));
  const std::vector<std::string> keys(sorted.begin(), sorted.end());
  std::vector<std::string> read;
  std::int64_t counted = 0;
  int requests = 0;
  for (cli::etcd_pages pages(7); !pages.is_over() && requests < 4'000; ++requests) {
    const auto& asked = pages.next();
    const auto first = std::ranges::lower_bound(keys, asked.key);
    const auto end = asked.range_end == std::string(1, '\0') ? keys.end() : std::ranges::lower_bound(keys, asked.range_end);
    etcd::range_response page{.more = end - first > asked.limit, .count = end - first};
    for (auto key = first; key < end && key - first < asked.limit; ++key) page.kvs.push_back({.key = read.emplace_back(*key)});
    counted += page.count;
    pages.take(page);
  }
  CAF_CHECK(read == keys);
  CAF_CHECK_LESS(counted, 25 * std::ssize(keys));
}

}  // namespace

CAF_TEST(pages have every key once and make etcd count few) {
  std::mt19937 random(1);
  check_pages_of([](int number) { return "/registry/configmaps/shop/" + std::to_string(10'000'000 + number); });
  check_pages_of(
      [](int number) { return "/registry/pods/team" + std::to_string(number % 3'000) + "/" + std::to_string(number); });
  const auto byte = [&] { return static_cast<char>(random()); };
  check_pages_of([&](int) { return std::string{byte(), byte(), byte()}; });
  check_pages_of([&](int) { return std::string{'\xff', '\xff', '\0', byte(), byte(), byte()}; });
}

CAF_TEST(large values after small ones make no huge page) {
  cli::etcd_pages pages(7);
  int number = 1'000'000;
  const auto answer = [&](std::size_t value_bytes) {
    etcd::range_response page{.more = true, .count = 900};
    while (std::ssize(page.kvs) < pages.next().limit)
      page.kvs.push_back({.key = std::to_string(++number), .value = std::string(value_bytes, 'v')});
    pages.take(page);
  };
  for (int page = 0; page < 10; ++page) answer(1);
  CAF_CHECK_EQUAL(pages.next().limit, 64);
  answer(1 << 20);
  CAF_CHECK_EQUAL(pages.next().limit, 3);
  answer(1);
  CAF_CHECK_EQUAL(pages.next().limit, 6);
}
