// Reads the keys and leases of an etcd server. Waits for the answers, and connects again if the connection is lost.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cli/transfer/etcd/grpc_channel.hpp"
#include "persistence/backup/difference.hpp"

namespace kahuna::cli {

class etcd_server {
 public:
  // `user` empty: the server has no logins, or knows the caller by its certificate.
  etcd_server(grpc_address address, std::string user, std::string password)
      : address_(std::move(address)), user_(std::move(user)), password_(std::move(password)) {}

  struct state {
    std::int64_t revision = 0;
    std::int64_t keys = 0;
  };
  result<state> present();

  // Returns all keys as of a revision, as backup::listed_record() does. This object must outlive the result.
  backup::key_source records(std::int64_t revision);

  // Returns the granted TTL of each lease, in seconds, by its ID.
  result<std::map<std::int64_t, std::int64_t>> leases();

 private:
  template <class Answer, class Request>
  result<Answer> ask(std::string_view method, const Request& request);
  result<std::string> call(const std::string& path, const std::string& message);
  // 0: the lease has ended.
  result<std::int64_t> ttl_of(std::int64_t lease);

  const grpc_address address_;
  const std::string user_;
  const std::string password_;
  std::unique_ptr<grpc_channel> channel_;
  std::string token_;
  bool has_answered_ = false;
  std::map<std::int64_t, std::int64_t> ttls_;
};

}  // namespace kahuna::cli
