#include "persistence/change_list.hpp"

#include <algorithm>
#include <limits>
#include <memory>
#include <string_view>
#include <tuple>
#include <utility>

#include "core/base/check.hpp"
#include "core/base/test_hooks/planted_bug.hpp"
#include "core/kv/mvcc/key_without_history.hpp"
#include "messages/codec/portable_archive.hpp"
#include "persistence/change_rows.hpp"
#include "persistence/record.hpp"

namespace kahuna::persistence {

namespace {

constexpr char start_kind = 'S';
constexpr char looked_upto_kind = 'V';
constexpr char older_upto_kind = 'O';

constexpr std::size_t block_bytes_max = 8 << 10;

// Rows of expiries are checked when the applied stamp is this much later. By then nearly all transactions that may change them
// are decided. For each row written two are checked, to catch up.
constexpr std::uint64_t settled_ms = 180'000;
constexpr std::size_t looked_at_for_each = 2;

// Extended keys remembered, in 64 KiB.
constexpr std::size_t extended_max = 4'096;

constexpr std::string_view partition_map_key = "__kahuna:partition_map";

// The cluster's own records are not listed; nodes learn of them by messages. etcd's key space has a log of its own.
bool is_listed(std::string_view key) {
  return key != kv::key_without_history && key != partition_map_key && key != kv::secret_uses_key &&
         !key.starts_with(routing::etcd_prefix);
}

// 0: it does not expire.
timestamp expiry_of(const kv::version& version) {
  const bool is_mortal = !version.is_tombstone && version.expires_at_ms <= unix_ms(timestamp{~std::uint64_t{0}});
  return is_mortal ? timestamp_at(version.expires_at_ms) : timestamp{};
}

bool comes_before(const kv::mutation* a, const kv::mutation* b) {
  if (a->version.created != b->version.created) return a->version.created < b->version.created;
  return a->key < b->key;
}

error damaged_list(const std::string& what) { return {errc::data_corrupted, "the list of changes is damaged: " + what}; }

}  // namespace

// Reads the blocks that reach past `after`, then the rows in no record yet.
class change_list::block_reader {
 public:
  block_reader(const change_list& list, timestamp after)
      : list_(list), cursor_(list.unwritten_.cursor(family::change, range_of_prefix(list.prefix_ + block_kind))) {
    cursor_->seek(list.key_of(block_kind, after + 1));
    next();
    while (is_valid_ && row_.stamp <= after) next();
  }

  // Valid until the next call of next().
  const kv::change_row* row() const { return is_valid_ ? &row_ : nullptr; }
  const std::optional<error>& damage() const { return damage_; }

  void next() { is_valid_ = (!rest_.empty() || open_next()) && take_row(); }

 private:
  bool open_next() {
    row_.stamp = {};
    if (cursor_->is_valid()) {
      auto block = decode_record<std::string>(cursor_->key(), cursor_->value());
      if (!block) return fail(block.error().message);
      block_ = std::move(*block);
      cursor_->next();
      rest_ = block_;
      return rest_.empty() ? fail("a block is empty") : true;
    }
    if (auto damage = cursor_->damage()) return fail(damage->message);
    if (std::exchange(is_at_end_, true)) return false;
    rest_ = list_.block_;
    return !rest_.empty();
  }

  bool take_row() { return take_change_row(rest_, row_) || fail("a block ends within a row"); }

  bool fail(const std::string& what) {
    damage_ = damaged_list(what);
    rest_ = {};
    is_at_end_ = true;
    return false;
  }

  const change_list& list_;
  std::unique_ptr<store_cursor> cursor_;
  std::string block_;
  std::string_view rest_;
  bool is_at_end_ = false;  // reads rows that are in no record yet
  kv::change_row row_;
  bool is_valid_ = false;
  std::optional<error> damage_;
};

// Reads the rows with their own records.
class change_list::row_reader {
 public:
  // `range`: of stored keys.
  row_reader(const change_list& list, const key_range& range, reading how = reading::often, stepping steps = stepping::whole)
      : prefix_(list.prefix_ + row_kind), cursor_(list.unwritten_.cursor(family::change, range, how, steps)) {
    cursor_->seek(range.from);
    take();
  }

  const kv::change_row* row() const { return is_valid_ ? &row_ : nullptr; }
  const std::optional<error>& damage() const { return damage_; }
  std::string_view stored_key() const { return cursor_->key(); }

  void next() {
    cursor_->next();
    take();
  }

 private:
  void take() {
    is_valid_ = false;
    if (!cursor_->is_valid()) {
      if (auto damage = cursor_->damage()) damage_ = damaged_list(damage->message);
      return;
    }
    const auto key = cursor_->key();
    // A gap reads as an extension without a revision.
    const bool is_gap = cursor_->is_at_gap();
    const auto kind =
        is_gap ? static_cast<std::uint8_t>(kv::change_row::kind::extended) : static_cast<std::uint8_t>(key.back());
    const auto revision = is_gap ? result<std::int64_t>(kv::no_revision) : decode_record<std::int64_t>(key, cursor_->value());
    if (!revision || key.size() <= prefix_.size() + sizeof(timestamp) + row_suffix_bytes ||
        kind > static_cast<std::uint8_t>(kv::change_row::kind::extended)) {
      damage_ = damaged_list(revision ? "no row is stored under " + printable(key) : revision.error().message);
      return;
    }
    row_.stamp = timestamp{read_be64(key.data() + prefix_.size())};
    row_.what = static_cast<kv::change_row::kind>(kind);
    row_.key = key.substr(prefix_.size() + sizeof(timestamp));
    row_.key.remove_suffix(row_suffix_bytes);
    row_.revision = *revision;
    is_valid_ = true;
  }

  std::string prefix_;
  std::unique_ptr<store_cursor> cursor_;
  kv::change_row row_;
  bool is_valid_ = false;
  std::optional<error> damage_;
};

std::string change_list::key_of(char kind, timestamp stamp) const {
  auto key = prefix_ + kind;
  append_be64(key, stamp.value);
  return key;
}

std::optional<error> change_list::open(std::string prefix, timestamp applied) {
  KAHUNA_CHECK(unwritten_.bytes() == 0, unwritten_.bytes());
  prefix_ = std::move(prefix);
  begins_after_.reset();
  block_.clear();
  erased_.assign(1, {});
  is_erased_noted_ = true;
  erasing_.reset();
  looked_upto_.clear();
  noted_looked_upto_.clear();
  to_look_at_ = 0;
  extended_.clear();
  has_older_upto_.reset();

  const auto read = [&]<class T>(char kind, std::optional<T>& into) -> std::optional<error> {
    auto found = find_record<T>(store_, family::change, prefix_ + kind);
    if (!found) return damaged_list(found.error().message);
    into = std::move(*found);
    return std::nullopt;
  };
  if (auto damage = read(start_kind, begins_after_); damage || !begins_after_) return damage;
  std::optional<std::string> looked;
  if (auto damage = read(looked_upto_kind, looked)) return damage;
  if (looked) looked_upto_ = noted_looked_upto_ = std::move(*looked);
  if (auto damage = read(older_upto_kind, has_older_upto_)) return damage;
  std::optional<kv::history_scopes> erased;
  if (auto damage = read(erased_kind, erased)) return damage;
  if (erased && !erased->empty()) erased_ = std::move(*erased);

  const auto batch = store_.make_batch();
  bool is_found = false;
  const auto cursor = store_.cursor(family::change, range_of_prefix(prefix_ + block_kind), reading::once);
  if (applied.value != std::numeric_limits<std::uint64_t>::max()) cursor->seek(key_of(block_kind, applied + 1));
  for (; cursor->is_valid(); cursor->next()) {
    batch->erase(family::change, cursor->key());
    is_found = true;
  }
  if (auto damage = cursor->damage()) return damaged_list(damage->message);
  if (!is_found) return std::nullopt;
  if (const auto failure = store_.write(*batch, sync::no)) fatal_(*failure);
  return std::nullopt;
}

void change_list::begin(timestamp after) {
  KAHUNA_CHECK(!has_begun());
  begins_after_ = after;
  auto key = prefix_ + start_kind;
  auto record = encode_record(key, after);
  unwritten_.put(family::change, key, std::move(record));
  if (after != timestamp{}) note_older_upto("");
}

// Stored at once, with the rows that it covers. Repeated entries write their own.
void change_list::note_older_upto(std::optional<std::string> key) {
  if (key == has_older_upto_) return;
  has_older_upto_ = std::move(key);
  auto place = prefix_ + older_upto_kind;
  if (!has_older_upto_) return unwritten_.erase(family::change, place);
  auto record = encode_record(place, *has_older_upto_);
  unwritten_.put(family::change, place, std::move(record));
}

void change_list::add_older(const kv::mutation& written) {
  const auto expiry = expiry_of(written.version);
  // Its time is already collected: the row would never be erased.
  if (expiry > *begins_after_ && is_kept(expiry, written.key) && is_listed(written.key))
    put_row(kv::change_row::kind::expires, expiry, written.key, written.version.revision);
}

void change_list::append(const std::vector<kv::mutation>& mutations, timestamp before, timestamp upto) {
  using kind = kv::change_row::kind;
  ordered_.clear();
  bool is_in_order = true;
  for (const auto& mutation : mutations) {
    if (!is_listed(mutation.key)) continue;
    const auto& version = mutation.version;
    // A row from before the list's beginning would never be erased.
    if (const auto expiry = expiry_of(version);
        expiry != timestamp{} && (expiry > version.created || is_kept(expiry, mutation.key)))
      put_expiry(expiry, mutation.key, version.revision);
    // Watches hear nothing of an extension; backups do.
    if (version.modified != version.created) {
      // The key's former expiry is later than this.
      if (looked_upto_.empty()) looked_upto_ = key_of(row_kind, version.modified).substr(prefix_.size());
      note_extended(mutation);
      if (!KAHUNA_PLANTED("changes.extension_not_listed")) {
        put_row(kind::extended, version.modified, mutation.key, version.revision);
        to_look_at_ += looked_at_for_each;
      }
      if (mutation.replaced) {
        const auto stored = key_of_former_expiry(mutation.key, version.modified);
        unwritten_.put(family::change, stored, encode_record(stored, *mutation.replaced));
      }
      continue;
    }
    if (version.created <= before || version.created > upto) {
      put_row(version.is_tombstone ? kind::deleted : kind::set, version.created, mutation.key, version.revision);
      continue;
    }
    is_in_order = is_in_order && (ordered_.empty() || !comes_before(&mutation, ordered_.back()));
    ordered_.push_back(&mutation);
  }
  if (!is_in_order) std::stable_sort(ordered_.begin(), ordered_.end(), comes_before);
  for (const auto* mutation : ordered_) {
    const auto& version = mutation->version;
    append_change_row(block_, last_,
                      {version.created, version.is_tombstone ? kind::deleted : kind::set, mutation->key, version.revision});
  }
  if (block_.size() >= block_bytes_max) close_block();
}

// The key's newest version existed before the extension. So any later row of the key is stale, except that of its new expiry,
// even after an equal hash or a repeated entry.
void change_list::note_extended(const kv::mutation& extended) {
  if (extended_.empty()) extended_.resize(extended_max);
  const auto hash = std::hash<std::string_view>()(extended.key);
  const auto expiry = expiry_of(extended.version);
  const auto before = std::exchange(extended_[hash % extended_max], {hash, expiry});
  if (before.key == hash && before.stamp > extended.version.modified && before.stamp != expiry)
    unwritten_.erase(family::change, key_of_row(kv::change_row::kind::expires, before.stamp, extended.key));
}

std::string change_list::key_of_row(kv::change_row::kind what, timestamp stamp, const std::string& key) const {
  auto stored = key_of(row_kind, stamp);
  stored.append(key).push_back('\0');
  stored.push_back(static_cast<char>(what));
  return stored;
}

std::string change_list::key_of_former_expiry(std::string_view key, timestamp extended) const {
  auto stored = prefix_ + former_expiry_kind;
  stored.append(key).push_back('\0');
  append_be64(stored, extended.value);
  return stored;
}

key_range change_list::former_expiries_of(const key_range& keys) const {
  return stored_range(prefix_ + former_expiry_kind, keys);
}

result<std::optional<kv::former_expiry>> change_list::former_expiry_after(std::string_view key, timestamp after,
                                                                          timestamp upto) const {
  const key_range range{key_of_former_expiry(key, after + 1), key_of_former_expiry(key, upto + 1)};
  const auto cursor = unwritten_.cursor(family::change, range);
  cursor->seek(range.from);
  if (!cursor->is_valid()) {
    if (const auto damage = cursor->damage()) return damaged_list(damage->message);
    return std::optional<kv::former_expiry>();
  }
  const auto found = decode_record<kv::former_expiry>(cursor->key(), cursor->value());
  if (!found) return damaged_list(found.error().message);
  return std::optional(*found);
}

std::optional<error> change_list::walk_extensions(std::string_view key, timestamp after,
                                                  const std::function<bool(timestamp)>& visit) const {
  const key_range range{key_of_former_expiry(key, after + 1), key_of_former_expiry(key, timestamp{~std::uint64_t{0}})};
  const auto cursor = unwritten_.cursor(family::change, range, reading::once);
  for (cursor->seek(range.from); cursor->is_valid(); cursor->next()) {
    const auto stored = cursor->key();
    if (stored.size() != range.from.size()) return damaged_list("no former expiry is stored under " + printable(stored));
    if (!visit(timestamp{read_be64(stored.data() + stored.size() - sizeof(timestamp))})) return std::nullopt;
  }
  if (const auto damage = cursor->damage()) return damaged_list(damage->message);
  return std::nullopt;
}

void change_list::put_row(kv::change_row::kind what, timestamp stamp, const std::string& key, std::int64_t revision) {
  auto stored = key_of_row(what, stamp, key);
  auto record = encode_record(stored, revision);
  unwritten_.put(family::change, stored, std::move(record));
}

void change_list::put_expiry(timestamp stamp, const std::string& key, std::int64_t revision) {
  put_row(kv::change_row::kind::expires, stamp, key, revision);
  if (!looked_upto_.empty()) to_look_at_ += looked_at_for_each;
}

// The position belongs to a checkpoint: the log repeats later writes, with rows that are stale by then.
void change_list::checkpoint() {
  close_block();
  if (!std::exchange(is_erased_noted_, true)) {
    const auto key = prefix_ + erased_kind;
    unwritten_.put(family::change, key, encode_record(key, erased_));
  }
  if (looked_upto_ == noted_looked_upto_) return;
  auto key = prefix_ + looked_upto_kind;
  auto record = encode_record(key, looked_upto_);
  unwritten_.put(family::change, key, std::move(record));
  noted_looked_upto_ = looked_upto_;
}

void change_list::close_block() {
  if (block_.empty()) return;
  auto key = key_of(block_kind, last_);
  auto record = encode_record(key, block_);
  unwritten_.put(family::change, key, std::move(record));
  block_.clear();
}

void change_list::erase_void(timestamp applied, const expiry_judge& judge) {
  if (looked_upto_.empty()) return;
  const auto end = timestamp_at(unix_ms(applied) - std::min(unix_ms(applied), settled_ms));
  const auto end_key = key_of(row_kind, end);
  const auto erased_ms = std::ranges::min(erased_, {}, &kv::history_scope::unlisted_below_ms).unlisted_below_ms;
  const auto from = std::max(prefix_ + looked_upto_, key_of(row_kind, timestamp_at(erased_ms)));
  std::size_t left = std::max(std::exchange(to_look_at_, 0), looked_at_min);
  if (from >= end_key) return;

  std::vector<std::string> gone;
  {
    row_reader rows(*this, {from, end_key}, reading::once);
    for (; rows.row() != nullptr && left > 0; rows.next(), --left) {
      if (rows.row()->what != kv::change_row::kind::expires) continue;
      const auto found = judge(*rows.row());
      if (found == verdict::later) break;
      if (found == verdict::is_void) gone.emplace_back(rows.stored_key());
    }
    // Damage is reported by the next reader.
    if (rows.damage()) return;
    const bool is_at_end = rows.row() == nullptr;
    looked_upto_ = (is_at_end ? std::string_view(end_key) : rows.stored_key()).substr(prefix_.size());
    if (!is_at_end) to_look_at_ = left;
  }
  for (const auto& key : gone) unwritten_.erase(family::change, key);
}

std::optional<error> change_list::walk_rows(timestamp from, const std::string& key,
                                            const kv::partition_store::change_visitor& visit) const {
  row_reader rows(*this, {key_of(row_kind, from) + key, range_of_prefix(prefix_ + row_kind).to}, reading::often,
                  stepping::with_gaps);
  while (rows.row() != nullptr && visit(*rows.row())) rows.next();
  return rows.damage();
}

std::optional<error> change_list::walk(timestamp after, timestamp upto, const kv::partition_store::change_visitor& visit,
                                       std::string_view after_key) const {
  if (!has_begun() || after >= upto) return std::nullopt;
  const auto place_of_row = [](const kv::change_row* row) { return std::tuple(row->stamp, row->key); };
  block_reader in_blocks(*this, after);
  auto first_row = key_of(row_kind, after + 1);
  if (!after_key.empty()) {
    first_row.append(after_key).push_back('\x01');
    while (in_blocks.row() != nullptr && place_of_row(in_blocks.row()) <= std::tuple(after + 1, after_key)) in_blocks.next();
  }
  row_reader alone(*this, {std::move(first_row), range_of_prefix(key_of(row_kind, upto)).to});
  for (;;) {
    if (in_blocks.damage()) return in_blocks.damage();
    if (alone.damage()) return alone.damage();
    const auto* one = in_blocks.row();
    const auto* other = alone.row();
    const bool is_in_block = one != nullptr && (other == nullptr || place_of_row(one) <= place_of_row(other));
    const auto* next = is_in_block ? one : other;
    if (next == nullptr || next->stamp > upto || !visit(*next)) return std::nullopt;
    if (is_in_block)
      in_blocks.next();
    else
      alone.next();
  }
}

}  // namespace kahuna::persistence
