// The messages of etcd's API that only the HTTP port reads or writes.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/etcd/messages.hpp"

namespace kahuna::web::etcd {

using kahuna::etcd::key_value;
using kahuna::etcd::response_header;
using protobuf::text;

struct empty_request {
  template <class Visitor>
  void fields(Visitor&) {}
};

struct range_stream_response {
  std::optional<kahuna::etcd::range_response> range_response{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "range_response", range_response);
  }
};

// --- cluster and maintenance

struct member {
  std::uint64_t id = 0;
  text name{};
  std::vector<text> peer_urls{};
  std::vector<text> client_urls{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "ID", id);
    visit(2, "name", name);
    visit(3, "peerURLs", peer_urls);
    visit(4, "clientURLs", client_urls);
  }
};

struct member_list_response {
  std::optional<response_header> header{};
  std::vector<member> members{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "header", header);
    visit(2, "members", members);
  }
};

enum class alarm_action : std::int32_t { get = 0, activate = 1, deactivate = 2 };
constexpr std::array<std::string_view, 3> names_of(alarm_action) { return {"GET", "ACTIVATE", "DEACTIVATE"}; }

struct alarm_request {
  alarm_action action = alarm_action::get;

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "action", action);
  }
};

struct move_leader_request {
  std::uint64_t target = 0;

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "targetID", target);
  }
};

struct hash_request {
  std::int64_t revision = 0;

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "revision", revision);
  }
};

// The answer to Hash has only the first two fields.
struct hash_response {
  std::optional<response_header> header{};
  std::uint32_t hash = 0;
  std::int64_t compact_revision = 0;
  std::int64_t hash_revision = 0;

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "header", header);
    visit(2, "hash", hash);
    visit(3, "compact_revision", compact_revision);
    visit(4, "hash_revision", hash_revision);
  }
};

struct snapshot_response {
  std::string blob{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(3, "blob", blob);
  }
};

// --- logins

struct authenticate_request {
  text name{};
  text password{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "name", name);
    visit(2, "password", password);
  }
};

struct authenticate_response {
  std::optional<response_header> header{};
  text token{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "header", header);
    visit(2, "token", token);
  }
};

struct auth_status_response {
  std::optional<response_header> header{};
  bool enabled = false;

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "header", header);
    visit(2, "enabled", enabled);
  }
};

// --- locks and elections

struct lock_request {
  std::string name{};
  std::int64_t lease = 0;

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "name", name);
    visit(2, "lease", lease);
  }
};

struct lock_response {
  std::optional<response_header> header{};
  std::string key{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "header", header);
    visit(2, "key", key);
  }
};

struct unlock_request {
  std::string key{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "key", key);
  }
};

struct leader_key {
  std::string name{};
  std::string key{};
  std::int64_t revision = 0;
  std::int64_t lease = 0;

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "name", name);
    visit(2, "key", key);
    visit(3, "rev", revision);
    visit(4, "lease", lease);
  }
};

struct campaign_request {
  std::string name{};
  std::int64_t lease = 0;
  std::string value{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "name", name);
    visit(2, "lease", lease);
    visit(3, "value", value);
  }
};

struct campaign_response {
  std::optional<response_header> header{};
  std::optional<leader_key> leader{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "header", header);
    visit(2, "leader", leader);
  }
};

struct proclaim_request {
  std::optional<leader_key> leader{};
  std::string value{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "leader", leader);
    visit(2, "value", value);
  }
};

struct leader_request {
  std::string name{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "name", name);
  }
};

struct leader_response {
  std::optional<response_header> header{};
  std::optional<key_value> kv{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "header", header);
    visit(2, "kv", kv);
  }
};

struct resign_request {
  std::optional<leader_key> leader{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "leader", leader);
  }
};

}  // namespace kahuna::web::etcd
