#include "cli/transfer/etcd/grpc_channel.hpp"

#include <nghttp2/nghttp2.h>

#include <optional>
#include <utility>
#include <vector>

#include "cli/transfer/remote/server_link.hpp"
#include "core/base/byte_order.hpp"
#include "core/base/check.hpp"
#include "persistence/backup/backup_file.hpp"

namespace kahuna::cli {

namespace {

constexpr std::size_t grpc_prefix_bytes = 5;
constexpr std::int32_t grpc_window_bytes = 16 << 20;
constexpr std::size_t grpc_answer_bytes_max = std::size_t{1} << 30;

nghttp2_nv header_field(std::string_view name, std::string_view value) {
  const auto bytes = [](std::string_view text) { return reinterpret_cast<std::uint8_t*>(const_cast<char*>(text.data())); };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

// Removes the first message from the bytes; nullopt: it is incomplete or compressed.
std::optional<std::string> take_grpc_message(std::string& bytes) {
  if (bytes.size() < grpc_prefix_bytes || bytes.front() != '\0') return std::nullopt;
  const auto size = load_number<4>(&bytes[1]);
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

  server_link link;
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

  std::optional<error> send_all() {
    std::string output;
    const std::uint8_t* bytes = nullptr;
    for (ssize_t size = 0; (size = nghttp2_session_mem_send(session.get(), &bytes)) > 0;)
      output.append(reinterpret_cast<const char*>(bytes), static_cast<std::size_t>(size));
    return link.send(output);
  }

  std::optional<error> receive_some() {
    const auto bytes = link.receive();
    if (!bytes) return bytes.error();
    const bool is_taken =
        nghttp2_session_mem_recv(session.get(), reinterpret_cast<const std::uint8_t*>(bytes->data()), bytes->size()) >= 0;
    if (call.has_ended || (is_taken && nghttp2_session_want_read(session.get()) != 0)) return std::nullopt;
    return link.lost("it does not speak gRPC, or has ended the connection");
  }
};

grpc_channel::grpc_channel(std::unique_ptr<state> opened) : state_(std::move(opened)) {}
grpc_channel::~grpc_channel() = default;

result<std::unique_ptr<grpc_channel>> grpc_channel::open(const server_address& to) {
  auto link = server_link::open(to, true);
  if (!link) return link.error();
  auto opened = std::make_unique<state>(state{std::move(*link)});
  opened->begin_session();
  return std::unique_ptr<grpc_channel>(new grpc_channel(std::move(opened)));
}

std::string grpc_channel::peek_at_page(const server_address& to, std::string_view path) {
  constexpr std::size_t enough_bytes = 4 << 10;
  auto link = server_link::open(to);
  if (!link || link->send("GET " + std::string(path) + " HTTP/1.0\r\nHost: " + to.authority + "\r\n\r\n")) return {};
  std::string page;
  while (page.size() < enough_bytes) {
    const auto bytes = link->receive();
    if (!bytes) break;
    page += *bytes;
  }
  return page;
}

result<std::string> grpc_channel::call(std::string_view path, std::string_view message, std::string_view token,
                                       const stream_reader& wants_more) {
  auto& call = state_->call = {};
  call.request.assign(1, '\0');  // not compressed
  append_number<4>(call.request, message.size());
  call.request += message;
  std::vector head{header_field(":method", "POST"),
                   header_field(":scheme", state_->link.address().has_tls ? "https" : "http"),
                   header_field(":path", path),
                   header_field(":authority", state_->link.address().authority),
                   header_field("content-type", "application/grpc"),
                   header_field("te", "trailers")};
  if (!token.empty()) head.push_back(header_field("token", token));
  const nghttp2_data_provider body{{}, state::give_request};
  if (nghttp2_submit_request(state_->session.get(), nullptr, head.data(), head.size(), &body, nullptr) < 0)
    return state_->link.lost("the connection takes no more calls");
  while (!call.has_ended) {
    auto failure = state_->send_all();
    if (!failure && !call.has_ended) failure = state_->receive_some();
    if (failure) return std::move(*failure);
    while (auto answer = wants_more ? take_grpc_message(call.answer) : std::nullopt)
      if (!wants_more(*answer)) return std::move(*answer);
  }
  if (call.status.empty()) return state_->link.lost("the call was cancelled, or the server does not speak gRPC");
  if (call.status != "0")
    return error{call.status == "14" ? errc::unavailable : errc::invalid_argument,
                 state_->link.address().authority + " answers: " + backup::printable(call.reason)};
  auto answer = take_grpc_message(call.answer);
  if (!answer || !call.answer.empty()) return state_->link.lost("its answer is not one plain message");
  return std::move(*answer);
}

}  // namespace kahuna::cli
