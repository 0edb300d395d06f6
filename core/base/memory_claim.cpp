#include "core/base/memory_claim.hpp"

#include <algorithm>
#include <utility>

#include "core/base/text/json_escapes.hpp"

namespace kahuna {

namespace {

// Of a row in memory, besides its key and value.
constexpr std::size_t row_bytes = 128;

// What small claims may take beyond the budget.
std::size_t reserve_of(const memory_budget& budget) { return budget.bytes_max() / 4; }

class reserve_share final : public memory_budget {
 public:
  reserve_share(std::shared_ptr<memory_budget> whole, std::size_t shares)
      : memory_budget(whole->bytes_max(), 1), whole_(std::move(whole)), own_max_(reserve_of(*whole_) / shares) {}

  void take(std::size_t bytes) override { whole_->take(bytes); }
  void give_back(std::size_t bytes) override { whole_->give_back(bytes); }
  std::size_t used() const override { return whole_->used(); }
  std::size_t small_bytes() const override { return own_ < own_max_ ? whole_->small_bytes() : reserve_of(*whole_); }
  void note_small(std::size_t before, std::size_t after) override {
    const auto own_before = std::exchange(own_, own_ + after - before);
    whole_->note_small(std::min(own_before, own_max_), std::min(own_, own_max_));
  }

 private:
  const std::shared_ptr<memory_budget> whole_;
  const std::size_t own_max_;
  std::size_t own_ = 0;  // the bytes of the small claims that were made through this view
};

}  // namespace

std::shared_ptr<memory_budget> share_of_reserve(std::shared_ptr<memory_budget> whole, std::size_t shares) {
  return whole == nullptr ? nullptr : std::make_shared<reserve_share>(std::move(whole), shares);
}

bool memory_claim::fits(std::size_t bytes) const {
  if (budget_ == nullptr || bytes <= bytes_) return true;
  const auto most = budget_->bytes_max();
  const auto more = bytes - bytes_;
  if (bytes > small_bytes_max) return budget_->used() + more <= most;
  const auto reserve = reserve_of(*budget_);
  return budget_->used() + more <= most + reserve || budget_->small_bytes() + more <= reserve;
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
  return why_no_room(bytes);
}

// A retry of a long result would hardly succeed: its pages that are under way take memory too.
error result_meter::why_no_room(std::size_t bytes) const {
  if (budget_ != nullptr && claim_.bytes() + bytes > budget_->bytes_max() / 2)
    return error{errc::invalid_argument, "the result is too long for this node's memory (--memory); ask for less at a time"};
  return no_memory_left();
}

}  // namespace kahuna
