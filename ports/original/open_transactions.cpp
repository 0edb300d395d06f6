#include "ports/original/open_transactions.hpp"

#include <type_traits>
#include <variant>
#include <vector>

namespace kahuna::ports::original {

namespace {

// What each takes of memory, besides keys and values.
constexpr std::size_t transaction_bytes = 2 << 10, step_bytes = 512, kept_answer_bytes = 192;

bool is_rollback(const kv::transaction_step& step) { return std::holds_alternative<kv::rollback_step>(step); }

std::size_t bytes_of_step(const kv::transaction_step& step) {
  std::size_t bytes = step_bytes;
  kv::for_each_keyed(step, [&](const auto& request) { bytes += request.key.size(); });
  if (const auto* set = std::get_if<kv::set_request>(&step))
    bytes += set->value.size() + (set->if_value ? set->if_value->size() : 0);
  return bytes;
}

void read_as_of(kv::transaction_step& step, timestamp moment) {
  std::visit(
      [&](auto& request) {
        if constexpr (requires { request.as_of; })
          if (!kv::is_of_history(request)) request.as_of = moment;
      },
      step);
}

}  // namespace

std::optional<error> open_transactions::add(const transaction_name& name, step_sender send, std::chrono::milliseconds timeout,
                                            timestamp as_of) {
  if (is_closed_) return error{errc::unavailable, "this node is stopping; ask another one"};
  const auto own = open_of_user_.find(name.user);
  if (open_.size() >= open_max || (own != open_of_user_.end() && own->second >= open_of_user_max))
    return error{errc::overloaded, "this node keeps 4,096 open transactions of a user, and 16,384 in all; end some, or retry"};
  if (!has_room(memory_claim(memory_), transaction_bytes)) return no_memory_left();
  const auto [place, is_new] = open_.try_emplace(name, memory_);
  if (!is_new) return error{errc::unavailable, "the transaction's id is taken; retry"};
  ++open_of_user_[name.user];
  auto& transaction = place->second;
  resize(transaction.claim, transaction_bytes);
  transaction.send = std::move(send);
  transaction.as_of = as_of;
  transaction.expiry = thread_.after(timeout, [weak = weak_from_this(), name] {
    if (const auto self = weak.lock()) self->roll_back(transaction_name(name));  // which destroys this function
  });
  return std::nullopt;
}

void open_transactions::submit(const transaction_name& name, kv::transaction_step step, operation_id operation,
                               step_done done) {
  const auto known = open_.find(name);
  if (known == open_.end()) return done(answer_after(ending_of(name), step));
  auto& transaction = known->second;
  // A rollback overtakes steps that wait for locks. Whatever becomes of it, no commit will follow.
  if (is_rollback(step) && !transaction.is_being_committed()) {
    const auto send = transaction.send;
    finish(name, ending::rolled_back);
    return send(std::move(step), [done = std::move(done)](const kv::operation_response&) { done(kv::rollback_response{}); });
  }
  if (transaction.steps.size() >= waiting_steps_max)
    return done(error{errc::overloaded, "1,024 calls of this transaction are waiting; retry when they are answered"});
  const bool is_commit = kv::is_commit(step);
  // A commit frees memory, so it needs none.
  const auto bytes = is_commit ? 0 : bytes_of_step(step);
  if (!has_room(transaction.claim, bytes)) return done(no_memory_left());
  resize(transaction.claim, transaction.claim.bytes() + bytes);
  read_as_of(step, transaction.as_of);
  const auto write = name_of_write(step, operation);
  transaction.steps.push_back({std::move(step), write, is_commit, bytes, std::move(done)});
  send_next(name);
}

std::optional<error> open_transactions::why_not_open(const transaction_name& name) const {
  if (open_.contains(name)) return std::nullopt;
  return std::get<error>(answer_after(ending_of(name), kv::lock_step{}));
}

void open_transactions::close() {
  is_closed_ = true;
  std::vector<transaction_name> names;
  names.reserve(open_.size());
  for (const auto& [name, transaction] : open_) names.push_back(name);
  for (const auto& name : names) roll_back(name);
}

std::optional<open_transactions::write_name> open_transactions::name_of_write(const kv::transaction_step& step,
                                                                              operation_id operation) {
  std::optional<write_name> name;
  if (operation.high == 0 && operation.low == 0) return name;
  kv::for_each_keyed(step, [&](const auto& request) {
    if constexpr (requires { request.if_revision; })  // set, delete and extend
      name = {operation.high, operation.low, std::hash<std::string>()(request.key) + static_cast<std::size_t>(request.space)};
  });
  return name;
}

kv::operation_response open_transactions::answer_after(ending how, const kv::transaction_step& step) {
  constexpr auto in_doubt = "the transaction may have committed; read its keys before you begin it again";
  switch (how) {
    case ending::committed:
      if (kv::is_commit(step)) return kv::commit_response{};
      return error{errc::invalid_argument, "the transaction has committed; begin another one"};
    case ending::rolled_back:
      if (is_rollback(step)) return kv::rollback_response{};
      return error{errc::aborted, "the transaction was rolled back, or has timed out; begin it again"};
    case ending::in_doubt:
      return error{errc::timeout, in_doubt};
    case ending::forgotten:
      break;
  }
  // The node may have restarted, or the call may have reached another node.
  if (kv::is_commit(step)) return error{errc::timeout, std::string("this node does not know the id, and ") + in_doubt};
  return error{errc::aborted, "this node does not know the transaction; begin it again, and send all its calls to one node"};
}

open_transactions::ending open_transactions::ending_of(const transaction_name& name) const {
  const auto known = endings_.find(name);
  return known != endings_.end() ? known->second : ending::forgotten;
}

void open_transactions::send_next(const transaction_name& name) {
  const auto known = open_.find(name);
  if (known == open_.end() || known->second.is_under_way || known->second.steps.empty()) return;
  auto& transaction = known->second;
  transaction.is_under_way = true;
  const auto take = [weak = weak_from_this(), name](kv::operation_response response) {
    if (const auto self = weak.lock()) self->on_answer(name, std::move(response));
  };
  const auto& next = transaction.steps.front();
  if (const auto first = next.write ? transaction.answers.find(*next.write) : transaction.answers.end();
      first != transaction.answers.end())
    return thread_.post([take, answer = first->second] { std::visit(take, answer); });
  const auto send = transaction.send;  // the answer may end the transaction
  send(next.step, take);
}

void open_transactions::on_answer(const transaction_name& name, kv::operation_response response) {
  const auto known = open_.find(name);
  if (known == open_.end()) return;  // it was rolled back meanwhile, and the step was answered then
  auto& transaction = known->second;
  const auto answered = std::move(transaction.steps.front());
  transaction.steps.pop_front();
  transaction.is_under_way = false;
  resize(transaction.claim, transaction.claim.bytes() - answered.bytes);
  if (answered.write) keep_answer(transaction, *answered.write, response);
  auto* failure = std::get_if<error>(&response);
  if (failure == nullptr) {
    if (answered.is_commit) finish(name, ending::committed);
  } else if (answered.is_commit && is_outcome_unknown(failure->code)) {
    finish(name, ending::in_doubt);
  } else if (answered.is_commit || failure->code != errc::invalid_argument) {
    // After these errors the client has given the transaction up, so only beginning it again can help.
    if (is_retryable(failure->code) || failure->code == errc::view_lost) failure->code = errc::aborted;
    finish(name, ending::rolled_back);
  }
  answered.done(std::move(response));
  send_next(name);
}

// Transactions last for minutes, so they must leave memory to other calls. Large steps must leave some to small ones.
bool open_transactions::has_room(const memory_claim& claim, std::size_t more_bytes) const {
  const auto bytes = claim.bytes() + more_bytes;
  const std::size_t eighths = bytes <= small_bytes_max ? 5 : 4;
  return (memory_ == nullptr || bytes_ + more_bytes <= memory_->bytes_max() / 8 * eighths) && claim.fits(bytes);
}

void open_transactions::resize(memory_claim& claim, std::size_t bytes) {
  bytes_ = bytes_ - claim.bytes() + bytes;
  claim.force(bytes);
}

// The write's step has just given back more memory than its answer takes.
void open_transactions::keep_answer(kept_transaction& transaction, const write_name& write,
                                    const kv::operation_response& response) {
  std::optional<kv::step_answer> answer;
  if (const auto* set = std::get_if<kv::set_response>(&response)) answer = *set;
  if (const auto* erase = std::get_if<kv::delete_response>(&response)) answer = *erase;
  if (const auto* extend = std::get_if<kv::extend_response>(&response)) answer = *extend;
  if (!answer || !transaction.answers.emplace(write, std::move(*answer)).second) return;
  transaction.answer_order.push_back(write);
  if (transaction.answers.size() <= kept_answers_max)
    return resize(transaction.claim, transaction.claim.bytes() + kept_answer_bytes);
  transaction.answers.erase(transaction.answer_order.front());
  transaction.answer_order.pop_front();
}

// A commit that is under way ends the transaction with its answer.
void open_transactions::roll_back(const transaction_name& name) {
  const auto known = open_.find(name);
  if (known != open_.end() && !known->second.is_being_committed()) finish(name, ending::rolled_back);
}

void open_transactions::finish(const transaction_name& name, ending how) {
  const auto known = open_.find(name);
  const auto unanswered = std::move(known->second.steps);
  resize(known->second.claim, 0);
  open_.erase(known);
  if (--open_of_user_[name.user] == 0) open_of_user_.erase(name.user);
  endings_[name] = how;
  ending_order_.push_back(name);
  if (ending_order_.size() > kept_endings_max) {
    endings_.erase(ending_order_.front());
    ending_order_.pop_front();
  }
  for (const auto& waiting : unanswered) waiting.done(answer_after(how, waiting.step));
}

}  // namespace kahuna::ports::original
