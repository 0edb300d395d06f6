#include "persistence/rocksdb/compaction_plan.hpp"

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <utility>

namespace kahuna::persistence {

namespace {

using rocksdb::SstFileMetaData;
using sst_levels = std::vector<rocksdb::LevelMetaData>;

// New files have at least this fraction of the allowed size.
constexpr std::uint64_t smallest_part = 16;

struct key_span {
  std::string_view first, last;

  void add(const SstFileMetaData& file) {
    first = std::min<std::string_view>(first, file.smallestkey);
    last = std::max<std::string_view>(last, file.largestkey);
  }
};

key_span span_of(const SstFileMetaData& file) { return {file.smallestkey, file.largestkey}; }

// Requires a level above 0, whose files do not overlap and are sorted by key.
std::uint64_t bytes_within(const rocksdb::LevelMetaData& level, const key_span& span) {
  std::uint64_t sum = 0;
  auto file = std::ranges::partition_point(level.files, [&](const auto& f) { return f.largestkey < span.first; });
  for (; file != level.files.end() && file->smallestkey <= span.last; ++file) sum += file->size;
  return sum;
}

// The next level after `level` with files of these keys; 0: none.
std::size_t level_below(const sst_levels& levels, std::size_t level, const key_span& span) {
  for (auto below = level + 1; below < levels.size(); ++below)
    if (bytes_within(levels[below], span) != 0) return below;
  return 0;
}

// A new file that covers many files of the next level can only be merged with all of them at once. So the more data is there,
// the more files `merged` bytes are split into.
std::uint64_t file_bytes_for(const sst_levels& levels, std::size_t level, const key_span& span, std::uint64_t merged,
                             const compaction_limits& limits) {
  const auto below = level_below(levels, level, span);
  const auto covered = below == 0 ? 0 : bytes_within(levels[below], span);
  if (covered <= limits.step_bytes_max) return limits.file_bytes_max;
  const auto files = covered / std::max<std::uint64_t>(limits.step_bytes_max, 1) + 1;
  return std::clamp(merged / files, limits.file_bytes_max / smallest_part, limits.file_bytes_max);
}

}  // namespace

std::optional<compaction_step> fitting_level0_step(const rocksdb::ColumnFamilyMetaData& now, const compaction_limits& limits) {
  const auto& files = now.levels.at(0).files;
  if (files.empty()) return std::nullopt;
  compaction_step step{{}, 1, 0};
  auto span = span_of(files.back());
  auto needed = now.levels.at(1).size;
  for (auto file = files.rbegin(); file != files.rend() && needed + file->size <= limits.step_bytes_max; ++file) {
    needed += file->size;
    span.add(*file);
    step.files.push_back(file->name);
  }
  if (step.files.empty()) return std::nullopt;
  step.file_bytes_max = file_bytes_for(now.levels, 1, span, needed, limits);
  return step;
}

std::optional<compaction_step> fitting_level1_step(const rocksdb::ColumnFamilyMetaData& now, const compaction_limits& limits) {
  for (const auto& file : now.levels.at(1).files) {
    const auto needed = file.size + bytes_within(now.levels.at(2), span_of(file));
    if (!file.being_compacted && needed <= limits.step_bytes_max)
      return compaction_step{{file.name}, 2, file_bytes_for(now.levels, 2, span_of(file), needed, limits)};
  }
  return std::nullopt;
}

compaction_plan::compaction_plan(const rocksdb::ColumnFamilyMetaData& found, std::optional<key_range> range)
    : range_(std::move(range)) {
  for (const auto& level : found.levels)
    for (const auto& file : level.files) {
      last_file_ = std::max(last_file_, file.file_number);
      last_entry_ = std::max(last_entry_, file.largest_seqno);
    }
}

bool compaction_plan::is_wanted(const SstFileMetaData& file) const {
  return !range_ || (file.largestkey >= range_->from && (range_->to.empty() || file.smallestkey < range_->to));
}

// A file written to the last level since the start has nothing left to free.
bool compaction_plan::is_due(const SstFileMetaData& file, bool has_older_below) const {
  return is_wanted(file) && (has_older_below ? file.smallest_seqno <= last_entry_ : file.file_number <= last_file_);
}

std::optional<compaction_step> compaction_plan::next(const rocksdb::ColumnFamilyMetaData& now,
                                                     const compaction_limits& limits) const {
  if (auto newest = next_of_newest(now, limits)) return newest;
  const auto& levels = now.levels;
  for (std::size_t level = 1; level < levels.size(); ++level) {
    compaction_step step;
    key_span span;
    std::uint64_t bytes = 0;
    for (const auto& file : levels[level].files) {
      const auto below = level_below(levels, level, span_of(file));
      const auto target = below == 0 ? level : below;
      const bool is_first = step.files.empty();
      if (!is_due(file, below != 0) || (!is_first && static_cast<int>(target) != step.level)) {
        if (is_first) continue;
        break;
      }
      auto wider = is_first ? span_of(file) : span;
      wider.add(file);
      const auto own = bytes + file.size;
      const auto needed = own + (below == 0 ? 0 : bytes_within(levels[below], wider));
      if (!is_first && needed > limits.step_bytes_max) break;
      step.files.push_back(file.name);
      step.level = static_cast<int>(target);
      step.file_bytes_max = file_bytes_for(levels, target, wider, needed, limits);
      span = wider;
      bytes = own;
    }
    if (!step.files.empty()) return step;
  }
  return std::nullopt;
}

// Files of level 0 overlap, from the newest to the oldest, and move down from the oldest.
std::optional<compaction_step> compaction_plan::next_of_newest(const rocksdb::ColumnFamilyMetaData& now,
                                                               const compaction_limits& limits) const {
  if (now.levels.size() < 2) return std::nullopt;
  const auto& files = now.levels.front().files;
  const auto newest = std::find_if(files.begin(), files.end(), [&](const auto& file) { return is_due(file, true); });
  if (newest == files.end()) return std::nullopt;
  compaction_step step{{}, 1, limits.file_bytes_max};
  auto span = span_of(files.back());
  std::uint64_t bytes = 0;
  for (auto file = files.end(); file != newest;) {
    --file;
    span.add(*file);
    bytes += file->size;
    const auto needed = bytes + bytes_within(now.levels[1], span);
    if (!step.files.empty() && needed > limits.step_bytes_max) break;
    step.files.push_back(file->name);
    step.file_bytes_max = file_bytes_for(now.levels, 1, span, needed, limits);
  }
  return step;
}

}  // namespace kahuna::persistence
