// Limits password guessing without locking users out: after ten failures for a user within a minute, only addresses from which
// that user logged in lately may try. It is not used for secrets, which cannot be guessed.
//
// Pure; each node counts for itself. Unknown names count too, while there is room, so that answers do not reveal which users
// exist.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/time.hpp"

namespace kahuna::access {

class login_limits {
 public:
  static constexpr std::size_t failures_max = 10;
  static constexpr duration failures_time = std::chrono::minutes(1);
  static constexpr duration address_time = std::chrono::hours(24 * 7);  // how long an address is remembered
  static constexpr std::size_t addresses_max = 32;                      // for each user
  static constexpr std::size_t strangers_max = 10'000;                  // unknown names with failures

  // Returns false if a login is to be refused unchecked.
  bool is_heard(std::string_view name, std::string_view address, instant now) const;

  void failed(std::string_view name, bool is_user, instant now);
  void succeeded(std::string_view name, std::string_view address, instant now);

 private:
  struct record {
    bool is_user = false;
    std::vector<instant> failures;                          // the latest, oldest first
    std::map<std::string, instant, std::less<>> addresses;  // with the time of the last login
  };

  void make_room(instant now);

  std::map<std::string, record, std::less<>> records_;
  std::size_t strangers_ = 0;
  std::optional<instant> made_room_at_;
};

}  // namespace kahuna::access
