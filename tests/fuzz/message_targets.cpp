// What comes from the network: frames, the handshake, and the body of every kind of frame.
#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <variant>

#include "core/access/needs.hpp"
#include "core/access/rights.hpp"
#include "core/base/prng.hpp"
#include "core/api/operation_routing.hpp"
#include "messages/connection/frame.hpp"
#include "messages/connection/handshake.hpp"
#include "messages/connection/large_frame.hpp"
#include "messages/relayed_order.hpp"
#include "tests/fuzz/byte_source.hpp"
#include "tests/fuzz/codec_check.hpp"
#include "tests/fuzz/fuzz_target.hpp"
#include "tests/fuzz/message_samples.hpp"

namespace kahuna::fuzz {

namespace {

using namespace messages;

// --- bodies -------------------------------------------------------------------------------------------------------

template <class Body>
void fuzz_body(std::string_view input) {
  static_cast<void>(checked_decode<Body>(input));
}

// What a gateway asks of a request before a partition judges it.
void look_at(const client_request& request) {
  static const auto map = sample_map();
  const auto partition = kv::partition_of(map, request.op);
  KAHUNA_CHECK(!partition || partition->value < map.partitions);
  static_cast<void>(kv::payload_bytes(request.op) + (kv::is_write(request.op) ? 1 : 0) +
                    static_cast<std::size_t>(kv::space_of(request.op)));
}

void fuzz_client_requests(std::string_view input) {
  const auto body = checked_decode<client_requests>(input);
  if (!body) return;
  for (const auto& request : body->requests) look_at(request);
}

void fuzz_forwarded_requests(std::string_view input) {
  const auto body = checked_decode<forwarded_requests>(input);
  if (!body) return;
  for (const auto& forwarded : body->requests) look_at(forwarded.request);
}

template <auto sample>
std::vector<std::string> encoded_sample() {
  return {encode(sample()), encode(decltype(sample()){})};
}

ping sample_ping() { return {300}; }
pong sample_pong() { return {300, timestamp{5}}; }
cluster_request sample_cluster_request() { return {300, partition_id{5}}; }
node_condition sample_node_condition() {
  node_condition condition{node_id{2}, {"the disk is full"}, 2, routing::disk_room::full, 300 << 20, {false, 2, 900 << 20, 80 << 20}, 1'700'000'000'000};
  condition.led = {300, 5, {{partition_id{5}, 900, true}}};
  return condition;
}
transfer_leader sample_transfer_leader() { return {partition_id{5}, node_id{2}}; }
login sample_login() { return {"ann", std::string(24, 'n')}; }
challenge sample_challenge() { return {std::string(48, 'n'), std::string(16, 's'), 15}; }
proof sample_proof() { return {std::string(32, 'p')}; }
verdict sample_verdict() { return {std::string(32, 'v')}; }
introduction sample_introduction() { return {{{node_id{1}, ~std::uint64_t{0}}, {node_id{300}, 5, true}}}; }
access_news sample_access_news() { return {300, sample_access_record()}; }
access_reply sample_access_reply() { return {300, error{errc::permission_denied, "not yours"}, sample_access_record(), {"n3"}}; }

relayed_order sample_relayed_order() { return {node_id{2}, membership_request{9, routing::change_move{{}, {"h:1", true}}}, "ann", true}; }
act_for sample_act_for() { return {"ann", shown_by::password, 1'700'000'000'000, "5f", "10.0.0.7"}; }

leadership_question sample_leadership_question() { return {300, {{partition_id{5}, term_id{300}}, {partition_id{6}, term_id{2}}}}; }
leadership_answer sample_leadership_answer() { return {300, {partition_id{5}}}; }

// Whatever is asked, the answer is about it.
void fuzz_leadership_question(std::string_view input) {
  const auto asked = checked_decode<leadership_question>(input);
  if (!asked) return;
  raft::ready news;
  news.role = raft::role_change{raft::role_kind::follower, term_id{2}, node_id{1}, {}};
  raft::replica_states own;
  own.take(partition_id{5}, news);
  const auto said = own.answer(*asked);
  KAHUNA_CHECK(said.number == asked->number && said.unconfirmed.size() <= asked->led.size());
  for (const auto& led : asked->led) {
    const bool is_confirmed = std::find(said.unconfirmed.begin(), said.unconfirmed.end(), led.partition) == said.unconfirmed.end();
    KAHUNA_CHECK(!is_confirmed || (led.partition == partition_id{5} && led.term >= term_id{2}));
  }
}

std::vector<std::string> access_request_seeds() {
  std::vector<std::string> seeds;
  for (auto& command : access_commands()) seeds.push_back(encode(access_request{300, std::move(command)}));
  return seeds;
}

// What a gateway asks before the command is done: nothing of it is free for everybody but one's own login and the view.
void fuzz_access_request(std::string_view input) {
  const auto body = checked_decode<access_request>(input);
  if (!body) return;
  const auto wanted = access::needs_of(body->what, "ann");
  const auto is_own = [](const auto* command) { return command != nullptr && command->name == "ann"; };
  const bool is_free = std::holds_alternative<access::show_access>(body->what) || is_own(std::get_if<access::set_login>(&body->what)) ||
                       is_own(std::get_if<access::add_secret>(&body->what)) || is_own(std::get_if<access::revoke_secret>(&body->what)) ||
                       is_own(std::get_if<access::log_out>(&body->what));
  KAHUNA_CHECK(wanted.empty() == is_free);
}

// Whatever record a node tells of, it can be judged by, and gives the names in it no more than it says.
void fuzz_access_news(std::string_view input) {
  const auto body = checked_decode<access_news>(input);
  if (!body || !body->record || !access::is_well_formed(*body->record)) return;
  const auto nobody = access::rights::of(*body->record, "nobody at all");
  KAHUNA_CHECK(!nobody.may({access::right::admin}) && !nobody.may({access::right::read, access::range_kind::key, "k"}));
  for (const auto& user : body->record->users) {
    const auto rights = access::rights::of(*body->record, user.name);
    KAHUNA_CHECK(!rights.may(access::need_of_nodes));
    if (user.is_disabled && user.name != access::administrator) KAHUNA_CHECK(!rights.may({access::right::observe}));
  }
}

// --- frames -------------------------------------------------------------------------------------------------------

using cut_frame = std::pair<frame_kind, std::string>;

struct cut_bytes {
  std::vector<cut_frame> frames;
  bool is_malformed = false;
  bool has_rest = false;
};

std::uint64_t number_at(std::string_view bytes, std::size_t at) {
  std::uint64_t number = 0;
  for (std::size_t i = 4; i-- > 0;) number = number * 256 + static_cast<std::uint8_t>(bytes[at + i]);
  return number;
}

cut_bytes cut_whole(std::string_view bytes, std::uint32_t bound) {
  static constexpr std::uint8_t kinds[] = {1,  2,  3,  4,  5,  6,  7,  8,  9,  10, 11, 12, 13, 14,
                                           15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26, 27, 28,
                                           29, 30, 31, 32};
  cut_bytes cut;
  cut_frame in_parts;
  std::uint64_t missing = 0;  // of that one
  while (bytes.size() >= 4) {
    const bool is_part = static_cast<std::uint8_t>(bytes[3]) >= 128;
    const auto length = number_at(bytes, 0) % (std::uint64_t{1} << 31);
    cut.is_malformed = length == 0 || length > bound ||
                       (bytes.size() > 4 &&
                        std::find(std::begin(kinds), std::end(kinds), static_cast<std::uint8_t>(bytes[4])) == std::end(kinds));
    if (cut.is_malformed || bytes.size() < 4 + length) break;
    cut_frame found{static_cast<frame_kind>(bytes[4]), bytes.substr(5, length - 1)};
    bytes.remove_prefix(4 + length);
    if (is_part) {
      cut.is_malformed = found.second.size() < 5;
      if (cut.is_malformed) break;
      const auto rest = number_at(found.second, 0);
      found.second.erase(0, 4);
      const auto whole = found.second.size() + rest;
      cut.is_malformed = missing == 0 ? whole >= bound : whole != missing || found.first != in_parts.first;
      if (cut.is_malformed) break;
      if (missing == 0) in_parts = {found.first, ""};
      in_parts.second += found.second;
      missing = rest;
      if (missing != 0) continue;
      found = std::move(in_parts);
    }
    cut.frames.push_back(std::move(found));
  }
  cut.has_rest = !bytes.empty() || missing != 0;
  return cut;
}

// The first two bytes say how the rest arrives. The reader finds what a glance at the whole finds.
void fuzz_frames(std::string_view input) {
  byte_source source(input);
  prng dice(source.take_byte());
  const std::size_t part_bytes_max = 1 + source.take_byte();
  const auto bytes = source.rest();
  const auto expected = cut_whole(bytes, handshake_frame_bytes_max);

  // Two buffers that double, the second one for what comes in parts, and the text of an error.
  constexpr allocation_bound reading_bound{8, 1024};
  std::vector<std::string_view> parts;
  for (auto rest = bytes; !rest.empty(); rest.remove_prefix(parts.back().size()))
    parts.push_back(rest.substr(0, dice.between(1, part_bytes_max)));
  std::size_t count = 0;
  const auto reader = read_within(reading_bound, bytes.size(), [&] {
    frame_reader reading(handshake_frame_bytes_max);
    for (const auto part : parts) {
      reading.feed(part.data(), part.size());
      while (const auto frame = reading.next()) {
        KAHUNA_CHECK(count < expected.frames.size() && frame->kind == expected.frames[count].first &&
                         frame->body == expected.frames[count].second,
                     count);
        ++count;
      }
    }
    return reading;
  });
  KAHUNA_CHECK(count == expected.frames.size(), count, expected.frames.size());
  KAHUNA_CHECK(reader.failure().has_value() == expected.is_malformed);
  KAHUNA_CHECK(expected.is_malformed || reader.has_partial_frame() == expected.has_rest);
}

std::vector<std::string> frame_seeds() {
  std::string conversation;
  append_frame(conversation, frame_kind::hello, sample_client_hello());
  append_frame(conversation, frame_kind::client_requests, sample_requests());
  append_frame(conversation, frame_kind::ping, sample_ping());
  append_frame(conversation, frame_kind::cluster_request, sample_cluster_request());
  append_frame(conversation, frame_kind::transfer_leader, sample_transfer_leader());
  std::vector<std::string> seeds;
  // A large frame: its parts stand between others.
  std::vector<char> parts;
  large_frame large(frame_kind::client_requests, std::make_shared<const client_requests>(sample_requests()), format_level_max);
  while (!large.is_sent()) {
    large.append_part(parts, 40);
    append_frame(parts, frame_kind::ping, sample_ping());
  }
  conversation.append(parts.begin(), parts.end());
  for (const auto* split : {"\x01\x01", "\x02\x07", "\x03\xff"}) seeds.push_back(split + conversation);
  return seeds;
}

// --- the handshake ------------------------------------------------------------------------------------------------

// The first frame of a connection, as either side takes it.
void fuzz_handshake(std::string_view input) {
  frame_reader reader(handshake_frame_bytes_max);
  reader.feed(input.data(), input.size());
  const auto first = reader.next();
  if (!first) return;
  if (first->kind == frame_kind::welcome) {
    if (const auto said = checked_decode<welcome>(first->body)) {
      const auto complaint = check_welcome(*said);
      KAHUNA_CHECK(!complaint || !complaint->empty());
    }
    return;
  }
  if (first->kind != frame_kind::hello) return;
  const auto said = checked_decode<hello>(first->body);
  if (!said) return;
  static const auto map = sample_map();
  const auto verdict = check_hello(*said, {map, node_id{1}});
  if (!verdict) {
    KAHUNA_CHECK(verdict.error().is_final && !verdict.error().reason.message.empty());
    return;
  }
  const auto version = *verdict;
  KAHUNA_CHECK(version >= std::max(protocol_version_min, said->version_min) &&
                   version <= std::min(protocol_version_max, said->version_max),
               version);
  KAHUNA_CHECK(said->magic == hello::magic_value);
  if (said->role == connection_role::client)
    KAHUNA_CHECK(said->client_id != 0 && (said->cluster_id == 0 || said->cluster_id == map.cluster_id));
  else
    KAHUNA_CHECK(
        said->cluster_id == map.cluster_id && said->node >= node_id{2} && said->incarnation != 0 && said->zone.size() <= zone_bytes_max,
        said->node);
}

std::vector<std::string> handshake_seeds() {
  std::vector<std::string> seeds(4);
  append_frame(seeds[0], frame_kind::hello, sample_client_hello());
  append_frame(seeds[1], frame_kind::hello, sample_node_hello());
  append_frame(seeds[2], frame_kind::welcome, sample_welcome());
  append_frame(seeds[3], frame_kind::refusal, sample_refusal());
  return seeds;
}

}  // namespace

std::vector<fuzz_target> message_targets() {
  return {{"frames", fuzz_frames, frame_seeds},
          {"handshake", fuzz_handshake, handshake_seeds},
          {"hello", fuzz_body<hello>, encoded_sample<sample_node_hello>},
          {"welcome", fuzz_body<welcome>, encoded_sample<sample_welcome>},
          {"refusal", fuzz_body<refusal>, encoded_sample<sample_refusal>},
          {"ping", fuzz_body<ping>, encoded_sample<sample_ping>},
          {"pong", fuzz_body<pong>, encoded_sample<sample_pong>},
          {"client_requests", fuzz_client_requests, encoded_sample<sample_requests>},
          {"client_replies", fuzz_body<client_replies>, encoded_sample<sample_replies>},
          {"leaders", fuzz_body<leaders>, encoded_sample<sample_leaders>},
          {"cluster_request", fuzz_body<cluster_request>, encoded_sample<sample_cluster_request>},
          {"transfer_leader", fuzz_body<transfer_leader>, encoded_sample<sample_transfer_leader>},
          {"membership_request", fuzz_body<membership_request>, encoded_sample<sample_membership_request>},
          {"membership_reply", fuzz_body<membership_reply>, encoded_sample<sample_membership_reply>},
          {"map_news", fuzz_body<map_news>, encoded_sample<sample_map_news>},
          {"group_order", fuzz_body<group_order>, encoded_sample<sample_group_order>},
          {"group_report", fuzz_body<group_report>, encoded_sample<sample_group_report>},
          {"node_condition", fuzz_body<node_condition>, encoded_sample<sample_node_condition>},
          {"cluster_reply", fuzz_body<cluster_reply>, encoded_sample<sample_cluster_reply>},
          {"peer_messages", fuzz_body<peer_messages>, encoded_sample<sample_peer_messages>},
          {"forwarded_requests", fuzz_forwarded_requests, encoded_sample<sample_forwarded_requests>},
          {"forwarded_replies", fuzz_body<forwarded_replies>, encoded_sample<sample_forwarded_replies>},
          {"login", fuzz_body<login>, encoded_sample<sample_login>},
          {"challenge", fuzz_body<challenge>, encoded_sample<sample_challenge>},
          {"proof", fuzz_body<proof>, encoded_sample<sample_proof>},
          {"verdict", fuzz_body<verdict>, encoded_sample<sample_verdict>},
          {"access_request", fuzz_access_request, access_request_seeds},
          {"access_reply", fuzz_body<access_reply>, encoded_sample<sample_access_reply>},
          {"access_news", fuzz_access_news, encoded_sample<sample_access_news>},
          {"introduction", fuzz_body<introduction>, encoded_sample<sample_introduction>},
          {"leadership_question", fuzz_leadership_question, encoded_sample<sample_leadership_question>},
          {"leadership_answer", fuzz_body<leadership_answer>, encoded_sample<sample_leadership_answer>},
          {"act_for", fuzz_body<act_for>, encoded_sample<sample_act_for>},
          {"relayed_order", fuzz_body<relayed_order>, encoded_sample<sample_relayed_order>}};
}

}  // namespace kahuna::fuzz
