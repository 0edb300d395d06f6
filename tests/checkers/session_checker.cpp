#include "tests/checkers/session_checker.hpp"

#include <algorithm>
#include <charconv>

namespace kahuna::testing {

namespace {

constexpr std::string_view session_mark = "of session ";

std::string describe_part(partition_id partition, std::uint64_t session) {
  return "session " + std::to_string(session) + " in partition " + std::to_string(partition.value);
}

std::string in_ms(std::int64_t us) { return std::to_string(us / 1'000) + " ms"; }

}  // namespace

// 0: no session.
std::uint64_t session_checker::session_of(std::string_view value) const {
  std::uint64_t number = 0;
  const bool is_text = value.starts_with(session_mark);
  if (is_text) value.remove_prefix(session_mark.size());
  std::from_chars(value.data(), value.data() + value.size(), number);
  if (is_text) return number;
  const auto mark = number >> addition_bits;
  const auto known = sessions_by_mark_.find(mark);
  return mark == 0 || known == sessions_by_mark_.end() ? 0 : known->second;
}

void session_checker::note(const part_name& part, const std::string& what) {
  if (wrong_.empty()) wrong_ = "sessions: " + describe_part(part.first, part.second) + ' ' + what;
}

void session_checker::take_entry(const session_entry& entry) {
  std::set<std::uint64_t> ending;
  for (const auto& part : entry.parts) {
    const part_name name{entry.partition, part.session};
    sessions_by_mark_.emplace(mark_of(part.session), part.session);
    if (part.is_alive) {
      if (ends_.contains(name)) note(name, "lives again after its end");
    } else if (ends_.emplace(name, end{entry.by, entry.proposed, entry.committed}).second) {
      ending.insert(part.session);
    }
  }
  take_written(entry, ending);
  for (const auto& [key, session] : held_[entry.partition])
    if (session != 0 && ending.contains(session)) note({entry.partition, session}, "ends, and leaves key " + key + " there");
}

void session_checker::take_written(const session_entry& entry, const std::set<std::uint64_t>& ending) {
  auto& held = held_[entry.partition];
  for (const auto& [key, version, replaced] : entry.written) {
    const auto known = held.find(key);
    const auto before = known == held.end() ? 0 : known->second;
    if (version.is_tombstone) {
      if (!ending.contains(before))
        note({entry.partition, ending.empty() ? before : *ending.begin()},
             "has key " + key + " deleted, which " +
                 (before == 0 ? "hangs on nothing any more" : "goes with a session that has not ended"));
      held.erase(key);
      continue;
    }
    const auto session = session_of(version.value.view());
    if (session != 0 && !ending.contains(session) && ends_.contains({entry.partition, session}))
      note({entry.partition, session}, "gets key " + key + " after its end");
    held[key] = session;
  }
}

void session_checker::take_renewal(partition_id partition, std::uint64_t session, std::int64_t asked, std::int64_t ttl_us) {
  renewals_[{partition, session}].push_back({asked, ttl_us});
}

void session_checker::take_loss(partition_id partition, std::uint64_t session, std::int64_t answered) {
  losses_.emplace(part_name{partition, session}, answered);
}

// Whether no client had asked for this end.
bool session_checker::is_silent(const part_name& part, const end& ended) const {
  const auto wanted = wanted_to_end_.find(part.second);
  return wanted == wanted_to_end_.end() || wanted->second > ended.committed;
}

// Returns the time after `since` that the node `ended.by` may count as silence.
std::int64_t session_checker::heard_for(const end& ended, std::int64_t since) const {
  auto length = ended.proposed - since;
  const auto pauses = pauses_.find(ended.by);
  if (pauses == pauses_.end()) return length;
  for (const auto& [from, until] : pauses->second) {
    const auto stopped = std::min(until, ended.proposed) - std::max(from, since);
    if (stopped > stopped_us_max) length -= stopped - stopped_us_max;
  }
  return length;
}

std::size_t session_checker::ended_by_silence() const {
  return static_cast<std::size_t>(
      std::count_if(ends_.begin(), ends_.end(), [&](const auto& one) { return is_silent(one.first, one.second); }));
}

std::string session_checker::check(bool is_quiet) const {
  if (!wrong_.empty()) return wrong_;
  for (const auto& [part, ended] : ends_) {
    const auto renewals = renewals_.find(part);
    if (renewals == renewals_.end() || !is_silent(part, ended)) continue;
    for (const auto& [asked, ttl_us] : renewals->second) {
      const auto silence = heard_for(ended, asked);
      if (silence >= ttl_us * (100 - slack_percent_) / 100) continue;
      return "sessions: " + describe_part(part.first, part.second) + " was renewed for " + in_ms(ttl_us) + " at " +
             in_ms(asked) + ", and ended at " + in_ms(ended.proposed) + ", when node " + std::to_string(ended.by.value) +
             " could have heard nothing for " + in_ms(silence);
    }
  }
  for (const auto& [part, answered] : losses_) {
    const auto ended = ends_.find(part);
    if (ended == ends_.end() || ended->second.committed > answered)
      return "sessions: " + describe_part(part.first, part.second) + " is called lost at " + in_ms(answered) +
             ", and has not ended";
  }
  for (const auto& [partition, keys] : held_)
    for (const auto& [key, session] : keys)
      if (is_quiet && session != 0)
        return "sessions: key " + key + " is left of " + describe_part(partition, session) + ", which is not renewed any more";
  return "";
}

}  // namespace kahuna::testing
