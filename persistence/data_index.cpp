// Begins and builds the index of a partition's present keys, while the partition serves.
#include <utility>
#include <vector>

#include "persistence/data_store.hpp"

namespace kahuna::persistence {

namespace {

// Reading so many bytes of values costs about as much as indexing a key.
constexpr std::size_t value_bytes_a_key = 512;

}  // namespace

// Older programs cannot open the index's family, so it waits for its format level.
void data_store::begin_index_if_due() {
  if (index_.has_begun() || !changes_.has_begun() || level_->get() < format_level_of_index) return;
  const auto is_empty = [&] {
    const waiting_reads waiting;
    const auto cursor = unwritten_.cursor(family::main, range_of_prefix(prefix()), reading::once, stepping::with_gaps);
    cursor->seek(prefix());
    return !cursor->is_valid() && !cursor->damage();
  };
  index_.begin(applied_.stamp, is_empty());
}

std::optional<error> data_store::tend_index() {
  const bool has_expiries = has_all_expiries();
  begin_index_if_due();
  if (!index_.has_begun()) return std::nullopt;
  if (auto damage = index_.erase_expired(applied_.stamp))
    return error{damage->code, "partition " + std::to_string(partition_.value) + ": " + damage->message};
  if (auto damage = has_expiries && index_.built_upto() ? build_index() : std::nullopt) return damage;
  // An idle partition would keep the erasures here, and the store would first see them at the next stop.
  const bool is_idle = std::exchange(tended_at_, applied_.index) == applied_.index;
  if (is_idle && index_.take_has_erased())
    unwritten_.write_all();
  else
    unwritten_.keep_pace();
  return std::nullopt;
}

// Entries write the rows of their keys meanwhile, on both sides of the place that the build has reached.
std::optional<error> data_store::build_index() {
  std::vector<std::pair<std::string, index_row>> newest;
  std::size_t keys = 0;
  std::string last;
  const kv::key_walk rest{.range = kv::keys_between("", *index_.built_upto()), .visible = timestamp{UINT64_MAX}, .cut = &last};
  const auto damage = walk_range(rest, [&](std::string_view key, const kv::version* found) {
    if (found != nullptr) newest.emplace_back(key, index_row_of(*found));
    keys += 1 + (found != nullptr ? found->value.size() / value_bytes_a_key : 0);
    if (keys < index_.limits().slice_keys) return step{};
    last = key;
    return step{walk::stop, {}};
  });
  if (damage) return damage;
  index_.add_built(newest, last.empty() ? std::nullopt : std::optional(std::move(last)), applied_.stamp);
  return std::nullopt;
}

}  // namespace kahuna::persistence
