#include "ports/common/login_guard.hpp"

namespace kahuna::ports::common {

login_guard::ticket login_guard::add(messages::act_for who, std::function<void()> end) {
  return is_valid_ ? add(guarded{std::move(who), std::move(end)}) : nullptr;
}

login_guard::ticket login_guard::add(login_token token, std::function<void()> end) {
  return add(guarded{std::move(token), std::move(end)});
}

login_guard::ticket login_guard::add(guarded one) {
  auto added = std::make_shared<guarded>(std::move(one));
  all_.push_back(added);
  judged_by_ = nullptr;
  if (look_ == nullptr) look_ = thread_.after(look_interval, [this] { look(); });
  return added;
}

void login_guard::look() {
  std::vector<std::weak_ptr<guarded>> invalid;
  const auto users = users_();
  if (auto newest = users.record; newest != judged_by_) {
    std::erase_if(all_, [&](const auto& entry) {
      const auto one = entry.lock();
      if (one == nullptr) return true;
      const auto* token = std::get_if<login_token>(&one->login);
      if (token != nullptr ? !is_logged_out(*token, *newest) : is_valid_(*newest, std::get<messages::act_for>(one->login)))
        return false;
      invalid.push_back(entry);
      return true;
    });
    judged_by_ = std::move(newest);
  }
  if (users.note_use)
    for (const auto& entry : all_)
      if (const auto one = entry.lock(); one && std::holds_alternative<messages::act_for>(one->login))
        users.note_use(std::get<messages::act_for>(one->login));
  look_ = all_.empty() ? nullptr : thread_.after(look_interval, [this] { look(); });
  for (const auto& entry : invalid)
    if (const auto one = entry.lock()) one->end();
}

}  // namespace kahuna::ports::common
