#include "client/shell/login_maker.hpp"

#include <utility>
#include <variant>

#include "messages/security/scram.hpp"

namespace kahuna::shell {

result<made_login> login_for(const access_order& order, std::string_view password) {
  if (order.login == new_login::secret) {
    const auto secret = security::make_secret();
    return made_login{security::verifier_of_secret(secret.view()), std::string(secret.view())};
  }
  auto checked_by = security::make_verifier(password);
  if (!checked_by) return checked_by.error();
  return made_login{std::move(*checked_by)};
}

void put_login(access_order& order, const made_login& made) {
  if (auto* add = std::get_if<access::add_user>(&order.what)) add->login = made.checked_by;
  if (auto* set = std::get_if<access::set_login>(&order.what)) set->login = made.checked_by;
}

}  // namespace kahuna::shell
