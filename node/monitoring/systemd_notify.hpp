// Reports this process's state to the service manager that started it, by datagrams to the socket in NOTIFY_SOCKET
// (sd_notify(3)). Needs no libsystemd, and sends nothing without a manager.
#pragma once

#include <string>

#include "messages/os/owned_descriptor.hpp"

namespace kahuna::node {

class systemd_notify {
 public:
  // `socket_path`: the value of NOTIFY_SOCKET; null: no manager. A leading @ means an abstract name.
  explicit systemd_notify(const char* socket_path);

  bool is_wanted() const { return socket_ >= 0; }

  // The port serves: dependent services may start.
  void tell_started();
  // One line for `systemctl status`, sent if it differs from the last one delivered.
  void tell_status(const std::string& text);
  void tell_stopping();

 private:
  // False: the manager has not read earlier messages, and does not get this one.
  bool send(const std::string& message) const;

  owned_descriptor socket_;
  std::string status_;
};

}  // namespace kahuna::node
