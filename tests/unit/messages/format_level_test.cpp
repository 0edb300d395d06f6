// Data of released programs can be read, and data for them has the bytes they know.
#define CAF_SUITE format_level
#include "caf/test/unit_test.hpp"

#include <fstream>
#include <map>
#include <sstream>

#include "core/kv/mvcc/write_batch.hpp"
#include "core/replica/logs/joint_entry.hpp"
#include "messages/access_messages.hpp"
#include "messages/codec/known_answers.hpp"
#include "messages/codec/portable_archive.hpp"
#include "messages/connection/frame.hpp"
#include "messages/connection/handshake.hpp"
#include "messages/peer_protocol.hpp"
#include "messages/relayed_order.hpp"
#include "tests/fuzz/message_samples.hpp"

using namespace kahuna;
using namespace kahuna::messages;

namespace {

// Made by tests/golden/make.py with programs of this level.
std::string golden_frames(format_level level) {
  std::ifstream in(KAHUNA_SOURCE_DIR "/tests/golden/level-" + std::to_string(level) + "/frames.bin", std::ios::binary);
  std::ostringstream bytes;
  bytes << in.rdbuf();
  return bytes.str();
}

// Whether it is read completely, and written unchanged for that level.
template <class Body>
bool comes_back(std::string_view body, format_level level) {
  const auto read = decode<Body>(body);
  return read && encode(*read, level) == body;
}

bool comes_back(const frame& f, format_level level) {
  switch (f.kind) {
    case frame_kind::hello:
      return comes_back<hello>(f.body, level);
    case frame_kind::welcome:
      return comes_back<welcome>(f.body, level);
    case frame_kind::refusal:
      return comes_back<refusal>(f.body, level);
    case frame_kind::ping:
      return comes_back<ping>(f.body, level);
    case frame_kind::pong:
      return comes_back<pong>(f.body, level);
    case frame_kind::client_requests:
      return comes_back<client_requests>(f.body, level);
    case frame_kind::client_replies:
      return comes_back<client_replies>(f.body, level);
    case frame_kind::leaders:
      return comes_back<leaders>(f.body, level);
    case frame_kind::cluster_request:
      return comes_back<cluster_request>(f.body, level);
    case frame_kind::cluster_reply:
      return comes_back<cluster_reply>(f.body, level);
    case frame_kind::transfer_leader:
      return comes_back<transfer_leader>(f.body, level);
    case frame_kind::membership_request:
      return comes_back<membership_request>(f.body, level);
    case frame_kind::membership_reply:
      return comes_back<membership_reply>(f.body, level);
    case frame_kind::map_news:
      return comes_back<map_news>(f.body, level);
    case frame_kind::peer_messages:
      return comes_back<peer_messages>(f.body, level);
    case frame_kind::forwarded_requests:
      return comes_back<forwarded_requests>(f.body, level);
    case frame_kind::forwarded_replies:
      return comes_back<forwarded_replies>(f.body, level);
    case frame_kind::group_order:
      return comes_back<group_order>(f.body, level);
    case frame_kind::group_report:
      return comes_back<group_report>(f.body, level);
    case frame_kind::merge_files:
      return comes_back<merge_files>(f.body, level);
    case frame_kind::node_condition:
      return comes_back<node_condition>(f.body, level);
    case frame_kind::login:
      return comes_back<login>(f.body, level);
    case frame_kind::challenge:
      return comes_back<challenge>(f.body, level);
    case frame_kind::proof:
      return comes_back<proof>(f.body, level);
    case frame_kind::verdict:
      return comes_back<verdict>(f.body, level);
    case frame_kind::access_request:
      return comes_back<access_request>(f.body, level);
    case frame_kind::access_reply:
      return comes_back<access_reply>(f.body, level);
    case frame_kind::access_news:
      return comes_back<access_news>(f.body, level);
    case frame_kind::introduction:
      return comes_back<introduction>(f.body, level);
    case frame_kind::leadership_question:
      return comes_back<leadership_question>(f.body, level);
    case frame_kind::leadership_answer:
      return comes_back<leadership_answer>(f.body, level);
    case frame_kind::relayed_order:
      return comes_back<relayed_order>(f.body, level);
    case frame_kind::act_for:
      return comes_back<act_for>(f.body, level);
  }
  return false;
}

void check_command(std::string_view payload, format_level level, std::map<std::string, int>& seen) {
  if (replica::is_joint(payload)) {
    const auto parts = replica::parts_of(payload);
    CAF_REQUIRE(parts.has_value());
    std::string again;
    for (const auto& part : *parts) {
      check_command(part.payload, level, seen);
      replica::append_part(again, part);
    }
    CAF_CHECK(again == payload);
    ++seen["joint entries"];
  } else if (replica::is_leave(payload)) {
    CAF_CHECK(replica::leave_payload(replica::members_of_leave(payload), replica::is_leave_with_keys(payload)) == payload);
    ++seen["leaves"];
  } else if (replica::is_copy(payload)) {
    // A withdrawal has no keys.
    if (payload != replica::withdrawal_payload()) check_command(replica::part_of_copy(payload).batch, level, seen);
    ++seen["copies of ephemeral keys"];
  } else {
    CAF_CHECK(comes_back<kv::write_batch>(payload, level));
    ++seen["commands"];
  }
}

// Entries and snapshots have formats of their own.
void check_payloads(const frame& f, format_level level, std::map<std::string, int>& seen) {
  const auto sent = decode<peer_messages>(f.body);
  CAF_REQUIRE(sent.has_value());
  for (const auto& envelope : sent->envelopes) {
    if (const auto* append = std::get_if<raft::append_request>(&envelope.body)) {
      for (const auto& entry : append->entries) {
        if (entry.kind == raft::entry_kind::command) {
          check_command(entry.payload.view(), level, seen);
        } else if (entry.kind == raft::entry_kind::configuration) {
          const auto members = raft::decode_configuration(entry.payload.view());
          CAF_CHECK(members && raft::encode_configuration(*members) == entry.payload);
          ++seen["configurations"];
        }
      }
    }
    if (std::holds_alternative<raft::install_snapshot_request>(envelope.body)) ++seen["snapshots"];
  }
}

routing::partition_map map_at(format_level level) {
  auto map = routing::form_cluster({{"n1", "h:1"}, {"n2", "h:2"}}, 2, 2);
  map.noted_level = map.level = level;
  return map;
}

void check_golden_frames(format_level level, std::size_t kinds_expected, std::size_t payloads_expected) {
  const auto bytes = golden_frames(level);
  frame_reader reader(frame_bytes_max(1 << 20));
  reader.feed(bytes.data(), bytes.size());
  std::map<int, int> kinds;
  std::map<std::string, int> payloads;
  while (const auto f = reader.next()) {
    if (!comes_back(*f, level))
      CAF_ERROR("level " << level << ": a frame of kind " << static_cast<int>(f->kind) << " does not come back: number "
                         << kinds[static_cast<int>(f->kind)]);
    ++kinds[static_cast<int>(f->kind)];
    if (f->kind == frame_kind::peer_messages) check_payloads(*f, level, payloads);
  }
  CAF_CHECK(!reader.failure());
  CAF_CHECK_EQUAL(kinds.size(), kinds_expected);
  CAF_CHECK_EQUAL(payloads.size(), payloads_expected);
}

}  // namespace

CAF_TEST(frames of released programs are read and written as they were) {
  check_golden_frames(1, 19, 3);
  check_golden_frames(2, 21, 3);
  check_golden_frames(3, 22, 2);
  check_golden_frames(4, 24, 2);
  check_golden_frames(5, 27, 2);
  check_golden_frames(6, 26, 3);
  check_golden_frames(7, 28, 4);
  check_golden_frames(8, 28, 6);
  check_golden_frames(9, 26, 5);
}

CAF_TEST(fields that a format level lacks are left out or converted) {
  cluster_reply reply;
  reply.conditions.push_back({node_id{2}, {"the disk is full"}, 2});
  CAF_CHECK_EQUAL(decode<cluster_reply>(encode(reply, 1))->conditions.size(), 0u);
  CAF_CHECK(decode<cluster_reply>(encode(reply, 2))->conditions == reply.conditions);
  node_condition secured{node_id{2}, {}, 3};
  secured.openness = openness::secured;
  secured.certificate_until_ms = 300;
  CAF_CHECK(decode<node_condition>(encode(secured, 3)).value() == secured);
  CAF_CHECK((decode<node_condition>(encode(secured, 2)).value() == node_condition{node_id{2}, {}, 3}));
  const forwarded_request forwarded{2, 3, true, {}, 300};
  for (format_level level = format_level_first; level <= 3; ++level)
    CAF_CHECK(decode<forwarded_request>(encode(forwarded, level))->lost_at_ms == (level >= 3 ? 300u : 0u));
  CAF_CHECK(decode<routing::partition_map>(encode(map_at(2), 1)).value() == map_at(1));
  CAF_CHECK(decode<routing::partition_map>(encode(map_at(2), 2)).value() == map_at(2));
  const error refused{errc::read_only, "the disks are full"};
  const auto code_at = [&](format_level level) { return decode<refusal>(encode(refusal{refused, false}, level))->reason.code; };
  CAF_CHECK(code_at(1) == errc::unavailable);
  CAF_CHECK(code_at(2) == errc::read_only);
  const auto newest_at = [](errc code, format_level level) {
    return decode<refusal>(encode(refusal{{code, "no"}, false}, level))->reason.code;
  };
  CAF_CHECK(newest_at(errc::lost, 3) == errc::aborted);
  CAF_CHECK(newest_at(errc::lost, 4) == errc::lost);
  CAF_CHECK(newest_at(errc::history_collected, 3) == errc::unavailable);
  CAF_CHECK(newest_at(errc::history_collected, 4) == errc::history_collected);
}

CAF_TEST(each frame has the format level that introduced it) {
  const std::map<int, format_level> newer{{6, 3},  {7, 3},  {8, 3},  {9, 3},  {19, 2}, {25, 2}, {26, 3},
                                          {27, 3}, {28, 3}, {29, 5}, {30, 5}, {31, 5}, {32, 5}};
  for (int number = 1; number <= 32; ++number) {
    const auto row = newer.find(number);
    CAF_CHECK_EQUAL(level_of(static_cast<frame_kind>(number)), row == newer.end() ? format_level_first : row->second);
  }
}

CAF_TEST(a node of a lower format level than its cluster is refused and a client is admitted) {
  hello released;
  released.version_max = 1;
  released.role = connection_role::node;
  released.node = node_id{2};
  released.incarnation = 7;
  released.election_timeout_ms = 300;
  for (const auto noted : {format_level{1}, format_level{2}}) {
    const auto map = map_at(noted);
    released.cluster_id = map.cluster_id;
    const auto verdict = check_hello(released, {map, node_id{1}, 300});
    CAF_CHECK_EQUAL(std::holds_alternative<refusal>(verdict), noted == 2);
    if (noted == 2) CAF_CHECK(std::get<refusal>(verdict).is_final);
    auto client = released;
    client.role = connection_role::client;
    client.client_id = 5;
    const auto taken = check_hello(client, {map, node_id{1}, 300});
    const auto* version = std::get_if<std::uint16_t>(&taken);
    CAF_CHECK(version != nullptr && *version == 1);
  }
}

CAF_TEST(answers that a format level lacks are recognized) {
  const std::vector<kv::operation_response> new_answers{kv::add_response{},
                                                        kv::several_response{{kv::get_response{}, kv::add_response{}}},
                                                        kv::commit_refusal{0, kv::add_response{}}};
  const std::vector<kv::operation_response> old_answers{error{}, kv::delete_response{},
                                                        kv::several_response{{kv::get_response{}}}, kv::several_response{},
                                                        kv::commit_refusal{0, kv::set_response{}}};
  for (format_level level = format_level_first; level <= format_level_max; ++level) {
    for (const auto& answer : new_answers) CAF_CHECK_EQUAL(is_known_at(level, answer), level >= 3);
    constexpr std::size_t known_at_level_4 = 24;
    for (const auto& answer : fuzz::coordination_responses())
      CAF_CHECK_EQUAL(is_known_at(level, answer), level >= (answer.index() < known_at_level_4 ? 4 : 5));
    for (const auto& answer : old_answers) {
      CAF_CHECK(is_known_at(level, answer));
      CAF_CHECK(!encode(answer, level).empty());
    }
  }
}
