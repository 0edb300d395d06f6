// Identifies the gateway's clients and judges their requests, on nodes with certificates.
//
// Part of the gateway's broker, on its thread. Requests are judged before they are routed; other nodes trust this one. The
// rules are pure: client_rights.hpp, core/access/rights.hpp, messages/connection/accepted_login.hpp.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <unordered_map>
#include <utility>

#include "actors/gateway/client_rights.hpp"
#include "actors/shared_access_record.hpp"
#include "core/access/login_limits.hpp"
#include "core/base/time.hpp"
#include "messages/connection/accepted_login.hpp"

namespace kahuna::actors {

enum class refusal_cause : std::uint8_t {
  judged,     // for the peer's identity or the lack of one; audited
  too_early,  // this node does not judge yet; the peer soon retries
};

struct connection_refusal {
  messages::refusal told;
  refusal_cause cause = refusal_cause::judged;
};

struct gateway_access {
  // `found`: never nullptr.
  explicit gateway_access(shared_access_record::record_pointer found) : record(std::move(found)), losses(*record) {}

  // A login by password, before the hello.
  struct login_under_way {
    messages::accepted_login exchange;
    std::optional<connection_refusal> refusal{};  // sent at `told_at`
    instant told_at{};
    bool is_sure = false;  // versions were compared before: a refusal is final
  };
  struct judged_client {
    client_rights rights;
    shared_access_record::record_pointer by;
  };

  shared_access_record::record_pointer record;
  bool is_compared = false;  // with other nodes' versions: until then no refusal is final
  bool has_waited = false;   // for a comparison
  user_losses losses;
  access::login_limits limits;
  std::map<std::uint64_t, login_under_way> logins;           // by connection
  std::unordered_map<std::uint64_t, judged_client> clients;  // by connection; with a proven identity
  instant uses_noted_at{};

  // Whether users may be let in.
  bool may_judge() const { return is_compared || has_waited; }
};

}  // namespace kahuna::actors
