// The kinds of frames: which peers may send each, and with which right.
//
// The receiver checks this before it reads the body, and closes the connection on a violation.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <optional>

#include "core/access/access_record.hpp"
#include "messages/client_protocol.hpp"

namespace kahuna::messages {

// The peer of a connection.
enum class frame_sender : std::uint8_t {
  // The peer has dialed this side,
  newcomer,     // and has not said hello
  judged_node,  // and has said hello, which is being checked
  client,       // and was welcomed
  node,         // and was welcomed
  // This side has dialed the peer,
  greeted_node,    // which has not answered the hello yet
  node_of_client,  // as a client, and was welcomed
  node_of_node,    // as a node, and was welcomed
};

class frame_senders {
 public:
  constexpr frame_senders(std::initializer_list<frame_sender> senders) {
    for (const auto sender : senders) bits_ |= 1u << static_cast<unsigned>(sender);
  }
  constexpr bool contains(frame_sender sender) const { return (bits_ >> static_cast<unsigned>(sender) & 1u) != 0; }
  constexpr bool is_empty() const { return bits_ == 0; }

 private:
  unsigned bits_ = 0;
};

struct frame_row {
  frame_kind kind;
  frame_senders from;
  // The right that a client needs for the whole frame. Without one a login is enough, or the contents are checked
  // (core/access/needs.hpp).
  std::optional<access::right> right{};
};

// By number, from 1 on.
inline constexpr auto frame_rows = [] {
  using enum frame_sender;
  return std::to_array<frame_row>({
      {frame_kind::hello, {newcomer}},
      {frame_kind::welcome, {greeted_node}},
      {frame_kind::refusal, {greeted_node}},
      {frame_kind::ping, {client, node}},
      {frame_kind::pong, {node_of_client, node_of_node}},
      {frame_kind::login, {newcomer}},
      {frame_kind::challenge, {greeted_node}},
      {frame_kind::proof, {newcomer}},
      {frame_kind::verdict, {greeted_node}},
      {frame_kind::client_requests, {client}},
      {frame_kind::client_replies, {node_of_client}},
      {frame_kind::leaders, {node, node_of_client}},
      {frame_kind::cluster_request, {client}, access::right::observe},
      {frame_kind::cluster_reply, {node_of_client, node_of_node}},
      {frame_kind::transfer_leader, {client}, access::right::operate},
      {frame_kind::membership_request, {client}},
      {frame_kind::membership_reply, {node_of_client, node_of_node}},
      {frame_kind::map_news, {node, node_of_client}},
      {frame_kind::merge_files, {client}, access::right::operate},
      {frame_kind::peer_messages, {node}},
      {frame_kind::forwarded_requests, {node}},
      {frame_kind::forwarded_replies, {node}},
      {frame_kind::group_order, {node}},
      {frame_kind::group_report, {node}},
      {frame_kind::node_condition, {node}},
      {frame_kind::access_request, {client}},
      {frame_kind::access_reply, {node_of_client, node_of_node}},
      {frame_kind::access_news, {node}},
      {frame_kind::introduction, {judged_node, node, greeted_node}},
      {frame_kind::leadership_question, {node}},
      {frame_kind::leadership_answer, {node_of_node}},
      {frame_kind::act_for, {newcomer}},
      {frame_kind::relayed_order, {client, node}},
  });
}();

constexpr frame_row row_of(frame_kind kind) {
  const auto index = static_cast<std::size_t>(kind) - 1;
  return index < frame_rows.size() ? frame_rows[index] : frame_row{kind, {}};
}

static_assert(std::all_of(frame_rows.begin(), frame_rows.end(),
                          [](const frame_row& row) { return row_of(row.kind).kind == row.kind; }));

// Empty: no frame has this number.
constexpr frame_senders senders_of(frame_kind kind) { return row_of(kind).from; }
constexpr bool may_send(frame_sender sender, frame_kind kind) { return senders_of(kind).contains(sender); }
constexpr std::optional<access::right> right_for(frame_kind kind) { return row_of(kind).right; }

}  // namespace kahuna::messages
