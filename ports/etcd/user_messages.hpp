// The messages of etcd's API about users and roles.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ports/etcd/service_messages.hpp"

namespace kahuna::ports::etcd {

// Of UserGet, UserDelete and RoleAdd.
struct name_request {
  text name{};

  KAHUNA_PROTOBUF((1, name))
};

// Of RoleGet and RoleDelete.
struct role_request {
  text role{};

  KAHUNA_PROTOBUF((1, role))
};

struct user_options {
  bool no_password = false;

  KAHUNA_PROTOBUF((1, no_password))
};

struct user_add_request {
  text name{};
  text password{};
  std::optional<user_options> options{};
  text hashed_password{};

  KAHUNA_PROTOBUF((1, name), (2, password), (3, options), (4, hashed_password, "hashedPassword"))
};

struct password_request {
  text name{};
  text password{};
  text hashed_password{};

  KAHUNA_PROTOBUF((1, name), (2, password), (3, hashed_password, "hashedPassword"))
};

struct grant_role_request {
  text user{};
  text role{};

  KAHUNA_PROTOBUF((1, user), (2, role))
};

struct revoke_role_request {
  text name{};
  text role{};

  KAHUNA_PROTOBUF((1, name), (2, role))
};

enum class permission_type : std::int32_t { read = 0, write = 1, read_write = 2 };
constexpr std::array<std::string_view, 3> names_of(permission_type) { return {"READ", "WRITE", "READWRITE"}; }

struct permission {
  permission_type type = permission_type::read;
  std::string key{};
  std::string range_end{};

  KAHUNA_PROTOBUF((1, type, "permType"), (2, key), (3, range_end))
};

struct grant_permission_request {
  text name{};
  std::optional<permission> granted{};

  KAHUNA_PROTOBUF((1, name), (2, granted, "perm"))
};

struct revoke_permission_request {
  text role{};
  std::string key{};
  std::string range_end{};

  KAHUNA_PROTOBUF((1, role), (2, key), (3, range_end))
};

struct users_response {
  std::optional<response_header> header{};
  std::vector<text> users{};

  KAHUNA_PROTOBUF((1, header), (2, users))
};

// Of UserGet and RoleList.
struct roles_response {
  std::optional<response_header> header{};
  std::vector<text> roles{};

  KAHUNA_PROTOBUF((1, header), (2, roles))
};

struct permissions_response {
  std::optional<response_header> header{};
  std::vector<permission> permissions{};

  KAHUNA_PROTOBUF((1, header), (2, permissions, "perm"))
};

}  // namespace kahuna::ports::etcd
