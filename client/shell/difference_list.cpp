#include "client/shell/difference_list.hpp"

#include <utility>

#include "client/shell/spool.hpp"
#include "core/base/fields.hpp"
#include "messages/codec/portable_archive.hpp"

namespace kahuna::shell {

namespace {

constexpr std::size_t keys_of_transaction_max = 10'000;
constexpr std::size_t bytes_of_transaction_max = 1 << 20;
constexpr std::size_t piece_memory_bytes = 2 << 20;

struct spooled_difference {
  std::optional<kv::listed_key> wanted;
  std::optional<kv::listed_key> present;

  KAHUNA_FIELDS(spooled_difference, wanted, present)
};

struct spooled_piece {
  std::vector<spooled_difference> differences;

  KAHUNA_FIELDS(spooled_piece, differences)
};

}  // namespace

bool transaction_divider::begins_with(const backup::difference& what) {
  const auto bytes = what.key().size() + (what.wanted ? what.wanted->value.size() : 0);
  const bool is_new = count_ == 0 || keys_ == keys_of_transaction_max || bytes_ + bytes > bytes_of_transaction_max;
  count_ += is_new ? 1 : 0;
  keys_ = (is_new ? 0 : keys_) + 1;
  bytes_ = (is_new ? 0 : bytes_) + bytes;
  return is_new;
}

std::string difference_counts::planned() const {
  return std::to_string(restored) + " to restore, " + std::to_string(changed) + " to change, " + std::to_string(deleted) +
         " to delete";
}

std::string difference_counts::done(std::string_view first_verb) const {
  return std::to_string(restored) + ' ' + std::string(first_verb) + ", " + std::to_string(changed) + " changed, " +
         std::to_string(deleted) + " deleted";
}

std::optional<error> difference_list::add(backup::difference what, bool may_spool) {
  divider_.begins_with(what);
  counts_.add(what);
  last_bytes_ += sizeof what;
  for (const auto* side : {&what.wanted, &what.present})
    if (*side) last_bytes_ += (*side)->key.size() + (*side)->value.size();
  last_.push_back(std::move(what));
  if (!may_spool || last_bytes_ < piece_memory_bytes) return std::nullopt;
  spooled_piece piece;
  piece.differences.reserve(last_.size());
  for (auto& one : last_) piece.differences.push_back({std::move(one.wanted), std::move(one.present)});
  last_.clear();
  last_bytes_ = 0;
  const auto bytes = messages::encode(piece);
  if (!spool_) spool_ = std::make_shared<spool>();
  piece_bytes_.push_back(bytes.size());
  return spool_->append(bytes);
}

difference_list::reader difference_list::read() const {
  struct position {
    std::size_t pieces = 0;  // that were read
    std::uint64_t offset = 0;
    std::vector<backup::difference> piece;
    std::size_t in_piece = 0;
    std::size_t in_last = 0;
  };
  return [this, at = std::make_shared<position>()]() -> result<const backup::difference*> {
    if (at->in_piece == at->piece.size() && at->pieces < piece_bytes_.size()) {
      const auto bytes = spool_->read(at->offset, piece_bytes_[at->pieces]);
      if (!bytes) return bytes.error();
      auto piece = messages::decode<spooled_piece>(*bytes);
      if (!piece) return error{errc::data_corrupted, "a temporary file is damaged; check its disk, and repeat the command"};
      at->offset += piece_bytes_[at->pieces++];
      at->piece.clear();
      at->in_piece = 0;
      for (auto& one : piece->differences) at->piece.push_back({std::move(one.wanted), std::move(one.present)});
    }
    if (at->in_piece < at->piece.size()) return &at->piece[at->in_piece++];
    return at->in_last < last_.size() ? &last_[at->in_last++] : nullptr;
  };
}

std::optional<error> difference_list::for_each(const std::function<void(const backup::difference&)>& visit) const {
  for (const auto next = read();;) {
    const auto what = next();
    if (!what) return what.error();
    if (*what == nullptr) return std::nullopt;
    visit(**what);
  }
}

}  // namespace kahuna::shell
