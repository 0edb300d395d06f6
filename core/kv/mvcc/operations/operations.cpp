#include "core/kv/mvcc/operations/operations.hpp"

#include <algorithm>
#include <utility>

#include "core/base/text/units.hpp"

namespace kahuna::kv {

namespace {

get_response found_version(const version& v) {
  return {true, v.revision, v.value, v.expires_at_ms, v.modified, v.is_of_session};
}

// Reads digits, after a minus sign if negative; an absent key counts as 0.
std::optional<std::int64_t> number_in(const version* live) {
  if (live == nullptr) return 0;
  return parse_whole<std::int64_t>(live->value.view());
}

}  // namespace

get_response evaluate(const get_request&, const std::optional<version>& newest, std::uint64_t now_ms) {
  const auto* live = live_version(newest, now_ms);
  return live != nullptr ? found_version(*live) : get_response{};
}

exists_response evaluate(const exists_request& request, const std::optional<version>& newest, std::uint64_t now_ms) {
  const auto* live = live_version(newest, now_ms);
  if (live == nullptr) return {.revision = request.with_last_revision && newest ? newest->revision : no_revision};
  return {true, live->revision, live->expires_at_ms, live->modified};
}

get_response answer_from_history(const std::optional<version>& found) { return found ? found_version(*found) : get_response{}; }

write_decision<set_response> evaluate(const set_request& request, const std::optional<version>& newest, timestamp stamp) {
  const auto* live = live_version(newest, unix_ms(stamp));
  if (!conditions_hold(request, live)) return {{false, live != nullptr ? live->revision : no_revision, {}}, std::nullopt};

  auto next = next_version(newest, stamp);
  next.expires_at_ms = expiry_from(request.lifetime_ms(), stamp);
  if (request.restored) {
    next.revision = std::max(next.revision, request.restored->revision_min);
    next.expires_at_ms = request.restored->expires_at_ms;
  }
  next.value = request.value;
  return {{true, next.revision, stamp}, std::move(next)};
}

write_decision<set_response> evaluate(const set_keeping_lifetime& request, const std::optional<version>& newest,
                                      timestamp stamp) {
  auto decision = evaluate(static_cast<const set_request&>(request), newest, stamp);
  const auto* live = live_version(newest, unix_ms(stamp));
  if (!decision.effect || live == nullptr) return decision;
  decision.effect->expires_at_ms = live->expires_at_ms;
  decision.effect->is_of_session = live->is_of_session;
  decision.keeps_session = true;
  return decision;
}

write_decision<delete_response> evaluate(const delete_request& request, const std::optional<version>& newest, timestamp stamp) {
  const auto* live = live_version(newest, unix_ms(stamp));
  if (live == nullptr) return {};
  if (!conditions_hold(request, live)) return {{false, live->revision, {}}, std::nullopt};

  // The tombstone has the revision of the deleted version, and is stored before it, so deleting does not raise the revision.
  version tombstone;
  tombstone.revision = live->revision;
  tombstone.is_tombstone = true;
  tombstone.created = tombstone.modified = stamp;
  return {{true, live->revision, stamp}, std::move(tombstone)};
}

write_decision<extend_response> evaluate(const extend_request& request, const std::optional<version>& newest, timestamp stamp) {
  const auto* live = live_version(newest, unix_ms(stamp));
  if (live == nullptr) return {};
  if (!conditions_hold(request, live)) return {{false, live->revision, {}}, std::nullopt};

  // The same version with another expiry. `created` stays, so that open read views still see it.
  version extended = *live;
  extended.modified = stamp;
  extended.expires_at_ms = expiry_from(request.lifetime_ms(), stamp);
  return {{true, extended.revision, stamp}, std::move(extended)};
}

write_decision<add_response> evaluate(const add_request& request, const std::optional<version>& newest, timestamp stamp) {
  const auto* live = live_version(newest, unix_ms(stamp));
  const auto revision = live != nullptr ? live->revision : no_revision;
  const auto before = number_in(live);
  if (!before) return {{false, revision, {}, 0}, std::nullopt, not_a_number(request)};

  std::int64_t sum = 0;
  const bool is_beyond_64_bits = __builtin_add_overflow(*before, request.amount, &sum);
  if (is_beyond_64_bits || (request.max && sum > *request.max) || (request.min && sum < *request.min))
    return {{false, revision, {}, *before}, std::nullopt};

  auto next = next_version(newest, stamp);
  next.expires_at_ms = live != nullptr ? live->expires_at_ms : 0;
  next.value = std::to_string(sum);
  next.is_of_session = live != nullptr && live->is_of_session;
  return {{true, next.revision, stamp, sum}, std::move(next), {}, live != nullptr};
}

error not_a_number(const add_request& request) {
  return {errc::invalid_argument, "key " + request.key + " holds no whole number of 64 bits; set it to one first"};
}

}  // namespace kahuna::kv
