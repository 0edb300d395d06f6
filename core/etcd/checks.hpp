// Checks requests as etcd does before it looks at any key, in the same order.
#pragma once

#include <optional>
#include <string_view>

#include "core/etcd/errors.hpp"
#include "core/etcd/messages.hpp"

namespace kahuna::etcd {

inline constexpr std::size_t operations_max = 128;  // of a txn

std::optional<failure> why_invalid(const range_request& asked);
std::optional<failure> why_invalid(const put_request& asked);
std::optional<failure> why_invalid(const delete_range_request& asked);
std::optional<failure> why_invalid(const txn_request& asked);

// Whether an encoded txn has too many operations to be decoded: an empty one takes two bytes there, and hundreds in memory.
bool has_too_many_parts(std::string_view txn);

}  // namespace kahuna::etcd
