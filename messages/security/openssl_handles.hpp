// Owning pointers to OpenSSL's objects, and what else the sources in this folder share in using it.
#pragma once

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include <memory>

namespace kahuna::security {

template <auto Free>
struct freed_by {
  template <class T>
  void operator()(T* object) const {
    Free(object);
  }
};

struct free_certificates {
  void operator()(STACK_OF(X509) * certificates) const { sk_X509_pop_free(certificates, X509_free); }
};

using bio_handle = std::unique_ptr<BIO, freed_by<BIO_free_all>>;
using key_handle = std::unique_ptr<EVP_PKEY, freed_by<EVP_PKEY_free>>;
using certificate_handle = std::unique_ptr<X509, freed_by<X509_free>>;
using certificates_handle = std::unique_ptr<STACK_OF(X509), free_certificates>;
using names_handle = std::unique_ptr<GENERAL_NAMES, freed_by<GENERAL_NAMES_free>>;
using context_handle = std::unique_ptr<SSL_CTX, freed_by<SSL_CTX_free>>;

// For TLS 1.3, with the fastest first.
inline constexpr const char* cipher_suites = "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256";

// SSL_get_error() also reads the thread's error queue, which may contain errors of other code. Checking it is faster than
// always clearing it.
inline void clear_errors() {
  if (ERR_peek_error() != 0) ERR_clear_error();
}

}  // namespace kahuna::security
