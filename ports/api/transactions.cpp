// Runs several operations as one transaction: POST /v1/transaction.
//
// A request that is a whole transaction on keys becomes one run_and_commit_step, under the identity in Kahuna-Request.
//
// Others become the same steps as the client library sends (client/transaction.cpp). The caller gets the state for the next
// step as a string, and sends it back to any node.
//
// If such a request has operations, commits, and carries Kahuna-Request, it may run many times, also at several nodes at once.
// Each run ends by offering its answer to the anchor as a receipt, under the same identity: with its writes if it succeeded,
// and alone if it failed. The anchor takes the first offer, and gives that receipt to all later ones
// (docs/internals/transactions.md).
#include <algorithm>
#include <deque>
#include <iterator>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "client/internal/machine.hpp"
#include "client/shell/whole_transaction.hpp"
#include "core/api/answer_digest.hpp"
#include "core/api/request_digest.hpp"
#include "core/base/refusals.hpp"
#include "core/base/text/json_escapes.hpp"
#include "messages/json/answers.hpp"
#include "messages/json/transactions.hpp"
#include "messages/security/client_number.hpp"
#include "messages/wall_clock.hpp"
#include "ports/api/receipts.hpp"
#include "ports/api/services.hpp"
#include "ports/api/transaction_request.hpp"

namespace kahuna::ports::api {

namespace {

// The number of each commit with a receipt. It is above those of all steps.
constexpr std::uint64_t receipt_sequence = std::uint64_t{1} << 32;
// This is more than for other results, because a transaction holds its locks while it waits for a worker.
constexpr std::size_t converted_here_bytes_max = 1 << 20;

std::string_view first_key_of(const kv::transaction_step& step) {
  std::string_view first;
  kv::for_each_keyed(step, [&](const auto& request) {
    if (first.empty()) first = request.key;
  });
  return kv::is_lock_key(first) ? kv::lock_name(first) : first;
}

// Transaction numbers are below 2^63.
std::uint64_t random_transaction_number() { return client::random_number() >> 1; }

// A transaction continues only for the client that began it; here each transaction has a client number of its own.
txn::transaction_id id_for(const std::optional<request_identity>& identity, bool has_receipt) {
  if (!identity || (!has_receipt && identity->since_ms == 0)) return {timestamp_at(unix_now_ms()), client::random_number(), 1};
  const auto owner = security::client_number("transaction " + std::to_string(identity->number), identity->client);
  // Every try names the same transaction, so that a lost answer leaves none that holds locks.
  if (!has_receipt) return {timestamp_at(identity->since_ms), owner, 1};
  // Each try counts as older than the one before, whose node may have died: it need not wait for that one's locks.
  const auto since_ms =
      identity->since_ms != 0 ? identity->since_ms : unix_now_ms() - static_cast<std::uint64_t>(identity->age.count());
  const auto earlier_ms = std::min<std::uint64_t>(since_ms, std::uint64_t{identity->tries - 1} * 1000);
  return {timestamp_at(since_ms - earlier_ms), owner, random_transaction_number()};
}

bool is_of_done_write(const json::value& result) {
  const auto& status = result.at("status");
  return result.contains("modified") && (status == "set" || status == "deleted" || status == "extended" || status == "added");
}

error continued_by_another() { return {errc::aborted, "another request has continued the transaction; begin it again"}; }

struct transacting : std::enable_shared_from_this<transacting> {
  using taker = std::function<void(const kv::operation_response&)>;

  transacting(call_pointer by, transaction_order wanted)
      : call(std::move(by)),
        order(std::move(wanted)),
        has_receipt(call->identity() && order.is_commit && !order.is_rollback && !order.operations.empty()) {
    std::ranges::move(steps_of(order.operations), std::back_inserter(steps));
    if (has_receipt) digest = digest_of(order);
    if (order.goes_on) {
      open = *order.goes_on;
      return;
    }
    open.header.id = id_for(call->identity(), has_receipt);
    open.header.locking = order.locking;
    open.header.timeout_ms = static_cast<std::uint32_t>(order.timeout.count());
  }

  // --- steps

  void go_on() {
    if (!steps.empty())
      return ask(steps.front(), [self = shared_from_this()](const kv::operation_response& response) { self->take(response); });
    if (order.is_rollback) return end(kv::rollback_step{}, "rolled back");
    if (!order.is_commit) return call->answer(200, object_saying("open"));
    if (!has_receipt) return refused ? end(kv::rollback_step{}, "not committed") : end(kv::commit_step{}, "committed");
    refused ? record_failure(412, object_saying("not committed")) : offer(200, object_saying("committed"));
  }

  void ask(const kv::transaction_step& step, taker then) {
    if (!std::exchange(open.is_begun, true)) {
      const auto* list = std::get_if<kv::get_by_bucket_request>(&step);
      open.header.anchor = call->partition_of(list != nullptr ? list->bucket + "/k" : std::string(first_key_of(step)));
    }
    const std::uint64_t number = open.steps + 1;
    const auto sequence = std::holds_alternative<kv::commit_with_receipt>(step) ? receipt_sequence : number;
    call->submit_as({open.header.id.client, sequence, number},
                    kv::transaction_request{open.header, open.steps + 1, open.heard, step}, std::move(then));
  }

  void take(const kv::operation_response& response) {
    const auto step = std::move(steps.front());
    steps.pop_front();
    if (const auto* failure = std::get_if<error>(&response)) return split(step, *failure) ? go_on() : fail(*failure);
    ++open.steps;
    open.heard = kv::digest_of(open.heard, response);
    if (const auto why = count(response)) {
      if (why->code != errc::overloaded)
        return fail({errc::invalid_argument, "the results are longer than 64 MiB; read less in one request"});
      roll_back();
      return call->fail(*why);
    }
    unconverted_bytes += kv::payload_bytes(response);
    const auto* page = std::get_if<kv::list_response>(&response);
    if (page != nullptr && !on_page(*page)) return go_on();
    if (std::exchange(unconverted_bytes, 0) <= converted_here_bytes_max) {
      add_results(step, response);
      return go_on();
    }
    // No step is under way, so nothing else uses the results meanwhile.
    const auto self = shared_from_this();
    const auto add = [self, step, response] {
      self->add_results(step, response);
      return true;
    };
    call->thread().work(add, [self](bool) { self->go_on(); }, executor::lane::usual, [self] { self->roll_back(); });
  }

  // Does not use `call`, so a worker may run it.
  void add_results(const kv::transaction_step& step, const kv::operation_response& response) {
    if (const auto* several = std::get_if<kv::several_response>(&response))
      on_answers(several->answers);
    else if (std::holds_alternative<kv::list_response>(response))
      results.push_back(result_of(bucket_being_read(), std::exchange(list, {})));
    else if (const auto* require = std::get_if<kv::require_request>(&step))
      results.push_back(json::result_of(*require, kv::lock_response{}));
  }

  // Returns an error if the results are too long, or the memory has no room for them.
  std::optional<error> count(const kv::operation_response& response) const {
    const auto bytes = kv::payload_bytes(response);
    if (bytes == 0) return std::nullopt;
    std::size_t escapes = 0;
    if (const auto* page = std::get_if<kv::list_response>(&response))
      for (const auto& item : page->items) escapes += escape_bytes(item.value.view());
    if (const auto* several = std::get_if<kv::several_response>(&response))
      for (const auto& answer : several->answers)
        if (const auto* got = std::get_if<kv::get_response>(&answer)) escapes += escape_bytes(got->value.view());
    auto why = call->meter()->add(bytes);
    return why ? why : call->meter()->reserve(2 * escapes);
  }

  // Replaces a step that has read too much, and so was not taken, by its two halves. False: the failure has another cause.
  bool split(const kv::transaction_step& step, const error& why) {
    const auto* several = std::get_if<kv::several_step>(&step);
    if (several == nullptr || several->operations.size() < 2 || !is_step_reading_too_much(why)) return false;
    const auto& all = several->operations;
    const auto middle = all.begin() + static_cast<std::ptrdiff_t>(all.size() / 2);
    steps.emplace_front(kv::several_step{{middle, all.end()}});
    steps.emplace_front(kv::several_step{{all.begin(), middle}});
    return true;
  }

  void on_answers(const std::vector<kv::step_answer>& answers) {
    for (const auto& answer : answers) {
      const auto& asked = std::get<kv::step_operation>(order.operations.at(results.size()));
      if (!refused && is_refused(asked, answer)) refused = results.size();
      results.push_back(json::result_of(asked, answer));
    }
  }

  const bucket_reading& bucket_being_read() const { return std::get<bucket_reading>(order.operations.at(results.size())); }

  // Returns whether the list is complete.
  bool on_page(const kv::list_response& page) {
    const auto& reading = bucket_being_read();
    list.items.insert(list.items.end(), page.items.begin(), page.items.end());
    list.continue_after = page.continue_after;
    auto next = reading.first_page;
    if (reading.is_one_page || page.continue_after.empty() || (next.limit != 0 && list.items.size() >= next.limit)) return true;
    kv::start_of(next) = page.continue_after;
    next.view = page.view;
    if (next.limit != 0) next.limit -= static_cast<std::uint32_t>(list.items.size());
    steps.emplace_front(std::move(next));
    return false;
  }

  // --- the end

  void fail(error why) {
    if (has_receipt && !is_retryable(why.code) && !is_outcome_unknown(why.code)) {
      // Another try has overtaken this one, or a late copy of a step that was split has taken the place of its half.
      if (why == kv::outdated_step() || (why == kv::reused_step() && !order.goes_on)) why = continued_by_another();
      return record_failure(status_of(why.code), object_of(why));
    }
    // After an invalid step, a transaction from an earlier request stays open, as in the shell: unless this request has taken
    // other steps, since the caller's string is outdated then. A late copy of a first request must not end its transaction.
    const bool is_over = why.code != errc::invalid_argument && why.code != errc::data_corrupted;
    const bool is_copy = why == kv::outdated_step() || why == kv::reused_step();
    const bool is_resumable = order.goes_on && order.goes_on->steps == open.steps;
    if (!is_over && (order.is_commit || (!is_resumable && !is_copy))) roll_back();
    call->fail(why);
  }

  void roll_back() {
    ask(kv::rollback_step{}, [](const kv::operation_response&) {});
  }

  void end(const kv::transaction_step& last, std::string_view status) {
    if (!open.is_begun) return call->answer(200, object_saying(status));
    ask(last, [self = shared_from_this(), status](const kv::operation_response& response) {
      if (const auto* failure = std::get_if<error>(&response)) return self->call->fail(*failure);
      const auto* committed = std::get_if<kv::commit_response>(&response);
      self->answer(status == "not committed" ? 412 : 200, self->object_saying(status),
                   committed != nullptr ? committed->modified : timestamp{});
    });
  }

  // Another try may have committed, or may be about to. So the failure is offered too, by a transaction without operations.
  void record_failure(int status, json::value object) {
    roll_back();
    open.header.id.number = random_transaction_number();
    open.header.timeout_ms = kv::transaction_timeout_ms_default;
    open.steps = 0;
    open.heard = 0;
    offer(status, std::move(object));
  }

  void offer(int status, json::value object) {
    const auto run = client::random_number();
    const kv::commit_with_receipt commit{make_receipt(digest, run, status, object)};
    ask(commit, [self = shared_from_this(), run, status,
                 object = std::make_shared<json::value>(std::move(object))](const kv::operation_response& response) {
      const auto committed = client::answer_as<kv::commit_response>(response);
      // The anchor may not have got the commit, and would keep the locks.
      if (!committed && committed.error().code == errc::unavailable) self->roll_back();
      if (!committed) return self->call->fail(committed.error());
      if (committed->receipt.empty()) return self->answer(status, std::move(*object), committed->modified);
      const auto first = receipt_in(committed->receipt.view());
      if (!first) return self->call->fail(first.error());
      if (first->run == run) return self->answer(status, std::move(*object), committed->modified);
      // The receipt of a longer transaction is kept under the transaction's own identity, whichever request has ended it.
      const auto other = !self->order.goes_on   ? kv::reused_number()
                         : first->status == 200 ? kv::reused_step()
                                                : continued_by_another();
      if (first->request != self->digest) return self->call->fail(other);
      self->answer(static_cast<int>(first->status), json::value::parse(first->answer), committed->modified);
    });
  }

  // Takes the results.
  json::value object_saying(std::string_view status) {
    json::value object;
    object["status"] = status;
    if (status == "not committed") object["refused"] = *refused;
    if (status == "open") object["transaction"] = to_ticket(open);
    object["results"] = std::move(results);
    return object;
  }

  // The commit timestamp follows the status.
  void answer(int status, json::value object, timestamp modified) {
    if (status != 200 || modified == timestamp{}) return call->answer(status, std::move(object));
    // The stamps of the steps were provisional.
    if (object.contains("results"))
      for (auto& result : object["results"])
        if (is_of_done_write(result)) json::put_modified(result, modified);
    json::value stamped;
    stamped["status"] = nullptr;
    json::put_modified(stamped, modified);
    for (auto& [name, field] : object.items()) stamped[name] = std::move(field);
    call->answer(status, std::move(stamped));
  }

  call_pointer call;
  const transaction_order order;
  const bool has_receipt;
  std::uint64_t digest = 0;                // of the order, if it has a receipt
  std::deque<kv::transaction_step> steps;  // not answered yet
  open_transaction open;
  json::value results = json::value::array();  // one for each operation so far
  kv::list_response list;                      // the pages so far of the bucket that is being read
  std::size_t unconverted_bytes = 0;           // of the answers that are not in `results` yet
  std::optional<std::size_t> refused;          // the place of the first write that was not done
};

void run_in_steps(const call_pointer& call, transaction_order order) {
  std::make_shared<transacting>(call, std::move(order))->go_on();
}

void answer_whole(call& call, std::vector<kv::step_operation> operations, kv::run_and_commit_response response) {
  if (const auto why = shell::count_results(*call.meter(), operations, response)) return call.fail(*why);
  const auto status = response.is_done() ? 200 : 412;
  call.make_answer(status, [operations = std::move(operations), response = std::move(response)] {
    json::value object;
    json::put_answer(object, operations, response);
    return object;
  });
}

void run_order(const call_pointer& call, transaction_order order) {
  auto operations = whole_step_of(order);
  if (!operations) return run_in_steps(call, std::move(order));
  const client::transaction_options options{.locking = order.locking, .timeout = order.timeout};
  auto take = [call, order = std::move(order), operations = *operations](result<kv::run_and_commit_response> response) mutable {
    if (response) return answer_whole(*call, std::move(operations), std::move(*response));
    // The anchor keeps this refusal under the request's identity, so every other try gets it too.
    if (is_step_reading_too_much(response.error())) return run_in_steps(call, std::move(order));
    call->fail(response.error());
  };
  call->run_and_commit(std::move(*operations), options, std::move(take));
}

}  // namespace

void serve_transaction(const call_pointer& call) {
  if (call->is_refused()) return;
  call->read_body(read_transaction_order, [call](transaction_order order) { run_order(call, std::move(order)); });
}

}  // namespace kahuna::ports::api
