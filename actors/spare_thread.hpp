// Does the work of the network's thread while a partition holds that thread up, for example by a read from an overloaded disk.
//
// The two threads never serve the network at the same time, and the spare thread runs no partition. To the actors, the long
// turn thus looks like one on a partition thread, but short turns cost no wake-up.
#pragma once

#include <thread>

namespace caf {
class actor_system;
}

namespace kahuna::actors {

// Returns no thread if the partitions have threads of their own. The thread has to be destroyed before the system.
std::jthread start_spare_thread(caf::actor_system& system);

}  // namespace kahuna::actors
