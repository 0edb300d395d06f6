// Counts the memory of requests and answers against a budget, for as long as they are held.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "core/base/errc.hpp"
#include "core/base/memory_budget.hpp"
#include "core/base/refusals.hpp"

namespace kahuna {

// Requests and answers up to this size are small: they go on while large ones are refused.
inline constexpr std::size_t small_bytes_max = 16 << 10;

// Bytes that one owner holds. They are given back by the destructor. Not thread safe, but the budget may be shared.
class memory_claim {
 public:
  // Without a budget every size is granted.
  memory_claim() = default;
  explicit memory_claim(std::shared_ptr<memory_budget> budget) : budget_(std::move(budget)) {}
  memory_claim(const memory_claim&) = delete;
  memory_claim& operator=(const memory_claim&) = delete;
  ~memory_claim() { force(0); }

  std::size_t bytes() const { return bytes_; }

  // Whether the budget has room for a claim of this size in place of the present one. Small claims may exceed the budget by a
  // quarter, and they have that quarter however much large ones were forced.
  bool fits(std::size_t bytes) const;
  // False: the size does not fit, and the claim is unchanged.
  [[nodiscard]] bool resize(std::size_t bytes);
  // For memory that is in use already.
  void force(std::size_t bytes);

 private:
  std::shared_ptr<memory_budget> budget_;
  std::size_t bytes_ = 0;
};

// Claims the large ones among items that are in memory already. Returns nullptr if none is large.
template <class Items, class BytesOf>
std::shared_ptr<const memory_claim> claim_large(const Items& items, const BytesOf& bytes_of,
                                                const std::shared_ptr<memory_budget>& budget) {
  std::size_t large_bytes = 0;
  for (const auto& item : items)
    if (const std::size_t bytes = bytes_of(item); bytes > small_bytes_max) large_bytes += bytes;
  if (large_bytes == 0) return nullptr;
  auto claim = std::make_shared<memory_claim>(budget);
  claim->force(large_bytes);
  return claim;
}

// Returns a view of `whole` for small claims that one caller can pile up, such as the calls of a connection. They may fill the
// budget, but take only one of `shares` parts of the quarter that is kept for small claims. Not thread safe.
std::shared_ptr<memory_budget> share_of_reserve(std::shared_ptr<memory_budget> whole, std::size_t shares);

// Counts a result while it is joined from its parts, so that one which is too large is refused before it takes the memory.
class result_meter {
 public:
  static constexpr std::size_t bytes_max = 64 << 20;

  // `copies`: how often the result is in memory until it is sent, in all its forms.
  result_meter(std::shared_ptr<memory_budget> budget, std::size_t copies)
      : budget_(std::move(budget)), claim_(budget_), copies_(copies) {}

  // Errors: invalid_argument, if the result is longer than bytes_max; overloaded, if the budget has no room.
  std::optional<error> add(std::size_t bytes);
  // Adds a key with its value, which will be written as JSON. Escapes take memory, but do not count toward bytes_max.
  std::optional<error> add(std::string_view key, std::string_view value);
  // Claims memory that is not a part of the result. Error: overloaded.
  std::optional<error> reserve(std::size_t bytes);
  // Returns the error for when the budget has had no room for so many more bytes of this result.
  error why_no_room(std::size_t bytes = 0) const;

  std::size_t bytes() const { return bytes_; }
  const std::shared_ptr<memory_budget>& budget() const { return budget_; }

 private:
  const std::shared_ptr<memory_budget> budget_;
  memory_claim claim_;
  const std::size_t copies_;
  std::size_t bytes_ = 0;
};

}  // namespace kahuna
