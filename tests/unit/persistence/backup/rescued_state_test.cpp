#define CAF_SUITE rescued_state
#include "persistence/backup/rescued_state.hpp"

#include <algorithm>
#include <map>

#include "caf/test/unit_test.hpp"
#include "core/routing/hash_slices.hpp"
#include "tests/unit/persistence/backup/backup_files_in_memory.hpp"

using namespace kahuna;
using namespace kahuna::backup;
using kahuna::testing::reader_of;
using kahuna::testing::written;

namespace {

constexpr std::uint32_t partitions = 4;

std::uint32_t partition_of(const std::string& key) {
  return routing::partition_of_key(routing::hash_slices{partitions}, key).value;
}

// A key of that partition.
std::string key_of(std::uint32_t partition, int number = 0) {
  for (int i = 0;; ++i)
    if (const auto key = "k" + std::to_string(i); partition_of(key) == partition && number-- == 0) return key;
}

struct survivor {
  file_head head{.kind = file_kind::rescue, .cluster = "00ff", .partitions = partitions};
  std::vector<file_line> lines{};
};

key_record set(const std::string& key, const std::string& value) {
  return {.key = key, .value = shared_bytes(value), .revision = 1};
}

key_record promise(key_record record, const std::string& transaction, std::uint32_t decided_in) {
  record.promised = transaction;
  record.decided_in = decided_in;
  return record;
}

result<rescued_state> open(const std::vector<survivor>& survivors) {
  std::vector<file_head> heads;
  for (const auto& s : survivors) heads.push_back(s.head);
  return rescued_state::open(
      [&](std::size_t number) -> result<std::unique_ptr<file_reader>> {
        auto reader = reader_of(written(survivors[number].head, survivors[number].lines));
        if (const auto head = reader->read_head(); !head) return head.error();
        return reader;
      },
      heads);
}

std::map<std::string, std::string> read(result<rescued_state>& state) {
  CAF_REQUIRE(state.has_value());
  std::map<std::string, std::string> keys;
  std::string last;
  for (;;) {
    const auto next = state->next();
    CAF_REQUIRE(next.has_value());
    if (*next == nullptr) return keys;
    CAF_CHECK_LESS(last, (*next)->key);
    last = (*next)->key;
    keys[last] = (*next)->value.str();
  }
}

// Sorted, as a node writes them.
std::vector<file_line> sorted(std::vector<key_record> keys) {
  std::sort(keys.begin(), keys.end(), [](const auto& a, const auto& b) { return a.key < b.key; });
  return {keys.begin(), keys.end()};
}

// A participant has reserved two keys at this time. A commit is at 77, and writes only the first key.
result<rescued_state> open_reserved(timestamp reserved, bool is_committed) {
  survivor anchor, participant;
  anchor.head.logs = {{0, 1, 1}};
  participant.head.logs = {{1, 1, 1}, {2, 1, 1}};
  if (is_committed) anchor.lines = {decision_record{"t", timestamp{77}, 0}, promise(set(key_of(1), "new"), "decided:t", 0)};
  for (const auto& key : {key_of(1), key_of(2)})
    participant.lines.emplace_back(promise({.key = key, .revision = 0, .modified = reserved}, "reserved:t", 0));
  for (auto& line : sorted({set(key_of(1), "old"), set(key_of(2), "old")})) participant.lines.push_back(line);
  return open({participant, anchor});
}

}  // namespace

CAF_TEST(each partition is taken from the log with the highest term and then index) {
  survivor one, two;
  one.head.logs = {{0, 3, 9}, {1, 2, 50}, {2, 2, 7}};
  two.head.logs = {{0, 3, 8}, {1, 3, 4}, {2, 2, 8}};
  std::vector<key_record> keys;
  for (std::uint32_t p = 0; p < 3; ++p) keys.push_back(set(key_of(p), "one"));
  one.lines = sorted(keys);
  for (auto& key : keys) key.value = shared_bytes(std::string("two"));
  keys.push_back(set(key_of(2, 1), "new"));
  two.lines = sorted(keys);
  auto state = open({one, two});
  CAF_CHECK((read(state) == std::map<std::string, std::string>{
                                {key_of(0), "one"}, {key_of(1), "two"}, {key_of(2), "two"}, {key_of(2, 1), "new"}}));
  CAF_CHECK((state->sources() == std::vector<std::optional<std::size_t>>{0, 1, 1, std::nullopt}));
}

CAF_TEST(prepared writes count if the chosen log says that their transaction committed) {
  survivor one, two;
  one.head.logs = {{0, 3, 9}, {1, 1, 1}, {2, 1, 1}, {3, 1, 1}};
  two.head.logs = {{0, 2, 9}, {1, 2, 1}, {2, 2, 1}, {3, 2, 1}};
  // Partition 0 is taken from the first file: a decision that only the second one knows does not count.
  one.lines = {decision_record{"committed", timestamp{77}, 0}, set(key_of(0), "old")};
  two.lines = {decision_record{"overwritten", timestamp{78}, 0}, promise(set(key_of(1), "new"), "committed", 0),
               promise(set(key_of(2), "never"), "overwritten", 0),
               promise({.what = key_event::deleted, .key = key_of(3), .revision = 1}, "committed", 0)};
  for (auto& line : sorted({set(key_of(1), "old"), set(key_of(2), "old"), set(key_of(3), "old")})) two.lines.push_back(line);
  auto state = open({one, two});
  CAF_CHECK((read(state) == std::map<std::string, std::string>{{key_of(0), "old"}, {key_of(1), "new"}, {key_of(2), "old"}}));
  CAF_CHECK((state->undecided() == std::vector<std::string>{key_of(2)}));
}

CAF_TEST(reserved keys get the writes that the anchor has recorded) {
  auto state = open_reserved(timestamp{76}, true);
  CAF_CHECK((read(state) == std::map<std::string, std::string>{{key_of(1), "new"}, {key_of(2), "old"}}));
  CAF_CHECK(state->undecided().empty());
}

CAF_TEST(reserved keys without a decision keep their values) {
  auto state = open_reserved(timestamp{76}, false);
  CAF_CHECK((read(state) == std::map<std::string, std::string>{{key_of(1), "old"}, {key_of(2), "old"}}));
  CAF_CHECK(std::ranges::is_permutation(state->undecided(), std::vector{key_of(1), key_of(2)}));
}

CAF_TEST(a reservation that is later than its commit writes nothing) {
  auto state = open_reserved(timestamp{78}, true);
  CAF_CHECK((read(state) == std::map<std::string, std::string>{{key_of(1), "old"}, {key_of(2), "old"}}));
  CAF_CHECK(state->undecided().empty());
}

CAF_TEST(partitions are named whose files are from no majority of the replicas) {
  const auto head = [](std::uint32_t node, std::vector<log_end> logs) {
    survivor one;
    one.head.node = node;
    one.head.logs = std::move(logs);
    return *reader_of(written(one.head, {}))->read_head();
  };
  using numbers = std::vector<std::uint32_t>;
  // The first node has left partition 2, and partition 3 has five replicas.
  const auto first = head(1, {{0, 1, 5, {}, 2}, {1, 1, 5, {}, 2}, {2, 1, 5, {}, 0}, {3, 1, 5, {}, 3}});
  const auto second = head(2, {{0, 1, 4, {}, 2}, {2, 1, 6, {}, 2}, {3, 1, 5, {}, 3}});
  CAF_CHECK(partitions_without_majority({first, second}) == (numbers{1, 2, 3}));
  CAF_CHECK(partitions_without_majority({second, second}) == (numbers{0, 2, 3}));
  CAF_CHECK(partitions_without_majority({head(1, {{0, 1, 5, {}, 1}})}).empty());
  // Earlier releases name neither the node nor the number of replicas.
  const auto older = head(0, {{0, 1, 5}});
  CAF_CHECK(partitions_without_majority({older, older}) == numbers{0});
  CAF_CHECK(partitions_without_majority({older, head(0, {{0, 1, 6}})}).empty());
}

CAF_TEST(files that do not belong together are refused) {
  survivor one, two;
  two.head.cluster = "00fe";
  CAF_CHECK(open({one, two}).error().message.contains("different clusters"));
  two.head.kind = file_kind::full;
  CAF_CHECK(open({one, two}).error().message.contains("can't be restored together"));
}

CAF_TEST(the newest users are returned) {
  survivor one, two;
  access::access_record older, newer;
  older.version = 3;
  newer.version = 4;
  one.lines = {newer};
  two.lines = {older};
  auto state = open({one, two});
  CAF_CHECK(read(state).empty());
  CAF_CHECK(state->users() == newer);
}
