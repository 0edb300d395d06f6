// `kahuna-cli etcd import from URL`: copies the keys and leases of a running etcd into an empty cluster.
//
//   "etcd" "import" "from" url { "cacert" file | "cert" file | "key" file | "user" name | "anyway" }
#pragma once

#include <expected>
#include <string>
#include <vector>

#include "cli/transfer/remote/server_address.hpp"
#include "cli/transfer/transfer_keys.hpp"

namespace kahuna::cli {

struct etcd_import_command {
  server_address server{};       // the password of its user is in ETCDCTL_PASSWORD
  bool accepts_changes = false;  // `anyway`: one revision is copied although etcd is still being written, or corrupt
};

// Whether the words begin with this command. `from` is followed by a number in the import of a file.
bool is_etcd_import(const std::vector<std::string>& words);
// Returns the order, or an error message. Requires is_etcd_import(). Pure.
std::expected<etcd_import_command, std::string> read_etcd_import(const std::vector<std::string>& words);

transfer_report import_etcd(client::client& connection, const etcd_import_command& order);

}  // namespace kahuna::cli
