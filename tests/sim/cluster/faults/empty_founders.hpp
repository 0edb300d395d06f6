// Most founders of a grown cluster lose their disks at the end of a run, and start with their unchanged options.
//
// They run as a second cluster of real cores at the addresses of members. Those members dial them as links do
// (actors/link_actor.cpp), and both sides decide by the product's code whether to stop. This must hold:
//   - Founders that the added members reach before they have met each other never serve.
//   - Otherwise at most one cluster serves, soon after all members have reached the founders.
//   - A single node of the first cluster does not stop a cluster that serves.
//
// The founders' own checks at their start are left out, as if they had reached nobody.
#pragma once

namespace kahuna::testing {

class switchboard;

// Requires a healed cluster whose members are all active. Throws a violation. The world must not run on afterwards.
void audit_empty_founders(switchboard& first);

}  // namespace kahuna::testing
