#include "persistence/index/index_audit.hpp"

#include <utility>

namespace kahuna::persistence {

namespace {

std::unique_ptr<store_cursor> rows_of(const ordered_store& store, std::string_view prefix, presence kind) {
  return store.cursor(family::index, range_of_prefix(rows_prefix(prefix, kind)), reading::at_length, stepping::with_gaps);
}

std::string_view name_at(const store_cursor& rows) { return rows.key().substr(rows_prefix_bytes); }

}  // namespace

index_audit::index_audit(const ordered_store& store, std::string_view prefix, const present_index& index, timestamp applied)
    : progress_(index.progress()),
      applied_ms_(unix_ms(applied)),
      rows_{rows_of(store, prefix, presence::present), rows_of(store, prefix, presence::absent)} {}

void index_audit::begin() {
  for (const auto& rows : rows_) rows->seek({});
}

void index_audit::release_files() {
  for (const auto& rows : rows_) rows->release_files();
}

store_cursor* index_audit::lagging(std::string_view name) const {
  for (const auto& rows : rows_)
    if (rows->is_valid() && (name.empty() || name_at(*rows) < name || (rows->is_at_gap() && name_at(*rows) == name)))
      return rows.get();
  return nullptr;
}

std::optional<error> index_audit::pass(std::string_view name) {
  auto& rows = *lagging(name);
  if (!rows.is_at_gap()) {
    if (const auto row = decode_index_row(rows.key(), rows.value()); !row) return row.error();
    is_wrong_ = true;
  }
  rows.next();
  return damage();
}

std::optional<error> index_audit::compare(std::string_view name, const kv::version& version) {
  if (name == compared_) return std::nullopt;
  compared_ = name;
  const bool is_listed = rows_.front()->is_valid() && name_at(*rows_.front()) == name;
  std::optional<index_row> newest;
  for (const auto& rows : rows_) {
    if (!rows->is_valid() || name_at(*rows) != name) continue;
    auto row = decode_index_row(rows->key(), rows->value());
    if (!row) return row.error();
    if (!newest) newest = std::move(*row);
    rows->next();
  }
  const auto is_within = [&](const std::optional<std::string>& upto) {
    return !upto || name.substr(0, name.size() - 1) <= *upto;
  };
  if (newest ? !newest->describes(version) : progress_ && progress_->is_full && is_within(progress_->filled_upto))
    is_wrong_ = true;
  if (!is_listed && progress_ && is_within(progress_->built_upto) && version.is_live(applied_ms_)) is_wrong_ = true;
  return damage();
}

std::optional<error> index_audit::damage() const {
  for (const auto& rows : rows_)
    if (auto found = rows->is_valid() ? std::nullopt : rows->damage()) return found;
  return std::nullopt;
}

}  // namespace kahuna::persistence
