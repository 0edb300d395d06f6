#include "node/startup/blocking_connection.hpp"

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <thread>
#include <utility>
#include <vector>

namespace kahuna::node {

namespace {

using clock = blocking_connection::clock;

bool wait_for(int descriptor, short events, clock::time_point deadline) {
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - clock::now()).count();
  pollfd waiting{descriptor, events, 0};
  return left > 0 && ::poll(&waiting, 1, static_cast<int>(left)) == 1;
}

int connect_to(std::vector<std::string> addresses, clock::time_point deadline) {
  constexpr std::chrono::milliseconds look_interval{2};
  messages::address_race race(std::move(addresses));
  while (!race.has_failed() && clock::now() < deadline) {
    const auto now = std::chrono::duration_cast<duration>(clock::now().time_since_epoch());
    if (const int connected = race.look(instant(now)); connected >= 0) return connected;
    std::this_thread::sleep_for(look_interval);
  }
  return -1;
}

}  // namespace

blocking_connection::blocking_connection(const std::string& address, clock::duration patience, std::shared_ptr<const security::credentials> own)
    : deadline_(clock::now() + patience) {
  if (own != nullptr)
    stream_.protect(std::make_unique<messages::secured_channel>(std::make_unique<security::tls_channel>(std::move(own), security::tls_side::dialing)));
  const auto target = messages::parse_endpoint(address);
  if (!target) return;
  auto found = messages::name_lookup::begin(target->host, std::to_string(target->port))->wait_until(clock::now() + messages::outbound_settings().lookup_timeout);
  if (!found || found->addresses.empty()) return;
  deadline_ = clock::now() + patience;
  descriptor_.reset(connect_to(std::move(found->addresses), deadline_));
}

blocking_connection::~blocking_connection() {
  if (descriptor_ < 0) return;
  if (const auto& farewell = stream_.farewell(); !farewell.empty())
    static_cast<void>(::send(descriptor_, farewell.data(), farewell.size(), MSG_DONTWAIT | MSG_NOSIGNAL));
}

bool blocking_connection::flush() {
  std::string bytes;
  stream_.write_outgoing([&](std::string_view piece) { bytes += piece; });
  for (std::size_t sent = 0; sent < bytes.size();) {
    if (!wait_for(descriptor_, POLLOUT, deadline_)) return false;
    const auto count = ::send(descriptor_, bytes.data() + sent, bytes.size() - sent, MSG_NOSIGNAL);
    if (count <= 0) return false;
    sent += static_cast<std::size_t>(count);
  }
  return true;
}

std::optional<messages::frame> blocking_connection::receive() {
  char bytes[4096];
  for (;;) {
    if (const auto frame = stream_.next()) return frame;
    if (stream_.failure() || !wait_for(descriptor_, POLLIN, deadline_)) return std::nullopt;
    const auto count = ::recv(descriptor_, bytes, sizeof bytes, 0);
    if (count <= 0) return std::nullopt;
    stream_.feed(bytes, static_cast<std::size_t>(count));
    if (stream_.is_protected() && !flush()) return std::nullopt;
  }
}

}  // namespace kahuna::node
