#include "persistence/backup/derived_changes.hpp"

#include <utility>

#include "persistence/backup/etcd_keys.hpp"

namespace kahuna::backup {

namespace {

// One of the keys may be missing. nullopt: the key is unchanged.
std::optional<key_record> change_between(const kv::listed_key* saved, const kv::listed_key* present) {
  if (present == nullptr) return key_record{.what = key_event::deleted, .key = saved->key, .revision = saved->revision};
  // A key that the cluster has forgotten counts its revisions anew, so the values are compared too.
  if (saved == nullptr || saved->revision != present->revision || saved->value != present->value ||
      saved->is_of_session != present->is_of_session)
    return record_of(*present);
  if (saved->expires_at_ms == present->expires_at_ms) return std::nullopt;
  return key_record{
      .what = key_event::extended, .key = saved->key, .revision = saved->revision, .expires_at_ms = present->expires_at_ms};
}

std::optional<error> derive_changes(const key_source& saved, const key_source& present,
                                    const std::function<std::optional<error>(key_record)>& take) {
  auto then = saved();
  auto now = present();
  for (;;) {
    if (!then) return then.error();
    if (!now) return now.error();
    if (*then == nullptr && *now == nullptr) return std::nullopt;
    const int order = *then == nullptr ? 1 : *now == nullptr ? -1 : (*then)->key.compare((*now)->key);
    if (auto change = change_between(order <= 0 ? *then : nullptr, order >= 0 ? *now : nullptr))
      if (auto failure = take(std::move(*change))) return failure;
    if (order <= 0) then = saved();
    if (order >= 0) now = present();
  }
}

}  // namespace

key_source keys_among(key_source keys, range_set ranges) {
  return [keys = std::move(keys), ranges = std::move(ranges)]() -> result<const kv::listed_key*> {
    while (!ranges.empty()) {
      auto next = keys();
      if (!next || *next == nullptr || is_among(ranges, (*next)->key)) return next;
      if ((*next)->key > ranges.back().from) break;
    }
    return nullptr;
  };
}

std::optional<error> put_derived_changes(file_writer& lines, const file_head& head, const key_source& saved,
                                         const key_source& present) {
  return derive_changes(saved, present, [&](key_record change) {
    change.modified = head.as_of;
    return lines.put(file_line(std::move(change)));
  });
}

std::optional<error> put_derived_etcd_changes(file_writer& lines, const file_head& head, key_source saved, key_source present) {
  const auto put = [&](key_record change) {
    const bool is_set = change.what == key_event::set;
    auto record = is_set ? record_in(listed(change)) : kv::etcd_record{.key = change.key};
    record.mod_revision = is_set ? change.revision : head.etcd_revision;
    record.modified = head.as_of.value;
    return lines.put(file_line(std::move(record)));
  };
  return derive_changes(with_all_that_is_restored(std::move(saved)), with_all_that_is_restored(std::move(present)), put);
}

}  // namespace kahuna::backup
