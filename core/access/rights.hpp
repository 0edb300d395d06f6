// The rights of one user, computed once for each version of the record, so that a check takes a binary search and no
// allocation. Cheap to copy, and readable by several threads. Default-constructed ones allow nothing.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/access/access_record.hpp"
#include "core/access/needs.hpp"
#include "core/base/errc.hpp"

namespace kahuna::access {

// Returns permission_denied; the text names the `grant` that would allow it.
error refusal_of(std::string_view user, const need& wanted);

class rights {
 public:
  // An unknown or disabled user has none.
  static rights of(const access_record& record, std::string_view user);
  // For a node that connects like a client: it may observe, and use the internal keys.
  static rights of_node(std::string_view name);
  // For clients of an open node.
  static rights all();

  bool may(const need& wanted) const;
  std::optional<need> first_lacking(const kv::operation& op, const kv::request_summary& summary) const;
  // permission_denied, naming the user, the key and the `grant` that would allow it; nullopt: allowed.
  std::optional<error> refusal(const needs& wanted) const;
  // The transactions of such a user are always optimistic, so that they lock out no other user.
  bool may_write_nothing() const;
  // Transactions begun before this Unix time are aborted at their next step; 0: none.
  std::uint64_t lost_at_ms() const;

 private:
  struct contents;

  error refuse(const need& wanted) const;

  std::shared_ptr<const contents> contents_;
};

}  // namespace kahuna::access
