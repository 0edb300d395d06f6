// A state of etcd's key space, as reads and comparisons see it: its keys, in order.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/errc.hpp"
#include "core/base/key_range.hpp"
#include "core/etcd/messages.hpp"

namespace kahuna::etcd {

// The keys that a request names by `key` and `range_end`.
key_range range_of(std::string key, std::string range_end);
// The `range_end` of all keys that begin with `prefix`.
std::string end_of_prefix(std::string prefix);

class key_state {
 public:
  virtual ~key_state() = default;

  virtual result<std::optional<key_value>> find(std::string_view key) const = 0;
  // Calls `visit` for the keys from `first` on, up to `end` or all, in order, as long as it returns true. With `cut`, the walk
  // may end early among deleted keys, and then stores there the last key that it has passed.
  using visitor = std::function<bool(key_value&& found)>;
  virtual std::optional<error> walk(std::string_view first, std::string_view end, const visitor& visit,
                                    std::string* cut) const = 0;

  // Likewise, but only the keys of what is visited are right.
  virtual std::optional<error> walk_names(const key_range& range, const visitor& visit, std::string* cut) const {
    return walk(range, visit, cut);
  }

  std::optional<error> walk(const key_range& range, const visitor& visit, std::string* cut) const;
};

// Lays newer versions of some keys over a state: those of proposals under way, or of a txn's earlier operations.
class layered_state final : public key_state {
 public:
  using changes = std::map<std::string, std::optional<key_value>, std::less<>>;  // without a value: deleted

  // Both must outlive this.
  layered_state(const key_state& below, const changes& over) : below_(below), over_(over) {}

  result<std::optional<key_value>> find(std::string_view key) const override;
  using key_state::walk;
  std::optional<error> walk(std::string_view first, std::string_view end, const visitor& visit,
                            std::string* cut) const override;
  std::optional<error> walk_names(const key_range& range, const visitor& visit, std::string* cut) const override;

 private:
  using lower_walk = std::function<std::optional<error>(const visitor& visit, std::string* cut)>;
  std::optional<error> lay_over(const lower_walk& below, std::string_view first, std::string_view end, const visitor& visit,
                                std::string* cut) const;

  const key_state& below_;
  const changes& over_;
};

}  // namespace kahuna::etcd
