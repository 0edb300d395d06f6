#include "cli/transfer/etcd/grpc_channel.hpp"

#include <nghttp2/nghttp2.h>
#include <openssl/err.h>

#include <array>
#include <cstring>
#include <ctime>
#include <optional>
#include <utility>
#include <vector>

#include "core/base/check.hpp"
#include "messages/security/openssl_handles.hpp"
#include "persistence/backup/backup_file.hpp"

namespace kahuna::cli {

namespace {

constexpr int connect_seconds = 5;
constexpr std::time_t silent_seconds_max = 60;
constexpr std::size_t grpc_prefix_bytes = 5;
constexpr std::int32_t grpc_window_bytes = 16 << 20;
constexpr std::size_t grpc_answer_bytes_max = std::size_t{1} << 30;

// The first reason is the cause of the others.
std::string openssl_reason(const char* otherwise) {
  const auto code = ERR_peek_error();
  const char* text = code == 0                ? nullptr
                     : ERR_SYSTEM_ERROR(code) ? std::strerror(ERR_GET_REASON(code))
                                              : ERR_reason_error_string(code);
  ERR_clear_error();
  return text != nullptr ? text : otherwise;
}

result<security::context_handle> context_for(const grpc_address& to, bool offers_http2) {
  security::context_handle made(SSL_CTX_new(TLS_client_method()));
  auto* context = made.get();
  const auto wrong = [](const std::string& file) {
    return error{errc::invalid_argument, backup::printable(file) + ": " + openssl_reason("it cannot be used") +
                                             "; name a PEM file, and the key that belongs to the certificate"};
  };
  static constexpr unsigned char protocols[] = "\x02h2";
  KAHUNA_CHECK(context != nullptr && SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) == 1 &&
               (!offers_http2 || SSL_CTX_set_alpn_protos(context, protocols, sizeof protocols - 1) == 0));
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nullptr);
  if (to.authority_file.empty()) SSL_CTX_set_default_verify_paths(context);
  if (!to.authority_file.empty() && SSL_CTX_load_verify_file(context, to.authority_file.c_str()) != 1)
    return wrong(to.authority_file);
  if (to.certificate_file.empty()) return made;
  if (SSL_CTX_use_certificate_chain_file(context, to.certificate_file.c_str()) != 1) return wrong(to.certificate_file);
  if (SSL_CTX_use_PrivateKey_file(context, to.key_file.c_str(), SSL_FILETYPE_PEM) != 1) return wrong(to.key_file);
  return made;
}

nghttp2_nv header_field(std::string_view name, std::string_view value) {
  const auto bytes = [](std::string_view text) { return reinterpret_cast<std::uint8_t*>(const_cast<char*>(text.data())); };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

// Removes the first message from the bytes; nullopt: it is incomplete or compressed.
std::optional<std::string> take_grpc_message(std::string& bytes) {
  if (bytes.size() < grpc_prefix_bytes || bytes.front() != '\0') return std::nullopt;
  std::size_t size = 0;
  for (std::size_t i = 1; i < grpc_prefix_bytes; ++i) size = size << 8 | static_cast<unsigned char>(bytes[i]);
  if (bytes.size() < grpc_prefix_bytes + size) return std::nullopt;
  auto message = std::exchange(bytes, bytes.substr(grpc_prefix_bytes + size));
  message.erase(0, grpc_prefix_bytes).resize(size);
  return message;
}

}  // namespace

struct grpc_channel::state {
  struct open_call {
    std::string request{};
    std::size_t sent = 0;
    std::string answer{};
    std::string status{};
    std::string reason{};
    bool has_ended = false;
  };

  grpc_address to;
  security::bio_handle stream{};
  std::unique_ptr<nghttp2_session, decltype(&nghttp2_session_del)> session{nullptr, nghttp2_session_del};
  open_call call = open_call();

  static open_call& call_of(void* self) { return static_cast<state*>(self)->call; }

  static ssize_t give_request(nghttp2_session*, std::int32_t, std::uint8_t* into, std::size_t room, std::uint32_t* flags,
                              nghttp2_data_source*, void* self) {
    auto& call = call_of(self);
    const auto count = call.request.copy(reinterpret_cast<char*>(into), room, call.sent);
    call.sent += count;
    if (call.sent == call.request.size()) *flags |= NGHTTP2_DATA_FLAG_EOF;
    return static_cast<ssize_t>(count);
  }

  static int take_field(nghttp2_session*, const nghttp2_frame*, const std::uint8_t* name, std::size_t name_size,
                        const std::uint8_t* value, std::size_t value_size, std::uint8_t, void* self) {
    const std::string_view field(reinterpret_cast<const char*>(name), name_size);
    if (field == "grpc-status" || field == "grpc-message")
      (field == "grpc-status" ? call_of(self).status : call_of(self).reason)
          .assign(reinterpret_cast<const char*>(value), value_size);
    return 0;
  }

  static int take_data(nghttp2_session*, std::uint8_t, std::int32_t, const std::uint8_t* bytes, std::size_t size, void* self) {
    auto& answer = call_of(self).answer;
    answer.append(reinterpret_cast<const char*>(bytes), size);
    return answer.size() > grpc_answer_bytes_max ? NGHTTP2_ERR_CALLBACK_FAILURE : 0;
  }

  static int take_end(nghttp2_session*, std::int32_t, std::uint32_t, void* self) {
    call_of(self).has_ended = true;
    return 0;
  }

  void begin_session() {
    nghttp2_session_callbacks* callbacks = nullptr;
    KAHUNA_CHECK(nghttp2_session_callbacks_new(&callbacks) == 0);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, take_field);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, take_data);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, take_end);
    nghttp2_session* made = nullptr;
    KAHUNA_CHECK(nghttp2_session_client_new(&made, callbacks, this) == 0);
    nghttp2_session_callbacks_del(callbacks);
    session.reset(made);
    const nghttp2_settings_entry window{NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, grpc_window_bytes};
    nghttp2_submit_settings(made, NGHTTP2_FLAG_NONE, &window, 1);
    nghttp2_session_set_local_window_size(made, NGHTTP2_FLAG_NONE, 0, grpc_window_bytes);
  }

  error lost(const std::string& why) const {
    return {errc::unavailable, "no answer from " + to.authority + ": " + why + "; check the URL" +
                                   (to.has_tls ? ", and whether the server needs http:// or another certificate (cert, key)"
                                               : ", and whether the server needs https://")};
  }

  // Repeats a read or write that would block. Returns the number of its bytes.
  template <class Transfer>
  result<std::size_t> patiently(Transfer transfer) {
    for (const auto until = std::time(nullptr) + silent_seconds_max;;) {
      const int count = transfer();
      if (count > 0) return static_cast<std::size_t>(count);
      if (!BIO_should_retry(stream.get()) || BIO_wait(stream.get(), until, 100) <= 0)
        return lost(openssl_reason("the connection was closed"));
    }
  }

  std::optional<error> send_all() {
    std::string output;
    const std::uint8_t* bytes = nullptr;
    for (ssize_t size = 0; (size = nghttp2_session_mem_send(session.get(), &bytes)) > 0;)
      output.append(reinterpret_cast<const char*>(bytes), static_cast<std::size_t>(size));
    return send(output);
  }

  std::optional<error> send(std::string_view rest) {
    while (!rest.empty()) {
      const auto count = patiently([&] { return BIO_write(stream.get(), rest.data(), static_cast<int>(rest.size())); });
      if (!count) return count.error();
      rest.remove_prefix(*count);
    }
    return std::nullopt;
  }

  std::optional<error> receive_some() {
    std::array<std::uint8_t, 16 << 10> bytes{};
    const auto count = patiently([&] { return BIO_read(stream.get(), bytes.data(), static_cast<int>(bytes.size())); });
    if (!count) return count.error();
    const bool is_taken = nghttp2_session_mem_recv(session.get(), bytes.data(), *count) >= 0;
    if (call.has_ended || (is_taken && nghttp2_session_want_read(session.get()) != 0)) return std::nullopt;
    return lost("it does not speak gRPC, or has ended the connection");
  }
};

grpc_channel::grpc_channel(std::unique_ptr<state> opened) : state_(std::move(opened)) {}
grpc_channel::~grpc_channel() = default;

result<std::unique_ptr<grpc_channel::state>> grpc_channel::connect(const grpc_address& to, bool offers_http2) {
  auto opened = std::make_unique<state>(state{to});
  SSL* tls = nullptr;
  if (to.has_tls) {
    const auto context = context_for(to, offers_http2);
    if (!context) return context.error();
    opened->stream.reset(BIO_new_ssl_connect(context->get()));
    KAHUNA_CHECK(opened->stream != nullptr && BIO_get_ssl(opened->stream.get(), &tls) == 1 &&
                 SSL_set1_host(tls, to.host.c_str()) == 1);
    // An address is no name of a server (RFC 6066, section 3).
    if (X509_VERIFY_PARAM_get0_host(SSL_get0_param(tls), 0) != nullptr)
      SSL_ctrl(tls, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, opened->to.host.data());
  } else {
    opened->stream.reset(BIO_new(BIO_s_connect()));
  }
  auto* stream = opened->stream.get();
  BIO_ctrl(stream, BIO_C_SET_CONNECT, 0, opened->to.authority.data());
  BIO_set_conn_mode(stream, BIO_SOCK_NODELAY);
  if (BIO_do_connect_retry(stream, connect_seconds, 100) <= 0) {
    if (tls == nullptr || SSL_get_verify_result(tls) == X509_V_OK) return opened->lost(openssl_reason("it cannot be reached"));
    ERR_clear_error();
    return error{errc::invalid_argument, "the certificate of " + to.authority +
                                             " is not accepted: " + X509_verify_cert_error_string(SSL_get_verify_result(tls)) +
                                             "; name its authority after cacert, and use a host that the certificate has"};
  }
  return opened;
}

result<std::unique_ptr<grpc_channel>> grpc_channel::open(const grpc_address& to) {
  auto opened = connect(to, true);
  if (!opened) return opened.error();
  (*opened)->begin_session();
  return std::unique_ptr<grpc_channel>(new grpc_channel(std::move(*opened)));
}

std::string grpc_channel::peek_at_page(const grpc_address& to, std::string_view path) {
  const auto opened = connect(to, false);
  if (!opened) return {};
  auto& link = **opened;
  if (link.send("GET " + std::string(path) + " HTTP/1.0\r\nHost: " + to.authority + "\r\n\r\n")) return {};
  std::string page;
  for (std::array<char, 4 << 10> bytes{}; page.size() < bytes.size();) {
    const auto count =
        link.patiently([&] { return BIO_read(link.stream.get(), bytes.data(), static_cast<int>(bytes.size())); });
    if (!count) break;
    page.append(bytes.data(), *count);
  }
  return page;
}

result<std::string> grpc_channel::call(std::string_view path, std::string_view message, std::string_view token,
                                       const stream_reader& wants_more) {
  auto& call = state_->call = {};
  call.request.assign(grpc_prefix_bytes, '\0');
  for (std::size_t i = 1; i < grpc_prefix_bytes; ++i)
    call.request[i] = static_cast<char>(message.size() >> (8 * (grpc_prefix_bytes - 1 - i)));
  call.request += message;
  std::vector head{header_field(":method", "POST"),
                   header_field(":scheme", state_->to.has_tls ? "https" : "http"),
                   header_field(":path", path),
                   header_field(":authority", state_->to.authority),
                   header_field("content-type", "application/grpc"),
                   header_field("te", "trailers")};
  if (!token.empty()) head.push_back(header_field("token", token));
  const nghttp2_data_provider body{{}, state::give_request};
  if (nghttp2_submit_request(state_->session.get(), nullptr, head.data(), head.size(), &body, nullptr) < 0)
    return state_->lost("the connection takes no more calls");
  while (!call.has_ended) {
    auto failure = state_->send_all();
    if (!failure && !call.has_ended) failure = state_->receive_some();
    if (failure) return std::move(*failure);
    while (auto answer = wants_more ? take_grpc_message(call.answer) : std::nullopt)
      if (!wants_more(*answer)) return std::move(*answer);
  }
  if (call.status.empty()) return state_->lost("the call was cancelled, or the server does not speak gRPC");
  if (call.status != "0")
    return error{call.status == "14" ? errc::unavailable : errc::invalid_argument,
                 state_->to.authority + " answers: " + backup::printable(call.reason)};
  auto answer = take_grpc_message(call.answer);
  if (!answer || !call.answer.empty()) return state_->lost("its answer is not one plain message");
  return std::move(*answer);
}

}  // namespace kahuna::cli
