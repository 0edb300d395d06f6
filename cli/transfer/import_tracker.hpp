// Tracks an import's lines: which are under way, which to retry, and where a later import continues. Pure: answers and the time
// are passed in.
//
// Invariants:
// 1. All lines before go_on_line() are done, in whatever order the answers come.
// 2. Of two lines with the same key, the later one is sent after the earlier one is done.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <unordered_set>
#include <utility>

#include "cli/transfer/write_window.hpp"
#include "core/api/operation.hpp"
#include "core/base/errc.hpp"

namespace kahuna::cli {

struct line_set {
  std::uint64_t line = 0;
  kv::set_request request{};                      // its expiry is computed at each sending
  std::uint64_t expires_at_ms = 0;                // by the cluster's clock; 0 = never
  std::chrono::steady_clock::time_point began{};  // when first sent
  std::optional<error> refusal{};                 // the last error that may pass

  std::size_t bytes() const { return request.key.size() + request.value.size(); }
};

struct line_failure {
  std::uint64_t line = 0;
  error why;
};

// Adds advice if the value exceeds the cluster's limit.
error with_advice(const kv::set_request& refused, error why);

class import_tracker {
 public:
  using time_point = std::chrono::steady_clock::time_point;

  static constexpr std::size_t lines_max = 1024;
  static constexpr std::size_t bytes_max = 16 << 20;
  static constexpr auto pause = write_retry_pause;
  static constexpr auto timeout = write_retry_timeout;
  static constexpr std::chrono::milliseconds silence{2'000};  // before a delay is reported

  // Whether there is room, and no open line has the same key.
  bool has_room_for(const line_set& next) const;
  // Adds a line that is sent for the first time.
  void add(line_set& next, time_point now);
  void take(line_set sent, const kv::operation_response& answer, time_point now);
  // Takes a line that expired before it was sent.
  void note_expired(const line_set& next);

  // Returns a line to be sent again now.
  std::optional<line_set> take_due(time_point now) { return window_.take_due(now); }

  // Ends all retries, as a failure does.
  void stop() { window_.stop(); }
  bool has_stopped() const { return window_.has_stopped(); }
  // Whether answers or retries are pending.
  bool is_at_work() const { return window_.is_at_work(); }

  std::uint64_t set_count() const { return set_; }
  std::uint64_t kept_count() const { return kept_; }
  std::uint64_t expired_count() const { return expired_; }

  // The first failed line, which ended the import.
  const std::optional<line_failure>& failure() const { return failure_; }
  // Returns a line that keeps failing; then none until no line fails.
  std::optional<line_failure> take_delay(time_point now);

  // `next`: the next line to read.
  std::uint64_t go_on_line(std::uint64_t next) const;

 private:
  void close(const line_set& done);

  write_window<line_set> window_{lines_max, bytes_max};
  std::set<std::uint64_t> open_;          // lines that are not done
  std::unordered_set<std::string> keys_;  // of open lines
  std::size_t refused_ = 0;               // open lines with a refusal
  std::optional<line_failure> failure_;
  bool is_delay_told_ = false;
  std::uint64_t set_ = 0;
  std::uint64_t kept_ = 0;
  std::uint64_t expired_ = 0;
};

}  // namespace kahuna::cli
