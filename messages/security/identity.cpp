#include "messages/security/identity.hpp"

#include <algorithm>
#include <vector>

#include "core/base/text/ascii.hpp"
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

std::vector<std::string_view> uris_in(const GENERAL_NAMES* names) {
  std::vector<std::string_view> found;
  for (int i = 0; i < sk_GENERAL_NAME_num(names); ++i) {
    const auto* name = sk_GENERAL_NAME_value(names, i);
    if (name->type != GEN_URI) continue;
    // With the length, since the text may contain a zero byte.
    const auto* text = name->d.uniformResourceIdentifier;
    found.emplace_back(reinterpret_cast<const char*>(ASN1_STRING_get0_data(text)),
                       static_cast<std::size_t>(ASN1_STRING_length(text)));
  }
  return found;
}

// Schemes have no case (RFC 3986, section 3.1).
bool is_own_uri(std::string_view uri) {
  constexpr std::string_view scheme = "kahuna:";
  return to_lower(uri.substr(0, scheme.size())) == scheme;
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
  const auto uris = uris_in(names.get());
  if (uris.empty()) return nameless("has no URI");
  if (std::ranges::count_if(uris, is_own_uri) > 1) return nameless("has several URIs of Kahuna");
  const auto own = std::ranges::find_if(uris, is_own_uri);
  return parse_identity(own != uris.end() ? *own : std::string_view());
}

bool has_no_own_uri(const x509_st& certificate) {
  int state = 0;
  const names_handle names(static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(&certificate, NID_subject_alt_name, &state, nullptr)));
  if (names == nullptr) return state == -1;
  return std::ranges::none_of(uris_in(names.get()), is_own_uri);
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
