#include "actors/gateway/accepted_channel.hpp"

#include <chrono>
#include <utility>

namespace kahuna::actors {

namespace {

std::uint64_t unix_ms_of(std::chrono::system_clock::time_point moment) {
  const auto since = std::chrono::duration_cast<std::chrono::milliseconds>(moment.time_since_epoch()).count();
  return since > 0 ? static_cast<std::uint64_t>(since) : 0;
}

}  // namespace

void accepted_channel::ask_handshaker() {
  ask_({connection_, std::exchange(tls_, nullptr), std::exchange(waiting_, {}), presence_, is_urgent_});
}

std::optional<error> accepted_channel::open(std::string_view received, messages::frame_reader& into) {
  const auto take = [&](std::string_view said) { into.feed(said.data(), said.size()); };
  if (state_ == state::clear_text) {
    take(received);
    return std::nullopt;
  }
  if (state_ == state::secured && waiting_.empty() && said_.empty()) return tls_->open(received, take);
  if (failure_) return failure_;
  waiting_ += received;
  if (state_ == state::telling_apart) {
    if (waiting_.size() < 3) return std::nullopt;
    if (waiting_[2] == 0) {
      state_ = state::clear_text;
      take(std::exchange(waiting_, {}));
      return std::nullopt;
    }
    state_ = state::greeting;
    tls_ = std::make_shared<security::tls_channel>(std::exchange(own_, nullptr), security::tls_side::accepting);
  }
  if (state_ == state::secured) {
    take(std::exchange(said_, {}));
    return tls_->open(std::exchange(waiting_, {}), take);
  }
  if (waiting_.size() > waiting_bytes_max)
    return error{errc::unauthenticated, "the other side's handshake is longer than 64 KiB"};
  if (tls_ != nullptr && !waiting_.empty()) ask_handshaker();
  return std::nullopt;
}

void accepted_channel::on_handshake_result(greeting done) {
  tls_ = std::move(done.channel);
  to_socket_.insert(to_socket_.end(), done.to_socket.begin(), done.to_socket.end());
  said_ = std::move(done.said);
  failure_ = std::move(done.failure);
  if (failure_ || !tls_->is_established()) return;
  state_ = state::secured;
  if (const auto* shown = tls_->peer())
    owner_ = peer_identity{shown->owner, login_means::certificate, unix_ms_of(std::chrono::system_clock::now()),
                           unix_ms_of(shown->valid_from), shown->serial};
}

void accepted_channel::seal(std::string_view frames, std::vector<char>& to_socket) {
  to_socket.insert(to_socket.end(), to_socket_.begin(), to_socket_.end());
  to_socket_.clear();
  if (state_ == state::secured)
    tls_->seal(frames, to_socket);
  else if (state_ == state::clear_text)
    to_socket.insert(to_socket.end(), frames.begin(), frames.end());
}

}  // namespace kahuna::actors
