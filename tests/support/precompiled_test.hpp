// CAF's test framework, as the last of the precompiled headers of tests (tests/CMakeLists.txt).
#pragma once

#include "caf/test/unit_test.hpp"

// Each test file defines its own.
#undef CAF_SUITE
