#include "core/kv/partition/cold_requests.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "core/base/test_hooks/sometimes.hpp"

namespace kahuna::kv {

std::uint64_t cold_requests::order_for(const std::string& key) const {
  if (order_of_key_.empty()) return 0;
  const auto found = order_of_key_.find(key);
  return found == order_of_key_.end() ? 0 : found->second;
}

void cold_requests::add(partition_request request, lacked_reads lacked, std::vector<fetch_order>& orders) {
  KAHUNA_SOMETIMES("cold.request_waits");
  if (!lacked.missed.empty()) {
    ++request.misses;
    orders.push_back({++last_number_, std::move(lacked.missed)});
    for (const auto& key : lacked.keys) order_of_key_.emplace(key, last_number_);
    orders_[last_number_].keys = std::move(lacked.keys);
  }
  orders_.at(lacked.awaited != 0 ? lacked.awaited : last_number_).requests.push_back(std::move(request));
}

void cold_requests::add(background_work kind, std::vector<fetch> missed, std::vector<fetch_order>& orders) {
  KAHUNA_SOMETIMES("cold.background_waits");
  background_[kind] = ++last_number_;
  orders.push_back({last_number_, std::move(missed), true});
}

std::vector<partition_request> cold_requests::take(std::uint64_t number) {
  std::erase_if(background_, [&](const auto& work) { return work.second == number; });
  auto ended = orders_.extract(number);
  if (ended.empty()) return {};
  for (const auto& key : ended.mapped().keys) order_of_key_.erase(key);
  return std::move(ended.mapped().requests);
}

std::vector<partition_request> cold_requests::take_all() {
  std::vector<partition_request> all;
  for (auto& [number, one] : std::exchange(orders_, {})) std::ranges::move(one.requests, std::back_inserter(all));
  order_of_key_.clear();
  background_.clear();
  return all;
}

std::size_t cold_requests::size() const {
  std::size_t count = 0;
  for (const auto& [number, one] : orders_) count += one.requests.size();
  return count;
}

}  // namespace kahuna::kv
