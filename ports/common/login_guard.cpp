#include "ports/common/login_guard.hpp"

namespace kahuna::ports::common {

login_guard::ticket login_guard::add(messages::act_for who, std::function<void()> end) {
  if (!is_valid_) return nullptr;
  auto added = std::make_shared<guarded>(guarded{std::move(who), std::move(end)});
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
      if (is_valid_(*newest, one->who)) return false;
      invalid.push_back(entry);
      return true;
    });
    judged_by_ = std::move(newest);
  }
  if (users.note_use)
    for (const auto& entry : all_)
      if (const auto one = entry.lock()) users.note_use(one->who);
  look_ = all_.empty() ? nullptr : thread_.after(look_interval, [this] { look(); });
  for (const auto& entry : invalid)
    if (const auto one = entry.lock()) one->end();
}

}  // namespace kahuna::ports::common
