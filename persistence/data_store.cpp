#include "persistence/data_store.hpp"

#include <algorithm>
#include <utility>

#include "core/base/check.hpp"
#include "core/base/test_hooks/planted_bug.hpp"
#include "core/kv/mvcc/operations/decision.hpp"
#include "core/routing/partition_map.hpp"
#include "messages/codec/portable_archive.hpp"
#include "persistence/record.hpp"

namespace kahuna::persistence {

namespace {

// Kinds of records about transactions.
constexpr char prepared_kind = 'P';
constexpr char record_kind = 'R';
// And about sessions.
constexpr char part_kind = 'S';
constexpr char hold_kind = 'K';

// Of values, while it is looked whether expiries are void: twice the largest one, so that this keeps pace with writing such.
constexpr std::size_t looked_at_bytes_max = 2 << 20;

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
  opened->changes_.keep_from(opened->applied_.collected_below_ms, opened->applied_.scopes);
  if (const auto damage = opened->index_.open(opened->prefix(), opened->applied_.stamp))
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

// If only the cluster's own keys exist, which are never watched, the list misses nothing. History that was collected is known
// by its time.
void data_store::begin_list() {
  const auto is_missing_some = [&] {
    const waiting_reads waiting;
    const auto all = prefix();
    const auto own = all + std::string(routing::reserved_prefix);
    const auto cursor = unwritten_.cursor(family::main, range_of_prefix(all), reading::once);
    cursor->seek(all);
    if (cursor->is_valid() && cursor->key().starts_with(own)) {
      auto past = own;
      ++past.back();
      cursor->seek(past);
    }
    return cursor->is_valid() || cursor->damage().has_value();
  };
  changes_.begin(applied_.stamp != timestamp{} && is_missing_some() ? applied_.stamp : timestamp{});
}

void data_store::begin_index() {
  const auto is_empty = [&] {
    const waiting_reads waiting;
    const auto cursor = unwritten_.cursor(family::main, range_of_prefix(prefix()), reading::once, stepping::with_gaps);
    cursor->seek(prefix());
    return !cursor->is_valid() && !cursor->damage();
  };
  index_.begin(applied_.stamp, is_empty());
}

void data_store::apply(const kv::applied_effects& effects) {
  KAHUNA_CHECK(effects.index == applied_.index + 1, effects.index, applied_.index);
  if (!changes_.has_begun()) begin_list();
  if (!index_.has_begun()) begin_index();
  if (!effects.are_versions_stored) {
    if (effects.removals != nullptr) remove(*effects.removals, !effects.mutations->empty());
    put(*effects.mutations);
  }
  if (effects.transactions != nullptr) put(*effects.transactions);
  if (effects.sessions != nullptr) put(*effects.sessions);
  changes_.append(*effects.mutations, applied_.stamp, effects.stamp);
  applied_.index = effects.index;
  applied_.stamp = effects.stamp;
  if (effects.scopes != nullptr) applied_.scopes = *effects.scopes;
  if (std::exchange(applied_.collected_below_ms, effects.collected_below_ms) != effects.collected_below_ms || effects.scopes != nullptr)
    changes_.keep_from(applied_.collected_below_ms, applied_.scopes);
  auto unlisted_below_ms = applied_.collected_below_ms;
  for (const auto& scope : applied_.scopes) unlisted_below_ms = std::max(unlisted_below_ms, scope.unlisted_below_ms);
  index_.keep_pace(applied_.stamp, unlisted_below_ms);
  changes_.erase_old(index_.needs_expiries_from_ms());
  if (changes_.is_void_due()) erase_void_expiries();
  unwritten_.keep_pace();
}

void data_store::erase_old_changes() {
  changes_.erase_old(index_.needs_expiries_from_ms());
  unwritten_.keep_pace();
}

std::optional<error> data_store::tend_index() {
  begin_list_at_rest();
  if (!changes_.has_begun()) return std::nullopt;
  if (!index_.has_begun()) begin_index();
  if (auto damage = index_.erase_expired(applied_.stamp))
    return error{damage->code, "partition " + std::to_string(partition_.value) + ": " + damage->message};
  if (has_all_expiries() && index_.building_after() != nullptr)
    if (auto damage = build_index()) return damage;
  // An idle partition would keep the erasures here, and the store would first see them at the next stop.
  const bool is_idle = std::exchange(tended_at_, applied_.index) == applied_.index;
  if (is_idle && index_.take_has_erased())
    unwritten_.write_all();
  else
    unwritten_.keep_pace();
  return std::nullopt;
}

std::uint64_t data_store::file_bytes_of(const key_range& keys) const {
  return store_->file_bytes_of({stored_range(prefix(), keys)}, family::main);
}

// The rows of the extensions are in the order of time, so they cannot be measured. Each takes about twice as much as its former
// expiry, which shares its key with its neighbours.
std::uint64_t data_store::file_bytes_of_extensions(const key_range& keys) const {
  // The estimate for a range without rows is not 0.
  const auto range = changes_.former_expiries_of(keys);
  const auto cursor = store_->cursor(family::change, range);
  cursor->seek(range.from);
  return cursor->is_valid() ? 3 * store_->file_bytes_of({range}, family::change) : 0;
}

void data_store::store_versions(std::span<const kv::removal> removals, std::span<const kv::mutation> mutations) {
  remove(removals, !mutations.empty());
  put(mutations);
  unwritten_.keep_pace();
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
  for (const auto number : changes.forgotten) {
    const auto start = session_key(number);
    const auto cursor = unwritten_.cursor(family::session, range_of_prefix(start));
    for (cursor->seek(start); cursor->is_valid(); cursor->next()) gone.emplace_back(cursor->key());
    if (const auto damage = cursor->damage()) return fatal_(*damage);
  }
  for (const auto& key : gone) unwritten_.erase(family::session, key);
}

void data_store::erase_void_expiries() {
  using verdict = change_list::verdict;
  std::size_t bytes = 0;
  changes_.erase_void(applied_.stamp, [&](const kv::change_row& row) {
    if (bytes >= looked_at_bytes_max) return verdict::later;
    const auto newest = latest_by(row.key, row.stamp);
    // Whoever reads what is damaged is told.
    if (!newest) return verdict::stays;
    if (*newest) bytes += (*newest)->value.size();
    return kv::expires_at(*newest, row.stamp) ? verdict::stays : verdict::is_void;
  });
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
  index_.checkpoint(applied_.stamp);
  for (const auto& window : windows.replaced) {
    auto key = window_key(window.client);
    auto record = sealed(key, window);
    unwritten_.put(family::window, key, std::move(record));
  }
  for (const auto client : windows.forgotten) unwritten_.erase(family::window, window_key(client));
  unwritten_.put(family::meta, meta_key(), meta_record());
}

void data_store::continue_after(const raft::log_start& start) {
  KAHUNA_CHECK(start.at.index > applied_.index && unwritten_.bytes() == 0, start.at.index, applied_.index, unwritten_.bytes());
  applied_.index = start.at.index;
  applied_.snapshot = start;
  unwritten_.put(family::meta, meta_key(), meta_record());
  write_out();
}

result<kv::stored_transactions> data_store::load_transactions() const {
  kv::stored_transactions stored;
  const auto load_all = [&](char kind, auto& into) -> std::optional<error> {
    const auto start = prefix() + kind;
    const auto cursor = unwritten_.cursor(family::transaction, range_of_prefix(start));
    for (cursor->seek(start); cursor->is_valid(); cursor->next()) {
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
  const auto cursor = unwritten_.cursor(family::session, range_of_prefix(prefix()));
  constexpr auto kind_place = partition_bytes + sizeof(std::uint64_t);
  for (cursor->seek(prefix()); cursor->is_valid(); cursor->next()) {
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
  const auto cursor = unwritten_.cursor(family::window, range_of_prefix(prefix()));
  for (cursor->seek(prefix()); cursor->is_valid(); cursor->next()) {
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
