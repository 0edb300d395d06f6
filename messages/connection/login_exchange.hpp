// Logins by password, on the dialing side: between the TLS handshake and the hello.
//
//   login → challenge → (the password is stretched, on its own thread) → proof → verdict
//
// Pure: the connection's owner passes frames in, and sends the answers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "messages/access_messages.hpp"
#include "messages/connection/framed_stream.hpp"
#include "messages/security/login_secret.hpp"

namespace kahuna::messages {

// The first words of refused logins. Released clients recognize them by these: never change them.
inline constexpr std::string_view failed_login_words = "the login failed";

// Length of the client's nonce. Nodes refuse shorter ones.
inline constexpr std::size_t login_nonce_bytes = 18;

class login_exchange {
 public:
  // `binding`: of the connection (security::tls_channel::binding).
  login_exchange(std::shared_ptr<const security::login_secret> who, std::string binding);

  // Appends the next frame, if there is one, and returns whether there was. Call it at the beginning, after each take(), and
  // repeatedly while is_working().
  bool say(framed_stream& to);

  // Takes a frame of the node. If it returns a refusal, close the connection; a final one would be repeated.
  std::optional<refusal> take(const frame& received);

  bool is_working() const { return phase_ == phase::stretching; }
  // Both sides know the password: send the hello.
  bool is_done() const { return phase_ == phase::done; }

 private:
  enum class phase : std::uint8_t { beginning, asked, stretching, proven, done };

  std::optional<refusal> take_challenge(const challenge& asked);

  std::shared_ptr<const security::login_secret> who_;
  std::string binding_;
  std::string nonce_;
  phase phase_ = phase::beginning;
  std::size_t reading_ = 0;  // of the password (security::login_secret)
  std::shared_ptr<const security::stretched_password> password_;
  std::string terms_;  // signed by both sides
};

}  // namespace kahuna::messages
