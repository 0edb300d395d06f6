// Reads that must not wait for the disk (docs/internals/storage.md, "Reads from disk").
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <vector>

namespace kahuna {

// Brings into memory what a read has missed, or reads on in a view that nothing else uses meanwhile. It waits for the disk, and
// may run on any thread while its store is open.
using fetch = std::function<void()>;

// A core asks its driver to run these fetches, and to report their end by the number.
struct fetch_order {
  // All writes may wait for an order of a log. No request waits for one in the background.
  enum class purpose : std::uint8_t { log, request, background };

  std::uint64_t number = 0;
  std::vector<fetch> fetches{};
  purpose of = purpose::request;
};

// After a miss, a reader tries further records, so that they are fetched together. This says how far it goes.
class look_ahead_bound {
 public:
  // About one page of a list.
  static constexpr std::size_t bytes_max = 1 << 20;

  explicit look_ahead_bound(std::size_t records) : records_left_(records) {}

  // Returns whether another record is to be tried, and counts it.
  bool takes_next() {
    if (records_left_ == 0 || is_full()) return false;
    --records_left_;
    return true;
  }
  void count(std::size_t bytes) { bytes_ += bytes; }
  bool is_full() const { return bytes_ >= bytes_max; }

 private:
  std::size_t records_left_;
  std::size_t bytes_ = 0;
};

class read_attempt;

// What an attempt can read: a store or a log.
class attemptable {
 public:
  // Makes this the attempt of the calling thread's reads, and returns the former one. With nullptr, reads wait.
  virtual read_attempt* attempt_reads(read_attempt* attempt) const = 0;

 protected:
  ~attemptable() = default;
};

// While this exists, a read that would wait for the disk fails instead, as it would by damage, and adds a fetch here. So an
// error means damage only if nothing was missed.
class read_attempt {
 public:
  // So many records after a missed one are fetched with it.
  enum class ahead : std::uint16_t { few = 16, many = 4'096 };

  explicit read_attempt(const attemptable& of, ahead records = ahead::few)
      : records_ahead_(static_cast<std::size_t>(records)), of_(of), former_(of.attempt_reads(this)) {}
  read_attempt(const read_attempt&) = delete;
  read_attempt& operator=(const read_attempt&) = delete;
  ~read_attempt() { end(); }

  // Further reads wait again.
  void end() const { of_.attempt_reads(former_); }
  bool has_missed() const { return !missed.empty(); }
  // A reader looks as far ahead as it has come, so a long walk misses only a few times.
  look_ahead_bound ahead_of(std::size_t records_read) const { return look_ahead_bound(std::max(records_read, records_ahead_)); }

  std::vector<fetch> missed;

 private:
  const std::size_t records_ahead_;
  const attemptable& of_;
  read_attempt* const former_;
};

}  // namespace kahuna
