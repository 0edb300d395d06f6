#include "core/access/use_keeper.hpp"

#include <algorithm>
#include <variant>

namespace kahuna::access {

use_keeper::ready use_keeper::advance(const access_record& record, const used_logins& used, std::uint64_t now_ms, instant now) {
  constexpr std::uint64_t minute_ms = 60'000;
  secret_uses own{.record_version = record.version};
  for (const auto& [name, since_ms] : used) own.latest.push_back({name, since_ms, now_ms - now_ms % minute_ms});
  keep_secrets_of(record, own);
  const auto before = known_.latest;
  merge(known_, own);
  if (record.version == known_.record_version) keep_secrets_of(record, known_);

  ready next;
  next.is_report_due = known_.latest != before || !reported_at_ || now - *reported_at_ >= repeat_interval;
  if (next.is_report_due) reported_at_ = now;
  if (!is_leading_ || (asked_at_ && now - *asked_at_ < repeat_interval)) return next;
  if (revision_ && known_.latest == stored_.latest && known_.noted_since_ms == stored_.noted_since_ms) return next;
  asked_at_ = now;
  next.is_read_wanted = !revision_;
  next.replaced_revision = std::exchange(revision_, std::nullopt);
  stored_ = known_;
  return next;
}

void use_keeper::on_report(node_id peer, const secret_uses& reported, instant now) {
  merge(known_, reported);
  heard_at_[peer] = now;
}

void use_keeper::on_leadership(bool is_leading) {
  if (std::exchange(is_leading_, is_leading) == is_leading) return;
  has_read_ = false;
  revision_.reset();
  asked_at_.reset();
}

void use_keeper::on_answer(const routing::record_news<secret_uses>& answer, std::uint64_t now_ms) {
  if (!std::exchange(asked_at_, std::nullopt)) return;
  if (const auto* written = std::get_if<routing::record_written>(&answer)) revision_ = written->revision;
  const auto* read = std::get_if<routing::record_read<secret_uses>>(&answer);
  if (read == nullptr) return;
  has_read_ = true;
  revision_ = read->revision;
  stored_ = read->record.value_or(secret_uses{});
  merge(known_, stored_);
  if (known_.noted_since_ms == 0) known_.noted_since_ms = now_ms;
}

bool use_keeper::is_silent(node_id peer, instant now) const {
  const auto heard = heard_at_.find(peer);
  return heard == heard_at_.end() || now - heard->second >= silent_after;
}

}  // namespace kahuna::access
