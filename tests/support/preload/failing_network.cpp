// A library for LD_PRELOAD that resolves names, some slowly, and lets accept() fail.
//
// NETWORK_NAMES is "NAME=MILLISECONDS:ADDRESS,ADDRESS;…": each name's look-up time and result, for which no name server is
// asked. A name without an address does not exist. FAILING_ACCEPTS: number of connections that fail for lack of memory.
#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>

#include <atomic>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <string>
#include <string_view>

#include "tests/support/preload/interposing.hpp"

using namespace kahuna::testing;

namespace {

// Removes and returns the text before the separator, which is dropped.
std::string_view take(std::string_view& text, char separator) {
  const auto end = std::min(text.find(separator), text.size());
  const auto taken = text.substr(0, end);
  text.remove_prefix(std::min(end + 1, text.size()));
  return taken;
}

bool accepts_no_more() {
  static std::atomic<int> left{std::getenv("FAILING_ACCEPTS") != nullptr ? std::atoi(std::getenv("FAILING_ACCEPTS")) : 0};
  if (left.load() <= 0 || left.fetch_sub(1) <= 0) return false;
  errno = ENOBUFS;
  return true;
}

}  // namespace

extern "C" int getaddrinfo(const char* host, const char* port, const addrinfo* hints, addrinfo** found) {
  static auto* const real = next<decltype(getaddrinfo)>("getaddrinfo");
  const char* names = std::getenv("NETWORK_NAMES");
  std::string_view rest =
      names != nullptr && host != nullptr && !(hints != nullptr && (hints->ai_flags & AI_NUMERICHOST) != 0) ? names : "";
  while (!rest.empty()) {
    auto entry = take(rest, ';');
    if (take(entry, '=') != host) continue;
    ::poll(nullptr, 0, std::atoi(std::string(take(entry, ':')).c_str()));
    *found = nullptr;
    addrinfo** end = found;
    while (!entry.empty()) {
      if (const int failure = real(std::string(take(entry, ',')).c_str(), port, hints, end); failure != 0) return failure;
      while (*end != nullptr) end = &(*end)->ai_next;
    }
    return *found != nullptr ? 0 : EAI_NONAME;
  }
  return real(host, port, hints, found);
}

extern "C" int accept(int listening, sockaddr* address, socklen_t* length) {
  static auto* const real = next<decltype(accept)>("accept");
  return accepts_no_more() ? -1 : real(listening, address, length);
}

extern "C" int accept4(int listening, sockaddr* address, socklen_t* length, int flags) {
  static auto* const real = next<decltype(accept4)>("accept4");
  return accepts_no_more() ? -1 : real(listening, address, length, flags);
}
