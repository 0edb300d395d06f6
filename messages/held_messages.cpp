#include "messages/held_messages.hpp"

#include <utility>
#include <variant>

#include "messages/batch.hpp"

namespace kahuna::messages {

namespace {

std::size_t bytes_of(const held_item& item) {
  return std::visit([](const auto& message) { return item_bytes(message); }, item);
}

}  // namespace

bool held_messages::is_in_order(const peer_envelope& envelope) const {
  const auto* append = std::get_if<raft::append_request>(&envelope.body);
  if (append == nullptr) return std::holds_alternative<raft::install_snapshot_request>(envelope.body);
  const auto held = held_of_.find(envelope.partition);
  return !append->entries.empty() || (held != held_of_.end() && held->second.last_entry == append->prev_log_index);
}

void held_messages::hold(held_item item) {
  if (const auto* envelope = std::get_if<peer_envelope>(&item)) {
    auto& held = held_of_[envelope->partition];
    ++held.count;
    if (const auto* append = std::get_if<raft::append_request>(&envelope->body); append != nullptr && !append->entries.empty())
      held.last_entry = append->entries.back().index;
  }
  bytes_ += bytes_of(item);
  if (std::holds_alternative<forwarded_reply>(item)) reply_bytes_ += bytes_of(item);
  held_.push_back(std::move(item));
}

void held_messages::hold_back(std::vector<peer_envelope>& collected, std::size_t under_way_bytes) {
  std::vector<peer_envelope> passing;
  for (auto& envelope : collected) {
    const auto bytes = item_bytes(envelope);
    const bool is_late = (bytes >= large_bytes_min && under_way_bytes >= under_way_bytes_max) ||
                         bytes >= parted_bytes_min;
    if (!is_in_order(envelope) || (!is_late && !held_of_.contains(envelope.partition))) {
      under_way_bytes += bytes;
      passing.push_back(std::move(envelope));
      continue;
    }
    hold(std::move(envelope));
  }
  collected = std::move(passing);
}

template <class Item>
void held_messages::hold_large(std::vector<Item>& collected) {
  std::vector<Item> passing;
  for (auto& item : collected)
    if (item_bytes(item) < parted_bytes_min)
      passing.push_back(std::move(item));
    else
      hold(std::move(item));
  collected = std::move(passing);
}
template void held_messages::hold_large(std::vector<forwarded_request>&);
template void held_messages::hold_large(std::vector<forwarded_reply>&);

std::optional<held_item> held_messages::next(std::size_t under_way_bytes) {
  if (being_sent_)
    if (const auto found = held_of_.find(*std::exchange(being_sent_, std::nullopt)); --found->second.count == 0) held_of_.erase(found);
  if (held_.empty() || under_way_bytes >= under_way_bytes_max) return std::nullopt;
  auto item = std::move(held_.front());
  held_.pop_front();
  bytes_ -= bytes_of(item);
  if (std::holds_alternative<forwarded_reply>(item)) reply_bytes_ -= bytes_of(item);
  if (const auto* envelope = std::get_if<peer_envelope>(&item)) being_sent_ = envelope->partition;
  return item;
}

}  // namespace kahuna::messages
