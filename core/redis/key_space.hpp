// The keys of one step, as its commands have left them so far. The transaction writes the changed ones when the step ends.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "core/api/validation.hpp"
#include "core/api/version.hpp"
#include "core/redis/hash_value.hpp"

namespace kahuna::redis {

struct slot {
  bool is_changed() const { return is_set || has_new_lifetime; }
  shared_bytes stored() const {
    if (messages != nullptr) return messages->substr(0, written_bytes);
    return hash != nullptr ? hash->stored() : value;
  }

  shared_bytes value{};                // as it is stored, but without the changes in `hash`
  std::shared_ptr<hash_value> hash{};  // not nullptr: the value is a hash that the step has parsed
  std::size_t written_bytes = 0;       // the size of stored(), if `is_set`
  std::uint64_t expires_at_ms = 0;     // Unix time; 0: never
  timestamp modified{};                // before the step
  bool is_live = false;
  bool is_set = false;            // the step has given it a value, and may have deleted it afterwards
  bool has_new_lifetime = false;  // the step has deleted it, or has set or removed its expiry
  // Not nullptr: the step publishes here. The bytes after `written_bytes` are those of a command that was taken back.
  std::shared_ptr<std::string> messages{};
};

class key_space {
 public:
  using name = std::pair<kv::durability, std::string>;

  explicit key_space(kv::limits limits) : bounds(limits) {}

  void load(name key, const std::optional<kv::version>& newest, std::uint64_t judged_ms) {
    auto& made = slots_[std::move(key)];
    if (newest && newest->is_live(judged_ms))
      made = {.value = newest->value, .expires_at_ms = newest->expires_at_ms, .is_live = true};
    if (newest) made.modified = newest->modified;
  }

  // Requires that the key was loaded.
  slot& at(kv::durability space, std::string key) { return slots_.at({space, std::move(key)}); }
  const std::map<name, slot>& slots() const { return slots_; }

  // All changes are made by this function.
  void replace(slot& key, slot next) {
    changed_ = changed_ - key.is_changed() + next.is_changed();
    written_bytes_ = written_bytes_ - key.written_bytes + next.written_bytes;
    key = std::move(next);
  }
  bool has_changes() const { return changed_ != 0; }
  std::size_t written_bytes() const { return written_bytes_; }

  const kv::limits bounds;
  std::int64_t now_ms = 0;       // stands still during the step
  std::size_t parsed_bytes = 0;  // the memory of the parsed hashes
  std::int64_t published = 0;    // messages

 private:
  std::map<name, slot> slots_;
  std::size_t changed_ = 0;
  std::size_t written_bytes_ = 0;
};

}  // namespace kahuna::redis
