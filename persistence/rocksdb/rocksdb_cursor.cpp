#include "persistence/rocksdb/rocksdb_cursor.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <utility>

#include "core/base/check.hpp"
#include "persistence/rocksdb/dropped_errors.hpp"
#include "persistence/rocksdb/table_files.hpp"
#include "persistence/steady_now.hpp"

namespace kahuna::persistence {

namespace {

// A step with gaps passes so many erasures and erased values. RocksDB jumps over the entries of one key after eight of them, so
// each step gets to a later key.
constexpr std::uint64_t skipped_entries_max = 16;
// The cursor reads the clock at each gap, and after so many moves. A short walk is thus never cut because its thread was
// preempted.
constexpr std::uint64_t moves_per_reading = 64;
// From the first reading until the cursor is spent.
constexpr std::chrono::milliseconds walking_time_max{5};

class rocksdb_cursor final : public store_cursor {
 public:
  rocksdb_cursor(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family, const rocksdb_settings& settings, key_range range,
                 reading how, stepping steps, cursor_trail trail, std::shared_ptr<const rocksdb::Snapshot> view)
      : db_(db),
        family_(range.to.empty() || range.from < range.to ? family : nullptr),
        settings_(settings),
        trail_(std::move(trail)),
        range_(std::move(range)),
        from_(range_.from),
        to_(range_.to),
        view_(std::move(view)) {
    if (family_ == nullptr) return;
    options_.snapshot = view_.get();
    options_.fill_cache = how == reading::often;
    if (how == reading::unflushed) options_.read_tier = rocksdb::kMemtableTier;
    options_.iterate_lower_bound = &from_;
    if (!range_.to.empty()) options_.iterate_upper_bound = &to_;
    if (steps == stepping::with_gaps) options_.max_skippable_internal_keys = skipped_entries_max;
    const auto group = settings.groups ? settings.groups->of(range_.from) : std::string_view();
    uses_filters_ = !group.empty() && range_.to.starts_with(group);
    wants_one_version_ = uses_filters_ && how == reading::often;
    options_.total_order_seek = !uses_filters_;
    if (view_ == nullptr) iterator_.reset(db_.NewIterator(options_, family_));
  }

  void seek(std::string_view key) override {
    trail_.note_seek(key, false);
    move_if(range_.to.empty() || key < range_.to, [&] { iterator_->Seek(std::max<std::string_view>(key, range_.from)); });
  }
  void seek_before(std::string_view key) override {
    // Before RocksDB 9.5, a backward seek can miss keys if it consults a partitioned filter.
    KAHUNA_CHECK(!uses_filters_, key);
    trail_.note_seek(key, true);
    move_if(key > range_.from, [&] {
      iterator_->SeekForPrev(key);
      if (iterator_->Valid() && iterator_->key() == key) iterator_->Prev();
    });
  }
  // The key of a gap is sought again: it may only have been written after the cursor was made, and have an older value.
  void next() override {
    trail_.note_next();
    const bool must_seek = is_at_gap() || iterator_ == nullptr;
    if (must_seek && !is_at_gap()) key_ += '\0';
    move_if(true, [&] { must_seek ? iterator_->Seek(key_) : iterator_->Next(); });
  }
  bool is_valid() const override { return place_ == place::key || place_ == place::gap; }
  std::string_view key() const override { return is_at_gap() || iterator_ == nullptr ? key_ : iterator_->key().ToStringView(); }
  std::string_view value() const override { return iterator_ == nullptr ? value_ : iterator_->value().ToStringView(); }
  bool is_at_gap() const override { return place_ == place::gap; }
  bool is_spent() const override { return is_spent_; }
  std::optional<error> damage() const override {
    if (place_ != place::damage) return std::nullopt;
    return error{errc::data_corrupted, settings_.path + ": " + damage_};
  }
  void release_files() override {
    KAHUNA_CHECK(view_ != nullptr, range_.from);
    if (iterator_ != nullptr && place_ == place::key) {
      key_ = key();
      value_ = value();
    }
    iterator_.reset();
  }

 private:
  enum class place : std::uint8_t { end, key, gap, damage };

  template <class Move>
  void move_if(bool is_in_range, const Move& move) {
    // RocksDB does not promise that an iterator recovers from an error.
    if (has_missed_) return;
    place_ = place::end;
    if (!is_in_range || family_ == nullptr) return;
    if (iterator_ == nullptr) iterator_.reset(db_.NewIterator(options_, family_));
    const disk_calls::call waiting(settings_.calls, disk_calls::kind::brief);
    {
      const dropped_errors dropped;
      const table_call call;
      move();
      place_ = iterator_->Valid() && !dropped.has_any() ? place::key : place_of_stop(dropped);
      has_missed_ = call.has_missed();
      if (has_missed_) {
        trail_.note_miss(range_, wants_one_version_);
        place_ = place::damage;
        damage_ = not_in_memory;
      }
    }
    if (place_ != place::gap && ++moves_ % moves_per_reading != 0) return;
    const auto now = steady_now();
    if (!first_reading_) first_reading_ = now;
    is_spent_ = now - *first_reading_ >= walking_time_max;
  }

  // After a move that has found no key, or has met an error on its way.
  place place_of_stop(const dropped_errors& dropped) {
    const auto status = iterator_->status();
    const bool is_whole = !dropped.has_other_than(status);
    if (is_whole && status.ok()) return place::end;
    if (is_whole && status.IsIncomplete() && iterator_->GetProperty("rocksdb.iterator.internal-key", &key_).ok())
      return place::gap;
    damage_ = is_whole ? status.ToString() : dropped.message();
    return place::damage;
  }

  rocksdb::DB& db_;
  rocksdb::ColumnFamilyHandle* const family_;  // nullptr: there is nothing to read
  const rocksdb_settings& settings_;
  cursor_trail trail_;
  const key_range range_;
  const rocksdb::Slice from_, to_;  // the iterator points to them
  const std::shared_ptr<const rocksdb::Snapshot> view_;
  rocksdb::ReadOptions options_;
  // It keeps all files that the family had when it was made. With a view, it is made anew by the first move after a release.
  std::unique_ptr<rocksdb::Iterator> iterator_;
  place place_ = place::end;
  bool uses_filters_ = false;
  bool wants_one_version_ = false;
  std::string key_;    // of a gap, or while there is no iterator
  std::string value_;  // while there is no iterator
  std::string damage_;
  std::uint64_t moves_ = 0;
  std::optional<instant> first_reading_;
  bool is_spent_ = false;
  bool has_missed_ = false;
};

}  // namespace

std::unique_ptr<store_cursor> open_cursor(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family,
                                          const rocksdb_settings& settings, key_range range, reading how, stepping steps,
                                          cursor_trail trail, std::shared_ptr<const rocksdb::Snapshot> view) {
  return std::make_unique<rocksdb_cursor>(db, family, settings, std::move(range), how, steps, std::move(trail),
                                          std::move(view));
}

}  // namespace kahuna::persistence
