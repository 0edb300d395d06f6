// A plain blocking TCP connection to loopback, for tests that speak to a node byte by byte.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "tests/support/eventually.hpp"

namespace kahuna::testing {

class tcp_socket {
 public:
  // Of a connection that was accepted; takes the descriptor over.
  struct accepted {
    int descriptor;
  };
  explicit tcp_socket(accepted connection) : fd_(connection.descriptor) {}
  // Connects to host:port; is_open() says whether that worked within `patience`.
  explicit tcp_socket(int port, const std::string& host = "127.0.0.1", milliseconds patience = milliseconds(20'000));
  tcp_socket(tcp_socket&& other) noexcept;
  tcp_socket& operator=(tcp_socket&& other) noexcept;
  ~tcp_socket();

  bool is_open() const { return fd_ >= 0; }

  // Whether all bytes were taken; false where the other side has closed, or takes nothing for that `patience`.
  bool send(std::string_view bytes);

  // Says that nothing more will be sent.
  void finish_sending();

  // Exactly `count` bytes, or nothing where the other side closes or `patience` ends first.
  std::optional<std::string> receive(std::size_t count, milliseconds patience);

  // What comes next, as much as there is; nothing where the other side closes or `patience` ends first.
  std::optional<std::string> receive_next(milliseconds patience);

  // Reads and drops what comes; whether the other side closed within `patience`.
  bool is_closed_within(milliseconds patience);

  // Everything up to the other side's close, or up to the end of `patience`.
  std::string receive_all(milliseconds patience);

 private:
  enum class chunk { data, closed, late };
  chunk receive_some(std::size_t bytes_max, steady_clock::time_point deadline);

  int fd_ = -1;
  std::string received_;
};

// Takes connections on a free port of loopback, where a program under test is to meet somebody else than a node.
class tcp_listener {
 public:
  tcp_listener();
  ~tcp_listener();
  tcp_listener(const tcp_listener&) = delete;
  tcp_listener& operator=(const tcp_listener&) = delete;

  int port() const { return port_; }
  // The next connection; nothing where none comes within `patience`.
  std::optional<tcp_socket> accept(milliseconds patience);

 private:
  int fd_ = -1;
  int port_ = 0;
};

struct http_response {
  int status = 0;
  std::string body;
};

// GET from host:port; nothing where no answer came within `patience`.
std::optional<http_response> http_get(int port, const std::string& path, milliseconds patience = milliseconds(20'000),
                                      const std::string& host = "127.0.0.1");

}  // namespace kahuna::testing
