// `kahuna-node setup`: installs an invitation (messages/json/invitation.hpp), and starts its node.
//
// The configuration is written last, so a setup that was interrupted can be repeated. One that was finished only starts the
// node when it is repeated: it never prepares a second data directory, in which the node would form a second cluster.
#pragma once

#include <iosfwd>
#include <span>
#include <string>

#include "core/base/errc.hpp"

namespace kahuna::node {

// `arguments`: those after the word `setup`. Returns the text to print. Errors have one line.
result<std::string> set_up(std::span<const char* const> arguments, std::istream& invitation);

}  // namespace kahuna::node
