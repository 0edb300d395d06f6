// What the Redis port and the three interfaces of the http port have in common: one count of wrong passwords and password
// checks, one client for each user, one list of lasting calls, and one budget of memory. So a limit that is stated for a node
// holds for the node.
//
// Each thread of the server has one, which its doors share. The clients and the lasting calls are the thread's own.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/client.hpp"
#include "ports/common/callers.hpp"
#include "ports/common/cluster_call.hpp"
#include "ports/common/login_guard.hpp"
#include "ports/common/logins.hpp"
#include "ports/executor.hpp"
#include "ports/served_call.hpp"

namespace kahuna::ports::common {

// Of a request that logs in, which is read before its caller is known.
inline constexpr std::size_t login_bytes_max = 16 << 10;

// Where a node serves the HTTP API.
struct node_place {
  std::string node{};
  std::string url{};  // "https://n1.example:4871"
};

// For a port that serves a single user: every request is this user's, and must show the key.
struct single_user {
  std::shared_ptr<principal> who;
  std::string key;  // as a token; random
};

struct front_settings {
  client::client_options cluster{};                   // how to reach it; with the server's actor system
  std::string certs{};                                // the folder of the node's certificate; empty: the node is open
  std::function<known_users()> users{};               // empty: an open cluster
  std::function<std::vector<node_place>()> places{};  // of all nodes that are known to serve it; may be empty
  std::function<std::string()> identity{};            // of the cluster, for Kahuna-Cluster; may be empty
  std::optional<single_user> alone{};                 // then `cluster`, `certs` and `users` are not used
  std::uint32_t value_bytes_max = 1 << 20;
  std::shared_ptr<memory_budget> memory{};  // the same as the server's; nullptr: there is no bound
  audit* audited = nullptr;                 // hears of wrong passwords
  login_judge is_login_valid{};             // empty: logins never end
  std::function<void(const failed_request&)> failed = [](const failed_request&) {};  // see call_context

  // The fronts of all threads are made from copies of these settings, so they share the following.
  std::size_t threads = 1;
  std::shared_ptr<password_checks> passwords = std::make_shared<password_checks>();
  std::shared_ptr<std::atomic<std::size_t>> calls_with_items = std::make_shared<std::atomic<std::size_t>>(0);
};

class front {
 public:
  // `thread` must outlive this, and all calls.
  front(front_settings settings, executor& thread);

  const front_settings& settings() const { return settings_; }
  const std::shared_ptr<call_context>& context() const { return context_; }

  // Finds the caller's user and its client, and notes them in `record`, which `then` has to keep alive. `then` runs once, now
  // or later. Errors: those of callers::identify() and logins::find().
  void identify(const request& asked, call_record& record, logins::found then);
  void identify(const caller& from, std::string user, security::secret_bytes password, call_record& record, logins::found then);
  // The same for a caller whose user is known.
  void act_for(const messages::act_for& who, call_record& record, logins::found then);
  // Finds the client that has the rights of this node itself.
  void act_as_node(logins::found then) {
    settings_.certs.empty() ? logins_.find(std::nullopt, 0, std::move(then)) : logins_.find_own(std::move(then));
  }
  result<std::optional<login_token>> token_of(const request& asked) const { return callers_.token_of(asked); }
  login_guard& guard() { return guard_; }
  // Runs `end` if the request's token is logged out while its record lasts.
  void end_at_logout(const request& asked, call_record& record, std::function<void()> end) {
    if (auto token = token_of(asked).value_or(std::nullopt)) record.guarded = guard_.add(std::move(*token), std::move(end));
  }
  void log_in(const request& asked, std::string body, callers::made then) {
    callers_.log_in(asked, std::move(body), std::move(then));
  }

  // The server ends: ends the lasting calls of all doors.
  void drain() { context_->lasting.end_all(); }

 private:
  callers::found acting(call_record& record, logins::found then);

  const front_settings settings_;
  const std::shared_ptr<call_context> context_;
  logins logins_;
  callers callers_;
  login_guard guard_;
};

}  // namespace kahuna::ports::common
