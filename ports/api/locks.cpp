// Locks: /v1/locks and /v1/locks/NAME.
//
// A claim belongs to a session. A lock for a time has its own, as in the client library (client/held_lock.cpp), numbered by
// Kahuna-Request: so a repeated request gets the same lock from any node.
// 1. The claim is for ten seconds at most, and the lock is prolonged once it is granted: a node that dies in between blocks
//    others only briefly.
// 2. If the caller hangs up, its claim is withdrawn, unless Kahuna-Request says that it may ask again.
#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include "client/internal/machine.hpp"
#include "core/api/claim_wait.hpp"
#include "core/api/validation.hpp"
#include "messages/security/client_number.hpp"
#include "messages/wall_clock.hpp"
#include "ports/api/answers.hpp"
#include "ports/api/services.hpp"
#include "ports/api/tickets.hpp"

namespace kahuna::ports::api {

namespace {

using std::chrono::milliseconds;

constexpr milliseconds wait_max{50'000};
constexpr std::int64_t unconfirmed_ms = kv::session_ttl_ms_default;

void answer_lock(call& call, int status, shell::outcome what, const std::string& part = {}) {
  auto object = json_of_outcome(std::move(what), {}, call.rest());
  if (!part.empty()) object["part"] = part;
  call.answer(status, object);
}

timestamp token_of(call& call) { return timestamp{static_cast<std::uint64_t>(call.number("token", 1, 0))}; }

struct claiming : std::enable_shared_from_this<claiming> {
  explicit claiming(call_pointer by) : call(std::move(by)) {}

  bool is_timed() const { return request.expires_ms != 0; }

  void start() {
    deadline = call->thread().now() + wait;
    if (!call->identity())
      call->with().when_left([self = shared_from_this()] {
        self->has_left = true;
        self->take_back();
      });
    call->with().record().is_lasting = wait.count() != 0;
    // A claim that does not wait gets its answer, like any other write.
    if (wait.count() != 0)
      call->when_ending([self = weak_from_this()] {
        if (const auto claim = self.lock()) claim->stop();
      });
    if (!has_stopped) ask();
  }

  // The server ends. Callers that can repeat the request keep their place in line at the next node.
  void stop() {
    if (has_left || std::exchange(has_stopped, true)) return;
    if (!call->identity()) take_back();
    call->fail({errc::unavailable, "this node is stopping; ask another one"});
  }

  void ask() {
    // All waits but the last have the maximum length, which tells the partition to keep the claim's place in line.
    const milliseconds longest(kv::longest_claim_wait_ms(request.expires_ms));
    const auto left = std::chrono::duration_cast<milliseconds>(deadline - call->thread().now());
    const auto next = left > longest ? longest : std::clamp(left, milliseconds(0), longest - milliseconds(1));
    request.wait_ms = static_cast<std::uint32_t>(next.count());
    call->ask(request, [self = shared_from_this()](kv::claim_response answer) {
      if (self->has_left || self->has_stopped) return;
      if (answer.is_locked) return self->locked(answer);
      // A refusal that its session has recorded is final.
      if (answer.opened == timestamp{} && self->call->thread().now() < self->deadline) return self->ask();
      self->answer_busy(std::move(answer));
    });
  }

  // Returns the session's part that the caller has to renew; "": none.
  std::string part_of(const kv::claim_response& answer) const {
    if (is_timed() || answer.opened == timestamp{}) return {};
    return to_ticket(session_part{call->partition_of(call->rest()), answer.opened});
  }

  void answer_busy(kv::claim_response answer) {
    auto part = part_of(answer);
    if (!answer.holders.empty()) return answer_lock(*call, 423, shell::busy_answer{std::move(answer.holders)}, part);
    // The refusal of a claim that has waited does not name the holders.
    call->ask(kv::holders_request{request.key}, [self = shared_from_this(), part = std::move(part)](kv::holders_response now) {
      answer_lock(*self->call, 423, shell::busy_answer{std::move(now.holders)}, part);
    });
  }

  void locked(const kv::claim_response& answer) {
    if (!is_timed()) return answer_lock(*call, 200, shell::locked_answer{answer.token, {}}, part_of(answer));
    if (expires.count() <= unconfirmed_ms) return answer_lock(*call, 200, shell::locked_answer{answer.token, {}});
    call->ask(kv::relock_request{request.key, answer.token, expires.count()},
              [self = shared_from_this(), token = answer.token](const kv::relock_response& held) {
                if (self->has_left) return self->take_back();
                if (self->has_stopped) return;
                if (!held.is_relocked)
                  return self->call->fail({errc::unavailable, "the lock expired before its grant was confirmed; ask again"});
                answer_lock(*self->call, 200, shell::locked_answer{token, {}});
              });
  }

  void take_back() {
    const kv::release_request back{request.key, {}, request.session.number, request.number, 0};
    call->submit(back, [](const kv::operation_response&) {});
  }

  call_pointer call;
  kv::claim_request request;
  milliseconds wait{0};
  milliseconds expires{0};
  executor::clock::time_point deadline;
  bool has_left = false;
  bool has_stopped = false;
};

}  // namespace

void serve_lock(const call_pointer& call) {
  const auto claim = std::make_shared<claiming>(call);
  auto& request = claim->request;
  request.key = kv::lock_key(call->rest());
  claim->wait = call->time("wait");
  claim->expires = call->time("ex");
  request.note = call->text("note");
  request.delay_ms = static_cast<std::uint32_t>(std::min<std::int64_t>(call->time("delay").count(), ~std::uint32_t{0}));
  request.places = static_cast<std::uint32_t>(std::min<std::int64_t>(call->number("of", 1, 0), ~std::uint32_t{0}));
  request.mode = call->flag("shared")  ? kv::claim_mode::shared
                 : request.places != 0 ? kv::claim_mode::counted
                                       : kv::claim_mode::exclusive;
  if (call->flag("shared") && request.places != 0)
    call->wrong({errc::invalid_argument, "a lock cannot be both shared and a semaphore; give shared or of, not both"});
  if (claim->wait > wait_max) call->wrong({errc::invalid_argument, "wait: at most 50s; repeat the request to wait longer"});
  if ((claim->expires.count() != 0) == call->has("session"))
    call->wrong({errc::invalid_argument, "a lock needs a time, ex=TIME, or a session, session=ID; give one of them"});
  const auto& identity = call->identity();
  if (call->has("session")) {
    const auto session = session_in(call->text("session"));
    if (!session) return call->fail(session.error());
    request.session = *session;
    // Random numbers are far above counted ones.
    request.number = identity ? identity->number : client::random_number() | (std::uint64_t{1} << 63);
    request.floor = identity ? identity->floor : 0;
  } else {
    request.expires_ms = claim->expires.count() <= kv::expires_ms_max ? std::min(claim->expires.count(), unconfirmed_ms)
                                                                      : claim->expires.count();
    const auto number = identity ? security::client_number("lock " + std::to_string(identity->number), identity->client)
                                 : client::random_number();
    request.session = {number, kv::session_ttl_ms_default, {}};
    request.number = request.floor = 1;
  }
  const auto age_ms = identity ? static_cast<std::uint64_t>(identity->age.count()) : 0;
  request.asked_at = timestamp_at(unix_now_ms() - age_ms);
  if (call->is_refused()) return;
  claim->start();
}

void serve_relock(const call_pointer& call) {
  const kv::relock_request relock{kv::lock_key(call->rest()), token_of(*call), call->time("ex").count()};
  if (!call->has("token") || !call->has("ex")) call->wrong({errc::invalid_argument, "PATCH needs token=TOKEN and ex=TIME"});
  if (call->is_refused()) return;
  call->ask(relock, [call](const kv::relock_response& answer) { answer_lock(*call, answer.is_relocked ? 200 : 404, answer); });
}

void serve_unlock(const call_pointer& call) {
  const kv::release_request release{kv::lock_key(call->rest()), token_of(*call)};
  if (!call->has("token")) call->wrong({errc::invalid_argument, "DELETE needs token=TOKEN, from the answer to PUT"});
  if (call->is_refused()) return;
  call->ask(release,
            [call](const kv::release_response& answer) { answer_lock(*call, answer.is_unlocked ? 200 : 404, answer); });
}

void serve_holders(const call_pointer& call) {
  if (call->is_refused()) return;
  call->ask(kv::holders_request{kv::lock_key(call->rest())},
            [call](kv::holders_response answer) { answer_lock(*call, 200, shell::holders_answer{std::move(answer.holders)}); });
}

void serve_locks(const call_pointer& call) {
  client::lock_query query{call->text("prefix"), call->text("after")};
  query.limit = static_cast<std::uint32_t>(std::min<std::int64_t>(call->number("limit", 1, 0), ~std::uint32_t{0}));
  if (call->is_refused()) return;
  query.meter = call->meter();
  using found = result<client::lock_list>;
  call->cluster().submit_locks(query, call->here<found>([call](found list) {
    if (!list) return call->fail(list.error());
    answer_outcome(call, {}, shell::locks_answer{std::move(*list)});
  }));
}

}  // namespace kahuna::ports::api
