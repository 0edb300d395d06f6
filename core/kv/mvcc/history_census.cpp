#include "core/kv/mvcc/history_census.hpp"

#include <algorithm>

#include "core/base/range_set.hpp"
#include "core/routing/internal_keys.hpp"
#include "core/routing/partition_map.hpp"

namespace kahuna::kv {

namespace {

constexpr std::size_t census_step_records = 2'000;
constexpr std::size_t urgent_step_records = 8'000;
constexpr std::size_t sample_records = 500;
constexpr std::size_t sample_bytes = 128 << 10;
// Reading so many bytes counts as one more record.
constexpr std::size_t bytes_of_a_record = 512;
// A version has about so many bytes in the store beside its key and value.
constexpr std::size_t stored_overhead_bytes = 56;

constexpr std::uint64_t census_rest_ms_min = 2'000;
constexpr std::uint64_t rest_us_for_a_record = 10'000;
constexpr std::uint64_t urgent_rest_us_for_a_record = 250;

}  // namespace

bool history_census::has_rules(const std::vector<routing::history_rule>& rules) const {
  return rules_.size() == rules.size() + 1 && std::equal(rules.begin(), rules.end(), rules_.begin() + 1,
                                                         [](const auto& a, const auto& b) { return a.prefix == b.prefix; });
}

void history_census::begin() {
  parts_.clear();
  counted_.assign(rules_.size(), {});
  const std::vector own_keys{range_of_prefix(std::string(routing::reserved_prefix))};
  for (std::size_t rule = 0; rule < rules_.size(); ++rule)
    for (auto& range : difference_of(ranges_of(rules_, rule), own_keys))
      parts_.push_back({.rule = rule, .range = std::move(range)});
  work_ = 0;
  next_expiry_ms_ = std::numeric_limits<std::uint64_t>::max();
  is_changed_ = false;
}

std::optional<error> history_census::step(const std::vector<routing::history_rule>& rules, std::uint64_t now_ms, bool is_short,
                                          const read_attempt* attempt) {
  const bool has_become_short = !std::exchange(is_short_, is_short) && is_short;
  if (!is_short) has_news_ |= std::exchange(has_seen_shortage_, false);
  if (has_become_short || !has_rules(rules)) {
    rules_.assign(1, {});
    for (const auto& rule : rules) rules_.push_back({.prefix = rule.prefix});
    begin();
  } else if (parts_.empty() && (is_changed_ || next_expiry_ms_ <= now_ms)) {
    const auto rest_ms = work_ * (is_short ? urgent_rest_us_for_a_record : rest_us_for_a_record) / 1'000;
    if (now_ms >= ended_ms_ + std::max(rest_ms, census_rest_ms_min) || now_ms < ended_ms_) begin();
  }
  std::size_t work = 0;
  while (!parts_.empty() && work < (is_short ? urgent_step_records : census_step_records)) {
    auto with_piece = work;
    auto damage = count_piece(now_ms, with_piece, attempt);
    if (attempt != nullptr && attempt->has_missed()) break;
    work = with_piece;
    if (damage) return damage;
    if (parts_.empty()) finish(now_ms);
  }
  work_ += work;
  note_losses();
  return std::nullopt;
}

void history_census::finish(std::uint64_t now_ms) {
  const auto whole = [](double bytes) { return static_cast<std::uint64_t>(std::max(bytes, 0.0)); };
  usage_.clear();
  for (std::size_t rule = 0; rule < rules_.size(); ++rule) {
    const auto& sums = counted_[rule];
    usage_.push_back({rules_[rule].prefix, sums.live_bytes, whole(sums.history_bytes), whole(sums.disk_bytes)});
  }
  ended_ms_ = now_ms;
  has_seen_shortage_ = is_short_;
  has_news_ = true;
}

std::optional<error> history_census::count_piece(std::uint64_t now_ms, std::size_t& work, const read_attempt* attempt) {
  auto piece = parts_.back();
  std::uint64_t live_bytes = 0;
  std::uint64_t live_keys = 0;
  std::string last;
  std::size_t omitted_bytes = 0;
  const auto work_max = work + census_step_records;
  const auto count = [&](std::string_view key, const version* newest) {
    const auto read_bytes = newest != nullptr ? newest->value.size() : 0;
    const auto value_bytes = read_bytes + omitted_bytes;
    work += 1 + read_bytes / bytes_of_a_record;
    if (newest != nullptr && newest->is_live(now_ms)) {
      live_bytes += key.size() + value_bytes;
      ++live_keys;
      if (newest->expires_at_ms != 0) next_expiry_ms_ = std::min(next_expiry_ms_, newest->expires_at_ms);
    }
    if (work < work_max) return version_reader::step{};
    last = key;
    return version_reader::step{version_reader::walk::stop, {}};
  };
  const key_walk asked{.range = piece.range,
                       .visible = store_.applied_stamp(),
                       .live_at_ms = now_ms,
                       .cut = &last,
                       .omits_values = true,
                       .omitted_bytes = &omitted_bytes};
  if (auto damage = store_.walk_range(asked, count)) return damage;
  if (last.empty()) {
    // A seek costs as much as several records.
    work += 8;
  } else {
    // The walk may have spent its time on records that it did not show.
    work = std::max(work, work_max);
    piece.range.to = last + '\x01';
  }
  auto sums = counted_[piece.rule];
  auto damage = add_history(piece, live_bytes, live_keys, work, sums);
  if (damage || (attempt != nullptr && attempt->has_missed())) return damage;
  counted_[piece.rule] = sums;
  if (last.empty())
    parts_.pop_back();
  else
    parts_.back().range.from = std::move(piece.range.to);
  return std::nullopt;
}

std::optional<error> history_census::add_history(const part& piece, std::uint64_t live_bytes, std::uint64_t live_keys,
                                                 std::size_t& work, rule_sums& sums) const {
  std::uint64_t bytes = 0;
  std::uint64_t records = 0;
  std::optional<version_position> cut;
  const auto sample = [&](std::string_view key, const version& read) {
    if (!piece.range.contains(key)) return false;
    bytes += key.size() + read.value.size();
    if (++records < sample_records && bytes < sample_bytes) return true;
    cut = version_position{std::string(key), read.revision, read.is_tombstone};
    return false;
  };
  const version_position first{piece.range.from, std::numeric_limits<std::int64_t>::max(), true};
  if (auto damage = store_.walk_versions(first, sample, &cut)) return damage;
  work += records + bytes / bytes_of_a_record;
  const bool is_whole = !cut || !piece.range.contains(cut->key);

  // The bytes in the files for each stored byte. Removed versions that await a compaction would raise it above 1.
  const auto file_bytes = static_cast<double>(store_.file_bytes_of(piece.range));
  const auto sampled = static_cast<double>(bytes + records * stored_overhead_bytes);
  const auto in_files =
      is_whole ? file_bytes : static_cast<double>(store_.file_bytes_of({piece.range.from, cut->key + '\x01'}));
  const auto packing = in_files > 0 && in_files < sampled ? in_files / sampled : 1.0;
  const auto live = static_cast<double>(live_bytes + live_keys * stored_overhead_bytes);
  // Live versions that are not in the files yet take nothing from the history of other pieces.
  const auto disk_bytes = in_files > 0 ? file_bytes - live * packing : std::max(file_bytes - live, 0.0);

  sums.live_bytes += live_bytes;
  sums.disk_bytes += disk_bytes;
  const auto seen = static_cast<double>(bytes) - static_cast<double>(live_bytes);
  sums.history_bytes += is_whole       ? seen
                        : records == 0 ? 0.0
                                       : std::max(seen, disk_bytes / packing * static_cast<double>(bytes) / sampled);
  return std::nullopt;
}

// The scope of a removed rule gets an entry without bytes, if it has lost more than the rule around it. That of internal keys
// is left out.
void history_census::note_losses() {
  const auto& scopes = store_.scopes();
  const auto raise = [&](std::uint64_t& known, std::uint64_t found) {
    has_news_ |= found > known;
    known = std::max(known, found);
  };
  const auto note = [&](routing::history_usage& rule, const history_scope& scope) {
    raise(rule.since_ms, scope.collected_below_ms);
    raise(rule.given_up_ms, scope.given_up_ms);
  };
  if (usage_.empty()) return;
  for (auto& rule : usage_) {
    raise(rule.since_ms, store_.collected_below_ms());
    if (!scopes.empty()) note(rule, scopes[scope_of(scopes, rule.prefix)]);
  }
  for (const auto& scope : scopes) {
    auto entry = routing::longest_match(usage_, scope.prefix);
    if (routing::is_hidden(scope.prefix, entry->prefix)) continue;
    if (entry->prefix != scope.prefix && scope.collected_below_ms > entry->since_ms)
      entry = usage_.insert(std::ranges::lower_bound(usage_, scope.prefix, {}, &routing::history_usage::prefix),
                            {.prefix = scope.prefix});
    note(*entry, scope);
  }
}

}  // namespace kahuna::kv
