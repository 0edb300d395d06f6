// Starts a node that was set up. The functions return the text to print, and their errors continue a sentence.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>

#include "core/base/errc.hpp"

namespace kahuna::node {

struct account {
  std::string name;
  uid_t user = 0;
  gid_t group = 0;
};

// Whether a node holds the lock of this directory.
bool is_running(const std::string& data_dir);

// Whether systemd runs this machine, and knows the service.
bool has_service();
result<std::string> start_service();

// Starts this program again in a session of its own, and waits a moment to see whether it stays. Requires that this process
// has one thread, apart from those of its allocator.
result<std::string> start_in_background(const std::string& configuration, const std::string& log,
                                        const std::optional<account>& owner);

}  // namespace kahuna::node
