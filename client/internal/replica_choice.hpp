// Chooses the reads that a client sends to followers (docs/operate/growing.md). Pure; owned by the client's core.
//
// A read at a follower costs an exchange with the leader, which all reads of the partition share. So it pays if a client mostly
// reads one partition, and concurrently. It also pays if it keeps the read within the client's zone.
#pragma once

#include <cstdint>
#include <string_view>

#include "core/routing/partition_map.hpp"

namespace kahuna::client {

// Where a client runs.
struct client_place {
  std::string_view zone{};
  node_id host{};  // the node whose http or Redis port it serves; its zone is the client's
};

class replica_choice {
 public:
  // So many reads in a row go to one replica. A frame costs more than a get, so a batch must not be divided among replicas.
  static constexpr std::uint64_t run_length = 64;

  // Clients with different seeds change their replicas at different times.
  explicit replica_choice(std::uint64_t seed = 0) : turn_(seed) {}

  // To be called once for each request.
  void note_request(partition_id partition, bool is_follower_read);
  // A follower could not answer a read, so the next reads go to leaders.
  void note_refusal() { reads_for_leaders_ = 2 * hot_lead; }

  // Returns the replica for a read, which may be the leader. `is_alone`: the client has no other request under way.
  node_id choose(const routing::partition_map& map, partition_id partition, node_id leader, client_place place, bool is_alone);

 private:
  static constexpr int hot_lead = 8;

  // A running majority vote: the reads of `hot_` outnumber all other recent requests by `lead_`.
  partition_id hot_;
  int lead_ = 0;
  int reads_for_leaders_ = 0;
  std::uint64_t turn_;
};

}  // namespace kahuna::client
