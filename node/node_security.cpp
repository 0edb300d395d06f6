#include "node/node_security.hpp"

#include <chrono>
#include <utility>

namespace kahuna::node {

std::optional<error> node_security::open() {
  if (auto failure = open_certificates()) return failure;
  return open_audit();
}

std::optional<error> node_security::open_certificates() {
  if (options_.certs.empty()) return std::nullopt;
  has_other_members_ = options_.initial_members.size() > 1 || options_.join || options_.rejoin;
  auto opened = security::certificate_files::open(options_.certs,
                                                  [this](const security::credentials& found) { return find_wrong(found); });
  if (!opened) return opened.error();
  certificates_ = std::move(*opened);
  return std::nullopt;
}

std::optional<error> node_security::find_wrong(const security::credentials& found) const {
  if (const auto& owner = *found.self(); owner != security::identity{security::owner_kind::node, options_.node_id})
    return error{errc::invalid_argument, options_.certs + "/tls.crt: belongs to " + security::text_of(owner) +
                                             ", but this is node " + options_.node_id + "; give --certs the folder of " +
                                             options_.node_id};
  return has_other_members_ ? found.refused_by_nodes() : std::nullopt;
}

std::optional<error> node_security::expect_members(std::size_t count) {
  has_other_members_ = count > 1;
  return certificates_ != nullptr ? find_wrong(*certificates_->current()) : std::nullopt;
}

std::optional<error> node_security::open_audit() {
  if (certificates_ == nullptr && options_.audit_log.empty() && !options_.audit_writes) return std::nullopt;
  auto opened =
      audit_log::open({.node = options_.node_id, .file = options_.audit_log, .takes_writes = options_.audit_writes}, events_);
  if (!opened) return opened.error();
  audited_ = std::move(*opened);
  return std::nullopt;
}

credentials_choice node_security::choice() const {
  return {certificates_ != nullptr ? certificates_->current() : nullptr, options_.also_plain};
}

void node_security::tell_openness(bool is_for_this_machine, prometheus_metrics& metrics) {
  watcher_.begin(events_, certificates_, options_.also_plain, options_.listen.text());
  metrics.read_security_by([this, is_for_this_machine] { return reading(is_for_this_machine); });
}

security_reading node_security::reading(bool is_for_this_machine) const {
  security_reading now;
  now.is_meant = options_.insecure;
  now.is_open = !is_for_this_machine && (certificates_ == nullptr || options_.also_plain);
  if (certificates_ != nullptr) {
    now.certificate_until = std::chrono::duration<double>(certificates_->current()->expires_at().time_since_epoch()).count();
    now.is_renewal_refused = watcher_.is_renewal_refused();
  }
  if (audited_ != nullptr) now.audited = audited_->counts();
  return now;
}

}  // namespace kahuna::node
