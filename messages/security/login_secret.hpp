// The user name of a login, and its password or secret.
//
// Stretching a password takes some 0.3 s and 32 MiB. A separate thread does it, once in a process for each user, salt and cost.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/errc.hpp"
#include "messages/security/scram.hpp"
#include "messages/security/secret_bytes.hpp"

namespace kahuna::security {

// Keys derived from a password, once computed.
class stretched_password {
 public:
  // nullptr: not computed yet. Valid as long as this object.
  const result<login_keys>* keys() const;

 private:
  friend class login_secret;
  void finish(result<login_keys> found);

  mutable std::mutex mutex_;
  std::optional<result<login_keys>> keys_;
};

// Thread safe.
//
// A password often comes from a file, which may begin with a byte-order mark. Programs up to format level 4 took the mark for
// part of the password, also when setting it. So such a text has two readings: without the mark, and with it for old accounts.
class login_secret {
 public:
  login_secret(std::string user, std::string_view password);

  const std::string& user() const { return user_; }

  // Whether the password begins or ends with white space, which is a likely cause of a refusal.
  bool is_padded() const;

  // The reading to use now.
  std::size_t reading() const;
  // The node has refused that reading: returns whether there is another.
  bool has_reading_after(std::size_t refused) const;

  // Derives the keys, or returns those begun before. Does not wait. Requires a value of reading().
  std::shared_ptr<const stretched_password> stretch(const std::string& salt, std::uint32_t cost, std::size_t reading = 0) const;
  // Whether the last requested keys are still being computed, which may take longer than connecting.
  bool is_stretching() const;

 private:
  std::shared_ptr<const stretched_password> find_or_begin(const std::shared_ptr<const secret_bytes>& password,
                                                          const std::string& salt, std::uint32_t cost) const;

  std::string user_;
  std::vector<std::shared_ptr<const secret_bytes>> readings_;  // of the password; shared with threads that derive keys
  mutable std::mutex mutex_;
  mutable std::size_t reading_ = 0;
  mutable std::shared_ptr<const stretched_password> latest_;
};

}  // namespace kahuna::security
