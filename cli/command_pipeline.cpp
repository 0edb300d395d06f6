#include "cli/command_pipeline.hpp"

#include <type_traits>
#include <utility>
#include <variant>

#include "client/shell/command_runner.hpp"
#include "core/api/operation.hpp"

namespace kahuna::cli {

namespace {

// Returns a letter for the key space and the key of a single operation; "" for other requests.
std::string key_in_use(const request& asked) {
  const auto* statement = std::get_if<kv::statement>(&asked);
  if (statement == nullptr) return {};
  return std::visit(
      [](const auto& what) -> std::string {
        if constexpr (requires {
                        what.key;
                        what.space;
                      })
          return (what.space == kv::durability::ephemeral ? 'e' : 'p') + what.key;
        else
          return {};
      },
      statement->what);
}

std::size_t bytes_of(const request& asked) {
  const auto& statement = std::get<kv::statement>(asked);
  const auto* set = kv::set_of(statement.what);
  return (set != nullptr ? set->value.size() : 0) + (statement.key ? statement.key->size() : 0);
}

}  // namespace

command_pipeline::command_pipeline(starter start, taker take, bounds limits)
    : start_(std::move(start)), take_(std::move(take)), limits_(limits), giver_([this] { give_out(); }) {}

command_pipeline::~command_pipeline() {
  drain();
  {
    const std::lock_guard guard(mutex_);
    is_ending_ = true;
  }
  changed_.notify_all();
  giver_.join();
}

bool command_pipeline::is_single(const request& asked) { return !key_in_use(asked).empty(); }

void command_pipeline::run(request asked, json::value id) {
  auto key = key_in_use(asked);
  const bool is_writing = is_write(asked);
  const auto bytes = bytes_of(asked);
  slot* place = nullptr;
  {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] {
      const auto known = keys_.find(key);
      const bool is_key_free = known == keys_.end() || (!is_writing && !known->second.is_written);
      return is_key_free && slots_.size() < limits_.commands_max && (bytes_ == 0 || bytes_ + bytes <= limits_.bytes_max);
    });
    auto& use = keys_[key];
    ++use.commands;
    use.is_written |= is_writing;
    bytes_ += bytes;
    slots_.push_back(
        {{std::move(asked), {}, std::move(id)}, bytes, std::move(key), is_writing, false, std::chrono::steady_clock::now()});
    place = &slots_.back();
  }
  start_(place->content.asked, [this, place](outcome what) { finish(*place, std::move(what)); });
}

void command_pipeline::finish(slot& which, outcome what) {
  const std::lock_guard guard(mutex_);
  which.content.what = to_answer(which.content.asked, std::move(what), which.began);
  which.is_done = true;
  const auto use = keys_.find(which.key);
  if (--use->second.commands == 0) keys_.erase(use);
  changed_.notify_all();
}

void command_pipeline::drain() {
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [&] { return slots_.empty() && !is_giving_out_; });
}

void command_pipeline::give_out() {
  std::unique_lock lock(mutex_);
  for (;;) {
    changed_.wait(lock, [&] { return is_ending_ || (!slots_.empty() && slots_.front().is_done); });
    if (is_ending_) return;
    std::deque<answered> ready;
    while (!slots_.empty() && slots_.front().is_done) {
      bytes_ -= slots_.front().bytes;
      ready.push_back(std::move(slots_.front().content));
      slots_.pop_front();
    }
    is_giving_out_ = true;
    lock.unlock();
    take_(std::move(ready));
    lock.lock();
    is_giving_out_ = false;
    changed_.notify_all();
  }
}

}  // namespace kahuna::cli
