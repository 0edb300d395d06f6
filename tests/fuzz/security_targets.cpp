// Input before a peer's certificate is known: TLS records, and names in certificates.
#include <openssl/x509.h>

#include <array>
#include <memory>
#include <string>
#include <vector>

#include "core/base/check.hpp"
#include "messages/security/identity.hpp"
#include "messages/security/tls_channel.hpp"
#include "tests/fuzz/byte_source.hpp"
#include "tests/fuzz/fuzz_target.hpp"
#include "tests/unit/messages/security/certificate_folder.hpp"

namespace kahuna::fuzz {

namespace {

using namespace security;

// A node and a user of one cluster.
struct parties {
  tests::certificate_folder folder;
  std::shared_ptr<const credentials> node = folder.load(owner_kind::node, "n1");
  std::shared_ptr<const credentials> user = folder.load(owner_kind::user, "ann");
};

const parties& all_parties() {
  static const parties all;
  return all;
}

std::string taken(tls_channel& from, std::string_view saying = {}) {
  std::vector<char> sealed;
  from.seal(saying, sealed);
  return {sealed.begin(), sealed.end()};
}

// --- TLS ----------------------------------------------------------------------------------------------------------

// The first byte chooses the receiving side, and whether a trusted peer has shaken hands with it. A stranger's blocks follow.
void fuzz_tls(std::string_view input) {
  byte_source source(input);
  const auto conduct = source.take_byte();
  const auto side = (conduct & 1) == 0 ? tls_side::accepting : tls_side::dialing;
  tls_channel listening(all_parties().node, side);
  const bool has_friend = (conduct & 6) == 6;
  if (has_friend) {
    tls_channel other(all_parties().node, side == tls_side::accepting ? tls_side::dialing : tls_side::accepting);
    const auto nothing = [](std::string_view) {};
    for (int turn = 0; turn < 3; ++turn) {
      KAHUNA_CHECK(!listening.open(taken(other), nothing));
      KAHUNA_CHECK(!other.open(taken(listening), nothing));
    }
    KAHUNA_CHECK(listening.is_established() && other.is_established());
  } else {
    taken(listening);
  }
  bool has_failed = false;
  while (!source.is_empty()) {
    const auto wrong = listening.open(source.take_block(), [](std::string_view said) {
      // A stranger has no keys.
      KAHUNA_CHECK(said.empty());
    });
    KAHUNA_CHECK(!wrong || !wrong->message.empty());
    KAHUNA_CHECK(wrong || !has_failed);
    has_failed = has_failed || wrong;
    taken(listening, "what is said to a stranger");
  }
  KAHUNA_CHECK(has_friend || !listening.is_established());
}

std::vector<std::string> tls_seeds() {
  tls_channel dialing(all_parties().user, tls_side::dialing), accepting(all_parties().node, tls_side::accepting);
  const auto greeting = taken(dialing);
  static_cast<void>(accepting.open(greeting, [](std::string_view) {}));
  const auto answer = taken(accepting);
  const auto half = greeting.size() / 2;
  // Data, an alert, a cipher change.
  const std::string data(
      "\x17\x03\x03\x00\x14"
      "0123456789abcdef0123",
      25),
      alert("\x15\x03\x03\x00\x02\x02\x28", 7), change("\x14\x03\x03\x00\x01\x01", 6);
  return {std::string(1, '\0') + block_of(greeting),
          std::string(1, '\0') + block_of(greeting.substr(0, half)) + block_of(greeting.substr(half)) + block_of(alert),
          std::string(1, '\0') + block_of(change + greeting),
          std::string(1, '\1') + block_of(answer),
          std::string(1, '\1') + block_of(answer) + block_of(alert),
          std::string(1, '\6') + block_of(change + data)};
}

// --- certificates -------------------------------------------------------------------------------------------------

using certificate_pointer = std::unique_ptr<X509, decltype(&X509_free)>;

certificate_pointer read_certificate(std::string_view bytes) {
  const auto* at = reinterpret_cast<const unsigned char*>(bytes.data());
  return {d2i_X509(nullptr, &at, static_cast<long>(bytes.size())), X509_free};
}

// Reads the input as a certificate, and as its URI.
void fuzz_certificate(std::string_view input) {
  if (const auto named = parse_identity(input))
    KAHUNA_CHECK(uri_of(*named) == input);
  else
    KAHUNA_CHECK(named.error().code == errc::unauthenticated && !named.error().message.empty());
  const auto certificate = read_certificate(input);
  if (certificate == nullptr) return;
  const auto owner = identity_of(*certificate);
  if (owner) KAHUNA_CHECK(parse_identity(uri_of(*owner)) && *parse_identity(uri_of(*owner)) == *owner);
  // However changed, an accepted certificate has an owner for whom the authority signed.
  if (!all_parties().user->why_untrusted(*certificate, nullptr, false))
    KAHUNA_CHECK(owner && (owner->name == "n1" || owner->name == "ann"), owner ? owner->name : "");
}

std::string der_of(const std::string& folder) {
  auto* file = std::fopen((folder + "/tls.crt").c_str(), "r");
  KAHUNA_CHECK(file != nullptr, folder);
  const certificate_pointer certificate(PEM_read_X509(file, nullptr, nullptr, nullptr), X509_free);
  std::fclose(file);
  std::string bytes(static_cast<std::size_t>(i2d_X509(certificate.get(), nullptr)), '\0');
  auto* at = reinterpret_cast<unsigned char*>(bytes.data());
  i2d_X509(certificate.get(), &at);
  return bytes;
}

std::vector<std::string> certificate_seeds() {
  const auto& folder = all_parties().folder;
  std::vector<std::string> seeds{"kahuna:node:n1", "kahuna:user:ann", der_of(folder.path() + "/n1"),
                                 der_of(folder.path() + "/ann")};
  const auto odd = folder.make(owner_kind::user, "odd");
  for (const auto* names : {"URI:kahuna:node:n1,URI:kahuna:node:n2", "DNS:n1", "", "URI:https://n1.test,IP:127.0.0.1"}) {
    folder.sign_anew(odd, names);
    seeds.push_back(der_of(odd));
  }
  return seeds;
}

}  // namespace

std::vector<fuzz_target> security_targets() {
  return {{"tls", fuzz_tls, tls_seeds}, {"certificate", fuzz_certificate, certificate_seeds}};
}

}  // namespace kahuna::fuzz
