// etcd's Hash and HashKV: a hash of all keys as of a revision. The partition's leader reads them, so every node gives the same
// answer; `cluster verify` is what compares the replicas.
#include <memory>
#include <utility>

#include "core/routing/hash_slices.hpp"
#include "ports/etcd/range_pages.hpp"
#include "ports/etcd/service_messages.hpp"
#include "ports/etcd/services.hpp"

namespace kahuna::ports::etcd {

namespace {

const std::string all_keys(1, '\0');

class range_hash final : public range_pages {
 public:
  // `compacted`: nullopt for Hash.
  range_hash(call_pointer by, std::int64_t revision, std::optional<std::int64_t> compacted)
      : range_pages(std::move(by), protobuf::encode(kahuna::etcd::range_request{
                                       .key = all_keys, .range_end = all_keys, .revision = revision})),
        revision_(revision),
        compacted_(compacted) {}

 private:
  // Key by key, so that the hash does not depend on where pages end.
  void take(shared_bytes page, bool is_last) override {
    const auto keys = page.view();
    constexpr std::uint64_t odd_factor = 0x9E3779B97F4A7C15;
    for (protobuf::field_reader fields(keys); fields.next();)
      hash_ = (hash_ + routing::stable_hash(fields.bytes())) * odd_factor;
    if (!is_last) return read();
    hash_response answer{header_, static_cast<std::uint32_t>(hash_ >> 32)};
    if (compacted_) {
      answer.compact_revision = *compacted_;
      answer.hash_revision = revision_ > 0 ? revision_ : header_.revision;
    }
    call_->answer(protobuf::encode(answer));
  }

  const std::int64_t revision_;
  const std::optional<std::int64_t> compacted_;
  std::uint64_t hash_ = 1ULL << 32;
};

}  // namespace

void serve_hash(const call_pointer& call, std::string) { std::make_shared<range_hash>(call, 0, std::nullopt)->read(); }

void serve_hash_kv(const call_pointer& call, hash_request asked) {
  // A watch from the first revision is told the compacted one.
  call->ask(kv::etcd_watch_request{.first = all_keys, .from = 1, .without_puts = true, .without_deletes = true},
            [call, revision = asked.revision](const kv::etcd_response& told) {
              std::make_shared<range_hash>(call, revision, told.compacted != 0 ? told.compacted : -1)->read();
            });
}

}  // namespace kahuna::ports::etcd
