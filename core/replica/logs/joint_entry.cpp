#include "core/replica/logs/joint_entry.hpp"

#include "core/base/byte_order.hpp"
#include "core/replica/logs/epoch.hpp"

namespace kahuna::replica {

namespace {

// A write batch begins with its class version, which is never as high as these.
constexpr char joint_tag = '&';
constexpr char leave_tag = '>';
constexpr char leave_with_keys_tag = '}';
constexpr char join_tag = '<';
constexpr char copy_tag = '$';
constexpr unsigned first_part = 1, last_part = 2;
constexpr std::size_t header_bytes = 4 + 8 + 4;

}  // namespace

void append_part(std::string& entry, const entry_part& part) {
  if (entry.empty()) entry.push_back(joint_tag);
  append_number<4>(entry, part.partition.value);
  append_number<8>(entry, part.index.value);
  append_number<4>(entry, part.payload.size());
  entry.append(part.payload);
}

bool is_joint(std::string_view payload) { return !payload.empty() && payload.front() == joint_tag; }

result<std::vector<entry_part>> parts_of(std::string_view payload) {
  std::vector<entry_part> parts;
  payload.remove_prefix(1);
  while (!payload.empty()) {
    if (payload.size() < header_bytes) return error{errc::data_corrupted, "an entry of several partitions ends too early"};
    const partition_id partition{static_cast<std::uint32_t>(take_number<4>(payload))};
    const log_index index{take_number<8>(payload)};
    const auto size = take_number<4>(payload);
    if (size > payload.size()) return error{errc::data_corrupted, "a part of an entry is longer than the entry"};
    parts.push_back({partition, index, payload.substr(0, size)});
    payload.remove_prefix(size);
  }
  return parts;
}

std::string leave_payload(const raft::configuration& members, bool has_ephemeral_keys) {
  std::string payload(1, has_ephemeral_keys ? leave_with_keys_tag : leave_tag);
  if (!members.voters.empty()) payload.append(raft::encode_configuration(members).view());
  return payload;
}

std::string join_payload(partition_id host) {
  if (host == shared_log) return leave_payload();
  std::string payload(1, join_tag);
  append_number<4>(payload, host.value);
  return payload;
}

partition_id host_of_leave(std::string_view payload) {
  if (payload.size() != 5 || payload.front() != join_tag) return shared_log;
  payload.remove_prefix(1);
  return partition_id{static_cast<std::uint32_t>(take_number<4>(payload))};
}

bool is_leave(std::string_view payload) {
  return !payload.empty() &&
         (payload.front() == leave_tag || payload.front() == leave_with_keys_tag || payload.front() == join_tag);
}

bool is_leave_with_keys(std::string_view payload) { return !payload.empty() && payload.front() == leave_with_keys_tag; }

raft::configuration members_of_leave(std::string_view payload) {
  payload.remove_prefix(1);
  return raft::decode_configuration(payload).value_or(raft::configuration{});
}

std::vector<std::string> copy_payloads(const std::vector<std::string>& batches) {
  std::vector<std::string> payloads;
  for (const auto& batch : batches) {
    const auto place = (payloads.empty() ? first_part : 0) | (payloads.size() + 1 == batches.size() ? last_part : 0);
    payloads.push_back(std::string(1, copy_tag) + static_cast<char>(place) + batch);
  }
  return payloads;
}

std::string withdrawal_payload() { return std::string(1, copy_tag); }

bool is_copy(std::string_view payload) { return !payload.empty() && payload.front() == copy_tag; }

copied_part part_of_copy(std::string_view payload) {
  if (payload.size() < 2) return {true, false, {}};
  const auto place = static_cast<unsigned char>(payload[1]);
  return {(place & first_part) != 0, (place & last_part) != 0, payload.substr(2)};
}

}  // namespace kahuna::replica
