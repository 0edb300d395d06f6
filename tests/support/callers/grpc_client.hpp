// The client's end of an HTTP/2 connection with gRPC calls: bytes in and out, and the answers.
#pragma once

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstring>
#include <deque>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace kahuna::testing {

inline std::string framed(const std::string& message, char compressed = 0) {
  std::string bytes(5, '\0');
  bytes[0] = compressed;
  for (int i = 0; i < 4; ++i) bytes[static_cast<std::size_t>(1 + i)] = static_cast<char>(message.size() >> (24 - 8 * i));
  return bytes + message;
}

// What the client has heard of a call.
struct grpc_answer {
  std::map<std::string, std::string> fields{};
  std::string body{};
  bool is_closed = false;
  std::uint32_t error = 0;
};

struct grpc_client {
  grpc_client() {
    nghttp2_session_callbacks* all = nullptr;
    nghttp2_session_callbacks_new(&all);
    nghttp2_session_callbacks_set_on_header_callback(
        all, [](nghttp2_session*, const nghttp2_frame* frame, const std::uint8_t* name, std::size_t name_size,
                const std::uint8_t* value, std::size_t value_size, std::uint8_t, void* user) {
          static_cast<grpc_client*>(user)->answers[frame->hd.stream_id].fields[std::string(
              reinterpret_cast<const char*>(name), name_size)] = std::string(reinterpret_cast<const char*>(value), value_size);
          return 0;
        });
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(
        all, [](nghttp2_session*, std::uint8_t, std::int32_t id, const std::uint8_t* bytes, std::size_t size, void* user) {
          static_cast<grpc_client*>(user)->answers[id].body.append(reinterpret_cast<const char*>(bytes), size);
          return 0;
        });
    nghttp2_session_callbacks_set_on_stream_close_callback(
        all, [](nghttp2_session*, std::int32_t id, std::uint32_t error, void* user) {
          auto& told = static_cast<grpc_client*>(user)->answers[id];
          told.is_closed = true;
          told.error = error;
          return 0;
        });
    nghttp2_session_callbacks_set_on_frame_recv_callback(all, [](nghttp2_session*, const nghttp2_frame* frame, void* user) {
      if (frame->hd.type == NGHTTP2_PING && (frame->hd.flags & NGHTTP2_FLAG_ACK) != 0)
        static_cast<grpc_client*>(user)->answered_pings.push_back(frame->ping.opaque_data[0]);
      return 0;
    });
    nghttp2_session_client_new(&session, all, this);
    nghttp2_session_callbacks_del(all);
    nghttp2_submit_settings(session, NGHTTP2_FLAG_NONE, nullptr, 0);
  }
  ~grpc_client() { nghttp2_session_del(session); }
  grpc_client(const grpc_client&) = delete;
  grpc_client& operator=(const grpc_client&) = delete;

  struct body {
    std::string bytes;
    bool is_ended = false;
  };

  std::int32_t call(const std::string& path, std::string bytes, bool is_ended = true,
                    const std::string& type = "application/grpc") {
    const auto field = [](const std::string& name, const std::string& value) {
      const auto raw = [](const std::string& text) { return reinterpret_cast<std::uint8_t*>(const_cast<char*>(text.data())); };
      return nghttp2_nv{raw(name), raw(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
    };
    // etcdctl names a URL as :authority.
    const std::string names[] = {":method", ":path", ":scheme", ":authority", "content-type"},
                      values[] = {"POST", path, "http", "http://any.name:2379", type};
    std::array<nghttp2_nv, 5> head{};
    for (std::size_t i = 0; i < head.size(); ++i) head[i] = field(names[i], values[i]);
    bodies.push_back({std::move(bytes), is_ended});
    nghttp2_data_provider source{{.ptr = &bodies.back()},
                                 [](nghttp2_session*, std::int32_t, std::uint8_t* to, std::size_t room, std::uint32_t* flags,
                                    nghttp2_data_source* from, void*) {
                                   auto& rest = *static_cast<body*>(from->ptr);
                                   const auto size = std::min(room, rest.bytes.size());
                                   std::memcpy(to, rest.bytes.data(), size);
                                   rest.bytes.erase(0, size);
                                   if (rest.bytes.empty() && rest.is_ended) *flags |= NGHTTP2_DATA_FLAG_EOF;
                                   if (size == 0 && !rest.is_ended) return static_cast<ssize_t>(NGHTTP2_ERR_DEFERRED);
                                   return static_cast<ssize_t>(size);
                                 }};
    return nghttp2_submit_request(session, nullptr, head.data(), head.size(), &source, nullptr);
  }

  void ping(std::uint8_t number) const {
    const std::array<std::uint8_t, 8> data{number};
    nghttp2_submit_ping(session, NGHTTP2_FLAG_NONE, data.data());
  }

  std::string output() {
    std::string out;
    const std::uint8_t* next = nullptr;
    for (ssize_t size = 0; (size = nghttp2_session_mem_send(session, &next)) > 0;)
      out.append(reinterpret_cast<const char*>(next), static_cast<std::size_t>(size));
    return out;
  }

  nghttp2_session* session = nullptr;
  std::map<std::int32_t, grpc_answer> answers;
  std::vector<int> answered_pings;
  std::deque<body> bodies;
};

}  // namespace kahuna::testing
