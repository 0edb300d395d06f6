#include "persistence/cold_reads.hpp"

#include <utility>

namespace kahuna::persistence {

namespace {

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
  const auto bound = wants_one ? look_ahead_bound(nexts_) : attempt.ahead_of(moves_);
  attempt.missed.emplace_back([trail = *this, range, bound] {
    const auto cursor = trail.store_.cursor(trail.family_, range, reading::often, trail.steps_);
    trail.is_backward_ ? cursor->seek_before(trail.sought_) : cursor->seek(trail.sought_);
    for (std::size_t step = 0; step < trail.nexts_ && cursor->is_valid(); ++step) cursor->next();
    const bool goes_back = trail.is_backward_ && trail.nexts_ == 0;
    for (auto ahead = bound; cursor->is_valid();) {
      ahead.count(cursor->is_at_gap() ? 0 : cursor->value().size());
      if (!ahead.takes_next()) break;
      goes_back ? cursor->seek_before(std::string(cursor->key())) : cursor->next();
    }
  });
}

}  // namespace kahuna::persistence
