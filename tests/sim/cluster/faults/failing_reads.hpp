// A disk whose reads fail now and then, although its data is intact. The product's code decides whether to read again
// (persistence/failed_reads.hpp).
//
// The errors pass within five seconds, so no read may fail in the end. A read waits by a clock of its own, because the world's
// time stands still during an event. The choice `pauses` covers what the delay does to a node.
#pragma once

#include <cstdint>
#include <string>

#include "core/base/prng.hpp"
#include "core/base/time.hpp"
#include "persistence/failed_reads.hpp"

namespace kahuna::testing {

class failing_reads {
 public:
  // One read in `one_in` meets an error.
  failing_reads(std::uint64_t seed, std::uint64_t one_in) : dice_(seed), one_in_(one_in) {}

  // Returns false if the product gives the read up.
  bool read();
  // What the node would do about the reads that were given up; empty: there were none.
  const std::string& verdict() const { return verdict_; }

 private:
  prng dice_;
  const std::uint64_t one_in_;
  instant now_{};
  std::string verdict_;
  persistence::patient_calls calls_{[this](const std::string& why) { verdict_ = "would exit: " + why; }};
};

}  // namespace kahuna::testing
