// What becomes of the misleading forms of one script (docs/reference/scripts.md#misleading-forms). The first one ends it. Only
// the scripts of the original's protocol continue, as they do there, unless they begin with STRICT.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "core/script/meter.hpp"

namespace kahuna::script {

struct doubts {
  void note(std::string message) const { note(std::move(message), offset); }
  void note(std::string message, std::uint32_t place) const {
    if (is_strict) throw failure{std::move(message), place};
  }

  bool is_strict = true;
  std::uint32_t offset = 0;  // in the text, of the instruction that runs
};

}  // namespace kahuna::script
