#include "persistence/backup/difference.hpp"

#include <algorithm>
#include <utility>

#include "core/base/test_hooks/planted_bug.hpp"

namespace kahuna::backup {

difference_reader::difference_reader(key_source wanted, key_source present, std::uint64_t now_ms, comparison_rules rules)
    : wanted_{std::move(wanted)}, present_{std::move(present)}, now_ms_(now_ms), rules_(rules) {}

std::optional<error> difference_reader::advance(side& one) {
  auto next = one.next();
  if (!next) return next.error();
  one.key = *next;
  return std::nullopt;
}

bool difference_reader::is_over() const {
  const bool has_wanted = wanted_.key != nullptr, has_present = present_.key != nullptr;
  return KAHUNA_PLANTED("difference.last_key_skipped") ? !has_wanted || !has_present : !has_wanted && !has_present;
}

bool difference_reader::is_equal(const kv::listed_key& wanted, const kv::listed_key& present) const {
  if (present.is_of_session || wanted.value != present.value) return false;
  const auto [sooner, later] = std::minmax(wanted.expires_at_ms, present.expires_at_ms);
  return sooner == 0 ? later == 0 : later - sooner <= rules_.expiry_tolerance_ms;
}

// Copies only what differs. One of the keys may be missing.
std::optional<difference> difference_reader::compare(const kv::listed_key* wanted, const kv::listed_key* present) {
  ++compared_;
  // The program of a session sets its keys itself, and relies on them.
  const bool may_replace = wanted != nullptr && rules_.replaces_keys_of_sessions;
  if ((wanted != nullptr && wanted->is_of_session) || (present != nullptr && present->is_of_session && !may_replace)) {
    ++of_sessions_;
    return std::nullopt;
  }
  if (wanted != nullptr && is_absent(*wanted)) {
    ++expired_;
    // A key whose life was only prolonged since then is in use.
    const bool is_renewed = present != nullptr && present->revision == wanted->revision && present->value == wanted->value;
    if (rules_.skips_expired || is_renewed) return std::nullopt;
    wanted = nullptr;
  }
  if (present != nullptr && is_absent(*present)) present = nullptr;
  if (wanted == nullptr && present == nullptr) return std::nullopt;
  if (wanted != nullptr && present != nullptr && is_equal(*wanted, *present)) return std::nullopt;
  difference found;
  if (wanted != nullptr) found.wanted = *wanted;
  if (present != nullptr) found.present = *present;
  return found;
}

result<std::optional<difference>> difference_reader::next() {
  for (auto* one : {&wanted_, &present_})
    if (!std::exchange(one->has_begun, true))
      if (auto failure = advance(*one)) return *failure;
  while (!is_over()) {
    const int order = wanted_.key == nullptr ? 1 : present_.key == nullptr ? -1 : wanted_.key->key.compare(present_.key->key);
    auto found = compare(order <= 0 ? wanted_.key : nullptr, order >= 0 ? present_.key : nullptr);
    if (order <= 0)
      if (auto failure = advance(wanted_)) return *failure;
    if (order >= 0)
      if (auto failure = advance(present_)) return *failure;
    if (found) return found;
  }
  return std::optional<difference>();
}

kv::write_request write_for(const difference& what) {
  std::optional<std::int64_t> revision = what.present ? what.present->revision : kv::no_revision;
  if (KAHUNA_PLANTED("undo.condition_left_out")) revision.reset();
  if (!what.wanted) return kv::delete_request{.key = what.key(), .if_revision = revision};
  return kv::set_request{.key = what.key(),
                         .value = what.wanted->value,
                         .if_revision = revision,
                         .restored = kv::restored_version{what.wanted->revision + 1, what.wanted->expires_at_ms}};
}

kv::listed_key restored(const difference& what) {
  if (!what.wanted) return {.key = what.key()};
  auto key = *what.wanted;
  if (!KAHUNA_PLANTED("restore.revision_goes_back")) key.revision += revisions_ahead;
  return key;
}

}  // namespace kahuna::backup
