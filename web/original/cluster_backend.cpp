#include "web/original/cluster_backend.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "client/prefix_reading.hpp"
#include "web/common/bucket_pages.hpp"
#include "web/common/protocol_forms.hpp"

namespace kahuna::web::original {

namespace {

using std::chrono::milliseconds;

constexpr milliseconds pause_min{50};

// Joins the pages of a list.
struct list_reading : std::enable_shared_from_this<list_reading> {
  using keys = std::vector<kv::listed_key>;

  void next() {
    if (cluster->has_caller_left()) return done(error{errc::unavailable, "the caller has left"});
    const auto came = [self = shared_from_this()](result<keys> batch) { self->take(std::move(batch)); };
    prefix != nullptr ? prefix->next(cluster->here<result<keys>>(came)) : bucket->next(came);
  }

  void take(result<keys> batch) {
    if (!batch) return done(batch.error());
    if (batch->empty()) return done(std::move(all));
    std::size_t bytes = 0;
    for (const auto& key : *batch) bytes += sizeof key + key.key.size() + key.value.size();
    if (const auto why = cluster->count_answer(bytes))
      return done(cluster->meter()->bytes() > result_meter::bytes_max
                      ? error{errc::invalid_argument, "the list is longer than 64 MiB; read it by GET /v1/keys"}
                      : *why);
    std::move(batch->begin(), batch->end(), std::back_inserter(all));
    next();
  }

  std::shared_ptr<cluster_backend> cluster;
  std::shared_ptr<client::prefix_reading> prefix;  // either this
  std::shared_ptr<common::bucket_pages> bucket;    // or this
  std::function<void(result<keys>)> done;
  keys all;
};

}  // namespace

cluster_backend::cluster_backend(std::shared_ptr<common::principal> by, std::shared_ptr<common::call_context> context,
                                 milliseconds timeout, std::shared_ptr<const caller_state> caller)
    : cluster_call(std::move(by), std::move(context)),
      begun_(thread().now()),
      deadline_(begun_ + timeout),
      caller_(std::move(caller)) {}

std::size_t cluster_backend::unread_bytes() const {
  const auto call = caller_->rpc.lock();
  return call != nullptr ? call->unread_bytes() : 0;
}

void cluster_backend::submit(kv::operation op, std::function<void(kv::operation_response)> done) {
  const auto left = std::chrono::duration_cast<milliseconds>(deadline_ - thread().now());
  const auto asked = std::make_shared<const kv::operation>(std::move(op));
  send_to_cluster(*asked, {.timeout = std::max(left, milliseconds(1))},
                  [self = shared_from_this(), asked, done = std::move(done)](kv::operation_response response) {
                    self->take(asked, std::move(response), done);
                  });
}

// The client itself repeats `unavailable` requests.
void cluster_backend::take(const std::shared_ptr<const kv::operation>& asked, kv::operation_response response,
                           const std::function<void(kv::operation_response)>& done) {
  const auto* failure = std::get_if<error>(&response);
  const bool is_overloaded = failure != nullptr && failure->code == errc::overloaded;
  const auto pause = is_overloaded ? std::max(pause_min, common::pause_for(*failure).value_or(pause_min)) : pause_min;
  // A call that holds much memory must not wait for more.
  const bool is_stuck = is_overloaded && has_long_result() && failure->message == no_memory_left().message;
  const bool is_repeated = is_overloaded && !is_stuck && thread().now() + pause < deadline_ && !has_caller_left();
  if (!is_repeated) return done(std::move(response));
  const auto timer = std::make_shared<executor::timer>();
  *timer = thread().after(pause, [self = shared_from_this(), timer, asked, done] { self->submit(*asked, done); });
}

void cluster_backend::list(client::list_query what, std::function<void(result<std::vector<kv::listed_key>>)> done) {
  const auto reading = std::make_shared<list_reading>();
  reading->cluster = shared_from_this();
  reading->done = std::move(done);
  if (what.kind == client::list_kind::scan) {
    reading->prefix = cluster().read_prefix(std::move(what.argument), what.options);
  } else {
    reading->bucket = std::make_shared<common::bucket_pages>(
        [self = shared_from_this()](kv::operation op, auto answered) { self->submit(std::move(op), std::move(answered)); },
        kv::get_by_bucket_request{
            .bucket = std::move(what.argument), .space = what.options.space, .as_of = what.options.as_of});
  }
  reading->next();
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

}  // namespace kahuna::web::original
