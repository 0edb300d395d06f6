#define CAF_SUITE node_cache
#include "core/kv/mvcc/node_cache.hpp"

#include "caf/test/unit_test.hpp"

using namespace kahuna;
using namespace kahuna::kv;

namespace {

class counted_locks final : public node_cache::locks {
 public:
  explicit counted_locks(std::vector<int>& taken) : taken_(taken) {}

  std::size_t size() const override { return taken_.size(); }
  void lock(std::size_t shard) override {
    CAF_REQUIRE(!std::exchange(is_locked_, true));
    ++taken_.at(shard);
  }
  void unlock(std::size_t) override { is_locked_ = false; }

 private:
  std::vector<int>& taken_;
  bool is_locked_ = false;
};

}  // namespace

CAF_TEST(one partition may fill the cache that others have filled before) {
  std::vector<int> taken(4);
  node_cache cache(400'000, std::make_unique<counted_locks>(taken));
  std::vector<cache_owner> owners;
  for (std::uint32_t partition = 0; partition < 16; ++partition) {
    owners.push_back(cache.open(partition_id{partition}));
    for (int i = 0; i < 200; ++i) cache.put(owners.back(), std::to_string(i), {});
  }
  for (int i = 0; i < 1'000; ++i) cache.put(owners[3], "bucket/" + std::to_string(i), {});
  for (int i = 0; i < 1'000; ++i) CAF_REQUIRE(cache.find(owners[3], "bucket/" + std::to_string(i), false));
  std::size_t bytes = 0;
  for (const auto owner : owners) bytes += cache.bytes_of(owner);
  CAF_CHECK_GREATER(cache.bytes_of(owners[3]), 240'000u);
  CAF_CHECK_LESS_OR_EQUAL(bytes, 400'000u);
  CAF_CHECK_GREATER(std::ranges::min(taken), 500);
}

CAF_TEST(each replica sees only its own versions) {
  node_cache cache(10'000);
  const auto first = cache.open(partition_id{1}), other = cache.open(partition_id{2});
  cache.put(first, "k", {version{1, false, {}, {}, 0, "v"}});
  cache.put(other, "k", {version{2, false, {}, {}, 0, "v"}});
  CAF_CHECK(!cache.find(cache.open(partition_id{1}), "k", false));
  cache.drop(other, "k");
  CAF_CHECK(!cache.find(other, "k", true));
  CAF_CHECK_EQUAL(cache.find(first, "k", true).value().newest.value().revision, 1);
}
