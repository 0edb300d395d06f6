// Ends the connections that keep a login while they are idle, once that login is no longer valid. Until then, it notes
// that the login is in use. Only on the server's thread.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <utility>
#include <variant>
#include <vector>

#include "messages/access_messages.hpp"
#include "ports/common/callers.hpp"
#include "ports/executor.hpp"

namespace kahuna::ports::common {

using login_judge = std::function<bool(const access::access_record& users, const messages::act_for& who)>;

class login_guard {
 public:
  static constexpr std::chrono::milliseconds look_interval{500};

  // Its login is guarded until it is destroyed.
  using ticket = std::shared_ptr<void>;

  // `users`: returns the newest users that this node knows. `thread` must outlive this.
  login_guard(std::function<known_users()> users, login_judge is_valid, executor& thread)
      : users_(std::move(users)), is_valid_(std::move(is_valid)), thread_(thread) {}

  // `end` runs at most once, and never before this returns.
  [[nodiscard]] ticket add(messages::act_for who, std::function<void()> end);
  // Guards only against the token's logout, since the gateway ends a call whose user has become invalid.
  [[nodiscard]] ticket add(login_token token, std::function<void()> end);

 private:
  struct guarded {
    std::variant<messages::act_for, login_token> login;
    std::function<void()> end;
  };

  ticket add(guarded one);
  void look();

  const std::function<known_users()> users_;
  const login_judge is_valid_;
  executor& thread_;
  std::vector<std::weak_ptr<guarded>> all_;
  std::shared_ptr<const access::access_record> judged_by_;  // nullptr: some logins were not judged yet
  executor::timer look_;
};

}  // namespace kahuna::ports::common
