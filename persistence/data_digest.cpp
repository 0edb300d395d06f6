// The digest of a partition's data, by which replicas are compared (docs/internals/partitions.md).
//
// It covers only what the log alone determines. The request window is stored at checkpoints, and the list of changes is cut and
// cleaned by each replica at its own times, so both are left out. A record's bytes depend on the format level that its node
// knew when it wrote them, so versions are decoded first, and only the names of transactions count.
//
// Each replica builds and cleans its index at its own pace. So the index is compared with the replica's own
// versions, and a fault replaces the digest.
#include <array>
#include <utility>

#include "core/api/answer_digest.hpp"
#include "core/base/check.hpp"
#include "core/base/wrong_index.hpp"
#include "core/routing/hash_slices.hpp"
#include "messages/codec/portable_archive.hpp"
#include "persistence/data_store.hpp"
#include "persistence/index/index_audit.hpp"

namespace kahuna::persistence {

namespace {

constexpr std::array digested_families{family::main, family::session, family::transaction};

std::string_view name_in(std::string_view stored_version) {
  const auto rest = stored_version.substr(partition_bytes);
  return rest.substr(0, rest.find('\0') + 1);
}

class stored_digest final : public kv::digest_view {
 public:
  stored_digest(std::shared_ptr<ordered_store> store, partition_id partition, std::string prefix, const present_index& index,
                timestamp applied)
      : store_(std::move(store)), partition_(partition), prefix_(std::move(prefix)), audit_(*store_, prefix_, index, applied) {
    for (const auto f : digested_families)
      cursors_.push_back(store_->cursor(f, range_of_prefix(prefix_), reading::at_length, stepping::with_gaps));
  }

  std::optional<error> add_to(kv::replica_digest& digest, std::size_t records_max, std::size_t bytes_max) override {
    auto damage = add_piece(digest, records_max, bytes_max);
    audit_.release_files();
    for (const auto& cursor : cursors_) cursor->release_files();
    return damage;
  }

 private:
  std::optional<error> add_piece(kv::replica_digest& digest, std::size_t records_max, std::size_t bytes_max) {
    if (!std::exchange(has_begun_, true)) {
      audit_.begin();
      for (const auto& cursor : cursors_) cursor->seek(prefix_);
    }
    std::size_t records = 0, bytes = 0;
    for (; place_ < cursors_.size(); ++place_) {
      auto& cursor = *cursors_[place_];
      while (cursor.is_valid() || is_audit_behind(cursor)) {
        if (records++ >= records_max || bytes >= bytes_max) return std::nullopt;
        if (is_audit_behind(cursor)) {
          if (const auto damage = audit_.pass(cursor.is_valid() ? name_in(cursor.key()) : std::string_view()))
            return damaged(*damage);
          continue;
        }
        bytes += cursor.is_at_gap() ? gap_bytes : cursor.key().size() + cursor.value().size();
        if (!cursor.is_at_gap())
          if (const auto damage = add_record(digest, cursor.key(), cursor.value())) return damaged(*damage);
        cursor.next();
      }
      if (const auto damage = cursor.damage()) return damaged(*damage);
    }
    if (const auto damage = audit_.damage()) return damaged(*damage);
    if (audit_.is_wrong()) digest.value = kv::digest_of_wrong_index;
    digest.is_done = true;
    return std::nullopt;
  }

  bool is_audit_behind(const store_cursor& cursor) const {
    if (digested_families[place_] != family::main) return false;
    if (!cursor.is_valid()) return !cursor.damage() && audit_.lags({});
    return !cursor.is_at_gap() && audit_.lags(name_in(cursor.key()));
  }

  std::optional<error> add_record(kv::replica_digest& digest, std::string_view key, std::string_view record) {
    // The fields of class version 0 are the same at every format level.
    kv::answer_digest sum(digest.value, 0, routing::stable_hash);
    sum & place_ & routing::stable_hash(key.substr(partition_bytes));
    if (digested_families[place_] == family::main) {
      const auto version = decode_record<kv::version>(key, record);
      if (!version) return version.error();
      sum&* version;
      digest.value = sum.value();
      if (auto damage = audit_.compare(name_in(key), *version)) return damage;
    } else {
      const auto body = unseal(key, record);
      if (!body) return body.error();
      if (digested_families[place_] == family::session) sum& routing::stable_hash(*body);
      digest.value = sum.value();
    }
    ++digest.records;
    return std::nullopt;
  }

  error damaged(const error& why) const {
    return {errc::data_corrupted, "partition " + std::to_string(partition_.value) + ": " + why.message};
  }

  const std::shared_ptr<ordered_store> store_;  // outlives the cursors
  const partition_id partition_;
  const std::string prefix_;
  index_audit audit_;
  std::vector<std::unique_ptr<store_cursor>> cursors_;
  bool has_begun_ = false;
  std::size_t place_ = 0;
};

}  // namespace

std::unique_ptr<kv::digest_view> data_store::open_digest() const {
  KAHUNA_CHECK(unwritten_.bytes() == 0, unwritten_.bytes());
  return std::make_unique<stored_digest>(store_, partition_, prefix(), index_, applied_.stamp);
}

}  // namespace kahuna::persistence
