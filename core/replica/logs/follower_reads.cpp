#include "core/replica/logs/follower_reads.hpp"

#include <algorithm>
#include <iterator>

#include "core/base/test_hooks/planted_bug.hpp"

namespace kahuna::replica {

namespace {

void move_reads(std::vector<kv::partition_request>& from, std::vector<kv::partition_request>& to) {
  if (to.empty()) return to.swap(from);
  std::ranges::move(from, std::back_inserter(to));
  from.clear();
}

}  // namespace

void follower_reads::note_question(std::uint64_t token, instant now) {
  question_ = token;
  asked_ = {std::exchange(unasked_, {}), now};
}

bool follower_reads::take_answer(std::uint64_t token, const kv::read_point* point, instant now) {
  if (token != question_) return false;
  question_ = 0;
  are_answers_late_ = point == nullptr || asked_.is_late(now);
  if (KAHUNA_PLANTED("follower.shares_an_earlier_question")) move_reads(unasked_, asked_.reads);
  if (point != nullptr && !first_proposals_) first_proposals_.emplace(point->log_term, point->proposals);
  if (point == nullptr || std::pair(point->log_term, point->applied_proposals) < first_proposals_) {
    move_reads(asked_.reads, refused_);
    return true;
  }
  asked_.index = point->applied;
  for (auto& read : asked_.reads) {
    read.read_index = point->applied;
    read.read_stamp = point->stamp;
  }
  answered_.push_back(std::exchange(asked_, {}));
  return true;
}

bool follower_reads::is_due(log_index applied) const {
  return !answered_.empty() && (answered_.front().index <= applied || KAHUNA_PLANTED("follower.reads_before_it_has_applied"));
}

std::vector<kv::partition_request> follower_reads::take_due(log_index applied, instant now) {
  std::vector<kv::partition_request> due;
  for (; is_due(applied); answered_.pop_front()) {
    // A point that was applied already says nothing about the follower's speed.
    if (answered_.front().has_waited) are_entries_late_ = answered_.front().is_late(now);
    move_reads(answered_.front().reads, due);
  }
  return due;
}

void follower_reads::refuse_all() {
  for (auto& waiting : answered_) move_reads(waiting.reads, refused_);
  move_reads(asked_.reads, refused_);
  move_reads(unasked_, refused_);
}

std::vector<kv::partition_request> follower_reads::take_refused(instant now) {
  are_answers_late_ |= question_ != 0 && asked_.is_late(now);
  if (!answered_.empty()) {
    answered_.front().has_waited = true;
    are_entries_late_ |= answered_.front().is_late(now);
  }
  if (are_answers_late_ || is_lagging()) refuse_all();
  return std::exchange(refused_, {});
}

std::vector<kv::partition_request> follower_reads::take_all() {
  refuse_all();
  question_ = 0;
  answered_.clear();
  first_proposals_.reset();
  return std::exchange(refused_, {});
}

}  // namespace kahuna::replica
