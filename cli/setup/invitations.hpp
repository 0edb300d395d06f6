// Invites the nodes of a secured cluster (messages/json/invitation.hpp). Its authority stays on the operator's machine.
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "client/shell/output/newcomer.hpp"
#include "core/base/errc.hpp"

namespace kahuna::cli {

// `words`: those after `cluster create`. The certificates and the invitations go into `folder`. Returns the text to print.
// Error: invalid_argument, in one line.
result<std::string> create_cluster(const std::vector<std::string>& words, const std::filesystem::path& profile_file,
                                   bool is_profile_named, const std::filesystem::path& folder = {});

// Returns the folder of all certificates, if the authority is beside this one and can sign.
std::optional<std::string> authority_beside(const std::string& certs);

// Writes the node's invitation into `folder`, and returns the command that installs it.
result<std::string> invite(const std::string& all_certs, const shell::newcomer& node, const std::filesystem::path& folder = {});

}  // namespace kahuna::cli
