#include "actors/gateway/client_rights.hpp"

#include <algorithm>
#include <utility>
#include <variant>

#include "core/etcd/messages.hpp"
#include "messages/security/client_number.hpp"

namespace kahuna::actors {

namespace {

access::rights granted_rights(const access::access_record& record, const security::identity& identity) {
  return identity.kind == security::owner_kind::node ? access::rights::of_node(identity.name)
                                                     : access::rights::of(record, identity.name);
}

access::rate_limits limits_of(const access::access_record& record, const security::identity& identity) {
  const auto* known = identity.kind == security::owner_kind::user ? access::find_user(record, identity.name) : nullptr;
  return known != nullptr ? known->limits : access::rate_limits{};
}

// Nodes and users may share names.
std::string text_hashed(const security::identity& identity) {
  return identity.kind == security::owner_kind::node ? security::uri_of(identity) : identity.name;
}

error out(std::string message) { return {errc::unauthenticated, std::move(message)}; }

}  // namespace

std::optional<error> why_out(const access::access_record& record, const peer_identity& owner) {
  if (owner.identity.kind == security::owner_kind::node) return std::nullopt;
  const auto& name = owner.identity.name;
  const auto* known = access::find_user(record, name);
  if (known == nullptr && name != access::administrator)
    return out("there is no user " + name + "; an administrator adds it with: user add " + name);
  if (known == nullptr) return std::nullopt;
  if (known->is_disabled) return out("user " + name + " is disabled; an administrator can enable it with: user enable " + name);
  if (owner.means == login_means::certificate && owner.certificate_since_ms < known->certificates_since_ms)
    return out("this certificate of user " + name + " was revoked; make a new one with: kahuna-cli certs user " + name);
  if (owner.means == login_means::password && !known->has_login_of(owner.since_ms))
    return out("the password of user " + name + " was changed; log in with the new one");
  return std::nullopt;
}

peer_identity identity_of(const messages::act_for& who) {
  peer_identity user{{security::owner_kind::user, who.user}};
  if (who.shown_by == messages::shown_by::password) {
    user.means = login_means::password;
    user.since_ms = who.since_ms;
  } else {
    user.certificate_since_ms = who.since_ms;
    user.certificate_serial = who.certificate;
  }
  return user;
}

error not_known_yet() {
  return {errc::unavailable,
          "this node's users and rights may be old, and do not let you in: it has reached too few other nodes since its start; "
          "start the other nodes, then retry"};
}

std::optional<access::right> right_on_answered_keys(const kv::operation& op) {
  const auto* read = std::get_if<kv::etcd_read_request>(&op);
  if (read == nullptr || read->method != kv::etcd_method::lease_time_to_live) return std::nullopt;
  const auto asked = protobuf::decode<etcd::lease_request>(read->message.view());
  return asked && asked->is_for_revocation ? access::right::write : access::right::read;
}

client_rights::client_rights(peer_identity owner, std::uint64_t said_number, const access::access_record& record)
    : owner_(std::move(owner)),
      said_number_(said_number),
      number_(security::client_number(text_hashed(owner_.identity), said_number)),
      rights_(granted_rights(record, owner_.identity)),
      limits_(limits_of(record, owner_.identity)) {}

void client_rights::judge_by(const access::access_record& record) {
  rights_ = granted_rights(record, owner_.identity);
  limits_ = limits_of(record, owner_.identity);
}

std::optional<error> client_rights::refusal(const access::needs& wanted) const { return rights_.refusal(wanted); }

std::optional<error> client_rights::refusal(access::right needed, const kv::operation_response& response) const {
  const auto* told = std::get_if<kv::etcd_response>(&response);
  if (told == nullptr || rights_.may({needed})) return std::nullopt;
  const auto lease = protobuf::decode<etcd::lease_time_to_live_response>(told->message.view());
  const auto is_allowed = [&](const std::string& key) { return rights_.may({needed, access::range_kind::key, key}); };
  if (lease && std::ranges::all_of(lease->keys, is_allowed)) return std::nullopt;
  return error{errc::permission_denied, "user " + owner_.identity.name + " may not " + std::string(access::text_of(needed)) +
                                            " all keys of this lease; an administrator can grant that right"};
}

std::uint64_t client_rights::number_of(std::uint64_t said) const {
  return said == said_number_ ? number_ : security::client_number(text_hashed(owner_.identity), said);
}

void client_rights::make_own(kv::operation& op) const {
  auto* step = std::get_if<kv::transaction_request>(&op);
  if (step == nullptr) return;
  auto& client = step->transaction.id.client;
  client = number_of(client);
  if (!rights_.may_write_nothing()) return;
  step->transaction.locking = kv::locking_mode::optimistic;
  // A receipt would take room on the disks, and a transaction without writes can be repeated without one.
  if (std::holds_alternative<kv::commit_with_receipt>(step->step)) step->step = kv::commit_step{};
}

user_losses::user_losses(const access::access_record& found) {
  for (const auto& user : found.users)
    if (user.lost_at_ms != 0) losing_.insert(user.name);
}

void user_losses::take(const access::access_record& before, const access::access_record& after) {
  for (const auto& user : before.users) {
    const auto* now = access::find_user(after, user.name);
    if (now == nullptr || now->lost_at_ms > user.lost_at_ms) losing_.insert(user.name);
  }
  // Users that were added and lost a right while this node was down or disconnected.
  for (const auto& user : after.users)
    if (user.lost_at_ms != 0 && access::find_user(before, user.name) == nullptr) losing_.insert(user.name);
}

void user_losses::on_followed(std::uint64_t now_ms) {
  for (const auto& user : losing_) lost_at_ms_[user] = now_ms;
  losing_.clear();
}

std::uint64_t user_losses::of(const client_rights& client, std::uint64_t now_ms) const {
  const auto& identity = client.owner().identity;
  if (identity.kind == security::owner_kind::node) return 0;
  if (losing_.contains(identity.name)) return now_ms;
  const auto known = lost_at_ms_.find(identity.name);
  return std::max(client.rights().lost_at_ms(), known != lost_at_ms_.end() ? known->second : 0);
}

}  // namespace kahuna::actors
