#include "persistence/write_behind.hpp"

#include <algorithm>
#include <iterator>
#include <limits>
#include <tuple>

#include "core/base/check.hpp"

namespace kahuna::persistence {

namespace {

// A change has some 200 bytes, so that one mark in a hundred is set: who looks for a key that is not there rarely has to put in order what gathers.
constexpr std::size_t bytes_a_mark = 2;

// The second run is merged with the first when it is longer than so many-th of it.
constexpr std::size_t short_run_part = 8;

// Keys and values are copied into blocks of this size: one allocation for each of them cost more than the copy.
constexpr std::size_t block_bytes = 8 << 10;
// What a store's batch adds to a change, about.
constexpr std::size_t batch_bytes_a_change = 8;

constexpr auto place_of = [](const auto& change) { return std::tuple<family, std::string_view>(change.where, change.key); };

// [from, end) becomes a run, of which [from, sorted) is one already.
template <class Changes>
void make_run(Changes& changes, std::size_t from, std::size_t sorted) {
  const auto by_place = [](const auto& a, const auto& b) { return place_of(a) < place_of(b); };
  const auto begin = changes.begin() + static_cast<std::ptrdiff_t>(from);
  const auto tail = changes.begin() + static_cast<std::ptrdiff_t>(sorted);
  std::stable_sort(tail, changes.end(), by_place);
  std::inplace_merge(begin, tail, changes.end(), by_place);
  // The last one of a key is what counts.
  const auto is_same = [](const auto& a, const auto& b) { return place_of(a) == place_of(b); };
  changes.erase(begin, std::unique(changes.rbegin(), std::make_reverse_iterator(begin), is_same).base());
}

}  // namespace

std::string_view write_behind::generation::keep(std::string_view made) {
  if (blocks.empty() || blocks.back().capacity() - blocks.back().size() < made.size())
    blocks.emplace_back().reserve(std::max(block_bytes - 1, made.size()));
  auto& block = blocks.back();
  block.append(made);
  return std::string_view(block).substr(block.size() - made.size());
}

std::string_view write_behind::generation::take(std::string made) {
  if (made.size() <= block_bytes / 4) return keep(made);
  return *blocks.insert(blocks.empty() ? blocks.end() : std::prev(blocks.end()), std::move(made));
}

void write_behind::generation::sort_second_run() {
  if (first_run + second_run == changes.size()) return;
  if ((changes.size() - first_run) * short_run_part > first_run) return sort_into_one();
  make_run(changes, first_run, first_run + second_run);
  second_run = changes.size() - first_run;
}

void write_behind::generation::sort_into_one() {
  KAHUNA_CHECK(written == 0, written);
  make_run(changes, 0, first_run);
  first_run = changes.size();
  second_run = 0;
}

std::array<std::span<const write_behind::change>, 2> write_behind::generation::runs() const {
  KAHUNA_CHECK(first_run + second_run == changes.size(), first_run, second_run, changes.size());
  const std::span all(changes);
  return {all.subspan(written, first_run - written), all.subspan(first_run)};
}

write_behind::write_behind(std::shared_ptr<ordered_store> store, const write_behind_limits& limits, fatal_handler fatal)
    : store_(std::move(store)), limits_(limits), fatal_(std::move(fatal)), leaving_(nothing()), gathering_(nothing()) {
  KAHUNA_CHECK(limits_.slice_bytes != 0);
}

write_behind::generation write_behind::nothing() const {
  generation g;
  g.marks.resize(limits_.gathered_bytes_max / bytes_a_mark + 1);
  return g;
}

void write_behind::add(const change& made, std::size_t mark) {
  gathering_.bytes += made.bytes();
  due_bytes_ += made.bytes();
  gathering_.marks[mark % gathering_.marks.size()] = true;
  gathering_.changes.push_back(made);
}

void write_behind::keep_pace() {
  for (; due_bytes_ >= limits_.slice_bytes && !leaving_.is_empty(); due_bytes_ -= limits_.slice_bytes) write_slice(limits_.slice_bytes);
  if (gathering_.bytes < limits_.gathered_bytes_max) return;
  while (!leaving_.is_empty()) write_slice(limits_.slice_bytes);
  turn_over();
}

void write_behind::write_all() {
  constexpr auto everything = std::numeric_limits<std::size_t>::max();
  if (!leaving_.is_empty()) write_slice(everything);
  turn_over();
  if (!leaving_.is_empty()) write_slice(everything);
}

void write_behind::turn_over() {
  leaving_ = std::exchange(gathering_, nothing());
  gathering_.changes.reserve(leaving_.changes.size());
  leaving_.sort_into_one();
  due_bytes_ = 0;
}

void write_behind::write_slice(std::size_t bytes_max) {
  const auto batch = store_->make_batch();
  batch->reserve(std::min(leaving_.bytes, bytes_max) + (leaving_.changes.size() - leaving_.written) * batch_bytes_a_change);
  std::size_t bytes = 0;
  auto written = leaving_.written;
  for (; written != leaving_.changes.size(); ++written) {
    const auto& change = leaving_.changes[written];
    if (change.where == family::main && bytes >= bytes_max) break;
    change.is_erasure ? batch->erase(change.where, change.key) : batch->put(change.where, change.key, change.value);
    bytes += change.bytes();
  }
  if (const auto failure = store_->write(*batch, sync::no)) return fatal_(*failure);
  leaving_.written = written;
  leaving_.bytes -= std::min(leaving_.bytes, bytes);
  if (leaving_.is_empty()) leaving_ = nothing();
}

result<std::optional<std::string>> write_behind::get(family f, std::string_view key) const {
  gathering_.sort_second_run();
  for (const auto& run : newest_first()) {
    const auto found = std::ranges::lower_bound(run, std::tuple(f, key), {}, place_of);
    if (found != run.end() && found->where == f && found->key == key)
      return found->is_erasure ? std::nullopt : std::optional<std::string>(found->value);
  }
  return store_->get(f, key);
}

std::array<std::span<const write_behind::change>, 3> write_behind::newest_first() const {
  const auto [first, second] = gathering_.runs();
  return {second, first, leaving_.runs()[0]};
}

// Of the store and what is not written to it yet: where several have a key, the newest one says what stands there.
class write_behind::merged_cursor final : public store_cursor {
 public:
  // `newest_first`: the changes in the range of `stored`.
  merged_cursor(std::unique_ptr<store_cursor> stored, const std::array<std::span<const change>, 3>& newest_first)
      : stored_(std::move(stored)), unwritten_{place{newest_first[0]}, place{newest_first[1]}, place{newest_first[2]}} {}

  void seek(std::string_view key) override {
    stored_->seek(key);
    place_unwritten(key);
    settle();
  }
  void seek_before(std::string_view key) override {
    for (std::string bound(key);;) {
      stored_->seek_before(bound);
      newest_ = nullptr;
      is_valid_ = false;
      if (!stored_->is_valid() && stored_->damage()) return;
      const change* last = nullptr;  // the newest change of the greatest key
      for (const auto& place : unwritten_) {
        const auto above = std::ranges::lower_bound(place.all, std::string_view(bound), {}, &change::key);
        if (above == place.all.begin()) continue;
        if (last == nullptr || last->key < std::prev(above)->key) last = &*std::prev(above);
      }
      if (stored_->is_valid() && (last == nullptr || last->key < stored_->key())) {
        // The store is in its place already, and no change has this key.
        place_unwritten(stored_->key());
        return settle();
      }
      if (last == nullptr) return;
      if (!last->is_erasure) return seek(last->key);
      bound = last->key;
    }
  }
  void next() override {
    pass();
    settle();
  }
  bool is_valid() const override { return is_valid_; }
  std::string_view key() const override { return newest_ != nullptr ? newest_->key : stored_->key(); }
  std::string_view value() const override { return newest_ != nullptr ? newest_->value : stored_->value(); }
  bool is_at_gap() const override { return newest_ == nullptr && stored_->is_at_gap(); }
  bool is_spent() const override { return stored_->is_spent(); }
  std::optional<error> damage() const override { return stored_->damage(); }

 private:
  struct place {
    std::span<const change> all;
    std::span<const change>::iterator next = all.end();
  };

  static bool has_more(const place& p) { return p.next != p.all.end(); }

  void place_unwritten(std::string_view key) {
    for (auto& place : unwritten_) place.next = std::ranges::lower_bound(place.all, key, {}, &change::key);
  }

  // To the first key from here on that is not erased.
  void settle() {
    for (;; pass()) {
      newest_ = nullptr;
      is_valid_ = stored_->is_valid();
      // After damage there may be more than what is not written yet.
      if (!is_valid_ && stored_->damage()) return;
      for (const auto& place : unwritten_) {
        if (!has_more(place) || (newest_ != nullptr && newest_->key <= place.next->key)) continue;
        if (newest_ == nullptr && is_valid_ && stored_->key() < place.next->key) continue;
        newest_ = &*place.next;
        is_valid_ = true;
      }
      if (newest_ == nullptr || !newest_->is_erasure) return;
    }
  }

  // Wherever the key stands.
  void pass() {
    if (newest_ == nullptr) return stored_->next();
    const auto& passed = newest_->key;
    if (stored_->is_valid() && stored_->key() == passed) stored_->next();
    for (auto& place : unwritten_)
      if (has_more(place) && place.next->key == passed) ++place.next;
  }

  std::unique_ptr<store_cursor> stored_;
  std::array<place, 3> unwritten_;  // newest first
  const change* newest_ = nullptr;  // where the cursor stands, unless what is stored says what stands there
  bool is_valid_ = false;
};

std::unique_ptr<store_cursor> write_behind::cursor(family f, const key_range& range, reading how, stepping steps) const {
  auto stored = store_->cursor(f, range, how, steps);
  gathering_.sort_second_run();
  auto runs = newest_first();
  for (auto& run : runs) {
    const auto begin = std::ranges::lower_bound(run, std::tuple(f, std::string_view(range.from)), {}, place_of);
    run = {begin, std::partition_point(begin, run.end(), [&](const change& one) { return one.where == f && range.contains(one.key); })};
  }
  if (std::ranges::all_of(runs, [](const auto& run) { return run.empty(); })) return stored;
  return std::make_unique<merged_cursor>(std::move(stored), runs);
}

}  // namespace kahuna::persistence
