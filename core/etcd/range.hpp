// Evaluates a Range: the keys of a range, filtered, sorted and counted as etcd does.
//
// A long range is evaluated in pages, all as of one revision. Their encoded answers, joined, are one answer. If a sorted range
// has several pages, finish_range() sorts the joined answer.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "core/base/errc.hpp"
#include "core/etcd/count_memory.hpp"
#include "core/etcd/key_state.hpp"

namespace kahuna::etcd {

struct page_limits {
  std::size_t keys = 10'000;  // looked at
  std::size_t bytes = 1 << 20;
  std::size_t bytes_looked_at = 8 << 20;
};

struct range_page {
  range_response answer{};
  std::string next{};     // not empty: more pages follow
  std::size_t bytes = 0;  // about those of the encoded answer
  std::size_t keys_looked_at = 0;
  std::size_t bytes_looked_at = 0;
};

// `after`: `next` of the previous page. If `encoded_keys` is given, the keys of an unsorted range are appended to it as soon as
// they are read, instead of to the answer. Errors: data_corrupted, failure::invalid_sort_option.
result<range_page> evaluate_range(const range_request& asked, const key_state& state, const std::string& after,
                                  const page_limits& limits, std::int64_t revision, count_memory* counts,
                                  std::string* encoded_keys = nullptr);

// Whether the order is another one than that of the pages, so that finish_range() has to sort an answer of several.
bool is_sorted(const range_request& asked);
void finish_range(const range_request& asked, range_response& whole);

}  // namespace kahuna::etcd
