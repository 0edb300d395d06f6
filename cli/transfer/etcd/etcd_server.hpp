// Reads the keys and leases of an etcd server. Waits for the answers, and connects again if the connection is lost.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cli/transfer/etcd/grpc_channel.hpp"
#include "persistence/backup/difference.hpp"

namespace kahuna::cli {

class etcd_server {
 public:
  // If the address names no user, the server has no logins, or knows the caller by its certificate.
  etcd_server(server_address address, std::string password) : address_(std::move(address)), password_(std::move(password)) {}

  struct state {
    std::int64_t revision = 0;
    std::int64_t keys = 0;
  };
  // Like all reads of keys, it is linearizable, so a member that has lost its cluster gives no answer.
  result<state> present();

  // Whether etcd has raised its alarm CORRUPT, because the data of its members differs. It still answers reads then.
  result<bool> reports_corruption();

  // Returns all keys as of a revision, as backup::listed_record() does. This object must outlive the result.
  backup::key_source records(std::int64_t revision);

  // Returns the granted TTL of each lease, in seconds, by its ID.
  result<std::map<std::int64_t, std::int64_t>> leases();

  // Returns the keys that were deleted after one revision and up to another, by their lease, if all changes between them are
  // deletions of keys whose lease has ended. nullopt: there are others, or the server does not tell.
  using expired_keys = std::map<std::int64_t, std::vector<std::string>>;
  result<std::optional<expired_keys>> expiries(std::int64_t after, std::int64_t until);

  // Whether the server shows keys by the API of etcd 2, which has a store of its own.
  bool shows_v2_keys() const;

 private:
  template <class Answer, class Request>
  result<Answer> ask(std::string_view method, const Request& request, const grpc_channel::stream_reader& wants_more = {});
  result<std::string> call(const std::string& path, const std::string& message, const grpc_channel::stream_reader& wants_more);
  // 0: the lease has ended.
  result<std::int64_t> ttl_of(std::int64_t lease);

  const server_address address_;
  const std::string password_;
  std::unique_ptr<grpc_channel> channel_;
  std::string token_;
  bool has_answered_ = false;
  std::map<std::int64_t, std::int64_t> ttls_;
};

}  // namespace kahuna::cli
