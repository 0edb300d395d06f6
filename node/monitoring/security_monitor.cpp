#include "node/monitoring/security_monitor.hpp"

#include <utility>

namespace kahuna::node {

namespace {

constexpr std::chrono::seconds certificates_look_interval{10};
constexpr std::chrono::hours expiry_warned_before{24 * 30};
constexpr std::chrono::hours expiry_warning_interval{24};

}  // namespace

void security_monitor::begin(event_log& events, std::shared_ptr<security::certificate_files> certificates,
                             bool is_plain_allowed, const std::string& listening) {
  events_ = &events;
  certificates_ = std::move(certificates);
  if (certificates_ != nullptr && is_plain_allowed)
    events_->write(
        severity::warn, "also open without TLS",
        {{"listen", listening},
         {"reason",
          "anyone who reaches this port without TLS may do everything; remove --also-plain once all nodes and clients "
          "have certificates"}});
}

std::string security_monitor::trouble_of_certificates(clock::time_point now) {
  auto news = certificates_->look_again();
  if (news.is_renewed) events_->write(severity::info, "certificates renewed", {});
  if (news.trouble != unread_ && !news.trouble.empty())
    events_->write(severity::warn, "certificates not taken", {{"reason", news.trouble}});
  unread_ = std::move(news.trouble);
  is_renewal_refused_ = !unread_.empty();
  const auto expiry = trouble_of_expiry(now);
  if (unread_.empty()) return expiry;
  return "the renewed certificates are not accepted, and the old ones stay in use until a restart: " + unread_ +
         (expiry.empty() ? "" : "; " + expiry);
}

std::string security_monitor::trouble_of_expiry(clock::time_point now) {
  const auto left = certificates_->current()->expires_at() - std::chrono::system_clock::now();
  if (left >= expiry_warned_before) return {};
  const auto days = std::chrono::duration_cast<std::chrono::hours>(left).count() / 24;
  auto text = left <= decltype(left)::zero() ? std::string("the certificate has expired, so new connections fail")
              : days < 2                     ? std::string("the certificate expires within two days")
                                             : "the certificate expires in " + std::to_string(days) + " days";
  text += "; renew it with kahuna-cli certs";
  if (!expiry_noted_at_ || now - *expiry_noted_at_ >= expiry_warning_interval) {
    expiry_noted_at_ = now;
    events_->write(severity::warn, "certificate expires", {{"reason", text}});
  }
  return text;
}

std::optional<std::string> security_monitor::look(clock::time_point now) {
  if (certificates_ == nullptr || (looked_at_ && now - *looked_at_ < certificates_look_interval)) return std::nullopt;
  looked_at_ = now;
  auto trouble = trouble_of_certificates(now);
  if (trouble == trouble_) return std::nullopt;
  return trouble_ = std::move(trouble);
}

}  // namespace kahuna::node
