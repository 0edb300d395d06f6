#include "ports/common/logins.hpp"

#include <utility>

namespace kahuna::ports::common {

logins::~logins() {
  for (const auto& [name, login] : all_)
    if (login.open != nullptr) login.open->cluster.close();
}

void logins::find(const std::optional<messages::act_for>& who, std::uint64_t lost_at_ms, found then) {
  const auto name = who ? login_name(who->user, who->shown_by, who->since_ms, who->certificate, who->address) : login_name();
  const auto known = all_.find(name);
  if (known == all_.end() && all_.size() >= clients_max)
    return then(error{errc::overloaded, "this node serves its maximum number of users; retry, or ask another one"});
  auto& login = all_[name];
  login.used_at = thread_.now();
  // The client of a user who was disabled would go on refusing for seconds after the user is enabled. One that is in use stays,
  // so that the destructor can end it.
  if (login.open.use_count() <= 1 && std::exchange(login.lost_at_ms, lost_at_ms) != lost_at_ms) login.open.reset();
  if (login.open != nullptr) return then(login.open);
  login.waiting.push_back(std::move(then));
  if (login.waiting.size() == 1) connect(name, who);
}

void logins::connect(const login_name& name, const std::optional<messages::act_for>& who) {
  auto options = usual_;
  const bool is_own = who && who->user.empty();
  if (!is_own) options.act_for = who;
  // This node forwards the requests of its own client, which therefore needs no connections to the others.
  options.dials_members = !is_own;
  if (who) options.certs = certs_;
  client::client::submit_connect(std::move(options),
                                 [this, name, who, life = std::weak_ptr(life_)](result<client::client> opened) {
                                   // Tasks must be copyable, which clients are not.
                                   const auto came = std::make_shared<result<client::client>>(std::move(opened));
                                   thread_.post([this, name, who, life, came] {
                                     if (!life.expired()) connected(name, who, std::move(*came));
                                   });
                                 });
}

void logins::connected(const login_name& name, const std::optional<messages::act_for>& who, result<client::client> opened) {
  const auto known = all_.find(name);
  if (known == all_.end()) return;
  const auto waiting = std::exchange(known->second.waiting, {});
  if (!opened) {
    const auto why = opened.error();
    all_.erase(known);
    for (const auto& then : waiting) then(why);
    return;
  }
  const auto open = std::make_shared<principal>(principal{std::get<0>(name), std::move(*opened), who});
  known->second.open = open;
  if (look_ == nullptr) close_idle();
  for (const auto& then : waiting) then(open);
}

// Requests under way keep their client.
void logins::close_idle() {
  const auto now = thread_.now();
  std::erase_if(all_, [&](const auto& entry) {
    const auto& login = entry.second;
    return login.open != nullptr && login.open.use_count() == 1 && now - login.used_at > idle_time;
  });
  look_ = thread_.after(idle_time / 4, [this] { close_idle(); });
}

}  // namespace kahuna::ports::common
