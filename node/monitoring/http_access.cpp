#include "node/monitoring/http_access.hpp"

#include <chrono>
#include <utility>

#include "actors/gateway/client_rights.hpp"
#include "core/access/rights.hpp"
#include "messages/json/bytes.hpp"
#include "messages/security/scram.hpp"
#include "messages/security/secret_bytes.hpp"

namespace kahuna::node {

namespace {

constexpr std::string_view scheme = "basic ";

// Clients choose the names that appear in the log.
constexpr std::size_t said_name_bytes_max = 128;

struct name_and_secret {
  std::string name;
  security::secret_bytes secret;
};

std::optional<name_and_secret> read_basic(std::string_view authorization) {
  if (!ports::is_same_name(authorization.substr(0, scheme.size()), scheme)) return std::nullopt;
  auto text = json::from_base64(authorization.substr(scheme.size()));
  if (!text) return std::nullopt;
  std::optional<name_and_secret> given;
  if (const auto colon = text->find(':'); colon != std::string::npos)
    given = {text->substr(0, colon), security::secret_bytes::copy_of(std::string_view(*text).substr(colon + 1))};
  security::wipe(*text);
  return given;
}

std::uint64_t unix_ms_of(security::credentials::time_point when) {
  return static_cast<std::uint64_t>(std::chrono::duration_cast<std::chrono::milliseconds>(when.time_since_epoch()).count());
}

http_verdict unknown(std::string who, std::string text) { return {401, std::move(who), std::move(text)}; }

// Unless the record is compared with other nodes, a newer one may know the user.
http_verdict out(const known_users& known, std::string who, std::string text) {
  if (known.is_compared) return unknown(std::move(who), std::move(text));
  return {503, std::move(who), actors::not_known_yet().message};
}

http_verdict judge_rights(const access::access_record& record, const std::string& name) {
  auto who = security::text_of({security::owner_kind::user, name});
  if (auto refused = access::rights::of(record, name).refusal(access::needs{{access::right::observe}}))
    return {403, std::move(who), std::move(refused->message)};
  return {200, std::move(who), {}};
}

http_verdict judge_certificate(const known_users& known, const security::shown_certificate& shown,
                               const std::function<bool(std::string_view)>& is_member) {
  const auto who = security::text_of(shown.owner);
  if (shown.owner.kind == security::owner_kind::node)
    return is_member(shown.owner.name)
               ? http_verdict{200, who, {}}
               : http_verdict{403, who, who + " is not a member of this cluster; use another certificate"};
  actors::peer_identity owner;
  owner.identity = shown.owner;
  owner.certificate_since_ms = unix_ms_of(shown.valid_from);
  if (auto why = actors::why_out(known.record, owner)) return out(known, who, std::move(why->message));
  return judge_rights(known.record, shown.owner.name);
}

// The same reason in all cases, to reveal no user names.
http_verdict judge_secret(const known_users& known, std::string_view authorization) {
  const auto given = read_basic(authorization);
  if (!given) return unknown({}, "the header Authorization must be Basic NAME:SECRET, with NAME:SECRET in base64");
  const auto* user = access::find_user(known.record, given->name);
  if (const auto since_ms =
          user != nullptr && !user->is_disabled ? security::match_secret(*user, given->secret.view()) : std::nullopt) {
    if (known.note_use) known.note_use(user->name, *since_ms);
    return judge_rights(known.record, given->name);
  }
  return out(known, security::text_of({security::owner_kind::user, given->name.substr(0, said_name_bytes_max)}),
             "no user has this name and secret; passwords are not accepted here, only secrets: user add NAME with secret");
}

}  // namespace

http_verdict judge_observer(const known_users& known, const http_principal& asker, std::string_view authorization,
                            const std::function<bool(std::string_view name)>& is_member) {
  if (asker.is_trusted) return {};
  // A login takes precedence, even if a browser or proxy also sends a certificate.
  if (!authorization.empty()) return judge_secret(known, authorization);
  if (asker.certificate) return judge_certificate(known, *asker.certificate, is_member);
  if (!asker.distrust.empty()) return unknown({}, asker.distrust);
  return unknown(
      {}, "this needs a user with the right observe; send Authorization: Basic NAME:SECRET, or a certificate over https");
}

}  // namespace kahuna::node
