#include "messages/connection/listener.hpp"

#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <memory>

#include "messages/os/owned_descriptor.hpp"

namespace kahuna::messages {

namespace {

std::string text_of(const addrinfo& address) {
  char host[NI_MAXHOST];
  char port[NI_MAXSERV];
  if (::getnameinfo(address.ai_addr, address.ai_addrlen, host, sizeof host, port, sizeof port,
                    NI_NUMERICHOST | NI_NUMERICSERV) != 0)
    return "?";
  return address.ai_family == AF_INET6 ? std::string("[") + host + "]:" + port : std::string(host) + ":" + port;
}

bool is_loopback(const addrinfo& address) {
  if (address.ai_family == AF_INET6)
    return IN6_IS_ADDR_LOOPBACK(&reinterpret_cast<const sockaddr_in6*>(address.ai_addr)->sin6_addr) != 0;
  return ntohl(reinterpret_cast<const sockaddr_in*>(address.ai_addr)->sin_addr.s_addr) >> 24 == IN_LOOPBACKNET;
}

// The socket, or -1 with errno.
int try_listen(const addrinfo& address) {
  owned_descriptor socket(::socket(address.ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (socket < 0) return -1;
  // Lets a restarted node have its port at once, and [::] accept IPv4 too.
  const int on = 1, off = 0;
  ::setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  if (address.ai_family == AF_INET6) ::setsockopt(socket, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
  if (::bind(socket, address.ai_addr, address.ai_addrlen) == 0 && ::listen(socket, SOMAXCONN) == 0) return socket.release();
  return -1;
}

std::string reason_of(int number) {
  switch (number) {
    case EADDRINUSE:
      return "the port is in use: stop what listens there, or give another";
    case EACCES:
      return "permission denied: a port below 1024 needs root or CAP_NET_BIND_SERVICE; give a higher one";
    case EADDRNOTAVAIL:
      return "this machine does not have the address; give one of its own, or 0.0.0.0 for all";
    default:
      return std::strerror(number);
  }
}

bool is_not_of_this_machine(int number) { return number == EADDRNOTAVAIL || number == EAFNOSUPPORT; }

}  // namespace

result<std::vector<listener>> listen_on(const std::string& host, std::uint16_t port) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_PASSIVE | AI_NUMERICSERV;
  addrinfo* found = nullptr;
  if (const int failure = ::getaddrinfo(host.c_str(), std::to_string(port).c_str(), &hints, &found); failure != 0)
    return error{errc::invalid_argument, "the name " + host + " does not resolve to an address (" + ::gai_strerror(failure) +
                                             "); give an address of this machine"};
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> addresses(found, ::freeaddrinfo);

  std::vector<listener> listening;
  int why = EADDRNOTAVAIL;
  for (const auto* entry = found; entry != nullptr; entry = entry->ai_next) {
    if (entry->ai_family != AF_INET && entry->ai_family != AF_INET6) continue;
    const auto text = text_of(*entry);
    // Some files list a name several times.
    if (std::any_of(listening.begin(), listening.end(), [&](const listener& l) { return l.address == text; })) continue;
    const int socket = try_listen(*entry);
    if (socket >= 0) {
      listening.push_back({socket, text, is_loopback(*entry)});
    } else if (why = errno; !is_not_of_this_machine(why)) {
      // Some clients would reach the other program that listens there.
      for (const auto& l : listening) ::close(l.socket);
      return error{errc::invalid_argument, (!text.contains(host) ? text + ": " : "") + reason_of(why)};
    }
  }
  if (listening.empty()) return error{errc::invalid_argument, reason_of(why)};
  return listening;
}

}  // namespace kahuna::messages
