// The scripts that a node has seen last, by their SHA-1 in hexadecimal. All of them compile. Any thread may use it.
#pragma once

#include <cstddef>
#include <list>
#include <mutex>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>

#include "core/base/shared_bytes.hpp"

namespace kahuna::ports::redis {

class script_cache {
 public:
  std::optional<shared_bytes> find(const std::string& digest) {
    const std::lock_guard guard(mutex_);
    const auto found = places_.find(digest);
    if (found == places_.end()) return std::nullopt;
    scripts_.splice(scripts_.end(), scripts_, found->second);
    return found->second->second;
  }

  void add(const std::string& digest, shared_bytes text) {
    const std::lock_guard guard(mutex_);
    if (places_.contains(digest)) return;
    bytes_ += entry_bytes + text.size();
    places_[digest] = scripts_.emplace(scripts_.end(), digest, std::move(text));
    for (; bytes_ > bytes_max; scripts_.pop_front()) {
      bytes_ -= entry_bytes + scripts_.front().second.size();
      places_.erase(scripts_.front().first);
    }
  }

 private:
  using entries = std::list<std::pair<std::string, shared_bytes>>;
  static constexpr std::size_t bytes_max = 4 << 20, entry_bytes = 256;

  std::mutex mutex_;
  entries scripts_;  // the least recently used first
  std::unordered_map<std::string, entries::iterator> places_;
  std::size_t bytes_ = 0;
};

}  // namespace kahuna::ports::redis
