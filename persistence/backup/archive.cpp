#include "persistence/backup/archive.hpp"

#include <algorithm>
#include <array>
#include <functional>
#include <map>
#include <utility>

#include "core/base/test_hooks/planted_bug.hpp"
#include "core/base/text/formatted.hpp"
#include "core/base/text/moment.hpp"
#include "core/base/text/units.hpp"

namespace kahuna::backup {

namespace {

std::string date_of(timestamp moment, const char* form) { return format_utc(unix_ms(moment), form); }

std::string in_words(timestamp moment) { return date_of(moment, "%Y-%m-%d %H:%M:%S UTC"); }

bool is_same_source(const file_head& one, const file_head& other) {
  return one.prefix == other.prefix && is_same_cluster(one, other);
}

// Whether the later file is from a cluster that was formed again, and then restored to at least the moment of the earlier file.
bool is_successor(const file_head& earlier, const file_head& later) {
  const bool has_same_id = earlier.cluster.empty() || later.cluster.empty() || earlier.cluster == later.cluster;
  return has_same_id && earlier.prefix == later.prefix && later.restored_from != timestamp{} &&
         later.restored_from >= earlier.as_of;
}

std::string scope_of(const file_head& head) {
  return head.prefix.empty() ? "all keys" : "the prefix " + printable(head.prefix);
}

error mixed(const archived_file& one, const archived_file& other) {
  auto text = printable(one.name) + " and " + printable(other.name) + " are";
  const bool is_of_one_cluster = is_same_cluster(one.head, other.head);
  if (!is_of_one_cluster) text += " from different clusters";
  if (one.head.prefix != other.head.prefix)
    text +=
        (is_of_one_cluster ? " backups of " : ", and are backups of ") + scope_of(one.head) + " and of " + scope_of(other.head);
  return {errc::invalid_argument, text + "; use a separate folder for each"};
}

// Says how the source of a stored file differs from that of the next backup.
std::string contrast(const file_head& stored, const file_head& next) {
  if (stored.prefix == next.prefix) return " is from another cluster";
  return (is_same_cluster(stored, next) ? " is a backup of " : " is from another cluster, and is a backup of ") +
         scope_of(stored) + ", but this command saves " + scope_of(next);
}

std::string in_words(const std::vector<covered_span>& spans) {
  constexpr auto form = "%Y-%m-%d %H:%M:%S";
  std::string text;
  for (const auto& span : spans) {
    text += (text.empty() ? "" : ", ") + date_of(span.from, form);
    if (span.upto != span.from) text += " to " + date_of(span.upto, form);
  }
  return text + " UTC";
}

}  // namespace

archive::archive(std::vector<archived_file> files) : files_(std::move(files)) {
  // If a full backup and a file of changes end at the same moment, the changes belong to the previous full backup.
  std::stable_sort(files_.begin(), files_.end(), [](const archived_file& a, const archived_file& b) {
    if (a.head.as_of != b.head.as_of) return a.head.as_of < b.head.as_of;
    return a.head.kind == file_kind::changes && b.head.kind != file_kind::changes;
  });
  // Files may overlap: after damage to one, changes are saved again from before it on, and then a whole copy of it may return.
  // Of several files that end where a file begins, it follows the one with the latest full backup.
  links_.resize(files_.size());
  std::multimap<timestamp, std::size_t> reached;  // the files that have a link, by their moments
  for (std::size_t i = 0; i < files_.size(); ++i) {
    const auto& head = files_[i].head;
    auto& found = links_[i];
    if (head.kind == file_kind::full) found = link{i, i};
    if (head.kind == file_kind::changes)
      for (auto [at, end] = reached.equal_range(head.from); at != end; ++at) {
        const auto full = full_of(at->second);
        if (is_same_source(files_[at->second].head, head) && (!found || full > found->full)) found = link{at->second, full};
      }
    if (found) reached.emplace(head.as_of, i);
  }
}

std::vector<std::size_t> archive::chain_to(std::size_t last) const {
  std::vector<std::size_t> chain{last};
  while (chain.back() != full_of(last)) chain.push_back(links_[chain.back()].value_or(link{}).previous);
  std::reverse(chain.begin(), chain.end());
  return chain;
}

std::map<std::size_t, std::size_t> archive::chain_ends() const {
  std::map<std::size_t, std::size_t> ends;
  for (std::size_t i = 0; i < files_.size(); ++i)
    if (links_[i]) ends[full_of(i)] = i;
  return ends;
}

std::optional<std::size_t> archive::newest() const {
  for (auto i = files_.size(); i-- > 0;)
    if (links_[i]) return i;
  return std::nullopt;
}

result<std::vector<std::size_t>> archive::files_for(timestamp as_of) const {
  const auto last = newest();
  if (!last) return error{errc::invalid_argument, "there is no full backup here; \"backup\" writes one"};
  if (as_of == timestamp{}) {
    if (auto why = mixture()) {
      why->message += ", or choose a moment with \"as of\"";
      return std::move(*why);
    }
    const auto end = files_[*last].head.as_of;
    for (auto i = *last + 1; i < files_.size(); ++i)
      if (is_stranded(i) && files_[i].head.as_of > end && !KAHUNA_PLANTED("archive.gap_passed_over"))
        return error{errc::invalid_argument,
                     "a file is missing before " + printable(files_[i].name) + ", so the changes after " + in_words(end) +
                         " cannot be restored; put the file back, or accept their loss by adding: as of " +
                         std::to_string(end.value)};
    return chain_to(*last);
  }
  std::optional<std::size_t> chosen;
  for (const auto& [full, end] : chain_ends()) {
    if (files_[full].head.as_of > as_of || files_[end].head.as_of < as_of) continue;
    if (chosen && !is_same_source(files_[*chosen].head, files_[end].head)) return mixed(files_[*chosen], files_[end]);
    chosen = end;
  }
  if (!chosen)
    return error{errc::invalid_argument, "the backups do not cover " + in_words(as_of) + "; they cover " + in_words(covered())};
  auto chain = chain_to(*chosen);
  // The file after the moment is needed too: it may say that a key was extended that seems to have expired by then.
  chain.resize(std::min(chain.size(), position_of(chain, as_of) + 2));
  return chain;
}

std::size_t archive::position_of(const std::vector<std::size_t>& chain, timestamp as_of) const {
  std::size_t position = 0;
  while (position + 1 < chain.size() && (as_of == timestamp{} || files_[chain[position]].head.as_of < as_of)) ++position;
  return position;
}

// Files are in the order of their moments, so each one is reached, if at all, by one before it.
std::optional<std::vector<std::size_t>> archive::changes_between(timestamp after, std::size_t last) const {
  std::map<timestamp, std::size_t> reached;  // by a file that ends at this moment
  for (std::size_t i = 0; i < files_.size(); ++i) {
    const auto& head = files_[i].head;
    const bool is_usable = head.kind == file_kind::changes && head.from < head.as_of && is_same_source(head, files_[last].head);
    if (is_usable && (head.from == after || reached.contains(head.from))) reached.emplace(head.as_of, i);
  }
  std::vector<std::size_t> found;
  for (auto at = files_[last].head.as_of; at != after; at = files_[found.back()].head.from) {
    const auto file = reached.find(at);
    if (file == reached.end()) return std::nullopt;
    found.push_back(file->second);
  }
  std::reverse(found.begin(), found.end());
  return found;
}

std::vector<covered_span> archive::covered() const {
  std::vector<covered_span> spans;
  for (const auto& [full, end] : chain_ends()) {
    const covered_span span{files_[full].head.as_of, files_[end].head.as_of};
    if (!spans.empty() && spans.back().upto >= span.from)
      spans.back().upto = std::max(spans.back().upto, span.upto);
    else
      spans.push_back(span);
  }
  return spans;
}

std::vector<error> archive::gaps() const {
  const auto spans = covered();
  // A file does not matter if its changes were saved again.
  const auto is_lost = [&](std::size_t file) {
    const auto& head = files_[file].head;
    return is_stranded(file) && std::none_of(spans.begin(), spans.end(), [&](const covered_span& span) {
             return span.from <= head.from && head.as_of <= span.upto;
           });
  };
  std::vector<error> found;
  for (std::size_t i = 0; i < files_.size(); ++i) {
    if (!is_lost(i)) continue;
    const auto& first = files_[i];
    while (i + 1 < files_.size() && is_lost(i + 1)) ++i;
    found.push_back(
        {errc::invalid_argument, "a file is missing before " + printable(first.name) + ", so the changes from " +
                                     in_words(first.head.from) + " to " + in_words(files_[i].head.as_of) +
                                     " cannot be restored; put the file back, or move the files of that time away"});
  }
  return found;
}

std::optional<error> archive::mixture() const {
  const archived_file* previous = nullptr;
  for (const auto& file : files_) {
    if (file.head.kind == file_kind::rescue) continue;
    if (previous != nullptr && !is_same_source(previous->head, file.head) && !is_successor(previous->head, file.head))
      return mixed(*previous, file);
    previous = &file;
  }
  return std::nullopt;
}

result<file_head> archive::next_head(file_head head) const {
  if (auto why = mixture()) return std::move(*why);
  const auto last =
      std::find_if(files_.rbegin(), files_.rend(), [](const auto& file) { return file.head.kind != file_kind::rescue; });
  if (last == files_.rend()) return head;
  const auto name = printable(last->name);
  // A cluster does not forget the time of its formation, but the nodes of a new one may not have learned it yet.
  if (last->head.formed_at_ms != 0 && head.formed_at_ms == 0)
    return error{errc::invalid_argument, name +
                                             " may be from an earlier cluster, because this one does not know when it was "
                                             "formed; repeat the command, or use a new folder"};
  if (is_same_source(last->head, head)) {
    head.restored_from = last->head.restored_from;
  } else if (!is_successor(last->head, head)) {
    const bool is_formed_again = last->head.prefix == head.prefix && last->head.cluster == head.cluster;
    return error{errc::invalid_argument,
                 name + (is_formed_again ? " is from an earlier cluster, and was not restored into this one; restore the "
                                           "folder first, or give this cluster a new folder"
                                         : contrast(last->head, head) + "; use a separate folder for each")};
  }
  if (head.as_of < last->head.as_of)
    return error{errc::invalid_argument, "the cluster's clock shows " + in_words(head.as_of) +
                                             ", which is before the moment of " + name +
                                             "; set the clocks of its machines, or use a new folder"};
  if (const auto base = newest(); base && is_same_source(files_[*base].head, head)) {
    head.kind = file_kind::changes;
    head.from = files_[*base].head.as_of;
  }
  return head;
}

bool archive::needs_users(const file_head& next) const {
  if (next.users_version == 0) return false;
  const auto base = newest();
  if (next.kind != file_kind::changes || !base) return true;
  return files_[*base].head.users_version != next.users_version && !KAHUNA_PLANTED("archive.users_only_in_full");
}

bool archive::is_full_due(std::uint64_t now_ms, std::uint64_t full_after_ms) const {
  const auto last = newest();
  if (!last) return true;
  const auto chain = chain_to(*last);
  const auto& full = files_[chain.front()];
  std::uint64_t changes_bytes = 0;
  for (const auto file : chain)
    if (file != chain.front()) changes_bytes += files_[file].bytes;
  constexpr std::uint64_t worth_it_bytes = 1 << 20;
  const bool is_too_much = changes_bytes > std::max(full.bytes, worth_it_bytes);
  return is_too_much || unix_ms(full.head.as_of) + full_after_ms <= now_ms;
}

std::optional<std::uint64_t> archive::kept_from_ms(std::uint64_t now_ms, std::uint64_t keep_ms) const {
  std::vector<std::uint64_t> pauses;  // the latest one first
  auto later_ms = now_ms;
  for (auto file = files_.rbegin(); file != files_.rend(); ++file)
    if (const auto ms = unix_ms(file->head.as_of); ms < later_ms) pauses.push_back(std::exchange(later_ms, ms) - ms);
  // A single pause has nothing to be compared with.
  if (pauses.size() < 2) return std::nullopt;
  constexpr std::size_t doubted_pauses = 2;
  auto longest = pauses;
  std::sort(longest.begin(), longest.end(), std::greater<>());
  const auto pause_ms_max =
      KAHUNA_PLANTED("archive.clock_believed") ? UINT64_MAX : longest[std::min(doubted_pauses, longest.size() - 1)];
  std::uint64_t counted_ms = 0;
  for (const auto pause : pauses) {
    now_ms -= pause;
    counted_ms += std::min(pause, pause_ms_max);
    if (counted_ms >= keep_ms) return now_ms;
  }
  return std::nullopt;
}

std::vector<std::size_t> archive::outdated(std::uint64_t now_ms, std::uint64_t keep_ms) const {
  const auto from_ms = kept_from_ms(now_ms, keep_ms);
  if (!from_ms) return {};
  std::size_t first_kept = 0;
  std::size_t needed_upto = 0;  // the end of the chains of all earlier full backups
  for (const auto& [full, end] : chain_ends()) {
    if (unix_ms(files_[full].head.as_of) <= *from_ms && needed_upto <= full) first_kept = full;
    needed_upto = std::max(needed_upto, end);
  }
  std::vector<std::size_t> found;
  for (std::size_t i = 0; i < first_kept; ++i) found.push_back(i);
  return found;
}

std::string name_of(const file_head& head) {
  return formatted("{}.{:03}Z.{}{}", date_of(head.as_of, "%Y%m%dT%H%M%S"), unix_ms(head.as_of) % 1000, to_string(head.kind),
                   file_ending);
}

}  // namespace kahuna::backup
