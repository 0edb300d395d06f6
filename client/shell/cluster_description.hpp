// What the head of a backup says about its cluster: which one it is, and how it is set up.
#pragma once

#include <optional>
#include <string>

#include "client/client.hpp"
#include "persistence/backup/backup_file.hpp"

namespace kahuna::shell {

struct cluster_description {
  backup::file_head head;  // without a moment; fields for which the user lacks the right are empty
};

// Needs only the right to read the keys with this prefix. Waits for the answers.
result<cluster_description> describe_cluster(client::client& connection, const std::string& prefix);

// Returns the users and roles for a backup, and notes in its head whether it has them. It must be called after the moment is
// chosen, so that the record has every revocation up to that moment.
result<access::access_record> read_users(client::client& connection, backup::file_head& head);

// Returns the request that lets monitoring report when the last backup is too old.
inline kv::mode_request note_of_backup(const backup::file_head& head) {
  return {.partition = partition_id{0}, .saved_until = head.as_of};
}

// Refuses to put the keys of a secured cluster into an open one.
std::optional<error> why_exposed(client::client& connection, const backup::file_head& saved);

// Gives the cluster the settings of a backup, except those that its operator has already made. Returns their names.
result<std::string> restore_settings(client::client& connection, const backup::file_head& saved);
// Gives a standby the settings of a backup, also those that it already has a value for.
std::optional<error> follow_settings(client::client& connection, const backup::file_head& saved);

// Repeats the inspection, which gives up after less than two seconds; busy nodes may need longer.
result<client::cluster_overview> inspect_patiently(client::client& connection);

}  // namespace kahuna::shell
