#include "core/access/secret_uses.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace kahuna::access {

namespace {

std::pair<std::string_view, std::uint64_t> secret_of(const secret_use& use) { return {use.user, use.since_ms}; }

}  // namespace

const secret_use* find_use(const secret_uses& uses, std::string_view user, std::uint64_t since_ms) {
  const std::pair secret(user, since_ms);
  const auto found = std::ranges::lower_bound(uses.latest, secret, {}, secret_of);
  return found != uses.latest.end() && secret_of(*found) == secret ? &*found : nullptr;
}

void merge(secret_uses& into, const secret_uses& other) {
  if (into.noted_since_ms == 0 || (other.noted_since_ms != 0 && other.noted_since_ms < into.noted_since_ms))
    into.noted_since_ms = other.noted_since_ms;
  into.record_version = std::max(into.record_version, other.record_version);
  auto& all = into.latest;
  all.insert(all.end(), other.latest.begin(), other.latest.end());
  // The latest use of a secret comes first, and stays.
  std::ranges::sort(all, [](const secret_use& a, const secret_use& b) {
    return std::tie(a.user, a.since_ms, b.used_at_ms) < std::tie(b.user, b.since_ms, a.used_at_ms);
  });
  const auto is_same = [](const secret_use& a, const secret_use& b) { return secret_of(a) == secret_of(b); };
  all.erase(std::unique(all.begin(), all.end(), is_same), all.end());
}

void keep_secrets_of(const access_record& record, secret_uses& uses) {
  std::erase_if(uses.latest, [&](const secret_use& use) {
    const auto* holder = find_user(record, use.user);
    return holder == nullptr || !has_secret(*holder) || !holder->has_login_of(use.since_ms);
  });
}

bool has_secret(const user& of) { return of.login && of.login->cost == 0; }

}  // namespace kahuna::access
