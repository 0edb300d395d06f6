// Reads the pages of a range one after the other, all as of the revision of the first one. Errors end the call.
//
// Once the first page has come, the reading outlasts a failover, and waits while the node or the user has no room for more.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "ports/etcd/call.hpp"

namespace kahuna::ports::etcd {

class range_pages : public std::enable_shared_from_this<range_pages> {
 public:
  // `message`: a range_request.
  range_pages(call_pointer by, std::string message) : call_(std::move(by)), message_(std::move(message)) {}
  range_pages(const range_pages&) = delete;
  range_pages& operator=(const range_pages&) = delete;
  virtual ~range_pages() = default;

  // Asks for the next page; after the last one, for the first one again.
  void read();

 protected:
  // `keys`: the page's part of the list of a range_response, encoded.
  virtual void take(shared_bytes keys, bool is_last) = 0;
  // The next page has to wait for memory.
  virtual void release_memory() {}

  // A callback that calls read().
  std::function<void()> reader() {
    return [self = shared_from_this()] { self->read(); };
  }

  const call_pointer call_;
  response_header header_{};
  std::string head_;  // the header, as a field of the answer
  std::string tail_;  // the fields after the list; complete with the last page

 private:
  void on_page(result<kv::etcd_response> told);
  void wait(const error& why);

  const shared_bytes message_;
  std::string after_;
  std::optional<executor::clock::time_point> waits_since_;
};

}  // namespace kahuna::ports::etcd
