// Counts the requests of the last minute by user, address and bucket, and keeps the slowest ones. Pure.
//
// The minute is divided into intervals, each with its own tables. A full table forgets its lighter half, so memory is bounded
// however many names there are. The counts of a heavy name are exact once it has survived that, and never too high.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "core/api/load_report.hpp"
#include "core/api/request_summary.hpp"
#include "core/base/time.hpp"

namespace kahuna::access {

enum class load_kind : std::uint8_t { user, address, bucket };

struct load_count {
  std::uint64_t requests = 0;
  std::uint64_t bytes = 0;
  std::uint64_t refused = 0;

  load_count& operator+=(const load_count& more);
};

class load_meter {
 public:
  static constexpr std::chrono::seconds interval{5};
  static constexpr std::size_t intervals = 12;
  static constexpr std::size_t names_max = 512;                                 // of a kind in an interval
  static constexpr std::size_t name_bytes_max = kv::copied_subject::bytes_max;  // longer names are cut
  static constexpr std::size_t slowest_max = 32;                                // of an interval
  static constexpr std::size_t rows_max = 256;                                  // of each list in a report

  explicit load_meter(instant now) : began_(now) {}

  void count(load_kind kind, std::string_view name, std::string_view qualifier, const load_count& more, instant now);

  // Whether note_slow() would keep a request that took this long. Saves describing the others.
  bool is_slow(duration took, instant now);
  void note_slow(kv::slow_request request, instant now);

  kv::load_report report(instant now) const;

 private:
  using table = std::unordered_map<std::string, load_count>;  // by the qualifier, a NUL byte, and the name
  struct interval_counts {
    std::int64_t number = -1;  // counted from `began_`
    std::array<table, 3> tables{};
    std::vector<std::pair<kv::slow_request, instant>> slowest{};  // the slowest first, with the times of their answers
  };

  std::int64_t number_at(instant now) const;
  interval_counts& current(instant now);
  static void forget_lighter_half(table& counts);
  std::vector<kv::load_row> rows_of(load_kind kind, instant now) const;

  instant began_;
  std::array<interval_counts, intervals> all_{};
  std::string key_;  // kept for its capacity
};

}  // namespace kahuna::access
