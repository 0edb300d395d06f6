// The membership driver gets only the answer to its last question.
#define CAF_SUITE system_records
#include "core/replica/system_records.hpp"

#include "caf/test/unit_test.hpp"
#include "messages/codec/codec.hpp"

using namespace kahuna;

namespace {

const routing::partition_map formed = routing::form_cluster({{"n1", "h:1"}, {"n2", "h:2"}, {"n3", "h:3"}}, 2, 3);

struct fixture {
  replica::map_access access =
      replica::access_to_map([](std::string_view stored) { return messages::decode<routing::partition_map>(stored); });

  std::optional<routing::record_news<routing::partition_map>> answer(std::uint64_t token,
                                                                     const kv::operation_response& response) {
    auto news = access.take_answer(token, response);
    CAF_REQUIRE(news.has_value());
    return *news;
  }

  static kv::get_response stored(shared_bytes value) {
    kv::get_response got;
    got.is_found = true;
    got.revision = 4;
    got.value = std::move(value);
    return got;
  }
};

}  // namespace

CAF_TEST_FIXTURE_SCOPE(system_records_tests, fixture)

CAF_TEST(the map is read) {
  const auto asked = access.read();
  CAF_CHECK_EQUAL(std::get<kv::get_request>(asked.op).key, replica::partition_map_key);
  const auto news = answer(asked.token, stored(messages::encode(formed)));
  CAF_REQUIRE(news.has_value());
  const auto& read = std::get<routing::record_read<routing::partition_map>>(*news);
  CAF_CHECK_EQUAL(read.revision, 4);
  CAF_CHECK(read.record == formed);
  // Doubled.
  CAF_CHECK(!answer(asked.token, stored(messages::encode(formed))));
}

CAF_TEST(a map replaces only the revision that it was made from) {
  const auto asked = access.write(messages::encode(formed), 4);
  const auto& set = std::get<kv::set_request>(asked.op);
  CAF_CHECK(set.if_revision == 4);
  CAF_CHECK(set.value == shared_bytes(messages::encode(formed)));
  kv::set_response done;
  done.is_set = true;
  done.revision = 5;
  const auto news = answer(asked.token, done);
  CAF_REQUIRE(news.has_value());
  CAF_CHECK_EQUAL(std::get<routing::record_written>(*news).revision, 5);
}

CAF_TEST(refused and failed requests are reported) {
  const auto refused = answer(access.write(messages::encode(formed), 4).token, kv::set_response{});
  CAF_CHECK(refused && std::holds_alternative<routing::record_failed>(*refused));
  const auto failed = answer(access.read().token, error{errc::not_leader, ""});
  CAF_CHECK(failed && std::holds_alternative<routing::record_failed>(*failed));
}

CAF_TEST(answers to earlier requests are ignored) {
  const auto earlier = access.read();
  const auto asked = access.read();
  CAF_CHECK(!answer(earlier.token, stored(messages::encode(formed))));
  CAF_CHECK(answer(asked.token, kv::get_response{}).has_value());
}

CAF_TEST(a damaged map is an error) {
  CAF_CHECK(!access.take_answer(access.read().token, stored("rubbish")).has_value());
  auto contradictory = formed;
  contradictory.placements.pop_back();
  CAF_CHECK(!access.take_answer(access.read().token, stored(messages::encode(contradictory))).has_value());
}

CAF_TEST(requests of the system are recognized by their origin) {
  const auto request = replica::system_request(7, kv::get_request{}, timestamp{5});
  CAF_CHECK(replica::is_from_system(request.origin));
  CAF_CHECK_EQUAL(request.origin & ~replica::system_origin, 7u);
  CAF_CHECK(request.is_internal);
  CAF_CHECK(!replica::is_from_system(7));
  CAF_CHECK(!replica::is_from_system(kv::manager_origin | replica::system_origin));
}

CAF_TEST_FIXTURE_SCOPE_END()
