// Reads the pages of one bucket, all with the view of the first. Only on the server's thread.
#pragma once

#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "client/internal/answers.hpp"
#include "core/api/operation.hpp"
#include "core/base/errc.hpp"

namespace kahuna::ports::common {

class bucket_pages : public std::enable_shared_from_this<bucket_pages> {
 public:
  using submitter = std::function<void(kv::operation, std::function<void(kv::operation_response)>)>;
  using keys_came = std::function<void(result<std::vector<kv::listed_key>>)>;

  // One final slash of the bucket's name is dropped.
  bucket_pages(submitter submit, kv::get_by_bucket_request first) : submit_(std::move(submit)), request_(std::move(first)) {
    if (request_.bucket.ends_with('/')) request_.bucket.pop_back();
  }

  // For the next page.
  const kv::get_by_bucket_request& request() const { return request_; }

  // `done` gets no keys after the last ones.
  void next(keys_came done) {
    if (is_complete_) return done(std::vector<kv::listed_key>());
    submit_(request_, [self = shared_from_this(), done = std::move(done)](kv::operation_response response) {
      auto page = client::answer_as<kv::list_response>(std::move(response));
      if (!page) return done(page.error());
      self->is_complete_ = page->continue_after.empty();
      kv::start_of(self->request_) = page->continue_after;
      self->request_.view = page->view;
      if (page->items.empty() && !self->is_complete_) return self->next(done);
      done(std::move(page->items));
    });
  }

 private:
  const submitter submit_;
  kv::get_by_bucket_request request_;
  bool is_complete_ = false;
};

}  // namespace kahuna::ports::common
