// Says since which format level a class has its fields, or a variant its alternatives (class_versions.hpp).
#pragma once

#include <boost/serialization/version.hpp>

#include <array>

#include "core/base/format_level.hpp"

namespace kahuna::messages {

// From this level on it has this number: a class its class version, a variant so many alternatives.
struct growth {
  format_level level;
  unsigned number;
};

// By rising levels, from format_level_min on. Empty: it has not grown since that level.
template <class T>
inline constexpr std::array<growth, 0> growths_of{};

}  // namespace kahuna::messages
