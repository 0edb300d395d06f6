#include "persistence/cold_reads.hpp"

#include <algorithm>
#include <utility>

namespace kahuna::persistence {

namespace {

// A fetch reads no more than this beyond the missed record.
constexpr std::size_t fetched_ahead_bytes_max = 1 << 20;

thread_local read_attempt* attempt_of_thread = nullptr;

}  // namespace

read_attempt* current_attempt() { return attempt_of_thread; }

read_attempt* exchange_attempt(read_attempt* attempt) { return std::exchange(attempt_of_thread, attempt); }

// The next attempt reports damage.
void note_missed_get(const ordered_store& store, family f, std::string_view key) {
  current_attempt()->missed.emplace_back([&store, f, key = std::string(key)] { static_cast<void>(store.get(f, key)); });
}

void cursor_trail::note_seek(std::string_view key, bool is_backward) {
  if (current_attempt() == nullptr) return;
  sought_ = key;
  is_backward_ = is_backward;
  nexts_ = 0;
  ++moves_;
}

void cursor_trail::note_miss(const key_range& range, bool wants_one) const {
  auto& attempt = *current_attempt();
  const auto ahead = wants_one ? nexts_ : std::max(moves_, attempt.records_ahead);
  attempt.missed.emplace_back([trail = *this, range, ahead] {
    const auto cursor = trail.store_.cursor(trail.family_, range, reading::often, trail.steps_);
    trail.is_backward_ ? cursor->seek_before(trail.sought_) : cursor->seek(trail.sought_);
    for (std::size_t step = 0; step < trail.nexts_ && cursor->is_valid(); ++step) cursor->next();
    const bool goes_back = trail.is_backward_ && trail.nexts_ == 0;
    for (std::size_t step = 0, bytes = 0; step < ahead && bytes < fetched_ahead_bytes_max && cursor->is_valid(); ++step) {
      bytes += cursor->is_at_gap() ? 0 : cursor->value().size();
      goes_back ? cursor->seek_before(std::string(cursor->key())) : cursor->next();
    }
  });
}

}  // namespace kahuna::persistence
