// Erases the rows of the list of changes that no scope needs any more.
//
// Single keys are erased: ranges slow down all RocksDB cursors until they are written out. Damage is left for the next reader
// to report.
#include <algorithm>
#include <utility>
#include <vector>

#include "core/base/test_hooks/planted_bug.hpp"
#include "core/routing/history_setting.hpp"
#include "messages/codec/portable_archive.hpp"
#include "persistence/change_list.hpp"
#include "persistence/change_rows.hpp"
#include "persistence/record.hpp"

namespace kahuna::persistence {

namespace {

// A scope's rows are erased once its bound has risen by this much.
constexpr std::uint64_t erased_step_ms = 1'000;
// One piece passes so many rows with their own records, and so many blocks.
constexpr std::size_t erased_rows_max = 500;
constexpr std::size_t erased_blocks_max = 16;

}  // namespace

bool change_list::is_kept(timestamp stamp, std::string_view key) const {
  if (KAHUNA_PLANTED("history.rows_of_other_rules_erased") && erasing_) return false;
  return unix_ms(stamp) >= kept_[kv::scope_of(kept_, key)].unlisted_below_ms;
}

void change_list::keep_from(std::uint64_t from_ms, const kv::history_scopes& scopes) {
  kept_ = scopes.empty() ? kv::history_scopes(1) : scopes;
  for (auto& scope : kept_) scope.unlisted_below_ms = std::max(scope.unlisted_below_ms, from_ms);
  is_erasing_due_ = true;
}

// A scope also has the keys of the former scopes within it.
std::uint64_t change_list::erased_below_ms(const kv::history_scopes& scopes, std::size_t place) const {
  auto below_ms = erased_[kv::scope_of(erased_, scopes[place].prefix)].unlisted_below_ms;
  for (const auto& former : erased_)
    if (kv::scope_of(scopes, former.prefix) == place) below_ms = std::min(below_ms, former.unlisted_below_ms);
  return below_ms;
}

// The scope that lags most goes first.
void change_list::begin_erasing() {
  for (std::size_t place = 0; place < kept_.size(); ++place) {
    const auto& scope = kept_[place];
    const auto from_ms = erased_below_ms(kept_, place);
    if (scope.unlisted_below_ms >= from_ms + erased_step_ms && (!erasing_ || from_ms < erasing_->from_ms))
      erasing_ = erasing{.from_ms = from_ms, .to_ms = scope.unlisted_below_ms};
  }
  is_erasing_due_ = erasing_.has_value();
  if (!erasing_) return;
  const auto from = timestamp_at(erasing_->from_ms), to = timestamp_at(erasing_->to_ms);
  // Closed later, the block would lie behind this walk.
  if (last_ < to) close_block();
  erasing_->goal = kept_;
  erasing_->blocks = {key_of(block_kind, from), key_of(block_kind, to)};
  erasing_->rows = {key_of(row_kind, from), key_of(row_kind, to)};
}

void change_list::erase_old(std::uint64_t needed_from_ms) {
  if (!has_begun() || !is_erasing_due_) return;
  if (!erasing_) begin_erasing();
  if (!erasing_ || erasing_->to_ms > needed_from_ms) return;
  const bool is_done_with_blocks = erase_old_blocks();
  if (erase_old_rows() && is_done_with_blocks) end_erasing();
}

bool change_list::erase_old_blocks() {
  auto& range = erasing_->blocks;
  if (range.from == range.to) return true;
  std::vector<std::pair<std::string, std::string>> shortened;
  {
    const auto cursor = unwritten_.cursor(family::change, range, reading::once, stepping::with_gaps);
    cursor->seek(range.from);
    for (std::size_t steps = 0; cursor->is_valid() && steps < erased_blocks_max; cursor->next(), ++steps) {
      if (cursor->is_at_gap()) continue;
      const auto block = decode_record<std::string>(cursor->key(), cursor->value());
      if (!block) continue;
      std::string_view rest = *block;
      std::string kept;
      timestamp last;
      bool is_whole = true;
      for (kv::change_row row; !rest.empty() && (is_whole = take_change_row(rest, row));)
        if (is_kept(row.stamp, row.key)) append_change_row(kept, last, row);
      if (is_whole && kept != *block) shortened.emplace_back(cursor->key(), std::move(kept));
    }
    range.from = cursor->is_valid() ? std::string(cursor->key()) : range.to;
  }
  for (const auto& [key, kept] : shortened)
    kept.empty() ? unwritten_.erase(family::change, key) : unwritten_.put(family::change, key, encode_record(key, kept));
  return range.from == range.to;
}

bool change_list::erase_old_rows() {
  auto& range = erasing_->rows;
  if (range.from == range.to) return true;
  const auto head_bytes = prefix_.size() + 1 + sizeof(timestamp);
  std::vector<std::string> gone;
  {
    const auto cursor = unwritten_.cursor(family::change, range, reading::once, stepping::with_gaps);
    cursor->seek(range.from);
    for (std::size_t steps = 0; cursor->is_valid() && steps < erased_rows_max; cursor->next(), ++steps) {
      const auto stored = cursor->key();
      if (cursor->is_at_gap() || stored.size() <= head_bytes + row_suffix_bytes) continue;
      const timestamp stamp{read_be64(stored.data() + head_bytes - sizeof(timestamp))};
      const auto key = stored.substr(head_bytes, stored.size() - head_bytes - row_suffix_bytes);
      if (is_kept(stamp, key)) continue;
      if (stored.back() == static_cast<char>(kv::change_row::kind::extended)) gone.push_back(key_of_former_expiry(key, stamp));
      gone.emplace_back(stored);
    }
    range.from = cursor->is_valid() ? std::string(cursor->key()) : range.to;
  }
  for (const auto& key : gone) unwritten_.erase(family::change, key);
  return range.from == range.to;
}

// The walk has also served each scope that had come as far as its beginning.
void change_list::end_erasing() {
  for (std::size_t place = 0; place < erasing_->goal.size(); ++place) {
    auto& scope = erasing_->goal[place];
    const auto before_ms = erased_below_ms(erasing_->goal, place);
    const auto reached_ms = before_ms >= erasing_->from_ms ? std::min(scope.unlisted_below_ms, erasing_->to_ms) : 0;
    scope = {.prefix = std::move(scope.prefix), .unlisted_below_ms = std::max(before_ms, reached_ms)};
  }
  erased_ = std::move(erasing_->goal);
  erasing_.reset();
  // With one scope all earlier rows are gone, so a walk from the start finds its place at once.
  is_erased_noted_ = erased_.size() == 1;
}

}  // namespace kahuna::persistence
