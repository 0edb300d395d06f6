// What a failed read of a file means, and how long it is repeated.
//
// A node gives up its data when it finds damage, and all code above the files takes a failed read for damage. So a read is
// repeated where it is made, and fails only once its error has lasted. Meanwhile the disk counts as hanging (disk_calls.hpp).
#pragma once

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <system_error>
#include <thread>
#include <utility>

#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/time.hpp"
#include "persistence/steady_now.hpp"

namespace kahuna::persistence {

inline constexpr std::chrono::seconds damage_confirmed_after{10};
inline constexpr std::chrono::seconds read_given_up_after{30};

// Whether this errno, if it lasts, says that stored bytes are lost. Others, such as ENOMEM or EMFILE, say nothing of the data.
inline bool means_damage(int code) { return code == EIO || code == EBADMSG || code == EUCLEAN || code == ENOENT; }

// Returns the pause before a call that has been failing for so long is repeated; nullopt: the failure is final.
inline std::optional<duration> pause_before_next_read(int code, duration failed_for) {
  if (code == ENOENT || code == EACCES || code == EPERM || code == EISDIR || code == ENOTDIR) return std::nullopt;
  if (means_damage(code) && KAHUNA_PLANTED("disk.failed_read_taken_for_damage")) return std::nullopt;
  if (failed_for >= (means_damage(code) ? damage_confirmed_after : read_given_up_after)) return std::nullopt;
  return std::clamp<duration>(failed_for, std::chrono::milliseconds(1), std::chrono::milliseconds(250));
}

// The clock by which a read waits. A simulation has its own.
struct real_time {
  static instant now() { return steady_now(); }
  static void sleep(duration pause) { std::this_thread::sleep_for(pause); }
};

// Repeats a system call that opens or reads a file, until it succeeds or its failure is final. Returns its last result, and
// leaves its errno. `is_worth_waiting` is asked with the errno of each failure.
template <class Call, class Predicate, class Clock = real_time>
auto read_patiently(const Call& call, const Predicate& is_worth_waiting, Clock clock = {}) {
  for (std::optional<instant> since;;) {
    const auto outcome = call();
    if (outcome >= 0) return outcome;
    const int code = errno;
    if (code == EINTR) continue;
    if (!since) since = clock.now();
    const auto pause = is_worth_waiting(code) ? pause_before_next_read(code, clock.now() - *since) : std::nullopt;
    errno = code;
    if (!pause) return outcome;
    clock.sleep(*pause);
  }
}

template <class Call>
auto read_patiently(const Call& call) {
  return read_patiently(call, [](int) { return true; });
}

// Makes the calls that wait for the tables of one store. Thread safe.
class patient_calls {
 public:
  // `unreadable` is told of a final failure that does not mean damage.
  explicit patient_calls(std::function<void(const std::string&)> unreadable) : unreadable_(std::move(unreadable)) {}

  // Returns the call's result, and leaves its errno.
  template <class Call, class Clock = real_time>
  auto make(const std::string& name, const Call& call, Clock clock = {}) {
    const auto is_worth_waiting = [this](int code) { return !(means_damage(code) ? is_damaged_ : has_given_up_); };
    const auto outcome = read_patiently(call, is_worth_waiting, clock);
    if (outcome >= 0) return outcome;
    const int code = errno;
    if (!means_damage(code)) {
      has_given_up_ = true;
      unreadable_(name + ": can't be read: " + std::generic_category().message(code));
    } else if (code != ENOENT) {
      is_damaged_ = true;
    }
    errno = code;
    return outcome;
  }

 private:
  const std::function<void(const std::string&)> unreadable_;
  std::atomic<bool> is_damaged_{false};    // once that is confirmed, waiting for further bad sectors would only block requests
  std::atomic<bool> has_given_up_{false};  // the node ends, so its other tables are not waited for one by one
};

}  // namespace kahuna::persistence
