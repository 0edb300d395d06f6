// Random trials of what backups, restores and undo promise. Each returns what is wrong with a seed, or "".
#pragma once

#include <cstdint>
#include <string>

namespace kahuna::testing {

// Writing the differences makes two states equal.
std::string try_differences(std::uint64_t seed);
// An undo never replaces what another client has written since the comparison.
std::string try_undo(std::uint64_t seed);
// No revision that programs remember is used for another value after a restore.
std::string try_restore(std::uint64_t seed);
// A file without its end is refused.
std::string try_cut_file(std::uint64_t seed);
// A rescue takes each partition from the log that Raft would elect.
std::string try_rescue(std::uint64_t seed);
// After random accidents, a restore has the newest state that the files hold, or fails.
std::string try_archive(std::uint64_t seed);

}  // namespace kahuna::testing
