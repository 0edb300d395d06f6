// What the head of a backup says about its cluster: which one it is, and how it is set up.
#pragma once

#include <optional>
#include <string>

#include "client/client.hpp"
#include "persistence/backup/backup_file.hpp"

namespace kahuna::cli {

struct cluster_description {
  backup::file_head head;   // without a moment; fields for which the user lacks the right are empty
  bool has_logins = false;  // some node accepts logins, so the users matter
};

// Needs only the right to read the keys with this prefix. Waits for the answers.
result<cluster_description> describe_cluster(client::client& connection, const std::string& prefix);

// Gives the cluster the settings of a backup, except those that it already has a value for. Returns their names.
result<std::string> restore_settings(client::client& connection, const backup::file_head& saved);
// Gives a standby the settings of a backup, also those that it already has a value for.
std::optional<error> follow_settings(client::client& connection, const backup::file_head& saved);

}  // namespace kahuna::cli
