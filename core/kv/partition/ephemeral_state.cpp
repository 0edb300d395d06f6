#include "core/kv/partition/ephemeral_state.hpp"

#include <algorithm>
#include <utility>

namespace kahuna::kv {

namespace {

constexpr std::size_t version_bytes = 64;  // without its value
constexpr std::size_t result_bytes = 40;   // of a write

}  // namespace

std::optional<std::vector<write_batch>> copy_of(const ephemeral_store& keys, const request_window& answered,
                                                timestamp last_stamp, std::size_t bytes_max, std::size_t batch_bytes_max) {
  auto total = (answered.results() + answered.clients()) * result_bytes;
  if (total > std::min(bytes_max, batch_bytes_max)) return std::nullopt;
  std::vector<write_batch> batches(1);
  batches.back().windows = answered.as_updates();
  auto bytes = total;
  keys.walk_all([&](const std::string& key, const version& v) {
    const auto more = key.size() + v.value.size() + version_bytes;
    total += more;
    if (total > bytes_max) return;
    if (bytes + more > batch_bytes_max && bytes != 0) {
      batches.emplace_back();
      bytes = 0;
    }
    bytes += more;
    batches.back().mutations.push_back({key, v});
  });
  if (total > bytes_max) return std::nullopt;
  for (auto& batch : batches) batch.stamp = last_stamp;
  return batches;
}

void add_copied(ephemeral_state& handed, write_batch batch) {
  handed.last_stamp = std::max(handed.last_stamp, batch.stamp);
  for (auto& [key, v, replaced] : batch.mutations) handed.keys->put(key, std::move(v));
  for (auto& [client, floor, results] : batch.windows) handed.answered.load({client, floor, batch.stamp, std::move(results)});
}

}  // namespace kahuna::kv
