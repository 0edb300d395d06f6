// Remembers how many keys ranges have. Counting reads every value, and clients have the same ranges counted again and again.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/key_range.hpp"

namespace kahuna::etcd {

class count_memory {
 public:
  // Returns the number of keys of a range as of a revision, if it is known.
  std::optional<std::int64_t> find(std::int64_t revision, const key_range& range) const;

  // Notes how many keys follow the last one of an answer with a limit, since clients ask for the rest with the next request.
  void note_rest(std::int64_t revision, key_range rest, std::int64_t count);

  // A count is shared by all clients, so it is kept only if its pages continued at places that this leader has issued.
  void note_issued(std::string place);
  bool take_issued(const std::string& place);

  // --- counts that follow the changes
  // The counting of a range has begun, and may take several pages. It is ignored unless the revision is the present one.
  void begin_counting(std::int64_t revision, const key_range& range);
  void finish_counting(std::int64_t revision, const key_range& range, std::int64_t count);
  // The present revision rises. Every key that was created or deleted up to it must be noted before the next find().
  void reach(std::int64_t revision) { revision_ = revision; }
  void note_change(std::string_view key, int keys_added);

 private:
  struct counted_range {
    std::int64_t revision = 0;  // as of which it is counted
    key_range range{};
    std::optional<std::int64_t> count{};  // nullopt: it is being counted
    std::int64_t keys_added = 0;          // since that revision
  };

  std::deque<std::string> issued_;
  std::deque<counted_range> rests_;
  std::deque<counted_range> followed_;
  std::int64_t revision_ = 0;
};

}  // namespace kahuna::etcd
