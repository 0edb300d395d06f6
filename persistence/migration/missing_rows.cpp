// Builds the rows that data of earlier releases lacks, while the partition serves: the expiries in the list of changes, which
// came with format level 4, and the index, which came with levels 8 and 9. A snapshot may bring half of either.
#include <utility>
#include <vector>

#include "persistence/data_store.hpp"

namespace kahuna::persistence {

namespace {

// Reading a version costs about as much as so many bytes of its value.
constexpr std::size_t older_version_bytes = 512;

}  // namespace

// An empty store has nothing to list, and begins with its first entry.
void data_store::begin_list_at_rest() {
  if (!changes_.has_begun() && applied_.stamp != timestamp{}) begin_list();
}

bool data_store::has_all_expiries() {
  begin_list_at_rest();
  return !changes_.has_older_upto();
}

// What was written since the list began has its rows, also of an expiry that was put off since.
std::optional<error> data_store::list_older_expiries() {
  if (has_all_expiries()) return std::nullopt;
  std::vector<kv::mutation> mortal;
  auto upto = *changes_.has_older_upto();
  std::size_t bytes = 0;
  const auto damage = walk_keys("", upto, changes_.begins_after(), [&](std::string_view key, const kv::version* newest) {
    if (bytes >= older_bytes_max_) return step{walk::stop, {}};
    upto = key;
    bytes += older_version_bytes + key.size();
    if (newest == nullptr) return step{};
    bytes += newest->value.size();
    if (newest->expires_at_ms != 0) mortal.push_back({upto, *newest});
    return step{};
  });
  if (damage) return damage;
  for (const auto& written : mortal) changes_.add_older(written);
  changes_.note_older_upto(bytes < older_bytes_max_ ? std::nullopt : std::optional(std::move(upto)));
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
    keys += 1 + (found != nullptr ? found->value.size() / older_version_bytes : 0);
    if (keys < index_.limits().slice_keys) return step{};
    last = key;
    return step{walk::stop, {}};
  });
  if (damage) return damage;
  index_.add_built(newest, last.empty() ? std::nullopt : std::optional(std::move(last)), applied_.stamp);
  return std::nullopt;
}

}  // namespace kahuna::persistence
