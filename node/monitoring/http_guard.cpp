#include "node/monitoring/http_guard.hpp"

#include <utility>

namespace kahuna::node {

namespace {

// Scrapers log in every few seconds: one line per hour is enough.
constexpr std::chrono::hours login_noted_interval{1};
constexpr std::size_t seen_max = 1024;

}  // namespace

http_guard::http_guard(std::shared_ptr<actors::shared_access_record> access, audit& audited,
                       std::function<std::optional<actors::node_status>()> status)
    : access_(std::move(access)), audited_(audited), status_(std::move(status)) {}

http_verdict http_guard::judge(const http_principal& asker, std::string_view authorization, std::string_view path) {
  if (asker.is_trusted) return {};
  const bool is_compared = access_ == nullptr || access_->is_compared();
  const auto record = access_ != nullptr ? access_->newest() : std::make_shared<const access::access_record>();
  // Without `access_` there are no users, and so no uses.
  const auto note_use = [this](const std::string& user, std::uint64_t since_ms) { access_->note_use(user, since_ms); };
  auto verdict = judge_observer({*record, is_compared, note_use}, asker, authorization, [this](std::string_view name) {
    const auto now = status_();
    return now && routing::find_member(now->map, name) != nullptr;
  });
  note(verdict, asker, !authorization.empty(), path);
  return verdict;
}

void http_guard::note(const http_verdict& verdict, const http_principal& asker, bool is_by_secret, std::string_view path) {
  audit_event event;
  event.user = verdict.who;
  event.address = asker.address;
  if (!is_by_secret && asker.certificate) event.certificate = asker.certificate->serial;
  if (verdict.status == 200) {
    if (!is_news(event.user, event.address)) return;
    event.what = is_by_secret ? "http by secret" : "http by certificate";
    return audited_.note(std::move(event));
  }
  event.kind = verdict.status == 403 ? audit_kind::denial : audit_kind::refusal;
  event.what = "http " + std::string(path);
  event.detail = verdict.text;
  audited_.note(std::move(event));
}

bool http_guard::is_news(const std::string& who, const std::string& address) {
  const auto now = clock::now();
  const std::lock_guard guard(mutex_);
  if (seen_.size() >= seen_max)
    std::erase_if(seen_, [&](const auto& entry) { return now - entry.second >= login_noted_interval; });
  if (seen_.size() >= seen_max) seen_.clear();
  const auto [known, is_new] = seen_.try_emplace(who + ' ' + address, now);
  if (!is_new && now - known->second < login_noted_interval) return false;
  known->second = now;
  return true;
}

}  // namespace kahuna::node
