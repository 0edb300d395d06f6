// Three nodes with certificates, and their administrator.
#pragma once

#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "caf/test/unit_test.hpp"
#include "client/access.hpp"
#include "tests/support/cluster/certificates.hpp"
#include "tests/support/cluster/cluster_fixture.hpp"
#include "tests/support/files_with.hpp"
#include "tests/support/loads/register_load.hpp"

namespace kahuna::testing {

class secured_cluster {
 public:
  // Returns when all nodes know users and rights.
  explicit secured_cluster(cluster_options options = {}) : nodes(std::move(options)) {
    nodes.secure_all(ours);
    nodes.start_all_and_wait();
    administrator_.emplace(connect_or_fail(nodes.endpoints(), milliseconds(5000), ours.folder() / "admin"));
    // A new cluster soon reaches the format level for this.
    CAF_REQUIRE(eventually(milliseconds(60'000), [&] { return client::add_role(admin(), "first").has_value(); }));
  }

  // Checks that no file in the nodes' folder has a password or secret used here.
  ~secured_cluster() {
    if (secrets_.empty()) return;
    nodes.kill_all();
    for (const auto& file : files_with(nodes.directory(), secrets_)) CAF_ERROR("a password or a secret is in " << file);
  }
  secured_cluster(const secured_cluster&) = delete;
  secured_cluster& operator=(const secured_cluster&) = delete;

  // For a secret that log_in() does not see.
  void note_secret(const std::string& secret) const {
    const std::lock_guard guard(secrets_mutex_);
    secrets_.push_back(secret);
  }

  client::client& admin() { return *administrator_; }

  // With a certificate, to these nodes or all.
  client::client connect_as(const std::string& user, std::vector<std::string> endpoints = {}) const {
    const auto certs = ours.folder() / user;
    if (!std::filesystem::exists(certs)) ours.user(user);
    return connect_or_fail(endpoints.empty() ? nodes.endpoints() : std::move(endpoints), milliseconds(5000), certs);
  }

  // With a password or a secret.
  result<client::client> log_in(const std::string& user, const std::string& password,
                                std::vector<std::string> endpoints = {}) const {
    note_secret(password);
    const auto certs = ours.folder() / "authority";
    if (!std::filesystem::exists(certs)) ours.authority_alone("authority");
    client::client_options options;
    options.endpoints = endpoints.empty() ? nodes.endpoints() : std::move(endpoints);
    options.certs = certs;
    options.user = user;
    options.password = password;
    options.timeout = options.connect_timeout = milliseconds(20'000);
    return client::client::connect(std::move(options));
  }

  certificates ours;
  cluster nodes;

 private:
  std::optional<client::client> administrator_;
  mutable std::mutex secrets_mutex_;
  mutable std::vector<std::string> secrets_;
};

// Returns the value, or fails the test.
template <class T>
T must(result<T> got) {
  if (!got) CAF_FAIL(to_string(got.error().code) << ": " << got.error().message);
  return std::move(*got);
}

inline access::grant on_prefix(access::right what, const std::string& prefix) {
  return {what, access::range_kind::prefix, prefix};
}

}  // namespace kahuna::testing
