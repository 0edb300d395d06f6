// Assertions on times and rates, as in tests/support/timing.hpp. A test that uses this module gets the label `timing`.

// Returns an upper bound on an elapsed time. On a shared machine it only detects a call that hangs.
export const timeLimit = (milliseconds) => ('KAHUNA_TIMING' in process.env ? milliseconds : milliseconds + 30000);
