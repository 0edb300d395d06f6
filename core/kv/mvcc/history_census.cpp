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
constexpr std::size_t records_of_a_seek = 8;
// A version has about so many bytes in the store beside its key and value.
constexpr std::size_t stored_overhead_bytes = 56;

constexpr std::uint64_t census_rest_ms_min = 2'000;
constexpr std::uint64_t rest_us_for_a_record = 10'000;
constexpr std::uint64_t urgent_rest_us_for_a_record = 250;

bool has_missed(const read_attempt* attempt) { return attempt != nullptr && attempt->has_missed(); }

}  // namespace

void history_census::tally::add(std::uint64_t record_bytes) {
  bytes += record_bytes;
  ++records;
}

// Writes between two steps can make `some` the larger one.
history_census::tally history_census::tally::without(const tally& some) const {
  return {bytes - std::min(bytes, some.bytes), records - std::min(records, some.records)};
}

double history_census::tally::stored_bytes() const { return static_cast<double>(bytes + records * stored_overhead_bytes); }

bool history_census::has_rules(const std::vector<routing::history_rule>& rules) const {
  return rules_.size() == rules.size() + 1 && std::equal(rules.begin(), rules.end(), rules_.begin() + 1,
                                                         [](const auto& a, const auto& b) { return a.prefix == b.prefix; });
}

bool history_census::is_due(std::uint64_t now_ms) const {
  const auto rest_ms = work_ * (is_short_ ? urgent_rest_us_for_a_record : rest_us_for_a_record) / 1'000;
  const bool has_rested = now_ms >= ended_ms_ + std::max(rest_ms, census_rest_ms_min) || now_ms < ended_ms_;
  return parts_.empty() && has_rested && (is_changed_ || next_expiry_ms_ <= now_ms);
}

void history_census::begin() {
  file_bytes_.reset();
  parts_.clear();
  piece_.reset();
  counted_.assign(rules_.size(), {});
  const std::vector own_keys{range_of_prefix(std::string(routing::reserved_prefix))};
  for (std::size_t rule = 0; rule < rules_.size(); ++rule)
    for (auto& range : difference_of(ranges_of(rules_, rule), own_keys))
      parts_.push_back({.rule = rule, .range = std::move(range)});
  work_ = 0;
  next_expiry_ms_ = std::numeric_limits<std::uint64_t>::max();
  is_changed_ = false;
}

// A flush or a compaction changes the bytes on disk. During a census, a flush also takes versions out of the count.
void history_census::look_at_files(std::uint64_t now_ms, const read_attempt* attempt) {
  const auto bytes = store_.file_bytes_of({});
  if (has_missed(attempt)) return;
  files_seen_ms_ = now_ms;
  if (!file_bytes_) file_bytes_ = bytes;
  is_changed_ |= bytes != *file_bytes_;
}

std::optional<error> history_census::step(const std::vector<routing::history_rule>& rules, std::uint64_t now_ms, bool is_short,
                                          const read_attempt* attempt) {
  const bool has_become_short = !std::exchange(is_short_, is_short) && is_short;
  if (!is_short) has_news_ |= std::exchange(has_seen_shortage_, false);
  if (has_become_short || !has_rules(rules)) {
    rules_.assign(1, {});
    for (const auto& rule : rules) rules_.push_back({.prefix = rule.prefix});
    begin();
  } else if (is_due(now_ms)) {
    begin();
  }
  const bool has_just_looked = now_ms >= files_seen_ms_ && now_ms < files_seen_ms_ + census_rest_ms_min;
  if (!file_bytes_ || (parts_.empty() && !is_changed_ && !has_just_looked)) look_at_files(now_ms, attempt);
  std::size_t work = 0;
  while (file_bytes_ && !parts_.empty() && work < (is_short ? urgent_step_records : census_step_records)) {
    auto with_piece = work;
    auto damage = piece_ ? continue_piece(now_ms, with_piece, attempt) : begin_piece(now_ms, with_piece, attempt);
    if (has_missed(attempt)) break;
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
    const auto history_bytes = whole(sums.history_bytes) + sums.unflushed_history_bytes;
    usage_.push_back({rules_[rule].prefix, sums.live_bytes, history_bytes, whole(sums.disk_bytes)});
  }
  ended_ms_ = now_ms;
  has_seen_shortage_ = is_short_;
  has_news_ = true;
}

std::optional<error> history_census::begin_piece(std::uint64_t now_ms, std::size_t& work, const read_attempt* attempt) {
  piece begun{.range = parts_.back().range};
  if (auto damage = count_live(begun, now_ms, work)) return damage;
  if (auto damage = take_sample(begun, work)) return damage;
  if (!has_missed(attempt)) piece_ = std::move(begun);
  return std::nullopt;
}

std::optional<error> history_census::continue_piece(std::uint64_t now_ms, std::size_t& work, const read_attempt* attempt) {
  auto counted = *piece_;
  const auto is_complete = count_unflushed(counted, now_ms, work);
  if (!is_complete) return is_complete.error();
  auto sums = counted_[parts_.back().rule];
  if (*is_complete) add_history(counted, sums);
  if (has_missed(attempt)) return std::nullopt;
  if (!*is_complete) {
    piece_ = std::move(counted);
    return std::nullopt;
  }
  counted_[parts_.back().rule] = sums;
  piece_.reset();
  if (counted.ends_part)
    parts_.pop_back();
  else
    parts_.back().range.from = std::move(counted.range.to);
  return std::nullopt;
}

// Also shortens the piece to the keys that one step can count.
std::optional<error> history_census::count_live(piece& counted, std::uint64_t now_ms, std::size_t& work) {
  std::string last;
  std::size_t omitted_bytes = 0;
  const auto work_max = work + census_step_records;
  const auto count = [&](std::string_view key, const version* newest) {
    const auto read_bytes = newest != nullptr ? newest->value.size() : 0;
    work += 1 + read_bytes / bytes_of_a_record;
    if (newest != nullptr && newest->is_live(now_ms)) {
      counted.live.add(key.size() + read_bytes + omitted_bytes);
      if (newest->expires_at_ms != 0) next_expiry_ms_ = std::min(next_expiry_ms_, newest->expires_at_ms);
    }
    if (work < work_max) return version_reader::step{};
    last = key;
    return version_reader::step{version_reader::walk::stop, {}};
  };
  const key_walk asked{.range = counted.range,
                       .visible = store_.applied_stamp(),
                       .live_at_ms = now_ms,
                       .cut = &last,
                       .omits_values = true,
                       .omitted_bytes = &omitted_bytes};
  if (auto damage = store_.walk_range(asked, count)) return damage;
  counted.ends_part = last.empty();
  if (counted.ends_part) {
    work += records_of_a_seek;
  } else {
    // The walk may have spent its time on records that it did not show.
    work = std::max(work, work_max);
    counted.range.to = last + '\x01';
  }
  return std::nullopt;
}

std::optional<error> history_census::take_sample(piece& counted, std::size_t& work) const {
  auto& sample = counted.sample;
  auto& end = counted.sample_end;
  const auto take = [&](std::string_view key, const version& read) {
    if (!counted.range.contains(key)) return false;
    sample.add(key.size() + read.value.size());
    if (sample.records < sample_records && sample.bytes < sample_bytes) return true;
    end = version_position{std::string(key), read.revision, read.is_tombstone};
    return false;
  };
  const version_position first{counted.range.from, std::numeric_limits<std::int64_t>::max(), true};
  if (auto damage = store_.walk_versions(first, take, &end)) return damage;
  work += sample.records + sample.bytes / bytes_of_a_record;
  if (end && !counted.range.contains(end->key)) end.reset();
  counted.file_bytes = store_.file_bytes_of(counted.range);
  counted.unflushed_after = first;
  return std::nullopt;
}

result<bool> history_census::count_unflushed(piece& counted, std::uint64_t now_ms, std::size_t& work) const {
  const auto work_max = work + census_step_records;
  const auto& sample_end = counted.sample_end;
  auto last_key = counted.unflushed_after.key;
  std::optional<version_position> cut;
  const auto count = [&](std::string_view key, const version& read) {
    const auto bytes = key.size() + read.value.size();
    const bool is_newest = counted.unflushed.records == 0 || key != last_key;
    if (is_newest) last_key = key;
    counted.unflushed.add(bytes);
    if (is_newest && read.is_live(now_ms)) counted.unflushed_live.add(bytes);
    if (!sample_end || key < sample_end->key || (key == sample_end->key && read.revision >= sample_end->revision))
      counted.unflushed_sample.add(bytes);
    work += 1 + bytes / bytes_of_a_record;
    if (work < work_max) return true;
    cut = version_position{std::string(key), read.revision, read.is_tombstone};
    return false;
  };
  if (auto damage = store_.walk_unflushed(counted.unflushed_after, counted.range.to, count, cut)) return std::move(*damage);
  work += records_of_a_seek;
  if (!cut) return true;
  work = std::max(work, work_max);
  counted.unflushed_after = std::move(*cut);
  return false;
}

void history_census::add_history(const piece& counted, rule_sums& sums) const {
  // These two are in the files.
  const auto live = counted.live.without(counted.unflushed_live);
  const auto sample = counted.sample.without(counted.unflushed_sample);

  const auto file_bytes = static_cast<double>(counted.file_bytes);
  auto in_files = sample.records == 0 ? 0.0 : file_bytes;
  if (in_files > 0 && counted.sample_end)
    in_files = static_cast<double>(store_.file_bytes_of({counted.range.from, counted.sample_end->key + '\x01'}));
  // The bytes in the files for each stored byte. Removed versions that await a compaction would raise it above 1.
  const auto packing = in_files > 0 && in_files < sample.stored_bytes() ? in_files / sample.stored_bytes() : 1.0;
  const auto disk_bytes = file_bytes - live.stored_bytes() * packing;
  // A piece whose compression is unknown takes nothing from the history of the others.
  const auto known_disk_bytes = in_files > 0 ? disk_bytes : std::max(disk_bytes, 0.0);
  sums.live_bytes += counted.live.bytes;
  const auto of_extensions = static_cast<double>(store_.file_bytes_of_extensions(counted.range));
  sums.disk_bytes += known_disk_bytes + of_extensions;
  sums.history_bytes += of_extensions;

  if (!counted.sample_end) {
    sums.history_bytes += static_cast<double>(counted.sample.without(counted.live).bytes);
    return;
  }
  sums.unflushed_history_bytes += counted.unflushed.without(counted.unflushed_live).bytes;
  if (counted.sample.records == 0) return;
  const auto seen = static_cast<double>(sample.bytes) - static_cast<double>(live.bytes);
  sums.history_bytes +=
      std::max(seen, known_disk_bytes / packing * static_cast<double>(counted.sample.bytes) / counted.sample.stored_bytes());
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
