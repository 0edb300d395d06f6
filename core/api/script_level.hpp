// The format level that the text of a script needs.
//
// An older node checks rights and audits by its own lexer, which misses the keys around a form that it does not know. It would
// also call a script invalid that another node has applied. So no node runs such a script before all know its forms.
#pragma once

#include "core/api/script_operation.hpp"
#include "core/base/format_level.hpp"

namespace kahuna::kv {

// Takes time linear in the text.
format_level level_of(const script_step& step);

}  // namespace kahuna::kv
