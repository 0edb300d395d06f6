#include "messages/connection/accepted_login.hpp"

#include <utility>

#include "messages/connection/login_exchange.hpp"
#include "messages/security/scram.hpp"

namespace kahuna::messages {

namespace {

constexpr std::size_t nonce_bytes_max = 64;  // of the client's nonce
constexpr std::size_t name_bytes_max = 256;

// nullptr if the user cannot log in by password now.
const access::verifier* verifier_of(const access::user* user) {
  return user != nullptr && user->login ? &*user->login : nullptr;
}

}  // namespace

accepted_login::accepted_login(std::string address, std::string binding)
    : address_(std::move(address)), binding_(std::move(binding)) {}

refusal accepted_login::refuse() {
  phase_ = phase::refused;
  std::string why =
      ": the name or the password is wrong, or too many logins of this user have failed within a minute; check both, then "
      "wait for a minute";
  return {{errc::unauthenticated, why.insert(0, failed_login_words)}, true};
}

std::optional<refusal> accepted_login::take(const frame& received, const login_judges& by, framed_stream& answer) {
  if (received.kind == frame_kind::login && phase_ == phase::beginning) {
    const auto asked = decode<login>(received.body);
    return asked ? take_login(*asked, by, answer) : refuse();
  }
  if (received.kind == frame_kind::proof && phase_ == phase::challenged) {
    const auto given = decode<proof>(received.body);
    return given ? take_proof(*given, by, answer) : refuse();
  }
  return refuse();
}

// A secret cannot be guessed, so a limit could only lock out its owner.
bool accepted_login::is_heard(const login_judges& by) const {
  return known_.cost == 0 || by.limits.is_heard(user_, address_, by.now);
}

std::optional<refusal> accepted_login::take_login(const login& asked, const login_judges& by, framed_stream& answer) {
  if (asked.user.empty() || asked.user.size() > name_bytes_max || asked.nonce.size() < login_nonce_bytes ||
      asked.nonce.size() > nonce_bytes_max)
    return refuse();
  user_ = asked.user;
  const auto* known = verifier_of(access::find_user(by.record, user_));
  known_ = known != nullptr ? *known : security::decoy_verifier(by.record.salt_key, user_);
  if (!is_heard(by)) return refuse();
  // Both sides add random bytes, so that neither can replay an old exchange.
  const auto nonce = asked.nonce + security::random_bytes(asked.nonce.size());
  terms_ = security::text_of({user_, nonce, known_.salt, known_.cost, binding_});
  answer.append(frame_kind::challenge, challenge{nonce, known_.salt, known_.cost});
  phase_ = phase::challenged;
  return std::nullopt;
}

std::optional<refusal> accepted_login::take_proof(const proof& given, const login_judges& by, framed_stream& answer) {
  // Many logins may be challenged before the first fails.
  if (!is_heard(by)) return refuse();
  // The password may have been changed since the challenge.
  const auto* user = access::find_user(by.record, user_);
  const bool is_old = user != nullptr && user->old_secret && security::is_proof(*user->old_secret, terms_, given.client_proof);
  const auto* known = is_old ? &*user->old_secret : verifier_of(user);
  const bool is_proven = security::is_proof(known != nullptr ? *known : known_, terms_, given.client_proof);
  if (!is_proven || known == nullptr || user->is_disabled) {
    by.limits.failed(user_, user != nullptr, by.now);
    return refuse();
  }
  by.limits.succeeded(user_, address_, by.now);
  since_ms_ = is_old ? user->old_secret_since_ms : user->login_since_ms;
  answer.append(frame_kind::verdict, verdict{security::signature_of(known->server_key, terms_)});
  phase_ = phase::done;
  return std::nullopt;
}

}  // namespace kahuna::messages
