// Keeps a founder that has lost its disk from serving as a second cluster (docs/internals/membership.md).
#pragma once

#include <optional>
#include <string>

#include "actors/shared_acquaintances.hpp"

namespace kahuna::node {

// For a node that is about to form a cluster alone, and whose gateway listens. Blocks for as long as another node's link may
// pause, and returns a refusal if one has dialed.
std::optional<std::string> why_not_to_form_alone(const actors::shared_acquaintances& known);

// Ends the process, and notes in the data directory that another cluster claims the node.
[[noreturn]] void stop_as_claimed(const std::string& data_dir);

// Returns a refusal if the data directory has that note, or may have it.
std::optional<std::string> why_claimed(const std::string& data_dir);

}  // namespace kahuna::node
