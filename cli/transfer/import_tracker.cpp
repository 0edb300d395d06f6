#include "cli/transfer/import_tracker.hpp"

#include <algorithm>
#include <limits>
#include <variant>

#include "core/api/validation.hpp"
#include "core/base/check.hpp"

namespace kahuna::cli {

error with_advice(const kv::set_request& refused, error why) {
  constexpr std::size_t mib = 1 << 20;
  constexpr std::size_t value_mib_max = 16;  // of --max-value-size
  const kv::limits without_limit{.value_bytes_max = std::numeric_limits<std::size_t>::max()};
  if (why.code != errc::invalid_argument || kv::validate(refused, without_limit)) return why;
  const auto needed = (refused.value.size() + mib - 1) / mib;
  if (needed <= value_mib_max)
    why.message += ": start every node with --max-value-size " + std::to_string(needed) + "MiB";
  else
    why.message +=
        ", but --max-value-size is at most " + std::to_string(value_mib_max) + "MiB: store the value in several keys";
  return why;
}

bool import_tracker::has_room_for(const line_set& next) const {
  return window_.has_room_for(next.bytes()) && !keys_.contains(next.request.key);
}

void import_tracker::add(line_set& next, time_point now) {
  next.began = now;
  window_.add(next.bytes());
  KAHUNA_CHECK(open_.insert(next.line).second && keys_.insert(next.request.key).second, next.line);
}

void import_tracker::take(line_set sent, const kv::operation_response& answer, time_point now) {
  const auto* wrong = std::get_if<error>(&answer);
  if (wrong == nullptr) {
    const auto* response = std::get_if<kv::set_response>(&answer);
    ++(response != nullptr && response->is_set ? set_ : kept_);
    return close(sent);
  }
  if (!write_window<line_set>::may_retry(*wrong, sent.began, now)) {
    window_.fail(sent.bytes());
    if (!failure_ || sent.line < failure_->line) failure_ = line_failure{sent.line, with_advice(sent.request, *wrong)};
    return;
  }
  if (!std::exchange(sent.refusal, *wrong)) ++refused_;
  window_.retry(std::move(sent), now);
}

void import_tracker::note_expired(const line_set& next) {
  ++expired_;
  close(next);
}

void import_tracker::close(const line_set& done) {
  open_.erase(done.line);
  keys_.erase(done.request.key);
  window_.close(done.bytes());
  if (done.refusal && --refused_ == 0) is_delay_told_ = false;
}

std::optional<line_failure> import_tracker::take_delay(time_point now) {
  if (is_delay_told_) return std::nullopt;
  const auto waits = [&](const auto& entry) { return now - entry.second.began >= silence; };
  const auto& retries = window_.waiting();
  const auto found = std::find_if(retries.begin(), retries.end(), waits);
  if (found == retries.end()) return std::nullopt;
  is_delay_told_ = true;
  return line_failure{found->second.line, *found->second.refusal};
}

std::uint64_t import_tracker::go_on_line(std::uint64_t next) const {
  return open_.empty() ? next : std::min(next, *open_.begin());
}

}  // namespace kahuna::cli
