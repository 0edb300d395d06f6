// `backup list`, `backup verify` and `backup show`, which need no cluster.
#include <algorithm>
#include <iostream>
#include <iterator>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "cli/progress.hpp"
#include "cli/transfer/backup_commands.hpp"
#include "cli/transfer/backup_files.hpp"
#include "cli/transfer/checked_backup.hpp"
#include "cli/transfer/key_lines.hpp"
#include "client/shell/output/output.hpp"
#include "core/base/text/formatted.hpp"
#include "core/base/text/moment.hpp"
#include "persistence/backup/etcd_keys.hpp"
#include "persistence/backup/shortfall.hpp"

namespace kahuna::cli {

namespace {

std::string shown_bytes(std::uint64_t bytes) {
  constexpr const char* units[] = {"B", "KB", "MB", "GB", "TB"};
  auto number = static_cast<double>(bytes);
  std::size_t unit = 0;
  for (; number >= 1000 && unit + 1 < std::size(units); ++unit) number /= 1000;
  return formatted("{:.{}f} {}", number, unit == 0 ? 0 : 1, units[unit]);
}

// "any moment from … to …; 14 full backups, 20,161 files of changes, 7.2 GB"
std::string summary_of(const backup::archive& found) {
  std::string spans;
  for (const auto& span : found.covered())
    spans += (spans.empty() ? "" : ", ") + (span.from == span.upto ? write_date(unix_ms(span.from))
                                                                   : "any moment from " + write_date(unix_ms(span.from)) +
                                                                         " to " + write_date(unix_ms(span.upto)));
  std::uint64_t fulls = 0;
  std::uint64_t changes = 0;
  std::uint64_t bytes = 0;
  std::string rescued;
  for (const auto& file : found.files()) {
    fulls += file.head.kind == backup::file_kind::full ? 1 : 0;
    changes += file.head.kind == backup::file_kind::changes ? 1 : 0;
    bytes += file.bytes;
    if (file.head.kind == backup::file_kind::rescue)
      rescued += (rescued.empty() ? "" : "; ") + escape_text(file.name) + " has " + std::to_string(file.head.logs.size()) +
                 " of " + number_of(file.head.partitions, "partition") + " from a stopped node, last written " +
                 write_date(unix_ms(file.head.as_of));
  }
  if (fulls == 0) return rescued.empty() ? "there is no full backup here; create one with \"backup\"" : rescued;
  return spans + "; " + number_of(fulls, "full backup") + ", " + number_of(changes, "file") + " of changes, " +
         shown_bytes(bytes) + (rescued.empty() ? "" : "; " + rescued);
}

transfer_report show_keys(const backup::key_source& stored, const backup_command& order) {
  const auto keys = order.is_of_etcd ? backup::with_values(stored) : stored;
  std::uint64_t count = 0;
  // The last line gets the mark of an export, so each is written once the next key is known.
  for (std::optional<kv::listed_key> held;;) {
    const auto key = keys();
    if (!key) return ended_by(key.error());
    if (*key != nullptr && !(*key)->key.starts_with(order.prefix)) continue;
    const auto mark = *key == nullptr ? std::optional(export_mark{order.prefix, count}) : std::nullopt;
    if (held && !(std::cout << write_key_line(*held, mark))) return {"cannot write the output", false};
    if (*key == nullptr) break;
    held = **key;
    ++count;
  }
  std::cout << std::flush;
  return {number_of(count, "key"), true};
}

transfer_report show_rescued(const backup::archive& found, const backup_command& order) {
  const auto rescued = checked_backup::open(found, order.as_of);
  if (!rescued) return ended_by(rescued.error());
  const auto described = rescued->describe_rescue();
  if (!described) return ended_by(described.error());
  for (const auto& line : described->lines) say(line);
  const auto state = rescued->state(order.prefix);
  return state ? show_keys(order.is_of_etcd ? state->etcd : state->keys, order) : ended_by(state.error());
}

transfer_report show_state(const backup::archive& found, const backup_command& order) {
  const auto is_rescued = [](const auto& file) { return file.head.kind == backup::file_kind::rescue; };
  if (!found.files().empty() && std::ranges::all_of(found.files(), is_rescued)) return show_rescued(found, order);
  auto chain = found.files_for(order.as_of);
  if (!chain) return ended_by(chain.error());
  const auto shown = order.is_of_etcd ? range_set() : range_set{range_of_prefix(order.prefix)};
  for (const auto& note : backup::notes_on(backup::shortfall_at(found, *chain, order.as_of), shown, order.is_of_etcd))
    say(note);
  const auto files = chain->size();
  const auto which = order.is_of_etcd ? backup::saved_keys::etcd : backup::saved_keys::own;
  const auto state =
      std::make_shared<backup::saved_state>(opener_of(found, std::move(*chain)), files, order.as_of, order.prefix, which);
  return show_keys([state] { return state->next(); }, order);
}

// Reports on files that can be read, after a line for each fault.
transfer_report report_on(const backup::archive& found, std::vector<error> faults, const backup_command& order,
                          const std::string& counts) {
  // A file of changes that is named by itself is not expected to be a whole backup.
  const bool is_one_file = found.files().size() == 1 && !is_folder(order.place);
  if (!is_one_file)
    for (auto& gap : found.gaps()) faults.push_back(std::move(gap));
  if (auto why = found.mixture()) faults.push_back(std::move(*why));
  std::string lines;
  for (const auto& why : faults) lines += ended_by(why).summary + "\n";
  const auto spans = found.covered();
  for (std::size_t next = 1; next < spans.size() && faults.empty(); ++next)
    lines += "no moment between " + write_date(unix_ms(spans[next - 1].upto)) + " and " +
             write_date(unix_ms(spans[next].from)) + " can be restored, because no file has the changes of that time\n";
  for (const auto& note : backup::notes_on(found)) lines += note + "\n";
  if (found.files().empty() && !faults.empty()) return {lines.substr(0, lines.size() - 1), false};
  const bool is_empty = found.files().empty() && order.what == backup_command::action::verify;
  return {lines + counts + summary_of(found), faults.empty() && !is_empty};
}

}  // namespace

bool is_offline(const backup_command& order) { return order.what != backup_command::action::save; }

transfer_report read_backups(const backup_command& order) {
  if (order.what == backup_command::action::show) {
    const auto found = find_backups({order.place});
    return found ? show_state(*found, order) : ended_by(found.error());
  }
  auto looked = look_for_complete_backups({order.place});
  if (!looked) return ended_by(looked.error());
  const auto& found = looked->archive;
  auto& faults = looked->unreadable;
  if (order.what == backup_command::action::list) return report_on(found, std::move(faults), order, {});
  std::vector<backup::archived_file> whole;
  std::uint64_t lines = 0;
  for (std::size_t file = 0; file < found.files().size(); ++file) {
    if (const auto verified = verify_files(found, {file})) {
      lines += verified->lines;
      whole.push_back(found.files()[file]);
    } else {
      faults.push_back(verified.error());
    }
  }
  const auto counts = number_of(whole.size(), "file") + " with " + number_of(lines, "line") + " whole; ";
  return report_on(backup::archive(std::move(whole)), std::move(faults), order, counts);
}

}  // namespace kahuna::cli
