#include "persistence/data_store.hpp"

#include <algorithm>
#include <numeric>
#include <utility>

#include "core/base/check.hpp"
#include "core/base/test_hooks/planted_bug.hpp"
#include "core/kv/mvcc/key_without_history.hpp"
#include "core/kv/mvcc/operations/decision.hpp"
#include "core/routing/partition_map.hpp"
#include "persistence/record.hpp"

namespace kahuna::persistence {

namespace {

// Kinds of records about transactions.
constexpr char prepared_kind = 'P';
constexpr char record_kind = 'R';
// And about sessions.
constexpr char part_kind = 'S';
constexpr char hold_kind = 'K';

// What is erased is written out, and its place asked back, when that is so much.
constexpr std::uint64_t erased_bytes_noted = 1 << 20;
// Each change of a lock removes its small record, and measuring that in every file was a twentieth of what a lock cost. So one of so many
// such entries is measured, and counts for all.
constexpr std::uint64_t replacements_a_sample = 16;
constexpr std::size_t sampled_removals_max = 64;  // in an entry; more are collected history
// Of values, while it is looked whether expiries are void: twice the largest one, so that this keeps pace with writing such.
constexpr std::size_t looked_at_bytes_max = 2 << 20;
// What reading a version costs besides its bytes, while the expiries of older versions are listed.
constexpr std::size_t older_version_bytes = 512;
constexpr std::size_t version_suffix_bytes = 1 + 8 + 1;  // NUL, revision, kind

// So many versions of a key are passed one by one before it is jumped over.
constexpr int linear_steps_max = 8;

void append_version(std::string& key, std::int64_t revision, bool is_tombstone) {
  append_be64(key, ~static_cast<std::uint64_t>(revision));
  key.push_back(is_tombstone ? 0 : 1);
}

std::size_t mark_of(std::string_view user_key) { return std::hash<std::string_view>()(user_key); }

// The user's key inside a stored one; empty where it is none of ours. Only with one NUL, in its place, do stored keys order
// as users' keys do, which walks rely on to come to an end.
std::string_view user_key(std::string_view stored) {
  if (stored.size() <= partition_bytes + version_suffix_bytes) return {};
  const auto size = stored.size() - partition_bytes - version_suffix_bytes;
  return stored.find('\0', partition_bytes) == partition_bytes + size ? stored.substr(partition_bytes, size) : std::string_view();
}

}  // namespace

result<std::unique_ptr<data_store>> data_store::open(std::shared_ptr<ordered_store> store, partition_id partition, fatal_handler fatal,
                                                     const write_behind_limits& limits) {
  std::unique_ptr<data_store> opened(new data_store(std::move(store), partition, std::move(fatal), limits));
  const auto key = opened->meta_key();
  const auto found = opened->store_->get(family::meta, key);
  if (!found) return found.error();
  if (*found) {
    const auto applied = decode_record<applied_state>(key, **found);
    if (!applied)
      return error{errc::data_corrupted, "the data of partition " + std::to_string(partition.value) +
                                             " does not say how far it was applied: " + applied.error().message};
    opened->applied_ = *applied;
  }
  // Of a snapshot that did not come to its end, or that one which took the place of.
  const bool other_place = !opened->applied_.is_in_second_place;
  if (!opened->is_empty_place(other_place)) opened->erase_place(other_place);
  if (const auto damage = opened->changes_.open(opened->prefix(), opened->applied_.stamp))
    return error{damage->code, "partition " + std::to_string(partition.value) + ": " + damage->message};
  return opened;
}

std::string data_store::meta_key() const {
  std::string key;
  append_be32(key, partition_.value);
  return key;
}

std::string data_store::window_key(std::uint64_t client) const {
  auto key = prefix();
  append_be64(key, client);
  return key;
}

std::string data_store::transaction_key(char kind, const txn::transaction_id& id) const {
  auto key = prefix() + kind;
  append_be64(key, id.began_at.value);
  append_be64(key, id.client);
  append_be64(key, id.number);
  return key;
}

std::string data_store::session_key(std::uint64_t number) const {
  auto key = prefix();
  append_be64(key, number);
  return key;
}

std::string data_store::versions_key(std::string_view key) const {
  auto stored = prefix();
  stored.reserve(partition_bytes + key.size() + version_suffix_bytes);
  stored.append(key).push_back('\0');
  return stored;
}

error data_store::damaged(partition_id partition, std::string_view key, const std::string& what) {
  return {errc::data_corrupted, "partition " + std::to_string(partition.value) + ", key " + printable(key) + ": " + what};
}

result<kv::version> data_store::decode_version(std::string_view stored_key, std::string_view record) const {
  if (user_key(stored_key).empty()) return damaged(stored_key, "no version of a key is stored so");
  auto version = decode_record<kv::version>(stored_key, record);
  if (!version) return damaged(user_key(stored_key), version.error().message);
  return version;
}

std::unique_ptr<store_cursor> data_store::cursor_for(std::string_view user_key) const {
  return unwritten_.may_hold(mark_of(user_key)) ? unwritten_.cursor(family::main) : store_->cursor(family::main);
}

result<std::optional<kv::version>> data_store::latest(std::string_view key) const {
  const auto start = versions_key(key);
  const auto cursor = cursor_for(key);
  cursor->seek(start);
  if (!cursor->is_valid()) {
    if (auto damage = cursor->damage()) return damaged(key, damage->message);
    return std::optional<kv::version>();
  }
  if (!cursor->key().starts_with(start)) return std::optional<kv::version>();
  auto version = decode_version(cursor->key(), cursor->value());
  if (!version) return version.error();
  return std::optional(std::move(*version));
}

result<std::optional<kv::version>> data_store::at_revision(std::string_view key, std::int64_t revision) const {
  auto stored_key = versions_key(key);
  append_version(stored_key, revision, false);
  const auto record =
      unwritten_.may_hold(mark_of(key)) ? unwritten_.get(family::main, stored_key) : store_->get(family::main, stored_key);
  if (!record) return damaged(key, record.error().message);
  if (!*record) return std::optional<kv::version>();
  auto version = decode_version(stored_key, **record);
  if (!version) return version.error();
  return std::optional(std::move(*version));
}

std::optional<error> data_store::walk_keys(std::string_view prefix_of_keys, std::string_view after, timestamp visible,
                                           const visitor& visit) const {
  // A key with 0x01 appended comes after all of its versions, and before or at every greater key.
  const auto behind = [](std::string_view key) { return std::string(key) + '\x01'; };
  const auto partition_prefix = prefix();
  std::string target(prefix_of_keys);
  if (!after.empty()) target = std::max(target, behind(after));

  const auto cursor = unwritten_.cursor(family::main);
  cursor->seek(partition_prefix + target);
  std::string versions;  // versions_key() of the key; one buffer serves all
  while (cursor->is_valid() && cursor->key().starts_with(partition_prefix)) {
    versions.assign(partition_prefix).append(user_key(cursor->key())).push_back('\0');
    const auto key = std::string_view(versions).substr(partition_bytes, versions.size() - partition_bytes - 1);
    if (key.empty()) return damaged(cursor->key(), "no version of a key is stored so");
    if (!key.starts_with(prefix_of_keys)) return std::nullopt;

    const auto newest = newest_created_by(visible, *cursor, versions);
    if (!newest) return newest.error();
    // To the next key: past a long history at once.
    int steps = 0;
    while (cursor->is_valid() && cursor->key().starts_with(partition_prefix) && user_key(cursor->key()) == key)
      ++steps < linear_steps_max ? cursor->next() : cursor->seek(partition_prefix + behind(key));
    const auto step = visit(key, *newest ? &**newest : nullptr);
    if (step.what == walk::stop) return std::nullopt;
    if (step.what == walk::skip_to) {
      const auto skip_target = partition_prefix + step.target;
      if (cursor->is_valid() && cursor->key() < skip_target) cursor->seek(skip_target);
    }
  }
  if (auto damage = cursor->damage())
    return error{errc::data_corrupted, "partition " + std::to_string(partition_.value) + ": " + damage->message};
  return std::nullopt;
}

std::optional<error> data_store::walk_keys_back(std::string_view prefix_of_keys, std::string_view before, timestamp visible,
                                                const visitor& visit) const {
  const auto partition_prefix = prefix();
  const auto cursor = unwritten_.cursor(family::main);
  auto bound = end_of(partition_prefix + std::string(prefix_of_keys), before.empty() ? "" : partition_prefix + std::string(before));
  for (;;) {
    cursor->seek_before(bound);
    if (!cursor->is_valid() || !cursor->key().starts_with(partition_prefix)) break;
    const std::string key(user_key(cursor->key()));
    if (key.empty()) return damaged(cursor->key(), "no version of a key is stored so");
    if (!key.starts_with(prefix_of_keys)) break;
    // The cursor is at the key's oldest version.
    const auto versions = versions_key(key);
    cursor->seek(versions);
    const auto newest = newest_created_by(visible, *cursor, versions);
    if (!newest) return newest.error();
    if (!cursor->is_valid() && cursor->damage()) break;
    const auto step = visit(key, *newest ? &**newest : nullptr);
    if (step.what == walk::stop) return std::nullopt;
    bound = partition_prefix + (step.what == walk::skip_to ? std::min(key, step.target) : key);
  }
  if (auto damage = cursor->damage())
    return error{errc::data_corrupted, "partition " + std::to_string(partition_.value) + ": " + damage->message};
  return std::nullopt;
}

// Linear for a while; then, where many are newer, by bisection: stamps rise with revisions. So a list that reads a moment that
// is past is not held up by a key that is written all the time.
result<std::optional<kv::version>> data_store::newest_created_by(timestamp visible, store_cursor& cursor,
                                                                 const std::string& versions_key) const {
  const auto is_here = [&] { return cursor.is_valid() && cursor.key().starts_with(versions_key); };
  // The first visible one of the next few, else the last of them.
  const auto look_at_next = [&](int steps_max) -> result<std::optional<kv::version>> {
    std::optional<kv::version> seen;
    for (; steps_max > 0 && is_here() && (!seen || seen->created > visible); --steps_max, cursor.next()) {
      auto version = decode_version(cursor.key(), cursor.value());
      if (!version) return version.error();
      seen = std::move(*version);
    }
    return seen;
  };
  auto found = look_at_next(linear_steps_max);
  if (!found || !*found) return found;
  if ((*found)->created <= visible) return found;
  if (!is_here()) return std::optional<kv::version>();

  const auto seek = [&](std::int64_t revision) {
    auto place = versions_key;
    append_version(place, revision, true);
    cursor.seek(place);
  };
  // The first version at or below `low` is visible, or there is none; the first at or below `high` is not.
  std::int64_t low = kv::no_revision, high = (*found)->revision;
  while (low + 1 < high) {
    const auto middle = std::midpoint(low, high);
    seek(middle);
    if (is_here()) {
      auto version = decode_version(cursor.key(), cursor.value());
      if (!version) return version.error();
      (version->created <= visible ? low : high) = middle;
    } else {
      low = middle;
    }
  }
  // What is wanted comes right after the invisible ones of revision `high`: a tombstone and a value.
  seek(high);
  found = look_at_next(3);
  if (found && *found && (*found)->created > visible) return std::optional<kv::version>();
  return found;
}

std::optional<error> data_store::walk_versions(const std::optional<kv::version_position>& from,
                                               const version_visitor& visit) const {
  const auto partition_prefix = prefix();
  const auto cursor = unwritten_.cursor(family::main, reading::once);
  if (!from) {
    cursor->seek(partition_prefix);
  } else {
    auto place = versions_key(from->key);
    append_version(place, from->revision, from->is_tombstone);
    cursor->seek(place);
    if (cursor->is_valid() && cursor->key() == place) cursor->next();
  }
  for (; cursor->is_valid() && cursor->key().starts_with(partition_prefix); cursor->next()) {
    auto version = decode_version(cursor->key(), cursor->value());
    if (!version) return version.error();
    if (!visit(user_key(cursor->key()), *version)) return std::nullopt;
  }
  if (auto damage = cursor->damage())
    return error{errc::data_corrupted, "partition " + std::to_string(partition_.value) + ": " + damage->message};
  return std::nullopt;
}

void data_store::apply(const kv::applied_effects& effects) {
  KAHUNA_CHECK(effects.index == applied_.index + 1, effects.index, applied_.index);
  // Where there are sessions the cluster is at their level, also if this node has not heard of it.
  if (!changes_.has_begun() && (level_->get() >= kv::format_level_of_coordination || effects.sessions != nullptr)) begin_list();
  if (effects.removals != nullptr && !effects.removals->empty()) remove(*effects.removals);
  for (const auto& mutation : *effects.mutations) {
    auto key = versions_key(mutation.key);
    append_version(key, mutation.version.revision, mutation.version.is_tombstone);
    auto record = sealed(key, mutation.version);
    unwritten_.put(family::main, key, std::move(record), mark_of(mutation.key));
  }
  if (effects.transactions != nullptr) put(*effects.transactions);
  if (effects.sessions != nullptr) put(*effects.sessions);
  if (changes_.has_begun())
    changes_.append(*effects.mutations, applied_.stamp, effects.stamp, level_->get() >= kv::format_level_of_backups);
  applied_.index = effects.index;
  applied_.stamp = effects.stamp;
  applied_.collected_below_ms = effects.collected_below_ms;
  changes_.collect_below(applied_.collected_below_ms);
  if (changes_.is_void_due()) erase_void_expiries();
  unwritten_.keep_pace();
}

// The versions of a key that go together are one place on disk.
void data_store::remove(const std::vector<kv::removal>& removals) {
  const auto is_replaced = [](const kv::removal& removal) { return kv::is_without_history(removal.key); };
  const auto weight = removals.size() <= sampled_removals_max && std::ranges::all_of(removals, is_replaced) ? replacements_a_sample : 1;
  const bool is_measured = weight == 1 || ++replacements_ % weight == 0;
  std::vector<key_range> places;
  const std::string* last_key = nullptr;
  for (const auto& removal : removals) {
    auto key = versions_key(removal.key);
    append_version(key, removal.revision, removal.is_tombstone);
    unwritten_.erase(family::main, key, mark_of(removal.key));
    if (!is_measured) continue;
    // Up to the next older version: a range is measured by the blocks in which it begins and ends, and a large value is one alone.
    auto behind = versions_key(removal.key);
    if (removal.revision > 0)
      append_version(behind, removal.revision - 1, true);
    else
      behind.back() = '\x01';
    if (last_key == nullptr || *last_key != removal.key) places.push_back({key, behind});
    places.back().from = std::min(places.back().from, key);
    places.back().to = std::max(places.back().to, behind);
    last_key = &removal.key;
  }
  const auto bytes = is_measured ? store_->file_bytes_of(places) * weight : 0;
  if (bytes == 0) return;
  for (const auto& place : places) {
    erased_.from = erased_bytes_ == 0 ? place.from : std::min(erased_.from, place.from);
    erased_.to = erased_bytes_ == 0 ? place.to : std::max(erased_.to, place.to);
    erased_bytes_ += bytes / places.size() + 1;
  }
  if (erased_bytes_ < erased_bytes_noted) return;
  // At rest nothing else would bring it about.
  unwritten_.write_all();
  store_->note_erased(std::exchange(erased_, {}), std::exchange(erased_bytes_, 0));
}

void data_store::put(const kv::transaction_changes& changes) {
  const auto put = [&](char kind, const auto& entry) {
    auto key = transaction_key(kind, entry.id);
    auto record = sealed(key, entry);
    unwritten_.put(family::transaction, key, std::move(record));
  };
  for (const auto& prepared : changes.prepared) put(prepared_kind, prepared);
  for (const auto& id : changes.resolved) unwritten_.erase(family::transaction, transaction_key(prepared_kind, id));
  for (const auto& record : changes.decided) put(record_kind, record);
  for (const auto& id : changes.forgotten) unwritten_.erase(family::transaction, transaction_key(record_kind, id));
}

void data_store::put(const kv::session_changes& changes) {
  for (const auto& part : changes.parts) {
    auto key = session_key(part.session) + part_kind;
    auto record = sealed(key, part);
    unwritten_.put(family::session, key, std::move(record));
  }
  for (const auto& hold : changes.holds) {
    auto key = session_key(hold.session) + hold_kind + hold.key;
    if (hold.created == timestamp{}) {
      unwritten_.erase(family::session, key);
      continue;
    }
    auto record = sealed(key, hold.created);
    unwritten_.put(family::session, key, std::move(record));
  }
  if (changes.forgotten.empty()) return;
  std::vector<std::string> gone;
  const auto cursor = unwritten_.cursor(family::session);
  for (const auto number : changes.forgotten) {
    const auto start = session_key(number);
    for (cursor->seek(start); cursor->is_valid() && cursor->key().starts_with(start); cursor->next()) gone.emplace_back(cursor->key());
    if (const auto damage = cursor->damage()) return fatal_(*damage);
  }
  for (const auto& key : gone) unwritten_.erase(family::session, key);
}

void data_store::erase_void_expiries() {
  using verdict = change_list::verdict;
  std::unique_ptr<store_cursor> cursor;
  std::size_t bytes = 0;
  changes_.erase_void(applied_.stamp, [&](const kv::change_row& row) {
    if (bytes >= looked_at_bytes_max) return verdict::later;
    if (!cursor) cursor = unwritten_.cursor(family::main, reading::once);
    const auto versions = versions_key(row.key);
    cursor->seek(versions);
    const auto newest = newest_created_by(row.stamp, *cursor, versions);
    // Whoever reads what is damaged is told.
    if (!newest || cursor->damage()) return verdict::stays;
    if (*newest) bytes += (*newest)->value.size();
    if (row.what == kv::change_row::kind::extended) {
      const bool is_last = *newest && (*newest)->revision == row.revision && (*newest)->modified == row.stamp;
      return is_last ? verdict::stays : verdict::is_void;
    }
    return kv::expires_at(*newest, row.stamp) ? verdict::stays : verdict::is_void;
  });
}

// False: it can't be known yet.
bool data_store::begin_list_at_rest() {
  if (changes_.has_begun()) return true;
  if (level_->get() < kv::format_level_of_coordination) return false;
  // Where nothing was written there is nothing to look at either.
  if (applied_.stamp != timestamp{}) begin_list();
  return true;
}

// Where all that is there is the cluster's own, which nobody watches, nothing is missing from before the list: in a new cluster the map of
// its members is written first. What was there and was collected is known by its time.
void data_store::begin_list() {
  const auto is_missing_some = [&] {
    const auto all = prefix();
    const auto own = all + std::string(routing::reserved_prefix);
    const auto cursor = unwritten_.cursor(family::main, reading::once);
    cursor->seek(all);
    if (cursor->is_valid() && cursor->key().starts_with(own)) {
      auto past = own;
      ++past.back();
      cursor->seek(past);
    }
    return cursor->is_valid() ? cursor->key().starts_with(all) : cursor->damage().has_value();
  };
  changes_.begin(applied_.stamp != timestamp{} && is_missing_some() ? applied_.stamp : timestamp{});
}

bool data_store::has_all_expiries() { return begin_list_at_rest() && !changes_.has_older_upto(); }

// What was written since the list began has its rows, also of an expiry that was put off since.
std::optional<error> data_store::list_older_expiries() {
  if (!begin_list_at_rest() || !changes_.has_older_upto()) return std::nullopt;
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

timestamp data_store::changes_since() const {
  auto collected_below_ms = applied_.collected_below_ms;
  if (KAHUNA_PLANTED("watch.collected_off_by_one")) collected_below_ms -= std::min<std::uint64_t>(collected_below_ms, 1'000);
  // Nothing was applied that a list which has not begun could miss from here on.
  return std::max(changes_.has_begun() ? changes_.begins_after() : applied_.stamp, timestamp_at(collected_below_ms));
}

void data_store::checkpoint(const kv::window_changes& windows) {
  erase_void_expiries();
  changes_.checkpoint();
  for (const auto& window : windows.replaced) {
    auto key = window_key(window.client);
    // A digest in the log proves that the cluster has its level, though this node may not have heard of that yet. Without its
    // receipt, a recorded refusal would be repeated as a commit.
    const bool has_digests = std::ranges::any_of(window.results, [](const kv::write_result& one) { return one.digest != 0; });
    auto record = encode_record(key, window, std::max(level(), has_digests ? kv::format_level_of_receipts : format_level_first));
    unwritten_.put(family::window, key, std::move(record));
  }
  for (const auto client : windows.forgotten) unwritten_.erase(family::window, window_key(client));
  unwritten_.put(family::meta, meta_key(), sealed(meta_key(), applied_));
}

void data_store::continue_after(const raft::log_start& start) {
  KAHUNA_CHECK(start.at.index > applied_.index && unwritten_.bytes() == 0, start.at.index, applied_.index, unwritten_.bytes());
  applied_.index = start.at.index;
  applied_.snapshot = start;
  unwritten_.put(family::meta, meta_key(), sealed(meta_key(), applied_));
  write_out();
}

result<kv::stored_transactions> data_store::load_transactions() const {
  kv::stored_transactions stored;
  const auto cursor = unwritten_.cursor(family::transaction);
  const auto load_all = [&](char kind, auto& into) -> std::optional<error> {
    const auto start = prefix() + kind;
    for (cursor->seek(start); cursor->is_valid() && cursor->key().starts_with(start); cursor->next()) {
      auto entry = decode_record<typename std::decay_t<decltype(into)>::value_type>(cursor->key(), cursor->value());
      if (!entry)
        return error{errc::data_corrupted, "the transactions of partition " + std::to_string(partition_.value) +
                                               " are damaged: " + entry.error().message};
      into.push_back(std::move(*entry));
    }
    return cursor->damage();
  };
  if (auto damage = load_all(prepared_kind, stored.prepared)) return *damage;
  if (auto damage = load_all(record_kind, stored.records)) return *damage;
  return stored;
}

result<kv::stored_sessions> data_store::load_sessions() const {
  kv::stored_sessions stored;
  const auto damaged_session = [&](const std::string& what) {
    return error{errc::data_corrupted, "the sessions of partition " + std::to_string(partition_.value) + " are damaged: " + what};
  };
  const auto cursor = unwritten_.cursor(family::session);
  const auto partition_prefix = prefix();
  constexpr auto kind_place = partition_bytes + sizeof(std::uint64_t);
  for (cursor->seek(partition_prefix); cursor->is_valid() && cursor->key().starts_with(partition_prefix); cursor->next()) {
    const auto key = cursor->key();
    const char kind = key.size() > kind_place ? key[kind_place] : '\0';
    if (kind == part_kind) {
      auto part = decode_record<kv::session_part>(key, cursor->value());
      if (!part) return damaged_session(part.error().message);
      stored.parts.push_back(std::move(*part));
    } else if (kind == hold_kind) {
      const auto created = decode_record<timestamp>(key, cursor->value());
      if (!created) return damaged_session(created.error().message);
      stored.holds.push_back({read_be64(key.data() + partition_bytes), std::string(key.substr(kind_place + 1)), *created});
    } else {
      return damaged_session("nothing stands under " + printable(key));
    }
  }
  if (auto damage = cursor->damage()) return *damage;
  return stored;
}

result<kv::client_window> data_store::decode_window(std::string_view key, std::string_view record) const {
  auto window = decode_record<kv::client_window>(key, record);
  if (window) return window;
  return error{errc::data_corrupted, "the request window of partition " + std::to_string(partition_.value) +
                                         " is damaged: " + window.error().message};
}

std::optional<error> data_store::walk_windows(const std::function<void(kv::client_window)>& visit) const {
  const auto cursor = unwritten_.cursor(family::window);
  const auto partition_prefix = prefix();
  for (cursor->seek(partition_prefix); cursor->is_valid() && cursor->key().starts_with(partition_prefix); cursor->next()) {
    auto window = decode_window(cursor->key(), cursor->value());
    if (!window) return window.error();
    visit(std::move(*window));
  }
  return cursor->damage();
}

result<std::optional<kv::client_window>> data_store::load_window(std::uint64_t client) const {
  const auto key = window_key(client);
  const auto record = unwritten_.get(family::window, key);
  if (!record) return record.error();
  if (!*record) return std::optional<kv::client_window>();
  auto window = decode_window(key, **record);
  if (!window) return window.error();
  return std::optional(std::move(*window));
}

}  // namespace kahuna::persistence
