#include "cli/transfer/etcd/etcd_pages.hpp"

#include <algorithm>
#include <string>

#include "core/base/key_range.hpp"
#include "core/etcd/key_state.hpp"

namespace kahuna::cli {

namespace {

const std::string no_bound(1, '\0');
// etcd limits a page only by its keys, so their number follows the bytes of the page before. Large values can follow small
// ones without warning, and etcd holds a page several times in its memory. Only the upper bound protects it from those.
constexpr std::int64_t etcd_page_keys_first = 4, etcd_page_keys_max = 64;
constexpr std::size_t etcd_page_bytes = 4 << 20;
constexpr std::int64_t etcd_range_keys_min = 64, etcd_range_keys_max = 1'000;

}  // namespace

etcd_pages::etcd_pages(std::int64_t revision)
    : next_{.key = no_bound, .range_end = no_bound, .limit = etcd_page_keys_first, .revision = revision} {}

void etcd_pages::take(const etcd::range_response& page) {
  const auto& keys = page.kvs;
  if (!keys.empty()) {
    std::size_t bytes = 1;
    for (const auto& one : keys) bytes += one.key.size() + one.value.size();
    next_.limit = std::clamp<std::int64_t>(static_cast<std::int64_t>(keys.size() * etcd_page_bytes / bytes), 1,
                                           std::min(2 * next_.limit, etcd_page_keys_max));
  }
  const bool has_more = page.more && !keys.empty();
  if (has_more) {
    next_.key = keys.back().key + '\0';
    if (page.count > etcd_range_keys_max)
      prefix_bytes_ = std::max(prefix_bytes_ + 1, shared_prefix(keys.front().key, next_.key).size());
  } else {
    is_over_ = next_.range_end == no_bound;
    next_.key = next_.range_end;
    if (!is_continued_ && page.count < etcd_range_keys_min && prefix_bytes_ != 0) --prefix_bytes_;
  }
  is_continued_ = has_more;
  prefix_bytes_ = std::min(prefix_bytes_, next_.key.size());
  next_.range_end = etcd::end_of_prefix(next_.key.substr(0, prefix_bytes_));
}

}  // namespace kahuna::cli
