// `backup`: writes full backups and files of changes.
#include <algorithm>
#include <deque>
#include <filesystem>
#include <fstream>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <thread>
#include <utility>

#include "cli/progress.hpp"
#include "cli/signals.hpp"
#include "cli/transfer/backup_commands.hpp"
#include "cli/transfer/backup_files.hpp"
#include "cli/transfer/backup_throttle.hpp"
#include "cli/transfer/new_file.hpp"
#include "client/internal/answers.hpp"
#include "client/internal/machine.hpp"
#include "client/prefix_reading.hpp"
#include "client/shell/cluster_description.hpp"
#include "client/shell/etcd_reading.hpp"
#include "client/shell/full_backup.hpp"
#include "client/shell/language/argument_reader.hpp"
#include "client/shell/output/output.hpp"
#include "core/base/text/moment.hpp"
#include "core/routing/history_rules.hpp"
#include "messages/wall_clock.hpp"
#include "persistence/backup/derived_changes.hpp"
#include "persistence/backup/shortfall.hpp"

namespace kahuna::cli {

namespace {

using backup::file_head;
using backup::file_kind;

constexpr std::size_t partitions_at_once = 16;  // each may answer with 1 MiB

// "117669005913030658 (2026-05-01T12:01:00.250Z)"
std::string moment_in_words(timestamp moment) {
  return std::to_string(moment.value) + " (" + write_date(unix_ms(moment)) + ")";
}

class saver {
 public:
  saver(client::client& connection, const backup_command& order) : connection_(connection), order_(order) {}

  transfer_report run() {
    const bool is_in_folder = is_folder(order_.place);
    if (order_.is_for_folder && !is_in_folder)
      return {escape_text(order_.place) +
                  " is not a folder, which full and keep need; make the folder first (is a disk not mounted?)",
              false};
    if (order_.place.ends_with('/') && !is_in_folder)
      return {escape_text(order_.place) + " is not a folder; make the folder first (is a disk not mounted?)", false};
    if (is_other_file(order_.place))
      return {escape_text(order_.place) + " exists and is not a backup; name another file, or delete this one first", false};
    // The mode is read before the moment is chosen.
    auto cluster = describe_cluster(connection_, order_.prefix);
    if (!cluster) return ended_by(cluster.error());
    cluster->head.program = order_.program;
    if (order_.omits_nothing) cluster->head.omitted.clear();
    if (!is_in_folder) return save_full(std::move(cluster->head), {}, order_.place);
    auto report = run_in_folder(std::move(cluster->head));
    if (!why_undeleted_) return report;
    warn(*why_undeleted_);
    if (report.is_complete) report.summary += "; the backup is complete, but outdated files remain";
    report.is_complete = false;
    return report;
  }

 private:
  transfer_report run_in_folder(file_head cluster) {
    const auto lock = folder_lock::take(order_.place);
    if (!lock) return ended_by(lock.error());
    delete_unfinished(order_.place);
    const auto looked = look_for_complete_backups({order_.place});
    if (!looked) return ended_by(looked.error());
    // The archive lacks these files, so changes are saved from before the gap on, or everything if they are no longer kept.
    for (const auto& why : looked->unreadable) warn(why);
    const auto& found = looked->archive;
    has_earlier_backups_ = !found.files().empty();
    for (const auto& gap : found.gaps()) warn(gap);
    const auto now = connection_.read_clock_for(range_of_prefix(order_.prefix));
    if (!now) return ended_by(now.error());
    cluster.as_of = *now;
    auto head = found.next_head(std::move(cluster));
    if (!head) return ended_by(head.error());
    // Outdated files go first, since the new one may need their space. The earlier of two clocks deletes less.
    const auto now_ms = std::min(unix_ms(*now), unix_now_ms());
    if (order_.keep_ms != 0 && (!found.outdated(now_ms, order_.keep_ms).empty() || !looked->unreadable.empty()))
      why_undeleted_ = delete_outdated(order_.place, now_ms, order_.keep_ms);
    if (head->kind == file_kind::full) return save_full(*head, {}, order_.place);
    // The next file needs a later moment of the cluster's clock.
    if (head->as_of == head->from) return {"nothing has changed since the last backup", true};
    if (auto failure = read_users(*head)) return ended_by(*failure);
    auto report = continue_chain(found, *head);
    if (!report) return save_full_after_gap(*head);
    // It begins where the changes end, so that every moment between the two can be restored.
    if (report->is_complete && found.is_full_due(unix_ms(*now), order_.full_after_ms))
      return save_full(*head, *now, order_.place);
    return std::move(*report);
  }

  // Writes the next file of changes. nullopt: too little history is left for one.
  std::optional<transfer_report> continue_chain(const backup::archive& found, file_head head) {
    const auto chain = found.files_for(head.from);
    if (!chain) return ended_by(chain.error());
    // Keys that the backups begin to omit are deleted by this file, and keys that they no longer omit are added.
    const auto& before = found.files()[chain->back()].head;
    const auto switched = union_of(difference_of(before.omitted, head.omitted), difference_of(head.omitted, before.omitted));
    for (head.compared = switched;;) {
      auto report = save_changes(head, found, *chain);
      if (const auto gone = difference_of(head.compared, switched); report && report->is_complete && !gone.empty())
        say("the history of " + backup::name_keys(gone) + " no longer reaches back to the last backup, so the moments since " +
            write_date(unix_ms(head.from)) + " have them as that backup does");
      if (report) return report;
      const auto helps = compare_keys_without_history(head, before);
      if (!helps) return ended_by(helps.error());
      if (!*helps) return std::nullopt;
    }
  }

  // Notes in the head under which rules the changes are no longer kept. Returns false if it has found none, or if a file of
  // changes would only keep the moments of Redis's databases, which no operator has asked for.
  result<bool> compare_keys_without_history(file_head& head, const file_head& before) {
    const auto known = union_of(head.omitted, head.compared);
    auto rules = head.history.rules;
    // A rule may have removed history before it was removed itself.
    for (const auto& rule : before.history.rules)
      if (routing::find_rule(rules, rule.prefix) == nullptr) rules.push_back(rule);
    rules.emplace_back();  // for the keys without a rule
    bool has_found = false, keeps_moments = false;
    for (const auto& rule : rules) {
      const auto under = intersection_of(routing::keys_under(rules, rule.prefix), {range_of_prefix(head.prefix)});
      const auto keys = difference_of(under, known);
      if (keys.empty()) continue;
      const auto is_kept = has_changes(head, keys);
      if (!is_kept) return is_kept.error();
      keeps_moments |= *is_kept && !routing::is_default(rule);
      if (*is_kept) continue;
      has_found = true;
      head.compared = union_of(head.compared, keys);
      // The same limit of age applies to the keys of etcd's clients.
      if (rule.prefix.empty())
        head.is_etcd_compared = !etcd_reading(connection_, etcd_range(head), head.as_of, head.from).next();
    }
    return has_found && keeps_moments;
  }

  // Whether all partitions have the changes of these keys since the previous file.
  result<bool> has_changes(const file_head& head, const range_set& keys) {
    const auto others = difference_of({range_of_prefix(head.prefix)}, keys);
    std::deque<std::future<result<kv::changes_response>>> pages;
    for (std::uint32_t asked = 0; asked < head.partitions || !pages.empty(); pages.pop_front()) {
      for (; asked < head.partitions && pages.size() < partitions_at_once; ++asked)
        pages.push_back(ask_changes(head, others, partition_id{asked}, head.from));
      const auto page = pages.front().get();
      if (!page && page.error().code != errc::history_collected) return page.error();
      if (!page || page->oldest != timestamp{}) return false;
    }
    return true;
  }

  transfer_report save_full_after_gap(const file_head& head) {
    auto report = save_full(head, {}, order_.place);
    if (report.is_complete)
      say("the history no longer reaches back to the last backup, so no moment between " + write_date(unix_ms(head.from)) +
          " and this full backup can be restored; back up more often, or keep more history");
    return report;
  }

  std::optional<error> read_users(file_head& head) {
    auto users = shell::read_users(connection_, head);
    if (!users) return users.error();
    users_ = std::move(*users);
    return std::nullopt;
  }

  // Says what is wrong although the backup goes on.
  static void warn(const error& why) { say(in_words(why)); }

  // `as_of` 0: now. Otherwise the users must have been read for that moment.
  transfer_report save_full(file_head head, timestamp as_of, const std::string& place) {
    backup_throttle pace(client::steady_now());
    const auto keys = full_backup::begin(connection_, head, as_of, leave_time_to_others(pace, nullptr));
    if (!keys) return ended_by(keys.error());
    if (as_of == timestamp{})
      if (auto failure = read_users(head)) return ended_by(*failure);

    auto file = open(head, place);
    if (!file) return ended_by(file.error());
    backup::file_writer lines(head, [&](std::string_view bytes) { return (*file)->write(bytes); });
    const stop_signals signals;
    for (progress shown("saved", 0);;) {
      const auto has_more = (*keys)->put_page(lines);
      if (!has_more) return ended_by(has_more.error());
      if (!*has_more) break;
      shown.update(lines.lines(), 0);
      if (signals.is_raised()) return {"stopped; no backup was written", false};
      (*keys)->change_limit(leave_time_to_others(pace, (*keys)->reading_ahead()));
    }
    const auto count = lines.lines();
    const bool is_prefix_unused = count == 0 && !head.prefix.empty() && head.omitted.empty() && !has_earlier_backups_;
    if (is_prefix_unused) return {why_no_empty_backup(head.prefix), false};
    return finish(lines, **file, head, number_of(count, "key"), head.users_version != 0);
  }

  // A prefix that no key has is probably misspelt, or is a time without its option.
  static std::string why_no_empty_backup(const std::string& prefix) {
    const auto shown = escape_text(prefix);
    if (is_time_with_unit(prefix))
      return shown + " is taken for a prefix, but no key starts with it, so no backup was written; to keep the backups in a " +
             "folder for that time, write: keep " + shown;
    return "no key starts with " + shown + ", so no backup was written; correct the prefix, or the words before it";
  }

  static bool is_file(const std::string& place) {
    std::error_code ignored;
    return place != "-" && std::filesystem::is_regular_file(place, ignored);
  }

  // Backups are compressed by zstd, whose files begin with these bytes.
  static bool is_other_file(const std::string& place) {
    std::error_code ignored;
    if (place == "-" || !std::filesystem::is_regular_file(place, ignored) || std::filesystem::file_size(place, ignored) == 0)
      return false;
    constexpr std::string_view zstd_mark = "\x28\xB5\x2F\xFD";
    std::string begin(zstd_mark.size(), '\0');
    std::ifstream(place, std::ios::binary).read(begin.data(), static_cast<std::streamsize>(begin.size()));
    return begin != zstd_mark;
  }

  // Writes this page and all further ones.
  static std::optional<error> put_all(backup::file_writer& lines, etcd_reading& reading, std::vector<kv::etcd_record> records) {
    while (!records.empty()) {
      for (auto& record : records)
        if (auto failure = lines.put(backup::file_line(std::move(record)))) return failure;
      auto more = reading.next();
      if (!more) return more.error();
      records = std::move(*more);
    }
    return std::nullopt;
  }

  // Returns the limit of the next page. `reading`: may ask for pages ahead; nullptr: none is under way.
  std::uint32_t leave_time_to_others(backup_throttle& pace, client::prefix_reading* reading) {
    const auto pause = pace.next_pause(client::steady_now());
    if (pause.length == duration(0)) return pace.page_keys();
    if (reading != nullptr) client::wait_for<bool>([&](auto done) { reading->settle([done] { done(true); }); });
    const auto begin = client::steady_now();
    const auto before = pause.listens ? count_answered() : 0;
    std::this_thread::sleep_for(pause.length);
    if (pause.listens) {
      const auto after = count_answered();
      const auto now = client::steady_now();
      pace.resume(now, after - before, now - begin - pause.length);
    } else {
      pace.resume(client::steady_now());
    }
    return pace.page_keys();
  }

  // Returns the number of clients' requests that the nodes have answered.
  std::uint64_t count_answered() {
    std::uint64_t requests = 0;
    if (const auto overview = connection_.inspect_cluster())
      for (const auto& member : overview->members) requests += member.answered.reads + member.answered.writes;
    return requests;
  }

  // nullopt: the changes are no longer kept.
  std::optional<transfer_report> save_changes(file_head head, const backup::archive& found,
                                              const std::vector<std::size_t>& chain) {
    const auto after = head.from;
    const auto upto = head.as_of;
    const auto failed = [](const error& why) {
      // A full backup needs none of the earlier files.
      if (why.code == errc::data_corrupted) warn(why);
      return is_history_gone(why) || why.code == errc::data_corrupted ? std::nullopt : std::optional(ended_by(why));
    };
    etcd_reading of_etcd(connection_, etcd_range(head), upto, head.is_etcd_compared ? timestamp{} : after);
    auto records = of_etcd.next();
    if (!records) return failed(records.error());
    head.etcd_revision = of_etcd.revision();

    auto file = open(head, order_.place);
    if (!file) return ended_by(file.error());
    backup::file_writer lines(head, [&](std::string_view bytes) { return (*file)->write(bytes); });
    const stop_signals signals;
    const auto saved = [&](backup::saved_keys which) {
      const auto state = std::make_shared<backup::saved_state>(opener_of(found, chain), chain.size(), timestamp{}, "", which);
      return until_stopped([state] { return state->next(); }, signals);
    };
    if (auto failure = head.is_etcd_compared
                           ? backup::put_derived_etcd_changes(lines, head, saved(backup::saved_keys::etcd),
                                                              etcd_records(connection_, etcd_range(head), upto))
                           : put_all(lines, of_etcd, std::move(*records)))
      return failed(*failure);
    const auto unasked = union_of(head.omitted, head.compared);
    // Asks all at once: each partition answers once it has passed the moment, which takes a while without writes.
    std::deque<std::future<result<kv::changes_response>>> first_pages;
    std::uint32_t asked = 0;
    for (std::uint32_t number = 0; number < head.partitions; ++number) {
      for (; asked < head.partitions && first_pages.size() < partitions_at_once; ++asked)
        first_pages.push_back(ask_changes(head, unasked, partition_id{asked}, after));
      auto next = std::move(first_pages.front());
      first_pages.pop_front();
      for (auto at = after; at < upto;) {
        if (signals.is_raised()) return transfer_report{"stopped; no backup was written", false};
        const auto page = (next.valid() ? std::exchange(next, {}) : ask_changes(head, unasked, partition_id{number}, at)).get();
        if (!page) return failed(page.error());
        if (page->oldest != timestamp{}) return std::nullopt;
        for (const auto& change : page->changes)
          if (change.modified <= upto)
            if (auto failure = lines.put(backup::file_line(backup::record_of(change)))) return ended_by(*failure);
        at = page->upto;
      }
    }
    const auto present = state_within(connection_, {.name = head.prefix}, difference_of(head.compared, head.omitted), upto);
    if (auto failure = backup::put_derived_changes(
            lines, head, backup::keys_among(saved(backup::saved_keys::own), head.compared), until_stopped(present, signals)))
      return failed(*failure);
    return finish(lines, **file, head, number_of(lines.lines(), "change"), found.needs_users(head));
  }

  static backup::key_source until_stopped(backup::key_source keys, const stop_signals& signals) {
    return [keys = std::move(keys), &signals]() -> result<const kv::listed_key*> {
      if (signals.is_raised()) return error{errc::aborted, "stopped; no backup was written"};
      return keys();
    };
  }

  std::future<result<kv::changes_response>> ask_changes(const file_head& head, const range_set& except, partition_id partition,
                                                        timestamp after) {
    constexpr std::uint32_t patience_ms = 10'000;
    kv::changes_request request;
    request.kind = kv::watched_kind::prefix;
    request.name = head.prefix;
    request.except = except;
    request.partition = partition;
    request.after = after;
    request.until = head.as_of;
    request.wait_ms = patience_ms;
    request.with_extensions = true;
    return client::answer_of<result<kv::changes_response>>([&](auto done) {
      connection_.submit(std::move(request), [done](kv::operation_response answer) {
        done(client::answer_as<kv::changes_response>(std::move(answer)));
      });
    });
  }

  result<std::unique_ptr<new_file>> open(const file_head& head, const std::string& place) {
    path_ = place;
    if (is_folder(place)) {
      path_ += "/" + backup::name_of(head);
      // After a clock was set back, the cluster's moments stay within one millisecond, which is all that the name shows.
      if (is_file(path_)) path_.insert(path_.size() - backup::file_ending.size(), "." + std::to_string(head.as_of.value));
    }
    return new_file::create(path_);
  }

  transfer_report finish(backup::file_writer& lines, new_file& file, const file_head& head, const std::string& what,
                         bool with_users) {
    if (with_users)
      if (auto failure = lines.put(backup::file_line(users_))) return ended_by(*failure);
    if (auto failure = lines.finish()) return ended_by(*failure);
    if (auto failure = preserve_former(file, order_.place, head)) return ended_by(*failure);
    if (auto failure = file.keep()) return ended_by(*failure);
    if (head.prefix.empty())
      client::wait_for<kv::operation_response>([&](auto done) { connection_.submit(note_of_backup(head), std::move(done)); });
    const std::string users = with_users         ? ", users and roles"
                              : head.lacks_users ? ", without users and roles (only an administrator may save them)"
                                                 : "";
    const auto omitted = head.omitted.empty() ? "" : ", without " + backup::name_keys(head.omitted) + " (no backups)";
    const auto prefix = head.prefix.empty() ? "" : " under the prefix " + escape_text(head.prefix);
    return {what + prefix + users + omitted + ", as of " + moment_in_words(head.as_of) + (path_ == "-" ? "" : ", in " + path_),
            true};
  }

  client::client& connection_;
  const backup_command& order_;
  bool has_earlier_backups_ = false;  // in the folder, so the prefix was in use
  access::access_record users_;
  std::optional<error> why_undeleted_;  // outdated files remain
  std::string path_;                    // of the file that is being written
};

}  // namespace

std::string number_of(std::uint64_t count, const std::string& what) {
  return with_commas(count) + " " + what + (count == 1 ? "" : "s");
}

transfer_report run_backup(client::client& connection, const backup_command& order) { return saver(connection, order).run(); }

}  // namespace kahuna::cli
