// The http port's clients of the cluster: one for each user, whose rights then apply. An open cluster needs only one.
//
// Each client has a connection to every node, so it is closed after a minute without requests, and there are at most 512. Only
// on the server's thread; the clients run in the server's actor system.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "client/client.hpp"
#include "core/base/errc.hpp"
#include "messages/access_messages.hpp"
#include "ports/common/cluster_call.hpp"
#include "ports/executor.hpp"

namespace kahuna::ports::common {

class logins {
 public:
  static constexpr std::size_t clients_max = 512;
  static constexpr std::chrono::seconds idle_time{60};

  // `usual`: how to reach the cluster for anonymous callers. `certs`: the folder of the node's certificate, for others.
  // `thread` must outlive this.
  logins(client::client_options usual, std::string certs, executor& thread)
      : usual_(std::move(usual)), certs_(std::move(certs)), thread_(thread) {}

  logins(const logins&) = delete;
  logins& operator=(const logins&) = delete;
  // Ends the clients, also those of requests that are still under way.
  ~logins();

  using found = std::function<void(result<std::shared_ptr<principal>>)>;
  // `who`: empty if everything is allowed. `then` runs once, now or after connecting. Errors: those of connecting, overloaded.
  // `lost_at_ms` is that of the user's record.
  void find(const std::optional<messages::act_for>& who, std::uint64_t lost_at_ms, found then);
  // The same for the client that has the rights of this node itself.
  void find_own(found then) { find(messages::act_for{.user = {}, .address = "node"}, 0, std::move(then)); }

 private:
  // Logins of one user differ in their credentials, and in the address for the audit log.
  using login_name = std::tuple<std::string, messages::shown_by, std::uint64_t, std::string, std::string>;

  struct login {
    std::shared_ptr<principal> open{};
    std::vector<found> waiting{};  // while it connects
    executor::clock::time_point used_at{};
    std::uint64_t lost_at_ms = 0;
  };

  void connect(const login_name& name, const std::optional<messages::act_for>& who);
  void connected(const login_name& name, const std::optional<messages::act_for>& who, result<client::client> opened);
  void close_idle();

  const client::client_options usual_;
  const std::string certs_;
  executor& thread_;
  std::map<login_name, login> all_;
  executor::timer look_;
  std::shared_ptr<int> life_ = std::make_shared<int>();  // expires with this, for late answers
};

}  // namespace kahuna::ports::common
