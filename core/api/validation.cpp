#include "core/api/validation.hpp"

#include <string>

#include "core/routing/partition_map.hpp"

namespace kahuna::kv {

namespace {

// Leaves room for all later revisions.
constexpr std::int64_t revision_restored_max = std::int64_t{1} << 60;

error invalid(std::string message) { return {errc::invalid_argument, std::move(message)}; }

// What any key may be, reserved ones too.
std::optional<error> validate_bytes(std::string_view name, std::string_view what) {
  if (name.empty()) return invalid(std::string(what) + " is empty; give 1 to " + std::to_string(key_bytes_max) + " bytes");
  if (name.size() > key_bytes_max)
    return invalid(std::string(what) + " has " + std::to_string(name.size()) + " bytes; at most " +
                   std::to_string(key_bytes_max) + " are allowed");
  if (name.find('\0') != std::string_view::npos)
    return invalid(std::string(what) + " contains a NUL byte, which no key may contain");
  return std::nullopt;
}

std::optional<error> validate_expiry(std::int64_t expires_ms) {
  if (expires_ms < 0 || expires_ms > expires_ms_max)
    return invalid("expiry " + std::to_string(expires_ms) + " ms is out of range; it must be 0 (none) to " +
                   std::to_string(expires_ms_max));
  return std::nullopt;
}

// Of a request that takes a number or a duration.
template <class Request>
std::optional<error> validate_lifetime(const Request& r) {
  return validate_expiry(r.lifetime_ms());
}

std::optional<error> validate_restored_revision(std::int64_t revision, std::int64_t min) {
  if (revision >= min && revision <= revision_restored_max) return std::nullopt;
  return invalid("revision " + std::to_string(revision) + " is out of range; it must be " + std::to_string(min) + " to " +
                 std::to_string(revision_restored_max));
}

// Ephemeral keys keep no history that a moment could be found in.
std::optional<error> validate_moment(timestamp as_of, durability space) {
  if (as_of != timestamp{} && space == durability::ephemeral)
    return invalid("ephemeral keys can't be read as of a moment; only persistent ones keep their history");
  return std::nullopt;
}

// A bound may be a little longer than a key.
std::optional<error> validate_held(const std::optional<key_range>& held) {
  if (!held || std::max(held->from.size(), held->to.size()) <= 2 * key_bytes_max) return std::nullopt;
  return invalid("a bound of the keys whose history is held has more than " + std::to_string(2 * key_bytes_max) + " bytes; shorten it");
}

// Those that set, delete and extend have in common.
template <class Request>
std::optional<error> validate_conditions(const Request& r, const limits& bounds) {
  if (r.if_value)
    if (auto e = validate_value(*r.if_value, "cmp value", bounds)) return e;
  if (r.if_revision && *r.if_revision < no_revision)
    return invalid("cmprev " + std::to_string(*r.if_revision) + " is out of range; it must be -1 (absent) or more");
  return std::nullopt;
}

struct validator {
  const limits& bounds;

  std::optional<error> operator()(const set_request& r) const {
    if (auto e = validate_name(r.key, "key")) return e;
    if (auto e = validate_value(r.value, "value", bounds)) return e;
    if (r.if_absent && r.if_present) return invalid("nx and xx contradict each other; give one of them");
    if (auto e = validate_conditions(r, bounds)) return e;
    if (auto e = validate_restored(r)) return e;
    return validate_lifetime(r);
  }

  std::optional<error> validate_restored(const set_request& r) const {
    if (!r.restored) return std::nullopt;
    if (r.space == durability::ephemeral) return invalid("an ephemeral key can't be restored; restore it as a persistent one");
    if (r.lifetime_ms() != 0) return invalid("a restored key has its own expiry; leave out the other one");
    return validate_restored_revision(r.restored->revision_min, 0);
  }

  std::optional<error> operator()(const get_request& r) const {
    if (auto e = validate_name(r.key, "key")) return e;
    if (r.at_revision && *r.at_revision < 0)
      return invalid("revision " + std::to_string(*r.at_revision) + " is out of range; it must be 0 or more");
    if (r.at_revision && r.as_of != timestamp{})
      return invalid("a revision and a moment contradict each other; give one of them");
    return validate_moment(r.as_of, r.space);
  }

  std::optional<error> operator()(const exists_request& r) const {
    if (auto e = validate_name(r.key, "key")) return e;
    if (auto e = validate_held(r.held)) return e;
    return validate_moment(r.as_of, r.space);
  }
  std::optional<error> operator()(const delete_request& r) const {
    if (auto e = validate_name(r.key, "key")) return e;
    return validate_conditions(r, bounds);
  }
  std::optional<error> operator()(const add_request& r) const {
    if (r.min && r.max && *r.min > *r.max) return invalid("min is above max, so nothing could be added; correct one of them");
    return validate_name(r.key, "key");
  }

  std::optional<error> operator()(const extend_request& r) const {
    if (auto e = validate_name(r.key, "key")) return e;
    if (auto e = validate_conditions(r, bounds)) return e;
    return validate_lifetime(r);
  }

  template <class List>
  std::optional<error> validate_list(const List& r, std::string_view name, std::string_view what) const {
    if (auto e = validate_name(name, what)) return e;
    return validate_bounds(r);
  }
  template <class List>
  static std::optional<error> validate_bounds(const List& r) {
    if constexpr (requires { r.before; })
      if (auto e = r.before.empty() ? std::nullopt : validate_bytes(r.before, "before")) return e;
    return r.after.empty() ? std::nullopt : validate_bytes(r.after, "after");
  }
  std::optional<error> operator()(const get_by_bucket_request& r) const {
    if (auto e = validate_list(r, r.bucket, "bucket")) return e;
    return validate_moment(r.as_of, r.space);
  }
  // Every key starts with an empty prefix.
  std::optional<error> operator()(const scan_by_prefix_request& r) const {
    return r.prefix.empty() ? validate_bounds(r) : validate_list(r, r.prefix, "prefix");
  }
  std::optional<error> operator()(const read_clock_request& r) const { return validate_held(r.held); }
  std::optional<error> operator()(const mode_request& r) const {
    if (r.mode && r.is_about_standby()) return error{errc::invalid_argument, "a step of a standby decides the mode; leave the mode out"};
    if (!r.verified || r.verified->differing.size() <= verification_result::differing_max) return std::nullopt;
    return error{errc::invalid_argument, "the result names more nodes than a partition has replicas; name only those that differ"};
  }
  std::optional<error> operator()(const restore_request& r) const {
    for (const auto& key : r.keys) {
      if (auto e = validate_name(key.key, "key")) return e;
      if (auto e = validate_value(key.value, "value", bounds)) return e;
      if (auto e = validate_restored_revision(key.revision, no_revision)) return e;
    }
    return std::nullopt;
  }

  // --- changes, sessions and locks
  std::optional<error> operator()(const changes_request& r) const {
    if (r.kind == watched_kind::lock && r.space == durability::ephemeral) return invalid("locks are persistent; watch them without ephemeral");
    if (r.kind == watched_kind::lock && r.space == durability::etcd) return invalid("locks of etcd's clients are keys; watch them by their prefix");
    if (r.wait_ms > changes_wait_ms_max)
      return invalid("a wait of " + std::to_string(r.wait_ms) + " ms is out of range; it must be 0 to " + std::to_string(changes_wait_ms_max));
    if (!r.except.empty() && (r.kind != watched_kind::prefix || r.space != durability::persistent))
      return invalid("only a watch of a prefix of persistent keys can leave out ranges");
    if (r.except.size() > excepted_ranges_max || !std::ranges::is_sorted(r.except, {}, &key_range::from))
      return invalid("a watch can leave out up to " + std::to_string(excepted_ranges_max) + " ranges, in rising order");
    if (r.kind == watched_kind::prefix && r.name.empty()) return std::nullopt;
    constexpr std::string_view kinds[] = {"key", "bucket", "prefix", "lock"};
    return validate_name(r.name, kinds[static_cast<std::size_t>(r.kind)]);
  }
  std::optional<error> validate_session(const session_reference& session) const {
    if (session.number == 0) return invalid("a session's number is random, and not 0");
    if (session.ttl_ms < session_ttl_ms_min || session.ttl_ms > session_ttl_ms_max)
      return invalid("a session's TTL of " + std::to_string(session.ttl_ms) + " ms is out of range; it must be " +
                     std::to_string(session_ttl_ms_min) + " to " + std::to_string(session_ttl_ms_max));
    return std::nullopt;
  }
  std::optional<error> operator()(const attach_request& r) const {
    if (r.space == durability::ephemeral) return invalid("an ephemeral key can't belong to a session; give it an expiry, or make it persistent");
    if (r.lifetime_ms() != 0) return invalid("a key that belongs to a session has no expiry of its own; give one of the two");
    if (r.restored) return invalid("a key of a session can't be restored; its program sets it again");
    if (auto e = (*this)(static_cast<const set_request&>(r))) return e;
    return validate_session(r.session);
  }
  std::optional<error> operator()(const renew_request& r) const { return validate_session(r.session); }
  std::optional<error> operator()(const end_session_request& r) const { return validate_session(r.session); }

  std::optional<error> validate_lock(std::string_view key) const {
    if (!is_lock_key(key)) return invalid("a lock's record stands under " + std::string(lock_prefix) + " and the lock's name");
    return validate_name(lock_name(key), "lock");
  }
  std::optional<error> operator()(const claim_request& r) const {
    if (auto e = validate_lock(r.key)) return e;
    if (auto e = validate_session(r.session)) return e;
    if (r.number == 0 || r.number < r.floor) return invalid("a session's claims are numbered from 1, and none is below its floor");
    if (r.mode == claim_mode::counted && (r.places == 0 || r.places > lock_places_max))
      return invalid("a lock of " + std::to_string(r.places) + " places is out of range; it must be 1 to " + std::to_string(lock_places_max));
    if (r.wait_ms > changes_wait_ms_max)
      return invalid("a wait of " + std::to_string(r.wait_ms) + " ms is out of range; it must be 0 to " + std::to_string(changes_wait_ms_max));
    if (r.delay_ms > lock_delay_ms_max)
      return invalid("a delay of " + std::to_string(r.delay_ms) + " ms is out of range; it must be 0 to " + std::to_string(lock_delay_ms_max));
    if (r.note.size() > lock_note_bytes_max)
      return invalid("the note has " + std::to_string(r.note.size()) + " bytes; at most " + std::to_string(lock_note_bytes_max) + " are allowed");
    return validate_expiry(r.expires_ms);
  }
  std::optional<error> operator()(const release_request& r) const {
    if (r.token == timestamp{} && (r.session == 0 || r.number == 0)) return invalid("name the lock's token, or the claim that is taken back");
    return validate_lock(r.key);
  }
  std::optional<error> operator()(const relock_request& r) const {
    if (auto e = validate_lock(r.key)) return e;
    if (r.expires_ms == 0) return invalid("a lock can be extended only by 1 ms or more; to end it, unlock it");
    return validate_expiry(r.expires_ms);
  }
  std::optional<error> operator()(const holders_request& r) const { return validate_lock(r.key); }
  std::optional<error> operator()(const require_request& r) const { return validate_lock(r.key); }
  // Every name starts with an empty prefix.
  std::optional<error> operator()(const locks_request& r) const {
    return r.prefix.empty() ? validate_bounds(r) : validate_list(r, r.prefix, "prefix");
  }
  std::optional<error> operator()(const sessions_request& r) const {
    return r.prefix.empty() ? std::nullopt : validate_name(r.prefix, "prefix");
  }

  std::optional<error> operator()(const commit_step&) const { return std::nullopt; }
  std::optional<error> operator()(const commit_with_receipt& r) const {
    if (!r.receipt.empty() && r.receipt.size() <= receipt_bytes_max) return std::nullopt;
    return invalid("a receipt has 1 to " + std::to_string(receipt_bytes_max) + " bytes, not " + std::to_string(r.receipt.size()));
  }
  std::optional<error> operator()(const rollback_step&) const { return std::nullopt; }
  std::optional<error> operator()(const wanted_lock& r) const {
    if (auto e = validate_name(r.key, "key")) return e;
    if (r.lock == lock_demand::none) return invalid("key " + r.key + " is to be locked shared or exclusive");
    return std::nullopt;
  }
  std::optional<error> operator()(const lock_step& r) const {
    if (r.locks.empty() || r.locks.size() > locks_max)
      return invalid("a transaction locks 1 to " + std::to_string(locks_max) + " keys at once, not " + std::to_string(r.locks.size()));
    for (const auto& wanted : r.locks)
      if (auto e = (*this)(wanted)) return e;
    return std::nullopt;
  }
  template <class Operations>
  std::optional<error> validate_several(const Operations& operations) const {
    if (operations.empty() || operations.size() > operations_max)
      return invalid("a step has 1 to " + std::to_string(operations_max) + " operations, not " + std::to_string(operations.size()));
    for (const auto& operation : operations)
      if (auto e = std::visit(*this, operation)) return e;
    const auto bytes_max = 2 * bounds.value_bytes_max + step_bytes_above_values;
    if (payload_bytes(operations) <= bytes_max) return std::nullopt;
    return invalid("the operations of a step have at most " + std::to_string(bytes_max) + " bytes together; make it several steps");
  }
  std::optional<error> validate_present(const std::vector<step_operation>& operations) const {
    for (const auto& operation : operations) {
      const auto* get = std::get_if<get_request>(&operation);
      const auto* exists = std::get_if<exists_request>(&operation);
      const bool is_of_history = (get != nullptr && (get->at_revision || get->as_of != timestamp{})) ||
                                 (exists != nullptr && exists->as_of != timestamp{});
      if (is_of_history) return invalid("history is read in steps of its own, not in one of several operations");
    }
    return validate_several(operations);
  }
  std::optional<error> operator()(const several_step& r) const { return validate_present(r.operations); }
  std::optional<error> operator()(const run_and_commit_step& r) const { return validate_present(r.operations); }
  // What is wrong within the text shows when it is compiled.
  std::optional<error> operator()(const script_step& r) const {
    if (r.text.size() > script_text_bytes_max)
      return invalid("the script has " + std::to_string(r.text.size()) + " bytes; at most " + std::to_string(script_text_bytes_max) +
                     " are allowed, so pass long values as parameters");
    if (r.parameters.size() > script_parameters_max)
      return invalid("the script has " + std::to_string(r.parameters.size()) + " parameters; at most " +
                     std::to_string(script_parameters_max) + " are allowed");
    std::size_t bytes = 0;
    for (const auto& parameter : r.parameters) {
      if (auto e = validate_value(parameter.value, "a parameter", bounds)) return e;
      bytes += parameter.name.size() + parameter.value.size();
    }
    if (bytes <= bounds.transaction_bytes_max()) return std::nullopt;
    return invalid("the parameters of a script have at most " + std::to_string(bounds.transaction_bytes_max()) +
                   " bytes together; split the script");
  }
  std::optional<error> operator()(const redis_step& r) const {
    if (r.commands.size() > redis_commands_max) return invalid("a step has at most " + std::to_string(redis_commands_max) + " commands; split it");
    for (const auto& command : r.commands)
      if (command.words.empty() || command.words.size() > redis_words_max)
        return invalid("a command has 1 to " + std::to_string(redis_words_max) + " words, not " + std::to_string(command.words.size()));
    for (const auto& named : r.keys)
      if (auto e = validate_name(named.key, "key")) return e;
    const auto bytes_max = 2 * bounds.value_bytes_max + step_bytes_above_values;
    if (payload_bytes(r) <= bytes_max) return std::nullopt;
    return invalid("the commands and keys of a transaction take at most " + std::to_string(bytes_max) + " bytes together; split it");
  }
  std::optional<error> operator()(const write_and_commit_step& r) const { return validate_several(r.writes); }
  std::optional<error> operator()(const transaction_request& r) const {
    if (r.transaction.timeout_ms == 0 || r.transaction.timeout_ms > transaction_timeout_ms_max)
      return invalid("transaction timeout " + std::to_string(r.transaction.timeout_ms) +
                     " ms is out of range; it must be 1 to " + std::to_string(transaction_timeout_ms_max));
    if ((r.transaction.id.number >> 63) != 0) return invalid("a transaction's number must be below 2^63");
    if (r.number == 0) return invalid("steps of a transaction are numbered from 1");
    if (r.number != 1 && is_whole(r.step))
      return invalid("a script, or a list of operations that commits, is a transaction of its own; run it outside this one");
    return std::visit(*this, r.step);
  }
  std::optional<error> operator()(const participant_request&) const { return std::nullopt; }
  // --- of etcd's clients, who compare the text
  std::optional<error> validate_message(const shared_bytes& message, std::size_t besides_request = 0) const {
    if (message.size() <= bounds.value_bytes_max + etcd_bytes_besides_value + besides_request) return std::nullopt;
    return invalid("etcdserver: request is too large");
  }
  // A record has a little more than the request that wrote it.
  std::optional<error> operator()(const etcd_write_request& r) const {
    return validate_message(r.message, r.method == etcd_method::replace ? 256 : 0);
  }
  std::optional<error> operator()(const etcd_read_request& r) const { return validate_message(r.message); }
  std::optional<error> operator()(const etcd_watch_request& r) const {
    if (r.first.empty()) return invalid("etcdserver: key is not provided");
    if (r.from < 0 || r.until < 0) return invalid("a revision to watch from or up to is 0 or more");
    if (r.wait_ms <= changes_wait_ms_max) return std::nullopt;
    return invalid("a wait of " + std::to_string(r.wait_ms) + " ms is out of range; it must be 0 to " + std::to_string(changes_wait_ms_max));
  }
};

// Kahuna's own operations on keys of etcd's clients.
std::optional<error> validate_in_etcd(const operation& op) {
  constexpr std::string_view other = "; ask for it as an etcd client";
  if (const auto* asked = std::get_if<transaction_request>(&op)) {
    bool is_any = space_of(op) == durability::etcd;
    for_each_keyed(asked->step, [&](const auto& request) { is_any = is_any || request.space == durability::etcd; });
    return is_any ? std::optional(invalid("transactions have no keys of etcd's clients; ask for a txn as an etcd client")) : std::nullopt;
  }
  if (space_of(op) != durability::etcd) return std::nullopt;
  return std::visit(
      [&](const auto& r) -> std::optional<error> {
        using request_type = std::decay_t<decltype(r)>;
        if constexpr (std::is_same_v<request_type, extend_request> || std::is_same_v<request_type, add_request> ||
                      std::is_same_v<request_type, attach_request>)
          return invalid("keys of etcd's clients have no " + std::string(request_type::row.name) + std::string(other));
        if constexpr (requires { r.lifetime_ms(); })
          if (r.lifetime_ms() != 0) return invalid("keys of etcd's clients expire only with leases; set the key without an expiry");
        return std::nullopt;
      },
      op);
}

}  // namespace

std::optional<error> validate_name(std::string_view name, std::string_view what) {
  if (auto e = validate_bytes(name, what)) return e;
  if (name.starts_with(routing::reserved_prefix))
    return invalid(std::string(what) + " starts with " + std::string(routing::reserved_prefix) + ", which is reserved");
  return std::nullopt;
}

std::optional<error> validate_value(const shared_bytes& value, std::string_view what, const limits& bounds) {
  if (value.size() > bounds.value_bytes_max)
    return invalid(std::string(what) + " has " + std::to_string(value.size()) + " bytes; at most " +
                   std::to_string(bounds.value_bytes_max) + " are allowed");
  return std::nullopt;
}

std::optional<error> validate(const operation& op, const limits& bounds) {
  if (auto e = validate_in_etcd(op)) return e;
  return std::visit(validator{bounds}, op);
}

}  // namespace kahuna::kv
