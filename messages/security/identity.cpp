#include "messages/security/identity.hpp"

#include "core/routing/addressing.hpp"
#include "messages/security/openssl_handles.hpp"

namespace kahuna::security {

namespace {

constexpr std::string_view node_prefix = "kahuna:node:";
constexpr std::string_view user_prefix = "kahuna:user:";

error nameless(const std::string& why) {
  return {errc::unauthenticated,
          "the certificate " + why + "; it needs one URI, kahuna:node:NAME or kahuna:user:NAME, as kahuna-cli certs writes it"};
}

}  // namespace

std::string uri_of(const identity& owner) {
  return std::string(owner.kind == owner_kind::node ? node_prefix : user_prefix) + owner.name;
}

std::string text_of(const identity& owner) { return (owner.kind == owner_kind::node ? "node " : "user ") + owner.name; }

result<identity> parse_identity(std::string_view uri) {
  const bool is_node = uri.starts_with(node_prefix);
  if (!is_node && !uri.starts_with(user_prefix)) return nameless("names neither a node nor a user of Kahuna");
  const auto name = uri.substr(node_prefix.size());
  if (!routing::is_node_name(name)) return nameless("has a name that is not 1 to 64 letters, digits, '-', '_' or '.'");
  return identity{is_node ? owner_kind::node : owner_kind::user, std::string(name)};
}

result<identity> identity_of(const x509_st& certificate) {
  // For several such extensions, OpenSSL returns no names, and the state -2.
  int state = 0;
  const names_handle names(static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(&certificate, NID_subject_alt_name, &state, nullptr)));
  if (names == nullptr) return nameless(state == -1 ? "has no alternative names" : "has invalid alternative names");
  const ASN1_IA5STRING* found = nullptr;
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const auto* name = sk_GENERAL_NAME_value(names.get(), i);
    if (name->type != GEN_URI) continue;
    if (found != nullptr) return nameless("has several URIs");
    found = name->d.uniformResourceIdentifier;
  }
  if (found == nullptr) return nameless("has no URI");
  // With the length, since the text may contain a zero byte.
  return parse_identity(
      {reinterpret_cast<const char*>(ASN1_STRING_get0_data(found)), static_cast<std::size_t>(ASN1_STRING_length(found))});
}

bool has_no_uri(const x509_st& certificate) {
  int state = 0;
  const names_handle names(static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(&certificate, NID_subject_alt_name, &state, nullptr)));
  if (names == nullptr) return state == -1;
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i)
    if (sk_GENERAL_NAME_value(names.get(), i)->type == GEN_URI) return false;
  return true;
}

result<identity> user_of_common_name(const x509_st& certificate) {
  const auto* subject = X509_get_subject_name(&certificate);
  const int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
  if (at < 0 || X509_NAME_get_index_by_NID(subject, NID_commonName, at) >= 0)
    return nameless("has neither a URI nor a single common name");
  const auto* text = X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at));
  const std::string name(reinterpret_cast<const char*>(ASN1_STRING_get0_data(text)),
                         static_cast<std::size_t>(ASN1_STRING_length(text)));
  if (!routing::is_node_name(name)) return nameless("has a common name that is not 1 to 64 letters, digits, '-', '_' or '.'");
  if (name == administrator_name) return nameless("names admin by its common name, which is not accepted");
  return identity{owner_kind::user, name};
}

}  // namespace kahuna::security
