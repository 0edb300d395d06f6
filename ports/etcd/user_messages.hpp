// The messages of etcd's API about users and roles.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ports/etcd/service_messages.hpp"

namespace kahuna::web::etcd {

// Of UserGet, UserDelete and RoleAdd.
struct name_request {
  text name{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "name", name);
  }
};

// Of RoleGet and RoleDelete.
struct role_request {
  text role{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "role", role);
  }
};

struct user_options {
  bool no_password = false;

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "no_password", no_password);
  }
};

struct user_add_request {
  text name{};
  text password{};
  std::optional<user_options> options{};
  text hashed_password{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "name", name);
    visit(2, "password", password);
    visit(3, "options", options);
    visit(4, "hashedPassword", hashed_password);
  }
};

struct password_request {
  text name{};
  text password{};
  text hashed_password{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "name", name);
    visit(2, "password", password);
    visit(3, "hashedPassword", hashed_password);
  }
};

struct grant_role_request {
  text user{};
  text role{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "user", user);
    visit(2, "role", role);
  }
};

struct revoke_role_request {
  text name{};
  text role{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "name", name);
    visit(2, "role", role);
  }
};

enum class permission_type : std::int32_t { read = 0, write = 1, read_write = 2 };
constexpr std::array<std::string_view, 3> names_of(permission_type) { return {"READ", "WRITE", "READWRITE"}; }

struct permission {
  permission_type type = permission_type::read;
  std::string key{};
  std::string range_end{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "permType", type);
    visit(2, "key", key);
    visit(3, "range_end", range_end);
  }
};

struct grant_permission_request {
  text name{};
  std::optional<permission> granted{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "name", name);
    visit(2, "perm", granted);
  }
};

struct revoke_permission_request {
  text role{};
  std::string key{};
  std::string range_end{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "role", role);
    visit(2, "key", key);
    visit(3, "range_end", range_end);
  }
};

struct users_response {
  std::optional<response_header> header{};
  std::vector<text> users{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "header", header);
    visit(2, "users", users);
  }
};

// Of UserGet and RoleList.
struct roles_response {
  std::optional<response_header> header{};
  std::vector<text> roles{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "header", header);
    visit(2, "roles", roles);
  }
};

struct permissions_response {
  std::optional<response_header> header{};
  std::vector<permission> permissions{};

  template <class Visitor>
  void fields(Visitor& visit) {
    visit(1, "header", header);
    visit(2, "perm", permissions);
  }
};

}  // namespace kahuna::web::etcd
