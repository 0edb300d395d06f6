#include "core/kv/partition/work_share.hpp"

#include <algorithm>
#include <variant>

#include "core/api/etcd_ranges.hpp"

namespace kahuna::kv {

namespace {

constexpr std::size_t few_keys = 8;

bool names_few_keys(etcd_method method, std::string_view message) {
  if (method != etcd_method::range && method != etcd_method::txn && method != etcd_method::delete_range) return false;
  const auto ranges = ranges_of(method, message);
  return ranges && ranges->size() <= few_keys &&
         std::ranges::all_of(*ranges, [](const named_range& one) { return one.range_end.empty(); });
}

}  // namespace

bool may_take_long(const operation& op) {
  if (const auto* read = std::get_if<etcd_read_request>(&op))
    return read->method != etcd_method::lease_keep_alive && read->method != etcd_method::status;
  if (const auto* write = std::get_if<etcd_write_request>(&op))
    return write->method == etcd_method::txn || write->method == etcd_method::delete_range;
  if (const auto* asked = std::get_if<participant_request>(&op)) return std::holds_alternative<participant_list>(asked->body);
  return std::holds_alternative<get_by_bucket_request>(op) || std::holds_alternative<scan_by_prefix_request>(op) ||
         std::holds_alternative<changes_request>(op) || std::holds_alternative<etcd_watch_request>(op) ||
         std::holds_alternative<locks_request>(op) || std::holds_alternative<sessions_request>(op);
}

bool is_surely_short(const operation& op) {
  if (const auto* read = std::get_if<etcd_read_request>(&op)) return names_few_keys(read->method, read->message.view());
  const auto* write = std::get_if<etcd_write_request>(&op);
  return write != nullptr && names_few_keys(write->method, write->message.view());
}

void work_share::note(instant began, instant ended) {
  // Others have waited for all of such a piece, and get as much time afterwards.
  constexpr std::chrono::milliseconds long_piece_min{50};
  const auto took = ended - began;
  const auto idle = std::max(began - noted_at_, duration{});
  debt_ = std::max(debt_ - std::min<duration>(idle, std::chrono::hours(1)) * 3 / 4, duration{}) +
          (took > long_piece_min ? took * 3 / 4 : took / 4);
  noted_at_ = ended;
  if (debt_ > debt_max) paused_until_ = ended + debt_ * 4 / 3;
}

duration work_share::pause_at(instant now) const { return std::max(paused_until_ - now, duration{}); }

}  // namespace kahuna::kv
