// A running node: the composition root, the only place that wires everything together.
#pragma once

#include <memory>
#include <string>

#include "config/node_options.hpp"
#include "core/base/errc.hpp"

namespace kahuna::persistence {
struct open_failure;
}

namespace kahuna::node {

// What ends a start that can't go on.
struct start_failure {
  int exit_status = 2;  // 2: the operator can mend it; 4: damaged data; 5: the disk is full
  std::string message;  // one line
};
start_failure failure_of(const persistence::open_failure& wrong);

class running_node {
 public:
  // Opens the data directory, binds the ports and starts the actors. Nothing is written before everything that the
  // operator could have got wrong is checked.
  static result<std::unique_ptr<running_node>, start_failure> start(const config::node_options& options);

  // Why the node is not ready, and for whom it waits; empty: it is ready (docs/operate/monitoring.md, "When a node is ready").
  std::string waits_for();

  // What `status` shows operators of this node, under the name of what it concerns; an empty text takes it back.
  void tell_trouble(std::string about, std::string text);

  // Called about once a second: takes renewed certificates, and says what is wrong with the node's security.
  void watch_security();
  // Likewise: warns while the Redis port is open and history is kept forever.
  void watch_history();

  // Whether the process is to begin anew (damaged_data.hpp): data is damaged, and the cluster can do without it. The node has
  // handed over its leaderships then. To be called often; looks once a second.
  bool is_to_rejoin();

  // Deletes some of the data that the node gave up because of damage. To be called about once a second once the node is ready.
  void delete_damaged();

  // With which the process is to end: 0, or 5 where the disk is full. Then the node has sent itself a SIGTERM, also while it starts.
  static int exit_status();

  // Stops in order: the door, the partitions, the log, the stores. Within 5 s; called once. Ends the process where the
  // disk hangs, for which all of them wait.
  void stop();

  ~running_node();

 private:
  struct implementation;
  explicit running_node(std::unique_ptr<implementation> implementation);
  std::unique_ptr<implementation> implementation_;
};

}  // namespace kahuna::node
