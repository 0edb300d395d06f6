#include "actors/gateway/command_text.hpp"

#include <utility>
#include <variant>
#include <vector>

#include "core/base/overloaded.hpp"
#include "core/routing/history_rules.hpp"

namespace kahuna::actors {

namespace {

command_text line(std::string what, const std::string& rest) {
  auto whole = what + ' ' + rest;
  return {std::move(what), std::move(whole)};
}

// "set", or "set config/ forever, redis0: off".
std::string rules_set_by(const routing::set_history& command) {
  std::string text;
  for (const auto& rule : command.history.rules) text += (text.empty() ? " " : ", ") + rule.prefix + ' ' + terms_of(rule);
  for (const auto& prefix : command.removed) text += (text.empty() ? " " : ", ") + prefix + " off";
  return "set" + text;
}

std::string all_of(const std::vector<access::grant>& grants) {
  std::string text;
  for (const auto& given : grants) text += (text.empty() ? "" : ", ") + access::text_of(given);
  return text;
}

const char* age_of(const access::revoke_secret& command) { return command.is_old ? " old" : " new"; }

}  // namespace

command_text words_of(const access::access_command& command) {
  using namespace access;
  return std::visit(overloaded{
                        [](const add_user& c) { return line("user add", c.name); },
                        [](const remove_user& c) { return line("user remove", c.name); },
                        [](const set_login& c) { return line("user password", c.name); },
                        [](const set_disabled& c) { return line(c.is_disabled ? "user disable" : "user enable", c.name); },
                        [](const revoke_certificates& c) { return line("user revoke-certificates", c.name); },
                        [](const add_role& c) { return line("role add", c.name); },
                        [](const remove_role& c) { return line("role remove", c.name); },
                        [](const give_role& c) { return line("grant", "role " + c.role + " to " + c.to); },
                        [](const take_role& c) { return line("revoke", "role " + c.role + " from " + c.from); },
                        [](const give_rights& c) { return line("grant", all_of(c.grants) + " to " + c.to); },
                        [](const take_rights& c) { return line("revoke", all_of(c.grants) + " from " + c.from); },
                        [](const show_access&) { return line("user", "show"); },
                        [](const save_access&) { return line("backup", "of users"); },
                        [](const restore_access&) { return line("restore", "of users"); },
                        [](const set_limits& c) { return line("user limit", c.name + ' ' + text_of(c.limits)); },
                        [](const add_secret& c) { return line("user add-secret", c.name); },
                        [](const revoke_secret& c) { return line("user revoke-secret", c.name + age_of(c)); },
                        [](const log_out& c) { return line("logout", c.name); },
                    },
                    command);
}

command_text words_of(const routing::membership_command& command) {
  using namespace routing;
  return std::visit(overloaded{
                        [](const add_member& c) { return line("add", c.name + ' ' + c.address); },
                        [](const remove_member& c) { return line("remove", c.name); },
                        [](const replace_member& c) { return line("replace", c.name + " by " + c.by + ' ' + c.address); },
                        [](const join_cluster& c) { return line("join", c.name); },
                        [](const move_member& c) { return line("move", c.name + " to " + c.address); },
                        [](const set_history& c) { return line("history", rules_set_by(c)); },
                        [](const set_leaders&) { return line("leaders", "set"); },
                        [](const set_leader_zone& c) { return line("leader-zone", c.zone.empty() ? "off" : c.zone); },
                        [](const drain_member& c) { return line("drain", c.name); },
                        [](const set_replication_factor& c) { return line("replication-factor", std::to_string(c.factor)); },
                        [](const change_move& c) { return line("cluster move", c.to.has_begun() ? c.to.text() : "cancel"); },
                    },
                    command);
}

}  // namespace kahuna::actors
