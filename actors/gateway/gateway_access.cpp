#include "actors/gateway/gateway_access.hpp"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/gateway/command_text.hpp"
#include "actors/gateway/gateway_parts.hpp"
#include "actors/gateway/write_audit.hpp"
#include "actors/post.hpp"
#include "core/routing/history_rules.hpp"
#include "messages/connection/certificate_rules.hpp"

namespace kahuna::actors {

namespace {

using messages::frame_kind;

constexpr std::string_view invalid_login = "login not valid any more";

connection_refusal not_judging_yet() {
  return {{{errc::unavailable, "this node is starting, and asks others for the newest users and rights; retry"}, false},
          refusal_cause::too_early};
}

connection_refusal unsure() { return {{not_known_yet(), false}}; }

std::uint64_t now_ms(const gateway_state& state) { return unix_ms(state.settings.clock->now()); }

// The user of a password login under way or refused; empty: none.
std::string named_by_login(const gateway_state& state, const gateway_connection& connection) {
  if (!state.access) return "";
  const auto login = state.access->logins.find(connection.number);
  if (login == state.access->logins.end() || login->second.exchange.user().empty()) return "";
  return security::text_of({security::owner_kind::user, login->second.exchange.user()});
}

audit_event event_of(gateway_pointer self, const gateway_connection& connection, audit_kind kind, std::string what,
                     std::string detail) {
  audit_event event{kind};
  if (const auto* owner = connection.login()) {
    event.user = security::text_of(owner->identity);
    event.certificate = owner->certificate_serial;
  } else {
    event.user = named_by_login(self->state, connection);
  }
  event.address = connection.acts_from.empty() ? connection.remote_address : connection.acts_from;
  event.what = std::move(what);
  event.detail = std::move(detail);
  return event;
}

void note_use(const gateway_state& state, const peer_identity& owner) {
  if (owner.means == login_means::password) state.settings.access->note_use(owner.identity.name, owner.since_ms);
}

error denied(std::string message) { return {errc::permission_denied, std::move(message)}; }

// Nodes are clients too, when they join or look.
std::optional<error> why_refused(gateway_pointer self, const gateway_connection& connection,
                                 const access::access_command& wanted) {
  const auto* client = rights_of(self->state, connection);
  if (client == nullptr) return std::nullopt;
  const auto& identity = client->owner().identity;
  // A user may have the same name.
  if (identity.kind == security::owner_kind::node)
    return denied("the certificate of " + security::text_of(identity) +
                  " may not manage users and rights; use that of user admin");
  if (auto why = client->refusal(access::needs_of(wanted, identity.name))) return why;
  if (client->rights().may(access::need{access::right::admin})) return std::nullopt;
  return access::why_no_login(wanted, *self->state.access->record);
}

std::optional<error> why_refused(gateway_pointer self, const gateway_connection& connection,
                                 const routing::membership_command& wanted) {
  const auto* client = rights_of(self->state, connection);
  if (client == nullptr) return std::nullopt;
  const auto& identity = client->owner().identity;
  if (identity.kind == security::owner_kind::node) return messages::check_membership_command(identity, wanted);
  return client->refusal(access::needs_of(wanted));
}

// A restore must not take away the rights that it needs to finish. A revocation names only a time, so that of another cluster
// would also refuse the certificates of this cluster's own authority: it is left out.
std::optional<error> keep_admitted(const peer_identity& restorer, access::access_record& saved) {
  const auto& name = restorer.identity.name;
  const auto own = std::ranges::find(saved.users, name, &access::user::name);
  if (own != saved.users.end() && restorer.means == login_means::certificate &&
      restorer.certificate_since_ms < own->certificates_since_ms)
    own->certificates_since_ms = 0;
  if (name == access::administrator || access::rights::of(saved, name).may(access::need{access::right::admin}))
    return std::nullopt;
  return error{errc::invalid_argument,
               name + " is no administrator in the backup, and could not finish the restore; run it as user admin"};
}

std::optional<connection_refusal> why_no_client(const gateway_access& access, const peer_identity& owner) {
  if (owner.identity.kind == security::owner_kind::node) return std::nullopt;
  if (!access.may_judge()) return not_judging_yet();
  auto why = why_out(*access.record, owner);
  if (!why) return std::nullopt;
  return access.is_compared ? connection_refusal{{std::move(*why), true}} : unsure();
}

}  // namespace

// --- coming in ----------------------------------------------------------------------------------------------------

std::optional<connection_refusal> admission_refusal(gateway_pointer self, const gateway_connection& connection) {
  const auto& state = self->state;
  const auto& settings = state.settings;
  if (!state.access) return std::nullopt;
  const bool is_client = connection.hello.role == messages::connection_role::client;
  if (const auto* owner = connection.login()) {
    if (auto wrong = messages::check_owner(owner->identity, connection.hello, settings.map))
      return connection_refusal{std::move(*wrong)};
    return is_client ? why_no_client(*state.access, *owner) : std::nullopt;
  }
  if (connection.is_secured())
    return connection_refusal{{{errc::unauthenticated, std::string(messages::no_login_words)}, true}};
  if (settings.is_plain_allowed) return std::nullopt;
  // Not final for nodes: a node ends once most others refuse it for good, but this one may be about to be secured.
  return connection_refusal{
      {{errc::unauthenticated, "this node speaks TLS: give --certs a folder of certificates"}, is_client}};
}

void begin_client(gateway_pointer self, const gateway_connection& connection) {
  auto& state = self->state;
  const auto* owner = connection.login();
  if (!state.access || owner == nullptr) return;
  auto& access = *state.access;
  access.logins.erase(connection.number);
  note_use(state, *owner);
  access.clients.insert_or_assign(
      connection.number,
      gateway_access::judged_client{client_rights(*owner, connection.client_id, *access.record), access.record});
  state.settings.audited->note(
      event_of(self, connection, audit_kind::login, owner->means == login_means::password ? "password" : "certificate", ""));
}

void note_refusal(gateway_pointer self, const gateway_connection& connection, const connection_refusal& refusal) {
  if (!self->state.access || refusal.cause != refusal_cause::judged) return;
  const auto& reason = refusal.told.reason;
  self->state.settings.audited->note(
      event_of(self, connection, audit_kind::refusal, std::string(to_string(reason.code)), reason.message));
}

void on_login(gateway_pointer self, gateway_connection& connection, const messages::frame& received) {
  auto& state = self->state;
  auto& access = *state.access;
  const auto now = now_of(*self);
  const auto [found, is_new] =
      access.logins.try_emplace(connection.number, gateway_access::login_under_way{messages::accepted_login(
                                                       connection.remote_address, connection.channel->tls()->binding())});
  auto& login = found->second;
  if (is_new) login.is_sure = access.is_compared;
  if (login.refusal) return;
  if (!access.may_judge()) {
    login.refusal = not_judging_yet();
    login.told_at = now;
    return;
  }
  if (auto wrong = login.exchange.take(received, {*access.record, access.limits, now}, connection.stream)) {
    login.refusal = login.is_sure ? connection_refusal{std::move(*wrong)} : unsure();
    login.told_at = now + messages::login_refusal_pause;
    return;
  }
  connection.stream.flush();
  if (!login.exchange.is_done()) return;
  connection.logged_in =
      peer_identity{{security::owner_kind::user, login.exchange.user()}, login_means::password, login.exchange.since_ms()};
}

// Adds nothing to a stolen node key: nodes' own requests are not judged at all.
std::optional<std::string> begin_acting(gateway_pointer self, gateway_connection& connection, messages::act_for& asked) {
  const auto* owner = connection.login();
  const bool is_members = owner != nullptr && owner->identity.kind == security::owner_kind::node &&
                          routing::find_member(self->state.settings.map, owner->identity.name) != nullptr;
  if (!is_members || asked.user.empty()) return "acts for a user without a member's certificate, or without the user's name";
  connection.logged_in = identity_of(asked);
  connection.acts_from = std::move(asked.address);
  return std::nullopt;
}

bool is_login_refused(const gateway_state& state, const gateway_connection& connection) {
  if (!state.access || state.access->logins.empty()) return false;
  const auto login = state.access->logins.find(connection.number);
  return login != state.access->logins.end() && login->second.refusal.has_value();
}

// Sends refusals late, to slow down guessing. No thread waits.
void tick_access(gateway_pointer self) {
  auto& state = self->state;
  if (!state.access) return;
  auto& access = *state.access;
  const auto now = now_of(*self);
  std::vector<std::pair<std::uint64_t, connection_refusal>> due;
  for (const auto& [number, login] : access.logins)
    if (login.refusal && login.told_at <= now) due.emplace_back(number, *login.refusal);
  for (const auto& [number, refusal] : due)
    if (auto* connection = state.connections->find(number)) refuse_hello(self, *connection, refusal);
  std::erase_if(access.logins, [&](const auto& entry) { return state.connections->find(entry.first) == nullptr; });
  std::erase_if(access.clients, [&](const auto& entry) { return state.connections->find(entry.first) == nullptr; });
  // An open connection depends on its secret, even while it is idle.
  if (now - access.uses_noted_at < std::chrono::seconds(1)) return;
  access.uses_noted_at = now;
  for (const auto& [number, client] : access.clients) note_use(state, client.rights.owner());
}

// --- judging ------------------------------------------------------------------------------------------------------

const client_rights* rights_of(gateway_state& state, const gateway_connection& connection) {
  if (!state.access) return nullptr;
  const auto found = state.access->clients.find(connection.number);
  if (found == state.access->clients.end()) return nullptr;
  auto& client = found->second;
  if (client.by != state.access->record) {
    client.by = state.access->record;
    client.rights.judge_by(*client.by);
  }
  return &client.rights;
}

bool may_see_rules(gateway_state& state, const gateway_connection& connection) {
  const auto* client = rights_of(state, connection);
  return client == nullptr || client->rights().may(access::need{access::right::observe});
}

routing::partition_map map_for(gateway_state& state, const gateway_connection& connection, routing::partition_map map) {
  if (!may_see_rules(state, connection)) map.history.rules.clear();
  return map;
}

std::uint64_t lost_at_ms_of(const gateway_state& state, const client_rights& client) {
  return state.access->losses.of(client, now_ms(state));
}

std::optional<error> why_denied(gateway_pointer self, const gateway_connection& connection, const client_rights& client,
                                const kv::operation& op, const kv::request_summary& summary) {
  const auto wanted = client.rights().first_lacking(op, summary);
  if (!wanted) return std::nullopt;
  auto why = client.refusal({*wanted});
  auto event = event_of(self, connection, audit_kind::denial, std::string(access::text_of(wanted->what)), why->message);
  event.key = std::string(wanted->name);
  self->state.settings.audited->note(std::move(event));
  return why;
}

std::optional<error> why_denied(gateway_pointer self, const gateway_connection& connection, access::right wanted) {
  const auto* client = rights_of(self->state, connection);
  if (client == nullptr) return std::nullopt;
  auto why = client->refusal(access::needs{{wanted}});
  if (why)
    self->state.settings.audited->note(
        event_of(self, connection, audit_kind::denial, std::string(access::text_of(wanted)), why->message));
  return why;
}

bool refuse_order(gateway_pointer self, gateway_connection& connection, std::uint64_t token, access::right wanted) {
  auto why = why_denied(self, connection, wanted);
  if (!why) return false;
  self->state.connections->send(connection, frame_kind::access_reply, messages::access_reply{token, std::move(why), {}, {}});
  return true;
}

void note_order(gateway_pointer self, const gateway_connection& connection, audit_kind kind, std::string what,
                std::string detail) {
  self->state.settings.audited->note(event_of(self, connection, kind, std::move(what), std::move(detail)));
}

audit_event writer_of(gateway_pointer self, const gateway_connection& connection) {
  return event_of(self, connection, audit_kind::write, "", "");
}

void note_writes(const gateway_state& state, const audited_write& asked, const kv::operation_response& response) {
  for (auto& event : writes_of(asked.op, asked.summary, response)) {
    event.user = asked.by.user;
    event.address = asked.by.address;
    event.certificate = asked.by.certificate;
    state.settings.audited->note(std::move(event));
  }
}

void note_unknown(const gateway_state& state, std::uint64_t token) {
  const auto* request = state.requests->find(token);
  if (request != nullptr && request->audited) note_writes(state, *request->audited, error{errc::timeout, ""});
}

// --- changes ------------------------------------------------------------------------------------------------------

std::optional<audit_event> judge_change(gateway_pointer self, gateway_connection& connection,
                                        const messages::membership_request& asked) {
  auto words = words_of(asked.what);
  auto refusal = why_refused(self, connection, asked.what);
  if (!refusal) return event_of(self, connection, audit_kind::members, std::move(words.what), std::move(words.detail));
  note_order(self, connection, audit_kind::denial, words.what, refusal->message);
  self->state.connections->send(connection, frame_kind::membership_reply,
                                messages::membership_reply{asked.token, std::move(refusal), no_node, {}});
  return std::nullopt;
}

std::optional<audit_event> judge_change(gateway_pointer self, gateway_connection& connection, messages::access_request& asked) {
  auto words = words_of(asked.what);
  auto refusal = why_refused(self, connection, asked.what);
  if (std::holds_alternative<access::log_out>(asked.what) && self->state.settings.level->get() < access::log_out::level_min)
    refusal = kv::unknown_to("some of the cluster's nodes");
  auto* restored = std::get_if<access::restore_access>(&asked.what);
  if (const auto* owner = connection.login(); !refusal && restored != nullptr && owner != nullptr)
    refusal = keep_admitted(*owner, restored->record);
  if (refusal) {
    note_order(self, connection, audit_kind::denial, words.what, refusal->message);
    self->state.connections->send(connection, frame_kind::access_reply,
                                  messages::access_reply{asked.token, std::move(refusal), {}, {}});
    return std::nullopt;
  }
  // Reading changes nothing.
  if (std::holds_alternative<access::show_access>(asked.what)) return audit_event{};
  return event_of(self, connection, audit_kind::access, std::move(words.what), std::move(words.detail));
}

void on_access_answered(gateway_pointer self, const access_answered& answered) {
  auto& state = self->state;
  if (!answered.reply.refusal && !answered.asked.what.empty()) state.settings.audited->note(answered.asked);
  auto* connection = state.connections->find(answered.connection);
  if (connection == nullptr) return;
  --connection->cluster_requests;
  --connection->access_requests;
  state.connections->send(*connection, frame_kind::access_reply, answered.reply);
  if (connection->is_leaving && connection->access_requests == 0)
    state.connections->close(*connection, invalid_login, "", now_of(*self));
}

void on_access_changed(gateway_pointer self, const access_changed& news) {
  auto& state = self->state;
  if (state.access) {
    auto& access = *state.access;
    // Correct passwords may have failed by an older record.
    if (news.is_compared && !access.is_compared) access.limits = {};
    access.is_compared = news.is_compared;
    access.has_waited = news.has_waited;
    if (news.record->version > access.record->version) {
      access.losses.take(*access.record, *news.record);
      access.record = news.record;
      const auto why_not = [&](const gateway_connection& connection) -> std::string {
        const auto* owner = connection.is_node() ? nullptr : connection.login();
        if (owner == nullptr) return "";
        const auto why = why_out(*access.record, *owner);
        return why ? why->message : "";
      };
      // Answers requests before their connections end.
      judge_waiting(self);
      answer_reads_of_disabled(self);
      state.outbox->drain();
      // A user's own change of password ends its connections, which must get the answer first.
      for (const auto& [number, connection] : state.connections->all())
        if (connection->access_requests != 0 && !why_not(*connection).empty()) connection->is_leaving = true;
      state.connections->close_those(
          [&](const gateway_connection& connection) { return connection.is_leaving ? std::string() : why_not(connection); },
          invalid_login, now_of(*self));
    }
    // Before may_judge(), no user is let in, and other nodes may know of a newer loss.
    if (news.is_followed && access.may_judge()) access.losses.on_followed(now_ms(state));
  }
  post(self, state.cluster, access_taken{news.record->version});
}

}  // namespace kahuna::actors
