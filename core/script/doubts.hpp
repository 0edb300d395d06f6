// The misleading forms of one script (docs/reference/scripts.md#strict-scripts). The first one ends a strict script. Any other
// script continues, as released scripts must, and gets them as remarks.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "core/script/meter.hpp"

namespace kahuna::script {

struct doubts {
  struct remark {
    std::uint32_t offset;
    std::string message;
  };

  void note(std::string message) { note(std::move(message), offset); }
  void note(std::string message, std::uint32_t place) {
    if (is_strict) throw failure{std::move(message), place};
    const auto next = std::ranges::lower_bound(remarks, place, {}, &remark::offset);
    if (remarks.size() < kv::script_remarks_max && (next == remarks.end() || next->offset != place))
      remarks.insert(next, {place, std::move(message)});
  }

  bool is_strict = false;
  std::uint32_t offset = 0;       // in the text, of the instruction that runs
  std::vector<remark> remarks{};  // one for each place, in order
};

}  // namespace kahuna::script
