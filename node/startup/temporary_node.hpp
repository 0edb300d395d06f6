// What --temporary adds to a node: free ports, a folder that does not outlast it, no syncs, and an end with its parent.
#pragma once

#include <sys/types.h>

#include <memory>
#include <string>

#include "config/node_options.hpp"
#include "core/base/errc.hpp"
#include "messages/os/owned_descriptor.hpp"

namespace kahuna::node {

class temporary_node {
 public:
  // Fills in the ports and the data directory. To be called before there is a second thread.
  static result<std::unique_ptr<temporary_node>> prepare(config::node_options& options);
  temporary_node(const temporary_node&) = delete;
  temporary_node& operator=(const temporary_node&) = delete;
  // Waits until the folder is removed.
  ~temporary_node();

  // Tells the parent where the node listens: one line of JSON.
  static std::string announcement(const config::node_options& options);

 private:
  temporary_node(pid_t cleaner, int lifeline) : cleaner_(cleaner), lifeline_(lifeline) {}

  pid_t cleaner_;
  owned_descriptor lifeline_;  // the cleaner removes the folder once this is closed, however the node ends
};

}  // namespace kahuna::node
