// Identifies the callers of the http port if the node has certificates: by a token, by name and password, or by the
// connection's certificate. The cluster judges their rights, as for every client.
//
// Workers check passwords by scrypt, two at a time, and the results are remembered for ten minutes. Guessing is slowed down as
// at other logins (access::login_limits), but a program that repeats one wrong password counts once. A secret is checked at
// once and without a limit. Only on the server's thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "core/access/access_record.hpp"
#include "core/access/login_limits.hpp"
#include "core/base/audit.hpp"
#include "core/base/errc.hpp"
#include "messages/access_messages.hpp"
#include "messages/security/secret_bytes.hpp"
#include "ports/common/tokens.hpp"
#include "ports/executor.hpp"
#include "ports/request.hpp"

namespace kahuna::ports::common {

struct known_users {
  std::shared_ptr<const access::access_record> record;
  bool is_compared = true;  // with those of other nodes; if not, a missing user may be new
  // Notes that a password or secret is in use. The gateway sees only those for which a client is connected. May be empty.
  std::function<void(const messages::act_for&)> note_use{};
  format_level level = format_level_max;  // of the cluster
};

// What the threads of a port share, so that more threads allow no more guesses.
struct password_checks {
  struct known_password {
    std::uint64_t since_ms = 0;
    executor::clock::time_point until{};
  };

  password_checks();

  const std::string mark_key;  // random, so that stored marks of passwords are useless outside this process
  std::mutex mutex;            // guards the members below
  access::login_limits limits;
  using known_passwords = std::map<std::string, known_password>;
  known_passwords right;
  known_passwords wrong;
  std::size_t under_way = 0;
};

class callers {
 public:
  static constexpr std::size_t checks_max = 2;  // passwords checked at a time
  static constexpr std::chrono::minutes known_time{10};

  // `users`: returns the newest users that this node knows. `thread` and `audited` must outlive this.
  callers(std::function<known_users()> users, executor& thread, audit* audited, std::shared_ptr<password_checks> checks);

  using found = std::function<void(result<messages::act_for>)>;
  // `then` runs once, now or after a password check. Errors: unauthenticated, permission_denied, overloaded, unavailable.
  void identify(const request& asked, found then);
  void check_password(const caller& from, std::string user, security::secret_bytes password, found then);

  // Makes a token for the user in the body, {"user":"ann","password":"…"}, or for the user of a valid token.
  using made = std::function<void(result<std::pair<std::string, login_token>>)>;
  void log_in(const request& asked, std::string body, made then);
  // Returns the valid token that the request shows, if it shows any. Errors: unauthenticated, unavailable.
  result<std::optional<login_token>> token_of(const request& asked) const;

 private:
  // These use one of the maps of `checks_`. recall() returns the time of the user's login when the password was checked.
  std::optional<std::uint64_t> recall(const password_checks::known_passwords& from, const std::string& mark) const;
  void remember(password_checks::known_passwords& in, const std::string& mark, std::uint64_t since_ms) const;
  // Returns why the password is not checked now.
  std::optional<error> begin_check(const std::string& user, const std::string& address);
  void took_password(const std::string& user, const std::string& address, const std::string& mark, std::uint64_t since_ms,
                     bool is_right, const found& then);
  error refuse_login(const std::string& user, const std::string& address,
                     std::string reason = "no user has this name and password") const;
  std::string mark_of(const std::string& user, std::string_view password) const;
  instant now() const;

  const std::function<known_users()> users_;
  executor& thread_;
  audit* const audited_;  // nullptr: there is no audit log
  const std::shared_ptr<password_checks> checks_;
  std::shared_ptr<int> life_ = std::make_shared<int>();
};

}  // namespace kahuna::ports::common
