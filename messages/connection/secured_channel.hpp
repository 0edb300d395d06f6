// The byte channel of TLS connections.
#pragma once

#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "messages/connection/byte_channel.hpp"
#include "messages/security/tls_channel.hpp"

namespace kahuna::messages {

class secured_channel final : public byte_channel {
 public:
  explicit secured_channel(std::unique_ptr<security::tls_channel> tls) : tls_(std::move(tls)) {}

  const security::tls_channel& tls() const { return *tls_; }

  std::optional<error> open(std::string_view received, frame_reader& into) override {
    return tls_->open(received, [&](std::string_view said) { into.feed(said.data(), said.size()); });
  }
  void seal(std::string_view frames, std::vector<char>& to_socket) override { tls_->seal(frames, to_socket); }
  void end(std::vector<char>& to_socket) override { tls_->end(to_socket); }
  bool has_partial_record() const override { return tls_->has_partial_record(); }

 private:
  std::unique_ptr<security::tls_channel> tls_;
};

}  // namespace kahuna::messages
