#define CAF_SUITE version_cache
#include "caf/test/unit_test.hpp"

#include "core/base/prng.hpp"
#include "core/kv/mvcc/version_cache.hpp"

using namespace kahuna;
using namespace kahuna::kv;

namespace {

bounded_version of(std::int64_t revision, std::size_t bytes) { return {version{revision, false, {}, {}, 0, std::string(bytes, 'v')}}; }

}  // namespace

CAF_TEST(it gives what was put and knows absence) {
  version_cache cache(10'000);
  CAF_CHECK(cache.find("k") == nullptr);
  cache.put("k", of(3, 10));
  CAF_REQUIRE(cache.find("k") != nullptr);
  CAF_CHECK_EQUAL(cache.find("k")->newest->revision, 3);
  cache.put("k", {});
  CAF_REQUIRE(cache.find("k") != nullptr);
  CAF_CHECK(!cache.find("k")->newest);
  cache.drop("k");
  CAF_CHECK(cache.find("k") == nullptr);
  CAF_CHECK_EQUAL(cache.bytes(), 0u);
}

CAF_TEST(the least recently used goes first) {
  version_cache cache(3000);
  cache.put("a", of(0, 800));
  cache.put("b", of(0, 800));
  static_cast<void>(cache.find("a"));
  cache.put("c", of(0, 800));
  cache.put("d", of(0, 800));
  CAF_CHECK(cache.find("b") == nullptr);
  CAF_CHECK(cache.find("d") != nullptr);
}

CAF_TEST(a key that is used outlasts many that are not) {
  version_cache cache(10'000);
  cache.put("hot", of(7, 100));
  for (int i = 0; i < 1'000; ++i) {
    cache.put("key" + std::to_string(i), of(i, 100));
    CAF_REQUIRE(cache.find("hot") != nullptr);
  }
  CAF_CHECK(cache.find("key0") == nullptr);
}

CAF_TEST(a version that is too large replaces its key alone) {
  version_cache cache(3'000);
  cache.put("a", of(0, 10));
  cache.put("b", of(0, 10));
  cache.put("a", of(1, 4'000));
  CAF_CHECK(cache.find("a") == nullptr);
  CAF_CHECK(cache.find("b") != nullptr);
}

CAF_TEST(it never holds more than its bound) {
  version_cache cache(5000);
  prng dice(1);
  for (int i = 0; i < 5000; ++i) {
    const auto key = "key" + std::to_string(dice.below(100));
    if (dice.chance(1, 5))
      cache.drop(key);
    else
      cache.put(key, of(i, dice.below(7000)));
    CAF_REQUIRE(cache.bytes() <= 5000);
  }
  for (int i = 0; i < 100; ++i) cache.drop("key" + std::to_string(i));
  CAF_CHECK_EQUAL(cache.bytes_of(0), 0u);
  CAF_CHECK_EQUAL(cache.bytes(), 0u);
  version_cache none(0);
  none.put("k", of(0, 1));
  CAF_CHECK(none.find("k") == nullptr);
}
