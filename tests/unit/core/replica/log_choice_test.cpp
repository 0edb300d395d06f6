#define CAF_SUITE log_choice
#include "core/replica/logs/log_choice.hpp"

#include "caf/test/unit_test.hpp"
#include "core/replica/logs/epoch.hpp"

using namespace kahuna;
using namespace kahuna::replica;

namespace {

const node_id n1{1}, n2{2};

routing::partition_map sharing_map() {
  auto map = routing::form_cluster({{"n1", "a:1"}, {"n2", "b:1"}, {"n3", "c:1"}}, 3, 3);
  map.version = 7;
  map.sharing = 2;
  return map;
}

const std::vector<routing::partition_leader> apart{
    {partition_id{0}, term_id{3}, n1}, {partition_id{1}, term_id{5}, n1}, {partition_id{2}, term_id{4}, n2}};
const std::vector<routing::partition_leader> together{{partition_id{0}, term_id{3}, n1},
                                                      {partition_id{1}, term_in_epoch(1, term_id{3}), n1},
                                                      {partition_id{2}, term_in_epoch(1, term_id{3}), n1}};

}  // namespace

CAF_TEST(each leader moves its partitions to the shared log) {
  // The first of them also leads the shared log.
  CAF_CHECK(choose_log_move(sharing_map(), n1, apart, 0) == (log_move{partition_id{1}, 7, {}, term_id{3}}));
  CAF_CHECK(choose_log_move(sharing_map(), n2, apart, 0) == (log_move{partition_id{2}, 7, {}}));
  CAF_CHECK(!choose_log_move(sharing_map(), n1, together, 0));
}

CAF_TEST(partitions that need their own logs return to them one by one) {
  auto map = sharing_map();
  map.placements[1].target = map.placements[1].voters;
  const auto chosen = choose_log_move(map, n1, together, 0);
  CAF_REQUIRE(chosen.has_value());
  CAF_CHECK(chosen->partition == partition_id{1});
  CAF_CHECK(chosen->members == (raft::configuration{map.placements[1].voters, {}, {}, 7}));
  CAF_CHECK(!choose_log_move(map, n2, together, 0));
  // Nothing joins meanwhile.
  CAF_CHECK(!choose_log_move(map, n2, apart, 0));
}
