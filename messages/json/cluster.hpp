// The cluster as JSON, for the shell's `cluster` and /v1/cluster of a node's http port (docs/reference/json.md). Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/routing/log_state.hpp"
#include "core/routing/partition_map.hpp"
#include "messages/json/bytes.hpp"

namespace kahuna::json {

struct member {
  std::string name;
  std::string address;
  bool is_alive = false;
  std::uint32_t number = 0;  // distinguishes a member that leaves from its replacement with the same name
  routing::member_state state = routing::member_state::active;
  // Left out if unknown.
  std::optional<std::size_t> partitions_led{};
  std::optional<std::size_t> replicas_held{};
  std::vector<std::string> troubles{};     // sentences
  std::uint64_t certificate_until_ms = 0;  // Unix time; left out if 0
  std::string version{};                   // of its program; left out if unknown
  std::string zone{};                      // left out if it has none
};

struct replica {
  std::optional<std::string> node;  // its name
  std::uint32_t number = 0;         // of the node
  std::optional<std::uint64_t> lag{};
};

struct partition {
  std::uint32_t id = 0;
  std::optional<std::string> leader;
  std::uint64_t term = 0;
  std::vector<replica> replicas;
  std::optional<std::uint64_t> commit_index;
  std::optional<std::uint64_t> applied_index;
  routing::log_state log = routing::log_state::own;  // left out if it is that
};

struct cluster {
  std::string id;                      // hexadecimal
  std::optional<std::string> node_id;  // the node that answered
  std::vector<member> members;
  std::vector<partition> partitions;
};

// The orders of fields differ, and only the shell has `lag`: programs that compare the text rely on that.
enum class teller : std::uint8_t { http_port, shell };

// Appends the cluster's fields.
void put_cluster(value& object, const cluster& c, teller by);

// Appends the field `history_rules`, unless there are none.
void put_history_rules(value& object, const std::vector<routing::history_rule>& rules);

template <class T>
value or_null(const std::optional<T>& what) {
  return what ? value(*what) : value(nullptr);
}

}  // namespace kahuna::json
