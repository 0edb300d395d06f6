// For calls that wait for as long as a rate limit refuses them.
#pragma once

#include <chrono>

namespace kahuna::client {

// A node delays its refusal only if the request has time to spare. With this timeout, a request can be repeated at once.
inline constexpr std::chrono::milliseconds timeout_under_limit{5'000};

}  // namespace kahuna::client
