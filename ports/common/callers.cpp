#include "ports/common/callers.hpp"

#include <openssl/sha.h>

#include <algorithm>
#include <utility>

#include "client/internal/machine.hpp"
#include "messages/json/bytes.hpp"
#include "messages/security/scram.hpp"
#include "messages/wall_clock.hpp"
#include "ports/common/json_fields.hpp"

namespace kahuna::ports::common {

namespace {

constexpr std::size_t passwords_known_max = 1'000;

error unauthenticated(std::string message) { return {errc::unauthenticated, std::move(message)}; }
error users_unknown() {
  return {errc::unavailable, "this node does not know the cluster's users yet; retry, or ask another node"};
}

// Returns the text after the scheme's name.
std::optional<std::string_view> credentials_of(std::string_view authorization, std::string_view scheme) {
  if (authorization.size() <= scheme.size() || authorization[scheme.size()] != ' ') return std::nullopt;
  if (!is_same_name(authorization.substr(0, scheme.size()), scheme)) return std::nullopt;
  return authorization.substr(scheme.size() + 1);
}

std::uint64_t unix_ms_of(security::credentials::time_point when) {
  return static_cast<std::uint64_t>(std::chrono::duration_cast<std::chrono::milliseconds>(when.time_since_epoch()).count());
}

bool is_password(const access::verifier& known, std::string_view password) {
  const auto keys = security::keys_of(password, known.salt, known.cost);
  return keys && security::is_same(security::verifier_of(*keys, known.salt, known.cost).stored_key, known.stored_key);
}

}  // namespace

password_checks::password_checks() : mark_key(security::random_bytes(32)) {}

callers::callers(std::function<known_users()> users, executor& thread, audit* audited, std::shared_ptr<password_checks> checks)
    : users_(std::move(users)), thread_(thread), audited_(audited), checks_(std::move(checks)) {}

instant callers::now() const { return instant(std::chrono::duration_cast<duration>(thread_.now().time_since_epoch())); }

result<std::optional<login_token>> callers::token_of(const request& asked) const {
  const auto text = credentials_of(asked.head.find("Authorization").value_or(""), "Bearer");
  if (!text) return std::optional<login_token>();
  const auto users = users_();
  if (!users.is_compared && users.record->salt_key.empty()) return users_unknown();
  auto token = read_token(*text, users.record->salt_key, unix_now_ms());
  if (!token || is_logged_out(*token, *users.record))
    return unauthenticated("the token is invalid or has expired; log in again: POST /v1/login");
  return token;
}

void callers::identify(const request& asked, found then) {
  const auto& from = asked.from;
  auto shown_token = token_of(asked);
  if (!shown_token) return then(shown_token.error());
  if (auto& token = *shown_token)
    return then(messages::act_for{std::move(token->user), messages::shown_by::password, token->since_ms, {}, from.address});
  if (const auto authorization = asked.head.find("Authorization")) {
    const auto text = credentials_of(*authorization, "Basic");
    auto plain = text ? json::from_base64(*text) : std::nullopt;
    const auto colon = plain ? plain->find(':') : std::string::npos;
    if (colon == std::string::npos)
      return then(unauthenticated("Authorization: expected Bearer TOKEN, or Basic with NAME:PASSWORD in base64"));
    auto password = security::secret_bytes::copy_of(std::string_view(*plain).substr(colon + 1));
    auto user = plain->substr(0, colon);
    security::wipe(*plain);
    return check_password(from, std::move(user), std::move(password), std::move(then));
  }
  if (from.certificate) {
    const auto& shown = *from.certificate;
    if (shown.owner.kind == security::owner_kind::node)
      return then(error{errc::permission_denied, "a node's certificate gives no access to data; use a user's certificate"});
    return then(messages::act_for{shown.owner.name, messages::shown_by::certificate, unix_ms_of(shown.valid_from), shown.serial,
                                  from.address});
  }
  if (!from.distrust.empty()) return then(unauthenticated(from.distrust));
  then(unauthenticated("this cluster requires a login: send a token of POST /v1/login, a name and password, or a certificate"));
}

std::string callers::mark_of(const std::string& user, std::string_view password) const {
  std::string said = checks_->mark_key + user + '\0';
  said += password;
  std::string mark(SHA256_DIGEST_LENGTH, '\0');
  SHA256(reinterpret_cast<const unsigned char*>(said.data()), said.size(), reinterpret_cast<unsigned char*>(mark.data()));
  security::wipe(said);
  return mark;
}

// A name that is no user's may be a mistyped password, so it stays out of the log.
error callers::refuse_login(const std::string& user, const std::string& address, std::string reason) const {
  auto why = unauthenticated(std::move(reason));
  const auto name = access::find_user(*users_().record, user) != nullptr ? "user " + user : "";
  if (audited_ != nullptr)
    audited_->note({audit_kind::refusal, name, address, {}, std::string(to_string(why.code)), why.message});
  return why;
}

std::optional<std::uint64_t> callers::recall(const password_checks::known_passwords& from, const std::string& mark) const {
  const std::lock_guard guard(checks_->mutex);
  const auto before = from.find(mark);
  if (before == from.end() || thread_.now() >= before->second.until) return std::nullopt;
  return before->second.since_ms;
}

void callers::remember(password_checks::known_passwords& in, const std::string& mark, std::uint64_t since_ms) const {
  const std::lock_guard guard(checks_->mutex);
  if (in.size() >= passwords_known_max) in.clear();
  in[mark] = {since_ms, thread_.now() + known_time};
}

std::optional<error> callers::begin_check(const std::string& user, const std::string& address) {
  const std::lock_guard guard(checks_->mutex);
  if (!checks_->limits.is_heard(user, address, now()))
    return refuse_login(user, address, "too many logins of this user have failed within a minute; wait for a minute");
  if (checks_->under_way >= checks_max) return error{errc::overloaded, "this node is checking other passwords; retry"};
  ++checks_->under_way;
  return std::nullopt;
}

void callers::check_password(const caller& from, std::string user, security::secret_bytes password, found then) {
  if (!from.is_private)
    return then(unauthenticated(
        "passwords are accepted only over https or from this machine; change this one, since it was sent unencrypted"));
  const auto users = users_();
  const auto* known = access::find_user(*users.record, user);
  const bool is_user = known != nullptr && !known->is_disabled && known->login;
  const auto since_ms = is_user ? known->login_since_ms : 0;
  const auto mark = mark_of(user, password.view());
  const auto admit = [&](std::uint64_t proven_ms) {
    then(messages::act_for{std::move(user), messages::shown_by::password, proven_ms, {}, from.address});
  };
  if (const auto proven = recall(checks_->right, mark); is_user && proven && known->has_login_of(*proven))
    return admit(*proven);
  if (!users.is_compared && !is_user) return then(users_unknown());
  // Neither the answer nor its time shows whether the user exists.
  const auto decoy = access::user{.name = user, .login = security::decoy_verifier(users.record->salt_key, user)};
  const auto& checked = is_user ? *known : decoy;
  auto verifier = *checked.login;
  if (verifier.cost == 0) {
    const auto proven = security::match_secret(checked, password.view());
    if (!proven) return then(refuse_login(user, from.address));
    remember(checks_->right, mark, *proven);
    return admit(*proven);
  }
  if (recall(checks_->wrong, mark) == since_ms) return then(refuse_login(user, from.address));
  if (auto why = begin_check(user, from.address)) return then(std::move(*why));
  const auto secret = std::make_shared<security::secret_bytes>(std::move(password));
  thread_.work([verifier = std::move(verifier), secret] { return is_password(verifier, secret->view()); },
               [this, life = std::weak_ptr(life_), user = std::move(user), address = from.address, mark, since_ms, is_user,
                then = std::move(then)](bool is_right) {
                 if (!life.expired()) took_password(user, address, mark, since_ms, is_right && is_user, then);
               },
               executor::lane::usual,
               [checks = checks_] {
                 const std::lock_guard guard(checks->mutex);
                 --checks->under_way;
               });
}

void callers::took_password(const std::string& user, const std::string& address, const std::string& mark,
                            std::uint64_t since_ms, bool is_right, const found& then) {
  remember(is_right ? checks_->right : checks_->wrong, mark, since_ms);
  std::unique_lock lock(checks_->mutex);
  --checks_->under_way;
  if (!is_right) {
    checks_->limits.failed(user, access::find_user(*users_().record, user) != nullptr, now());
    lock.unlock();
    return then(refuse_login(user, address));
  }
  checks_->limits.succeeded(user, address, now());
  lock.unlock();
  then(messages::act_for{user, messages::shown_by::password, since_ms, {}, address});
}

void callers::log_in(const request& asked, std::string body, made then) {
  const auto renewed = body.empty() ? token_of(asked).value_or(std::nullopt) : std::nullopt;
  const auto login = renewed ? renewed->login : client::random_number();
  const auto make = [this, login, then = std::move(then)](result<messages::act_for> who) {
    if (!who) return then(who.error());
    if (who->shown_by != messages::shown_by::password)
      return then(
          error{errc::invalid_argument, "tokens are for users with passwords; send the certificate with each request instead"});
    // A token is checked against its user when it is used, which this request does not do.
    const auto users = users_();
    const auto* known = access::find_user(*users.record, who->user);
    if (known == nullptr || known->is_disabled || !known->has_login_of(who->since_ms))
      return then(users.is_compared ? unauthenticated("this login is no longer valid; log in with the user's present password")
                                    : users_unknown());
    if (users.note_use) users.note_use(*who);
    const auto until_ms = std::max(unix_now_ms() + access::token_time_ms, known->tokens_ended_until_ms + 1);
    login_token token{who->user, who->since_ms, until_ms, login};
    auto text = sign_token(token, users.record->salt_key, users.level);
    then(std::pair(std::move(text), std::move(token)));
  };
  if (body.empty()) return identify(asked, make);
  json_fields fields(body, "login");
  fields.allow({"user", "password"});
  auto user = fields.text("user");
  auto plain = fields.text("password");
  auto password = security::secret_bytes::copy_of(plain);
  security::wipe(plain);
  security::wipe(body);
  if (fields.failure()) return make(*fields.failure());
  check_password(asked.from, std::move(user), std::move(password), make);
}

}  // namespace kahuna::ports::common
