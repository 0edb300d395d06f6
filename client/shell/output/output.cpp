#include "client/shell/output/output.hpp"

#include <algorithm>
#include <cstddef>

#include "client/shell/language/text_lists.hpp"
#include "client/shell/output/cluster_report.hpp"
#include "client/shell/output/coordination_report.hpp"
#include "client/shell/output/script_report.hpp"
#include "client/shell/output/value_text.hpp"
#include "client/shell/undo_command.hpp"
#include "core/base/text/moment.hpp"
#include "core/base/text/units.hpp"
#include "messages/json/answers.hpp"
#include "messages/json/coordination.hpp"
#include "messages/json/transactions.hpp"

namespace kahuna::shell {

namespace {

// Tenths of a millisecond, the nearest. In integers, so that 0.25 and 0.35 round the same way everywhere.
std::int64_t tenths_of_ms(std::chrono::microseconds elapsed) { return (elapsed.count() + 50) / 100; }

std::string_view word_of(client::session_certainty certainty) {
  switch (certainty) {
    case client::session_certainty::closed: return "closed";
    case client::session_certainty::sure: return "open";
    case client::session_certainty::unsure: return "unsure";
    case client::session_certainty::lost: return "lost";
  }
  return "unknown";
}

struct console_writer {
  const answer& a;
  const output_style& style;

  std::string in(std::string_view text, tone t) const { return toned(text, t, style.is_coloured); }
  std::string elapsed() const { return in(format_elapsed(a.elapsed), tone::faint); }

  // `width`: columns that the revision takes with its blank.
  std::string revision_column(std::int64_t revision, std::size_t width = 0) const {
    const auto text = "r" + std::to_string(revision);
    return in(text, tone::faint) + std::string(std::max(width, text.size() + 1) - text.size(), ' ');
  }

  std::string line(std::int64_t revision, std::string_view what) const {
    return revision_column(revision) + std::string(what) + " " + elapsed() + "\n";
  }

  // As the other lists, the tables end with a line that has the time; alone they need none.
  std::string closing(std::string_view text, tone t = tone::plain) const {
    return style.footer == list_footer::shown ? in(text, t) + " " + elapsed() + "\n" : "";
  }

  // Lists are never cut silently (docs/reference/operations.md).
  std::string closing_count(std::size_t count, bool has_more) const {
    if (style.footer != list_footer::shown) return "";
    return std::to_string(count) + (count == 1 ? " key " : " keys ") + elapsed() + (has_more ? " more\n" : "\n");
  }

  // Whether the value is wanted without anything else, and there is one.
  bool is_alone(bool is_there) const { return style.is_raw && is_there; }
  std::string alone(std::string value) const {
    if (style.is_for_terminal && !value.ends_with('\n')) value += '\n';
    return value;
  }

  // Programs read the stored form of a hash.
  std::string shown(const shared_bytes& value) const {
    auto fields = style.is_for_terminal ? hash_text(value) : std::nullopt;
    return fields ? std::move(*fields) : escape_text(value.view());
  }

  std::string operator()(const error& e) const {
    return toned("error: " + std::string(to_string(e.code)) + ": " + escape_text(e.message, backslash::kept), tone::bad,
                 style.are_errors_coloured) +
           "\n";
  }
  // Of writes of one key, and `exists`.
  template <class Response>
    requires requires(const Response& r) { r.status(); r.revision; }
  std::string operator()(const Response& r) const {
    if constexpr (requires { r.number; })
      return is_alone(r.is_done()) ? alone(std::to_string(r.number)) : line(r.revision, std::string(r.status()) + " " + std::to_string(r.number));
    else
      return line(r.revision, r.status());
  }
  std::string operator()(const kv::get_response& r) const {
    if (is_alone(r.is_found)) return alone(r.value.str());
    return line(r.revision, r.is_found ? shown(r.value) : "not found");
  }

  std::string operator()(const begun_answer&) const { return "begun " + elapsed() + "\n"; }
  std::string operator()(const kv::commit_response&) const { return "committed " + elapsed() + "\n"; }
  std::string operator()(const kv::rollback_response&) const { return "rolled back " + elapsed() + "\n"; }
  std::string operator()(const script_answer& s) const {
    if (const auto wrong = json::error_of(s.response)) return (*this)(*wrong);
    if (auto value = style.is_raw ? raw_result(s.response) : std::nullopt) return alone(std::move(*value));
    return script_line(s.response) + " " + elapsed() + "\n";
  }
  std::string operator()(const atomic_answer& t) const {
    return atomic_lines(t, style.is_coloured) + (t.is_done() ? "committed" : "not committed") +
           (t.response.are_answers_omitted ? ", results omitted " : " ") + elapsed() + "\n";
  }

  std::string operator()(const client::key_list& list) const {
    // One key of thousands of bytes would push all values out of sight.
    constexpr std::size_t key_columns_max = 60;
    std::size_t revision_width = 0;
    std::size_t key_width = 0;
    if (style.is_for_terminal) {
      for (const auto& item : list.items) {
        revision_width = std::max(revision_width, std::to_string(item.revision).size() + 2);
        if (const auto width = columns_of(escape_text(item.key)); width <= key_columns_max) key_width = std::max(key_width, width);
      }
    }
    std::string text;
    for (const auto& item : list.items) {
      const auto key = escape_text(item.key);
      const auto width = columns_of(key);
      text += revision_column(item.revision, revision_width) + key + std::string(std::max(key_width, width) - width + 1, ' ') +
              shown(item.value) + "\n";
    }
    return text + closing_count(list.items.size(), list.has_more);
  }

  std::string operator()(const cluster_answer& c) const {
    const auto opinion = judge(c.overview);
    return cluster_tables(c.overview, style.is_coloured) + closing(opinion.word, opinion.severity);
  }
  // Its last line is the answer, not only its end.
  std::string operator()(const status_answer& s) const {
    const auto opinion = judge(s.overview);
    return status_lines(s.overview, style.is_coloured) + in(opinion.text, opinion.severity) + " " + elapsed() + "\n";
  }
  std::string operator()(const partition_answer& p) const {
    const auto& partition = p.partition;
    return partition_table(partition, p.is_verbose, style.is_coloured) +
           closing("partition " + std::to_string(partition.id) + (partition.leader ? " led by " + *partition.leader : " without a leader"),
                   partition.leader ? tone::plain : tone::bad);
  }

  std::string operator()(const transfer_answer& t) const {
    return "partition " + std::to_string(t.partition) + " led by " + t.leader + " " + elapsed() + "\n";
  }

  std::string operator()(const compact_answer& c) const {
    std::string text;
    for (const auto& m : c.overview.members) {
      const auto mib = [](std::uint64_t bytes) { return std::to_string((bytes + (1 << 20) - 1) >> 20) + " MiB"; };
      text += m.name + (m.is_alive ? "  " + mib(m.merged.bytes_before) + " -> " + mib(m.merged.bytes_after) : std::string("  does not answer")) + "\n";
    }
    return text + "compacted " + elapsed() + "\n";
  }

  std::string operator()(const settings_answer& s) const {
    const auto rows = settings_table(s.history, s.leaders, s.replication_factor, style.is_coloured);
    return rows + closing(s.is_change ? "set" : std::to_string(std::ranges::count(rows, '\n')) + " settings");
  }

  std::string operator()(const drain_answer& d) const { return d.node + " leads nothing until its next start " + elapsed() + "\n"; }
  std::string operator()(const mode_answer& m) const { return std::string(kv::to_string(m.mode)) + " " + elapsed() + "\n"; }
  std::string operator()(const promote_answer& p) const { return "promoted, as of " + write_date(unix_ms(p.as_of)) + " " + elapsed() + "\n"; }
  std::string operator()(const verify_answer& v) const {
    std::string verdict = "the replicas agree";
    if (v.not_compared == v.partitions)
      verdict = "nothing was compared, because each partition has only one replica; no damage was found";
    else if (v.not_compared != 0)
      verdict = counted(v.not_compared, "partition") + " with only one replica could not be compared; the other replicas agree";
    return verdict + ": " + counted(v.partitions, "partition") + ", " + counted(v.replicas, "replica") + ", " + counted(v.records, "record") + " " +
           elapsed() + "\n";
  }

  std::string operator()(const change_answer& c) const {
    if (!c.address.empty()) return c.node + " is at " + c.address + " " + elapsed() + "\n";
    if (c.what == change_answer::state::waits_for_node)
      return (c.by.empty() ? c.node + " added " : c.by + " will replace " + c.node + " ") + elapsed() + "\nstart it with this command:\n" +
             c.start_command + "\n";
    const auto what = c.by.empty() ? c.node + (c.is_removal ? " removed" : " added") : c.node + " replaced by " + c.by;
    return what + " " + elapsed() + "\n";
  }

  std::string operator()(const ttl_answer& t) const {
    // As `ex` takes it: 0 is never.
    if (is_alone(t.is_found)) return alone(std::to_string(t.expires_at_ms == 0 ? 0 : std::max<std::uint64_t>(t.remaining_ms, 1)));
    if (!t.is_found) return line(t.revision, "not found");
    return line(t.revision, t.expires_at_ms == 0 ? "never expires" : "expires in " + format_duration(t.remaining_ms));
  }
  std::string operator()(const names_answer& names) const {
    std::string text;
    for (const auto& item : names.list.items) text += escape_text(item.key) + "\n";
    return text + closing_count(names.list.items.size(), names.list.has_more);
  }
  std::string operator()(const buckets_answer& b) const {
    std::vector<std::vector<cell>> rows;
    std::string text;
    auto listed = b.buckets;
    listed.insert(listed.end(), b.folders.begin(), b.folders.end());
    for (const auto& [name, size] : listed) {
      // Programs take the last word of a line for the number of keys.
      if (style.is_for_terminal)
        rows.push_back({{escape_text(name)}, {std::to_string(size.keys)}, {format_bytes(size.bytes)}});
      else
        text += escape_text(name) + " " + std::to_string(size.keys) + "\n";
    }
    const auto count = std::to_string(b.buckets.size()) + (b.buckets.size() == 1 ? " bucket" : " buckets");
    const auto loose = b.in_none.keys;
    return text + table(rows, style.is_coloured) + closing(loose == 0 ? count : count + ", " + std::to_string(loose) + (loose == 1 ? " key" : " keys") + " in none");
  }
  std::string operator()(const top_answer& t) const {
    const auto text = top_tables(t, style.is_coloured) + top_closing(t) + " " + elapsed() + "\n";
    // The terminal cuts long lines meanwhile, since wrapped ones would push the first table off the screen.
    return t.is_redrawn ? "\x1b[H\x1b[2J\x1b[?7l" + text + "\x1b[?7h" : text;
  }
  std::string operator()(const count_answer& c) const {
    if (is_alone(true)) return alone(std::to_string(c.keys));
    return std::to_string(c.keys) + (c.keys == 1 ? " key " : " keys ") + elapsed() + "\n";
  }
  std::string operator()(const delete_many_answer& d) const { return std::to_string(d.deleted) + " deleted " + elapsed() + "\n"; }
  std::string operator()(const several_answer& s) const {
    std::string text;
    for (const auto& [key, got] : s.keys)
      text += revision_column(got.revision) + escape_text(key) + " " + (got.is_found ? shown(got.value) : "not found") + "\n";
    return text + closing_count(s.found(), false);
  }
  std::string operator()(const history_answer& h) const {
    std::string text;
    for (const auto& change : h.changes) {
      text += revision_column(change.revision) + in(write_date(unix_ms(change.modified)), tone::faint) + " " + std::string(json::word_of(change.kind));
      if (change.kind == kv::change_kind::set) text += " " + shown(change.value);
      text += "\n";
    }
    const auto count = std::to_string(h.changes.size()) + (h.changes.size() == 1 ? " change " : " changes ");
    return style.footer == list_footer::shown ? text + count + elapsed() + (h.has_more ? " more\n" : "\n") : text;
  }

  std::string operator()(const undo_answer& u) const {
    const auto& plan = *u.plan;
    const auto counts = plan.differences.counts() + (u.is_written ? plan.written_before : difference_counts{});
    const auto count = counts.all();
    const std::string owners = plan.range.space == kv::durability::etcd ? "with leases" : "of sessions";
    auto details = count == 0 ? "" : "; " + (u.is_written ? counts.done() : counts.planned());
    if (plan.compared == 0 && count == 0 && plan.left_out == 0 && plan.of_sessions == 0)
      details = "; no such key exists now or existed at that moment; history KEY shows when a key was set";
    if (plan.left_out != 0) details += "; left out by nx or except: " + std::to_string(plan.left_out);
    if (plan.of_sessions != 0) details += "; keys " + owners + " stay as they are: " + std::to_string(plan.of_sessions);
    if (u.is_written)
      return std::to_string(count) + (count == 1 ? " key" : " keys") + " written " + elapsed() + details + "; to undo this: " +
             command_that_reverts(plan) + "\n";
    auto text = (u.is_without_items ? "" : lines_of(plan)) + std::to_string(count) + " of " + std::to_string(plan.compared) +
                (plan.compared == 1 ? " key differs " : " keys differ ") + elapsed();
    return text + details + (plan.written_before.all() != 0 ? "; " + earlier_writes_of(plan) : "") + "\n";
  }

  // The last line is a part of the answer, not only its end, but for lists. Of a secret a script wants nothing else.
  std::string operator()(const access_answer& a) const {
    const auto text = access_table(a, style.is_coloured);
    const bool is_list = a.order.view == access_view::users || a.order.view == access_view::roles;
    const bool is_answer = !is_list && a.secret.empty();
    return text + (is_answer ? access_closing(a) + " " + elapsed() + "\n" : closing(access_closing(a)));
  }

  std::string operator()(const changed_answer& c) const {
    const auto& change = c.change;
    auto text = revision_column(change.revision) + std::string(json::word_of(change.kind)) + " " + escape_text(change.key);
    if (change.kind == kv::change_kind::set || change.kind == kv::change_kind::present) text += " " + shown(change.value);
    if (change.previous) {
      text += " " + in("was r" + std::to_string(change.previous->revision), tone::faint);
      if (change.previous->value) text += " " + shown(*change.previous->value);
    }
    return text + "\n";
  }
  std::string operator()(const reset_answer&) const { return in("reset", tone::warning) + "\n"; }
  std::string operator()(const current_answer&) const { return ""; }
  std::string operator()(const watched_answer& w) const { return closing(std::to_string(w.changes) + (w.changes == 1 ? " event" : " events")); }

  std::string operator()(const holders_answer& h) const {
    std::string text;
    for (const auto& holder : h.holders)
      text += "held " + std::to_string(holder.token.value) + (holder.note.empty() ? "" : " " + escape_text(holder.note)) + "\n";
    return text.empty() ? "free\n" : text;
  }
  std::string operator()(const locked_answer& l) const {
    if (is_alone(true)) return alone(std::to_string(l.token.value));
    return "locked " + std::to_string(l.token.value) + " " + elapsed() + "\n";
  }
  // Programs may compare the whole line but for its time: only people are told who has it.
  std::string operator()(const busy_answer& b) const {
    std::string text = "busy ";
    if (style.is_for_terminal && !b.holders.empty()) {
      const auto& first = b.holders.front();
      text += "held by " + (first.note.empty() ? "token " + std::to_string(first.token.value) : escape_text(first.note)) + " ";
      if (b.holders.size() > 1) text += "and " + std::to_string(b.holders.size() - 1) + " more ";
    }
    return text + elapsed() + "\n";
  }
  std::string operator()(const kv::release_response& r) const { return std::string(r.status()) + " " + elapsed() + "\n"; }
  std::string operator()(const kv::relock_response& r) const { return std::string(r.status()) + " " + elapsed() + "\n"; }
  std::string operator()(const kv::require_response&) const { return "required " + elapsed() + "\n"; }
  std::string operator()(const session_answer& s) const {
    const auto word = std::string(word_of(s.certainty));
    const auto name = s.number == 0 ? word : json::session_name(s.number) + (s.certainty == client::session_certainty::sure ? "" : " " + word);
    return "session " + name + " " + std::to_string(s.ttl.count()) + "ms " + elapsed() + "\n";
  }
  std::string operator()(const session_end_answer&) const { return "ended " + elapsed() + "\n"; }
  std::string operator()(const locks_answer& l) const {
    const auto count = l.list.locks.size();
    const auto text = lock_lines(l.list);
    if (style.footer != list_footer::shown) return text;
    return text + std::to_string(count) + (count == 1 ? " lock " : " locks ") + elapsed() + (l.list.has_more ? " more\n" : "\n");
  }
  std::string operator()(const sessions_answer& s) const {
    return session_lines(s.sessions) + closing(std::to_string(s.sessions.size()) + (s.sessions.size() == 1 ? " session" : " sessions"));
  }

  std::string operator()(const help_answer& help) const { return help.text; }
  std::string operator()(const abandoned& left) const {
    return in(left.is_write ? "abandoned; the write may still be applied" : "abandoned", tone::warning) + " " + elapsed() + "\n";
  }
};

struct json_writer {
  json::value& object;

  // An answer to an operation on keys, or an error: as every door tells it.
  template <class Answer>
  void operator()(const Answer& a) const {
    json::put_answer(object, a);
  }
  void operator()(const client::key_list& list) const { json::put_list(object, list.items, list.has_more); }
  void operator()(const names_answer& names) const {
    json::put_list(object, names.list.items, names.list.has_more, json::item_values::hidden);
  }

  void operator()(const atomic_answer& t) const { json::put_answer(object, t.operations, t.response); }
  void operator()(const script_answer& s) const { json::put_answer(object, s.response); }
  void operator()(const begun_answer& b) const {
    object["status"] = "begun";
    object["transaction"] = b.transaction;
  }
  void operator()(const cluster_answer& c) const {
    object["status"] = "found";
    put_cluster(object, c.overview);
  }
  void operator()(const status_answer& s) const {
    object["status"] = "found";
    put_status(object, s.overview);
  }
  void operator()(const partition_answer& p) const {
    object["status"] = "found";
    put_partition(object, p.partition);
  }
  void operator()(const transfer_answer& t) const {
    object["status"] = "transferred";
    object["partition"] = t.partition;
    object["leader"] = t.leader;
  }
  void operator()(const compact_answer& c) const {
    object["status"] = "compacted";
    object["nodes"] = json::value::array();
    for (const auto& m : c.overview.members)
      if (m.is_alive) object["nodes"].push_back({{"id", m.name}, {"bytes_before", m.merged.bytes_before}, {"bytes_after", m.merged.bytes_after}});
  }
  void operator()(const settings_answer& s) const {
    object["status"] = s.is_change ? "set" : "found";
    put_settings(object, s.history, s.leaders);
    if (s.replication_factor != 0) object["replication_factor"] = s.replication_factor;
    if (!s.note.empty()) object["note"] = s.note;
  }
  void operator()(const drain_answer& d) const {
    object["status"] = "drained";
    object["node"] = d.node;
  }
  void operator()(const verify_answer& v) const {
    object["status"] = "verified";
    object["partitions"] = v.partitions;
    object["replicas"] = v.replicas;
    object["records"] = v.records;
    if (v.not_compared != 0) object["not_compared"] = v.not_compared;
  }
  void operator()(const promote_answer& p) const {
    object["status"] = "promoted";
    object["as_of"] = std::to_string(p.as_of.value);
  }
  void operator()(const mode_answer& m) const {
    object["status"] = "set";
    object["mode"] = kv::to_string(m.mode);
  }
  void operator()(const change_answer& c) const {
    if (!c.address.empty()) {
      object["status"] = "moved";
      object["node"] = c.node;
      object["address"] = c.address;
      return;
    }
    object["status"] = c.what == change_answer::state::waits_for_node ? "waiting" : c.by.empty() ? (c.is_removal ? "removed" : "added") : "replaced";
    object["node"] = c.node;
    if (!c.by.empty()) object["by"] = c.by;
    if (c.what == change_answer::state::waits_for_node) object["start"] = c.start_command;
    if (!c.note.empty()) object["note"] = c.note;
  }
  void operator()(const ttl_answer& t) const {
    object["status"] = t.is_found ? "found" : "not found";
    object["revision"] = t.revision;
    json::put_expiry(object, t.expires_at_ms);
    if (t.expires_at_ms != 0) object["remaining_ms"] = t.remaining_ms;
  }
  void operator()(const buckets_answer& b) const {
    object["status"] = "found";
    object["count"] = b.buckets.size();
    const auto rows_of_sizes = [](const auto& sizes, const std::string& field) {
      json::value items = json::value::array();
      for (const auto& [name, size] : sizes) {
        json::value row;
        json::put_bytes(row, field, name);
        row["keys"] = size.keys;
        row["bytes"] = size.bytes;
        items.push_back(std::move(row));
      }
      return items;
    };
    object["items"] = rows_of_sizes(b.buckets, "bucket");
    if (!b.folders.empty()) object["folders"] = rows_of_sizes(b.folders, "folder");
    object["keys_in_none"] = b.in_none.keys;
    object["bytes_in_none"] = b.in_none.bytes;
  }
  void operator()(const top_answer& t) const { put_top(object, t); }
  void operator()(const count_answer& c) const {
    object["status"] = "found";
    object["count"] = c.keys;
  }
  void operator()(const delete_many_answer& d) const {
    object["status"] = "deleted";
    object["count"] = d.deleted;
  }
  void operator()(const several_answer& s) const {
    object["status"] = "found";
    object["count"] = s.found();
    json::value items = json::value::array();
    for (const auto& [key, got] : s.keys) {
      json::value row;
      json::put_bytes(row, "key", key);
      json::put_answer(row, got);
      items.push_back(std::move(row));
    }
    object["items"] = std::move(items);
  }
  void operator()(const history_answer& h) const {
    object["status"] = "found";
    object["count"] = h.changes.size();
    json::value items = json::value::array();
    for (const auto& change : h.changes) {
      json::value row;
      json::put_change(row, change);
      items.push_back(std::move(row));
    }
    object["items"] = std::move(items);
    if (h.has_more) object["more"] = true;
    if (!h.note.empty()) object["note"] = h.note;
  }
  void operator()(const undo_answer& u) const { put_plan(object, u); }
  void operator()(const access_answer& a) const { put_access(object, a); }

  void operator()(const changed_answer& c) const { json::put_change(object, c.change); }
  void operator()(const reset_answer&) const { object["status"] = "reset"; }
  void operator()(const current_answer& c) const {
    object["status"] = "current";
    json::put_modified(object, c.upto);
  }
  void operator()(const watched_answer& w) const {
    object["status"] = "finished";
    object["count"] = w.changes;
  }
  void operator()(const holders_answer& h) const {
    object["status"] = h.holders.empty() ? "free" : "held";
    json::put_holders(object, h.holders);
  }
  void operator()(const locked_answer& l) const {
    object["status"] = "locked";
    json::put_token(object, l.token);
  }
  void operator()(const busy_answer& b) const {
    object["status"] = "busy";
    json::put_holders(object, b.holders);
  }
  void operator()(const kv::release_response& r) const { object["status"] = r.status(); }
  void operator()(const kv::relock_response& r) const {
    object["status"] = r.status();
    if (r.is_relocked) json::put_expiry(object, r.expires_at_ms);
  }
  void operator()(const kv::require_response&) const { object["status"] = "required"; }
  void operator()(const session_answer& s) const {
    object["status"] = word_of(s.certainty);
    if (s.number != 0) object["session"] = json::session_name(s.number);
    object["ttl_ms"] = s.ttl.count();
  }
  void operator()(const session_end_answer&) const { object["status"] = "ended"; }
  void operator()(const locks_answer& l) const { put_locks(object, l.list); }
  void operator()(const sessions_answer& s) const { put_sessions(object, s.sessions); }
  void operator()(const help_answer& help) const {
    object["status"] = "found";
    object["text"] = help.text;
  }
  void operator()(const abandoned& left) const {
    object["status"] = "abandoned";
    object["applied"] = left.is_write ? "unknown" : "no";
  }
};

}  // namespace

std::size_t several_answer::found() const {
  return static_cast<std::size_t>(std::count_if(keys.begin(), keys.end(), [](const auto& key) { return key.second.is_found; }));
}

std::optional<error> answer::failure() const {
  if (const auto* wrong = std::get_if<error>(&what)) return *wrong;
  const auto* script = std::get_if<script_answer>(&what);
  return script != nullptr ? json::error_of(script->response) : std::nullopt;
}

json::value json_of(const answer& a, const json::value& id) {
  json::value object;
  if (!id.is_null()) object["id"] = id;
  if (!a.op_name.empty()) object["op"] = a.op_name;
  if (a.key) json::put_bytes(object, "key", *a.key);
  if (a.lock) json::put_bytes(object, "name", *a.lock);
  std::visit(json_writer{object}, a.what);
  object["elapsed_ms"] = static_cast<double>(tenths_of_ms(a.elapsed)) / 10;
  return object;
}

std::string format_answer(const answer& a, const output_style& style, const json::value& id) {
  return style.format == output_format::json ? json::to_line(json_of(a, id)) + "\n" : std::visit(console_writer{a, style}, a.what);
}

std::string format_caret(std::string_view line, std::size_t column) {
  constexpr std::size_t excerpt_columns = 36;  // on each side of the caret
  const auto at = std::min(column - 1, line.size());
  auto before = escape_text(line.substr(0, at), backslash::kept);
  auto after = escape_text(line.substr(at), backslash::kept);
  // From the place outwards, and never through the middle of a character.
  std::size_t cut = before.size();
  for (std::size_t columns = 0; cut > 0 && columns < excerpt_columns;)
    if ((static_cast<unsigned char>(before[--cut]) & 0xc0) != 0x80) ++columns;
  if (cut > 0) before = "…" + before.substr(cut);
  std::size_t end = 0;
  for (std::size_t columns = 0; end < after.size(); ++end)
    if ((static_cast<unsigned char>(after[end]) & 0xc0) != 0x80 && ++columns > excerpt_columns) break;
  if (end < after.size()) after = after.substr(0, end) + "…";
  return "  " + before + after + "\n  " + std::string(columns_of(before), ' ') + "^\n";
}

std::string format_elapsed(std::chrono::microseconds elapsed) {
  const auto tenths = tenths_of_ms(elapsed);
  if (tenths < 100) return std::to_string(tenths / 10) + "." + std::to_string(tenths % 10) + "ms";
  return std::to_string((elapsed.count() + 500) / 1000) + "ms";
}

std::string format_duration(std::uint64_t ms) {
  if (ms < 1000) return std::to_string(ms) + "ms";
  if (ms < 60'000) return std::to_string(ms / 1000) + "." + std::to_string(ms % 1000 / 100) + "s";
  const std::pair<std::uint64_t, const char*> units[] = {{86'400'000, "d"}, {3'600'000, "h"}, {60'000, "m"}, {1000, "s"}};
  const auto* unit = units;
  while (ms < unit->first) ++unit;
  const auto* smaller = unit + 1;
  const auto rest = ms % unit->first / smaller->first;
  return std::to_string(ms / unit->first) + unit->second + (rest == 0 ? "" : " " + std::to_string(rest) + smaller->second);
}

}  // namespace kahuna::shell
