// A hash while a step uses it. It is parsed once, and its changes lie over the parsed fields until all of them are needed. So a
// command on one field costs little, however many the hash has.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "core/redis/storage.hpp"

namespace kahuna::redis {

class hash_value {
 public:
  // Requires that `fields` is hash_in(stored).
  hash_value(shared_bytes stored, hash_fields fields);

  std::size_t size() const { return size_; }
  std::size_t stored_bytes() const { return stored_bytes_; }
  std::optional<shared_bytes> find(std::string_view name) const;

  // These take time in proportion to the hash if it has changed. The fields are views into stored().
  const shared_bytes& stored();
  const hash_fields& fields();

  // nullopt removes the field.
  void put(std::string_view name, std::optional<shared_bytes> value);
  // undo() takes back all changes since the last call of keep().
  void keep() { undo_.clear(); }
  void undo();

 private:
  using field_map = std::map<std::string, std::optional<shared_bytes>, std::less<>>;

  std::optional<shared_bytes> find_stored(std::string_view name) const;
  void merge();

  shared_bytes stored_;
  hash_fields fields_;  // of `stored_`
  field_map changes_;
  field_map undo_;
  std::size_t size_;
  std::size_t stored_bytes_;
};

}  // namespace kahuna::redis
