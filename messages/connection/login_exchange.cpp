#include "messages/connection/login_exchange.hpp"

#include <utility>

namespace kahuna::messages {

namespace {

refusal out_of_turn() {
  return {{errc::unavailable, "the node sent a wrong answer to the login; check that it runs this release"}, false};
}

}  // namespace

login_exchange::login_exchange(std::shared_ptr<const security::login_secret> who, std::string binding)
    : who_(std::move(who)), binding_(std::move(binding)), nonce_(security::random_bytes(login_nonce_bytes)) {}

bool login_exchange::say(framed_stream& to) {
  if (phase_ == phase::beginning) {
    to.append(frame_kind::login, login{who_->user(), nonce_});
    phase_ = phase::asked;
    return true;
  }
  const auto* keys = phase_ == phase::stretching ? password_->keys() : nullptr;
  if (keys == nullptr) return false;
  // Without keys this sends an empty proof, which the node refuses.
  to.append(frame_kind::proof, proof{*keys ? security::proof_of(**keys, terms_) : std::string()});
  phase_ = phase::proven;
  return true;
}

std::optional<refusal> login_exchange::take_challenge(const challenge& asked) {
  // A nonce from the node alone could be a replayed one.
  if (!asked.nonce.starts_with(nonce_) || asked.nonce.size() < 2 * nonce_.size()) return out_of_turn();
  terms_ = security::text_of({who_->user(), asked.nonce, asked.salt, asked.cost, binding_});
  reading_ = who_->reading();
  password_ = who_->stretch(asked.salt, asked.cost, reading_);
  phase_ = phase::stretching;
  return std::nullopt;
}

std::optional<refusal> login_exchange::take(const frame& received) {
  if (received.kind == frame_kind::refusal) {
    auto said = decode<refusal>(received.body);
    if (!said) return refusal{said.error(), false};
    // The node cannot know why it got no proof.
    const auto* keys = password_ != nullptr ? password_->keys() : nullptr;
    if (keys != nullptr && !*keys) return refusal{keys->error(), keys->error().code == errc::unauthenticated};
    if (phase_ == phase::proven && said->reason.code == errc::unauthenticated) {
      if (who_->has_reading_after(reading_)) said->is_final = false;
      if (who_->is_padded())
        said->reason.message += "; the password begins or ends with white space or an empty line, which counts as part of it";
    }
    return std::move(*said);
  }
  if (received.kind == frame_kind::challenge && phase_ == phase::asked) {
    const auto asked = decode<challenge>(received.body);
    return asked ? take_challenge(*asked) : refusal{asked.error(), false};
  }
  if (received.kind != frame_kind::verdict || phase_ != phase::proven) return out_of_turn();
  const auto said = decode<verdict>(received.body);
  if (!said) return refusal{said.error(), false};
  const auto* keys = password_->keys();
  if (!*keys || !security::is_same(security::signature_of((*keys)->server_key.view(), terms_), said->server_signature))
    return refusal{
        {errc::unauthenticated, "the node lets user " + who_->user() +
                                    " in without knowing the password; it is an impostor, or its record of users is broken"},
        true};
  phase_ = phase::done;
  return std::nullopt;
}

}  // namespace kahuna::messages
