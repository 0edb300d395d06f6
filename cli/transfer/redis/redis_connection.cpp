#include "cli/transfer/redis/redis_connection.hpp"

#include <utility>

#include "persistence/backup/backup_file.hpp"

namespace kahuna::cli {

namespace {

std::string advice_on_redis_refusal(std::string_view refusal) {
  if (refusal.starts_with("NOAUTH") || refusal.starts_with("WRONGPASS"))
    return "; set REDISCLI_AUTH to the password, and unless it is that of the default user, add: user NAME";
  return refusal.starts_with("NOPERM") ? "; name a user with the rights ~* +@read +info +select" : "";
}

}  // namespace

redis_connection::redis_connection(const redis_login& login, std::size_t reply_bytes_max)
    : link_(server_link::open(login.server)), replies_([this] { return link_->receive(); }, reply_bytes_max) {
  if (!link_) {
    failure_ = link_.error();
    is_lost_ = failure_->code == errc::unavailable;
  }
  if (login.password.empty()) return;
  login.server.user.empty() ? put({"AUTH", login.password}) : put({"AUTH", login.server.user, login.password});
  next();
}

void redis_connection::put(const std::vector<std::string_view>& words) {
  redis::put_head(unsent_, '*', std::ssize(words));
  for (const auto word : words) redis::put_bulk(unsent_, word);
}

redis::reply redis_connection::next(std::size_t text_bytes_max) { return unless_refused(read(text_bytes_max)); }

redis::reply redis_connection::next_about_value() {
  auto found = read(reply_reader::uncut);
  if (found.text.view().starts_with("WRONGTYPE") || found.text.view() == reply_reader::too_long) return found;
  return unless_refused(std::move(found));
}

redis::reply redis_connection::next_if_served() { return read(reply_reader::uncut); }

void redis_connection::require(bool is_as_expected) {
  if (!failure_ && !is_as_expected) failure_ = link_->lost("its reply is not that of a Redis server");
}

redis::reply redis_connection::read(std::size_t text_bytes_max) {
  if (failure_) return {};
  const auto unsent = link_->send(std::exchange(unsent_, {}));
  auto found = unsent ? result<redis::reply>(*unsent) : replies_.next(text_bytes_max);
  if (found) return std::move(*found);
  is_lost_ = found.error().code == errc::unavailable;
  failure_ = is_lost_ ? found.error() : link_->lost(found.error().message);
  return {};
}

redis::reply redis_connection::unless_refused(redis::reply found) {
  if (found.kind != redis::reply_kind::error) return found;
  const auto text = found.text.view();
  failure_ = error{errc::invalid_argument,
                   link_->address().authority + " answers: " + backup::printable(text) + advice_on_redis_refusal(text)};
  return {};
}

}  // namespace kahuna::cli
