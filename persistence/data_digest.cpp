// The digest of a partition's data, by which replicas are compared (docs/internals/partitions.md).
//
// It covers only what the log alone determines. The request window is stored at checkpoints, and the list of changes is cut and
// cleaned by each replica at its own times, so both are left out. A record's bytes depend on the format level that its node
// knew when it wrote them, so versions are decoded first, and only the names of transactions count.
#include <array>
#include <utility>

#include "core/api/answer_digest.hpp"
#include "core/base/check.hpp"
#include "core/routing/hash_slices.hpp"
#include "messages/codec/portable_archive.hpp"
#include "persistence/data_store.hpp"

namespace kahuna::persistence {

namespace {

constexpr std::array digested_families{family::main, family::session, family::transaction};

class stored_digest final : public kv::digest_view {
 public:
  stored_digest(std::shared_ptr<ordered_store> store, partition_id partition, std::string prefix)
      : store_(std::move(store)), partition_(partition), prefix_(std::move(prefix)) {
    for (const auto f : digested_families) {
      cursors_.push_back(store_->cursor(f, range_of_prefix(prefix_), reading::once, stepping::with_gaps));
      cursors_.back()->seek(prefix_);
    }
  }

  std::optional<error> add_to(kv::replica_digest& digest, std::size_t records_max, std::size_t bytes_max) override {
    std::size_t records = 0, bytes = 0;
    for (; place_ < cursors_.size(); ++place_) {
      auto& cursor = *cursors_[place_];
      for (; cursor.is_valid(); cursor.next()) {
        if (records++ >= records_max || bytes >= bytes_max) return std::nullopt;
        if (cursor.is_at_gap()) {
          bytes += gap_bytes;
          continue;
        }
        bytes += cursor.key().size() + cursor.value().size();
        if (const auto damage = add_record(digest, cursor.key(), cursor.value())) return damaged(*damage);
      }
      if (const auto damage = cursor.damage()) return damaged(*damage);
    }
    digest.is_done = true;
    return std::nullopt;
  }

 private:
  std::optional<error> add_record(kv::replica_digest& digest, std::string_view key, std::string_view record) const {
    // The fields of class version 0 are the same at every format level.
    kv::answer_digest sum(digest.value, 0, routing::stable_hash);
    sum & place_ & routing::stable_hash(key.substr(partition_bytes));
    if (digested_families[place_] == family::main) {
      const auto version = decode_record<kv::version>(key, record);
      if (!version) return version.error();
      sum&* version;
    } else {
      const auto body = unseal(key, record);
      if (!body) return body.error();
      if (digested_families[place_] == family::session) sum& routing::stable_hash(*body);
    }
    digest.value = sum.value();
    ++digest.records;
    return std::nullopt;
  }

  error damaged(const error& why) const {
    return {errc::data_corrupted, "partition " + std::to_string(partition_.value) + ": " + why.message};
  }

  const std::shared_ptr<ordered_store> store_;  // outlives the cursors
  const partition_id partition_;
  const std::string prefix_;
  std::vector<std::unique_ptr<store_cursor>> cursors_;
  std::size_t place_ = 0;
};

}  // namespace

std::unique_ptr<kv::digest_view> data_store::open_digest() const {
  KAHUNA_CHECK(unwritten_.bytes() == 0, unwritten_.bytes());
  return std::make_unique<stored_digest>(store_, partition_, prefix());
}

}  // namespace kahuna::persistence
