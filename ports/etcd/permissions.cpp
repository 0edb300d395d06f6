#include "ports/etcd/permissions.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "core/etcd/key_state.hpp"

namespace kahuna::ports::etcd {

namespace {

// As a range's key it is the first of all, and as its end it means that there is none.
const std::string unbounded(1, '\0');

std::optional<access::grant> grant_on(access::right what, const std::string& key, const std::string& range_end) {
  if (range_end.empty()) return access::grant{what, access::range_kind::key, key};
  if (key <= unbounded && range_end == unbounded) return access::grant{what};
  if (range_end == kahuna::etcd::end_of_prefix(key)) return access::grant{what, access::range_kind::prefix, key};
  return std::nullopt;
}

permission_type type_with_only(access::right what) {
  return what == access::right::read ? permission_type::read : permission_type::write;
}

}  // namespace

std::vector<permission> permissions_of(const access::role& role) {
  std::map<std::pair<std::string, std::string>, permission_type> by_range;
  for (const auto& [what, kind, name] : role.grants) {
    if ((what != access::right::read && what != access::right::write) || kind == access::range_kind::bucket) continue;
    const std::pair range(name.empty() ? unbounded : name,
                          kind == access::range_kind::key ? std::string() : kahuna::etcd::end_of_prefix(name));
    if (const auto [known, is_new] = by_range.emplace(range, type_with_only(what)); !is_new)
      known->second = permission_type::read_write;
  }
  std::vector<permission> all;
  all.reserve(by_range.size());
  for (const auto& [range, type] : by_range) all.push_back({type, range.first, range.second});
  return all;
}

std::variant<std::vector<access::access_command>, status> commands_to_permit(const access::role& role, const std::string& key,
                                                                             const std::string& range_end,
                                                                             std::optional<permission_type> type) {
  std::vector<access::grant> given, taken;
  for (const auto what : {access::right::read, access::right::write}) {
    const auto grant = grant_on(what, key, range_end);
    if (!grant)
      return status{grpc_code::unimplemented,
                    "rights are on a key, a prefix or all keys, and this range is none of them; use "
                    "--prefix, or kahuna-cli grant read, write on prefix PREFIX to " +
                        role.name};
    if (type == permission_type::read_write || type == type_with_only(what))
      given.push_back(*grant);
    else if (std::ranges::binary_search(role.grants, *grant))
      taken.push_back(*grant);
  }
  if (type && given.empty()) return refused(kahuna::etcd::failure::malformed);
  if (!type && taken.empty())
    return status{grpc_code::failed_precondition, "etcdserver: permission is not granted to the role"};
  // Kahuna would revoke the narrower grant too, and etcd would keep it.
  for (const auto& wide : taken)
    for (const auto& held : role.grants)
      if (held != wide && access::covers(wide, held))
        return status{grpc_code::unimplemented, "the role would also lose \"" + access::text_of(held) +
                                                    "\"; if that is intended, use kahuna-cli revoke " + access::text_of(wide) +
                                                    " from " + role.name};
  // If the second command fails, the role has too few rights rather than too many.
  std::vector<access::access_command> commands;
  if (!taken.empty()) commands.emplace_back(access::take_rights{std::move(taken), role.name});
  if (!given.empty()) commands.emplace_back(access::give_rights{std::move(given), role.name});
  return commands;
}

}  // namespace kahuna::ports::etcd
