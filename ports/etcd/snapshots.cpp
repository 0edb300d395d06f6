// etcd's Snapshot: streams a full backup of the cluster, in Kahuna's format (persistence/backup/backup_file.hpp).
#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "client/shell/cluster_description.hpp"
#include "client/shell/full_backup.hpp"
#include "core/base/byte_order.hpp"
#include "ports/etcd/service_messages.hpp"
#include "ports/etcd/services.hpp"

namespace kahuna::ports::etcd {

namespace {

constexpr std::uint32_t snapshot_page_keys = 1'000;
// The pages of the partitions that are read at once, and their text.
constexpr std::size_t snapshot_memory_bytes = 32 << 20;

// etcdctl accepts only a file of whole sectors and a SHA-256, which it does not check. Returns a frame that zstd skips, and
// that gives a file of this many other bytes such a size.
std::string padding_for(std::uint64_t bytes) {
  constexpr std::size_t sector_bytes = 512, sum_bytes = 32;
  std::string frame("\x50\x2A\x4D\x18\0\0\0\0", 8);
  const auto fill = (sector_bytes + sum_bytes - (bytes + frame.size()) % sector_bytes) % sector_bytes;
  store_number<4, little_endian>(&frame[4], fill);
  return frame.append(fill, '\0');
}

// Makes the file piece by piece. It waits for the cluster, so it runs on workers.
class snapshot_file {
 public:
  snapshot_file(std::shared_ptr<common::principal> by, std::string program)
      : by_(std::move(by)), program_(std::move(program)) {}

  // A piece may be empty.
  result<std::string> next() {
    if (!lines_)
      if (auto failure = begin()) return std::move(*failure);
    const auto has_more = keys_->put_page(*lines_);
    if (!has_more) return has_more.error();
    if (!*has_more)
      if (auto failure = finish()) return std::move(*failure);
    return std::exchange(piece_, {});
  }

  bool is_complete() const { return is_complete_; }
  // The caller has got the whole file.
  void note_saved() const {
    by_->cluster.submit(shell::note_of_backup(head_), [](const kv::operation_response&) {});
  }

 private:
  std::optional<error> begin() {
    auto cluster = shell::describe_cluster(by_->cluster, {});
    if (!cluster) return cluster.error();
    head_ = std::move(cluster->head);
    head_.program = program_;
    auto keys = shell::full_backup::begin(by_->cluster, head_, {}, snapshot_page_keys);
    if (!keys) return keys.error();
    keys_ = std::move(*keys);
    auto users = shell::read_users(by_->cluster, head_);
    if (!users) return users.error();
    users_ = std::move(*users);
    lines_.emplace(head_, [this](std::string_view bytes) {
      piece_ += bytes;
      return std::optional<error>();
    });
    return std::nullopt;
  }

  // The padding comes before the last frame, by which a complete file is recognized.
  std::optional<error> finish() {
    if (head_.users_version != 0)
      if (auto failure = lines_->put(backup::file_line(users_))) return failure;
    if (auto failure = lines_->end_frame()) return failure;
    const auto before_last_frame = piece_.size();
    if (auto failure = lines_->finish()) return failure;
    piece_.insert(before_last_frame, padding_for(lines_->bytes()));
    is_complete_ = true;
    return std::nullopt;
  }

  const std::shared_ptr<common::principal> by_;
  const std::string program_;
  backup::file_head head_;
  access::access_record users_;
  std::unique_ptr<shell::full_backup> keys_;
  std::optional<backup::file_writer> lines_;
  std::string piece_;
  bool is_complete_ = false;
};

void send_next(const call_pointer& call, const std::shared_ptr<snapshot_file>& file) {
  if (call->is_over()) return;
  call->thread().work([file] { return file->next(); },
                      [call, file](result<std::string> piece) {
                        if (!piece) return call->fail(piece.error());
                        if (piece->empty()) return send_next(call, file);
                        call->send(protobuf::encode(snapshot_response{std::move(*piece)}), [call, file] {
                          if (!file->is_complete()) return send_next(call, file);
                          file->note_saved();
                          call->end();
                        });
                      });
}

}  // namespace

void serve_snapshot(const call_pointer& call, std::string) {
  if (call->is_over()) return;
  const auto& budget = call->memory();
  const auto bytes = budget != nullptr ? std::min(snapshot_memory_bytes, budget->bytes_max() / 2) : 0;
  if (call->meter()->reserve(bytes)) return call->fail(no_memory_left());
  send_next(call, std::make_shared<snapshot_file>(call->caller(), call->node()->program));
}

}  // namespace kahuna::ports::etcd
