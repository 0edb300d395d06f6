#include "messages/json/access.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace kahuna::json {

namespace {

void put_rights(value& object, const std::vector<held_right>& rights) {
  object["rights"] = value::array();
  for (const auto& held : rights) {
    value row{{"right", name_of(held.what.what)}, {"on", name_of(held.what.kind)}};
    if (held.what.kind != access::range_kind::everything) put_bytes(row, "name", held.what.name);
    if (!held.role.empty()) row["role"] = held.role;
    object["rights"].push_back(std::move(row));
  }
}

}  // namespace

std::vector<held_right> rights_of(const access::access_record& record, const access::user& user) {
  using access::right;
  std::vector<held_right> held;
  if (user.name == access::administrator) {
    for (const auto what : {right::read, right::write, right::observe, right::operate, right::admin}) held.push_back({{what}});
    return held;
  }
  for (const auto& grant : user.grants) held.push_back({grant});
  for (const auto& name : user.roles)
    if (const auto* role = access::find_role(record, name))
      for (const auto& grant : role->grants) held.push_back({grant, name});
  std::sort(held.begin(), held.end(),
            [](const auto& a, const auto& b) { return std::tie(a.what, a.role) < std::tie(b.what, b.role); });
  return held;
}

std::vector<held_right> rights_of(const access::role& role) {
  std::vector<held_right> held;
  for (const auto& grant : role.grants) held.push_back({grant});
  return held;
}

std::string_view name_of(access::right what) {
  switch (what) {
    case access::right::read:
      return "read";
    case access::right::write:
      return "write";
    case access::right::observe:
      return "observe";
    case access::right::operate:
      return "operate";
    case access::right::admin:
      return "admin";
  }
  return "unknown";
}

std::string_view name_of(access::range_kind kind) {
  switch (kind) {
    case access::range_kind::everything:
      return "everything";
    case access::range_kind::key:
      return "key";
    case access::range_kind::bucket:
      return "bucket";
    case access::range_kind::prefix:
      return "prefix";
  }
  return "unknown";
}

std::string_view login_of(const access::user& user) {
  if (!user.login) return "certificate";
  return user.login->cost == 0 ? "secret" : "password";
}

void put_user(value& object, const access::access_record& record, const access::user& user) {
  object["user"] = user.name;
  object["login"] = login_of(user);
  if (user.old_secret) object["old_secret_since"] = user.old_secret_since_ms;
  object["disabled"] = user.is_disabled;
  if (user.certificates_since_ms != 0) object["certificates_since"] = user.certificates_since_ms;
  if (user.limits.requests_per_second != 0) object["requests_per_second"] = user.limits.requests_per_second;
  if (user.limits.bytes_per_second != 0) object["bytes_per_second"] = user.limits.bytes_per_second;
  object["roles"] = user.roles;
  put_rights(object, rights_of(record, user));
}

void put_role(value& object, const access::access_record& record, const access::role& role) {
  object["role"] = role.name;
  object["users"] = holders_of(record, role.name);
  put_rights(object, rights_of(role));
}

std::vector<access::user> users_of(const access::access_record& record) {
  auto users = record.users;
  if (access::find_user(record, access::administrator) == nullptr)
    users.push_back({.name = std::string(access::administrator)});
  std::sort(users.begin(), users.end(), [](const auto& a, const auto& b) { return a.name < b.name; });
  return users;
}

std::vector<std::string> holders_of(const access::access_record& record, std::string_view role) {
  std::vector<std::string> names;
  for (const auto& user : record.users)
    if (std::find(user.roles.begin(), user.roles.end(), role) != user.roles.end()) names.push_back(user.name);
  return names;
}

}  // namespace kahuna::json
