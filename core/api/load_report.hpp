// What one node has served in the last minute, for `top`: the heaviest callers and buckets, and the slowest requests.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "core/base/fields.hpp"

namespace kahuna::kv {

struct load_row {
  std::string name{};
  // Of an address: "native", or the door of the http port. Of a bucket: "ephemeral" or "etcd", or empty for persistent keys.
  std::string qualifier{};
  // In the last minute. Bytes are those of requests and answers.
  std::uint64_t requests = 0;
  std::uint64_t bytes = 0;
  std::uint64_t refused = 0;  // requests that were answered with `overloaded`
  // In the last five to ten seconds.
  std::uint64_t requests_per_second = 0;
  std::uint64_t bytes_per_second = 0;

  KAHUNA_FIELDS(load_row, name, qualifier, requests, bytes, refused, requests_per_second, bytes_per_second)
};

struct request_phase {
  std::string name{};  // "queue"
  std::uint64_t took_us = 0;

  KAHUNA_FIELDS(request_phase, name, took_us)
};

struct slow_request {
  std::string operation{};  // "set", or "PUT" for a request to the http port
  std::string subject{};    // the beginning of its key or path
  std::string user{};
  std::string address{};
  std::string interface{};
  std::uint64_t took_us = 0;
  std::vector<request_phase> phases{};  // in their order; they add up to took_us
  std::uint64_t age_ms = 0;             // since it was answered

  KAHUNA_FIELDS(slow_request, operation, subject, user, address, interface, took_us, phases, age_ms)
};

struct load_report {
  // The heaviest come first, and so do the slowest.
  std::vector<load_row> users{};
  std::vector<load_row> addresses{};
  std::vector<load_row> buckets{};
  std::vector<slow_request> slowest{};

  KAHUNA_FIELDS(load_report, users, addresses, buckets, slowest)
};

// Adds up the rows of the same name, and orders everything again. Keeps at most `rows_max` of each list.
load_report join_reports(const std::vector<load_report>& reports, std::size_t rows_max);

// Orders rows by the greatest share that they have of the requests or the bytes of all, in the minute or now, and keeps the
// first ones. So a row with few, large requests is as heavy as one with many small ones.
void keep_heaviest(std::vector<load_row>& rows, std::size_t rows_max);

}  // namespace kahuna::kv
