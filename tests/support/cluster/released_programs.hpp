// The programs of released commits, which scripts/released builds.
#pragma once

#include <cstdio>
#include <filesystem>
#include <string>

#include "tests/support/process.hpp"

namespace kahuna::testing {

// Returns the format level of the previous release.
inline int last_released_level() { return std::stoi(run({KAHUNA_SOURCE_DIR "/scripts/released", "--last-level"}).output); }

// Returns the folder of the programs with that format level. If they are not built, it reports a skipped case and returns "".
inline std::string released_programs(int level) {
  const auto folder = KAHUNA_SOURCE_DIR "/build/released/" + std::to_string(level) + "/bin";
  if (std::filesystem::exists(folder)) return folder;
  std::printf("  -> skipped: the released programs are missing; run scripts/released %d\n", level);
  return "";
}

}  // namespace kahuna::testing
