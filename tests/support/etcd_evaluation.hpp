// Evaluates a request of etcd's clients to its end.
#pragma once

#include <cstddef>
#include <cstdint>

#include "core/etcd/evaluate.hpp"

namespace kahuna::etcd {

inline result<evaluation> evaluate(kv::etcd_method method, std::string_view message, const key_space& space,
                                   std::size_t slice_keys = SIZE_MAX) {
  sliced_evaluation work(method, message, space);
  for (;;)
    if (auto made = work.go_on(slice_keys)) return std::move(*made);
}

}  // namespace kahuna::etcd
