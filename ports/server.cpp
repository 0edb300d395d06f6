#include "ports/server.hpp"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <ctime>
#include <utility>

#include "ports/answer_head.hpp"

namespace kahuna::ports {

namespace {

// Lower numbers are listening sockets.
constexpr std::uint64_t first_connection = 1024;

// Connections accepted in a row, before other events.
constexpr int taken_in_a_row = 64;

constexpr std::chrono::milliseconds look_interval{250};

// A machine that has vanished sends nothing, not even a reset. Its connections end after 30 s without an acknowledgement.
// Accepted sockets inherit these options.
void detect_vanished_callers(int listening) {
  const auto set = [listening](int level, int name, int value) { ::setsockopt(listening, level, name, &value, sizeof value); };
  set(SOL_SOCKET, SO_KEEPALIVE, 1);
  set(IPPROTO_TCP, TCP_KEEPIDLE, 15);
  set(IPPROTO_TCP, TCP_KEEPINTVL, 5);
  set(IPPROTO_TCP, TCP_USER_TIMEOUT, 30'000);
}

std::string address_of(int socket) {
  sockaddr_storage address{};
  socklen_t size = sizeof address;
  char host[NI_MAXHOST];
  auto* plain = reinterpret_cast<sockaddr*>(&address);
  const bool is_known = ::getpeername(socket, plain, &size) == 0 &&
                        ::getnameinfo(plain, size, host, sizeof host, nullptr, 0, NI_NUMERICHOST) == 0;
  return is_known ? host : "";
}

}  // namespace

server::server(event_loop& loop, event_log& events, server_options options, server_group& group, std::size_t index)
    : loop_(loop),
      events_(events),
      options_(std::move(options)),
      group_(group),
      is_first_(index == 0),
      places_(options_.connections_max / group.servers.size()),
      taker_(options_.kept_free),
      next_number_(first_connection) {
  group.servers[index] = this;
  loop_.handle_by([this](std::uint64_t number, std::uint32_t happened) { handle(number, happened); });
}

server::~server() {
  loop_.handle_by(nullptr);
  is_here_.reset();
  for (const auto& [number, one] : connections_) one->close();
  connections_.clear();
}

void server::listen(std::vector<messages::listener> listening, const conversation_maker& converse) {
  for (auto& listener : listening) {
    if (is_first_) detect_vanished_callers(listener.socket);
    if (is_first_ && !loop_.watch(listener.socket, EPOLLIN, listening_.size()))
      events_.write(severity::error, "the http port is not served", {{"address", listener.address}});
    listening_.push_back(std::move(listener));
    protocols_.push_back(converse);
  }
}

void server::handle(std::uint64_t number, std::uint32_t events) {
  if (number < first_connection) {
    if (number < listening_.size()) on_connections(number);
    return;
  }
  if (const auto found = connections_.find(number); found != connections_.end()) found->second->handle(events);
}

void server::close_port(std::size_t port) {
  if (const int socket = std::exchange(listening_[port].socket, -1); is_first_ && socket >= 0) ::close(socket);
}

// A balancer passes a refused connection on to another node, and its client notices nothing.
void server::close_ports_if_leaving() {
  if (!is_first_ || !is_leaving()) return;
  for (std::size_t port = 0; port < listening_.size(); ++port) {
    if (!protocols_[port] || listening_[port].socket < 0) continue;
    close_port(port);
    events_.write(severity::info, "port closed",
                  {{"address", listening_[port].address}, {"reason", "this node is drained, or is stopping"}});
  }
}

void server::on_connections(std::size_t port) {
  close_ports_if_leaving();
  for (int i = 0; i < taken_in_a_row && listening_[port].socket >= 0; ++i) {
    const auto taken = taker_.take(listening_[port].socket);
    if (taken.was_closed) continue;
    if (taken.socket < 0) return;
    auto& chosen = choose_server();
    ++chosen.dealt_;
    if (&chosen == this)
      adopt(taken.socket, port);
    else
      chosen.post([&chosen, socket = taken.socket, port] { chosen.adopt(socket, port); });
  }
}

// Servers with equal numbers take turns, so that a full port closes the idle connections of all of them.
server& server::choose_server() {
  const auto& all = group_.servers;
  const auto first = chosen_ = (chosen_ + 1) % all.size();
  for (std::size_t i = 1; i < all.size(); ++i)
    if (const auto next = (first + i) % all.size(); all[next]->dealt_ < all[chosen_]->dealt_) chosen_ = next;
  return *all[chosen_];
}

void server::adopt(int socket, std::size_t port) {
  if (is_draining_ || (connections_.size() >= places_ && !make_place())) {
    --dealt_;
    ::close(socket);
    return;
  }
  const auto& from = listening_[port];
  const int on = 1;
  ::setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  caller who;
  who.address = address_of(socket);
  who.is_trusted = options_.certificates == nullptr || options_.is_plain_allowed;
  who.is_private = from.is_loopback;
  const auto speaks = options_.certificates == nullptr                ? speech::plain
                      : options_.is_plain_allowed || from.is_loopback ? speech::either
                                                                      : speech::tls;
  const auto number = next_number_++;
  connection_keeper& keeper = *this;
  auto& made = connections_[number];
  made = std::make_unique<connection>(keeper, number, socket, speaks, std::move(who), protocols_[port]);
  if (!loop_.watch(socket, made->events(), number)) return made->close();
  if (look_ == nullptr) look_ = loop_.after(look_interval, [this] { look_at_times(); });
  made->handle(EPOLLIN);  // the request has usually arrived already
}

// Closes the connection that waited longest for its caller. A caller whose request has arrived is not waited for, although many
// new connections may be taken before it is read. Streams may take all places, since one whose caller reads slowly does not
// count as being served: then one connection more is taken, and told to retry. False: that one has been taken.
bool server::make_place() {
  for (auto reads_left = waiting_.size(); !waiting_.empty();) {
    auto& oldest = *waiting_.front();
    if (reads_left != 0 && oldest.has_unread()) {
      --reads_left;
      oldest.handle(EPOLLIN);
    }
    const bool is_waited_for = !waiting_.empty() && waiting_.front() == &oldest;
    if (!is_waited_for && !oldest.is_over()) continue;
    const auto number = oldest.number();
    if (!oldest.is_over()) note_eviction();
    oldest.close();
    connections_.erase(number);
    return true;
  }
  const auto buried = std::erase_if(connections_, [](const auto& entry) { return entry.second->is_over(); });
  return buried != 0 || connections_.size() <= places_;
}

void server::note_eviction() {
  const std::lock_guard guard(group_.mutex);
  ++group_.evictions;
  const auto now = connection::clock::now();
  if (group_.eviction_noted && now - *group_.eviction_noted < std::chrono::minutes(1)) return;
  group_.eviction_noted = now;
  events_.write(severity::warn, "http port full",
                {{"connections", std::to_string(options_.connections_max)},
                 {"closed", std::to_string(group_.evictions)},
                 {"reason", "idle connections are closed to make room for new ones; raise the limit on open files"}});
}

void server::look_at_times() {
  close_ports_if_leaving();
  const auto now = connection::clock::now();
  // A connection that closes is erased in a later turn.
  for (const auto& [number, one] : connections_) one->look(now);
  // Short requests that were under way have had the time between two looks.
  if (const bool is_closed = !why_closed().empty(); std::exchange(was_closed_, is_closed) && is_closed)
    for (const auto& [number, one] : connections_) one->send_away();
  look_ = connections_.empty() ? nullptr : loop_.after(look_interval, [this] { look_at_times(); });
}

void server::drain() {
  if (std::exchange(is_draining_, true)) return;
  for (std::size_t port = 0; port < listening_.size(); ++port) close_port(port);
  for (const auto& one : doors_) one->drain();
  look_at_times();
}

bool server::is_busy() const {
  return std::any_of(connections_.begin(), connections_.end(), [](const auto& entry) { return entry.second->is_busy(); });
}

admission server::admit(const request& head, bool is_over_tls) {
  admission admitted;
  if (is_preflight(head)) {
    admitted.added = preflight_fields(options_.origins, head);
    admitted.refused = check_origin(options_.origins, head, is_over_tls);
    return admitted;
  }
  for (const auto& one : doors_) {
    if (!one->takes(head)) continue;
    admitted.by = one.get();
    admitted.body_bytes_max = one->body_bytes_max(head);
    if (one->is_for_any_site(head)) return admitted;
    admitted.added = sharing_fields(options_.origins, head);
    one->add_common_fields(admitted.added);
    admitted.refused = check_origin(options_.origins, head, is_over_tls);
    if (auto why = why_closed(); !admitted.refused && !why.empty() && !one->serves_while_closed())
      admitted.refused = refusal{503, std::move(why), true};
    if (!admitted.refused && !has_place())
      admitted.refused = refusal{503, "this node serves its maximum number of requests; retry"};
    return admitted;
  }
  admitted.refused = refusal{404, "there is no " + head.path() + " here" + options_.why_missing};
  return admitted;
}

bool server::has_place() const { return connections_.size() - waiting_.size() < places_ - places_ / 8; }

void server::report(const served_call& call) {
  if (options_.served) options_.served(call);
  if (call.failed && options_.failed) options_.failed(*call.failed);
}

void server::count_conversations(int change) {
  if (options_.count_conversations) options_.count_conversations(change);
}

void server::count(const door* by, int status) {
  if (options_.answered) options_.answered(by != nullptr ? by->name() : "none", status);
}

// Pages cannot send such a call without permission, and other callers may name any host. Calls sent by a page are refused.
door* server::find_for_rpc(const request& head) {
  if (head.head.find("Origin") || head.head.find("Sec-Fetch-Site")) return nullptr;
  for (const auto& one : doors_)
    if (one->takes_rpc(head)) return one.get();
  return nullptr;
}

bool server::hold_body_bytes(std::ptrdiff_t bytes) {
  return (group_.held_bytes += static_cast<std::size_t>(bytes)) <= options_.held_bytes_max;
}

bool server::has_memory_to_spare() const {
  const auto& budget = options_.memory;
  return group_.held_bytes < options_.held_bytes_max / 2 && (budget == nullptr || budget->used() < budget->bytes_max() / 2);
}

std::string_view server::date() {
  const auto now = static_cast<std::int64_t>(std::time(nullptr));
  if (now != date_second_) date_ = http_date(date_second_ = now);
  return date_;
}

void server::failed(const door& by, std::string_view reason) {
  // Logged at most once a second, since a failing request may be repeated.
  const auto now = connection::clock::now();
  if (now - failure_noted_ < std::chrono::seconds(1)) return;
  failure_noted_ = now;
  events_.write(severity::error, "an http request failed", {{"door", std::string(by.name())}, {"reason", std::string(reason)}});
}

void server::want(const connection& who, std::uint32_t events) { loop_.change(who.socket(), events, who.number()); }

void server::post(std::function<void()> what) {
  loop_.post([here = std::weak_ptr(is_here_), what = std::move(what)] {
    if (here.lock() != nullptr) what();
  });
}

void server::flush_soon(std::uint64_t number) {
  answered_.push_back(number);
  if (answered_.size() == 1) post([this] { flush_answered(); });
}

// The cluster answers in batches. Sending runs much of the kernel's code and often wakes the caller, which leaves the
// processor's caches cold. So all answers of a batch are made first, and are then sent in a row.
void server::flush_answered() {
  std::vector<connection*> all;
  all.reserve(answered_.size());
  for (const auto number : answered_)
    if (const auto found = connections_.find(number); found != connections_.end()) all.push_back(found->second.get());
  answered_.clear();
  for (auto* one : all) one->flush();
  for (auto* one : all) one->on_flushed();
}

void server::bury(std::uint64_t number) {
  --dealt_;
  if (is_here_ != nullptr) post([this, number] { connections_.erase(number); });
}

// Uses renewed certificates from the next connection on.
std::unique_ptr<security::web_channel> server::make_channel() {
  auto newest = options_.certificates->current();
  if (web_context_ == nullptr || web_context_->own() != newest)
    if (auto made = security::web_context::make(std::move(newest))) web_context_ = std::move(made);
  return web_context_ != nullptr ? std::make_unique<security::web_channel>(web_context_) : nullptr;
}

bool server::is_outdated(const security::web_channel& tls) const {
  return tls.context().own() != options_.certificates->current();
}

}  // namespace kahuna::ports
