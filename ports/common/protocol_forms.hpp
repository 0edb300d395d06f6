// The forms of errors and timeouts that several interfaces share. Pure.
#pragma once

#include <chrono>
#include <optional>
#include <string_view>

#include "core/base/errc.hpp"
#include "messages/json/bytes.hpp"
#include "ports/request.hpp"

namespace kahuna::ports::common {

int status_of(errc code);

// With `status`, `code`, `applied` and `message`.
json::value object_of(const error& why);

// How long a caller should wait before it repeats the request; nullopt: the error does not pass by waiting.
std::optional<std::chrono::milliseconds> pause_for(const error& why);
// Adds that pause as Retry-After, rounded up to seconds.
void add_retry_after(fields& head, std::optional<std::chrono::milliseconds> pause);

// Reads a `grpc-timeout`, such as "250m" for 250 ms; nullopt: invalid.
std::optional<std::chrono::milliseconds> timeout_in(std::string_view text);

}  // namespace kahuna::ports::common
