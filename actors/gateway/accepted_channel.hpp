// The channel of a connection accepted by a node with certificates. The third byte received is never 0 in TLS, and always 0 in
// a clear-text hello. The handshaker does the handshake, so that many new connections delay no others.
//
//   telling apart ──▶ clear text
//                 └─▶ greeting ⇄ handshaker ──▶ secured
//
// A clear-text hello gets a readable refusal, or is let in while the cluster is being secured.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "actors/gateway/peer_identity.hpp"
#include "messages/connection/byte_channel.hpp"
#include "messages/security/tls_channel.hpp"

namespace kahuna::actors {

// One step of a handshake. Contains the channel, so that only one thread uses it.
struct greeting {
  std::uint64_t connection = 0;
  std::shared_ptr<security::tls_channel> channel;
  std::string received;
  std::weak_ptr<const char> asker{};  // expired: the peer has disconnected, so the step is dropped
  bool is_urgent = false;             // from a member's machine
  // Filled in by the handshaker:
  std::vector<char> to_socket{};
  std::string said{};  // received with the end of the handshake
  std::optional<error> failure{};
};

class accepted_channel final : public messages::byte_channel {
 public:
  // `ask` passes a step to the handshaker; on_handshake_result() takes it back.
  accepted_channel(std::uint64_t connection, std::shared_ptr<const security::credentials> own, bool is_urgent,
                   std::function<void(greeting)> ask)
      : connection_(connection), own_(std::move(own)), is_urgent_(is_urgent), ask_(std::move(ask)) {}

  std::optional<error> open(std::string_view received, messages::frame_reader& into) override;
  void seal(std::string_view frames, std::vector<char>& to_socket) override;
  void end(std::vector<char>& to_socket) override {
    if (state_ == state::secured) tls_->end(to_socket);
  }
  bool has_partial_record() const override { return state_ == state::secured && tls_->has_partial_record(); }

  // Takes a step back. Then call open(), if only with nothing, and send the output of seal().
  void on_handshake_result(greeting done);

  // nullptr: clear text, or not known yet.
  const security::tls_channel* tls() const { return state_ == state::secured ? tls_.get() : nullptr; }
  // nullptr: the peer has shown no certificate.
  const peer_identity* owner() const { return owner_ ? &*owner_ : nullptr; }

 private:
  enum class state : std::uint8_t { telling_apart, clear_text, greeting, secured };
  static constexpr std::size_t waiting_bytes_max = 64 * 1024;

  void ask_handshaker();

  const std::uint64_t connection_;
  std::shared_ptr<const security::credentials> own_;
  const bool is_urgent_;
  std::function<void(greeting)> ask_;
  state state_ = state::telling_apart;
  std::shared_ptr<security::tls_channel> tls_;  // nullptr while the handshaker has it
  std::string waiting_;                         // received, not yet examined
  std::string said_;                            // received with the end of the handshake
  std::vector<char> to_socket_;                 // output of the handshaker
  std::optional<error> failure_;
  std::optional<peer_identity> owner_;
  const std::shared_ptr<const char> presence_ = std::make_shared<char>();
};

}  // namespace kahuna::actors
