"""Assertions on times and rates, as in tests/support/timing.hpp. A test that uses this module gets the label `timing`."""

import os

# Whether the test has the machine to itself.
ASSERTS_TIMES = "KAHUNA_TIMING" in os.environ


def time_limit(seconds: float) -> float:
    """Returns an upper bound on an elapsed time. On a shared machine it only detects a call that hangs."""
    return seconds if ASSERTS_TIMES else seconds + 30
