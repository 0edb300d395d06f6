#define CAF_SUITE codec
#include "caf/test/unit_test.hpp"

#include <boost/algorithm/hex.hpp>

#include <limits>

#include "core/base/prng.hpp"
#include "core/kv/mvcc/write_batch.hpp"
#include "messages/access_messages.hpp"
#include "messages/codec/portable_archive.hpp"
#include "messages/protocol.hpp"
#include "messages/relayed_order.hpp"
#include "tests/fuzz/message_samples.hpp"

using namespace kahuna;
using namespace kahuna::messages;
using fuzz::coordination_operations;
using fuzz::coordination_responses;
using fuzz::transaction_operations;
using fuzz::transaction_responses;

namespace {

std::string hex(const std::string& bytes) { return boost::algorithm::hex_lower(bytes); }

// Checks the bytes in which an earlier release has stored `expected`.
template <class T>
void check_stored(const T& expected, const std::string& stored) {
  const auto read = decode<T>(boost::algorithm::unhex(stored));
  CAF_REQUIRE(read.has_value());
  CAF_CHECK_EQUAL(hex(encode(*read)), hex(encode(expected)));
}

// Checks the class version, and the bytes of the last fields.
template <class T>
void check_grown(const T& grown, const std::string& version, const std::string& last) {
  const auto bytes = hex(encode(grown));
  CAF_CHECK_EQUAL(bytes.substr(0, 2) + ' ' + bytes.substr(bytes.size() - last.size()), version + ' ' + last);
  CAF_CHECK_EQUAL(hex(encode(decode<T>(encode(grown)).value())), bytes);
}

kv::write_batch sample_batch() {
  kv::write_batch batch;
  batch.stamp = timestamp{1000};
  batch.mutations.push_back({"k", {3, false, timestamp{999}, timestamp{1000}, 5000, "value"}});
  batch.mutations.push_back({"gone", {2, true, timestamp{1000}, timestamp{1000}, 0, ""}});
  batch.windows.push_back({7, 1, {{9, true, 3, timestamp{1000}}}});
  batch.removals.push_back({"old", 1, true});
  batch.collected_below_ms = 300;
  const txn::transaction_id id{timestamp{900}, 7, 2};
  kv::intended_write intended{kv::durability::persistent, "k", {3, false, timestamp{999}, timestamp{1000}, 0, "v"}, true};
  batch.transactions.prepared.push_back({id, term_id{6}, partition_id{4}, timestamp{990}, 5000, 6000, {"read"}, {"bucket"}, {intended}});
  batch.transactions.resolved.push_back(id);
  batch.transactions.decided.push_back({id, term_id{6}, timestamp{1000}, {partition_id{1}, partition_id{300}}});
  batch.transactions.forgotten.push_back(id);
  return batch;
}

// Of a cluster of level 4.
kv::write_batch batch_with_sessions() {
  kv::write_batch batch;
  batch.stamp = timestamp{1000};
  batch.sessions.emplace();
  batch.sessions->parts.push_back({77, 10'000, timestamp{300}, 5000, timestamp{400}, 4, {6}});
  batch.sessions->holds.push_back({77, "k", timestamp{300}});
  batch.sessions->forgotten.push_back(78);
  return batch;
}

client_requests sample_requests() {
  client_requests body;
  body.observed = timestamp{77};
  kv::set_request set;
  set.key = "k";
  set.value = "v";
  set.if_value = shared_bytes("old");
  set.if_revision = -1;
  set.expires = std::chrono::milliseconds(1500);
  body.requests.push_back({5, timestamp{70}, 4, 1, 900, term_id{3}, set});
  kv::get_request get;
  get.key = "k";
  get.at_revision = 3;
  body.requests.push_back({6, timestamp{70}, 4, 2, 900, {}, get});
  kv::scan_by_prefix_request scan;
  scan.prefix = "p";
  scan.partition = partition_id{4};
  scan.view = {timestamp{1}, 2};
  body.requests.push_back({7, timestamp{70}, 4, 1, 900, {}, scan});
  return body;
}

peer_messages sample_peer_messages() {
  peer_messages body;
  body.now = timestamp{5};
  raft::append_request append;
  append.term = term_id{3};
  append.prev_log_index = log_index{8};
  append.prev_log_term = term_id{2};
  append.commit_index = log_index{7};
  append.round = 12;
  append.entries.push_back({term_id{3}, log_index{9}, raft::entry_kind::command, "payload"});
  body.envelopes.push_back({partition_id{1}, append});
  body.envelopes.push_back({partition_id{2}, raft::vote_request{term_id{4}, log_index{9}, term_id{3}, true}});
  body.envelopes.push_back({partition_id{2}, raft::vote_response{term_id{4}, true, true}});
  body.envelopes.push_back(
      {partition_id{3}, raft::append_response{term_id{4}, 3, false, {}, log_index{8}, log_index{7}, term_id{2}}});
  body.envelopes.push_back(
      {partition_id{4}, raft::install_snapshot_request{term_id{4}, 2, {log_index{70}, term_id{3}}, 5, true, shared_bytes("piece"), {{node_id{1}, node_id{2}}, {node_id{1}}, {node_id{3}}}}});
  body.envelopes.push_back({partition_id{4}, raft::install_snapshot_response{term_id{4}, 2, 5, false}});
  body.envelopes.push_back({partition_id{4}, raft::timeout_now{term_id{4}}});
  return body;
}

cluster_reply sample_cluster_reply() {
  cluster_reply body{9, node_id{2}, {node_id{2}, node_id{3}}, {{partition_id{1}, term_id{4}, node_id{3}}}, {}};
  body.replicas.push_back({partition_id{1}, raft::role_kind::leader, term_id{4}, log_index{300}, log_index{299}, "node 2"});
  return body;
}

client_replies sample_replies() {
  client_replies body;
  body.now = timestamp{123};
  body.replies.push_back({1, 1, kv::set_response{true, 4, timestamp{120}}});
  body.replies.push_back({2, 3, error{errc::overloaded, "later"}});
  kv::list_response list;
  list.items.push_back({"a", "1", 2, 0, timestamp{3}});
  list.has_more = true;
  list.continue_after = "a";
  list.view = {timestamp{9}, 8};
  body.replies.push_back({3, 1, list});
  kv::get_response get;
  get.is_found = true;
  get.revision = 1;
  get.value = "v";
  body.replies.push_back({4, 1, get});
  return body;
}

// Encoding what was decoded gives the same bytes: every field went there and back.
template <class T>
void check_round_trip(const T& x) {
  const auto bytes = encode(x);
  const auto back = decode<T>(bytes);
  CAF_REQUIRE(back.has_value());
  CAF_CHECK_EQUAL(hex(encode(*back)), hex(bytes));
}

template <class T>
void check_hostile(const T& x) {
  const auto bytes = encode(x);
  for (std::size_t length = 0; length < bytes.size(); ++length)
    CAF_REQUIRE(!decode<T>(std::string_view(bytes).substr(0, length)));
  CAF_CHECK(!decode<T>(bytes + 'x'));
  // Damaged bytes may decode to something else; they must not crash, and not take memory that they do not fill.
  prng dice(3);
  for (int i = 0; i < 3000; ++i) {
    auto damaged = bytes;
    for (auto flips = dice.between(1, 4); flips > 0; --flips)
      damaged[dice.below(damaged.size())] = static_cast<char>(dice.below(256));
    if (const auto decoded = decode<T>(damaged)) static_cast<void>(encode(*decoded));
  }
}

struct first_version {
  std::uint32_t a = 0;
  template <class Archive>
  void serialize(Archive& archive, unsigned) {
    archive& a;
  }
};

struct second_version {
  std::uint32_t a = 0;
  std::uint32_t b = 7;
  template <class Archive>
  void serialize(Archive& archive, unsigned version) {
    archive& a;
    if (version >= 1) archive& b;
  }
};

// In the middle of a change.
routing::partition_map changed_map() {
  routing::partition_map map;
  map.cluster_id = 9;
  map.partitions = 2;
  map.replication_factor = 2;
  map.members.push_back({node_id{1}, "n1", "h:1", "", routing::member_state::active, {}});
  map.members.push_back({node_id{2}, "n2", "h:2", "z1", routing::member_state::leaving, node_id{3}});
  map.version = 2;
  map.next_node = node_id{3};
  map.placements.push_back({{node_id{1}, node_id{2}}, {}});
  map.placements.push_back({{node_id{1}}, {node_id{2}}});
  map.former.push_back({node_id{7}, "n7"});
  return map;
}

// Of a cluster of level 3, whose operators have said what history is kept.
routing::partition_map map_with_history() {
  auto map = changed_map();
  map.level = map.noted_level = 3;
  map.history = {5, std::uint64_t{30} * 86'400'000};
  return map;
}

// Of a cluster of level 5.
routing::partition_map map_with_leaders() {
  auto map = map_with_history();
  map.leaders = {routing::leader_choice::gather, true};
  map.drained = {{node_id{2}, 300}};
  return map;
}

access::access_record sample_record() {
  access::access_record record;
  record.version = 3;
  access::user ann;
  ann.name = "ann";
  ann.roles = {"web"};
  ann.grants = {{access::right::read, access::range_kind::key, "k"}};
  ann.certificates_since_ms = 300;
  ann.lost_at_ms = 5;
  record.users = {ann};
  record.roles = {{"web", {{access::right::observe}}}};
  record.former = {{"bob", 300}};
  record.forgotten_until_ms = 7;
  record.salt_key = "k";
  return record;
}

const access::verifier sample_verifier{"s", 15, "k", "l"};

// Of each kind.
std::vector<access::access_command> access_commands() {
  using namespace access;
  const std::vector<grant> grants{{right::write, range_kind::prefix, "s/"}};
  return {add_user{"ann", sample_verifier}, remove_user{"ann"}, set_login{"ann", sample_verifier}, set_disabled{"ann"},
          revoke_certificates{"ann"}, add_role{"web"}, remove_role{"web"}, give_role{"web", "ann"}, take_role{"web", "ann"},
          give_rights{grants, "web"}, take_rights{grants, "web"}, show_access{}, save_access{},
          restore_access{sample_record()}, set_limits{"ann", {500, 5 << 20}}, add_secret{"ann", sample_verifier},
          revoke_secret{"ann", false},
          log_out{"ann", 7}};
}

const act_for sample_acting{"ann", shown_by::password, 300, "5f", "10.0.0.7"};

const leadership_question sample_question{300, {{partition_id{5}, term_id{300}}, {partition_id{6}, term_id{2}}}};

node_condition sample_condition() {
  node_condition condition{node_id{2}, {"the disk is full"}, 3};
  condition.openness = openness::secured;
  condition.certificate_until_ms = 300;
  condition.led = {300, 5, {{partition_id{2}, 9, true}}};
  return condition;
}

}  // namespace

BOOST_CLASS_VERSION(second_version, 1)

CAF_TEST(everything that travels comes back) {
  check_round_trip(sample_batch());
  check_round_trip(sample_requests());
  check_round_trip(cluster_request{7, partition_id{3}});
  check_round_trip(transfer_leader{partition_id{3}, node_id{2}});
  check_round_trip(sample_cluster_reply());
  for (const auto& what : std::vector<routing::membership_command>{routing::add_member{"n4", "h:4"}, routing::remove_member{"n2"},
                                                                   routing::replace_member{"n2", "n4", "h:4"}, routing::join_cluster{"n4", 4870, 300, true, node_id{4}},
                                                                   routing::set_history{{5, 0}}, routing::set_leaders{routing::leader_choice::gather},
                                                                   routing::drain_member{"n2"}, routing::set_replication_factor{5},
                                                                   routing::set_leader_zone{"z"}})
    check_round_trip(membership_request{7, what});
  check_round_trip(membership_reply{7, error{errc::unavailable, "no"}, node_id{4}, changed_map()});
  check_round_trip(map_news{2, changed_map(), 7});
  check_round_trip(map_news{2, map_with_history(), 7});
  check_round_trip(map_news{2, map_with_leaders(), 7});
  check_round_trip(group_order{partition_id{3}, 2, {node_id{1}, node_id{3}}});
  check_round_trip(group_report{partition_id{3}, 2, {node_id{1}, node_id{3}}, true, "no"});
  check_round_trip(sample_replies());
  check_round_trip(sample_peer_messages());
  check_round_trip(hello{});
  check_round_trip(welcome{1, node_id{2}, 3, timestamp{4}, routing::form_cluster({{"n1", "h:1"}}, 16, 1), 5, 6});
  check_round_trip(introduction{{{node_id{2}, 3}, {node_id{5}, 300, true}, {node_id{6}, 7, false, true}}});
  check_round_trip(refusal{{errc::permission_denied, "no"}, true});
  check_round_trip(leaders{{{partition_id{1}, term_id{2}, node_id{3}}}});
  check_round_trip(forwarded_requests{timestamp{1}, {{2, 3, true, sample_requests().requests[0]}}});
  check_round_trip(forwarded_request{2, 3, true, sample_requests().requests[0], 300});
  check_round_trip(sample_condition());
  check_round_trip(login{"ann", "n"});
  check_round_trip(challenge{"nm", "s", 15});
  check_round_trip(proof{"p"});
  check_round_trip(verdict{"v"});
  CAF_CHECK_EQUAL(access_commands().size(), std::variant_size_v<access::access_command>);
  for (const auto& what : access_commands()) check_round_trip(access_request{7, what});
  check_round_trip(access_reply{7, error{errc::permission_denied, "no"}, {}, {}});
  check_round_trip(access_reply{7, std::nullopt, sample_record(), {"n3"}});
  check_round_trip(access_news{3, sample_record()});
  check_round_trip(sample_question);
  check_round_trip(sample_acting);
  check_round_trip(leadership_answer{300, {partition_id{5}}});
  for (const auto& op : transaction_operations()) check_round_trip(op);
  for (const auto& response : transaction_responses()) check_round_trip(response);
  for (const auto& op : coordination_operations()) check_round_trip(op);
  for (const auto& response : coordination_responses()) check_round_trip(response);
  check_round_trip(batch_with_sessions());
  check_round_trip(forwarded_replies{timestamp{1}, {{2, kv::delete_response{true, 1, timestamp{5}}}}});
  check_round_trip(kv::client_window{7, 3, timestamp{9}, {{4, true, 1, timestamp{8}}}});
  check_round_trip(raft::hard_state{term_id{5}, node_id{2}});
  for (const std::int64_t n :
       {std::int64_t{0}, std::int64_t{-1}, std::numeric_limits<std::int64_t>::min(), std::numeric_limits<std::int64_t>::max()})
    CAF_CHECK_EQUAL(+*decode<std::int64_t>(encode(n)), n);
  CAF_CHECK_EQUAL(+*decode<std::uint64_t>(encode(std::numeric_limits<std::uint64_t>::max())),
                  std::numeric_limits<std::uint64_t>::max());
}

CAF_TEST(the bytes of each record are what they were) {
  // What is stored and what other versions send is read by these: a change here is a change of the format.
  CAF_CHECK_EQUAL(hex(encode(raft::hard_state{term_id{5}, node_id{2}})), "000502");
  CAF_CHECK_EQUAL(hex(encode(raft::log_entry{term_id{300}, log_index{9}, raft::entry_kind::command, "ab"})),
                  "00ac020901026162");
  check_stored(sample_batch(),
                  "00e807020001"
                  "6b"
                  "000600e707e80788270576616c7565"
                  "0004"
                  "676f6e65"
                  "000401e807e8070000"
                  "010007010100090106e807"
                  "0100036f6c640201"
                  "ac02"
                  "00"
                  "0100"
                  "0084070702"
                  "06"
                  "04de078827f02e"
                  "010472656164"
                  "01066275636b6574"
                  "010000016b"
                  "000600e707e807000176"
                  "01"
                  "010084070702"
                  "0100"
                  "0084070702"
                  "06"
                  "e8070201ac02"
                  "010084070702");
  CAF_CHECK_EQUAL(hex(encode(ping{300})), "00ac02");
  CAF_CHECK_EQUAL(hex(encode(cluster_request{300, partition_id{5}, false, true})), "02ac0201050001");
  cluster_reply reported;
  reported.report = node_report{{1, 2, 3, 4, 5}, {6, 7, {{6, {8, 9, 10, 20}, 11, 12}}}, {{13, 14, {15, 16, 17, 21}, {18}}}};
  check_grown(reported, "04", "0100" "000102030405" "0006070100060008090a140b0c" "01000d0e000f1011150112");
  CAF_CHECK_EQUAL(hex(encode(transfer_leader{partition_id{5}, node_id{2}})), "000502");
  hello of_level_1;
  of_level_1.version_min = of_level_1.version_max = 1;
  CAF_CHECK_EQUAL(hex(encode(of_level_1)), "01cb82a1f20401010100000000000000");
  CAF_CHECK_EQUAL(hex(encode(membership_request{9, routing::replace_member{"n2", "n4", "h:4"}})), "00090200026e32026e3403683a34");
  CAF_CHECK_EQUAL(hex(encode(group_order{partition_id{5}, 300, {node_id{1}, node_id{3}}})), "0005ac02020103");
  CAF_CHECK_EQUAL(hex(encode(group_report{partition_id{5}, 300, {node_id{1}}, true, "x"})), "0005ac02010101" "0178");
  const std::string map_of_level_1 = "09" "02" "02"
                                     "02" "0101026e3103683a31" "00" "0100" "0102026e3203683a32" "027a31" "0203"
                                     "02" "03"
                                     "02" "00020102" "00" "00010101" "02"
                                     "01" "0007026e37";
  CAF_CHECK_EQUAL(hex(encode(changed_map(), format_level_first)), "01" + map_of_level_1);
  auto of_level_2 = map_with_history();
  of_level_2.history = {};
  check_stored(of_level_2, "02" + map_of_level_1 + "0303");
  const auto map_of_level_3 = map_of_level_1 + "0303" "00" "0105" "018090fbd309";
  check_stored(map_with_history(), "03" + map_of_level_3);
  check_stored(map_with_leaders(), "04" + map_of_level_3 + "00" "02" "01" "01" "0002ac02" "00");
  CAF_CHECK_EQUAL(hex(encode(membership_request{9, routing::set_history{{5, std::nullopt}}}, 9)), "0009" "05" "01" "01" "0105" "00" "00" "00");
  check_stored(kv::client_window{7, 3, timestamp{9}, {{4, true, 1, timestamp{8}}}}, "0007030901000401" "0208");
  check_stored(kv::client_window{7, 3, timestamp{9}, {{4, true, 1, timestamp{8}, 5}}}, "0007030901010401" "0208" "010a");
  const auto step_of = [](const kv::transaction_step& step) { return hex(encode(step)); };
  CAF_CHECK_EQUAL(step_of(kv::delete_request{.key = "l", .if_revision = 3}), "0301016c00000106");
  CAF_CHECK_EQUAL(step_of(kv::extend_request{.key = "l", .if_value = "v", .expires = std::chrono::milliseconds(300)}), "0401016c00d80401017600");
  CAF_CHECK_EQUAL(step_of(kv::add_request{.key = "l", .amount = -5, .max = 100}), "0b01016c000901c80100");
  CAF_CHECK_EQUAL(step_of(kv::several_step{{kv::get_request{.key = "k"}, kv::wanted_lock{.key = "l"}}}), "0900020100016b000000050000016c02");
  CAF_CHECK_EQUAL(step_of(kv::write_and_commit_step{{kv::set_request{.key = "k", .value = "v"}, kv::delete_request{.key = "l"}}}),
                  "0a0002" "0001016b0176000000000000" "00" "0101016c000000");
  const auto response_of = [](const kv::operation_response& response) { return hex(encode(response)); };
  CAF_CHECK_EQUAL(response_of(kv::several_response{{kv::set_response{true, 4, timestamp{9}}, kv::lock_response{}}}), "0c000200000108090500");
  CAF_CHECK_EQUAL(response_of(kv::commit_refusal{1, kv::extend_response{}}), "0d00010400000100");
  CAF_CHECK_EQUAL(response_of(kv::add_response{true, 4, timestamp{9}, -300}), "0e00010809d704");
}

CAF_TEST(the bytes of digests and receipts are what they were) {
  const kv::write_result result{4, true, kv::no_revision, timestamp{9}, std::nullopt, 300, "r"};
  check_stored(kv::write_result{4, true, kv::no_revision, timestamp{9}}, "010401010900");
  CAF_CHECK_EQUAL(hex(encode(result)), "020401010900ac020172");
  const kv::commit_response committed{timestamp{9}, "r"};
  CAF_CHECK_EQUAL(hex(encode(committed)), "01090172");
  const kv::transaction_status status{kv::transaction_state::committed, timestamp{9}, {}, true, false, "r"};
  CAF_CHECK_EQUAL(hex(encode(status)), "030109000100017200");
  CAF_CHECK_EQUAL(hex(encode(kv::transaction_step{kv::commit_with_receipt{"r"}})), "0d000172");
}

CAF_TEST(the bytes of logins and rights are what they were) {
  CAF_CHECK_EQUAL(hex(encode(login{"ann", "n"})), "0003616e6e016e");
  CAF_CHECK_EQUAL(hex(encode(challenge{"nm", "s", 15})), "00026e6d01730f");
  CAF_CHECK_EQUAL(hex(encode(proof{"p"})), "000170");
  CAF_CHECK_EQUAL(hex(encode(verdict{"v"})), "000176");
  CAF_CHECK_EQUAL(hex(encode(access_request{300, access::add_user{"ann", sample_verifier}})), "00ac02" "00" "0003616e6e" "01" "0001730f016b016c");
  CAF_CHECK_EQUAL(hex(encode(access_request{9, access::give_rights{{{access::right::write, access::range_kind::prefix, "s/"}}, "web"}})),
                  "0009" "09" "00" "01" "00020302732f" "03776562");
  CAF_CHECK_EQUAL(hex(encode(access_request{9, access::show_access{}})), "0009" "0b" "00");
  const std::string record = "0003"
                             "01" "0003616e6e" "0103776562" "01000101016b" "00" "00" "ac02" "00" "05"
                             "01" "0003776562" "0100030000"
                             "01" "0003626f62ac02"
                             "07" "016b";
  check_stored(sample_record(), record);
  // From level 6 on, a user has the version 1, and ends with its two limits.
  check_stored(sample_record(), record.substr(0, 6) + "01" + record.substr(8, 42) + "000000" + record.substr(50));
  // From level 8 on, it has the version 2, and ends with its old secret and that secret's time.
  CAF_CHECK_EQUAL(hex(encode(sample_record(), 9)), record.substr(0, 6) + "02" + record.substr(8, 42) + "0000000000" + record.substr(50));
  // From level 10 on, it has the version 3, and ends with its ended logins.
  CAF_CHECK_EQUAL(hex(encode(sample_record())), record.substr(0, 6) + "03" + record.substr(8, 42) + "00000000000000" + record.substr(50));
  CAF_CHECK_EQUAL(hex(encode(access_request{9, access::add_secret{"ann", sample_verifier}})), "0009" "0f" "0003616e6e" "0001730f016b016c");
  CAF_CHECK_EQUAL(hex(encode(access_request{9, access::revoke_secret{"ann", true}})), "0009" "10" "0003616e6e" "01");
  // News and replies end with the uses of secrets.
  const access::secret_uses uses{5, 3, {{"ann", 1, 2}}};
  const access_news news{3, std::nullopt, uses};
  const access_reply reply{9, std::nullopt, {}, {}, access::use_report{uses, 7, {"n3"}}};
  const std::string used = "000503" "01" "0003616e6e0102", no_users = "00000000000000";
  CAF_CHECK_EQUAL(hex(encode(news)), "0103" "00" "01" + used);
  CAF_CHECK_EQUAL(hex(encode(reply)), "0109" "00" + no_users + "00" "01" "00" + used + "07" "01026e33");
}

CAF_TEST(the bytes of changes and sessions and locks are what they were) {
  const std::vector<std::string> requests{
      "0b000201700004ac0200a8c301900309000101",
      "0b0000016b01000003000000010000",
      "0c00016b0176000100000000004d904eac02",
      "0d0004004d904eac02",
      "0e0004004d904eac02",
      "0f000f5f5f6b6168756e613a6c6f636b3a6c004d904eac0205040203ac02c801904eac02016e",
      "10000f5f5f6b6168756e613a6c6f636b3a6cac024d0504",
      "11000f5f5f6b6168756e613a6c6f636b3a6cac02904e",
      "12000f5f5f6b6168756e613a6c6f636b3a6c",
      "080000008407070204018827034d0c000f5f5f6b6168756e613a6c6f636b3a6cac02",
  };
  const std::vector<std::string> responses{
      "0f00030000016b0601768827ac02010004010175000002016b060000de0200000003016c010000ac02000100ac02016e018827900300030000",
      "0f000000f403000000",
      "10000108ac02ac02",
      "1100ac02",
      "1200",
      "130001ac02c80100",
      "13000000000100ac02016e018827",
      "140001",
      "1500018827",
      "16000100ac02016e018827",
      "1700",
  };
  const auto check = [](const auto& samples, const std::vector<std::string>& expected) {
    // These are the bytes of format level 4, and samples of later levels follow.
    CAF_REQUIRE_GREATER_OR_EQUAL(samples.size(), expected.size());
    for (std::size_t i = 0; i < expected.size(); ++i) check_stored(samples[i], expected[i]);
  };
  check(coordination_operations(), requests);
  check(coordination_responses(), responses);
  const std::string without = "e807000000000000000000";
  const std::string sessions = "01" "00" "01" "004d904eac02882790030401" "06" "01" "004d016bac02" "01" "4e";
  kv::write_batch plain;
  plain.stamp = timestamp{1000};
  check_stored(plain, "00" + without);
  check_stored(batch_with_sessions(), "01" + without + sessions);
  auto after_outage = batch_with_sessions();
  after_outage.unserved_ms = 300;
  check_stored(after_outage, "02" + without + sessions + "ac02");
}

CAF_TEST(the bytes by which a member acts for a user are what they were) {
  CAF_CHECK_EQUAL(hex(encode(sample_acting)), "00" "03616e6e" "01" "ac02" "023566" "0831302e302e302e37");
}

CAF_TEST(the bytes of questions about leaderships are what they were) {
  CAF_CHECK_EQUAL(hex(encode(sample_question)), "00" "ac02" "02" "0005ac02" "000602");
  CAF_CHECK_EQUAL(hex(encode(leadership_answer{300, {partition_id{5}}})), "00" "ac02" "01" "05");
}

CAF_TEST(the bytes of ranges and locks of buckets are what they were) {
  check_grown(kv::get_by_bucket_request{.bucket = "b", .before = "k", .is_reversed = true}, "03", "016b01" "00");
  check_grown(kv::scan_by_prefix_request{.prefix = "p", .before = "k", .is_reversed = true}, "03", "016b01" "00");
  check_grown(routing::leader_setting{.zone = "z"}, "01", "017a");
}

CAF_TEST(the remarks in a stored answer of a script are skipped) {
  auto bytes = encode(kv::script_response{.line = 7});
  bytes.replace(bytes.size() - 1, 1, std::string("\x01\x00\x01m\x02\x03", 6));
  CAF_CHECK(decode<kv::script_response>(bytes).value() == kv::script_response{.line = 7});
}

CAF_TEST(the bytes of queued reservations and of the age of promises are what they were) {
  const kv::participant_reserve reserve{.reads = {{.key = "k", .lock = kv::lock_demand::shared}}, .mode = kv::reserve_mode::confirmed};
  CAF_CHECK_EQUAL(hex(encode(kv::participant_stop_waiting{true})), "01" "01");
  check_round_trip(reserve);
  const kv::vote verdict{.is_yes = true, .why = {}, .prepared = {}, .found = {{std::nullopt, 9, kv::lock_demand::exclusive, true}}};
  check_grown(verdict, "03", "01" "020009020100");
  check_round_trip(verdict);
  replica_report report;
  report.promise_age_ms = 300;
  report.promise_anchor = partition_id{7};
  report.received_snapshot_bytes = 5;
  report.long_committed = log_index{6};
  report.index_built_percent = 7;
  check_grown(report, "04", "ac0207" "0506" "0107");
  check_round_trip(report);
}

CAF_TEST(the bytes of reads without values and of tried locks are what they were) {
  const kv::participant_reserve reserve{.reads = {{.key = "k", .value_bytes_max = 5}}, .mode = kv::reserve_mode::tried};
  CAF_CHECK_EQUAL(hex(encode(reserve)), "01" "00" "01" "0200016b00000005" "03" "01");
  check_round_trip(reserve);
  const kv::read_answer found{std::nullopt, 9, kv::lock_demand::exclusive, true, 7};
  CAF_CHECK_EQUAL(hex(encode(found)), "020009020107");
  check_round_trip(found);
}

CAF_TEST(the bytes of held keys and last revisions are what they were) {
  const kv::exists_request exists{.key = "k", .as_of = timestamp{7}, .with_last_revision = true, .held = key_range{"a", "b"}};
  CAF_CHECK_EQUAL(hex(encode(exists)), "02" "016b" "00" "07" "01" "01" "00" "0161" "0162");
  check_round_trip(exists);
  const kv::read_clock_request clock{partition_id{5}, std::nullopt};
  CAF_CHECK_EQUAL(hex(encode(clock)), "01" "05" "00");
  check_round_trip(clock);
}

CAF_TEST(the bytes of reservations and of reads at followers are what they were) {
  const kv::version v{3, false, timestamp{8}, timestamp{9}, 0, "v"};
  const std::string version_bytes = "01" "0600080900" "0176" "00";
  const std::vector<kv::intended_write> writes{{kv::durability::persistent, "k", v}};
  const auto writes_bytes = "01" "0100016b" + version_bytes + "0000";
  check_grown(kv::participant_commit{{}, {}, timestamp{9}, 0, {partition_id{1}}, writes}, "01", writes_bytes);
  check_grown(kv::participant_resolve{timestamp{9}, writes}, "01", writes_bytes);
  check_grown(kv::transaction_record{{}, term_id{6}, timestamp{9}, {partition_id{1}}, writes}, "01", writes_bytes);
  check_grown(kv::transaction_status{kv::transaction_state::committed, timestamp{9}, {}, false, false, {}, writes}, "03", writes_bytes);
  check_grown(kv::vote{true, {}, timestamp{9}, 0, false, {std::nullopt, v}}, "03", "02" "00" "01" + version_bytes + "00");
  auto promise = sample_batch().transactions.prepared.front();
  promise.is_reservation = true;
  check_grown(promise, "01", "01");
  auto read = sample_requests().requests[1];
  read.is_for_follower = true;
  check_grown(read, "02", "01");

  const kv::participant_body question = kv::read_point_request{node_id{2}, partition_id{1}, term_id{300}};
  const kv::participant_response point = kv::read_point{log_index{300}, timestamp{9}, 4, 5, term_id{3}, log_index{7}};
  CAF_CHECK_EQUAL(hex(encode(question)), "0b00" "0201ac02");
  CAF_CHECK_EQUAL(hex(encode(point)), "0400" "ac020904050307");
}

CAF_TEST(the bytes of horizons and options of history and unreached members are what they were) {
  auto condition = sample_condition();
  condition.horizons = {{"p", 300, 1, 2, 3, 4, 5, 6}};
  condition.history_options = {7, 8};
  condition.unreached = {node_id{3}};
  condition.trouble_kinds = {"k"};
  condition.common_options = {"o"};
  CAF_CHECK(hex(encode(condition, 9)).ends_with("01" "000170ac02010203040506" "010107010800" "0103" "01016b" "01016f"));
  condition.inherited_options = {"i"};
  check_grown(condition, "06", "02010701080000" "0103" "01016b" "01016f" "010169");
  check_round_trip(condition);
}

CAF_TEST(grown classes end in what is new) {
  check_grown(forwarded_request{2, 3, true, sample_requests().requests[0], 300}, "01", "ac02");
  const std::vector<routing::acquaintance> known{{node_id{2}, 3}, {node_id{5}, 300, true, true}};
  const std::string known_bytes = "02" "0002030000" "0005ac020101";
  const welcome said{5, node_id{2}, 3, timestamp{4}, map_with_history(), 5, 6, known};
  check_grown(said, "01", known_bytes);
  CAF_CHECK_EQUAL(hex(encode(membership_request{9, routing::set_leaders{routing::leader_choice::gather}})), "0009" "06" "00" "02");
  CAF_CHECK_EQUAL(hex(encode(membership_request{9, routing::drain_member{"n2"}})), "0009" "07" "00" "026e32");
  CAF_CHECK_EQUAL(hex(encode(membership_request{9, routing::set_replication_factor{5}})), "0009" "08" "00" "05");
  CAF_CHECK_EQUAL(hex(encode(membership_request{9, routing::change_move{{}, {"h:1", true}}})), "0009" "09" "00" "000000000000" "00" "03683a31" "01" "000000");
  CAF_CHECK_EQUAL(hex(encode(membership_request{9, routing::set_leader_zone{"z"}})), "0009" "0a" "00" "017a");
  CAF_CHECK_EQUAL(hex(encode(relayed_order{node_id{2}, merge_files{}, "a", true})), "00" "02" "0200" "0161" "01");
  CAF_CHECK_EQUAL(hex(encode(introduction{known})), "00" + known_bytes);
  check_grown(routing::join_cluster{"n4", 4870, 300, true, node_id{300}}, "01", "ac02");
  check_grown(kv::observed_key{kv::durability::persistent, "l", true, 3, false, timestamp{9}, true, timestamp{300}}, "01", "ac02");
  const kv::version of_session{3, false, timestamp{9}, timestamp{9}, 0, "6", true};
  check_grown(of_session, "01", "01");
  check_grown(kv::listed_key{"k", "6", 3, 0, timestamp{9}, true}, "02", "01" "00");
  // It holds a class that has grown, too.
  const kv::intended_write written{kv::durability::persistent, "k", of_session, false, true};
  CAF_CHECK_EQUAL(hex(encode(written)), "01" "00" "016b" + hex(encode(of_session)) + "00" "01");
  check_round_trip(written);
  // A duration travels as the number of milliseconds.
  check_grown(kv::set_request{.key = "k", .value = "v", .expires = std::chrono::seconds(60)}, "01", "c0a907" "00");
  const auto asked = sample_requests().requests[1];
  check_grown(asked, "02", "00" "00");
  auto passed_on = asked;
  passed_on.origin = request_origin{300, 5, 4, 2};
  check_grown(passed_on, "02", "01" "00" "ac02" "05" "04" "02" "00");
  auto counted = sample_cluster_reply();
  counted.replicas.clear();
  counted.answered = {300, 5, 1};
  check_grown(counted, "04", "00" "ac02" "05" "01" "00" "00");
  check_grown(kv::vote{false, "gone", timestamp{9}, 0, true}, "03", "01" "00" "00");
  check_grown(kv::transaction_status{kv::transaction_state::aborted, {}, "gone", false, true}, "03", "01" "00" "00");
}

CAF_TEST(hostile bytes are errors and nothing worse) {
  check_hostile(sample_batch());
  for (const auto& op : transaction_operations()) check_hostile(op);
  for (const auto& op : coordination_operations()) check_hostile(op);
  for (const auto& response : coordination_responses()) check_hostile(response);
  check_hostile(batch_with_sessions());
  check_hostile(sample_requests());
  check_hostile(sample_replies());
  check_hostile(cluster_request{7, partition_id{3}});
  check_hostile(transfer_leader{partition_id{3}, node_id{2}});
  check_hostile(sample_cluster_reply());
  check_hostile(membership_request{7, routing::join_cluster{"n4", 4870, 300, true}});
  check_hostile(map_news{2, changed_map(), 7});
  check_hostile(group_report{partition_id{3}, 2, {node_id{1}, node_id{3}}, true, "no"});
  check_hostile(sample_peer_messages());
  check_hostile(sample_condition());
  check_hostile(login{"ann", "nonce"});
  check_hostile(challenge{"nonce", "salt", 15});
  for (const auto& what : access_commands()) check_hostile(access_request{7, what});
  check_hostile(access_reply{7, std::nullopt, sample_record(), {"n3"}});
  check_hostile(access_news{3, sample_record()});
  check_hostile(introduction{{{node_id{2}, 3}, {node_id{5}, 300, true}}});
  check_hostile(sample_question);
  check_hostile(sample_acting);
  check_hostile(welcome{1, node_id{2}, 3, timestamp{4}, routing::form_cluster({{"n1", "h:1"}, {"n2", "h:2"}}, 16, 1), 5, 6});
}

CAF_TEST(forged lengths and counts are refused before anything is allocated) {
  const std::string length_of_2_31("\x80\x80\x80\x80\x08", 5);
  CAF_CHECK(!decode<std::string>(length_of_2_31));
  CAF_CHECK(!decode<shared_bytes>(length_of_2_31));
  CAF_CHECK(!decode<std::vector<std::uint64_t>>(length_of_2_31));
  CAF_CHECK(!decode<std::vector<kv::mutation>>(length_of_2_31 + "abc"));
  CAF_CHECK(!decode<std::uint64_t>(std::string(10, '\xff')));
  CAF_CHECK(!decode<std::uint32_t>(encode(std::uint64_t{1} << 32)));
  CAF_CHECK(!decode<bool>(std::string("\x02", 1)));
  CAF_CHECK(!decode<errc>(std::string("\x00", 1)));
  CAF_CHECK(!decode<errc>(std::string("\x7f", 1)));
  CAF_CHECK(!decode<kv::operation>(std::string("\x20", 1)));
  CAF_CHECK(!decode<std::optional<bool>>(std::string("\x02", 1)));
}

CAF_TEST(older class versions are read and newer ones refused) {
  const auto old_bytes = encode(first_version{5});
  const auto read = decode<second_version>(old_bytes);
  CAF_REQUIRE(read.has_value());
  CAF_CHECK_EQUAL(read->a, 5u);
  CAF_CHECK_EQUAL(read->b, 7u);
  CAF_CHECK(!decode<first_version>(encode(second_version{5, 6})));
}

CAF_TEST(the bytes of what backups ask for are fixed) {
  const kv::set_request plain{.key = "k", .value = "v"};
  auto restored = plain;
  restored.restored = kv::restored_version{3, 5000};
  const std::string fields = "016b" "0176" "00" "00" "00" "00" "00" "00";
  CAF_CHECK_EQUAL(hex(encode(plain)), "01" + fields + "00");
  CAF_CHECK_EQUAL(hex(encode(restored)), "01" + fields + "01" "00" "06" "8827");
  CAF_CHECK_EQUAL(hex(encode(kv::mode_request{partition_id{5}, kv::partition_mode::read_only, true, timestamp{300}})), "01" "05" "0101" "01" "ac02" "00" "00" "00000000");
  CAF_CHECK_EQUAL(hex(encode(kv::mode_response{kv::partition_mode::restoring, {timestamp{9}, timestamp{8}}, 300})), "01" "02" "000908" "ac02" "00" "000000000000");
  const kv::verification_result verified{timestamp{7}, {node_id{2}}};
  const kv::mode_request stepping{.begins_verification = true, .verified = verified, .standby = {kv::standby_step::write, timestamp{8}, 9}};
  CAF_CHECK_EQUAL(hex(encode(stepping)), "01" "00000000" "01" "01" "00070102" "00050809");
  const kv::standby_state standby{true, timestamp{7}, timestamp{8}, 9, true};
  CAF_CHECK_EQUAL(hex(encode(kv::mode_response{.verification = timestamp{6}, .standby = standby})), "01" "00" "000000" "00" "06" "000107080901");
  replica_report report;
  report.digest = {timestamp{1}, timestamp{2}, 3, 4, true, false};
  report.verified = verified;
  report.standby = standby;
  report.standby_lag_ms = 5;
  check_grown(report, "04", "00010203040100" "00070102" "000107080901" "05" "0000" "000000");
  check_round_trip(stepping);
  check_round_trip(report);
  CAF_CHECK_EQUAL(hex(encode(kv::restore_request{{{.key = "k", .value = "v", .revision = 3, .expires_at_ms = 5000}}})),
                  "00" "01" "02" "016b" "0176" "06" "8827" "00" "00" "00");
  CAF_CHECK_EQUAL(hex(encode(access_request{9, access::save_access{}})), "0009" "0c" "00");
}
