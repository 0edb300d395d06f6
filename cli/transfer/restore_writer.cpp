#include "cli/transfer/restore_writer.hpp"

#include <algorithm>
#include <utility>

#include "core/base/protobuf.hpp"

namespace kahuna::cli {

namespace {

// A batch is one log entry. With many partitions batches are smaller, to limit the memory of all those not full yet.
constexpr std::size_t batch_bytes_max = 256 << 10;
constexpr std::size_t open_bytes_max = 16 << 20;
constexpr std::size_t bytes_under_way_max = 8 << 20;
constexpr std::size_t bytes_besides_value = 32;

}  // namespace

restore_writer::restore_writer(client::client& connection, std::uint32_t partitions, std::int64_t etcd_revision_min,
                               std::function<bool()> is_stopped)
    : slices_{partitions},
      batch_bytes_(std::min(batch_bytes_max, open_bytes_max / partitions)),
      open_(partitions),
      open_records_{{}, etcd_revision_min},
      writer_(connection, SIZE_MAX, bytes_under_way_max, std::move(is_stopped)) {}

bool restore_writer::submit(open_batch& from) {
  const auto keys = from.keys.size();
  return submit(kv::restore_request{std::exchange(from.keys, {})}, keys, std::exchange(from.bytes, 0));
}

bool restore_writer::submit_etcd_batch() {
  kv::etcd_write_request batch{kv::etcd_method::replace, protobuf::encode(open_records_)};
  const auto keys = open_records_.records.size();
  open_records_.records.clear();
  has_moved_etcd_ = true;
  return submit(std::move(batch), keys, std::exchange(record_bytes_, 0));
}

bool restore_writer::submit(kv::operation batch, std::size_t keys, std::size_t bytes) {
  return writer_.submit(std::move(batch), bytes, [this, keys](const kv::operation_response&) { written_ += keys; });
}

bool restore_writer::add(kv::listed_key key) {
  auto& open = open_[routing::partition_of_key(slices_, key.key).value];
  const auto bytes = key.key.size() + key.value.size() + bytes_besides_value;
  // A batch exceeds the limit only if it has a single key.
  if (open.bytes != 0 && open.bytes + bytes > batch_bytes_ && !submit(open)) return false;
  open.bytes += bytes;
  open.keys.push_back(std::move(key));
  return true;
}

bool restore_writer::add(kv::etcd_record record) {
  const auto bytes = record.key.size() + record.value.size() + bytes_besides_value;
  if (record_bytes_ != 0 && record_bytes_ + bytes > batch_bytes_max && !submit_etcd_batch()) return false;
  record_bytes_ += bytes;
  open_records_.records.push_back(std::move(record));
  return true;
}

std::optional<error> restore_writer::finish() {
  for (auto& open : open_)
    if (!open.keys.empty() && !submit(open)) break;
  const bool is_etcd_to_move = open_records_.revision_min != 0 && !has_moved_etcd_;
  if (is_etcd_to_move || !open_records_.records.empty()) submit_etcd_batch();
  return writer_.finish();
}

}  // namespace kahuna::cli
