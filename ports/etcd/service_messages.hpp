// The messages of etcd's API that only the HTTP port reads or writes.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/etcd/messages.hpp"

namespace kahuna::ports::etcd {

using kahuna::etcd::key_value;
using kahuna::etcd::response_header;
using protobuf::text;

struct empty_request {
  KAHUNA_PROTOBUF()
};

struct range_stream_response {
  std::optional<kahuna::etcd::range_response> range_response{};

  KAHUNA_PROTOBUF((1, range_response))
};

// --- cluster and maintenance

struct member {
  std::uint64_t id = 0;
  text name{};
  std::vector<text> peer_urls{};
  std::vector<text> client_urls{};

  KAHUNA_PROTOBUF((1, id, "ID"), (2, name), (3, peer_urls, "peerURLs"), (4, client_urls, "clientURLs"))
};

struct member_list_response {
  std::optional<response_header> header{};
  std::vector<member> members{};

  KAHUNA_PROTOBUF((1, header), (2, members))
};

enum class alarm_action : std::int32_t { get = 0, activate = 1, deactivate = 2 };
constexpr std::array<std::string_view, 3> names_of(alarm_action) { return {"GET", "ACTIVATE", "DEACTIVATE"}; }

struct alarm_request {
  alarm_action action = alarm_action::get;

  KAHUNA_PROTOBUF((1, action))
};

struct move_leader_request {
  std::uint64_t target = 0;

  KAHUNA_PROTOBUF((1, target, "targetID"))
};

struct hash_request {
  std::int64_t revision = 0;

  KAHUNA_PROTOBUF((1, revision))
};

// The answer to Hash has only the first two fields.
struct hash_response {
  std::optional<response_header> header{};
  std::uint32_t hash = 0;
  std::int64_t compact_revision = 0;
  std::int64_t hash_revision = 0;

  KAHUNA_PROTOBUF((1, header), (2, hash), (3, compact_revision), (4, hash_revision))
};

struct snapshot_response {
  std::string blob{};

  KAHUNA_PROTOBUF((3, blob))
};

// --- logins

struct authenticate_request {
  text name{};
  text password{};

  KAHUNA_PROTOBUF((1, name), (2, password))
};

struct authenticate_response {
  std::optional<response_header> header{};
  text token{};

  KAHUNA_PROTOBUF((1, header), (2, token))
};

struct auth_status_response {
  std::optional<response_header> header{};
  bool enabled = false;

  KAHUNA_PROTOBUF((1, header), (2, enabled))
};

// --- locks and elections

struct lock_request {
  std::string name{};
  std::int64_t lease = 0;

  KAHUNA_PROTOBUF((1, name), (2, lease))
};

struct lock_response {
  std::optional<response_header> header{};
  std::string key{};

  KAHUNA_PROTOBUF((1, header), (2, key))
};

struct unlock_request {
  std::string key{};

  KAHUNA_PROTOBUF((1, key))
};

struct leader_key {
  std::string name{};
  std::string key{};
  std::int64_t revision = 0;
  std::int64_t lease = 0;

  KAHUNA_PROTOBUF((1, name), (2, key), (3, revision, "rev"), (4, lease))
};

struct campaign_request {
  std::string name{};
  std::int64_t lease = 0;
  std::string value{};

  KAHUNA_PROTOBUF((1, name), (2, lease), (3, value))
};

struct campaign_response {
  std::optional<response_header> header{};
  std::optional<leader_key> leader{};

  KAHUNA_PROTOBUF((1, header), (2, leader))
};

struct proclaim_request {
  std::optional<leader_key> leader{};
  std::string value{};

  KAHUNA_PROTOBUF((1, leader), (2, value))
};

struct leader_request {
  std::string name{};

  KAHUNA_PROTOBUF((1, name))
};

struct leader_response {
  std::optional<response_header> header{};
  std::optional<key_value> kv{};

  KAHUNA_PROTOBUF((1, header), (2, kv))
};

struct resign_request {
  std::optional<leader_key> leader{};

  KAHUNA_PROTOBUF((1, leader))
};

}  // namespace kahuna::ports::etcd
