#include "cli/web_console.hpp"

#include <netinet/in.h>
#include <poll.h>
#include <signal.h>
#include <sys/socket.h>

#include <memory>
#include <utility>
#include <vector>

#include "cli/signals.hpp"
#include "core/base/event_log.hpp"
#include "core/base/text/hex.hpp"
#include "messages/connection/listener.hpp"
#include "messages/security/scram.hpp"
#include "ports/api/api_door.hpp"
#include "ports/files_door.hpp"
#include "ports/manual_door.hpp"
#include "ports/web_system.hpp"

namespace kahuna::cli {

namespace {

constexpr std::size_t workers = 2;
constexpr std::uint32_t largest_value_bytes = 16 << 20;  // no cluster takes larger values

std::uint16_t port_of(int socket) {
  sockaddr_in address{};
  socklen_t size = sizeof address;
  ::getsockname(socket, reinterpret_cast<sockaddr*>(&address), &size);
  return ntohs(address.sin_port);
}

void wait_for_signal(const signal_watch& signals) {
  pollfd awaited{signals.descriptor(), POLLIN, 0};
  while (::poll(&awaited, 1, -1) <= 0) {
  }
}

}  // namespace

std::optional<error> serve_console(client::client connection, const console_command& order, const std::string& self,
                                   std::ostream& output) {
  auto listening = messages::listen_on("127.0.0.1", order.port);
  if (!listening) return error{errc::invalid_argument, "can't serve the console: " + listening.error().message};
  const signal_watch signals({SIGINT, SIGTERM, SIGHUP});
  const auto port = port_of(listening->front().socket);
  const auto key = to_hex(security::random_bytes(16));
  const auto who = std::make_shared<ports::common::principal>(ports::common::principal{self, std::move(connection)});
  {
    ports::web_system http(workers, silent_log());
    ports::common::front_settings settings;
    settings.alone = ports::common::single_user{who, key};
    settings.value_bytes_max = largest_value_bytes;
    std::vector<std::unique_ptr<ports::door>> doors;
    doors.push_back(
        std::make_unique<ports::api::api_door>(std::make_shared<ports::common::front>(std::move(settings), http.thread())));
    doors.push_back(std::make_unique<ports::files_door>("console", ports::console_files()));
    doors.push_back(std::make_unique<ports::manual_door>(http.thread(), ports::installed_manual()));
    http.serve(*listening, {}, std::move(doors));
    output << "the console is at http://127.0.0.1:" << port << "/#key=" << key << "\nCtrl-C ends it" << std::endl;
    wait_for_signal(signals);
  }
  who->cluster.close();
  return std::nullopt;
}

}  // namespace kahuna::cli
