// Warns operators about a node's security while it runs: connections without TLS are allowed, or its certificates were
// renewed, could not be renewed, or expire soon.
#pragma once

#include <atomic>
#include <chrono>
#include <memory>
#include <optional>
#include <string>

#include "core/base/event_log.hpp"
#include "messages/security/certificate_files.hpp"

namespace kahuna::node {

class security_monitor {
 public:
  using clock = std::chrono::steady_clock;

  // `certificates` may be nullptr. Logs at once if connections without TLS are allowed beside them.
  void begin(event_log& events, std::shared_ptr<security::certificate_files> certificates, bool is_plain_allowed,
             const std::string& listening);

  // Call it about every second. Returns the problem with the certificates for `status` when it changes; empty: it is solved.
  std::optional<std::string> look(clock::time_point now = clock::now());

  // Whether changed files are not accepted. From any thread.
  bool is_renewal_refused() const { return is_renewal_refused_; }

 private:
  std::string trouble_of_certificates(clock::time_point now);
  std::string trouble_of_expiry(clock::time_point now);

  event_log* events_ = nullptr;
  std::shared_ptr<security::certificate_files> certificates_;
  std::optional<clock::time_point> looked_at_;
  std::optional<clock::time_point> expiry_noted_at_;
  std::string unread_;  // why changed files are refused
  std::atomic<bool> is_renewal_refused_{false};
  std::string trouble_;  // as last reported
};

}  // namespace kahuna::node
