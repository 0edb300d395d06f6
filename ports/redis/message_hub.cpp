#include "ports/redis/message_hub.hpp"

#include <algorithm>
#include <string>

namespace kahuna::ports::redis {

namespace {

// A quarter of the port's memory, but always room for the largest message in several encodings.
std::size_t waiting_bytes_of(const common::front_settings& settings) {
  constexpr std::size_t bytes_max = 64 << 20;
  const auto share = settings.memory != nullptr ? std::min(bytes_max, settings.memory->bytes_max() / 4) : bytes_max;
  return std::max(share, 4 * kv::limits{settings.value_bytes_max}.transaction_bytes_max());
}

}  // namespace

std::optional<error> why_not_readable(const access::rights& rights, const kahuna::redis::topic& what) {
  const auto key = key_of(what);
  return rights.refusal({{access::right::read, what.is_pattern ? access::range_kind::prefix : access::range_kind::key, key}});
}

message_hub::message_hub(const common::front& first)
    : feed_thread_(first.context()->thread), table_(waiting_bytes_of(first.settings())), claim_(first.settings().memory) {}

void message_hub::end_turn() {
  claim_.force(table_.held_bytes());
  std::map<executor*, std::vector<std::weak_ptr<waker>>> woken;
  for (const auto id : table_.take_woken()) woken[listeners_.at(id).thread].push_back(listeners_.at(id).wake);
  for (auto& [thread, wakers] : woken)
    thread->post([all = std::move(wakers)] {
      for (const auto& one : all)
        if (const auto wake = one.lock()) (*wake)();
    });
  if ((table_.has_counts() || !work_.waiters.empty()) && !std::exchange(is_feed_woken_, true)) feed_thread_.post(wake_feed_);
}

std::optional<kahuna::redis::reply> message_hub::subscribe(const table::caller& who,
                                                           const std::vector<kahuna::redis::topic>& topics, timestamp since,
                                                           const users& judged_by, executor& thread,
                                                           const std::shared_ptr<waker>& wake, std::string& replies) {
  const turn one(*this);
  if (auto full = table_.why_no_room(who.id, topics)) return full;
  listeners_[who.id] = {&thread, wake};
  work_.since = since;
  if (judged_by != nullptr && judged_by != judged_by_) judged_by_ = nullptr;
  replies = table_.subscribe(who, topics, since);
  return std::nullopt;
}

void message_hub::remove(table::subscriber_id id) {
  const turn one(*this);
  if (listeners_.erase(id) != 0) table_.remove(id);
}

void message_hub::settle(std::function<void(bool)> done) {
  const turn one(*this);
  work_.waiters.push_back(std::move(done));
}

message_hub::work message_hub::take_work() {
  const turn one(*this);
  is_feed_woken_ = false;
  work_.counts = table_.take_counts();
  return std::exchange(work_, {});
}

bool message_hub::is_idle() {
  const turn one(*this);
  return table_.is_empty() && !is_feed_woken_;
}

void message_hub::judge(const users& newest) {
  const turn one(*this);
  if (newest == nullptr || std::exchange(judged_by_, newest) == newest) return;
  std::map<std::string, access::rights> known;
  table_.drop_if([&](const std::string& user, const kahuna::redis::topic& what) {
    if (user.empty()) return false;
    const auto [found, is_new] = known.try_emplace(user);
    if (is_new) found->second = access::rights::of(*newest, user);
    return why_not_readable(found->second, what).has_value();
  });
}

}  // namespace kahuna::ports::redis
