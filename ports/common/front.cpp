#include "ports/common/front.hpp"

#include <utility>

namespace kahuna::ports::common {

namespace {

client::client_options relaying(const front_settings& settings) {
  auto options = settings.cluster;
  options.relay_budget = settings.memory;
  options.is_pinned = true;
  return options;
}

}  // namespace

front::front(front_settings settings, executor& thread)
    : settings_(std::move(settings)),
      context_(new call_context{thread, settings_.memory, share_of_reserve(settings_.memory, 8 * settings_.threads),
                                settings_.calls_with_items, settings_.failed}),
      logins_(relaying(settings_), settings_.certs, thread),
      callers_(settings_.users, thread, settings_.audited, settings_.passwords),
      guard_(settings_.users, settings_.is_login_valid, thread) {}

void front::identify(const request& asked, call_record& record, logins::found then) {
  if (asked.from.is_trusted) return logins_.find(std::nullopt, 0, std::move(then));
  callers_.identify(asked, acting(record, std::move(then)));
}

void front::identify(const caller& from, std::string user, security::secret_bytes password, call_record& record,
                     logins::found then) {
  callers_.check_password(from, std::move(user), std::move(password), acting(record, std::move(then)));
}

callers::found front::acting(call_record& record, logins::found then) {
  return [this, &record, then = std::move(then)](const result<messages::act_for>& who) {
    who ? act_for(*who, record, then) : then(who.error());
  };
}

void front::act_for(const messages::act_for& who, call_record& record, logins::found then) {
  record.user = who.user;
  const auto users = settings_.users().record;
  const auto* known = access::find_user(*users, who.user);
  logins_.find(who, known != nullptr ? known->lost_at_ms : 0,
               [this, &record, then = std::move(then)](result<std::shared_ptr<principal>> by) {
                 record.identified_at = context_->thread.now();
                 then(std::move(by));
               });
}

}  // namespace kahuna::ports::common
