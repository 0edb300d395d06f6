#include "node/monitoring/failure_monitor.hpp"

#include <algorithm>
#include <string_view>

namespace kahuna::node {

namespace {

// Whether it looks like "/etcdserverpb.Auth/AuthEnable" or "/v3/auth/enable".
bool is_name_of_method(std::string_view path) {
  constexpr std::size_t bytes_max = 80;
  return path.starts_with('/') && path.size() <= bytes_max && std::ranges::all_of(path, [](char c) {
           return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '/' || c == '.' ||
                  c == '_';
         });
}

}  // namespace

std::string failure_monitor::name_of(const ports::failed_request& failed) {
  if (failed.is_callers_text && callers_names_.size() < callers_names_max && is_name_of_method(failed.path))
    callers_names_.emplace(failed.path);
  if (failed.path.empty() || (failed.is_callers_text && !callers_names_.contains(failed.path))) return "unknown";
  return failed.method.empty() ? std::string(failed.path) : std::string(failed.method) + ' ' + std::string(failed.path);
}

bool failure_monitor::take_line(series& of, instant now) {
  if (now >= minute_ends_at_) {
    minute_ends_at_ = now + std::chrono::minutes(1);
    lines_ = 0;
  }
  if (lines_ == lines_in_a_minute_max || (of.logged_at && now < *of.logged_at + line_repeated_after)) return false;
  ++lines_;
  of.logged_at = now;
  return true;
}

void failure_monitor::count(const ports::failed_request& failed, instant now) {
  load_.count_error();
  std::unique_lock guard(mutex_);
  auto& [labels, found] = *series_.try_emplace({std::string(failed.door), name_of(failed), std::string(failed.reason)}).first;
  const auto& [door, name, reason] = labels;
  if (found.counter == nullptr) found.counter = &metrics_.port_errors(door, name, reason);
  found.counter->Increment();
  if (!take_line(found, now)) return;
  const auto total = static_cast<std::uint64_t>(found.counter->Value());
  // The log may be slow, and the labels never change.
  guard.unlock();
  events_.write(severity::info, "answered with an error",
                {{"door", door}, {"command", name}, {"reason", reason}, {"total", std::to_string(total)}});
}

}  // namespace kahuna::node
