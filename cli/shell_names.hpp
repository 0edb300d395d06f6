// Lets the code of kahuna-cli use the names of the shell without their namespace.
//
// A name in kahuna::cli hides the shell's name of the same spelling instead of overloading it, so choose another one.
#pragma once

namespace kahuna::shell {}

namespace kahuna::cli {

using namespace shell;

}  // namespace kahuna::cli
