// How far a cluster has come with its move to a standby (cli/transfer/move_steps.cpp). Part of the partition map, so that all
// nodes and clients hear of it. It only sends clients away; the mode `closed` of each partition is what refuses their requests.
#pragma once

#include <cstdint>
#include <string>

#include "core/base/fields.hpp"
#include "core/base/ids.hpp"

namespace kahuna::routing {

struct planned_move {
  std::string to{};          // an address of the standby; empty: the cluster does not move
  bool is_decided = false;   // the standby has everything, and may be serving
  std::uint64_t number = 0;  // random, so that a cancelled move cannot decide a later one; at last, see move_steps.cpp
  // Once it is decided: what the standby has reached, as in kv::standby_state.
  timestamp reached{};
  std::uint64_t source = 0;

  bool has_begun() const { return !to.empty(); }
  std::string text() const { return std::string("this cluster ") + (is_decided ? "has moved" : "is moving") + " to " + to; }

  KAHUNA_FIELDS(planned_move, to, is_decided, number, reached, source)
};

}  // namespace kahuna::routing
