// The steps of a transaction, until it ends: what it reads is asked of the partitions once, and what it writes is kept here.
#include <algorithm>
#include <type_traits>
#include <utility>

#include "core/base/refusals.hpp"
#include "core/base/test_hooks/fault_point.hpp"
#include "core/base/test_hooks/planted_bug.hpp"
#include "core/api/answer_digest.hpp"
#include "core/kv/mvcc/operations/operations.hpp"
#include "core/kv/txn/transaction_manager_core.hpp"

namespace kahuna::kv {

namespace {

error over(const std::string& why) { return {errc::aborted, "the transaction is over: " + why}; }

operation_response unwrap(result<step_answer> done) {
  if (!done) return done.error();
  return std::visit([](auto& answer) { return operation_response(std::move(answer)); }, *done);
}

error committed_already() {
  return {errc::invalid_argument, "the transaction has committed already, so this request changes nothing; do not make its changes again"};
}

bool is_other_step(request_digest first, request_digest second) {
  return are_different(first, second) && !KAHUNA_PLANTED("transaction.other_step_taken_for_retry");
}

bool comes_before(const get_by_bucket_request& request, std::string_view a, std::string_view b) { return request.is_reversed ? a > b : a < b; }

// Whether the key is in the part of the bucket that the page stands for. Requires that it begins with the bucket's name.
bool is_in_page(const get_by_bucket_request& request, const list_response& page, const std::string& key) {
  return key.find('/', request.bucket.size() + 1) == std::string::npos && is_within_bounds(request, key) &&
         (page.continue_after.empty() || !comes_before(request, page.continue_after, key));
}

}  // namespace

void transaction_manager_core::take_step(partition_request request) {
  const auto& asked = std::get<transaction_request>(request.op);
  const auto& id = asked.transaction.id;
  const bool is_last = is_commit(asked.step);
  const bool is_rollback = std::holds_alternative<rollback_step>(asked.step);
  request.is_whole = is_whole(asked.step);
  // Transactions are their clients' own.
  if (id.client != request.client)
    return reply(request.origin, error{errc::invalid_argument, "the transaction is another client's"});
  if (const auto open = transactions_.find(id); open != transactions_.end()) return take_step_of(open->second, request);

  const auto known = finished_.find(id);
  if (known != finished_.end() && known->second.state == transaction_state::committed) {
    if (!is_last || is_other_step(known->second.last_step, request.digest)) return reply(request.origin, committed_already());
    // Only the receipt shows whether this is the request that has committed it.
    if (std::holds_alternative<commit_with_receipt>(asked.step) || request.is_whole) return look_up(id, *term_, request.origin, request);
    return reply(request.origin, commit_response{known->second.committed});
  }
  if (is_rollback && known != finished_.end() && known->second.state == transaction_state::pending)
    return reply(request.origin, error{errc::timeout, "the transaction may have committed; repeat its commit to find out"});
  if (is_rollback) return reply(request.origin, rollback_response{});
  if (known != finished_.end()) {
    const auto& outcome = known->second;
    if (!is_last) return reply(request.origin, over(outcome.why));
    if (outcome.state == transaction_state::aborted)
      return look_up(id, *term_, request.origin, request, outcome.why,
                     is_other_step(outcome.last_step, request.digest) ? std::nullopt : outcome.told);
  }
  if (is_last && asked.number != 1) return look_up(id, *term_, request.origin, request);
  if (asked.number != 1)
    return reply(request.origin, over("the node that coordinated it does not lead partition " + std::to_string(options_.self.value) + " any more"));
  if (transactions_.size() >= options_.transactions_max || kept_bytes_ >= options_.kept_bytes_max)
    return reply(request.origin, overloaded_for(std::chrono::milliseconds(100), "partition " + std::to_string(options_.self.value) +
                                                             " has too many transactions open"));
  auto& t = transactions_[id];
  t.header = asked.transaction;
  t.deadline = now_ + std::chrono::milliseconds(t.header.timeout_ms);
  t.begun_ms = unix_ms(stamp_);
  t.deadline_ms = t.begun_ms + t.header.timeout_ms;
  begin_step(t, request);
}

void transaction_manager_core::take_step_of(transaction& t, partition_request& request) {
  const auto& asked = std::get<transaction_request>(request.op);
  if (std::holds_alternative<rollback_step>(asked.step)) {
    if (t.in == phase::committing) return reply(request.origin, error{errc::unavailable, "the transaction is committing"});
    abort(t, "it was rolled back", true);
    return reply(request.origin, rollback_response{});
  }
  // The number of a step that was refused as invalid is the next one's too. Where the refused one comes late to another leader, it may
  // be valid there, and begin the transaction: then its answer is not the other's.
  const auto begun_by = t.commit_identity.sequence;
  if (asked.number == t.step_number && request.sequence == begun_by) {
    if (is_other_step(t.commit_identity.digest, request.digest)) return reply(request.origin, reused_step());
    // All commits with receipts have one digest. This one follows other steps, or the same steps as an earlier leader answered them.
    // Only the receipt of the commit that is under way can tell which.
    if (std::holds_alternative<commit_with_receipt>(asked.step) && !t.answer && asked.heard != t.told)
      return reply(request.origin, error{errc::unavailable, "another commit of the transaction is under way; repeat this one"});
    if (t.answer) return reply(request.origin, *t.answer);
    t.commit_identity.attempt = std::max(t.commit_identity.attempt, request.attempt);
    return t.origins.push_back(request.origin);
  }
  if (asked.number < t.step_number || (asked.number == t.step_number && request.sequence < begun_by))
    return reply(request.origin, outdated_step());
  if (!t.answer) return reply(request.origin, error{errc::unavailable, "the previous step is still under way"});
  // What a missing step would have done nobody knows; and what the client has heard of another coordinator does not hold here.
  const bool is_missing = asked.number != t.step_number + 1;
  const bool is_answered_otherwise = asked.heard != t.told && !KAHUNA_PLANTED("transaction.answers_of_another_leader");
  // What its earlier steps were allowed may not be allowed any more.
  const bool has_lost_rights = request.lost_at_ms != 0 && t.begun_ms <= request.lost_at_ms;
  if (is_missing || is_answered_otherwise || has_lost_rights) {
    const std::string why = is_missing              ? "a step of it is missing"
                            : is_answered_otherwise ? "its earlier steps were answered by another leader"
                                                    : "its user has lost a right since it began";
    const auto id = t.header.id;
    abort(t, why);
    // It may have been begun again here by a step that came late, and have been committed before, where it was coordinated then.
    if (is_commit(asked.step)) return look_up(id, *term_, request.origin, request, why);
    return reply(request.origin, over(why));
  }
  begin_step(t, request);
}

void transaction_manager_core::begin_step(transaction& t, partition_request& request) {
  auto& asked = std::get<transaction_request>(request.op);
  t.step_number = asked.number;
  t.step = std::move(asked.step);
  t.origins = {request.origin};
  t.answer.reset();
  kept_bytes_ -= std::exchange(t.listed_bytes, 0);
  t.stuck_at.reset();
  t.order = wait_order::first;
  t.commit_identity = request;
  if (const auto* last = std::get_if<commit_with_receipt>(&t.step)) t.commit_identity.receipt = last->receipt;
  KAHUNA_FAULT_POINT("transaction.step_begun");
  t.clock_lag_ms = request.clock_lag_ms;
  t.commands_max = request.commands_max;
  t.may_try = std::holds_alternative<lock_step>(t.step) && t.header.locking == locking_mode::pessimistic;
  t.is_reserving = request.is_whole && t.keys.empty() && t.buckets.empty() && t.touched.empty();
  t.is_promising = t.is_reserving && request.may_promise;
  if (!request.is_whole || begin_whole(t)) read_keys(t);
}

void transaction_manager_core::answer(transaction& t, operation_response response) {
  if (t.missing != 0) drop_reads(t);
  // What is no valid step has not been taken: the next one has its number, as where it is refused before it gets here.
  const auto* failure = std::get_if<error>(&response);
  const bool is_taken = failure == nullptr || failure->code != errc::invalid_argument || t.commit_identity.is_whole;
  for (const auto origin : std::exchange(t.origins, {})) {
    // An earlier attempt of a commit may come late, here or at another leader, and must not be found valid then.
    if (!is_taken && is_commit(t.step))
      look_up(t.header.id, *term_, origin, t.commit_identity, {}, response);
    else
      reply(origin, response);
  }
  if (!is_taken)
    --t.step_number;
  else if (!t.commit_identity.is_whole)
    t.told = digest_of(t.told, response);
  t.answer = std::move(response);
  t.answered_at = now_;
}

void transaction_manager_core::answer_read(transaction& t, operation_response response) {
  t.whole ? take_read_of_whole(t, std::move(response)) : answer(t, std::move(response));
}

void transaction_manager_core::reject(transaction& t, error why) {
  t.commit_identity.is_whole ? abort(t, why.message, false, why) : answer(t, std::move(why));
}

// --- steps --------------------------------------------------------------------------------------------------------

template <class Step>
void transaction_manager_core::run_step(transaction& t, const Step& step) {
  if constexpr (std::is_same_v<Step, commit_step> || std::is_same_v<Step, commit_with_receipt>) {
    start_commit(t);
  } else if constexpr (std::is_same_v<Step, rollback_step>) {
    const auto origins = t.origins;
    abort(t, "it was rolled back", true);
    for (const auto origin : origins) reply(origin, rollback_response{});
  } else if constexpr (std::is_same_v<Step, lock_step>) {
    answer(t, lock_response{});
  } else if constexpr (std::is_same_v<Step, several_step>) {
    run_several(t, step);
  } else if constexpr (std::is_same_v<Step, write_and_commit_step>) {
    run_last_writes(t, step);
  } else if constexpr (std::is_same_v<Step, get_by_bucket_request>) {
    run_list(t, step);
  } else if constexpr (std::is_same_v<Step, get_request> || std::is_same_v<Step, exists_request>) {
    run_read(t, step);
  } else if constexpr (std::is_same_v<Step, require_request>) {
    run_require(t, step);
  } else if constexpr (requires { step.key; }) {
    answer(t, unwrap(evaluate_in(t, step)));
  }
}

// Its keys are there. What is left of the step says what it was.
void transaction_manager_core::run(transaction& t) {
  std::size_t value_bytes = 0;
  for_each_keyed(t.step, [&](const auto& request) {
    if constexpr (requires { request.value.size(); }) value_bytes += request.value.size();
  });
  if (value_bytes != 0 && options_.budget != nullptr && !may_keep(t, value_bytes)) return;
  // A script whose keys are promised may have to begin again.
  const auto step = t.is_promising ? transaction_step() : std::move(t.step);
  if (auto steps = script_steps_at_once; t.whole) return run_whole(t, steps);
  std::visit([&](const auto& s) { run_step(t, s); }, step);
}

// Whether so much more may be kept for all of them; where not, the step was answered, or this one is over.
bool transaction_manager_core::may_keep(transaction& t, std::size_t bytes) {
  // Small transactions may exceed the node's budget by half.
  const auto& budget = options_.budget;
  const auto most = budget == nullptr ? 0 : budget->bytes_max() / 2 * (t.kept_bytes() + bytes <= small_bytes_max ? 3 : 2);
  const bool fits = budget == nullptr || budget->used() - claim_.bytes() + kept_bytes_ + bytes <= most;
  if (fits && kept_bytes_ + bytes <= 2 * options_.kept_bytes_max) return true;
  if (!fits && t.kept_bytes() + bytes > most)
    reject(t, error{errc::invalid_argument,
                    "the transaction is too large for this node's memory (--memory); split it, or read as of a moment"});
  else
    abort(t, "the transactions of its partition have read and written more than is kept for them; begin it again later");
  return false;
}

// Whether so much more may be kept of what it has read; where not, the step was answered, or the transaction is over.
bool transaction_manager_core::keep_read(transaction& t, std::size_t bytes) {
  if (t.read_bytes + bytes > options_.read_bytes_max) {
    reject(t, error{errc::invalid_argument, "what a transaction reads has at most " + std::to_string(options_.read_bytes_max) +
                                                " bytes; split it, or read as of a moment"});
    return false;
  }
  if (!may_keep(t, bytes)) return false;
  t.read_bytes += bytes;
  kept_bytes_ += bytes;
  return true;
}

template <class Request>
void transaction_manager_core::run_read(transaction& t, const Request& request) {
  if (!is_of_history(request)) return answer(t, unwrap(evaluate_in(t, request)));
  if constexpr (std::is_same_v<Request, get_request>)
    read_history(t, request);
  else
    ask_history(t, request.key, request);
}

void transaction_manager_core::read_history(transaction& t, const get_request& request) {
  const auto known = t.keys.find({request.space, request.key});
  if (request.at_revision && known != t.keys.end()) {
    const auto& own = known->second.last_set;
    if (own && own->revision == *request.at_revision) return answer_read(t, answer_from_history(own));
  }
  ask_history(t, request.key, request);
}

void transaction_manager_core::ask_history(transaction& t, const std::string& key, operation read) {
  call history(purpose::history, t.header.id, routing::partition_of_key(options_.slices, key), t.deadline);
  history.op = std::move(read);
  history.is_of_script = t.whole != nullptr;
  send(std::move(history));
}

void transaction_manager_core::run_require(transaction& t, const require_request& request) {
  const auto done = evaluate_in(t, request);
  done ? answer(t, require_response{}) : answer_failure(t, done.error());
}

void transaction_manager_core::answer_failure(transaction& t, const error& why) {
  answer(t, why);
  // Its client takes it for over. As long as it had the lock's record locked here, the next holder could not let it go.
  if (why.code == errc::lost) abort(t, why.message);
}

template <class Request>
result<step_answer> transaction_manager_core::evaluate_in(transaction& t, const Request& request) {
  const auto before = t.written_bytes;
  auto done = t.evaluate(request, stamp_, options_.written_bytes_max);
  kept_bytes_ = kept_bytes_ - before + t.written_bytes;
  return done;
}

// --- several at once ----------------------------------------------------------------------------------------------

template <class Operations>
transaction_manager_core::written_before transaction_manager_core::remember(transaction& t, const Operations& operations) {
  written_before before{t.written_bytes, {}};
  const auto add = [&](const auto& request) {
    if constexpr (requires { request.as_of; } || requires { request.lock; }) return;
    auto& entry = t.keys.at({request.space, request.key});
    before.keys.emplace_back(&entry, entry);
  };
  for (const auto& operation : operations) std::visit(add, operation);
  return before;
}

void transaction_manager_core::take_back(transaction& t, written_before before) {
  kept_bytes_ = kept_bytes_ - t.written_bytes + before.written_bytes;
  t.written_bytes = before.written_bytes;
  for (auto& [entry, was] : before.keys) *entry = std::move(was);
}

void transaction_manager_core::run_several(transaction& t, const several_step& step) {
  auto before = remember(t, step.operations);
  several_response all;
  for (const auto& operation : step.operations) {
    auto done = std::visit([&](const auto& request) { return evaluate_in(t, request); }, operation);
    if (!done) {
      take_back(t, std::move(before));
      return answer_failure(t, done.error());
    }
    all.answers.push_back(std::move(*done));
  }
  operation_response response = std::move(all);
  if (payload_bytes(response) <= options_.answered_bytes_max) return answer(t, std::move(response));
  take_back(t, std::move(before));
  answer(t, step_reads_too_much(options_.answered_bytes_max));
}

void transaction_manager_core::run_last_writes(transaction& t, const write_and_commit_step& step) {
  auto before = remember(t, step.writes);
  for (std::size_t i = 0; i < step.writes.size(); ++i) {
    auto done = std::visit([&](const auto& request) { return evaluate_in(t, request); }, step.writes[i]);
    if (!done) {
      take_back(t, std::move(before));
      return answer(t, done.error());
    }
    if (!prevents_commit(*done, std::get_if<delete_request>(&step.writes[i])) || KAHUNA_PLANTED("transaction.refused_write_passed_over")) continue;
    t.refusal = commit_refusal{static_cast<std::uint32_t>(i), std::move(*done)};
    break;
  }
  start_commit(t);
}

// --- buckets ------------------------------------------------------------------------------------------------------

void transaction_manager_core::run_list(transaction& t, const get_by_bucket_request& request) {
  const auto partition = routing::partition_of_bucket(options_.slices, request.bucket);
  call c(purpose::list, t.header.id, partition, t.deadline);
  if (request.as_of != timestamp{}) {
    c.what = purpose::history;
    c.op = request;
    c.is_of_script = t.whole != nullptr;
  } else {
    const auto lock = t.header.locking == locking_mode::pessimistic ? lock_demand::shared : lock_demand::none;
    participant_list list{request, lock};
    const auto known = t.buckets.find({request.space, request.bucket});
    if (known != t.buckets.end() && request.space == durability::persistent) list.list.view = known->second.view;
    c.op = about(t, partition, std::move(list));
    if (lock != lock_demand::none) t.touched.insert(partition);
    t.order = wait_order::out_of_order;
  }
  send(std::move(c));
  hurry(t, partition);
}

void transaction_manager_core::took_list(transaction& t, const call& asked, list_answer found) {
  const auto& request = std::get<participant_list>(std::get<participant_request>(asked.op).body).list;
  const key_name name{request.space, request.bucket};
  const bool is_first_page = !t.buckets.contains(name);
  if (is_first_page && !has_room(t, 1, request.bucket.size())) return;
  if (const auto* changed = find_contradiction(t, request, found.page))
    return abort(t, "key " + *changed + " was changed by another");
  if (is_first_page) {
    if (!keep_read(t, sizeof(working_bucket) + request.bucket.size())) return;
    t.named_bytes += request.bucket.size();
  }
  auto& bucket = t.buckets.try_emplace(name, working_bucket{asked.partition, found.seen, 0, found.page.view}).first->second;
  // Ephemeral keys keep no view of what they were: what has changed meanwhile shows by its stamp, or when the commit is validated.
  for (const auto& item : found.page.items)
    if (item.modified > bucket.seen) return abort(t, "bucket " + request.bucket + " was changed by another");
  for (const auto& item : found.page.items)
    lower_expiry(bucket.valid_until_ms, item.expires_at_ms);
  lay_over(t, request, found.page);
  operation_response response = std::move(found.page);
  const auto bytes = payload_bytes(response);
  if (!may_keep(t, bytes)) return;
  if (t.whole) return take_read_of_whole(t, std::move(response));
  answer(t, std::move(response));
  t.listed_bytes = bytes;
  kept_bytes_ += bytes;
}

// A key in the part of the bucket that the page stands for, which the transaction has read before and which was otherwise then.
const std::string* transaction_manager_core::find_contradiction(const transaction& t, const get_by_bucket_request& request,
                                                                const list_response& page) const {
  const auto prefix = request.bucket + '/';
  for (auto known = t.keys.lower_bound({request.space, prefix}); known != t.keys.end(); ++known) {
    const auto& [space, key] = known->first;
    if (space != request.space || !key.starts_with(prefix)) break;
    if (!is_in_page(request, page, key)) continue;
    const auto item = std::ranges::partition_point(page.items, [&](const listed_key& listed) { return comes_before(request, listed.key, known->first.second); });
    const bool is_listed = item != page.items.end() && item->key == key;
    const auto& entry = known->second;
    if (is_listed != entry.was_live || (is_listed && (item->revision != entry.base->revision || item->modified != entry.base->modified)))
      return &key;
  }
  return nullptr;
}

// What the transaction has written of the bucket itself, in the part of it that the page stands for.
void transaction_manager_core::lay_over(const transaction& t, const get_by_bucket_request& request, list_response& page) const {
  const auto now_ms = unix_ms(stamp_);
  std::map<std::string, listed_key> items;
  for (auto& item : std::exchange(page.items, {})) items.emplace(item.key, std::move(item));
  const auto prefix = request.bucket + '/';
  for (auto own = t.keys.lower_bound({request.space, prefix}); own != t.keys.end(); ++own) {
    const auto& [space, key] = own->first;
    if (space != request.space || !key.starts_with(prefix)) break;
    const auto& v = own->second.own;
    if (!v || !is_in_page(request, page, key)) continue;
    if (v->is_live(now_ms))
      items[key] = {key, v->value, v->revision, v->expires_at_ms, v->modified, v->is_of_session};
    else
      items.erase(key);
  }
  for (auto& [key, item] : items) page.items.push_back(std::move(item));
  if (request.is_reversed) std::ranges::reverse(page.items);
  if (request.limit == 0 || page.items.size() <= request.limit) return;
  page.items.resize(request.limit);
  page.has_more = true;
  page.continue_after = page.items.back().key;
}

}  // namespace kahuna::kv
