// The manager's dealings: who asks what of it, what it asks of partitions, and how it repeats what was not answered. The steps of a
// transaction are in transaction_steps.cpp, its end in transaction_commit.cpp.
#include "core/kv/txn/transaction_manager_core.hpp"

#include <algorithm>
#include <sstream>
#include <utility>

#include "core/base/check.hpp"
#include "core/base/test_hooks/fault_point.hpp"
#include "core/base/test_hooks/planted_bug.hpp"

namespace kahuna::kv {

namespace {

constexpr duration repeat_min = std::chrono::milliseconds(20);
constexpr duration repeat_max = std::chrono::milliseconds(200);
constexpr std::uint32_t budget_ms_max = 60'000;
// What is asked for its own sake, beyond any transaction's deadline.
constexpr duration question_patience = std::chrono::seconds(5);
// A commit that is refused for load is given up before its client's attempt ends: the client learns that nothing was applied.
constexpr std::uint32_t overloaded_commits_max = 3;
constexpr std::size_t finished_max = 100'000;
// That it waits for an older one is said again while it does so; after so long without a word the older one has gone.
constexpr duration stuck_for = std::chrono::milliseconds(400);

}  // namespace

transaction_manager_core::transaction_manager_core(manager_options options, prng dice)
    : options_(options), dice_(dice), next_token_(dice.next() >> 2) {}

void transaction_manager_core::step(manager_input input, timestamp stamp, instant now) {
  stamp_ = std::max(stamp_ + 1, stamp);
  now_ = std::max(now_, now);
  if (auto* news = std::get_if<manager_news>(&input)) return take_news(std::move(*news));
  if (auto* answers = std::get_if<remote_answers>(&input)) {
    for (auto& reply : answers->replies) take_answer(reply.origin, std::move(reply.response));
    return;
  }
  if (std::holds_alternative<manager_tick>(input)) on_tick();
  continue_scripts();
}

manager_ready transaction_manager_core::take_ready() {
  claim_.force(kept_bytes_);
  return std::exchange(ready_, {});
}

void transaction_manager_core::take_news(manager_news news) {
  for (const auto& change : news.changes) {
    if (term_) end_leadership();
    if (change.term != term_id{}) begin_leadership(change);
  }
  for (auto& request : news.requests) {
    if (!term_)
      reply(request.origin, error{errc::not_leader, "this node does not lead partition " + std::to_string(options_.self.value)});
    else if (std::holds_alternative<transaction_request>(request.op))
      take_step(std::move(request));
    else
      take_query(request);
  }
  for (const auto& question : news.questions)
    if (term_) take_question(question);
  for (auto& reply : news.replies) take_answer(reply.origin, std::move(reply.response));
}

// Decisions of those who led before: their participants may not have heard of them.
void transaction_manager_core::begin_leadership(const manager_news::leadership& change) {
  term_ = change.term;
  for (const auto& record : change.records) {
    telling_[record.id] = {record.term, record.participants.size()};
    for (const auto partition : record.participants)
      resolve(record.id, record.term, partition, record.committed, telling_patience, writes_at(partition, record.reserved_writes));
  }
}

// What is decided is in the log, or may be: the next leader knows. What is not never will be: nobody else can commit it.
void transaction_manager_core::end_leadership() {
  std::map<std::uint64_t, std::uint64_t> lookups;  // by token: who is to be answered
  for (const auto& [token, asked] : calls_)
    if (asked.what == purpose::lookup) lookups.emplace(token, asked.asked_by);
  const error gone{errc::not_leader, "this node does not lead partition " + std::to_string(options_.self.value) + " any more"};
  for (const auto& [token, asked_by] : lookups) reply(asked_by, gone);
  telling_.clear();
  questions_under_way_.clear();
  while (!transactions_.empty()) {
    auto& t = transactions_.begin()->second;
    if (!t.answer && is_commit(t.step))
      answer(t, error{errc::leadership_lost, "the leader that coordinates the transaction changed while it was committing"});
    if (t.in == phase::committing) {
      kept_bytes_ -= t.kept_bytes();
      transactions_.erase(transactions_.begin());
    } else {
      abort(t, "the node that coordinated the transaction does not lead its partition any more");
    }
  }
  // Locks elsewhere are let go in one try; whoever misses it asks.
  calls_.clear();
  reservations_.clear();
  finished_.clear();
  finished_until_.clear();
  term_.reset();
}

// --- asking -------------------------------------------------------------------------------------------------------

participant_request transaction_manager_core::about(const transaction& t, partition_id partition, participant_body body) const {
  return {partition, t.holder(), *term_, options_.self, t.deadline_ms, std::move(body)};
}

void transaction_manager_core::send(call c) {
  const auto token = manager_origin | next_token_++;
  hand_out(token, c);
  keep(token, std::move(c));
}

void transaction_manager_core::keep(std::uint64_t token, call c) {
  const bool outlives_it = c.what == purpose::resolve || c.what == purpose::lookup || c.what == purpose::question;
  if (const auto owner = transactions_.find(c.id); owner != transactions_.end() && !outlives_it) owner->second.calls.insert(token);
  calls_.emplace(token, std::move(c));
}

void transaction_manager_core::hand_out(std::uint64_t token, const call& c) {
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(c.ends - now_).count();
  const auto budget_ms = static_cast<std::uint32_t>(std::clamp<std::int64_t>(left, 1, budget_ms_max));
  if (c.partition != options_.self || c.is_of_script) {
    ready_.remote.push_back({token, c.op, budget_ms});
    return;
  }
  partition_request request;
  if (c.identity) static_cast<request_identity&>(request) = *c.identity;
  request.origin = token;
  request.op = c.op;
  request.deadline = now_ + std::chrono::milliseconds(budget_ms);
  if (c.others.empty()) return ready_.own.push_back(std::move(request));
  joint_commit together;
  together.parts.push_back(std::move(request));
  for (const auto& other : c.others) together.parts.emplace_back().op = other;
  ready_.joint.push_back(std::move(together));
}

bool transaction_manager_core::repeat_later(std::uint64_t token, const call& c, const error& why) {
  if (!is_retryable(why.code) || now_ >= c.ends) return false;
  auto again = c;
  const auto pause = std::min(repeat_max, repeat_min * (std::int64_t{1} << std::min<std::uint32_t>(again.failures, 4)));
  ++again.failures;
  again.repeat_at = now_ + duration(dice_.between(static_cast<std::uint64_t>(pause.count() / 2), static_cast<std::uint64_t>(pause.count())));
  keep(token, std::move(again));
  return true;
}

void transaction_manager_core::resolve(const txn::transaction_id& id, term_id term, partition_id partition, timestamp committed,
                                       duration patience, std::vector<intended_write> reserved_writes) {
  call c(purpose::resolve, id, partition, now_ + patience);
  c.op = participant_request{partition, id, term, options_.self, 0, participant_resolve{committed, std::move(reserved_writes)}};
  send(std::move(c));
}

void transaction_manager_core::look_up(const txn::transaction_id& id, term_id term, std::uint64_t origin,
                                       std::optional<request_identity> commit, std::string why,
                                       std::optional<operation_response> told) {
  call c(purpose::lookup, id, options_.self, now_ + question_patience);
  c.op = participant_request{options_.self, id, term, options_.self, 0, participant_lookup{}};
  c.asked_by = origin;
  c.identity = std::move(commit);
  c.why = std::move(why);
  c.told = std::move(told);
  send(std::move(c));
}

void transaction_manager_core::take_answer(std::uint64_t token, operation_response response) {
  const auto found = calls_.find(token);
  if (found == calls_.end()) return;  // of a transaction that is over, or repeated and answered before
  const auto asked = std::move(found->second);
  calls_.erase(found);
  const auto owner = transactions_.find(asked.id);
  if (owner != transactions_.end()) owner->second.calls.erase(token);
  const auto* failure = std::get_if<error>(&response);
  const auto* said = std::get_if<participant_response>(&response);
  const auto* status = said != nullptr ? std::get_if<transaction_status>(said) : nullptr;

  switch (asked.what) {
    case purpose::resolve: {
      if (failure != nullptr && repeat_later(token, asked, *failure)) return;
      if (status == nullptr || status->state != transaction_state::committed) return;
      const auto told = telling_.find(asked.id);
      if (told == telling_.end()) return;
      if (--told->second.missing != 0 && !KAHUNA_PLANTED("transaction.record_forgotten_early")) return;
      KAHUNA_FAULT_POINT("transaction.all_told");
      // If this is lost, the record stays until the next leader tells of it.
      auto& forget = ready_.own.emplace_back();
      forget.origin = manager_origin | next_token_++;
      forget.op = participant_request{options_.self, asked.id, told->second.term, options_.self, 0, participant_forget{}};
      telling_.erase(told);
      return;
    }
    case purpose::question: {
      questions_under_way_.erase(asked.id);
      if (status == nullptr || status->state == transaction_state::pending) return;  // whoever waits has it asked again
      const auto& question = std::get<participant_request>(asked.op);
      const auto outcome = status->state == transaction_state::committed ? status->committed : timestamp{};
      return resolve(asked.id, question.term, options_.self, outcome, question_patience, writes_at(options_.self, status->reserved_writes));
    }
    case purpose::lookup:
      if (status == nullptr) return reply(asked.asked_by, std::move(response));
      if (!asked.identity) return reply(asked.asked_by, std::move(response));
      if (status->state == transaction_state::committed) return reply(asked.asked_by, repeated_commit(*asked.identity, *status));
      if (asked.told) return reply(asked.asked_by, *asked.told);
      return reply(asked.asked_by, error{errc::aborted, "the transaction was aborted: " + (asked.why.empty() ? status->why : asked.why)});
    default:
      break;
  }

  if (owner == transactions_.end() || asked.what == purpose::hurry) return;
  auto& t = owner->second;
  if (asked.what == purpose::commit) {
    if (status != nullptr) return took_decision(t, *status);
    // Refused before anything was proposed: it can be tried again. Anything else may have been proposed.
    const bool is_overloaded = failure != nullptr && failure->code == errc::overloaded;
    if (is_overloaded && asked.failures < overloaded_commits_max && repeat_later(token, asked, *failure)) return;
    const bool is_told = is_overloaded || (failure != nullptr && (failure->code == errc::read_only || failure->code == errc::invalid_argument));
    if (is_told || (failure != nullptr && (failure->code == errc::data_corrupted || failure->code == errc::not_leader))) {
      t.in = phase::active;
      return abort(t, failure->message, false, is_told ? std::optional(response) : std::nullopt);
    }
    answer(t, failure != nullptr ? std::move(response)
                                 : operation_response(error{errc::internal, "a commit was answered with another operation's answer"}));
    forget_transaction(t, {transaction_state::pending, {}, {}, now_ + finished_kept});
    return;
  }
  if (failure != nullptr) return on_failure(t, token, asked, *failure);
  if (asked.what == purpose::history) return answer_read(t, std::move(response));
  if (said == nullptr) return answer(t, error{errc::internal, "a participant answered with another operation's answer"});
  if (const auto* read = std::get_if<read_answer>(said); read != nullptr && asked.what == purpose::read) return took_reads(t, asked, {*read});
  if (auto* verdict = std::get_if<vote>(std::get_if<participant_response>(&response)); verdict != nullptr && asked.what == purpose::read) {
    if (!verdict->is_yes && t.is_promising) return restart(t, false);
    t.voted = std::max(t.voted, verdict->prepared);
    lower_expiry(t.valid_until_ms, verdict->valid_until_ms);
    return took_reads(t, asked, std::move(verdict->found));
  }
  if (auto* list = std::get_if<list_answer>(std::get_if<participant_response>(&response)); list != nullptr && asked.what == purpose::list)
    return took_list(t, asked, std::move(*list));
  if (const auto* verdict = std::get_if<vote>(said); verdict != nullptr && asked.what == purpose::vote) return took_vote(t, asked, *verdict);
  answer(t, error{errc::internal, "a participant answered with another operation's answer"});
}

void transaction_manager_core::on_failure(transaction& t, std::uint64_t token, const call& asked, const error& why) {
  // It promises again only if it has given way to an older transaction. Otherwise it may wait for long, and would block readers.
  const bool has_given_way = why.code == errc::aborted;
  // Without promises it would put even more load on the partition.
  if (why.code == errc::overloaded && repeat_later(token, asked, why)) return;
  if (asked.what == purpose::read && t.is_reserving && (has_given_way || t.is_promising))
    return restart(t, has_given_way && t.is_promising && t.must_not_wait);
  if (repeat_later(token, asked, why)) return;
  // To begin it again would not help: whoever asked is to hear why.
  if (why.code == errc::read_only) return abort(t, why.message, false, why);
  if (asked.what == purpose::vote || why.code == errc::aborted || why.code == errc::view_lost)
    return abort(t, why.message);
  if (t.whole && asked.what == purpose::history && (why.code == errc::invalid_argument || why.code == errc::history_collected))
    return take_read_of_whole(t, why);
  if (is_commit(t.step)) {
    // Its writes can't be made, and the next attempt of it must not find that they can.
    const bool is_damaged = why.code == errc::data_corrupted;
    return abort(t, why.message, false, is_damaged ? std::optional<operation_response>(why) : std::nullopt);
  }
  // The step can't be done; the transaction goes on.
  if (!is_retryable(why.code)) return answer(t, why);
  answer(t, error{errc::unavailable, "partition " + std::to_string(asked.partition.value) + " can't be asked: " + why.message});
}

// --- being asked --------------------------------------------------------------------------------------------------

// A question of its own, about a transaction that is anchored here too, comes back at once.
void transaction_manager_core::reply(std::uint64_t origin, operation_response response) {
  if (is_from_manager(origin)) return take_answer(origin, std::move(response));
  ready_.replies.push_back({origin, std::move(response)});
}

// What is known here for certain is answered at once. That it is aborted must be certain for whoever asks: a coordinator of another
// term may have it in hand, and this one not know that it leads no longer.
void transaction_manager_core::take_query(const partition_request& request) {
  const auto& asked = std::get<participant_request>(request.op);
  const auto& query = std::get<transaction_query>(asked.body);
  if (auto* t = find_holder(asked.id, asked.term)) hear_of(*t, query);
  if (find_holder(asked.id, asked.term) != nullptr) return reply(request.origin, participant_response(transaction_status{}));
  look_up(asked.id, asked.term, request.origin, std::nullopt);
}

// Somebody waits for what this one holds, or it waits for an older one. To abort it as soon as an older one wants what it holds would be
// a waste: mostly it is done in a moment, and of many that want the same key only the oldest would ever get anywhere. But nobody may
// wait in a circle. Every circle has one in it that waits out of order, and somebody who waits for that one. If it waits for an older
// one, it is stuck, and wanted: it is aborted. If it waits for a younger one, that one, which waits too, is told not to.
// A reservation restarts instead of being aborted. It does so if it waits and any older one wants what it holds, or if it is stuck and
// wanted, which it hears only of others than reservations.
void transaction_manager_core::hear_of(transaction& t, const transaction_query& news) {
  if (t.in == phase::committing) return;
  const bool is_waiting = t.in == phase::active && !t.answer;
  const bool may_restart = t.is_promising || (t.is_reserving && t.missing != 0);
  t.is_wanted = t.is_wanted || news.is_wanted;
  // The news may be of an earlier wait. If it is of one in order, that is for a bucket (participant::order_of_wait).
  if (news.is_stuck && is_waiting && !t.is_reserving && (t.order == wait_order::out_of_order || news.order == wait_order::in_order)) t.stuck_at = now_;
  const bool is_stuck = is_waiting && t.stuck_at && now_ - *t.stuck_at < stuck_for;
  if (t.is_wanted && is_stuck) return abort(t, "it would wait for another transaction that waits for it");
  // Promises block readers too, so they are not kept for long while another partition is silent or a script runs.
  if (news.is_wound || t.is_promising) {
    if (!t.wounded_at) t.wounded_at = now_;
    const bool is_idle = t.answer && now_ - t.answered_at >= options_.grace / 5;
    if (is_idle || now_ - *t.wounded_at >= options_.grace)
      return may_restart ? restart(t, false) : abort(t, "an older transaction needs what it holds");
  }
  const bool is_hurried = news.is_wound && (news.order == wait_order::out_of_order || may_restart);
  if (!is_hurried && !(news.is_wanted && may_restart)) return;
  t.must_not_wait = t.must_not_wait || is_hurried;
  std::vector<partition_id> asked;
  for (const auto token : t.calls)
    if (const auto& c = calls_.at(token); c.what == purpose::read || c.what == purpose::list) asked.push_back(c.partition);
  for (const auto partition : asked) hurry(t, partition, true);
}

// It asks for a lock: whether it waits for it the participant knows.
void transaction_manager_core::hurry(transaction& t, partition_id partition, bool is_wanted) {
  if (!t.must_not_wait && !is_wanted) return;
  call c(purpose::hurry, t.header.id, partition, t.deadline);
  c.op = about(t, partition, participant_stop_waiting{!t.must_not_wait});
  send(std::move(c));
}

// On the partition's behalf. One that is anchored here is asked like any other, but without a way.
void transaction_manager_core::take_question(const manager_news::question& question) {
  if (auto* t = find_holder(question.id, question.term); t != nullptr && question.anchor == options_.self) return hear_of(*t, question.what);
  if (KAHUNA_PLANTED("transaction.resolved_without_asking"))
    return resolve(question.id, question.term, options_.self, timestamp{}, question_patience);
  const bool is_under_way = !questions_under_way_.insert(question.id).second;
  if (is_under_way && !question.what.is_wanted && !question.what.is_wound && !question.what.is_stuck) return;
  call c(purpose::question, question.id, question.anchor, now_ + question_patience);
  c.op = participant_request{question.anchor, question.id, question.term, question.anchor, 0, question.what};
  send(std::move(c));
}

void transaction_manager_core::on_tick() {
  if (!term_) return;
  std::vector<std::uint64_t> due;
  std::vector<std::uint64_t> given_up;
  for (const auto& [token, c] : calls_) {
    if (c.repeat_at && *c.repeat_at <= now_) due.push_back(token);
    if (c.repeat_at && c.ends <= now_) given_up.push_back(token);
  }
  std::sort(due.begin(), due.end());  // the order of an unordered map must not be seen
  for (const auto token : due) {
    auto& c = calls_.at(token);
    c.repeat_at.reset();
    hand_out(token, c);
  }
  for (const auto token : given_up)
    if (const auto found = calls_.find(token); found != calls_.end() && found->second.what == purpose::question) {
      questions_under_way_.erase(found->second.id);
      calls_.erase(found);
    }

  std::vector<txn::transaction_id> late;
  for (const auto& [id, t] : transactions_)
    if (t.deadline <= now_ && t.in != phase::committing) late.push_back(id);
  for (const auto& id : late) abort(transactions_.at(id), "it ran past its deadline");

  while (!finished_until_.empty() && (finished_until_.front().first <= now_ || finished_until_.size() > finished_max)) {
    finished_.erase(finished_until_.front().second);
    finished_until_.pop_front();
  }
}

// --- looking inside -----------------------------------------------------------------------------------------------

void transaction_manager_core::check_invariants() const {
  std::size_t kept = 0;
  for (const auto& [id, t] : transactions_) kept += t.kept_bytes();
  KAHUNA_CHECK(kept == kept_bytes_, kept, describe());
  for (const auto& [id, of] : reservations_) KAHUNA_CHECK(transactions_.at(of).reservation == id, id, describe());
  KAHUNA_CHECK(term_ || (transactions_.empty() && calls_.empty() && telling_.empty()), describe());
  for (const auto& [id, t] : transactions_) {
    KAHUNA_CHECK(t.in != phase::committing || t.awaited.empty(), id, describe());
    KAHUNA_CHECK(t.answer || !t.origins.empty(), id, describe());
    KAHUNA_CHECK(!t.answer || t.missing == 0, id, describe());
    for (const auto token : t.calls) KAHUNA_CHECK(calls_.at(token).id == id, id, describe());
  }
}

std::string transaction_manager_core::describe() const {
  std::ostringstream out;
  out << "transactions of partition " << options_.self << ": ";
  if (term_)
    out << "term " << *term_;
  else
    out << "not leading";
  out << " open " << transactions_.size() << " asked " << calls_.size() << " to be told " << telling_.size();
  return out.str();
}

}  // namespace kahuna::kv
