#include <algorithm>
#include <chrono>

#include "ports/redis/session.hpp"

namespace kahuna::ports::redis {

namespace {

constexpr std::chrono::milliseconds login_pause{20};

using found_principal = result<std::shared_ptr<common::principal>>;

std::optional<reply> check_label(const shared_bytes& label) {
  if (std::ranges::all_of(label.view(), [](char c) { return c >= '!' && c <= '~'; })) return std::nullopt;
  return failure("ERR Client names cannot contain spaces, newlines or special characters.");
}

}  // namespace

// A connection that has logged in has no idle timeout, so it has to end with its login.
void session::on_login(const principal_pointer& by) {
  by_ = by;
  if (!by->login) return;
  guarded_ = front_.guard().add(*by->login, [this] {
    const auto self = shared_from_this();
    end({});
    if (awaited_ == 0) carrier_->wake();
  });
}

std::shared_ptr<const access::access_record> session::known_users() const {
  return by_->login ? front_.settings().users().record : nullptr;
}

access::rights session::rights_by(const std::shared_ptr<const access::access_record>& users) const {
  return users != nullptr ? access::rights::of(*users, user()) : access::rights::all();
}

// A pipeline goes on after an error. If the refused command is MULTI or SELECT, the following ones would do something else
// than was meant. So a failure that may pass by itself ends the connection.
void session::identify() {
  request asked;
  if (!login_) asked.from = carrier_->known_caller();
  if (!login_ && (has_sent_password_ || (!asked.from.is_trusted && !asked.from.certificate)))
    return refuse(failure("NOAUTH Authentication required. " +
                          (asked.from.distrust.empty() ? "Send AUTH with a user and a password." : asked.from.distrust)));
  auto then = await<found_principal>([this](const found_principal& by) {
    if (by) {
      // A session that had given its client back is guarded already.
      if (login_)
        by_ = *by;
      else
        on_login(*by);
      return dispatch();
    }
    fail(by.error());
    end({});
  });
  login_ ? front_.act_for(*login_, record_, std::move(then)) : front_.identify(asked, record_, std::move(then));
}

void session::log_in(const std::string& user, const shared_bytes& password, std::function<void()> then) {
  // Its subscriptions are judged by the rights of the user who has made them.
  if (is_subscribed_) return answer(failure("ERR a subscriber cannot log in again; unsubscribe first"));
  if (front_.settings().certs.empty()) {
    if (user == "default") return then();
    return answer(failure("WRONGPASS this node is open and checks no logins; leave out the user, or secure the cluster"));
  }
  auto checked = await<found_principal>([this, user, password, then = std::move(then)](const found_principal& by) {
    if (by) {
      on_login(*by);
      has_sent_password_ = true;
      return then();
    }
    if (by.error().code == errc::unauthenticated) return answer(failure("WRONGPASS " + by.error().message));
    // A pool opens many connections at once, and the node checks few passwords at a time.
    if (!is_retryable(by.error().code) || thread().now() - begun_at_ >= front_.settings().cluster.timeout)
      return fail(by.error());
    pause_ = thread().after(login_pause, std::bind(await<bool>([=, this](bool) { log_in(user, password, then); }), true));
  });
  front_.identify(carrier_->known_caller(), user, security::secret_bytes::copy_of(password.view()), record_,
                  std::move(checked));
}

void session::serve_auth() {
  if (words().size() > 3) return answer(failure(syntax_error));
  if (words().size() == 2 && front_.settings().certs.empty())
    return answer(
        failure("ERR AUTH <password> called without any password configured for the default user; this node is open, so leave "
                "out the password"));
  log_in(words().size() == 3 ? words()[1].str() : "default", words().back(), [this] { answer(ok()); });
}

void session::serve_hello() {
  const auto version = words().size() > 1 ? integer_in(words()[1].view()) : is_resp3_ ? 3 : 2;
  if (!version) return answer(failure("ERR Protocol version is not an integer or out of range"));
  if (version != 2 && version != 3) return answer(failure("NOPROTO unsupported protocol version"));
  std::size_t user_place = 0;
  for (std::size_t place = 2; place < words().size(); place += 2) {
    if (is_word(words()[place], "auth") && place + 2 < words().size())
      user_place = ++place;
    else if (!is_word(words()[place], "setname") || place + 1 == words().size())
      return answer(failure("ERR Syntax error in HELLO option"));
    else if (const auto wrong = check_label(words()[place + 1]))
      return answer(*wrong);
  }
  // Its waiting messages are encoded already.
  if (is_subscribed_ && version != 3) return answer(failure("ERR a subscriber cannot change its protocol; unsubscribe first"));
  const auto greet = [this, version] {
    is_resp3_ = version == 3;
    answer({.kind = reply_kind::map,
            .items = {bulk("server"),
                      bulk("redis"),
                      bulk("version"),
                      bulk(redis_version),
                      bulk("proto"),
                      integer(*version),
                      bulk("id"),
                      integer(number_),
                      bulk("mode"),
                      bulk("standalone"),
                      bulk("role"),
                      bulk("master"),
                      bulk("modules"),
                      {reply_kind::array}}});
  };
  if (user_place != 0) return log_in(words()[user_place].str(), words()[user_place + 1], greet);
  by_ != nullptr ? greet() : identify();
}

void session::serve_select() {
  const auto number = integer_in(words()[1].view());
  if (!number) return answer_or_queue(failure(not_an_integer));
  if (!is_database(*number))
    return answer_or_queue(failure("ERR DB index is out of range; give 0 to 15, or 100 to 115 for ephemeral keys"));
  (multi_ ? multi_->database : database_) = static_cast<std::uint8_t>(*number);
  answer_or_queue(ok());
}

// Libraries send their names when they connect. No command shows them.
void session::serve_client() {
  const bool is_name = is_word(words()[1], "setname");
  if (!is_name && !is_word(words()[1], "setinfo"))
    return answer(failure("ERR unknown subcommand of CLIENT; Kahuna has SETNAME and SETINFO"));
  if (!has_arity(command_, is_name ? 3 : 4)) return answer(failure(wrong_arity(is_name ? "client|setname" : "client|setinfo")));
  if (!is_name && !is_word(words()[2], "lib-name") && !is_word(words()[2], "lib-ver"))
    return answer(failure("ERR Unrecognized option; give LIB-NAME or LIB-VER"));
  answer(check_label(words().back()).value_or(ok()));
}

// redis-cli sends this before it looks for large keys, and goes on only after this very error.
void session::serve_readonly() { answer(failure("ERR This instance has cluster support disabled")); }

void session::serve_quit() {
  answer(ok());
  end({});
}

void session::serve_reset() {
  const bool was_subscribed = is_subscribed_;
  stop_listening();
  multi_.reset();
  forget_watched();
  database_ = 0;
  is_resp3_ = has_sent_password_ = false;
  by_.reset();
  login_.reset();
  guarded_.reset();
  if (!was_subscribed) return answer(status("RESET"));
  // As after UNSUBSCRIBE, no node counts the subscriptions once the reply has come.
  port_.hub->settle(await<bool>([this](bool) { answer(status("RESET")); }));
}

}  // namespace kahuna::ports::redis
