// Kahuna's own keys are listed, watched and swept as quickly beside any number of keys of etcd's clients: counts how often the
// store is moved through.
#define CAF_SUITE etcd_neighbours
#include "caf/test/unit_test.hpp"

#include "core/etcd/messages.hpp"
#include "tests/unit/core/kv/partition/partition_fixture.hpp"

using namespace kahuna;
using namespace kahuna::kv;
using namespace kahuna::testing;

namespace {

class counting_cursor final : public persistence::store_cursor {
 public:
  counting_cursor(std::unique_ptr<persistence::store_cursor> all, std::size_t& moves) : all_(std::move(all)), moves_(moves) {}

  void seek(std::string_view key) override {
    ++moves_;
    all_->seek(key);
  }
  void seek_before(std::string_view key) override {
    ++moves_;
    all_->seek_before(key);
  }
  void next() override {
    ++moves_;
    all_->next();
  }
  bool is_valid() const override { return all_->is_valid(); }
  std::string_view key() const override { return all_->key(); }
  std::string_view value() const override { return all_->value(); }
  std::optional<error> damage() const override { return all_->damage(); }

 private:
  std::unique_ptr<persistence::store_cursor> all_;
  std::size_t& moves_;
};

class counting_store final : public persistence::ordered_store {
 public:
  counting_store(std::shared_ptr<persistence::memory_store> all, std::size_t& moves) : all_(std::move(all)), moves_(moves) {}

  std::unique_ptr<persistence::store_batch> make_batch() override { return all_->make_batch(); }
  std::optional<error> write(persistence::store_batch& batch, persistence::sync s) override { return all_->write(batch, s); }
  result<std::optional<std::string>> get(persistence::family f, std::string_view key) const override {
    ++moves_;
    return all_->get(f, key);
  }
  std::unique_ptr<persistence::store_cursor> cursor(persistence::family f, key_range range, persistence::reading how,
                                                    persistence::stepping steps) const override {
    return std::make_unique<counting_cursor>(all_->cursor(f, std::move(range), how, steps), moves_);
  }
  std::optional<error> flush() override { return all_->flush(); }

 private:
  std::shared_ptr<persistence::memory_store> all_;
  std::size_t& moves_;
};

struct neighbours_fixture : partition_fixture {
  neighbours_fixture() {
    through = [this](auto all) { return std::make_shared<counting_store>(std::move(all), moves); };
    partition_options with;
    with.history.revisions_max = 2;
    open(with);
    lead(1);
    commit();
    for (int i = 0; i < 20; ++i)
      for (const std::string& key : {"A/" + std::to_string(i), "a/" + std::to_string(i)}) done(expiring(key, "1", 3'600'000));
    pass();
  }

  std::uint64_t done(operation op) {
    const auto asked = ask(std::move(op));
    commit();
    return asked;
  }

  // Ten seconds of sweeps.
  void pass() {
    for (int i = 0; i < 50; ++i) {
      now += std::chrono::milliseconds(200);
      wall += 200;
      step(sweep{timestamp_at(wall), {}});
      commit();
    }
  }

  void put_keys_of_etcd(int count) {
    for (int i = 0; i < count;) {
      etcd::txn_request asked;
      for (int j = 0; j < 100; ++j)
        asked.success.emplace_back().request_put = etcd::put_request{.key = "key/" + std::to_string(i++), .value = "1"};
      const auto put = done(etcd_write_request{etcd_method::txn, protobuf::encode(asked)});
      CAF_REQUIRE(std::holds_alternative<etcd_response>(replies.at(put)));
    }
    pass();
  }

  template <class Work>
  std::size_t moves_of(Work work) {
    const auto before = moves;
    work();
    return moves - before;
  }

  std::map<std::string, std::size_t> costs() {
    std::map<std::string, std::size_t> all;
    const auto list = [&](const operation& op) {
      const auto asked = ask(op);
      const auto* page = std::get_if<list_response>(&replies.at(asked));
      CAF_REQUIRE(page != nullptr);
      CAF_CHECK(page->items.size() >= 20 && !page->has_more);
    };
    all["scan"] = moves_of([&] { list(scan_by_prefix_request{}); });
    all["bucket"] = moves_of([&] { list(get_by_bucket_request{.bucket = "a"}); });
    all["set"] = moves_of([&] { done(set("b", "1")); });
    all["sweeps"] = moves_of([&] { pass(); });
    changes_request watch{.kind = watched_kind::prefix, .after = core->last_stamp(), .wait_ms = 5'000};
    all["watch"] = moves_of([&] { ask(watch); });
    all["change"] = moves_of([&] { done(set("b", "2")); });
    // Its watchers come back to a new leader at once.
    watch.after = core->last_stamp();
    all["failover"] = moves_of([&] {
      follow(term.value + 1);
      lead(term.value + 1);
      commit();
      ask(watch);
    });
    return all;
  }

  std::size_t moves = 0;
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(etcd_neighbours_tests, neighbours_fixture)

CAF_TEST(operations on own keys cost the same with many keys of etcd clients) {
  put_keys_of_etcd(100);
  const auto few = costs();
  put_keys_of_etcd(5'000);
  const auto many = costs();
  for (const auto& [what, moves_of_few] : few) {
    CAF_MESSAGE(what << ": " << moves_of_few << " moves, then " << many.at(what));
    // Some of it is done twice by chance; all keys of etcd's clients would be thousands.
    CAF_CHECK(many.at(what) <= 3 * moves_of_few + 20);
  }
}

CAF_TEST_FIXTURE_SCOPE_END()
