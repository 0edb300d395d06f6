#include "persistence/raft_log_store.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

#include "messages/codec/portable_archive.hpp"
#include "persistence/cold_reads.hpp"
#include "persistence/failed_reads.hpp"
#include "persistence/record.hpp"

namespace kahuna::persistence {

namespace {

constexpr std::uint32_t node_wide = 0xFFFFFFFF;
constexpr std::size_t slot_bytes = 12;
// Where a number may stand in `log.synced`: an even one at the first two places, an odd one at the last, in a sector of its own.
constexpr std::array<off_t, 3> slot_places{0, slot_bytes, 4096};
// More batches than are written while a memtable goes to disk: so long there are two journals.
constexpr std::uint64_t batch_slots = 16'384;

std::string key_of(std::uint32_t partition, char kind) {
  std::string key;
  append_be32(key, partition);
  key.push_back(kind);
  return key;
}

std::string entry_key(partition_id partition, log_index index) {
  auto key = key_of(partition.value, 'E');
  append_be64(key, index.value);
  return key;
}

key_range entries_of(partition_id partition) { return range_of_prefix(key_of(partition.value, 'E')); }

// After the entry before this one: where a range of entries begins that is erased (nearby_writes).
std::string before_entry(partition_id partition, log_index index) {
  if (index == log_index{}) return key_of(partition.value, 'E');
  return entry_key(partition, index - 1) + '\0';
}

std::string batch_key(std::uint64_t number) {
  auto key = key_of(node_wide, 'N');
  append_be32(key, static_cast<std::uint32_t>(number % batch_slots));
  return key;
}

// The batch with this number. It begins with it: what is put in after a large entry moves that to a buffer of twice the size.
std::unique_ptr<store_batch> begin_batch(ordered_store& store, std::uint64_t number) {
  auto batch = store.make_batch();
  const auto key = batch_key(number);
  batch->put(family::main, key, encode_record(key, number));
  return batch;
}

constexpr char voted_kind = 'P';
constexpr char waiting_kind = 'W';

std::string peer_key(char kind, node_id peer) {
  auto key = key_of(node_wide, kind);
  append_be32(key, peer.value);
  return key;
}

error damaged_entry(partition_id partition, log_index index, const std::string& what) {
  return {errc::data_corrupted, "the Raft log of partition " + std::to_string(partition.value) + " is damaged at entry " +
                                    std::to_string(index.value) + ": " + what};
}

std::string slot_of(std::uint64_t number) {
  std::string slot;
  append_be64(slot, number);
  append_be32(slot, crc32c(slot));
  return slot;
}

// Leaves `into` as it is where there is no such record.
template <class T>
std::optional<error> read_record(const ordered_store& store, partition_id partition, char kind, const std::string& what, T& into) {
  const auto key = key_of(partition.value, kind);
  const auto record = store.get(family::main, key);
  if (!record) return record.error();
  if (!*record) return std::nullopt;
  auto decoded = decode_record<T>(key, **record);
  if (!decoded)
    return error{errc::data_corrupted, "the " + what + " of partition " + std::to_string(partition.value) + " is damaged: " + decoded.error().message};
  into = std::move(*decoded);
  return std::nullopt;
}

result<std::uint64_t> read_number(const ordered_store& store, const std::string& key) {
  const auto found = find_record<std::uint64_t>(store, family::main, key);
  if (!found) return found.error();
  return found->value_or(0);
}

// The number of the last batch. Error: data_corrupted where one of those before it, as far as they have slots, is missing.
result<std::uint64_t> read_last_batch(const ordered_store& store) {
  const auto before_slots = read_number(store, key_of(node_wide, 'B'));
  if (!before_slots) return before_slots.error();
  auto last = *before_slots;
  auto oldest = ~std::uint64_t{0};
  std::uint64_t count = 0;
  const auto first_key = key_of(node_wide, 'N');
  const auto cursor = store.cursor(family::main, range_of_prefix(first_key));
  for (cursor->seek(first_key); cursor->is_valid(); cursor->next()) {
    const auto number = decode_record<std::uint64_t>(cursor->key(), cursor->value());
    if (!number) return number.error();
    if (cursor->key() != batch_key(*number)) return error{errc::data_corrupted, "the log has batch " + std::to_string(*number) + " in another's place"};
    last = std::max(last, *number);
    oldest = std::min(oldest, *number);
    ++count;
  }
  if (const auto damage = cursor->damage()) return *damage;
  const auto expected = std::min(last - *before_slots, batch_slots);
  if (count != expected || (count != 0 && oldest != last - count + 1))
    return error{errc::data_corrupted, "the log ends at batch " + std::to_string(last) + ", and of the " + std::to_string(expected) +
                                           " before it that should be there it has " + std::to_string(count) + ": something was lost in between"};
  return last;
}

}  // namespace

// --- synced_mark --------------------------------------------------------------------------------------------------

result<std::unique_ptr<synced_mark>> synced_mark::open(const std::string& path, bool may_create, disk_calls* calls) {
  const int descriptor = ::open(path.c_str(), O_RDWR | O_CLOEXEC | (may_create ? O_CREAT : 0), 0644);
  if (descriptor < 0) {
    const auto code = errno == ENOENT ? errc::data_corrupted : code_of_errno(errno);
    return error{code, path + ": " + std::strerror(errno)};
  }
  std::unique_ptr<synced_mark> mark(new synced_mark(descriptor, calls));
  struct stat status{};
  if (::fstat(descriptor, &status) != 0) return error{errc::unavailable, path + ": " + std::strerror(errno)};
  if (status.st_size == 0 && may_create) {
    mark->set(0);
    if (::fsync(descriptor) != 0) return error{code_of_errno(errno), path + ": " + std::strerror(errno)};
    return mark;
  }
  bool is_one_whole = false;
  for (const auto place : slot_places) {
    if (status.st_size < place + static_cast<off_t>(slot_bytes)) continue;
    std::array<char, slot_bytes> slot{};
    const auto count = read_patiently([&] { return ::pread(descriptor, slot.data(), slot.size(), place); });
    if (count < 0 && !means_damage(errno)) return error{errc::unavailable, path + ": can't be read: " + std::strerror(errno)};
    // A sector that can't be read is a damaged number too.
    const bool is_read = count == static_cast<ssize_t>(slot.size());
    const auto number = read_be64(slot.data());
    if (!is_read || slot_of(number) != std::string_view(slot.data(), slot.size())) {
      mark->is_half_damaged_ = true;
      continue;
    }
    is_one_whole = true;
    mark->number_ = std::max(mark->number_, number);
  }
  if (!is_one_whole) return error{errc::data_corrupted, path + ": none of its numbers is whole"};
  return mark;
}

void synced_mark::set(std::uint64_t number, sync s) {
  const bool is_even = number % 2 == 0;
  const auto slot = is_even ? slot_of(number) + slot_of(number) : slot_of(number);
  const disk_calls::call waiting(calls_, disk_calls::kind::brief);
  // Where this fails the mark lags, which only makes the next start's check weaker: the log itself is synced.
  static_cast<void>(::pwrite(descriptor_, slot.data(), slot.size(), is_even ? slot_places.front() : slot_places.back()) + 0);
  if (s == sync::yes) static_cast<void>(::fdatasync(descriptor_) + 0);
  number_ = number;
}

// --- reading ------------------------------------------------------------------------------------------------------

class raft_log_store::partition_reader final : public raft::log_reader {
 public:
  partition_reader(const ordered_store& store, partition_id partition, const fatal_handler& fatal)
      : store_(store), partition_(partition), fatal_(fatal) {}

  std::vector<raft::log_entry> read(log_index from, log_index to, std::size_t bytes_max) const override {
    std::vector<raft::log_entry> entries;
    std::size_t bytes = 0;
    const auto cursor = store_.cursor(family::main, {entry_key(partition_, from), entry_key(partition_, to)});
    cursor->seek(entry_key(partition_, from));
    for (auto index = from; index < to && (entries.empty() || bytes < bytes_max); ++index, cursor->next()) {
      const auto key = entry_key(partition_, index);
      if (!cursor->is_valid() || cursor->key() != key) {
        const auto* attempt = current_attempt();
        if (attempt != nullptr && attempt->has_missed()) break;
        if (const auto damage = cursor->damage()) fatal_(damaged_entry(partition_, index, damage->message));
        break;
      }
      auto entry = decode_record<raft::log_entry>(key, cursor->value());
      if (!entry) {
        fatal_(damaged_entry(partition_, index, entry.error().message));
        break;
      }
      bytes += entry->size_bytes();
      entries.push_back(std::move(*entry));
    }
    return entries;
  }

  fetch fetch_entries(log_index from, log_index to, std::size_t bytes_max,
                      const std::shared_ptr<std::vector<raft::log_entry>>& into) const override {
    return [=, &store = store_, partition = partition_] {
      const fatal_handler ignored = [](const error&) {};
      *into = partition_reader(store, partition, ignored).read(from, to, bytes_max);
    };
  }

  read_attempt* attempt_reads(read_attempt* attempt) const override { return exchange_attempt(attempt); }

  term_id term_at(log_index index) const override {
    const auto key = entry_key(partition_, index);
    const auto found = store_.get(family::main, key);
    if (found && !*found) return {};
    if (found)
      if (const auto entry = decode_record<raft::log_entry>(key, **found)) return entry->term;
    fatal_(damaged_entry(partition_, index, found ? "its record's checksum does not match" : found.error().message));
    return {};
  }

 private:
  const ordered_store& store_;
  partition_id partition_;
  const fatal_handler& fatal_;
};

result<std::unique_ptr<raft_log_store>> raft_log_store::open(std::shared_ptr<ordered_store> store,
                                                             std::unique_ptr<synced_mark> mark, fatal_handler fatal) {
  const auto number = read_last_batch(*store);
  if (!number) return number.error();
  if (mark && *number < mark->number())
    return error{errc::data_corrupted, "the log ends at batch " + std::to_string(*number) + ", but batch " +
                                           std::to_string(mark->number()) + " was synced: its end was lost"};
  // What was found counts from now on, and opening has made it durable: Raft promises what it finds.
  if (mark && *number > mark->number()) mark->set(*number, sync::yes);
  return std::unique_ptr<raft_log_store>(new raft_log_store(std::move(store), std::move(mark), *number, std::move(fatal)));
}

raft_log_store::raft_log_store(std::shared_ptr<ordered_store> store, std::unique_ptr<synced_mark> mark,
                               std::uint64_t batch_number, fatal_handler fatal)
    : store_(std::move(store)), mark_(std::move(mark)), batch_number_(batch_number), batch_(begin_batch(*store_, batch_number + 1)),
      fatal_(std::move(fatal)) {}

result<raft::initial_state> raft_log_store::load(partition_id partition, log_index applied_index,
                                                 const raft::log_start& snapshot) const {
  raft::initial_state found;
  found.applied_index = applied_index;
  if (auto failure = read_record(*store_, partition, 'H', "hard state", found.state)) return *failure;
  if (auto failure = read_record(*store_, partition, 'D', "dropped log's end", found.dropped)) return *failure;
  std::uint64_t timeout_us = 0;
  if (auto failure = read_record(*store_, partition, 'T', "leader's election timeout", timeout_us)) return *failure;
  found.leader_timeout = std::chrono::microseconds(timeout_us);
  raft::log_start start;
  if (auto failure = read_record(*store_, partition, 'S', "log's start", start)) return *failure;
  found.start = start.at;
  found.members = std::move(start.members);

  const auto last = last_index(partition, found.start.index);
  if (!last) return last.error();
  found.last_index = *last;

  // A snapshot was installed, and the crash came before the log was told: where it has not led there, nothing of it counts.
  if (const auto at = snapshot.at; at.index > found.start.index) {
    if (at.index > applied_index)
      return damaged_entry(partition, at.index, "the data began with it and was applied up to entry " + std::to_string(applied_index.value));
    if (at.index > found.last_index || reader(partition)->term_at(at.index) != at.term) {
      found.start = at;
      found.members = snapshot.members;
      found.last_index = at.index;
      found.is_log_obsolete = true;
    }
  }
  // The log of a partition that came back from another one begins in a later term than this replica has heard of.
  if (found.state.term < found.start.term) found.state = {found.start.term, no_node};
  if (applied_index < found.start.index)
    return damaged_entry(partition, found.start.index, "it is gone, and the data was applied up to entry " +
                                                           std::to_string(applied_index.value) + " only");
  if (found.last_index < applied_index)
    return damaged_entry(partition, found.last_index, "the data was applied up to entry " + std::to_string(applied_index.value) +
                                                          ", which the log does not have");
  if (found.last_index == found.start.index) return found;
  const auto cursor = store_->cursor(family::main, entries_of(partition));
  for (cursor->seek(entry_key(partition, found.start.index + 1)); cursor->is_valid(); cursor->next())
    found.log_bytes += cursor->value().size();
  if (const auto damage = cursor->damage()) return *damage;
  if (auto failure = check_entries(partition, std::max(applied_index, found.start.index + 1), found)) return *failure;
  return found;
}

result<raft::initial_state> raft_log_store::load_without_partition(partition_id partition) const {
  raft::log_start start;
  if (auto failure = read_record(*store_, partition, 'S', "log's start", start)) return *failure;
  return load(partition, start.at.index);
}

// Of the last entry, or `start` where there is none after it.
result<log_index> raft_log_store::last_index(partition_id partition, log_index start) const {
  const auto all = entries_of(partition);
  const auto cursor = store_->cursor(family::main, all);
  cursor->seek_before(all.to);
  const auto first_key = entry_key(partition, log_index{0});
  const bool is_entry = cursor->is_valid() && cursor->key().size() == first_key.size();
  if (const auto damage = cursor->damage()) return *damage;
  return is_entry ? std::max(start, log_index{read_be64(cursor->key().data() + first_key.size() - 8)}) : start;
}

// Whatever may still be applied or sent must be whole and in order.
std::optional<error> raft_log_store::check_entries(partition_id partition, log_index from, const raft::initial_state& found) const {
  auto last_term = found.start.term;
  const auto cursor = store_->cursor(family::main, entries_of(partition));
  cursor->seek(entry_key(partition, from));
  for (auto index = from; index <= found.last_index; ++index, cursor->next()) {
    const auto key = entry_key(partition, index);
    if (const auto damage = cursor->damage()) return damaged_entry(partition, index, damage->message);
    if (!cursor->is_valid() || cursor->key() != key) return damaged_entry(partition, index, "it is missing");
    const auto entry = decode_record<raft::log_entry>(key, cursor->value());
    if (!entry) return damaged_entry(partition, index, entry.error().message);
    if (entry->index != index || entry->term < last_term || entry->term > found.state.term)
      return damaged_entry(partition, index, "its term is out of order");
    last_term = entry->term;
  }
  return std::nullopt;
}

std::unique_ptr<raft::log_reader> raft_log_store::reader(partition_id partition) const {
  return std::make_unique<partition_reader>(*store_, partition, fatal_);
}

// --- writing ------------------------------------------------------------------------------------------------------

void raft_log_store::add(partition_id partition, const raft::log_write& write) {
  if (write.state) {
    const auto key = key_of(partition.value, 'H');
    batch_->put(family::main, key, sealed(key, *write.state));
  }
  if (write.state && write.leader_timeout != duration{}) {
    const auto key = key_of(partition.value, 'T');
    batch_->put(family::main, key, sealed(key, static_cast<std::uint64_t>(write.leader_timeout / std::chrono::microseconds(1))));
  }
  if (write.start) {
    const auto key = key_of(partition.value, 'S');
    batch_->put(family::main, key, sealed(key, *write.start));
    key_range gone{before_entry(partition, log_index{0}), entry_key(partition, write.start->at.index + 1)};
    batch_->erase_range(family::main, gone.from, gone.to);
    const auto bytes = store_->file_bytes_of({gone}, family::main);
    store_->note_erased(std::move(gone), bytes);
  }
  if (write.truncate_from)
    batch_->erase_range(family::main, before_entry(partition, *write.truncate_from), key_of(partition.value, 'F'));
  for (const auto& entry : write.entries) {
    const auto key = entry_key(partition, entry.index);
    batch_->put(family::main, key, sealed(key, entry));
  }
}

std::optional<error> raft_log_store::commit() {
  const auto failure = store_->write(*batch_, sync::yes);
  if (!failure) ++batch_number_;
  batch_ = begin_batch(*store_, batch_number_ + 1);
  return failure;
}

void raft_log_store::note_commit() {
  if (mark_ && mark_->number() != batch_number_) mark_->set(batch_number_);
}

result<bool> raft_log_store::has_voted(partition_id partition) const {
  const auto record = store_->get(family::main, key_of(partition.value, 'H'));
  if (!record) return record.error();
  return record->has_value();
}

result<std::vector<routing::acquaintance>> raft_log_store::met_members() const {
  std::vector<routing::acquaintance> met;
  for (const char kind : {voted_kind, waiting_kind}) {
    const auto first_key = key_of(node_wide, kind);
    const auto cursor = store_->cursor(family::main, range_of_prefix(first_key));
    for (cursor->seek(first_key); cursor->is_valid(); cursor->next()) {
      const auto key = cursor->key();
      const auto incarnation = decode_record<std::uint64_t>(key, cursor->value());
      if (!incarnation)
        return error{errc::data_corrupted, "by which data directory a member was met is damaged: " + incarnation.error().message};
      // Its number is the last four bytes.
      met.push_back({node_id{static_cast<std::uint32_t>(read_be64(key.data() + key.size() - 8))}, *incarnation, false, kind == waiting_kind});
    }
    if (const auto damage = cursor->damage()) return *damage;
  }
  return met;
}

std::optional<error> raft_log_store::remember_members(const std::vector<routing::acquaintance>& met) {
  for (const auto& member : met) {
    const auto key = peer_key(member.is_waiting ? waiting_kind : voted_kind, member.node);
    batch_->put(family::main, key, sealed(key, member.incarnation));
    if (!member.is_waiting) batch_->erase(family::main, peer_key(waiting_kind, member.node));
  }
  return commit();
}

// As a history:
//   - dropped: dies before this, and the replica is as it was; dies after it, and the start finds data without a replica, which goes.
//   - made anew: the data was cleared, durably, before this; dies before it, and nothing is here; after it, an empty replica.
std::optional<error> raft_log_store::record_replica(partition_id partition, bool is_hosted) {
  const auto key = key_of(partition.value, 'R');
  batch_->put(family::main, key, sealed(key, is_hosted));
  if (!is_hosted) {
    const auto end = end_of_dropped(partition);
    if (!end) return end.error();
    const auto end_key = key_of(partition.value, 'D');
    batch_->put(family::main, end_key, sealed(end_key, *end));
    batch_->erase_range(family::main, before_entry(partition, log_index{0}), key_of(partition.value, 'F'));
    batch_->erase(family::main, key_of(partition.value, 'S'));
  }
  return commit();
}

// Where the log ends, or an earlier one that was dropped and not yet regained. What was added and is not committed does not count:
// nothing was promised of it. Nor does a snapshot that was installed, and acknowledged, before the log was told of it: what it holds was
// committed by others, and nobody counts on this replica for it.
result<raft::log_position> raft_log_store::end_of_dropped(partition_id partition) const {
  raft::log_position earlier;
  if (auto failure = read_record(*store_, partition, 'D', "dropped log's end", earlier)) return *failure;
  raft::log_start start;
  if (auto failure = read_record(*store_, partition, 'S', "log's start", start)) return *failure;
  const auto last = last_index(partition, start.at.index);
  if (!last) return last.error();
  const auto end = *last == start.at.index ? start.at : raft::log_position{*last, reader(partition)->term_at(*last)};
  return end.is_up_to_date_with(earlier) ? end : earlier;
}

result<std::optional<bool>> raft_log_store::is_hosted(partition_id partition) const {
  const auto key = key_of(partition.value, 'R');
  const auto found = store_->get(family::main, key);
  if (!found) return found.error();
  if (!*found) return std::optional<bool>();
  const auto decoded = decode_record<bool>(key, **found);
  if (!decoded)
    return error{errc::data_corrupted, "whether partition " + std::to_string(partition.value) + " has a replica here is damaged: " + decoded.error().message};
  return std::optional(*decoded);
}

}  // namespace kahuna::persistence
