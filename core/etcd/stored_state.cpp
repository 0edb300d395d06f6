#include "core/etcd/stored_state.hpp"

#include <utility>

namespace kahuna::etcd {

namespace {

using walk = kv::version_reader::walk;

constexpr std::size_t found_singly_max = 8;

result<std::optional<change_log::record>> read_record(const std::optional<kv::version>& stored) {
  if (!stored) return std::optional<change_log::record>();
  auto entry = protobuf::decode<log_entry>(stored->value.view());
  if (!entry || entry->revisions.empty()) return damaged(log_name);
  return std::optional(change_log::record{stored->revision, std::move(entry->revisions)});
}

// A deleted key has no value. `name` is the key's stored name.
result<std::optional<key_value>> value_in(const result<std::optional<kv::version>>& found, std::string_view key,
                                          std::string_view name) {
  if (!found) return found.error();
  if (!*found || (*found)->is_tombstone) return std::optional<key_value>();
  auto made = key_value_of(std::string(key), **found);
  if (!made) return damaged(name);
  return made;
}

}  // namespace

result<std::optional<kv::version>> first_after(const kv::partition_store& store, const kv::version_position& place) {
  std::optional<kv::version> found;
  const auto damage = store.walk_history(place, [&](std::string_view, const kv::version& v) {
    found = v;
    return false;
  });
  if (damage) return *damage;
  return found;
}

error damaged(std::string_view name) { return {errc::data_corrupted, "the record " + std::string(name) + " can't be read"}; }

result<std::optional<key_value>> stored_state::find(std::string_view key) const {
  const auto name = stored_name(key);
  return value_in(visible_ == any_time ? versions_.latest(name) : versions_.latest_by(name, visible_), key, name);
}

std::optional<error> stored_state::walk(std::string_view first, std::string_view end, const visitor& visit,
                                        std::string* cut) const {
  return walk_stamped(first, end, [&](key_value&& found, timestamp) { return visit(std::move(found)); }, cut);
}

std::optional<error> stored_state::walk_names(const key_range& range, const visitor& visit, std::string* cut) const {
  // Without the index, the records are read all the same. The visitor gets them, so that it can count their bytes.
  const auto visit_name = [&](std::string_view name, const kv::version& newest) {
    return visit({.key = key_of_stored(name.substr(key_prefix.size())), .value = newest.value.str()});
  };
  return range.is_one_key() ? walk(range, visit, cut) : walk_present(range.from, range.to, true, visit_name, cut);
}

std::optional<error> stored_state::walk_stamped(std::string_view first, std::string_view end, const stamped_visitor& visit,
                                                std::string* cut) const {
  std::optional<error> damage;
  const auto visit_record = [&](std::string_view name, const kv::version& newest) {
    auto found = key_value_of(key_of_stored(name.substr(key_prefix.size())), newest);
    if (!found) damage = damaged(name);
    return found && visit(std::move(*found), newest.modified);
  };
  const auto unread = walk_present(first, end, false, visit_record, cut);
  return damage ? damage : unread;
}

std::optional<error> stored_state::walk_present(std::string_view first, std::string_view end, bool omits_values,
                                                const version_visitor& visit, std::string* cut) const {
  std::string passed;
  auto asked = present_names(stored_range(first, end), visible_);
  asked.cut = cut != nullptr ? &passed : nullptr;
  asked.omits_values = omits_values;
  auto unread = versions_.walk_range(asked, [&](std::string_view name, const kv::version* newest) {
    const bool goes_on = newest == nullptr || newest->is_tombstone || visit(name, *newest);
    return kv::version_reader::step{goes_on ? walk::next : walk::stop, {}};
  });
  if (!passed.empty()) *cut = key_of_stored(passed.substr(key_prefix.size()));
  return unread;
}

std::optional<error> stored_state::find_each(const std::vector<std::string>& keys,
                                             const std::function<void(key_value&&)>& visit) const {
  // A few keys are probably in the cache.
  if (keys.size() <= found_singly_max) {
    for (const auto& key : keys) {
      auto found = find(key);
      if (!found) return found.error();
      if (*found) visit(std::move(**found));
    }
    return std::nullopt;
  }
  auto wanted = keys.begin();
  std::optional<error> damage;
  const auto visit_wanted = [&](std::string_view name, const kv::version* newest) {
    auto key = key_of_stored(name.substr(key_prefix.size()));
    while (wanted != keys.end() && *wanted < key) ++wanted;
    if (wanted != keys.end() && *wanted == key) {
      ++wanted;
      if (newest != nullptr && !newest->is_tombstone) {
        auto found = key_value_of(std::move(key), *newest);
        if (found) visit(std::move(*found));
        if (!found) damage = damaged(name);
      }
    }
    if (damage || wanted == keys.end()) return kv::version_reader::step{walk::stop, {}};
    return kv::version_reader::step{walk::skip_to, stored_name(*wanted)};
  };
  const auto unread =
      versions_.walk_range(present_names(stored_range(keys.front(), keys.back() + '\0'), visible_), visit_wanted);
  return damage ? damage : unread;
}

result<std::optional<change_log::record>> change_log::newest() const {
  const auto latest = store_.latest(log_name);
  if (!latest) return latest.error();
  return read_record(*latest);
}

result<std::optional<change_log::record>> change_log::containing(std::int64_t revision) const {
  // A tombstone of a revision comes before its version.
  const auto found = first_after(store_, {std::string(log_name), revision, true});
  if (!found) return found.error();
  auto made = read_record(*found);
  if (made && *made && (*made)->next() <= revision) return std::optional<record>();
  return made;
}

result<std::optional<change_log::record>> change_log::beginning_at(std::int64_t revision) const {
  const auto found = store_.at_revision(log_name, revision);
  if (!found) return found.error();
  return read_record(*found);
}

result<std::optional<timestamp>> change_log::stamp_of(std::int64_t revision) const {
  const auto found = containing(revision);
  if (!found) return found.error();
  if (!*found) return std::optional<timestamp>();
  return std::optional(timestamp{(*found)->revisions[static_cast<std::size_t>(revision - (*found)->first)].stamp});
}

result<std::optional<key_value>> value_before(const kv::partition_store& store, const std::string& key, std::int64_t revision) {
  const auto name = stored_name(key);
  return value_in(first_after(store, {name, revision, false}), key, name);
}

}  // namespace kahuna::etcd
