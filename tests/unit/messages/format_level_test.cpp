// Frames of the previous release are read and written unchanged, and older programs get a clear refusal.
#define CAF_SUITE format_level
#include "caf/test/unit_test.hpp"

#include <fstream>
#include <map>
#include <sstream>

#include "core/kv/mvcc/write_batch.hpp"
#include "core/replica/logs/joint_entry.hpp"
#include "messages/access_messages.hpp"
#include "messages/codec/portable_archive.hpp"
#include "messages/connection/frame.hpp"
#include "messages/connection/handshake.hpp"
#include "messages/peer_protocol.hpp"
#include "messages/relayed_order.hpp"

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

CAF_TEST(frames of the previous release are read and written as they were) { check_golden_frames(format_level_min, 26, 5); }

CAF_TEST(a node of a lower format level than its cluster is refused and a client is admitted) {
  hello released{.version_max = format_level_min, .role = connection_role::node, .node = node_id{2}, .incarnation = 7};
  for (const format_level noted : {format_level_min, format_level{format_level_max + 1}}) {
    const auto map = map_at(noted);
    released.cluster_id = map.cluster_id;
    const auto verdict = check_hello(released, {map, node_id{1}});
    CAF_CHECK_EQUAL(verdict.has_value(), noted == format_level_min);
    CAF_CHECK(verdict.has_value() || verdict.error().is_final);

    auto client = released;
    client.role = connection_role::client;
    client.client_id = 5;
    CAF_CHECK_EQUAL(check_hello(client, {map, node_id{1}}).value_or(0), format_level_min);
  }
}

CAF_TEST(programs older than the previous release are told to upgrade) {
  const auto map = map_at(format_level_min);
  for (const auto role : {connection_role::client, connection_role::node}) {
    const hello older{
        .version_min = 1, .version_max = format_level_min - 1, .role = role, .cluster_id = map.cluster_id, .node = node_id{2}};
    const auto verdict = check_hello(older, {map, node_id{1}});
    CAF_REQUIRE(!verdict.has_value());
    CAF_CHECK(verdict.error().is_final);
    CAF_CHECK(verdict.error().reason.message.ends_with(
        "is older than release 0.4.0, which is the oldest that the cluster serves; upgrade it"));
  }
}

CAF_TEST(the refusal of an older node is given its remedy) {
  const refusal said{{errc::invalid_argument, "no common protocol version: this node speaks 1 to 8, the other side 9 to 9"},
                     true};
  CAF_CHECK(is_by_outdated_node(said));
  CAF_CHECK_EQUAL(explained(said, "the node at n2:2070").message,
                  "the node at n2:2070 runs a release older than 0.4.0, to which this program does not speak; stop all such "
                  "nodes, and upgrade them");
  const auto other = refusal_of_lost_data("n1");
  CAF_CHECK(!is_by_outdated_node(other) && explained(other, "n2:2070") == other.reason);
}

CAF_TEST(a node whose cluster may have older members is not spoken to) {
  welcome said{.version = format_level_min, .node = node_id{1}, .now = {}, .map = map_at(format_level_min - 1)};
  CAF_CHECK(check_welcome(said).value_or("").starts_with("its cluster has not finished the upgrade to 0.4.0"));
  // All members have spoken the level, and refuse those that do not.
  said.map.noted_level = format_level_min;
  CAF_CHECK_EQUAL(check_welcome(said).value_or(""), "");
}
