// Keeps one of the cluster's records in partition 0, and changes it by commands, one after the other: the part that the cores
// of the partition map (membership_core) and of users and rights (core/access/access_core.hpp) share.
//
// Every node has one; it is active while the node leads partition 0. Its state may be lost: the next leader reads the record.
//
// Invariants:
//   1. a write replaces exactly the version that it was derived from.
//   2. a command succeeds only once its change is in partition 0.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <ostream>
#include <utility>
#include <variant>
#include <vector>

#include "core/base/check.hpp"
#include "core/base/errc.hpp"
#include "core/base/refusals.hpp"
#include "core/base/time.hpp"

namespace kahuna::routing {

// --- inputs -------------------------------------------------------------------------------------------------------

// Whether this node leads partition 0.
struct system_leadership {
  bool is_leading = false;
  std::uint64_t formed_at_ms = 0;  // Unix time since which the cluster exists, if partition 0 is empty; 0: unknown
};

// Answers `is_read_wanted`. No record: none was written yet.
template <class Record>
struct record_read {
  std::optional<Record> record;
  std::int64_t revision = -1;
};

// Answer `write`: applied, with the new revision; or failed, perhaps with unknown outcome: then the record is read again.
// record_failed also answers a read.
struct record_written {
  std::int64_t revision = -1;
};
struct record_failed {};

template <class Record>
using record_news = std::variant<record_read<Record>, record_written, record_failed>;

// --- outputs ------------------------------------------------------------------------------------------------------

template <class Record>
struct record_write {
  Record record;
  std::int64_t expected_revision = -1;  // -1: only if there is none
};

// Answer: has `token` and `refusal` first.
template <class Record, class Answer>
struct record_ready {
  bool is_read_wanted = false;
  std::optional<record_write<Record>> write{};
  std::vector<Answer> answers{};
  std::optional<Record> news{};  // in partition 0, if changed

  bool is_empty() const { return !is_read_wanted && !write && answers.empty() && !news; }
};

struct record_options {
  duration read_pause = std::chrono::milliseconds(100);  // before the record is read again
  std::size_t commands_max = 64;                         // that may wait
};

// Command: has a `token`.
template <class Record, class Command, class Answer>
class record_driver {
 public:
  explicit record_driver(const record_options& options) : options_(options) {}

  // --- inputs; `ready` has the outputs
  // Returns false if the leadership is known.
  bool take(const system_leadership& news, instant now) {
    if (news.is_leading == is_leading_) return false;
    is_leading_ = news.is_leading;
    forget({errc::not_leader, "partition 0 is led by another node now"});
    if (is_leading_) want_read(now);
    return true;
  }
  // Returns false if no read was awaited.
  bool take(record_read<Record> read) {
    if (!is_leading_ || !is_reading_) return false;
    is_reading_ = false;
    ready.is_read_wanted = false;
    revision_ = read.revision;
    record_ = std::move(read.record);
    ready.news = record_;
    return true;
  }
  // Returns the command that asked for the change; nullopt also if no write was awaited.
  std::optional<Command> take(const record_written& written) {
    if (!writing_) return std::nullopt;
    record_ = std::exchange(writing_, std::nullopt);
    revision_ = written.revision;
    ready.news = record_;
    return std::exchange(written_for_, std::nullopt);
  }
  void take(const record_failed&, instant now) {
    if (!is_reading_ && !writing_) return;
    // The next read shows whether it was written; the caller must retry.
    forget({errc::leadership_lost, "partition 0 could not be written; retry"});
    if (is_leading_) want_read(now + options_.read_pause);
  }
  void take(Command asked) {
    if (!is_leading_)
      refuse(asked, {errc::not_leader, "this node does not lead partition 0"});
    else if (waiting_.size() >= options_.commands_max)
      refuse(asked, overloaded_for(std::chrono::milliseconds(100), "too many changes are waiting"));
    else
      waiting_.push_back(std::move(asked));
  }

  // --- work
  // Asks for the record when that is due.
  void advance(instant now) {
    if (!is_reading_ || read_at_ == instant::max() || now < read_at_) return;
    ready.is_read_wanted = true;
    read_at_ = instant::max();  // requested
  }
  // The next command that can be evaluated, if any.
  std::optional<Command> next_command() {
    if (!record_ || writing_ || waiting_.empty()) return std::nullopt;
    auto next = std::move(waiting_.front());
    waiting_.pop_front();
    return next;
  }
  // `by`: is answered once the change is in partition 0.
  void write(Record later, std::optional<Command> by = std::nullopt) {
    KAHUNA_CHECK(is_leading_ && !writing_ && !is_reading_, revision_);
    writing_ = std::move(later);
    written_for_ = std::move(by);
    ready.write = record_write<Record>{*writing_, revision_};
  }
  void answer(Answer answer) { ready.answers.push_back(std::move(answer)); }
  void refuse(const Command& asked, error why) { answer({asked.token, std::move(why), {}}); }

  bool is_leading() const { return is_leading_; }
  const std::optional<Record>& record() const { return record_; }  // as last seen in partition 0
  const std::optional<Record>& writing() const { return writing_; }

  void check_invariants() const {
    KAHUNA_CHECK(is_leading_ || (!record_ && !writing_ && !is_reading_ && waiting_.empty()), revision_);
    KAHUNA_CHECK(writing_ || !written_for_, revision_);
    KAHUNA_CHECK(!record_ || !is_reading_, revision_);
    KAHUNA_CHECK(!writing_ || !record_ || writing_->version == record_->version + 1, revision_);
  }

  friend std::ostream& operator<<(std::ostream& out, const record_driver& x) {
    out << (x.is_leading_ ? "leading" : "not leading");
    if (x.record_) out << ", version " << x.record_->version << " at revision " << x.revision_;
    if (x.is_reading_) out << ", reading";
    if (x.writing_) out << ", writing version " << x.writing_->version;
    if (!x.waiting_.empty()) out << ", waiting " << x.waiting_.size();
    return out;
  }

  record_ready<Record, Answer> ready;

 private:
  void forget(const error& why) {
    is_reading_ = false;
    record_.reset();
    writing_.reset();
    ready.is_read_wanted = false;
    ready.write.reset();
    // The write may have succeeded nevertheless.
    if (written_for_) refuse(*std::exchange(written_for_, std::nullopt), {errc::leadership_lost, why.message});
    if (is_leading_) return;
    for (const auto& asked : std::exchange(waiting_, {})) refuse(asked, why);
  }
  void want_read(instant at) {
    is_reading_ = true;
    read_at_ = at;
  }

  const record_options options_;
  bool is_leading_ = false;
  std::optional<Record> record_;
  std::int64_t revision_ = -1;
  bool is_reading_ = false;
  instant read_at_{};
  std::optional<Record> writing_;
  std::optional<Command> written_for_;
  std::deque<Command> waiting_;
};

}  // namespace kahuna::routing
