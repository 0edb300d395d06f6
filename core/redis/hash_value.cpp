#include "core/redis/hash_value.hpp"

#include <algorithm>
#include <utility>

namespace kahuna::redis {

hash_value::hash_value(shared_bytes stored, hash_fields fields)
    : stored_(std::move(stored)), fields_(std::move(fields)), size_(fields_.size()), stored_bytes_(stored_.size()) {}

std::optional<shared_bytes> hash_value::find_stored(std::string_view name) const {
  const auto found = std::ranges::lower_bound(fields_, name, {}, &hash_fields::value_type::first);
  return found != fields_.end() && found->first == name ? std::optional(stored_.share(found->second)) : std::nullopt;
}

std::optional<shared_bytes> hash_value::find(std::string_view name) const {
  const auto changed = changes_.find(name);
  return changed != changes_.end() ? changed->second : find_stored(name);
}

void hash_value::merge() {
  if (changes_.empty()) return;
  hash_fields all;
  all.reserve(size_);
  auto old = fields_.begin();
  for (const auto& [name, value] : changes_) {
    for (; old != fields_.end() && old->first <= name; ++old)
      if (old->first != name) all.push_back(*old);
    if (value) all.emplace_back(name, value->view());
  }
  all.insert(all.end(), old, fields_.end());
  stored_ = stored_hash(all);
  fields_ = hash_in(stored_).value();
  changes_.clear();
}

const shared_bytes& hash_value::stored() {
  merge();
  return stored_;
}

const hash_fields& hash_value::fields() {
  merge();
  return fields_;
}

// A field that has come and gone leaves nothing behind, so both maps stay within the size of two hashes.
void hash_value::put(std::string_view name, std::optional<shared_bytes> value) {
  const auto before = find(name);
  size_ = size_ - before.has_value() + value.has_value();
  stored_bytes_ = stored_bytes_ - field_bytes(name, before) + field_bytes(name, value);
  const auto [first, is_new] = undo_.try_emplace(std::string(name));
  // A shared value would keep all of `stored_` beyond the next merge.
  if (is_new && before) first->second = shared_bytes::copy_of(before->view());
  if (!value && !first->second) undo_.erase(first);
  if (value || find_stored(name))
    changes_.insert_or_assign(std::string(name), std::move(value));
  else
    changes_.erase(std::string(name));
}

void hash_value::undo() {
  for (auto& [name, value] : std::exchange(undo_, {})) put(name, std::move(value));
  keep();
}

}  // namespace kahuna::redis
