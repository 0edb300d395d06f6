// What a failed read of a file means, and how long it is repeated.
//
// A node gives up its data when it finds damage, and all code above the files takes a failed read for damage. So a read is
// repeated where it is made, and fails only once its error has lasted. Meanwhile the disk counts as hanging (disk_calls.hpp).
#pragma once

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <optional>
#include <thread>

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
  if (failed_for >= (means_damage(code) ? damage_confirmed_after : read_given_up_after)) return std::nullopt;
  return std::clamp<duration>(failed_for, std::chrono::milliseconds(1), std::chrono::milliseconds(250));
}

// Repeats a system call that opens or reads a file, until it succeeds or its failure is final. Returns its last result, and
// leaves its errno. `is_worth_waiting` is asked with the errno of each failure.
template <class Call, class Predicate>
auto read_patiently(const Call& call, const Predicate& is_worth_waiting) {
  for (std::optional<instant> since;;) {
    const auto outcome = call();
    if (outcome >= 0) return outcome;
    const int code = errno;
    if (code == EINTR) continue;
    if (!since) since = steady_now();
    const auto pause = is_worth_waiting(code) ? pause_before_next_read(code, steady_now() - *since) : std::nullopt;
    errno = code;
    if (!pause) return outcome;
    std::this_thread::sleep_for(*pause);
  }
}

template <class Call>
auto read_patiently(const Call& call) {
  return read_patiently(call, [](int) { return true; });
}

}  // namespace kahuna::persistence
