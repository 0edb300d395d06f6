#include "client/shell/output/access_report.hpp"

#include <algorithm>
#include <utility>

#include "client/shell/language/text_lists.hpp"
#include "client/shell/output/cluster_report.hpp"
#include "client/shell/output/output.hpp"
#include "core/base/text/moment.hpp"
#include "core/base/text/units.hpp"
#include "messages/json/access.hpp"

namespace kahuna::shell {

namespace {

access::user user_of(const access_answer& a) {
  for (auto& user : json::users_of(a.record))
    if (user.name == a.order.name) return std::move(user);
  return {.name = a.order.name};
}

std::string means_of(const access::user& user) { return std::string(user.old_secret ? "two secrets" : json::login_of(user)); }

std::string place_of(const access::grant& grant) {
  if (grant.kind != access::range_kind::everything)
    return std::string(json::name_of(grant.kind)) + " " + escape_text(grant.name);
  return grant.what == access::right::read || grant.what == access::right::write ? "all keys" : "the cluster";
}

std::string rights_table(const std::vector<json::held_right>& rights, const std::string& holder, bool is_coloured) {
  if (rights.empty()) return {};
  std::vector<std::vector<cell>> rows{heading({"right", "on", "granted to"})};
  for (const auto& held : rights)
    rows.push_back({{std::string(json::name_of(held.what.what))},
                    {place_of(held.what)},
                    {held.role.empty() ? holder : "role " + held.role}});
  return table(rows, is_coloured);
}

// What is known about the use of one secret. At most one of the times is not 0.
struct known_use {
  bool is_old = false;
  std::uint64_t last_used_ms = 0;
  std::uint64_t unused_since_ms = 0;
  bool is_recorded_since_creation = false;
};

// A secret counts as unused only if all nodes have reported.
std::vector<known_use> uses_of(const access_answer& a, const access::user& user) {
  const auto of = [&](bool is_old, std::uint64_t since_ms) {
    known_use known{is_old};
    if (!a.uses) return known;
    known.is_recorded_since_creation = since_ms >= a.uses->uses.noted_since_ms;
    if (const auto* use = access::find_use(a.uses->uses, user.name, since_ms))
      known.last_used_ms = use->used_at_ms;
    else if (a.uses->silent_nodes.empty())
      known.unused_since_ms = std::max(since_ms, a.uses->uses.noted_since_ms);
    return known;
  };
  std::vector<known_use> all;
  if (user.old_secret) all.push_back(of(true, user.old_secret_since_ms));
  if (access::has_secret(user)) all.push_back(of(false, user.login_since_ms));
  return all;
}

// "2026-12-22T02:43Z (5 minutes ago)"
std::string minute_in_words(std::uint64_t unix_ms, std::uint64_t now_ms) {
  const auto minutes = (std::max(now_ms, unix_ms) - unix_ms) / 60'000;
  const auto hours = minutes / 60;
  const auto age = hours >= 48 ? counted(hours / 24, "day") : hours >= 2 ? counted(hours, "hour") : counted(minutes, "minute");
  return format_utc(unix_ms, "%Y-%m-%dT%H:%MZ") + " (" + (minutes == 0 ? "less than a minute" : age) + " ago)";
}

void put_user_with_uses(json::value& object, const access_answer& a, const access::user& user) {
  json::put_user(object, a.record, user);
  for (const auto& use : uses_of(a, user)) {
    const std::string secret = use.is_old ? "old_secret" : "secret";
    if (use.last_used_ms != 0) object[secret + "_last_used"] = use.last_used_ms;
    if (use.unused_since_ms != 0) object[secret + "_unused_since"] = use.unused_since_ms;
  }
  if (access::has_secret(user) && a.uses && !a.uses->silent_nodes.empty()) object["silent_nodes"] = a.uses->silent_nodes;
}

std::string users_table(const access::access_record& record, bool is_coloured) {
  std::vector<std::vector<cell>> rows{heading({"user", "logs in by", "roles", "rights"})};
  const bool has_limits = std::ranges::any_of(record.users, [](const auto& user) { return !user.limits.is_none(); });
  if (has_limits) rows.front() = heading({"user", "logs in by", "roles", "rights", "limit"});
  for (const auto& user : json::users_of(record)) {
    rows.push_back({{user.name},
                    user.is_disabled ? cell{"disabled", tone::warning} : cell{means_of(user)},
                    {user.roles.empty() ? "-" : joined(user.roles)},
                    {user.name == access::administrator ? "all" : std::to_string(json::rights_of(record, user).size())}});
    if (has_limits) rows.back().push_back({user.limits.is_none() ? "-" : access::text_of(user.limits)});
  }
  return table(rows, is_coloured);
}

std::string roles_table(const access::access_record& record, bool is_coloured) {
  if (record.roles.empty()) return {};
  std::vector<std::vector<cell>> rows{heading({"role", "rights", "users"})};
  for (const auto& role : record.roles) {
    const auto holders = json::holders_of(record, role.name);
    rows.push_back({{role.name}, {std::to_string(role.grants.size())}, {holders.empty() ? "-" : joined(holders)}});
  }
  return table(rows, is_coloured);
}

// Returns the word for a change, also its `status`.
std::string_view word_of(const access_order& order) {
  struct namer {
    const access_order& order;
    std::string_view operator()(const access::add_user&) const { return "added"; }
    std::string_view operator()(const access::remove_user&) const { return "removed"; }
    std::string_view operator()(const access::set_login&) const {
      return order.login == new_login::none ? "password off" : order.login == new_login::secret ? "secret set" : "password set";
    }
    std::string_view operator()(const access::add_secret&) const { return "secret added"; }
    std::string_view operator()(const access::revoke_secret&) const { return "one secret left"; }
    std::string_view operator()(const access::log_out&) const { return "logged out"; }
    std::string_view operator()(const access::set_disabled& what) const { return what.is_disabled ? "disabled" : "enabled"; }
    std::string_view operator()(const access::revoke_certificates&) const { return "certificates revoked"; }
    std::string_view operator()(const access::add_role&) const { return "added"; }
    std::string_view operator()(const access::remove_role&) const { return "removed"; }
    std::string_view operator()(const access::give_role&) const { return "granted"; }
    std::string_view operator()(const access::take_role&) const { return "revoked"; }
    std::string_view operator()(const access::give_rights&) const { return "granted"; }
    std::string_view operator()(const access::take_rights&) const { return "revoked"; }
    std::string_view operator()(const access::show_access&) const { return "found"; }
    std::string_view operator()(const access::save_access&) const { return "found"; }
    std::string_view operator()(const access::restore_access&) const { return "restored"; }
    std::string_view operator()(const access::set_limits& what) const {
      return what.limits.is_none() ? "unlimited" : "limited";
    }
  };
  return std::visit(namer{order}, order.what);
}

bool is_about_rights(const access_order& order) {
  return order.op_name.starts_with("grant") || order.op_name.starts_with("revoke");
}

}  // namespace

result<access_answer> answer_to(const access_order& order, access::access_record record, std::vector<std::string> not_reached,
                                const std::string& self) {
  access_answer a{order, std::move(record), std::move(not_reached), {}, self};
  if (order.view == access_view::self) a.order.name = self;
  const bool is_known = order.view == access_view::role ? access::find_role(a.record, order.name) != nullptr
                        : order.view == access_view::user
                            ? order.name == access::administrator || access::find_user(a.record, order.name) != nullptr
                            : true;
  if (is_known) return a;
  const std::string kind = order.view == access_view::role ? "role" : "user";
  return error{errc::invalid_argument, "there is no " + kind + " " + order.name + ", or you may not see it; " + kind +
                                           " list shows those that you may see"};
}

std::string warning_of(const access_answer& a) {
  if (const auto* set = std::get_if<access::set_limits>(&a.order.what);
      set != nullptr && !set->limits.is_none() && a.self.empty())
    return "this cluster is open, so its clients have no users; the limits apply once it is secured";
  if (!std::holds_alternative<access::revoke_certificates>(a.order.what)) return {};
  const auto* user = access::find_user(a.record, a.order.name);
  if (user == nullptr || !user->login) return {};
  const auto means = std::string(json::login_of(*user));
  return a.order.name + " can still log in with a " + means + "; \"user " + means + ' ' + a.order.name +
         "\" replaces it, and \"user password " + a.order.name + " off\" removes it";
}

std::string rights_left(const access_answer& a) {
  const auto* taken = std::get_if<access::take_rights>(&a.order.what);
  if (taken == nullptr) return {};
  const auto* user = access::find_user(a.record, taken->from);
  const auto* role = access::find_role(a.record, taken->from);
  const auto* grants = user != nullptr ? &user->grants : role != nullptr ? &role->grants : nullptr;
  if (grants == nullptr) return {};
  std::vector<std::string> texts;
  for (const auto& grant : *grants) texts.push_back(access::text_of(grant));
  return taken->from + (texts.empty() ? " has no rights of its own left" : " still has: " + joined(texts));
}

std::string use_lines(const access_answer& a) {
  if ((a.order.view != access_view::user && a.order.view != access_view::self) || a.order.name.empty()) return {};
  const auto user = user_of(a);
  if (!access::has_secret(user)) return {};
  if (!a.uses) return "the last use of a secret is unknown, because a node has just started\n";
  std::string text;
  for (const auto& use : uses_of(a, user)) {
    text += use.is_old ? "the old secret " : user.old_secret ? "the new secret " : "the secret ";
    if (use.last_used_ms != 0)
      text += "was last used at about " + minute_in_words(use.last_used_ms, a.uses->as_of_ms) + '\n';
    else if (use.unused_since_ms != 0)
      text += std::string("has not been used since ") +
              (use.is_recorded_since_creation ? "its creation at " : "the recording of uses began at ") +
              minute_in_words(use.unused_since_ms, a.uses->as_of_ms) + '\n';
    else
      text += "has no known use\n";
  }
  if (const auto& silent = a.uses->silent_nodes; !silent.empty())
    text += "later uses may be missing, because " + joined(silent) + (silent.size() == 1 ? " does" : " do") + " not report\n";
  return text;
}

std::string openness_warning_of(const access_answer& a) {
  const auto& what = a.order.what;
  const bool lets_in = std::holds_alternative<access::add_user>(what) || std::holds_alternative<access::give_rights>(what) ||
                       std::holds_alternative<access::give_role>(what);
  if (!a.self.empty() || !lets_in) return {};
  return "this cluster is open, so anyone who reaches it can add users and rights, which stay once it is secured; "
         "check user list at that time";
}

std::string access_table(const access_answer& a, bool is_coloured) {
  switch (a.order.view) {
    case access_view::change:
      return a.secret.empty() ? std::string() : a.secret + "\n";
    case access_view::user:
    case access_view::self: {
      if (a.order.name.empty()) return {};
      const auto user = user_of(a);
      return rights_table(json::rights_of(a.record, user), user.name, is_coloured);
    }
    case access_view::users:
      return users_table(a.record, is_coloured);
    case access_view::role:
      return rights_table(json::rights_of(*access::find_role(a.record, a.order.name)), a.order.name, is_coloured);
    case access_view::roles:
      return roles_table(a.record, is_coloured);
  }
  return {};
}

std::string access_closing(const access_answer& a) {
  switch (a.order.view) {
    case access_view::change: {
      auto text = (is_about_rights(a.order) ? std::string() : a.order.name + " ") +
                  (a.was_there ? "is there already" : std::string(word_of(a.order)));
      if (const auto* set = std::get_if<access::set_limits>(&a.order.what); set != nullptr && !set->limits.is_none())
        text += " to " + access::text_of(set->limits);
      if (!a.not_reached.empty())
        text += "; " + joined(a.not_reached) + (a.not_reached.size() == 1 ? " does" : " do") +
                " not answer, and may still apply the former users and rights";
      return text;
    }
    case access_view::user:
    case access_view::self: {
      if (a.order.name.empty())
        return "nobody: the connection has no certificate and no login, so an open cluster allows everything";
      const auto user = user_of(a);
      auto text = user.name + " logs in by " + means_of(user);
      if (!user.roles.empty()) text += ", has the role" + std::string(user.roles.size() == 1 ? " " : "s ") + joined(user.roles);
      if (!user.limits.is_none()) text += ", is limited to " + access::text_of(user.limits);
      if (user.is_disabled) text += ", is disabled";
      return json::rights_of(a.record, user).empty() ? text + ", and may do nothing yet" : text;
    }
    case access_view::users:
      return counted(json::users_of(a.record).size(), "user");
    case access_view::role: {
      const auto holders = json::holders_of(a.record, a.order.name);
      return "role " + a.order.name + (holders.empty() ? " of nobody" : " of " + joined(holders));
    }
    case access_view::roles:
      return counted(a.record.roles.size(), "role");
  }
  return {};
}

std::string_view advice_for(errc code) {
  if (code == errc::permission_denied) return "whoami shows what you may do";
  if (code == errc::unauthenticated)
    return "log in with --user NAME, or with a certificate in the folder of --certs; an administrator can create either";
  return {};
}

void put_access(json::value& object, const access_answer& a) {
  object["status"] = word_of(a.order);
  switch (a.order.view) {
    case access_view::change: {
      const bool is_role = a.order.op_name.starts_with("role");
      object[is_about_rights(a.order) ? (a.order.op_name.starts_with("grant") ? "to" : "from")
             : is_role                ? "role"
                                      : "user"] = a.order.name;
      if (!a.secret.empty()) object["secret"] = a.secret;
      if (!a.not_reached.empty()) object["not_reached"] = a.not_reached;
      if (const auto warning = warning_of(a); !warning.empty()) object["warning"] = warning;
      break;
    }
    case access_view::user:
    case access_view::self:
      if (a.order.name.empty())
        object["user"] = nullptr;
      else
        put_user_with_uses(object, a, user_of(a));
      break;
    case access_view::users:
      object["users"] = json::value::array();
      for (const auto& user : json::users_of(a.record)) {
        json::value row;
        put_user_with_uses(row, a, user);
        object["users"].push_back(std::move(row));
      }
      break;
    case access_view::role:
      json::put_role(object, a.record, *access::find_role(a.record, a.order.name));
      break;
    case access_view::roles:
      object["roles"] = json::value::array();
      for (const auto& role : a.record.roles) {
        json::value row;
        json::put_role(row, a.record, role);
        object["roles"].push_back(std::move(row));
      }
      break;
  }
}

}  // namespace kahuna::shell
