// Logins by password, and administrators' and nodes' messages about users and rights.
//
// A dialing side without a certificate logs in before the hello, over TLS (messages/security/scram.hpp has the exchange):
//   login → challenge → proof → verdict → hello → welcome; a refusal instead of the challenge or the verdict ends it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/access/access_command.hpp"
#include "core/access/access_record.hpp"
#include "core/access/secret_uses.hpp"
#include "core/base/errc.hpp"
#include "core/base/fields.hpp"
#include "messages/codec/growth.hpp"

namespace kahuna::messages {

struct login {
  std::string user;
  std::string nonce;

  KAHUNA_FIELDS(login, user, nonce)
};

struct challenge {
  std::string nonce;  // the client's, followed by the node's
  std::string salt;
  std::uint32_t cost = 0;  // as in access::verifier

  KAHUNA_FIELDS(challenge, nonce, salt, cost)
};

struct proof {
  std::string client_proof;

  KAHUNA_FIELDS(proof, client_proof)
};

struct verdict {
  std::string server_signature;  // proves that the node knows the verifier

  KAHUNA_FIELDS(verdict, server_signature)
};

// How a user has proven an identity. The numbers are on the wire: never change or reuse one.
enum class shown_by : std::uint8_t { certificate = 0, password = 1 };

constexpr std::uint64_t enum_minimum(shown_by) { return 0; }
constexpr std::uint64_t enum_maximum(shown_by) { return static_cast<std::uint64_t>(shown_by::password); }

// A member that serves users by another protocol, such as HTTP, connects as a client for each of them, and sends this before
// its hello, over TLS with its own certificate. The connection is then judged, audited and ended as that user's own.
struct act_for {
  std::string user;
  messages::shown_by shown_by = messages::shown_by::certificate;
  std::uint64_t since_ms = 0;  // Unix time: start of the certificate's validity, or the user's login_since_ms
  std::string certificate{};   // serial number
  std::string address{};       // from where the user reached the member, for the audit log

  KAHUNA_FIELDS(act_for, user, shown_by, since_ms, certificate, address)
};

struct access_request {
  std::uint64_t token = 0;  // the client's
  access::access_command what;

  KAHUNA_FIELDS(access_request, token, what)
};

struct access_reply {
  std::uint64_t token = 0;
  std::optional<error> refusal;
  access::access_record record;              // without verifiers; only administrators get other users'
  std::vector<std::string> not_reached{};    // nodes that do not apply it yet
  std::optional<access::use_report> uses{};  // of these users' secrets, after show_access; missing: unknown

  friend bool operator==(const access_reply&, const access_reply&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive & token & refusal & record & not_reached;
    if (class_version >= 1) archive & uses;
  }
};

// Between nodes: the sender's newest record, or only its version; a receiver with a newer one replies with that.
struct access_news {
  std::uint64_t version = 0;
  std::optional<access::access_record> record;
  std::optional<access::secret_uses> uses{};  // now and then: all that the sender knows

  friend bool operator==(const access_news&, const access_news&) = default;

  template <class Archive>
  void serialize(Archive& archive, unsigned class_version) {
    archive & version & record;
    if (class_version >= 1) archive & uses;
  }
};

}  // namespace kahuna::messages

BOOST_CLASS_VERSION(kahuna::messages::access_reply, 1)
BOOST_CLASS_VERSION(kahuna::messages::access_news, 1)
