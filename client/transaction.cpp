#include "client/transaction.hpp"

#include <algorithm>
#include <map>
#include <mutex>
#include <type_traits>
#include <utility>

#include "client/internal/answers.hpp"
#include "client/internal/blocking_call.hpp"
#include "client/history_pin.hpp"
#include "client/internal/machine.hpp"
#include "client/process_mark.hpp"
#include "client/internal/whole_list.hpp"
#include "core/api/answer_digest.hpp"
#include "core/base/refusals.hpp"
#include "core/base/text/formatted.hpp"

namespace kahuna::client {

namespace {

// A transaction as of a moment that is older than this has nodes keep the history for it.
constexpr std::chrono::seconds long_reading{30};

error only_reads() { return {errc::invalid_argument, "a transaction as of a moment only reads"}; }

// Of none: a step without operations, which the coordinator refuses.
template <class Operations>
std::string first_key_of(const Operations& operations) {
  if (operations.empty()) return {};
  return std::visit([](const auto& request) { return request.key; }, operations.front());
}

bool is_read(const kv::step_operation& operation) {
  return std::holds_alternative<kv::get_request>(operation) || std::holds_alternative<kv::exists_request>(operation);
}

// What a step names first decides which partition coordinates.
std::optional<partition_id> anchor_of(const kv::transaction_step& step, const routing::hash_slices& slices) {
  return std::visit(
      [&](const auto& s) -> std::optional<partition_id> {
        if constexpr (requires { s.key; })
          return routing::partition_of_key(slices, s.key);
        else if constexpr (requires { s.bucket; })
          return routing::partition_of_bucket(slices, s.bucket);
        else if constexpr (requires { s.locks; })
          return routing::partition_of_key(slices, s.locks.empty() ? std::string() : s.locks.front().key);
        else if constexpr (requires { s.operations; })
          return routing::partition_of_key(slices, first_key_of(s.operations));
        else if constexpr (requires { s.writes; })
          return routing::partition_of_key(slices, first_key_of(s.writes));
        else
          return std::nullopt;
      },
      step);
}

}  // namespace

// Shared with the answers that are on their way.
struct transaction::state {
  enum class phase : std::uint8_t { open, ended, aborted };

  const process_mark made_in{};
  mutable std::mutex mutex;
  client_channel channel;
  kv::transaction_header header;
  timestamp as_of;  // not 0: read-only
  bool has_anchor = false;
  std::uint32_t number = 0;  // of the last step that the coordinator has taken
  std::uint64_t heard = 0;   // digest of its answers
  bool is_under_way = false;
  bool is_commit_under_way = false;
  phase in = phase::open;
  std::string why;  // aborted
  bool is_advice_in_reason = false;
  std::vector<kv::write_request> at_commit;
  std::optional<kv::commit_refusal> refusal;
  std::map<std::pair<kv::durability, std::string>, kv::lock_demand> touched;
  const instant begun = steady_now();
  std::shared_ptr<history_pin> keeper;  // of a long reading as of a moment

  // What can be said without asking anybody; nothing: it is to be asked.
  std::optional<kv::operation_response> answer_here(const kv::transaction_step& step);
  kv::operation ask(kv::transaction_step step);
  kv::operation ask_as_of(kv::transaction_step step) const;
  void keep_history();
  void give_to_commit(kv::write_request write);
  template <class Request>
  void touch(const Request& request);
  void took(const kv::transaction_step& step, const kv::operation_response& response);
};

std::optional<kv::operation_response> transaction::state::answer_here(const kv::transaction_step& step) {
  const bool is_commit = kv::is_commit(step);
  const bool is_rollback = std::holds_alternative<kv::rollback_step>(step);
  if (kv::is_whole(step))
    return error{errc::invalid_argument, "this step is a transaction of its own; give it to the client's run_script or run_and_commit"};
  // One that waits for a lock can be given up; what is being committed can't.
  if (is_under_way && (!is_rollback || is_commit_under_way)) return error{errc::invalid_argument, "the previous step is still under way"};
  if (in == phase::ended) return error{errc::invalid_argument, "the transaction has ended"};
  if (in == phase::aborted) {
    if (!is_rollback) return transaction_over(why, is_advice_in_reason);
    in = phase::ended;
    return kv::rollback_response{};
  }
  const bool is_last = is_commit || is_rollback;
  const bool is_writing = !at_commit.empty() || std::holds_alternative<kv::write_and_commit_step>(step);
  if (is_writing && !is_last)
    return error{errc::invalid_argument, "no step may follow the writes that were left for the commit; commit, or roll back"};
  if (is_writing && is_commit && as_of != timestamp{}) return only_reads();
  if (is_last && (as_of != timestamp{} || !(has_anchor || (is_commit && is_writing)))) {
    // Nothing of it is anywhere else.
    in = phase::ended;
    if (is_rollback) return kv::rollback_response{};
    return kv::commit_response{as_of != timestamp{} ? as_of : header.id.began_at};
  }
  if (as_of == timestamp{} || is_last) return std::nullopt;
  if (std::holds_alternative<kv::lock_step>(step)) return kv::lock_response{};
  if (std::holds_alternative<kv::get_request>(step) || std::holds_alternative<kv::exists_request>(step) ||
      std::holds_alternative<kv::get_by_bucket_request>(step))
    return std::nullopt;
  const auto* several = std::get_if<kv::several_step>(&step);
  if (several != nullptr && std::all_of(several->operations.begin(), several->operations.end(), [](const kv::step_operation& operation) {
        return is_read(operation) || std::holds_alternative<kv::wanted_lock>(operation);
      }))
    return std::nullopt;
  return only_reads();
}

kv::operation transaction::state::ask(kv::transaction_step step) {
  if (std::holds_alternative<kv::rollback_step>(step)) {
    // After the step that is under way, whose answer is of no interest from here on.
    in = phase::ended;
    return kv::transaction_request{header, number + 1 + (is_under_way ? 1 : 0), heard, std::move(step)};
  }
  is_under_way = true;
  is_commit_under_way = kv::is_commit(step);
  if (as_of != timestamp{}) return ask_as_of(std::move(step));
  if (is_commit_under_way && !at_commit.empty()) {
    kv::write_and_commit_step last{at_commit};
    if (auto* more = std::get_if<kv::write_and_commit_step>(&step)) last.writes.insert(last.writes.end(), more->writes.begin(), more->writes.end());
    step = std::move(last);
  }
  if (!has_anchor) {
    header.anchor = *anchor_of(step, channel.slices);
    has_anchor = true;
  }
  kv::for_each_keyed(step, [&](const auto& request) { touch(request); });
  return kv::transaction_request{header, number + 1, heard, std::move(step)};
}

kv::operation transaction::state::ask_as_of(kv::transaction_step step) const {
  if (auto* get = std::get_if<kv::get_request>(&step)) {
    if (!get->at_revision && get->as_of == timestamp{}) get->as_of = as_of;
    return std::move(*get);
  }
  auto exists = std::get<kv::exists_request>(step);
  if (exists.as_of == timestamp{}) exists.as_of = as_of;
  return exists;
}

// Requires the mutex. In partitions and under rules that were not read yet, too.
void transaction::state::keep_history() {
  if (as_of == timestamp{} || keeper != nullptr || !channel.run_later || steady_now() - begun < long_reading) return;
  std::vector<kv::exists_request> reads;
  for (auto& name : name_in_each_partition(channel.slices, "")) reads.push_back({.key = std::move(name), .as_of = as_of, .held = key_range{}});
  keeper = history_pin::begin(channel, [reads] { return reads; }, {});
}

template <class Request>
void transaction::state::touch(const Request& request) {
  if (kv::is_of_history(request)) return;
  // An attempt that follows locks what was touched, and a lock's record is nothing that clients may name there.
  if constexpr (std::is_same_v<Request, kv::require_request>) return;
  const auto known = touched.find({request.space, request.key});
  if (known != touched.end())
    known->second = std::max(known->second, kv::demand_of(request));
  else if (touched.size() < kv::locks_max)
    touched.emplace(std::pair(request.space, request.key), kv::demand_of(request));
}

void transaction::state::give_to_commit(kv::write_request write) {
  if (made_in.is_inherited()) return;  // the commit says so
  const std::lock_guard guard(mutex);
  std::visit([&](const auto& request) { touch(request); }, write);
  at_commit.push_back(std::move(write));
}

void transaction::state::took(const kv::transaction_step& step, const kv::operation_response& response) {
  is_under_way = is_commit_under_way = false;
  if (in == phase::ended) return;  // it was rolled back meanwhile
  if (as_of != timestamp{}) return;
  const auto* failure = std::get_if<error>(&response);
  // A step that is no valid one the coordinator has not taken.
  if (failure != nullptr && failure->code == errc::invalid_argument) return;
  ++number;
  heard = kv::digest_of(heard, response);
  if (const auto* refused = std::get_if<kv::commit_refusal>(&response)) {
    refusal = *refused;
    in = phase::aborted;
    why = error_of(*refused).message;
    return;
  }
  if (failure == nullptr || failure->code == errc::data_corrupted) {
    if (kv::is_commit(step)) in = phase::ended;
    return;
  }
  // Aborted; or nobody knows what the coordinator has of it.
  in = phase::aborted;
  why = failure->message;
  is_advice_in_reason = has_advice(*failure);
}

transaction::transaction(client_channel channel, transaction_options options, timestamp began_at,
                         std::uint64_t number)
    : state_(std::make_shared<state>()) {
  state_->channel = std::move(channel);
  state_->header.id = {began_at, state_->channel.client_id, number};
  state_->header.locking = options.locking;
  state_->header.timeout_ms = static_cast<std::uint32_t>(options.timeout.count());
  state_->as_of = options.as_of;
}

transaction::transaction(transaction&&) noexcept = default;

transaction& transaction::operator=(transaction&& other) noexcept {
  std::swap(state_, other.state_);
  return *this;
}

transaction::~transaction() {
  if (state_ == nullptr || state_->made_in.is_inherited()) return;
  std::optional<kv::operation> last;
  {
    const std::lock_guard guard(state_->mutex);
    // Also one that failed may be open at its coordinator. Nobody waits for the answer: its deadline would do the same.
    if (state_->in != state::phase::ended && state_->has_anchor)
      last = kv::transaction_request{state_->header, state_->number + 1 + (state_->is_under_way ? 1 : 0), 0, kv::rollback_step{}};
  }
  if (last) state_->channel.ask(std::move(*last), [](const kv::operation_response&) {});
}

std::string transaction::id() const {
  const auto& id = state_->header.id;
  return formatted("{}-{:x}-{}", id.began_at.value, id.client, id.number);
}

timestamp transaction::began_at() const { return state_->header.id.began_at; }

timestamp transaction::moment() const { return state_->as_of; }

std::vector<kv::wanted_lock> transaction::touched() const {
  if (state_->made_in.is_inherited()) return {};
  const std::lock_guard guard(state_->mutex);
  std::vector<kv::wanted_lock> all;
  for (const auto& [name, lock] : state_->touched) all.push_back({name.first, name.second, lock});
  return all;
}

std::optional<kv::commit_refusal> transaction::refusal() const {
  if (state_->made_in.is_inherited()) return std::nullopt;
  const std::lock_guard guard(state_->mutex);
  return state_->refusal;
}

void transaction::set_at_commit(kv::set_request request) { state_->give_to_commit(std::move(request)); }
void transaction::erase_at_commit(kv::delete_request request) { state_->give_to_commit(std::move(request)); }
void transaction::extend_at_commit(kv::extend_request request) { state_->give_to_commit(std::move(request)); }
void transaction::add_at_commit(kv::add_request request) { state_->give_to_commit(std::move(request)); }

bool transaction::is_open() const {
  if (state_->made_in.is_inherited()) return false;
  const std::lock_guard guard(state_->mutex);
  return state_->in == state::phase::open;
}

namespace {

// Reads of a moment that were asked for in one step: each goes to its own partition.
struct gathering {
  std::mutex mutex;
  kv::several_response all;
  std::size_t missing = 0;
  std::optional<error> failure;
  transaction::step_done done;

  void take(std::size_t place, kv::operation_response response) {
    {
      const std::lock_guard guard(mutex);
      if (auto* get = std::get_if<kv::get_response>(&response))
        all.answers[place] = std::move(*get);
      else if (auto* exists = std::get_if<kv::exists_response>(&response))
        all.answers[place] = std::move(*exists);
      else
        failure = std::get<error>(response);
      if (--missing != 0) return;
    }
    failure ? done(std::move(*failure)) : done(std::move(all));
  }
};

}  // namespace

void transaction::submit_gathered(kv::several_step step, step_done done) {
  std::optional<kv::operation_response> here;
  {
    const std::lock_guard guard(state_->mutex);
    here = state_->answer_here(step);
    if (!here) {
      state_->keep_history();
      state_->is_under_way = true;
    }
  }
  if (here) return done(std::move(*here));
  auto reads = std::make_shared<gathering>();
  reads->all.answers.assign(step.operations.size(), kv::lock_response{});
  reads->missing = static_cast<std::size_t>(std::count_if(step.operations.begin(), step.operations.end(), is_read));
  reads->done = [state = state_, step, done = std::move(done)](kv::operation_response response) {
    {
      const std::lock_guard guard(state->mutex);
      state->took(step, response);
    }
    done(std::move(response));
  };
  if (reads->missing == 0) return reads->done(std::move(reads->all));
  const auto ask = [&](std::size_t place, kv::operation read) {
    state_->channel.ask(std::move(read), [reads, place](kv::operation_response response) { reads->take(place, std::move(response)); });
  };
  for (std::size_t i = 0; i < step.operations.size(); ++i) {
    if (const auto* get = std::get_if<kv::get_request>(&step.operations[i])) ask(i, state_->ask_as_of(*get));
    if (const auto* exists = std::get_if<kv::exists_request>(&step.operations[i])) ask(i, state_->ask_as_of(*exists));
  }
}

void transaction::submit(kv::transaction_step step, step_done done) {
  if (state_->made_in.is_inherited()) return done(inherited_error());
  if (const auto* several = std::get_if<kv::several_step>(&step); several != nullptr && state_->as_of != timestamp{})
    return submit_gathered(*several, std::move(done));
  std::optional<kv::operation_response> here;
  std::optional<kv::operation> asked;
  {
    const std::lock_guard guard(state_->mutex);
    here = state_->answer_here(step);
    if (!here) {
      state_->keep_history();
      asked = state_->ask(step);
    }
  }
  if (here) return done(std::move(*here));
  state_->channel.ask(std::move(*asked), [state = state_, step = std::move(step), done = std::move(done)](kv::operation_response response) {
    {
      const std::lock_guard guard(state->mutex);
      state->took(step, response);
    }
    done(std::move(response));
  });
}

error error_of(const kv::commit_refusal& refusal) {
  const auto revision = std::visit(
      [](const auto& answer) {
        if constexpr (requires { answer.revision; })
          return answer.revision;
        else
          return kv::no_revision;
      },
      refusal.answer);
  return {errc::aborted, "nothing was committed: write " + std::to_string(refusal.write) +
                             " of the commit was not done, because its condition does not hold; its key is at revision " + std::to_string(revision)};
}

// --- lists --------------------------------------------------------------------------------------------------------

void transaction::submit_list(const std::string& bucket, list_options options, list_done done) {
  if (state_->made_in.is_inherited()) return done(inherited_error());
  auto way = state_->channel;
  if (state_->as_of != timestamp{}) {
    {
      const std::lock_guard guard(state_->mutex);
      if (auto here = state_->answer_here(kv::get_by_bucket_request{})) return done(std::get<error>(*here));
      state_->keep_history();
    }
    if (options.as_of == timestamp{}) options.as_of = state_->as_of;
  } else {
    // Each page is a step. Of the transaction's state, which outlives the object where it is given up.
    way.ask_within = [state = state_](kv::operation page, std::chrono::milliseconds, step_done answered) {
      transaction steps{state};
      steps.submit(std::get<kv::get_by_bucket_request>(std::move(page)), std::move(answered));
      steps.state_.reset();
    };
  }
  read_whole_list(std::move(way), {list_kind::bucket, bucket, std::move(options)}, std::move(done));
}

// --- blocking -----------------------------------------------------------------------------------------------------

template <class Response>
result<Response> transaction::run_step(kv::transaction_step step) {
  blocking_call call(state_->channel, call_limit::per_step(state_->channel.timeout, kv::is_commit(step)));
  auto response = call.wait_for<kv::operation_response>([&](auto done) { submit(std::move(step), std::move(done)); });
  if (call.has_given_up()) {
    // The step may still be carried out, and a later commit must not include a write that was reported as failed.
    const std::lock_guard guard(state_->mutex);
    if (state_->in == state::phase::open && !state_->is_commit_under_way) {
      state_->in = state::phase::aborted;
      state_->why = "a step was given up while the client's thread was blocked";
    }
  }
  if (const auto* refusal = std::get_if<kv::commit_refusal>(&response)) return error_of(*refusal);
  return answer_as<Response>(std::move(response));
}

result<kv::set_response> transaction::set(kv::set_request request) { return run_step<kv::set_response>(std::move(request)); }
result<kv::get_response> transaction::get(kv::get_request request) { return run_step<kv::get_response>(std::move(request)); }
result<kv::exists_response> transaction::exists(kv::exists_request request) { return run_step<kv::exists_response>(std::move(request)); }
result<kv::delete_response> transaction::erase(kv::delete_request request) { return run_step<kv::delete_response>(std::move(request)); }
result<kv::extend_response> transaction::extend(kv::extend_request request) { return run_step<kv::extend_response>(std::move(request)); }
result<kv::add_response> transaction::add(kv::add_request request) { return run_step<kv::add_response>(std::move(request)); }
result<kv::commit_response> transaction::commit() { return run_step<kv::commit_response>(kv::commit_step{}); }

result<std::vector<kv::step_answer>> transaction::run(std::vector<kv::step_operation> operations) {
  const auto asked = operations.size();
  auto done = run_step<kv::several_response>(kv::several_step{std::move(operations)});
  if (!done) return done.error();
  if (done->answers.size() != asked) return error{errc::internal, "a node answered with the wrong number of results"};
  return std::move(done->answers);
}

result<std::vector<kv::get_response>> transaction::get_many(std::vector<kv::get_request> requests, kv::lock_demand lock) {
  std::vector<kv::step_operation> operations(requests.begin(), requests.end());
  for (const auto& request : requests)
    if (lock == kv::lock_demand::exclusive) operations.push_back(kv::wanted_lock{request.space, request.key, lock});
  auto answers = run(std::move(operations));
  if (!answers) return answers.error();
  std::vector<kv::get_response> found;
  for (std::size_t i = 0; i < requests.size(); ++i) {
    auto get = answer_as<kv::get_response>(std::move((*answers)[i]));
    if (!get) return get.error();
    found.push_back(std::move(*get));
  }
  return found;
}

std::optional<error> transaction::lock(std::vector<kv::wanted_lock> keys) {
  const auto done = run_step<kv::lock_response>(kv::lock_step{std::move(keys)});
  return done ? std::nullopt : std::optional(done.error());
}

std::optional<error> transaction::require(const held_lock& held) { return require(held.name(), held.token()); }

std::optional<error> transaction::require(const std::string& name, timestamp token) {
  const auto done = run_step<kv::require_response>(kv::require_request{kv::lock_key(name), token});
  return done ? std::nullopt : std::optional(done.error());
}

std::optional<error> transaction::rollback() {
  const auto done = run_step<kv::rollback_response>(kv::rollback_step{});
  return done ? std::nullopt : std::optional(done.error());
}

result<key_list> transaction::get_by_bucket(const std::string& bucket, list_options options) {
  blocking_call call(state_->channel, call_limit::per_step(state_->channel.timeout, false));
  return call.wait_for<result<key_list>>([&](auto done) { submit_list(bucket, std::move(options), std::move(done)); });
}

}  // namespace kahuna::client
