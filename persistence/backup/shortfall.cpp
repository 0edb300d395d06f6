#include "persistence/backup/shortfall.hpp"

#include <algorithm>

#include "core/base/text/moment.hpp"

namespace kahuna::backup {

namespace {

std::string shown_bound(const std::string& key) { return key.empty() ? "\"\"" : printable(key); }

std::string list_prefixes(const range_set& keys) {
  std::string text;
  for (auto first = keys.begin(); first != keys.end(); ++first) {
    text += (text.empty() ? "" : ", ") + shown_bound(first->from);
    const auto whole = range_of_prefix(first->from);
    const auto last = std::find_if(first, keys.end(), [&](const key_range& range) { return range.to == whole.to; });
    if (first->is_one_key()) continue;
    if (last == keys.end()) {
      text += first->to.empty() ? " and all after it" : " and up to " + printable(first->to);
    } else if (last != first) {
      text += " (but not " + list_prefixes(difference_of({whole}, keys)) + ")";
      first = last;
    }
  }
  return text;
}

}  // namespace

shortfall shortfall_at(const archive& found, const std::vector<std::size_t>& chain, timestamp as_of) {
  const auto position = found.position_of(chain, as_of);
  const auto& head = found.files()[chain[position]].head;
  if (position == 0 || as_of == timestamp{} || as_of >= head.as_of) return {.omitted = head.omitted};
  const auto& omitted = found.files()[chain[position - 1]].head.omitted;
  return {omitted, difference_of(head.compared, omitted), head.is_etcd_compared, head.from};
}

std::vector<std::string> notes_on(const shortfall& lacking, const range_set& keys, bool with_etcd) {
  std::vector<std::string> notes;
  if (const auto omitted = intersection_of(lacking.omitted, keys); !omitted.empty())
    notes.push_back("the backup lacks " + name_keys(omitted) + ", because their rule said: no backups");
  const bool is_etcd_older = with_etcd && lacking.is_etcd_older;
  if (const auto older = intersection_of(lacking.older, keys); !older.empty() || is_etcd_older)
    notes.push_back(name_keys(older, is_etcd_older) + " are as of the previous backup, " +
                    write_date(unix_ms(lacking.older_as_of)) + ", because no file has their history of that moment");
  return notes;
}

std::vector<std::string> notes_on(const archive& found) {
  shortfall all;
  range_set newest_omitted;
  timestamp older_upto{};
  for (const auto& file : found.files()) {
    const auto& head = file.head;
    if (head.kind == file_kind::rescue) continue;
    newest_omitted = head.omitted;
    all.omitted = union_of(all.omitted, head.omitted);
    if (head.compared.empty() && !head.is_etcd_compared) continue;
    all.older = union_of(all.older, head.compared);
    all.is_etcd_older |= head.is_etcd_compared;
    if (all.older_as_of == timestamp{}) all.older_as_of = head.from;
    older_upto = head.as_of;
  }
  auto notes = notes_on(shortfall{.omitted = newest_omitted}, {key_range{}}, false);
  if (const auto earlier = difference_of(all.omitted, newest_omitted); !earlier.empty())
    notes.push_back("some older files lack " + name_keys(earlier) + ", because their rule said: no backups");
  if (older_upto != timestamp{})
    notes.push_back("some moments between " + write_date(unix_ms(all.older_as_of)) + " and " + write_date(unix_ms(older_upto)) +
                    " have " + name_keys(all.older, all.is_etcd_older) + " only as of the previous backup");
  return notes;
}

std::string name_keys(const range_set& keys, bool with_etcd) {
  if (keys.empty()) return "the keys of etcd's clients";
  return (with_etcd ? "the keys of etcd's clients and those under " : "the keys under ") + list_prefixes(keys);
}

}  // namespace kahuna::backup
