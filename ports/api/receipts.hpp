// The answer to a transaction that commits with Kahuna-Request, in the form in which its anchor keeps it for retries. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "core/base/errc.hpp"
#include "core/base/fields.hpp"
#include "messages/json/bytes.hpp"

namespace kahuna::ports::api {

// A longer answer is kept without its results.
inline constexpr std::size_t kept_answer_bytes_max = 16 << 10;

// It is stored, and read by nodes of later releases: its form never changes.
struct receipt {
  std::uint64_t request = 0;  // the request's digest
  std::uint64_t run = 0;      // random: tells the try that wrote it from the others
  std::uint32_t status = 0;   // of HTTP
  std::string answer{};       // JSON, without the commit timestamp

  KAHUNA_FIELDS(receipt, request, run, status, answer)
};

std::string make_receipt(std::uint64_t request, std::uint64_t run, int status, const json::value& answer);

// Error: internal.
result<receipt> receipt_in(std::string_view bytes);

}  // namespace kahuna::ports::api
