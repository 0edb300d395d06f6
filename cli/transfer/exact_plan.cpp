#include "cli/transfer/exact_plan.hpp"

#include <utility>

#include "cli/progress.hpp"

namespace kahuna::cli {

namespace {

// Requests carry the time left, so their delay shifts an imported expiry. The other rules are those of any import.
constexpr backup::comparison_rules import_rules{
    .expiry_tolerance_ms = 1'000, .replaces_keys_of_sessions = true, .skips_expired = true};

}  // namespace

std::optional<line_mistake> whole_export_check::take(const key_line& line) {
  ++keys_;
  if (last_ && *last_ >= line.key)
    return line_mistake{
        0, "the key does not follow that of the previous line in order; exact needs an unchanged file of kahuna-cli export"};
  last_ = line.key;
  if (mark_) return line_mistake{0, "another export begins here; exact needs a file with a single export"};
  mark_ = line.mark;
  return std::nullopt;
}

std::expected<export_mark, std::string> whole_export_check::finish() const {
  if (!last_) return std::unexpected("the file has no keys; to delete all keys with a prefix: kahuna-cli delete by prefix");
  if (!mark_)
    return std::unexpected(
        "the file does not end like a whole export: it was cut short, or written by an old release; import it "
        "without exact, which deletes nothing");
  if (mark_->keys != keys_)
    return std::unexpected("the export had " + with_commas(mark_->keys) + " keys, and the file has " + with_commas(keys_) +
                           "; import it without exact, which deletes nothing");
  return *mark_;
}

std::optional<std::string> common_prefix(const std::string& exported, const std::string& wanted) {
  if (wanted.starts_with(exported)) return wanted;
  if (exported.starts_with(wanted)) return exported;
  return std::nullopt;
}

kv::listed_key listed_line(std::uint64_t number, const key_line& line) {
  return {line.key, line.value, static_cast<std::int64_t>(number), line.expires_at_ms, {}, line.is_of_session};
}

result<exact_plan> plan_exactly(backup::key_source lines, backup::key_source cluster, std::uint64_t now_ms) {
  backup::difference_reader all(std::move(lines), std::move(cluster), now_ms, import_rules);
  exact_plan plan;
  for (;;) {
    const auto next = all.next();
    if (!next) return next.error();
    const auto& what = *next;
    if (!what) break;
    if (what->wanted)
      plan.lines.push_back(static_cast<std::uint64_t>(what->wanted->revision));
    else if (what->present)
      plan.deletions.push_back({.key = what->key(), .if_revision = what->present->revision});
    if (!what->present) ++plan.added;
  }
  plan.expired = all.expired();
  plan.of_sessions = all.of_sessions();
  plan.equal = all.compared() - plan.expired - plan.of_sessions - plan.lines.size() - plan.deletions.size();
  return plan;
}

}  // namespace kahuna::cli
