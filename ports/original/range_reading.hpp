// Reads the keys of a bucket, a prefix or a range, in one page or in several. Only on the server's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "client/key_list.hpp"
#include "core/base/errc.hpp"
#include "ports/original/backend.hpp"
#include "ports/original/transaction_messages.hpp"

namespace kahuna::ports::original {

class range_reading : public std::enable_shared_from_this<range_reading> {
 public:
  using page_done = std::function<void(result<range_answer>)>;

  // `kind`: what the request's prefix is. A transaction can only read buckets, so it is always one there. Error:
  // invalid_argument.
  static result<std::shared_ptr<range_reading>> begin(const backend_pointer& cluster, range_request asked,
                                                      client::list_kind kind);

  range_reading(range_request asked, key_batches batches) : asked_(std::move(asked)), batches_(std::move(batches)) {}

  // The page ends at the request's limit, or once it has `bytes_max`. `cluster` counts its memory. One call at a time.
  void read_page(backend_pointer cluster, std::size_t bytes_max, page_done done);

  // Of the keys that were read ahead.
  std::size_t bytes_held() const;

 private:
  void go_on();
  bool is_before_start(const std::string& key) const;
  bool is_after_end(const std::string& key) const;
  void finish(bool has_more);
  void give(result<range_answer> page);

  const range_request asked_;
  const key_batches batches_;
  std::vector<kv::listed_key> batch_;
  std::size_t at_ = 0;  // the first key of the batch that is in no page

  // Of the page that is being read.
  backend_pointer cluster_;
  page_done done_;
  range_answer page_;
  std::size_t bytes_ = 0;
  std::size_t bytes_max_ = 0;
};

}  // namespace kahuna::ports::original
