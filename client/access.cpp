#include "client/access.hpp"

#include <optional>
#include <utility>

#include "messages/security/scram.hpp"

namespace kahuna::client {

namespace {

// `change` returns the command for the secret's verifier.
template <class Change>
result<secret_report> with_secret(client& kahuna, Change change, const access::user* holder = nullptr) {
  const auto secret = security::make_secret();
  auto report = kahuna.change_access(change(security::verifier_of_second_secret(secret.view(), holder)));
  if (!report) return report.error();
  return secret_report{std::string(secret.view()), std::move(report->not_reached)};
}

}  // namespace

result<access_report> show_access(client& kahuna) { return kahuna.change_access(access::show_access{}); }

result<access_report> add_user(client& kahuna, const std::string& name) { return kahuna.change_access(access::add_user{name}); }

result<access_report> add_user(client& kahuna, const std::string& name, std::string_view password) {
  auto login = security::make_verifier(password);
  if (!login) return login.error();
  return kahuna.change_access(access::add_user{name, std::move(*login)});
}

result<access_report> remove_user(client& kahuna, const std::string& name) {
  return kahuna.change_access(access::remove_user{name});
}

result<access_report> set_password(client& kahuna, const std::string& name, std::string_view password) {
  auto login = security::make_verifier(password);
  if (!login) return login.error();
  return kahuna.change_access(access::set_login{name, std::move(*login)});
}

result<secret_report> add_user_with_secret(client& kahuna, const std::string& name) {
  return with_secret(kahuna, [&](access::verifier login) { return access::add_user{name, std::move(login)}; });
}

result<secret_report> set_secret(client& kahuna, const std::string& name) {
  return with_secret(kahuna, [&](access::verifier login) { return access::set_login{name, std::move(login)}; });
}

result<secret_report> add_secret(client& kahuna, const std::string& name) {
  const auto shown = show_access(kahuna);
  if (!shown) return shown.error();
  const auto change = [&](access::verifier login) { return access::add_secret{name, std::move(login)}; };
  return with_secret(kahuna, change, access::find_user(shown->record, name));
}

result<access_report> revoke_old_secret(client& kahuna, const std::string& name) {
  return kahuna.change_access(access::revoke_secret{name, true});
}

result<access_report> revoke_new_secret(client& kahuna, const std::string& name) {
  return kahuna.change_access(access::revoke_secret{name, false});
}

result<access_report> drop_password(client& kahuna, const std::string& name) {
  return kahuna.change_access(access::set_login{name, std::nullopt});
}

result<access_report> disable_user(client& kahuna, const std::string& name) {
  return kahuna.change_access(access::set_disabled{name, true});
}

result<access_report> enable_user(client& kahuna, const std::string& name) {
  return kahuna.change_access(access::set_disabled{name, false});
}

result<access_report> limit_user(client& kahuna, const std::string& name, const access::rate_limits& limits) {
  return kahuna.change_access(access::set_limits{name, limits});
}

result<access_report> revoke_certificates(client& kahuna, const std::string& name) {
  return kahuna.change_access(access::revoke_certificates{name});
}

result<access_report> add_role(client& kahuna, const std::string& name) { return kahuna.change_access(access::add_role{name}); }

result<access_report> remove_role(client& kahuna, const std::string& name) {
  return kahuna.change_access(access::remove_role{name});
}

result<access_report> grant_role(client& kahuna, const std::string& role, const std::string& user) {
  return kahuna.change_access(access::give_role{role, user});
}

result<access_report> revoke_role(client& kahuna, const std::string& role, const std::string& user) {
  return kahuna.change_access(access::take_role{role, user});
}

result<access_report> grant(client& kahuna, std::vector<access::grant> rights, const std::string& who) {
  return kahuna.change_access(access::give_rights{std::move(rights), who});
}

result<access_report> revoke(client& kahuna, std::vector<access::grant> rights, const std::string& who) {
  return kahuna.change_access(access::take_rights{std::move(rights), who});
}

}  // namespace kahuna::client
