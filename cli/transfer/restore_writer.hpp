// Writes the keys of a restore in batches. No other client may write meanwhile.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "cli/transfer/bulk_writer.hpp"
#include "client/client.hpp"
#include "core/api/etcd_state.hpp"
#include "core/routing/hash_slices.hpp"

namespace kahuna::cli {

class restore_writer {
 public:
  // `etcd_revision_min`: later than all revisions that etcd's clients may know. Their key space continues from it, even if it
  // gets no keys; 0: unchanged. The client must outlive this.
  restore_writer(client::client& connection, std::uint32_t partitions, std::int64_t etcd_revision_min,
                 std::function<bool()> is_stopped);

  // Both wait for room. They return false once the writer is stopped or a write has failed permanently.
  bool add(kv::listed_key key);  // as in a kv::restore_request
  bool add(kv::etcd_record record);

  // Sends the rest, and waits for all answers. Returns why a write failed.
  std::optional<error> finish();

  std::uint64_t written() const { return written_; }  // keys

 private:
  // The keys of one partition, until they fill a batch.
  struct open_batch {
    std::vector<kv::listed_key> keys{};
    std::size_t bytes = 0;
  };

  bool submit(open_batch& from);
  bool submit_etcd_batch();
  bool submit(kv::operation batch, std::size_t keys, std::size_t bytes);

  const routing::hash_slices slices_;
  const std::size_t batch_bytes_;
  std::vector<open_batch> open_;  // by partition
  kv::etcd_replace_request open_records_;
  std::size_t record_bytes_ = 0;
  bool has_moved_etcd_ = false;
  std::atomic<std::uint64_t> written_ = 0;
  bulk_writer writer_;  // last, because its answers count into written_
};

}  // namespace kahuna::cli
