#include "core/base/memory_claim.hpp"

#include <utility>

#include "core/base/text/json_escapes.hpp"

namespace kahuna {

namespace {

// Of a row in memory, besides its key and value.
constexpr std::size_t row_bytes = 128;

}  // namespace

error no_memory_left() {
  return {errc::overloaded,
          "this node's memory for requests and answers (--memory) is in use; ask for less, or retry after 100 ms"};
}

bool memory_claim::fits(std::size_t bytes) const {
  if (budget_ == nullptr || bytes <= bytes_) return true;
  const auto most = budget_->bytes_max();
  const auto more = bytes - bytes_;
  if (bytes > small_bytes_max) return budget_->used() + more <= most;
  return budget_->used() + more <= most + most / 4 || budget_->small_bytes() + more <= most / 4;
}

bool memory_claim::resize(std::size_t bytes) {
  if (!fits(bytes)) return false;
  force(bytes);
  return true;
}

void memory_claim::force(std::size_t bytes) {
  const auto before = std::exchange(bytes_, bytes);
  if (budget_ == nullptr || bytes == before) return;
  bytes > before ? budget_->take(bytes - before) : budget_->give_back(before - bytes);
  const auto if_small = [](std::size_t size) { return size <= small_bytes_max ? size : 0; };
  if (if_small(before) != if_small(bytes)) budget_->note_small(if_small(before), if_small(bytes));
}

std::optional<error> result_meter::add(std::size_t bytes) {
  bytes_ += bytes;
  if (bytes_ > bytes_max) return error{errc::invalid_argument, "the result is longer than 64 MiB; ask for less at a time"};
  // A small result is small in all its copies.
  const auto before = bytes_ - bytes;
  const auto weight = [&](std::size_t total) { return total <= small_bytes_max ? total : total * copies_; };
  return reserve(weight(bytes_) - weight(before));
}

std::optional<error> result_meter::add(std::string_view key, std::string_view value) {
  if (auto why = add(row_bytes + key.size() + value.size())) return why;
  return reserve(2 * (escape_bytes(key) + escape_bytes(value)));
}

std::optional<error> result_meter::reserve(std::size_t bytes) {
  if (claim_.resize(claim_.bytes() + bytes)) return std::nullopt;
  // A retry would hardly succeed: the pages of this result that are under way take memory too.
  if (claim_.bytes() + bytes > budget_->bytes_max() / 2)
    return error{errc::invalid_argument, "the result is too long for this node's memory (--memory); ask for less at a time"};
  return no_memory_left();
}

}  // namespace kahuna
