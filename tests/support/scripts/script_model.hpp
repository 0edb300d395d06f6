// What a script should do: an interpreter that walks its syntax tree. It shares no code with core/script.
#pragma once

#include "tests/support/scripts/random_script.hpp"
#include "tests/support/scripts/script_store.hpp"

namespace kahuna::testing {

// Changes `store` if the script commits. The response has only what summary_of() shows.
kv::script_response run_model(const random_script& script, script_store& store);

}  // namespace kahuna::testing
