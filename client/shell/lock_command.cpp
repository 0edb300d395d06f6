#include "client/shell/lock_command.hpp"

#include <atomic>
#include <chrono>
#include <memory>
#include <utility>
#include <variant>

#include "client/internal/answers.hpp"

namespace kahuna::shell {

namespace {

using std::chrono::milliseconds;

template <class Answer>
outcome outcome_of(result<Answer> answered) {
  return answered ? outcome(std::move(*answered)) : outcome(answered.error());
}

// A lock for a time, which outlives this program. If Ctrl-C ends the wait before the answer is shown, unlocks it, since the
// user does not know its token.
struct lock_for_a_time {
  explicit lock_for_a_time(client::held_lock lock) : held(std::move(lock)) {}
  lock_for_a_time(const lock_for_a_time&) = delete;
  lock_for_a_time& operator=(const lock_for_a_time&) = delete;
  ~lock_for_a_time() {
    if (!is_heard) held.submit_unlock();
  }

  client::held_lock held;
  std::atomic<bool> is_heard{false};
};

locked_answer answer_of(client::held_lock held, bool is_for_a_time) {
  const auto token = held.token();
  if (!is_for_a_time) return {token, std::make_shared<client::held_lock>(std::move(held))};
  const auto lock = std::make_shared<lock_for_a_time>(std::move(held));
  return {token, {lock, &lock->held}, true, {lock, &lock->is_heard}};
}

}  // namespace

client::lock_options lock_options_of(const kv::lock_command& what) {
  client::lock_options options;
  options.wait = milliseconds(what.wait_ms);
  options.note = what.note;
  options.shared = what.mode == kv::claim_mode::shared;
  options.of = what.places;
  options.expires = milliseconds(what.expires_ms);
  options.delay = milliseconds(what.delay_ms);
  return options;
}

lock_runner::~lock_runner() {
  // The last answer may own this object, and destroy it on that thread.
  if (aside_.get_id() == std::this_thread::get_id())
    aside_.detach();
  else if (aside_.joinable())
    aside_.join();
}

void lock_runner::run_aside(std::function<outcome()> call, done_function done) {
  if (aside_.joinable()) aside_.join();
  aside_ = std::thread([call = std::move(call), done = std::move(done)] { done(call()); });
}

std::vector<lock_runner::taken_lock>::iterator lock_runner::find(const std::string& name, timestamp token) {
  for (auto lock = taken_.end(); lock != taken_.begin();) {
    --lock;
    if (lock->name == name && (token == timestamp{} || lock->what.token == token)) return lock;
  }
  return taken_.end();
}

template <class Request>
void lock_runner::ask(Request what, done_function done) {
  connection_.submit(std::move(what), [done = std::move(done)](kv::operation_response response) {
    done(outcome_of(client::answer_as<typename Request::response_type>(std::move(response))));
  });
}

void lock_runner::start(const kv::lock_command& what, done_function done) {
  const bool is_for_a_time = what.expires_ms != 0;
  connection_.submit_lock(
      what.name, lock_options_of(what),
      [&connection = connection_, name = what.name, is_for_a_time, done = std::move(done)](result<client::held_lock> held) {
        if (held) return done(answer_of(std::move(*held), is_for_a_time));
        if (held.error().code != errc::aborted) return done(held.error());
        // Another client has the lock, or had it: then there are no holders now.
        connection.submit(kv::holders_request{kv::lock_key(name)}, [done](kv::operation_response response) {
          auto found = client::answer_as<kv::holders_response>(std::move(response));
          done(busy_answer{found ? std::move(found->holders) : std::vector<kv::lock_holder>()});
        });
      });
}

void lock_runner::start(const kv::unlock_command& what, done_function done) {
  const auto lock = find(what.name, what.token);
  if (lock != taken_.end()) return run_aside([held = lock->what.held] { return outcome_of(held->unlock()); }, std::move(done));
  if (what.token == timestamp{})
    return done(error{errc::invalid_argument,
                      "this shell does not hold " + escape_text(what.name) + "; add the token shown by holders"});
  ask(kv::release_request{.key = kv::lock_key(what.name), .token = what.token}, std::move(done));
}

void lock_runner::start(const kv::relock_command& what, done_function done) {
  const milliseconds expires(what.expires_ms);
  const auto lock = find(what.name, what.token);
  if (lock != taken_.end())
    return run_aside([held = lock->what.held, expires] { return outcome_of(held->relock(expires)); }, std::move(done));
  ask(kv::relock_request{kv::lock_key(what.name), what.token, what.expires_ms}, std::move(done));
}

void lock_runner::start(const kv::holders_command& what, done_function done) {
  connection_.submit(kv::holders_request{kv::lock_key(what.name)}, [done = std::move(done)](kv::operation_response response) {
    auto found = client::answer_as<kv::holders_response>(std::move(response));
    done(found ? outcome(holders_answer{std::move(found->holders)}) : outcome(found.error()));
  });
}

void lock_runner::start(const kv::locks_command& what, done_function done) {
  connection_.submit_locks({what.prefix, what.after, what.limit, meter_},
                           [done = std::move(done)](result<client::lock_list> list) {
                             done(list ? outcome(locks_answer{std::move(*list)}) : outcome(list.error()));
                           });
}

void lock_runner::start(const kv::sessions_command& what, done_function done) {
  connection_.submit_sessions(what.prefix, meter_,
                              [done = std::move(done)](result<std::vector<client::listed_session>> sessions) {
                                done(sessions ? outcome(sessions_answer{std::move(*sessions)}) : outcome(sessions.error()));
                              });
}

void lock_runner::start(const kv::attach_request& what, done_function done) {
  connection_.session().submit_set(
      what, [done = std::move(done)](result<kv::attach_response> answered) { done(outcome_of(std::move(answered))); });
}

void lock_runner::start(const kv::session_command& what, done_function done) {
  auto session = connection_.session();
  if (what.ttl_ms != 0) {
    if (auto wrong = session.set_ttl(milliseconds(what.ttl_ms))) return done(std::move(*wrong));
    session.open();
  }
  const auto number = session.number();
  const auto certainty = session.certainty();
  // Open, but with nothing attached yet.
  const bool is_unused = number != 0 && certainty == client::session_certainty::closed;
  done(session_answer{is_unused ? client::session_certainty::sure : certainty, number, session.ttl()});
}

void lock_runner::start(const kv::end_session_command&, done_function done) {
  run_aside(
      [this] {
        auto wrong = connection_.session().end();
        return wrong ? outcome(std::move(*wrong)) : outcome(session_end_answer{});
      },
      std::move(done));
}

void lock_runner::take(const request& asked, const answer& given) {
  const auto* statement = std::get_if<kv::statement>(&asked);
  if (statement == nullptr) return;
  if (const auto* locked = std::get_if<locked_answer>(&given.what)) {
    if (locked->is_heard) *locked->is_heard = true;
    taken_.push_back({given.lock.value_or(""), *locked});
  }
  if (const auto* unlock = std::get_if<kv::unlock_command>(&statement->what); unlock != nullptr && given.is_answered())
    if (const auto lock = find(unlock->name, unlock->token); lock != taken_.end()) taken_.erase(lock);
  if (std::holds_alternative<session_end_answer>(given.what))
    std::erase_if(taken_, [](const taken_lock& lock) { return !lock.what.is_for_a_time; });
}

bool ends_with_program(const answer& given) {
  if (const auto* locked = std::get_if<locked_answer>(&given.what)) return !locked->is_for_a_time;
  const auto* attached = std::get_if<kv::attach_response>(&given.what);
  return attached != nullptr && attached->is_set;
}

}  // namespace kahuna::shell
