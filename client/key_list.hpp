// Lists of keys as a client asks for them and gets them: joined from pages.
#pragma once

#include <memory>
#include <cstdint>
#include <string>
#include <vector>

#include "core/api/operation.hpp"
#include "core/base/memory_claim.hpp"

namespace kahuna::client {

// A list joined from its pages.
struct key_list {
  std::vector<kv::listed_key> items{};  // in key order, or its reverse
  bool has_more = false;              // only where a limit was given
};

struct list_options {
  kv::durability space = kv::durability::persistent;
  std::uint32_t limit = 0;  // 0 = all
  std::string after{};        // only keys greater than this
  timestamp as_of{};          // what was live then; 0 = now
  bool is_as_of_now = false;  // of a scan that `resumes`: it still reads one moment, as every other scan does
  std::shared_ptr<result_meter> meter{};  // counts a list that is joined, and ends one that is too large; nullptr: nothing does
  std::string before{};                   // only keys less than this; empty = to the end
  bool is_reversed = false;               // the greatest key first; `limit` then keeps the greatest keys
  bool omits_values = false;              // only their sizes are wanted (kv::listed_key::value_bytes())
  // Of read_prefix(): it waits for as long as a rate limit refuses it. Without `as_of` and `is_as_of_now`, it reads each partition
  // at a moment of its own, and goes on in a later state if that one is lost. Each key that exists throughout is still read once.
  bool resumes = false;
};

enum class list_kind : std::uint8_t { bucket, scan };

struct list_query {
  list_kind kind = list_kind::bucket;
  std::string argument{};  // the bucket, of which one trailing '/' is dropped; or the prefix
  list_options options{};
};

}  // namespace kahuna::client
