#include "core/kv/txn/working_set.hpp"

#include <algorithm>

#include "core/kv/mvcc/lock_record.hpp"

namespace kahuna::kv {

std::optional<version> working_key::current() const {
  if (own) return own;
  auto seen = base;
  if (seen && !was_live) seen->is_tombstone = true;
  return seen;
}

result<std::int64_t> working_set::write(const std::string& key, working_key& entry, version effect, bool keeps_session,
                                        std::size_t written_bytes_max) {
  // A key that is set and then deleted is written as both.
  const auto weight = [&](const version& own) {
    return key.size() + own.value.size() + (own.is_tombstone && entry.last_set ? entry.last_set->value.size() : 0);
  };
  const auto bytes = written_bytes - (entry.own ? weight(*entry.own) : 0) + weight(effect);
  if (bytes > written_bytes_max)
    return error{errc::invalid_argument,
                 "what a transaction writes has at most " + std::to_string(written_bytes_max) + " bytes; split it"};
  written_bytes = bytes;
  if (!effect.is_tombstone) {
    const auto& seen = entry.own ? entry.own : entry.base;
    const bool is_new = !seen || effect.revision != seen->revision;  // otherwise it is extended
    if (is_new) entry.keeps_session = keeps_session && (!entry.last_set || entry.keeps_session);
    if (is_new && entry.last_set) effect.revision = entry.last_set->revision;
    if (is_new || entry.last_set) entry.last_set = effect;
  }
  const auto revision = effect.revision;
  entry.own = std::move(effect);
  return revision;
}

result<step_answer> working_set::require(const require_request& request, timestamp stamp) {
  auto& entry = keys.at({request.space, request.key});
  const auto record = lock_record_of(entry.current());
  if (!record) return record.error();
  if (holder_at(*record, request.token, unix_ms(stamp)) == nullptr) return lost_lock(request.key);
  if (std::ranges::find(entry.required, request.token) == entry.required.end()) entry.required.push_back(request.token);
  return step_answer(lock_response{});
}

bool working_set::has_writes() const {
  return std::ranges::any_of(keys, [](const auto& entry) { return entry.second.own.has_value(); });
}

void working_set::drop_writes() {
  for (auto& [name, entry] : keys) {
    entry.own.reset();
    entry.last_set.reset();
  }
  written_bytes = 0;
}

std::vector<intended_write> working_set::written_at(partition_id partition) const {
  std::vector<intended_write> writes;
  for (const auto& [name, entry] : keys) {
    if (entry.partition != partition || !entry.own) continue;
    // A key that was set and then deleted has had its revision: the tombstone stands before it, as always.
    if (entry.own->is_tombstone && entry.last_set) writes.push_back({name.first, name.second, *entry.last_set, false, false});
    const bool is_extended_only = !entry.own->is_tombstone && !entry.last_set;
    writes.push_back({name.first, name.second, *entry.own, is_extended_only, entry.keeps_session});
  }
  return writes;
}

wanted_keys wanted_by(const transaction_step& step) {
  wanted_keys wanted;
  for_each_keyed(step, [&]<class Request>(const Request& request) {
    if (is_of_history(request)) return;
    auto& known = wanted[{request.space, request.key}];
    known.lock = std::max(known.lock, demand_of(request));
    auto use = value_bytes_wanted(request) != 0 ? value_use::needed : value_use::none;
    if constexpr (std::is_same_v<Request, redis_key>) use = value_use::none;
    if constexpr (std::is_same_v<Request, wanted_lock>) use = is_commit(step) ? value_use::none : value_use::ahead;
    // The answer to a lone get has no limit.
    if constexpr (std::is_same_v<Request, get_request>)
      if (!known.is_written && !std::holds_alternative<get_request>(step)) use = value_use::returned;
    if constexpr (requires { requires Request::row.is_write; }) known.is_written = true;
    known.use = std::max(known.use, use);
  });
  return wanted;
}

bool prevents_commit(const step_answer& answer, const delete_request* deletion) {
  const auto is_done = [](const auto& one) {
    if constexpr (requires { one.is_done(); })
      return one.is_done();
    else
      return true;
  };
  if (std::visit(is_done, answer)) return false;
  const bool is_absent = deletion != nullptr && std::get<delete_response>(answer).revision == no_revision;
  return !is_absent || !conditions_hold(*deletion, nullptr);
}

version stamped(const intended_write& write, timestamp committed) {
  auto v = write.version;
  if (!write.keeps_created) v.created = committed;
  // Reads as of earlier moments have seen the version live, so it ends after them.
  if (write.keeps_created && v.expires_at_ms != 0) v.expires_at_ms = std::max(v.expires_at_ms, unix_ms(committed) + 1);
  v.modified = committed;
  return v;
}

}  // namespace kahuna::kv
