#include <algorithm>
#include <utility>

#include "client/internal/client_implementation.hpp"
#include "client/internal/session_state.hpp"

namespace kahuna::client {

namespace {

// A lock on its way to a blocking call. If that call has given up, nobody learns the token, so the lock is released.
struct granted_lock {
  explicit granted_lock(held_lock granted) : lock(std::move(granted)) {}
  ~granted_lock() {
    if (!is_taken) lock.submit_unlock([](const result<kv::release_response>&) {});
  }

  held_lock lock;
  bool is_taken = false;
};

}  // namespace

// Uses only the first lane, so that one thread handles all answers.
void client::implementation::make_session() {
  own_session = std::make_shared<kahuna::client::session::state>(channel(0, options.timeout), options.session);
}

kahuna::client::session client::session() { return kahuna::client::session(implementation_->own_session); }

result<kept_key> client::keep(kv::set_request request) {
  if (implementation_->made_in.is_inherited()) return inherited_error();
  const auto key = std::make_shared<kept_key::state>(implementation_->own_session, std::move(request));
  implementation_->own_session->keep(key);
  const auto put = [&] {
    return implementation_->wait_for_write<std::optional<error>>(timeout_, [&](auto done) { key->put(std::move(done)); });
  };
  auto failure = put();
  // The session had ended unnoticed: the next use opens another one.
  if (failure && failure->code == errc::lost) failure = put();
  if (!failure) return kept_key(key);
  key->stop();  // an answer that comes after the call has given up must not keep the key
  return *failure;
}

result<held_lock> client::lock(const std::string& name, lock_options options) {
  using grant = result<std::shared_ptr<granted_lock>>;
  auto waiting = implementation_->blocking({std::max(options.wait, timeout_), timeout_, true});
  const auto granted = waiting.wait_for<grant>([&](auto done) {
    submit_lock(name, std::move(options), [done](result<held_lock> held) {
      done(held ? grant(std::make_shared<granted_lock>(std::move(*held))) : grant(held.error()));
    });
  });
  if (!granted) return granted.error();
  (*granted)->is_taken = true;
  return std::move((*granted)->lock);
}

void client::submit_lock(const std::string& name, lock_options options, std::function<void(result<held_lock>)> done) {
  submit_claim(implementation_->own_session, name, options, std::move(done), timeout_);
}

result<kv::release_response> client::unlock(const std::string& name, timestamp token) {
  return implementation_->call(timeout_, kv::release_request{.key = kv::lock_key(name), .token = token});
}

result<kv::relock_response> client::relock(const std::string& name, timestamp token, std::chrono::milliseconds expires) {
  return implementation_->call(timeout_, kv::relock_request{kv::lock_key(name), token, expires.count()});
}

result<kv::holders_response> client::holders(const std::string& name) {
  return implementation_->call(timeout_, kv::holders_request{kv::lock_key(name)});
}

result<lock_list> client::locks(lock_query query) {
  return implementation_->wait_for_read<result<lock_list>>(timeout_, [&](auto done) { submit_locks(query, std::move(done)); });
}

void client::submit_locks(const lock_query& query, std::function<void(result<lock_list>)> done) {
  list_locks(implementation_->channel(implementation_->choose_lane(), timeout_), query, std::move(done));
}

result<std::vector<listed_session>> client::sessions(const std::string& prefix) {
  return implementation_->wait_for_read<result<std::vector<listed_session>>>(
      timeout_, [&](auto done) { submit_sessions(prefix, std::move(done)); });
}

void client::submit_sessions(const std::string& prefix, std::function<void(result<std::vector<listed_session>>)> done) {
  submit_sessions(prefix, nullptr, std::move(done));
}

void client::submit_sessions(const std::string& prefix, std::shared_ptr<result_meter> meter,
                             std::function<void(result<std::vector<listed_session>>)> done) {
  list_sessions(implementation_->channel(implementation_->choose_lane(), timeout_), prefix, std::move(done), std::move(meter));
}

}  // namespace kahuna::client
