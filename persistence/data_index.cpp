// Begins and builds the index of a partition's newest versions, while the partition serves.
#include <utility>
#include <vector>

#include "persistence/data_store.hpp"

namespace kahuna::persistence {

namespace {

// Reading so many bytes of values costs about as much as indexing a key.
constexpr std::size_t value_bytes_a_key = 512;

}  // namespace

// Older programs cannot open the index's family or read its newer rows, so both wait for their format levels.
void data_store::begin_index_if_due() {
  const auto due = std::min(level_->get(), format_level_of_full_index);
  if (due < format_level_of_index || due <= index_.level() || !changes_.has_begun()) return;
  const auto is_empty = [&] {
    const waiting_reads waiting;
    const auto cursor = unwritten_.cursor(family::main, range_of_prefix(prefix()), reading::once, stepping::with_gaps);
    cursor->seek(prefix());
    return !cursor->is_valid() && !cursor->damage();
  };
  index_.begin(due, applied_.stamp, is_empty());
}

std::optional<error> data_store::tend_index() {
  const bool has_expiries = has_all_expiries();
  begin_index_if_due();
  if (!index_.has_begun()) return std::nullopt;
  if (auto damage = index_.erase_expired(applied_.stamp))
    return error{damage->code, "partition " + std::to_string(partition_.value) + ": " + damage->message};
  if (has_expiries && index_.building_after() != nullptr)
    if (auto damage = build_index()) return damage;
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
  // The estimate is void after a miss, and the next slice then gives one.
  const auto& after = *index_.building_after();
  const auto done_bytes = after.empty() ? 0 : file_bytes_of({"", after}), all_bytes = file_bytes_of({});
  if (current_attempt() == nullptr || !current_attempt()->has_missed())
    built_percent_ = static_cast<std::uint8_t>(std::min<std::uint64_t>(100 * done_bytes / (all_bytes + 1), 99));
  if (store_->write_pressure() != store_pressure::none) return std::nullopt;

  const auto value_bytes_max = is_tight_ && is_tight_() ? 0 : index_.limits().value_bytes_max;
  std::vector<std::pair<std::string, index_row>> newest;
  std::size_t keys = 0;
  std::string last;
  const kv::key_walk rest{.range = kv::keys_between("", after), .visible = timestamp{UINT64_MAX}, .cut = &last};
  const auto damage = walk_range(rest, [&](std::string_view key, const kv::version* found) {
    if (found != nullptr) newest.emplace_back(key, index_row_of(*found, value_bytes_max));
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
