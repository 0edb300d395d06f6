#include <algorithm>
#include <utility>

#include "client/internal/client_implementation.hpp"
#include "client/internal/session_state.hpp"
#include "messages/connection/caf_logger.hpp"
#include "messages/connection/outbound_connection.hpp"
#include "messages/security/credentials.hpp"
#include "messages/security/secret_bytes.hpp"

namespace kahuna::client {

namespace {

// How long to try to end a client's session. Partitions not reached by then end their parts a TTL later.
constexpr std::chrono::milliseconds session_end_timeout{300};

std::optional<error> check_identity(const client_options& options) {
  const auto wrong = [](std::string message) { return std::optional(error{errc::invalid_argument, std::move(message)}); };
  if (options.user.empty() && !options.password.empty()) return wrong("there is a password but no user; give both");
  if (!options.user.empty() && options.password.empty())
    return wrong("there is no password for user " + options.user +
                 "; give one, or leave the user out to log in by certificate");
  if (options.certs.empty()) {
    if (options.user.empty()) return std::nullopt;
    return wrong("a login needs TLS; give certs, a folder with the ca.crt of the cluster");
  }
  if (!options.user.empty()) {
    const auto found = security::credentials::load(options.certs, security::own_certificate::unused);
    return found ? std::nullopt : std::optional(found.error());
  }
  const auto found = security::credentials::load(options.certs, security::own_certificate::if_there);
  if (!found) return found.error();
  if ((*found)->self() != nullptr) return std::nullopt;
  return wrong(options.certs +
               "/tls.crt is missing; create it with kahuna-cli certs user NAME, or log in with a user and a password");
}

std::optional<error> check_options(const client_options& options, std::chrono::milliseconds timeout_max) {
  if (options.endpoints.empty()) return error{errc::invalid_argument, "no endpoint is given"};
  for (const auto& endpoint : options.endpoints)
    if (const auto parsed = messages::parse_endpoint(endpoint); !parsed) return parsed.error();
  if (options.timeout < std::chrono::milliseconds(1) || options.timeout > timeout_max)
    return error{errc::invalid_argument, "a timeout must be 1 to " + std::to_string(timeout_max.count()) + " ms"};
  if (options.system != nullptr && !options.system->has_middleman())
    return error{errc::invalid_argument, "the actor system has no network; load caf::io::middleman in its configuration"};
  if (auto wrong = check_session_ttl(options.session.ttl)) return wrong;
  return check_identity(options);
}

// Answers the requests that an actor has left in its queue at its end, and refuses later ones.
void abandon(submission_queue& queue) {
  std::vector<submission> left;
  {
    const std::lock_guard guard(queue.mutex);
    queue.is_abandoned = true;
    left.swap(queue.waiting);
  }
  for (auto& s : left) call_back(s.done, closed_error());
}

}  // namespace

result<std::shared_ptr<client::implementation>> client::implementation::start(client_options options) {
  if (auto wrong = check_options(options, timeout_max)) return std::move(*wrong);
  const auto secret = security::secret_bytes::copy_of(options.password);
  security::wipe(options.password);
  auto begun = std::make_shared<implementation>();
  if (options.system == nullptr) {
    begun->own_system = std::make_unique<messages::broker_system>();
    begun->own_system->system.middleman().backend().post(messages::turn_off_logger_of_this_thread);
  }
  auto& system = options.system != nullptr ? *options.system : begun->own_system->system;
  for (std::size_t i = 0; i < std::max<std::size_t>(1, options.connections); ++i) {
    // Only the first lane reports the connection, since all use the same nodes.
    auto listener = i == 0 ? options.connection_changed : std::function<void(bool)>();
    begun->lanes.emplace_back().actor =
        spawn_client(system, {options.endpoints, options.timeout, std::move(listener), options.certs, options.user,
                              std::string(secret.view()), options.act_for, options.relay_budget != nullptr, options.is_pinned,
                              options.zone, options.dials_members, options.is_backup});
    begun->lanes.back().actor->attach_functor([queue = begun->lanes.back().queue](const caf::error&) { abandon(*queue); });
  }
  begun->options = std::move(options);
  return begun;
}

void client::implementation::meet_cluster(std::function<void(std::optional<error>)> done) {
  struct meeting {
    std::size_t missing;
    std::function<void(std::optional<error>)> done;  // empty once called
  };
  const auto met = std::make_shared<meeting>(meeting{lanes.size(), surely_called(std::move(done))});
  for (auto& lane : lanes)
    caf::anon_send(lane.actor, cluster_awaited{options.connect_timeout, [met, &lane](result<cluster_found> found) {
                                                 if (!met->done) return;  // the lane may be gone by now
                                                 if (found) lane.found = *found;
                                                 if (found && --met->missing != 0) return;
                                                 std::exchange(met->done,
                                                               nullptr)(found ? std::nullopt : std::optional(found.error()));
                                               }});
}

client_channel client::implementation::channel(std::size_t lane, std::chrono::milliseconds usual_timeout, bool is_view_told) {
  const auto& found = lanes[lane].found;
  client_channel plain{.ask_within =
                           [self = weak_from_this(), lane, is_view_told](kv::operation op, std::chrono::milliseconds timeout,
                                                                         client_channel::answered done) {
                             const auto open = self.lock();
                             if (open == nullptr) return done(closed_error());
                             open->submit_on(lane, {std::move(op), timeout, std::move(done), is_view_told});
                           },
                       .run_later =
                           [self = weak_from_this()](duration pause, const std::function<void()>& run) {
                             if (const auto open = self.lock()) open->run_later(pause, run);
                           },
                       .slices = found.slices,
                       .timeout = usual_timeout,
                       .client_id = found.client_id};
  return options.relay_budget != nullptr ? counting_pages(std::move(plain), options.relay_budget) : plain;
}

void client::implementation::shut_down() {
  if (is_ending.exchange(true)) return;
  close();
  for (auto& lane : lanes) {
    const std::lock_guard guard(lane.queue->mutex);
    lane.actor = client_handle();
  }
  own_system.reset();
}

void client::implementation::close() {
  if (is_closing.exchange(true)) return;
  std::vector<kv::operation> last;
  if (own_session != nullptr) last = own_session->close();
  is_shut_down = true;
  for (auto& lane : lanes) {
    // The lock puts the order after every accepted submission, and guards the handle against shut_down(). The order holds no
    // callback, so an actor that has ended runs nothing under the lock when it drops the order.
    const std::lock_guard guard(lane.queue->mutex);
    caf::anon_send(lane.actor, stop_client{std::exchange(last, {}), session_end_timeout});
  }
}

}  // namespace kahuna::client
