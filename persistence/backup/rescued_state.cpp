#include "persistence/backup/rescued_state.hpp"

#include <algorithm>
#include <utility>

#include "core/base/test_hooks/planted_bug.hpp"
#include "core/routing/hash_slices.hpp"

namespace kahuna::backup {

result<rescued_state> rescued_state::open(const opener& open, const std::vector<file_head>& heads, timestamp saved_until) {
  rescued_state state;
  std::vector<std::pair<std::uint64_t, std::uint64_t>> ends;  // of the chosen logs: term, index
  for (std::size_t number = 0; number < heads.size(); ++number) {
    const auto& head = heads[number];
    if (head.kind != file_kind::rescue)
      return error{errc::invalid_argument,
                   "a backup and files of stopped nodes can't be restored together; restore one or the other"};
    if (!is_same_cluster(head, heads.front()) || head.partitions != heads.front().partitions || head.partitions == 0)
      return error{errc::invalid_argument, "the files are of different clusters; give those of one"};
    state.elected_.resize(head.partitions);
    state.sources_.resize(head.partitions);
    ends.resize(head.partitions);
    for (const auto& log : head.logs) {
      if (log.partition >= head.partitions)
        return error{errc::data_corrupted, "the first line names a partition that does not exist"};
      auto& source = state.elected_[log.partition];
      auto& end = ends[log.partition];
      const std::pair ends_here(log.term, log.index);
      if (source && (KAHUNA_PLANTED("rescue.shorter_log") ? ends_here >= end : ends_here <= end)) continue;
      source = number;
      end = ends_here;
      const auto written = log.stamp != timestamp{} ? log.stamp : head.as_of;
      const bool is_older = written < saved_until && !KAHUNA_PLANTED("rescue.overrides_backup");
      state.sources_[log.partition] = is_older ? std::nullopt : source;
    }
  }
  for (std::size_t number = 0; number < heads.size(); ++number) {
    auto file = open(number);
    if (!file) return file.error();
    state.files_.push_back({std::move(*file), std::nullopt});
  }
  if (auto failure = state.take_promises()) return std::move(*failure);
  return state;
}

const std::optional<std::size_t>& rescued_state::source_of(std::string_view key) const {
  const auto partition = routing::partition_of_key(routing::hash_slices{static_cast<std::uint32_t>(sources_.size())}, key);
  return sources_[partition.value];
}

bool rescued_state::is_lost(std::string_view key) const { return !source_of(key); }

std::optional<std::size_t> rescued_state::etcd_source() const {
  const routing::hash_slices slices{static_cast<std::uint32_t>(sources_.size())};
  return sources_[routing::partition_of_bucket(slices, routing::etcd_prefix).value];
}

// Decisions and promises come before the first key of a file, and keys of etcd's clients before these.
std::optional<error> rescued_state::take_promises() {
  std::map<std::string, timestamp> committed;
  std::vector<key_record> promises;
  std::map<std::pair<std::string, std::string>, key_record> reserved_writes;  // by transaction and key
  for (std::size_t file = 0; file < files_.size(); ++file) {
    for (;;) {
      auto line = files_[file].reader->next();
      if (!line) return line.error();
      if (!*line) break;
      if (const auto* decision = std::get_if<decision_record>(&**line)) {
        if (decision->partition < elected_.size() && elected_[decision->partition] == file)
          committed[decision->transaction] = decision->committed;
        continue;
      }
      if (auto* users = std::get_if<access::access_record>(&**line)) {
        if (!users_ || users->version > users_->version) users_ = std::move(*users);
        continue;
      }
      if (std::holds_alternative<kv::etcd_record>(**line)) continue;
      auto& key = std::get<key_record>(**line);
      const bool is_ours = is_from(file, key.key);
      if (key.promised.starts_with(decided_mark)) {
        reserved_writes[{key.promised, key.key}] = key;
        continue;
      }
      if (!key.promised.empty()) {
        if (is_ours) promises.push_back(std::move(key));
        continue;
      }
      if (is_ours)
        files_[file].next = std::move(key);
      else if (auto failure = advance(file))
        return failure;
      break;
    }
  }
  for (auto& promise : promises) {
    const bool is_reserved = promise.promised.starts_with(reserved_mark);
    const auto decision = committed.find(promise.promised.substr(is_reserved ? std::string_view(reserved_mark).size() : 0));
    if (decision == committed.end()) {
      undecided_.push_back(std::move(promise.key));
      continue;
    }
    if (is_reserved) {
      // A reservation that is later than the commit comes from a late copy of its request.
      const auto write = reserved_writes.find({decided_mark + decision->first, promise.key});
      if (write == reserved_writes.end() || decision->second < promise.modified) continue;
      promise = write->second;
    }
    promise.modified = decision->second;
    auto key = promise.key;
    decided_[std::move(key)] = std::move(promise);
  }
  return std::nullopt;
}

// Moves to the file's next key whose partition is taken from this file.
std::optional<error> rescued_state::advance(std::size_t file) {
  auto& at = files_[file];
  at.next.reset();
  while (!at.next) {
    auto line = at.reader->next();
    if (!line) return line.error();
    if (!*line) return std::nullopt;
    if (auto* key = std::get_if<key_record>(&**line)) {
      if (is_from(file, key->key)) at.next = std::move(*key);
    } else if (auto* users = std::get_if<access::access_record>(&**line)) {
      if (!users_ || users->version > users_->version) users_ = std::move(*users);
    }
  }
  return std::nullopt;
}

result<const kv::listed_key*> rescued_state::next() {
  for (;;) {
    std::size_t least = files_.size();
    for (std::size_t file = 0; file < files_.size(); ++file)
      if (files_[file].next && (least == files_.size() || files_[file].next->key < files_[least].next->key)) least = file;
    const bool has_key = least != files_.size();
    if (!has_key && decided_.empty()) return nullptr;
    key_record current;
    const bool is_decided = !decided_.empty() && (!has_key || decided_.begin()->first <= files_[least].next->key);
    if (has_key && (!is_decided || files_[least].next->key == decided_.begin()->first)) {
      current = std::move(*files_[least].next);
      if (auto failure = advance(least)) return std::move(*failure);
    }
    if (is_decided) current = std::move(decided_.extract(decided_.begin()).mapped());
    if (current.what != key_event::set) continue;
    found_ = listed(current);
    return &found_;
  }
}

std::vector<std::uint32_t> partitions_without_majority(const std::vector<file_head>& heads) {
  constexpr std::uint64_t usually_needed = 2;
  struct copies {
    std::uint64_t found = 0;
    std::uint64_t needed = 1;
  };
  std::map<std::uint32_t, copies> partitions;
  for (auto head = heads.begin(); head != heads.end(); ++head) {
    // Files of earlier releases do not name their node, so nodes with equal logs count as one.
    const auto is_same_node = [&](const file_head& other) {
      return head->node != 0 && other.node != 0 ? head->node == other.node : head->logs == other.logs;
    };
    const bool is_repeated = std::any_of(heads.begin(), head, is_same_node);
    for (const auto& log : head->logs) {
      auto& known = partitions[log.partition];
      known.found += !is_repeated && log.needed != 0 ? 1 : 0;
      known.needed = std::max(known.needed, log.needed.value_or(usually_needed));
    }
  }
  std::vector<std::uint32_t> lacking;
  for (const auto& [partition, known] : partitions)
    if (known.found < known.needed) lacking.push_back(partition);
  return lacking;
}

key_source joined(key_source rescued, key_source saved, std::function<bool(std::string_view key)> is_lost) {
  struct side {
    key_source next;
    const kv::listed_key* key = nullptr;
    bool is_due = true;  // its key was returned, or none was read yet
  };
  struct both {
    side rescued, saved;
    std::function<bool(std::string_view key)> is_lost;
  };
  const auto of = std::make_shared<both>(both{{std::move(rescued)}, {std::move(saved)}, std::move(is_lost)});
  return [of]() -> result<const kv::listed_key*> {
    for (auto* one : {&of->rescued, &of->saved})
      while (std::exchange(one->is_due, false)) {
        const auto next = one->next();
        if (!next) return next;
        one->key = *next;
        one->is_due = one == &of->saved && one->key != nullptr && !of->is_lost(one->key->key);
      }
    auto& first = of->saved.key == nullptr || (of->rescued.key != nullptr && of->rescued.key->key < of->saved.key->key)
                      ? of->rescued
                      : of->saved;
    first.is_due = first.key != nullptr;
    return first.key;
  };
}

}  // namespace kahuna::backup
