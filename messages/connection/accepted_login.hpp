// Logins by password, on the accepting side: one try for each connection, over TLS and without a certificate.
//
//   login → challenge → proof → verdict, or a refusal instead of either answer
//
// All failures get the same answer: an unknown or disabled user, a missing or wrong password, or too many failures. Pure: the
// record of users, the failures seen and the time are its input.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/access/access_record.hpp"
#include "core/access/login_limits.hpp"
#include "core/base/time.hpp"
#include "messages/access_messages.hpp"
#include "messages/connection/framed_stream.hpp"

namespace kahuna::messages {

// Delays refusals, so that guessing is slow over many connections too.
inline constexpr duration login_refusal_pause = std::chrono::seconds(1);

// Refuses a hello that came with neither a certificate nor a login.
inline constexpr std::string_view no_login_words =
    "a certificate or a login is required; give --certs a folder with tls.crt and tls.key, or --user and a "
    "password";

struct login_judges {
  const access::access_record& record;
  access::login_limits& limits;
  instant now;
};

class accepted_login {
 public:
  // `address`: the peer's host. `binding`: of the connection (security::tls_channel::binding).
  accepted_login(std::string address, std::string binding);

  // Takes a frame that precedes the hello, and appends the answer. Appends nothing if it returns a refusal: send that after
  // login_refusal_pause, take no frame meanwhile, then close the connection.
  std::optional<refusal> take(const frame& received, const login_judges& by, framed_stream& answer);

  // Logged in: the hello may follow.
  bool is_done() const { return phase_ == phase::done; }
  // The user in the login, proven only if is_done(). Empty: none yet.
  const std::string& user() const { return user_; }
  // The time of the password or secret that was proven (access::user::has_login_of).
  std::uint64_t since_ms() const { return since_ms_; }

 private:
  enum class phase : std::uint8_t { beginning, challenged, done, refused };

  std::optional<refusal> take_login(const login& asked, const login_judges& by, framed_stream& answer);
  std::optional<refusal> take_proof(const proof& given, const login_judges& by, framed_stream& answer);
  bool is_heard(const login_judges& by) const;
  refusal refuse();

  std::string address_;
  std::string binding_;
  phase phase_ = phase::beginning;
  std::string user_;
  std::uint64_t since_ms_ = 0;
  access::verifier known_;  // from which the challenge was made
  std::string terms_;       // signed by both sides
};

}  // namespace kahuna::messages
