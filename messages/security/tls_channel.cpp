#include "messages/security/tls_channel.hpp"

#include <openssl/err.h>

#include <algorithm>
#include <array>
#include <utility>

#include "core/base/check.hpp"
#include "messages/security/certificate_errors.hpp"
#include "messages/security/foreign_protocol.hpp"
#include "messages/security/openssl_handles.hpp"
#include "messages/security/pem_files.hpp"

namespace kahuna::security {

namespace {

constexpr std::size_t handshake_bytes_max = 64 * 1024;
constexpr std::size_t record_bytes_max = 16 * 1024;
// The dialing side may request records as short as this (RFC 6066, 4).
constexpr std::size_t shortest_record_bytes_max = 512;
// How often in a row SSL_read() may return without data. A change of keys costs its receiver more than its sender, and OpenSSL
// accepts any number. A change that requests one in return makes SSL_read() return twice.
constexpr int idle_reads_max = 64;
constexpr std::size_t header_size = 5;  // of a record: kind, two bytes of version, two of length
constexpr unsigned char first_kind = 20;
constexpr unsigned char last_kind = 23;

error broken(std::string message) { return {errc::unauthenticated, std::move(message)}; }

}  // namespace

tls_channel::tls_channel(std::shared_ptr<const credentials> own, tls_side side, std::uint64_t records_per_key_max)
    : own_(std::move(own)),
      ssl_(SSL_new(side == tls_side::accepting ? own_->accepting() : own_->dialing()), SSL_free),
      records_per_key_(records_per_key_max) {
  KAHUNA_CHECK(ssl_ != nullptr);
  auto* bytes = bio_over(socket_);
  KAHUNA_CHECK(bytes != nullptr);
  SSL_set_bio(ssl_.get(), bytes, bytes);
  SSL_set_app_data(ssl_.get(), &refusal_);
  if (side == tls_side::accepting)
    SSL_set_accept_state(ssl_.get());
  else
    SSL_set_connect_state(ssl_.get());
}

tls_channel::~tls_channel() = default;

// Counts the bytes of incomplete records, which OpenSSL does not report, and recognizes peers without TLS, for a clear message.
std::optional<error> tls_channel::follow_records(std::string_view received) {
  while (!received.empty()) {
    if (missing_bytes_ != 0 && header_bytes_ == 0) {
      const auto taken = std::min(missing_bytes_, received.size());
      missing_bytes_ -= taken;
      received.remove_prefix(taken);
      continue;
    }
    if (header_bytes_ == 0 && is_http_answer(received)) return broken(std::string(http_advice));
    const auto byte = static_cast<unsigned char>(received.front());
    received.remove_prefix(1);
    if (header_bytes_ == 0 && (byte < first_kind || byte > last_kind))
      return broken("the other side does not speak TLS; a node needs --certs for that");
    if (++header_bytes_ == header_size - 1) missing_bytes_ = std::size_t{byte} << 8;
    if (header_bytes_ == header_size) {
      missing_bytes_ += byte;
      header_bytes_ = 0;
    }
  }
  return std::nullopt;
}

error tls_channel::fail(error why) {
  has_failed_ = true;
  return why;
}

error tls_channel::why_failed(int result) {
  const auto kind = SSL_get_error(ssl_.get(), result);
  const auto code = ERR_peek_error();
  ERR_clear_error();
  if (kind == SSL_ERROR_ZERO_RETURN) {
    // RFC 8446, 6.1: each side sends this notice before it closes.
    SSL_shutdown(ssl_.get());
    return fail({errc::unavailable, "the other side has closed the connection"});
  }
  if (!refusal_.empty()) return fail(broken(refusal_));
  const auto reason = ERR_GET_LIB(code) == ERR_LIB_SSL ? ERR_GET_REASON(code) : 0;
  if (reason > SSL_AD_REASON_OFFSET) {
    const int alert = reason - SSL_AD_REASON_OFFSET;
    auto words = words_of_alert(alert);
    if (words.empty()) words = std::string("the other side has closed the connection: ") + SSL_alert_desc_string_long(alert);
    return fail(broken(std::move(words)));
  }
  if (reason == SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE)
    return fail(broken("the other side sent no certificate; it needs --certs with tls.crt and tls.key"));
  if (reason == SSL_R_DECRYPTION_FAILED_OR_BAD_RECORD_MAC) return fail(broken("received data was changed in transit"));
  const auto* words = ERR_reason_error_string(code);
  return fail(broken(std::string("TLS: ") + (words != nullptr ? words : "the connection has failed")));
}

std::optional<error> tls_channel::shake_hands() {
  if (const int done = SSL_do_handshake(ssl_.get()); done != 1) {
    const auto kind = SSL_get_error(ssl_.get(), done);
    return kind == SSL_ERROR_WANT_READ || kind == SSL_ERROR_WANT_WRITE ? std::nullopt : std::optional(why_failed(done));
  }
  const auto* shown = SSL_get0_peer_certificate(ssl_.get());
  if (shown != nullptr) {
    auto owner = identity_of(*shown);
    if (!owner) return fail(owner.error());
    peer_ = shown_certificate{std::move(*owner), time_of(X509_get0_notBefore(shown)), time_of(X509_get0_notAfter(shown)),
                              serial_of(*shown)};
  } else if (SSL_is_server(ssl_.get()) == 0) {
    return fail(broken("the other side sent no certificate"));
  }
  is_established_ = true;
  return std::nullopt;
}

std::optional<error> tls_channel::open(std::string_view received, const std::function<void(std::string_view)>& take) {
  if (has_failed_) return broken("the connection has failed already");
  if (auto wrong = follow_records(received)) return fail(std::move(*wrong));
  clear_errors();
  // OpenSSL keeps incomplete records. Bytes left when this returns belong to a failed connection.
  socket_.received = received;
  if (!is_established_) {
    handshake_bytes_ += received.size();
    if (handshake_bytes_ > handshake_bytes_max) return fail(broken("the other side's handshake is longer than 64 KiB"));
    if (auto wrong = shake_hands()) return wrong;
  }
  return is_established_ ? read(take) : std::nullopt;
}

// Reads one record at a time: without read-ahead OpenSSL takes no more, and `said` has room for one.
std::optional<error> tls_channel::read(const std::function<void(std::string_view said)>& take) {
  std::array<char, record_bytes_max> said;
  while (!socket_.received.empty()) {
    const int count = SSL_read(ssl_.get(), said.data(), static_cast<int>(said.size()));
    if (count > 0) {
      idle_reads_ = 0;
      take({said.data(), static_cast<std::size_t>(count)});
      continue;
    }
    const auto kind = SSL_get_error(ssl_.get(), count);
    if (kind != SSL_ERROR_WANT_READ && kind != SSL_ERROR_WANT_WRITE) return why_failed(count);
    // Without SSL_MODE_AUTO_RETRY, SSL_read() also returns after messages without data.
    const bool is_rest_awaited = socket_.received.empty() && has_partial_record();
    if (!is_rest_awaited && ++idle_reads_ > idle_reads_max)
      return fail(broken("the other side keeps changing its keys without sending data"));
  }
  return std::nullopt;
}

void tls_channel::seal(std::string_view saying, std::vector<char>& to_socket) {
  // open()'s output comes first.
  to_socket.insert(to_socket.end(), socket_.waiting.begin(), socket_.waiting.end());
  socket_.waiting.clear();
  if (has_failed_) return;
  socket_.to = &to_socket;
  if (is_established_) {
    // A buffer that grew record by record would be copied several times.
    if (saying.size() > record_bytes_max) to_socket.reserve(to_socket.size() + saying.size() + saying.size() / 256);
    write(std::exchange(waiting_, {}));
    write(saying);
  } else {
    waiting_ += saying;
    // The dialing side begins; open() reports failures.
    if (SSL_in_before(ssl_.get()) == 1 && SSL_is_server(ssl_.get()) == 0) SSL_do_handshake(ssl_.get());
  }
  socket_.to = &socket_.waiting;
}

void tls_channel::write(std::string_view saying) {
  if (saying.empty() || has_failed_) return;
  if (records_ >= records_per_key_ && SSL_key_update(ssl_.get(), SSL_KEY_UPDATE_NOT_REQUESTED) == 1) records_ = 0;
  records_ += 1 + saying.size() / shortest_record_bytes_max;
  // Fails only if memory runs out: socket_ takes everything.
  std::size_t taken = 0;
  if (const int done = SSL_write_ex(ssl_.get(), saying.data(), saying.size(), &taken); done != 1) why_failed(done);
}

void tls_channel::end(std::vector<char>& to_socket) {
  if (!is_established_ || has_failed_) return;
  seal({}, to_socket);
  socket_.to = &to_socket;
  // The first call sends the notice; only a second one would wait for the peer's.
  SSL_shutdown(ssl_.get());
  socket_.to = &socket_.waiting;
  has_failed_ = true;
}

std::string tls_channel::binding() const {
  constexpr std::string_view label = "EXPORTER-Channel-Binding";
  KAHUNA_CHECK(is_established_);
  std::string bytes(32, '\0');
  // The RFC requires a context that is present but empty.
  const auto* context = reinterpret_cast<const unsigned char*>("");
  KAHUNA_CHECK(SSL_export_keying_material(ssl_.get(), reinterpret_cast<unsigned char*>(bytes.data()), bytes.size(),
                                          label.data(), label.size(), context, 0, 1) == 1);
  return bytes;
}

std::optional<error> tls_channel::check_again(const credentials& newest, bool is_expiry_overlooked) const {
  const auto* shown = SSL_get0_peer_certificate(ssl_.get());
  if (shown == nullptr) return std::nullopt;
  return newest.why_untrusted(*shown, SSL_get_peer_cert_chain(ssl_.get()), is_expiry_overlooked);
}

}  // namespace kahuna::security
