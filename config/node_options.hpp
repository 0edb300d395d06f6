// What a node is told when it starts: command line, environment and file, read and checked (docs/reference/node_options.md).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "core/base/errc.hpp"
#include "core/routing/addressing.hpp"

namespace kahuna::config {

using routing::endpoint;
using routing::parse_endpoint;

enum class read_mode : unsigned char { lease, read_index };
// What is served on the http port: `by_protection` means everything where only this machine reaches the port or the node has
// certificates, and else the state of the cluster alone.
enum class http_service : unsigned char { by_protection, everything, state };
enum class log_format : unsigned char { text, json };

inline constexpr std::size_t memory_bytes_min = 256 << 20;

struct node_options {
  std::string node_id = "n1";
  endpoint listen{"127.0.0.1", 4870};
  std::optional<endpoint> http = endpoint{"127.0.0.1", 4871};
  std::string http_advertise;  // where clients reach it, if that is to be another address: HOST:PORT, or with https:// before it
  http_service http_serves = http_service::by_protection;
  std::vector<std::string> http_origins;  // of pages that may use the http port besides its own: "https://console.example"
  std::vector<std::string> http_names;    // by which it may be asked in clear text, besides addresses and its members' names
  std::string etcd_version = "3.5.24";    // that etcd's clients are told; kubeadm 1.34 refuses older ones
  std::optional<endpoint> redis;
  bool redis_lua = false;
  std::string data_dir = "./kahuna-data";
  std::vector<std::pair<std::string, std::string>> initial_members;  // name, address
  bool is_initial_cluster_given = false;                             // otherwise initial_members is this node alone
  std::uint32_t partitions = 16;
  std::uint32_t replication_factor = 0;  // 0: 3, or the number of members where fewer
  std::uint32_t heartbeat_interval_ms = 50;
  std::uint32_t election_timeout_ms = 300;
  config::read_mode read_mode = config::read_mode::read_index;
  bool shares_log = true;  // while one node leads all partitions, their writes are in one log
  std::size_t max_value_size = 1 << 20;  // bytes
  std::uint64_t history_max_revisions = 0;
  std::uint64_t history_max_age_ms = 0;
  std::size_t ephemeral_max_bytes = 256 << 20;
  bool is_ephemeral_max_given = false;
  std::vector<std::pair<std::string, std::size_t>> ephemeral_shares;  // prefix, bytes; taken from ephemeral_max_bytes
  std::size_t memory_bytes = 0;  // 0: by the container's limit, if there is one
  std::uint64_t disk_reserve_bytes = 0;  // 0: by the size of the disk
  std::uint64_t file_check_interval_ms = 3'600'000;  // between two rounds; 0: the files are not checked
  std::optional<std::uint32_t> partition_threads;  // 0: none of their own; nothing: by the number of cores
  std::optional<endpoint> join;  // of a member of a cluster that runs
  std::optional<endpoint> advertise;  // where others reach this node, if that is to be another address than the map's
  bool rejoin = false;
  bool first_start = false;
  // With it, a port of 0 stands for a free one, and data_dir is still to be made (node/startup/temporary_node.hpp).
  bool is_temporary = false;
  bool rescue = false;           // writes what is in the data directory, and does not start
  std::string certs;             // a folder; "": whoever reaches the port may do everything
  bool insecure = false;         // that is meant, also beyond loopback
  bool also_plain = false;       // with certs: connections without TLS are taken too
  std::string audit_log;         // a file; "": with certs the event log, else nowhere
  bool audit_writes = false;
  std::string anonymous_user;    // with certs: the user of etcd's clients that have not logged in; empty: they are refused
  std::string zone;              // "": none
  std::string former_zone;       // that the node may leave; "": none
  std::string log_level = "info";
  config::log_format log_format = config::log_format::text;
  bool invited = false;          // it forms a cluster only in a directory that `setup` has prepared
  std::vector<std::string> inherited;  // what a node that joins is to copy: "--redis 10.0.0.1:6379"
  std::string empty_config;      // the file of --config, where it sets nothing
};

// Returns the options that all nodes should have alike, where they are not the defaults: "--logs own".
std::vector<std::string> common_options(const node_options& options);

// The text of a configuration file, and what it sets.
struct configuration {
  std::string text;
  node_options options;
};

// The command line wins over the options of an invitation. Errors: as for load_node_options().
result<configuration> configuration_of(const std::map<std::string, std::string>& invited, int argc, const char* const* argv);

// What --help and --version print.
struct information {
  std::string text;
};

// The command line wins, then the environment (`KAHUNA_DATA_DIR=…`), then the file of --config (`data-dir = …`). Variables
// of the environment that start with KAHUNA_ and name no option may be another program's, so only near misses are errors.
// Error: invalid_argument, one line that names what is wrong, where it stands, and what is right.
result<std::variant<information, node_options>> load_node_options(int argc, const char* const* argv, const char* const* environment);

}  // namespace kahuna::config
