#include "persistence/backup/saved_state.hpp"

#include <iterator>
#include <utility>
#include <variant>

#include "persistence/backup/etcd_keys.hpp"

namespace kahuna::backup {

namespace {

constexpr std::size_t changed_key_bytes = 256;  // besides its key and value

}  // namespace

saved_state::saved_state(opener open, std::size_t files, timestamp as_of, std::string prefix, saved_keys which,
                         std::size_t bytes_max)
    : open_(std::move(open)), files_(files), as_of_(as_of), prefix_(std::move(prefix)), which_(which), bytes_max_(bytes_max) {}

result<std::optional<key_record>> saved_state::next_key(file_reader& file, std::size_t number) {
  for (;;) {
    auto line = file.next();
    if (!line) return line.error();
    if (!*line) return std::optional<key_record>();
    if (auto* users = std::get_if<access::access_record>(&**line)) {
      if (number <= last_with_users_ && (!users_ || users->version > users_->version)) users_ = std::move(*users);
    } else if (auto* key = std::get_if<key_record>(&**line)) {
      if (which_ == saved_keys::own) return std::optional(std::move(*key));
      // Keys of etcd's clients come before all others.
      return std::optional<key_record>();
    } else if (const auto* record = std::get_if<kv::etcd_record>(&**line); record != nullptr && which_ == saved_keys::etcd) {
      auto found = record_of(listed_record(*record));
      if (record->is_deleted()) found.what = key_event::deleted;
      return std::optional(std::move(found));
    }
  }
}

// Files from before format level 10 have only some of a key's extensions. If a later one shows that one is missing, its expiry
// stands in.
std::uint64_t saved_state::changed_key::expiry_of(const key_record& version) const {
  const auto known_ms = extended == version.revision ? expires_at_ms : version.expires_at_ms;
  const bool is_outdated = extended_later == version.revision && known_ms != 0 && known_ms < extended_later_ms;
  return is_outdated ? expires_later_ms : known_ms;
}

void saved_state::take(key_record change) {
  const auto [place, is_new] = changed_.try_emplace(change.key);
  if (is_new) changed_bytes_ += changed_key_bytes + change.key.size();
  auto& known = place->second;
  if (known.is_over) return;
  const bool is_extension = change.what == key_event::extended;
  if (as_of_ != timestamp{} && change.modified > as_of_) {
    known.is_over = true;
    if (is_extension) known.extended_later = change.revision;
    known.extended_later_ms = unix_ms(change.modified);
    known.expires_later_ms = change.expires_at_ms;
  } else if (is_extension) {
    known.extended = change.revision;
    known.expires_at_ms = change.expires_at_ms;
  } else {
    changed_bytes_ += change.value.size();
    if (known.last) changed_bytes_ -= known.last->value.size();
    known.last = std::move(change);
    // A key that the cluster has forgotten counts its revisions anew, so an earlier extension may name the same revision.
    known.extended = kv::no_revision;
  }
}

std::optional<error> saved_state::read_changes() {
  changed_.clear();
  changed_bytes_ = 0;
  upto_.reset();
  for (std::size_t number = 1; number < files_; ++number) {
    auto file = open_(number);
    if (!file) return file.error();
    for (;;) {
      auto change = next_key(**file, number);
      if (!change) return change.error();
      if (!*change) break;
      if (!(*change)->key.starts_with(prefix_) || !is_in_range((*change)->key)) continue;
      take(std::move(**change));
      // Keys left out now come in the next range.
      while (changed_bytes_ > bytes_max_ && changed_.size() > 1) {
        const auto greatest = std::prev(changed_.end());
        const auto value_bytes = greatest->second.last ? greatest->second.last->value.size() : 0;
        changed_bytes_ -= std::min(changed_bytes_, changed_key_bytes + greatest->first.size() + value_bytes);
        changed_.erase(greatest);
        upto_ = std::prev(changed_.end())->first;
      }
    }
  }
  return std::nullopt;
}

std::optional<error> saved_state::advance() {
  base_.reset();
  while (!base_) {
    auto key = next_key(*full_, 0);
    if (!key) return key.error();
    if (!*key) return std::nullopt;
    if ((*key)->key > after_) base_ = std::move(**key);
  }
  return std::nullopt;
}

std::optional<error> saved_state::begin_range() {
  if (auto failure = read_changes()) return failure;
  auto full = open_(0);
  if (!full) return full.error();
  full_ = std::move(*full);
  return advance();
}

bool saved_state::is_wanted(const kv::listed_key& key) const {
  const bool has_expired = as_of_ != timestamp{} && key.expires_at_ms != 0 && key.expires_at_ms <= unix_ms(as_of_);
  return !has_expired && key.key.starts_with(prefix_);
}

result<const kv::listed_key*> saved_state::next() {
  if (!std::exchange(has_begun_, true))
    if (auto failure = begin_range()) return *failure;
  for (;;) {
    const bool has_base = base_ && (!upto_ || base_->key <= *upto_);
    if (!has_base && changed_.empty()) {
      if (!upto_) return nullptr;
      after_ = *upto_;
      if (auto failure = begin_range()) return *failure;
      continue;
    }
    std::optional<key_record> current;
    std::optional<changed_key> change;
    const bool is_changed = !changed_.empty() && (!has_base || changed_.begin()->first <= base_->key);
    if (has_base && (!is_changed || base_->key == changed_.begin()->first)) {
      current = std::move(base_);
      if (auto failure = advance()) return *failure;
    }
    if (is_changed) change = std::move(changed_.extract(changed_.begin()).mapped());
    if (change && change->last) current = std::move(change->last);
    if (!current || current->what != key_event::set) continue;
    if (change) current->expires_at_ms = change->expiry_of(*current);
    found_ = listed(std::move(*current));
    if (is_wanted(found_)) return &found_;
  }
}

result<std::optional<key_record>> saved_state::next_change() {
  for (;;) {
    while (changed_.empty()) {
      if (has_begun_ && !upto_) return std::optional<key_record>();
      if (std::exchange(has_begun_, true)) after_ = upto_.value_or("");
      if (auto failure = read_changes()) return *failure;
    }
    auto entry = changed_.extract(changed_.begin());
    auto& change = entry.mapped();
    if (!change.last && change.extended == kv::no_revision) continue;
    if (!change.last)
      change.last = key_record{.what = key_event::extended, .key = std::move(entry.key()), .revision = change.extended};
    change.last->expires_at_ms = change.expiry_of(*change.last);
    return std::move(change.last);
  }
}

}  // namespace kahuna::backup
