// The callbacks of the requests under way.
//
// The client actor owns it. A request's token is its place in the table, which is used again after its answer.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "core/api/operation.hpp"
#include "core/base/empty_buffer.hpp"

namespace kahuna::client {

class callback_table {
 public:
  using callback = std::function<void(kv::operation_response)>;

  bool is_empty() const { return all_.empty(); }

  std::uint64_t add(callback&& done) {
    if (unused_.empty()) {
      all_.push_back(std::move(done));
      return all_.size() - 1;
    }
    const auto token = unused_.back();
    unused_.pop_back();
    all_[token] = std::move(done);
    return token;
  }

  callback take(std::uint64_t token) {
    auto done = std::exchange(all_.at(token), nullptr);
    unused_.push_back(token);
    if (unused_.size() == all_.size()) {
      empty_buffer(all_);
      empty_buffer(unused_);
    }
    return done;
  }

 private:
  std::vector<callback> all_;
  std::vector<std::uint64_t> unused_;
};

}  // namespace kahuna::client
