#include "cli/transfer/exact_import.hpp"

#include <atomic>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "cli/progress.hpp"
#include "cli/signals.hpp"
#include "cli/transfer/backup_commands.hpp"
#include "cli/transfer/bulk_writer.hpp"
#include "cli/transfer/exact_plan.hpp"
#include "client/internal/answers.hpp"
#include "client/shell/key_changes.hpp"
#include "client/shell/output/output.hpp"

namespace kahuna::cli {

namespace {

transfer_report nothing_done(const std::string& why) { return {why + "\nnothing was changed", false}; }

// Deletes the keys that have not changed since they were compared, and adds the result to the report of the import.
transfer_report delete_missing(client::client& connection, std::vector<kv::delete_request> keys, transfer_report report) {
  constexpr std::size_t at_once = 256;
  const stop_signals signals;
  progress shown("deleted", keys.size());
  std::atomic<std::uint64_t> deleted = 0;
  std::atomic<std::uint64_t> changed = 0;
  const auto count = [&](const kv::operation_response& response) {
    const auto* answer = std::get_if<kv::delete_response>(&response);
    // A missing key may have been deleted by a request whose answer was lost.
    const bool is_gone = answer != nullptr && (answer->is_deleted || answer->revision == kv::no_revision);
    ++(is_gone ? deleted : changed);
  };
  bulk_writer writer(connection, at_once, SIZE_MAX, [&] { return signals.is_raised(); });
  for (auto& key : keys) {
    if (!writer.submit(std::move(key), 0, count)) break;
    shown.update(deleted, deleted + changed);
  }
  const auto failure = writer.finish();
  report.summary += ", " + with_commas(deleted) + " deleted";
  if (changed != 0)
    report.summary +=
        ", " + with_commas(changed) + " not deleted, since they changed meanwhile; repeat the command to compare again";
  if (deleted + changed == keys.size()) return report;
  return {(failure ? in_words(*failure) : "stopped") + "\n" + report.summary + "; repeat the command to continue", false};
}

// "12 keys to set (2 new), 3 to delete, 1,189 are equal"
std::string plan_in_words(const exact_plan& plan) {
  auto text = number_of(plan.lines.size(), "key") + " to set" +
              (plan.added == 0 ? "" : " (" + with_commas(plan.added) + " new)") + ", " + with_commas(plan.deletions.size()) +
              " to delete, " + with_commas(plan.equal) + (plan.equal == 1 ? " is equal" : " are equal");
  if (plan.expired != 0) text += ", " + with_commas(plan.expired) + " had expired";
  if (plan.of_sessions != 0)
    text += ", " + with_commas(plan.of_sessions) + (plan.of_sessions == 1 ? " of a session stays" : " of sessions stay");
  return text;
}

}  // namespace

transfer_report import_exactly(client::client& connection, const import_command& order, const key_file& file) {
  if (!file.is_regular())
    return nothing_done("exact reads its input several times, which a pipe does not allow; name a file instead");
  // Only one may exist at a time, and the import creates its own.
  std::optional<stop_signals> signals;
  signals.emplace();
  const auto look = [&] { return !signals->is_raised(); };

  whole_export_check check;
  key_line_reader lines(file, look, order);
  while (auto next = lines.next()) {
    if (lines.is_whole_file()) return nothing_done(std::string(exact_needs_export));
    const auto wrong = *next ? check.take(**next) : std::move(next->error());
    if (wrong) return nothing_done(lines.describe(*wrong));
  }
  if (signals->is_raised()) return nothing_done("stopped");
  const auto whole = check.finish();
  if (!whole) return nothing_done(whole.error());
  const auto& exported = whole->prefix;
  const auto prefix = common_prefix(exported, order.prefix);
  if (!prefix) return nothing_done("the export has only keys that start with " + escape_text(exported));

  const auto clock = connection.read_clock();
  if (!clock) return nothing_done("the cluster's time can't be read: " + in_words(clock.error()));
  if (!file.begin_again()) return nothing_done("the file cannot be read again");
  key_line_reader again(file, look, order);
  kv::listed_key current;
  std::optional<std::string> unread;
  const auto of_file = [&]() -> result<const kv::listed_key*> {
    while (auto next = again.next()) {
      const auto& line = *next;
      if (!line) break;
      if (!line->key.starts_with(*prefix)) continue;
      current = listed_line(again.number(), *line);
      return &current;
    }
    // If the file was not read to its end, the cluster's remaining keys would seem missing, and be deleted.
    if (signals->is_raised())
      unread = "stopped";
    else if (again.number() != lines.number())
      unread = "the file has changed meanwhile; name a complete one";
    if (unread) return error{errc::aborted, *unread};
    return nullptr;
  };
  auto planned = plan_exactly(of_file, keys_of(connection.read_prefix(*prefix, {.space = order.space})), unix_ms(*clock));
  if (!planned) return nothing_done(unread.value_or("the cluster's keys can't be read: " + in_words(planned.error())));
  auto& plan = *planned;

  const auto what =
      (prefix->empty() ? std::string() : "keys that start with " + escape_text(*prefix) + ": ") + plan_in_words(plan);
  if (plan.is_empty()) return {what + "; there is nothing to do", true};
  if (order.is_preview) return {what + "; nothing was changed", true};
  if (!order.is_confirmed && !order.confirm) return nothing_done(what + "; write yes at the end of the command to do it");
  say(what);
  if (!order.is_confirmed && !order.confirm("go on? [y/N] ")) return {"nothing was changed", false};

  if (!file.begin_again()) return nothing_done("the file cannot be read again");
  signals.reset();
  auto report = import_lines(connection, order, file, &plan.lines);
  if (!report.is_complete || plan.deletions.empty()) return report;
  for (auto& deletion : plan.deletions) deletion.space = order.space;
  return delete_missing(connection, std::move(plan.deletions), std::move(report));
}

}  // namespace kahuna::cli
