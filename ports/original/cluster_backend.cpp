#include "ports/original/cluster_backend.hpp"

#include <algorithm>
#include <utility>

#include "client/prefix_reading.hpp"
#include "core/base/refusals.hpp"
#include "ports/common/bucket_pages.hpp"
#include "ports/common/protocol_forms.hpp"

namespace kahuna::ports::original {

namespace {

using std::chrono::milliseconds;

constexpr milliseconds pause_min{50};

// The transaction is destroyed first, since it rolls back through the user's client.
struct held_transaction {
  std::shared_ptr<common::principal> by;
  client::transaction steps;
};

}  // namespace

cluster_backend::cluster_backend(std::shared_ptr<common::principal> by, std::shared_ptr<common::call_context> context,
                                 shared_transactions transactions, milliseconds timeout,
                                 std::shared_ptr<const caller_state> caller)
    : cluster_call(std::move(by), std::move(context)),
      transactions_(std::move(transactions)),
      begun_(thread().now()),
      deadline_(begun_ + timeout),
      caller_(std::move(caller)) {}

std::size_t cluster_backend::unread_bytes() const {
  const auto call = caller_->rpc.lock();
  return call != nullptr ? call->unread_bytes() : 0;
}

client::submit_options cluster_backend::time_left() const {
  return {.timeout = std::max(std::chrono::duration_cast<milliseconds>(deadline_ - thread().now()), milliseconds(1))};
}

void cluster_backend::submit(kv::operation op, std::function<void(kv::operation_response)> done) {
  const auto asked = std::make_shared<const kv::operation>(std::move(op));
  send_to_cluster(
      *asked, time_left(), [self = shared_from_this(), asked, done = std::move(done)](kv::operation_response response) {
        const auto* failure = std::get_if<error>(&response);
        if (failure == nullptr || !self->repeat_later(*failure, [self, asked, done] { self->submit(*asked, done); }))
          done(std::move(response));
      });
}

void cluster_backend::run_script(kv::script_step script, std::function<void(result<kv::script_response>)> done) {
  auto take = [self = shared_from_this(), script, done = std::move(done)](result<kv::script_response> told) {
    if (told || !self->repeat_later(told.error(), [self, script, done] { self->run_script(script, done); }))
      done(std::move(told));
  };
  cluster().submit_script(std::move(script), time_left(), here<result<kv::script_response>>(std::move(take)));
}

// The client itself repeats `unavailable` requests.
bool cluster_backend::repeat_later(const error& failure, std::function<void()> again) {
  if (failure.code != errc::overloaded || has_caller_left()) return false;
  // A call that holds much memory must not wait for more.
  if (has_long_result() && is_no_memory_left(failure)) return false;
  const auto pause = std::max(pause_min, common::pause_for(failure).value_or(pause_min));
  if (thread().now() + pause >= deadline_) return false;
  const auto timer = std::make_shared<executor::timer>();
  *timer = thread().after(pause, [timer, again = std::move(again)] { again(); });
  return true;
}

void cluster_backend::read_clock_of(const std::vector<std::string>& keys, std::function<void(result<timestamp>)> done) {
  const auto take = [self = shared_from_this(), done = std::move(done)](result<timestamp> now) { done(std::move(now)); };
  cluster().submit_clock_of(keys, kv::durability::persistent, here<result<timestamp>>(take));
}

key_batches cluster_backend::list(client::list_query what) {
  if (what.kind == client::list_kind::scan) {
    const auto prefix = cluster().read_prefix(std::move(what.argument), what.options);
    return {[self = shared_from_this(), prefix](key_batches::came came) {
              prefix->next(self->here<result<std::vector<kv::listed_key>>>(std::move(came)));
            },
            [prefix] { return prefix->moment(); }};
  }
  const auto bucket = std::make_shared<common::bucket_pages>(
      [self = shared_from_this()](kv::operation op, auto answered) { self->submit(std::move(op), std::move(answered)); },
      kv::get_by_bucket_request{.bucket = std::move(what.argument), .space = what.options.space, .as_of = what.options.as_of});
  return {[bucket](key_batches::came came) { bucket->next(std::move(came)); }, {}};
}

void cluster_backend::begin(client::transaction_options options, std::function<void(result<step_sender>)> done) {
  const auto then = here<result<step_sender>>(
      [self = shared_from_this(), done = std::move(done)](result<step_sender> begun) { done(std::move(begun)); });
  cluster().submit_begin(options, [then, by = by_, &thread = transactions_.owner()](result<client::transaction> begun) {
    if (!begun) return then(begun.error());
    const auto held = std::make_shared<held_transaction>(held_transaction{by, std::move(*begun)});
    then(step_sender([held, &thread](kv::transaction_step step, step_done answered) {
      held->steps.submit(std::move(step), [&thread, answered = std::move(answered)](kv::operation_response response) {
        thread.post([answered, response = std::move(response)]() mutable { answered(std::move(response)); });
      });
    }));
  });
}

void cluster_backend::work(std::function<void()> job, std::function<void()> then) {
  thread().work(
      [job = std::move(job)] {
        job();
        return true;
      },
      [then = std::move(then)](bool) { then(); });
}

std::int64_t cluster_backend::elapsed_ms() const {
  return std::chrono::duration_cast<milliseconds>(thread().now() - begun_).count();
}

}  // namespace kahuna::ports::original
