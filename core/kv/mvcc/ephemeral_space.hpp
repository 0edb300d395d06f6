// A partition's ephemeral keys: in memory and in no log, so a write is visible at once.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "core/base/clocks/hlc.hpp"
#include "core/kv/mvcc/ephemeral_store.hpp"
#include "core/kv/mvcc/key_space.hpp"

namespace kahuna::kv {

class ephemeral_space final : public key_space {
 public:
  // `clock`, the partition's, must outlive this.
  ephemeral_space(partition_id id, hlc& clock, ephemeral_memory budget)
      : id_(id), clock_(clock), budget_(std::move(budget)), store_(std::make_unique<ephemeral_store>(budget_)) {}

  result<written_version> written(const std::string& key, std::uint32_t value_bytes_max) override;
  void write(const std::string& key, version newest, proposal_number, std::uint64_t) override {
    store_->put(key, std::move(newest));
  }
  result<readable_version> readable(const std::string& key, std::uint32_t value_bytes_max, std::uint64_t now_ms) override;
  result<std::optional<version>> at_revision(const std::string& key, std::int64_t revision) override;
  timestamp visible() const override { return clock_.last(); }
  proposal_number last_change_within(std::string_view) const override { return 0; }
  result<read_view> open_view(std::string_view prefix, const read_view& asked, std::uint64_t now_ms) override;
  std::optional<error> keep_view(const read_keys& keys, std::string_view prefix, std::string_view after, const read_view& view,
                                 std::uint64_t now_ms) override;
  const version_reader& versions() const override { return *store_; }

  // For changes without a request, such as evictions.
  timestamp next_stamp() { return clock_.next(); }

  ephemeral_store& store() { return *store_; }
  const ephemeral_store& store() const { return *store_; }

  // For the next leadership of this node, which goes on with all keys. None are left here.
  std::unique_ptr<ephemeral_store> hand_on() { return std::exchange(store_, std::make_unique<ephemeral_store>(budget_)); }
  void go_on_with(std::unique_ptr<ephemeral_store> keys) { store_ = std::move(keys); }

 private:
  partition_id id_;
  hlc& clock_;
  ephemeral_memory budget_;
  std::unique_ptr<ephemeral_store> store_;
};

}  // namespace kahuna::kv
