#include "messages/security/certificate_maker.hpp"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/rand.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <set>
#include <utility>

#include "core/access/access_record.hpp"
#include "core/base/text/hex.hpp"
#include "core/routing/addressing.hpp"
#include "messages/security/openssl_handles.hpp"
#include "messages/security/pem_files.hpp"
#include "messages/security/private_files.hpp"
#include "messages/security/scram.hpp"

namespace kahuna::security {

namespace {

namespace fs = std::filesystem;
using std::chrono::system_clock;

constexpr const char* authority_folder = "ca";
constexpr std::size_t common_name_max = 64;  // RFC 5280, appendix A: ub-common-name

struct signer {
  certificate_handle certificate;
  key_handle key;
  certificates_handle also_believed{};  // while a new authority replaces an old one, ca.crt has both
};

bool add_extension(X509* to, X509* issuer, int kind, const char* value) {
  X509V3_CTX context;
  X509V3_set_ctx(&context, issuer, to, nullptr, nullptr, 0);
  const std::unique_ptr<X509_EXTENSION, freed_by<X509_EXTENSION_free>> made(
      X509V3_EXT_conf_nid(nullptr, &context, kind, value));
  return made != nullptr && X509_add_ext(to, made.get(), -1) == 1;
}

// Avoids OpenSSL's text form of extensions, in which a comma in a name would begin another one. `before`: the certificate to
// renew; its addresses are kept if the order has none.
bool add_names(X509* to, const certificate_command& order, const X509* before) {
  if (before != nullptr && order.hosts.empty()) {
    auto* names = X509_get_ext(before, X509_get_ext_by_NID(before, NID_subject_alt_name, -1));
    return names != nullptr && X509_add_ext(to, names, -1) == 1;
  }
  const names_handle names(sk_GENERAL_NAME_new_null());
  const auto add = [&](int kind, ASN1_STRING* value) {
    auto* name = GENERAL_NAME_new();
    if (name == nullptr || value == nullptr) return false;
    GENERAL_NAME_set0_value(name, kind, value);
    return sk_GENERAL_NAME_push(names.get(), name) > 0;
  };
  const auto text = [](const std::string& from) {
    auto* made = ASN1_IA5STRING_new();
    if (made != nullptr) ASN1_STRING_set(made, from.data(), static_cast<int>(from.size()));
    return made;
  };
  bool is_fine = add(GEN_URI, text(uri_of(order.owner)));
  for (const auto& host : order.hosts)
    is_fine = is_fine && (routing::is_numeric(host) ? add(GEN_IPADD, a2i_IPADDRESS(host.c_str())) : add(GEN_DNS, text(host)));
  return is_fine && X509_add1_ext_i2d(to, NID_subject_alt_name, names.get(), 0, X509V3_ADD_DEFAULT) == 1;
}

// Begins a certificate; the rest depends on its use. Valid from now, not earlier, since `user revoke-certificates` recognizes
// newer ones by that (credentials.cpp allows for slow clocks). The common name is only for display, and may be cut: the owner
// is in the alternative names.
certificate_handle begin_certificate(const std::string& name, EVP_PKEY* key, system_clock::time_point expires_at) {
  certificate_handle made(X509_new());
  std::array<unsigned char, 16> number{};
  if (made == nullptr || RAND_bytes(number.data(), static_cast<int>(number.size())) != 1) return nullptr;
  number[0] = static_cast<unsigned char>((number[0] & 0x7f) | 0x40);  // positive, and of full length
  const std::unique_ptr<BIGNUM, freed_by<BN_free>> serial(BN_bin2bn(number.data(), static_cast<int>(number.size()), nullptr));
  auto* subject = X509_get_subject_name(made.get());
  const bool is_fine =
      X509_set_version(made.get(), X509_VERSION_3) == 1 &&
      BN_to_ASN1_INTEGER(serial.get(), X509_get_serialNumber(made.get())) != nullptr &&
      X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_ASC, reinterpret_cast<const unsigned char*>(name.data()),
                                 static_cast<int>(std::min(name.size(), common_name_max)), -1, 0) == 1 &&
      ASN1_TIME_set(X509_getm_notBefore(made.get()), system_clock::to_time_t(system_clock::now())) != nullptr &&
      ASN1_TIME_set(X509_getm_notAfter(made.get()), system_clock::to_time_t(expires_at)) != nullptr &&
      X509_set_pubkey(made.get(), key) == 1;
  return is_fine ? std::move(made) : nullptr;
}

result<signer> make_authority(std::chrono::hours good_for) {
  signer made;
  made.key.reset(EVP_EC_gen("P-256"));
  // The name differs between clusters, so that errors name the right one.
  const auto name = "Kahuna authority " + to_hex(random_bytes(4));
  if (made.key != nullptr) made.certificate = begin_certificate(name, made.key.get(), system_clock::now() + good_for);
  auto* certificate = made.certificate.get();
  if (certificate == nullptr || X509_set_issuer_name(certificate, X509_get_subject_name(certificate)) != 1 ||
      !add_extension(certificate, certificate, NID_basic_constraints, "critical,CA:TRUE,pathlen:0") ||
      !add_extension(certificate, certificate, NID_key_usage, "critical,keyCertSign,cRLSign") ||
      !add_extension(certificate, certificate, NID_subject_key_identifier, "hash") ||
      X509_sign(certificate, made.key.get(), EVP_sha256()) == 0)
    return error{errc::internal, "OpenSSL could not make an authority"};
  return made;
}

result<signer> make_signed(const certificate_command& order, const signer& authority, system_clock::time_point expires_at,
                           const X509* before) {
  signer made;
  made.key.reset(EVP_EC_gen("P-256"));
  if (made.key != nullptr) made.certificate = begin_certificate("kahuna " + text_of(order.owner), made.key.get(), expires_at);
  auto* certificate = made.certificate.get();
  auto* issuer = authority.certificate.get();
  const bool is_node = order.owner.kind == owner_kind::node;
  if (certificate == nullptr || X509_set_issuer_name(certificate, X509_get_subject_name(issuer)) != 1 ||
      !add_extension(certificate, issuer, NID_basic_constraints, "critical,CA:FALSE") ||
      !add_extension(certificate, issuer, NID_key_usage, "critical,digitalSignature") ||
      !add_extension(certificate, issuer, NID_ext_key_usage, is_node ? "serverAuth,clientAuth" : "clientAuth") ||
      !add_extension(certificate, issuer, NID_subject_key_identifier, "hash") ||
      !add_extension(certificate, issuer, NID_authority_key_identifier, "keyid:always") ||
      !add_names(certificate, order, before) || X509_sign(certificate, authority.key.get(), EVP_sha256()) == 0)
    return error{errc::internal, "OpenSSL could not make the certificate of " + text_of(order.owner)};
  return made;
}

// --- files --------------------------------------------------------------------------------------------------------

std::string_view bytes_in(BIO* text) {
  char* bytes = nullptr;
  const auto size = static_cast<std::size_t>(BIO_get_mem_data(text, &bytes));
  return {bytes, size};
}

std::optional<error> write_key(const std::string& path, EVP_PKEY* key) {
  const bio_handle text(BIO_new(BIO_s_secmem()));
  if (text == nullptr || PEM_write_bio_PrivateKey(text.get(), key, nullptr, nullptr, 0, nullptr, nullptr) != 1)
    return error{errc::internal, path + ": OpenSSL can't write this key"};
  return write_file(path, bytes_in(text.get()), secret_mode);
}

std::optional<error> write_certificates(const std::string& path, const std::vector<X509*>& certificates) {
  const bio_handle text(BIO_new(BIO_s_mem()));
  for (auto* certificate : certificates)
    if (text == nullptr || PEM_write_bio_X509(text.get(), certificate) != 1)
      return error{errc::internal, path + ": OpenSSL can't write this certificate"};
  return write_file(path, bytes_in(text.get()), public_mode);
}

result<signer> open_authority(const std::string& folder) {
  auto certificates = read_certificates(folder + "/ca.crt");
  if (!certificates) return certificates.error();
  auto key = read_key(folder + "/ca.key");
  if (!key) return key.error();
  signer found;
  found.certificate.reset(sk_X509_shift(certificates->get()));
  found.key = std::move(*key);
  found.also_believed = std::move(*certificates);
  if (X509_check_private_key(found.certificate.get(), found.key.get()) != 1) {
    ERR_clear_error();
    return wrong(folder + "/ca.key: belongs to another authority than ca.crt; restore the pair of files that belong together");
  }
  if (X509_cmp_current_time(X509_get0_notAfter(found.certificate.get())) < 0)
    return wrong(
        folder +
        "/ca.crt: has expired; run this command in another folder to create a new authority, and replace all certificates");
  return found;
}

// --- orders -------------------------------------------------------------------------------------------------------

std::optional<error> check_order(const std::string& folder, const certificate_command& order) {
  const auto& name = order.owner.name;
  if (!routing::is_node_name(name) || name == "." || name == "..")
    return wrong("a name must be 1 to 64 letters, digits, '-', '_' or '.', not " + routing::in_quotes(name));
  if (order.owner.kind == owner_kind::user && !access::is_access_name(name))
    return wrong("a user's name is 1 to 64 lower-case letters, digits, '-', '_' or '.', not " + routing::in_quotes(name));
  if (name == authority_folder) return wrong("'ca' is the folder of the authority; choose another name");
  for (const auto& host : order.hosts)
    if (!routing::parse_endpoint((host.contains(':') ? "[" + host + "]" : host) + ":1"))
      return wrong(routing::in_quotes(host) + " is neither an address nor a host name");
  const auto path = folder + "/" + name;
  std::error_code failure;
  if (!fs::exists(path + "/tls.crt", failure)) return std::nullopt;
  const auto there = read_certificates(path + "/tls.crt");
  if (!there) return there.error();
  const auto owner = identity_of(*sk_X509_value(there->get(), 0));
  if (!owner || *owner != order.owner)
    return wrong(path + ": is the certificate of " + (owner ? text_of(*owner) : "an unknown owner") +
                 "; choose another name, or move the file away");
  return std::nullopt;
}

std::set<std::string> hosts_of(const X509& certificate) {
  std::set<std::string> hosts;
  const names_handle names(static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(&certificate, NID_subject_alt_name, nullptr, nullptr)));
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    int kind = 0;
    const auto* name = static_cast<ASN1_STRING*>(GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names.get(), i), &kind));
    if (kind != GEN_DNS && kind != GEN_IPADD) continue;
    const auto* bytes = reinterpret_cast<const char*>(ASN1_STRING_get0_data(name));
    const auto size = static_cast<std::size_t>(ASN1_STRING_length(name));
    std::array<char, INET6_ADDRSTRLEN> text{};
    if (kind == GEN_DNS)
      hosts.emplace(bytes, size);
    else if ((size == 4 || size == 16) &&
             ::inet_ntop(size == 4 ? AF_INET : AF_INET6, bytes, text.data(), text.size()) != nullptr)
      hosts.emplace(text.data());
  }
  return hosts;
}

// Returns the hosts that the certificates of all nodes in the folder have, if there are several.
std::set<std::string> hosts_shared_in(const std::string& folder) {
  std::set<std::string> shared;
  std::size_t nodes = 0;
  std::error_code failure;
  for (const auto& entry : fs::directory_iterator(folder, failure)) {
    const auto there = read_certificates(entry.path() / "tls.crt");
    const auto* certificate = there ? sk_X509_value(there->get(), 0) : nullptr;
    const auto owner = certificate != nullptr ? identity_of(*certificate) : error{};
    if (!owner || owner->kind != owner_kind::node) continue;
    const auto hosts = hosts_of(*certificate);
    if (nodes++ == 0) shared = hosts;
    std::erase_if(shared, [&](const std::string& host) { return !hosts.contains(host); });
  }
  return nodes > 1 ? shared : std::set<std::string>();
}

}  // namespace

result<certificates_made> make_certificates(const std::string& folder, const std::vector<certificate_command>& orders,
                                            const lifetimes& good_for) {
  std::set<std::string> names;
  for (const auto& order : orders) {
    if (auto failure = check_order(folder, order)) return *failure;
    if (!names.insert(order.owner.name).second) return wrong(order.owner.name + " is named twice");
  }
  certificates_made made;
  const auto authority_path = folder + "/" + authority_folder;
  std::error_code failure;
  made.is_authority_new = !fs::exists(authority_path + "/ca.crt", failure);
  // Nodes would not trust certificates of a new authority.
  if (made.is_authority_new)
    for (const auto& entry : fs::directory_iterator(folder, failure))
      if (fs::exists(entry.path() / "tls.crt", failure))
        return wrong(authority_path + " is missing, but has signed " + entry.path().string() +
                     "; restore it, or start in another folder");
  auto authority = made.is_authority_new ? make_authority(good_for.authority) : open_authority(authority_path);
  if (!authority) return authority.error();
  for (const auto& path : {folder, authority_path})
    if (auto wrong_folder = make_folder(path)) return *wrong_folder;
  if (made.is_authority_new) {
    // The key is written first: without ca.crt it is ignored, and replaced later.
    if (auto unwritten = write_key(authority_path + "/ca.key", authority->key.get())) return *unwritten;
    if (auto unwritten = write_certificates(authority_path + "/ca.crt", {authority->certificate.get()})) return *unwritten;
  }
  std::vector<X509*> believed{authority->certificate.get()};
  for (int i = 0; i < sk_X509_num(authority->also_believed.get()); ++i)
    believed.push_back(sk_X509_value(authority->also_believed.get(), i));
  const auto shared_hosts = hosts_shared_in(folder);
  for (auto order : orders) {
    made_certificate one{folder + "/" + order.owner.name,
                         system_clock::now() + (order.owner.kind == owner_kind::node ? good_for.node : good_for.user), false};
    one.expires_at = std::min(one.expires_at, time_of(X509_get0_notAfter(authority->certificate.get())));
    one.is_renewal = fs::exists(one.folder + "/tls.crt", failure);
    if (order.owner.kind == owner_kind::node && (!one.is_renewal || order.is_for_newcomer))
      for (const auto& host : shared_hosts)
        if (!std::ranges::contains(order.hosts, host)) order.hosts.push_back(one.shared_hosts.emplace_back(host));
    certificates_handle before;
    if (one.is_renewal) {
      auto there = read_certificates(one.folder + "/tls.crt");
      if (!there) return there.error();
      before = std::move(*there);
    }
    const auto signed_now =
        make_signed(order, *authority, one.expires_at, before != nullptr ? sk_X509_value(before.get(), 0) : nullptr);
    if (!signed_now) return signed_now.error();
    if (auto unmade = make_folder(one.folder)) return *unmade;
    if (auto unwritten = write_certificates(one.folder + "/ca.crt", believed)) return *unwritten;
    if (auto unwritten = write_key(one.folder + "/tls.key", signed_now->key.get())) return *unwritten;
    if (auto unwritten = write_certificates(one.folder + "/tls.crt", {signed_now->certificate.get()})) return *unwritten;
    made.all.push_back(std::move(one));
  }
  return made;
}

}  // namespace kahuna::security
