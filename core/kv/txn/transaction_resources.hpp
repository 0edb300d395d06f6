// The names under which keys and buckets of both spaces stand in a partition's lock table and among its watched buckets.
#pragma once

#include <string>
#include <string_view>

#include "core/api/key_operation.hpp"
#include "core/routing/partition_map.hpp"

namespace kahuna::kv {

inline std::string resource_of_key(durability space, std::string_view key) {
  return std::string(1, space == durability::persistent ? 'k' : 'K').append(key);
}

inline std::string resource_of_bucket(durability space, std::string_view bucket) {
  return std::string(1, space == durability::persistent ? 'b' : 'B').append(bucket);
}

inline bool is_ephemeral_resource(std::string_view resource) { return resource.starts_with('K') || resource.starts_with('B'); }

// Returns how the resources of a bucket's keys begin; empty: the resource is no bucket.
inline std::string key_resources_in(std::string_view resource) {
  if (!resource.starts_with('b') && !resource.starts_with('B')) return {};
  return (resource.front() == 'b' ? 'k' : 'K') + std::string(resource.substr(1)) + '/';
}

// Of the bucket that a key is in; empty where it is in none.
inline std::string resource_of_bucket_of(durability space, std::string_view key) {
  const auto bucket = routing::bucket_of(key);
  return bucket.empty() ? std::string() : resource_of_bucket(space, bucket);
}

}  // namespace kahuna::kv
