#include "persistence/memory_store.hpp"

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "persistence/cold_reads.hpp"

namespace kahuna::persistence {

namespace {

using family_contents = std::map<std::string, std::optional<std::string>, std::less<>>;
using all_contents = std::array<std::shared_ptr<family_contents>, family_count>;

constexpr std::string_view read_has_failed = "the disk has failed a read";

family_contents& to_be_written(all_contents& contents, family f) {
  auto& shared = contents[static_cast<std::size_t>(f)];
  if (shared.use_count() != 1) shared = std::make_shared<family_contents>(*shared);
  return *shared;
}

class memory_batch final : public store_batch {
 public:
  explicit memory_batch(bool leaves_gaps) : leaves_gaps_(leaves_gaps) {}

  void put(family f, std::string_view key, std::string_view value) override {
    changes_.push_back([f, key = std::string(key), value = std::string(value)](all_contents& contents) {
      to_be_written(contents, f)[key] = value;
    });
  }
  void erase(family f, std::string_view key) override {
    changes_.push_back([f, key = std::string(key), leaves_gap = leaves_gaps_](all_contents& contents) {
      if (leaves_gap)
        to_be_written(contents, f)[key].reset();
      else
        to_be_written(contents, f).erase(key);
    });
  }
  void erase_range(family f, std::string_view from, std::string_view to) override {
    changes_.push_back([f, from = std::string(from), to = std::string(to)](all_contents& contents) {
      auto& family = to_be_written(contents, f);
      if (from < to) family.erase(family.lower_bound(from), family.lower_bound(to));
    });
  }

  void apply(all_contents& contents) const {
    for (const auto& change : changes_) change(contents);
  }

 private:
  bool leaves_gaps_;
  std::vector<std::function<void(all_contents&)>> changes_;
};

class memory_cursor final : public store_cursor {
 public:
  // `gaps_max`: 0 hides the gaps.
  memory_cursor(const memory_store& store, cursor_trail trail, std::shared_ptr<const family_contents> contents, key_range range,
                std::size_t gaps_max)
      : store_(store), trail_(std::move(trail)), contents_(std::move(contents)), range_(std::move(range)), gaps_max_(gaps_max), place_(contents_->end()) {}

  void seek(std::string_view key) override {
    trail_.note_seek(key, false);
    place_ = contents_->lower_bound(std::max<std::string_view>(key, range_.from));
    while (is_hidden()) ++place_;
    settle();
  }
  void seek_before(std::string_view key) override {
    trail_.note_seek(key, true);
    place_ = contents_->lower_bound(range_.to.empty() ? key : std::min<std::string_view>(key, range_.to));
    do place_ = place_ == contents_->begin() ? contents_->end() : std::prev(place_);
    while (is_hidden());
    settle();
  }
  void next() override {
    trail_.note_next();
    do ++place_;
    while (is_hidden());
    settle();
  }
  bool is_valid() const override { return place_ != contents_->end(); }
  std::string_view key() const override { return place_->first; }
  std::string_view value() const override { return place_->second.value(); }
  bool is_at_gap() const override { return !place_->second; }
  bool is_spent() const override { return gaps_max_ != 0 && gaps_ >= gaps_max_; }
  std::optional<error> damage() const override {
    if (has_failed_) return error{errc::data_corrupted, std::string(read_has_failed)};
    return has_missed_ ? std::optional(error{errc::data_corrupted, std::string(not_in_memory)}) : std::nullopt;
  }

 private:
  bool is_hidden() const { return gaps_max_ == 0 && is_valid() && is_at_gap() && range_.contains(key()); }
  void settle() {
    if (is_valid() && !range_.contains(key())) place_ = contents_->end();
    if (!has_missed_ && is_valid() && store_.misses(key())) {
      trail_.note_miss(range_, false);
      has_missed_ = true;
    }
    has_failed_ = has_failed_ || (!has_missed_ && store_.fails_to_read());
    if (has_missed_ || has_failed_) place_ = contents_->end();
    if (is_valid() && is_at_gap()) ++gaps_;
  }

  const memory_store& store_;
  cursor_trail trail_;
  bool has_missed_ = false;
  bool has_failed_ = false;
  std::shared_ptr<const family_contents> contents_;
  key_range range_;
  std::size_t gaps_max_;
  std::size_t gaps_ = 0;
  family_contents::const_iterator place_;
};

}  // namespace

memory_store::contents memory_store::empty_contents() {
  contents empty;
  for (auto& family : empty) family = std::make_shared<family_contents>();
  return empty;
}

std::unique_ptr<store_batch> memory_store::make_batch() { return std::make_unique<memory_batch>(gaps_max_ != 0); }

std::optional<error> memory_store::write(store_batch& batch, sync s) {
  static_cast<memory_batch&>(batch).apply(now_);
  // A journal is synced up to its end: what was written before is durable too.
  if (s == sync::yes) durable_ = now_;
  return std::nullopt;
}

bool memory_store::misses(std::string_view key) const {
  if (cold_one_in_ == 0 || (std::hash<std::string_view>()(key) + flushes_) % cold_one_in_ != 0) return false;
  if (current_attempt() == nullptr) warm_.emplace(key);
  return !warm_.contains(key);
}

bool memory_store::fails_to_read() const { return read_ && current_attempt() == nullptr && !read_(); }

result<std::optional<std::string>> memory_store::get(family f, std::string_view key) const {
  if (misses(key)) {
    note_missed_get(*this, f, key);
    return error{errc::data_corrupted, std::string(not_in_memory)};
  }
  if (fails_to_read()) return error{errc::data_corrupted, std::string(read_has_failed)};
  const auto& contents = *now_[static_cast<std::size_t>(f)];
  const auto found = contents.find(key);
  return found == contents.end() ? std::nullopt : found->second;
}

std::unique_ptr<store_cursor> memory_store::cursor(family f, key_range range, reading, stepping steps) const {
  return std::make_unique<memory_cursor>(*this, cursor_trail(*this, f, steps), now_[static_cast<std::size_t>(f)], std::move(range),
                                         steps == stepping::with_gaps ? gaps_max_ : 0);
}

std::optional<error> memory_store::flush() {
  const auto is_gap = [](const auto& entry) { return !entry.second; };
  for (std::size_t f = 0; f < family_count && gaps_max_ != 0; ++f)
    if (std::ranges::any_of(*now_[f], is_gap)) std::erase_if(to_be_written(now_, static_cast<family>(f)), is_gap);
  durable_ = now_;
  ++flushes_;
  warm_.clear();
  return std::nullopt;
}

void memory_store::lose_unsynced() { now_ = durable_; }

}  // namespace kahuna::persistence
