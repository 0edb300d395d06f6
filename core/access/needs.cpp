#include "core/access/needs.hpp"

#include "core/base/key_range.hpp"
#include "core/base/overloaded.hpp"
#include "core/base/test_hooks/planted_bug.hpp"

namespace kahuna::access {

namespace {

constexpr need on_key(right what, std::string_view key) { return {what, range_kind::key, key}; }

constexpr need reading_prefix(std::string_view prefix) {
  return {right::read, prefix.empty() ? range_kind::everything : range_kind::prefix, prefix};
}

// An etcd range's end if it has none.
constexpr std::string_view all_from_there(std::string_view("\0", 1));

// On the longest prefix that all keys of an etcd range share.
need on_range(right what, std::string_view first, std::string_view range_end) {
  if (range_end.empty()) return on_key(what, first);
  const auto prefix = range_end == all_from_there ? std::string_view() : shared_prefix(first, range_end);
  return {what, prefix.empty() ? range_kind::everything : range_kind::prefix, prefix};
}

// A condition on the value reveals the value to a client that tries often enough.
template <class Request>
few_needs needs_of_conditional(const Request& request) {
  const auto writing = on_key(right::write, request.key);
  if (!request.if_value || KAHUNA_PLANTED("access.cmp_needs_no_read")) return writing;
  return {writing, on_key(right::read, request.key)};
}

}  // namespace

few_needs needs_of_one(const kv::set_request& request) { return needs_of_conditional(request); }
few_needs needs_of_one(const kv::get_request& request) { return on_key(right::read, request.key); }
few_needs needs_of_one(const kv::exists_request& request) { return on_key(right::read, request.key); }
few_needs needs_of_one(const kv::delete_request& request) { return needs_of_conditional(request); }
few_needs needs_of_one(const kv::extend_request& request) { return needs_of_conditional(request); }
// The answer reveals the number.
few_needs needs_of_one(const kv::add_request& request) {
  return {on_key(right::write, request.key), on_key(right::read, request.key)};
}
few_needs needs_of_one(const kv::get_by_bucket_request& request) {
  return need{right::read, range_kind::bucket, request.bucket};
}
few_needs needs_of_one(const kv::scan_by_prefix_request& request) { return reading_prefix(request.prefix); }
few_needs needs_of_one(const kv::read_clock_request&) { return {}; }
// Recording a backup needs the right to make one. Only administrators may restore one.
few_needs needs_of_one(const kv::mode_request& request) {
  const need reading_all{right::read};
  const bool is_restoring =
      (request.mode && kv::has_guest(*request.mode)) || request.forgets_history || request.is_about_standby();
  if (!request.mode && !is_restoring && !request.is_about_verification()) return reading_all;
  const need changing{is_restoring ? right::admin : right::operate};
  return request.saved_until != timestamp{} ? few_needs{changing, reading_all} : few_needs{changing};
}
// Only the client that restores may send this: beginning to restore needs the right `admin`.
few_needs needs_of_one(const kv::restore_request&) { return need{right::write}; }
few_needs needs_of_one(const kv::changes_request& request) {
  switch (request.kind) {
    case kv::watched_kind::bucket:
      return need{right::read, range_kind::bucket, request.name};
    case kv::watched_kind::prefix:
      return reading_prefix(request.name);
    default:
      return on_key(right::read, request.name);
  }
}
few_needs needs_of_one(const kv::attach_request& request) { return needs_of_conditional(request); }
// Only its client knows a session's number, and had the rights for all that is attached to it.
few_needs needs_of_one(const kv::renew_request&) { return {}; }
few_needs needs_of_one(const kv::end_session_request&) { return {}; }
// A lock needs the rights of the key with its name. The answer to a claim reveals the holders.
few_needs needs_of_one(const kv::claim_request& request) {
  return {on_key(right::write, kv::lock_name(request.key)), on_key(right::read, kv::lock_name(request.key))};
}
few_needs needs_of_one(const kv::release_request& request) { return on_key(right::write, kv::lock_name(request.key)); }
few_needs needs_of_one(const kv::relock_request& request) { return on_key(right::write, kv::lock_name(request.key)); }
few_needs needs_of_one(const kv::holders_request& request) { return on_key(right::read, kv::lock_name(request.key)); }
few_needs needs_of_one(const kv::require_request& request) { return on_key(right::read, kv::lock_name(request.key)); }
few_needs needs_of_one(const kv::locks_request& request) { return reading_prefix(request.prefix); }
// The list shows the names of keys and locks.
few_needs needs_of_one(const kv::sessions_request& request) { return reading_prefix(request.prefix); }
few_needs needs_of_one(const kv::participant_request&) { return need_of_nodes; }
few_needs needs_of_one(const kv::etcd_watch_request& request) {
  return on_range(right::read, request.first, request.range_end);
}
few_needs needs_of_one(const kv::wanted_lock& lock) {
  return on_key(lock.lock == kv::lock_demand::exclusive ? right::write : right::read, lock.key);
}
few_needs needs_of_one(const kv::script_name& named) {
  if (named.kind == kv::script_name_kind::prefix) return reading_prefix(named.name);
  if (named.kind == kv::script_name_kind::bucket) return need{right::read, range_kind::bucket, named.name};
  if (named.is_read && named.is_written) return {on_key(right::write, named.name), on_key(right::read, named.name)};
  return on_key(named.is_written ? right::write : right::read, named.name);
}
few_needs needs_of_one(const kv::redis_key& named) {
  if (named.is_read && named.is_written) return {on_key(right::write, named.key), on_key(right::read, named.key)};
  return on_key(named.is_written ? right::write : right::read, named.key);
}
few_needs needs_of_one(const kv::named_range& named) {
  const auto wanted = on_range(named.is_written ? right::write : right::read, named.first, named.range_end);
  return named.is_read && named.is_written ? few_needs{wanted, {right::read, wanted.kind, wanted.name}} : wanted;
}
few_needs needs_of_one(kv::etcd_method method) {
  if (method == kv::etcd_method::compact) return need_to_compact;
  return method == kv::etcd_method::lease_leases ? need{right::read} : few_needs{};
}
few_needs needs_of_one(const kv::commit_step&) { return {}; }
few_needs needs_of_one(const kv::commit_with_receipt&) { return {}; }
few_needs needs_of_one(const kv::rollback_step&) { return {}; }

needs needs_of(const routing::membership_command& command) {
  static constexpr need operating{right::operate};
  return std::visit(overloaded{
                        [](const routing::add_member&) { return needs{operating}; },
                        [](const routing::remove_member&) { return needs{operating}; },
                        [](const routing::replace_member&) { return needs{operating}; },
                        [](const routing::join_cluster&) { return needs{need_of_nodes}; },
                        [](const routing::move_member&) { return needs{operating}; },
                        [](const routing::set_history&) { return needs{operating}; },
                        [](const routing::set_leaders&) { return needs{operating}; },
                        [](const routing::set_leader_zone&) { return needs{operating}; },
                        [](const routing::drain_member&) { return needs{operating}; },
                        [](const routing::set_replication_factor&) { return needs{operating}; },
                        [](const routing::change_move&) { return needs{need{right::admin}}; },
                    },
                    command);
}

needs needs_of(const access_command& command, std::string_view asker) {
  static constexpr need administrating{right::admin};
  return std::visit(overloaded{
                        [](const add_user&) { return needs{administrating}; },
                        [](const remove_user&) { return needs{administrating}; },
                        [&](const set_login& own) { return own.name == asker ? needs{} : needs{administrating}; },
                        [](const set_disabled&) { return needs{administrating}; },
                        [](const revoke_certificates&) { return needs{administrating}; },
                        [](const add_role&) { return needs{administrating}; },
                        [](const remove_role&) { return needs{administrating}; },
                        [](const give_role&) { return needs{administrating}; },
                        [](const take_role&) { return needs{administrating}; },
                        [](const give_rights&) { return needs{administrating}; },
                        [](const take_rights&) { return needs{administrating}; },
                        [](const show_access&) { return needs{}; },
                        [](const save_access&) { return needs{administrating}; },
                        [](const restore_access&) { return needs{administrating}; },
                        [](const set_limits&) { return needs{administrating}; },
                        [&](const add_secret& own) { return own.name == asker ? needs{} : needs{administrating}; },
                        [&](const revoke_secret& own) { return own.name == asker ? needs{} : needs{administrating}; },
                        [&](const log_out& own) { return own.name == asker ? needs{} : needs{administrating}; },
                    },
                    command);
}

std::optional<error> why_no_login(const access_command& command, const access_record& record) {
  const auto* wanted = std::get_if<set_login>(&command);
  if (wanted == nullptr || !wanted->login) return std::nullopt;
  const auto* known = find_user(record, wanted->name);
  if (known == nullptr || known->login) return std::nullopt;
  return error{errc::permission_denied, wanted->name +
                                            " logs in by certificate only, and an administrator has to set the first "
                                            "password or secret: user password " +
                                            wanted->name};
}

}  // namespace kahuna::access
