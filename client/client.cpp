#include "client/client.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "client/internal/client_implementation.hpp"
#include "client/internal/session_state.hpp"

namespace kahuna::client {

result<client> client::connect(client_options options) {
  auto begun = implementation::start(std::move(options));
  if (!begun) return begun.error();
  auto waiting = (*begun)->blocking(call_limit::within((*begun)->options.connect_timeout, false));
  // The callback keeps the lanes alive, since it may run after this call has given up.
  auto failure = waiting.wait_for<std::optional<error>>([&](auto done) {
    (*begun)->meet_cluster([kept = *begun, done](std::optional<error> why) { done(std::move(why)); });
  });
  if (failure) {
    (*begun)->shut_down();
    return std::move(*failure);
  }
  (*begun)->make_session();
  return client(std::move(*begun));
}

void client::submit_connect(client_options options, std::function<void(result<client>)> done) {
  if (options.system == nullptr)
    return done(error{errc::invalid_argument, "a client that connects without waiting lives in the program's actor system; give client_options::system"});
  auto begun = implementation::start(std::move(options));
  if (!begun) return done(begun.error());
  (*begun)->meet_cluster([it = *begun, done = std::move(done)](std::optional<error> failure) {
    if (failure) return done(std::move(*failure));
    it->make_session();
    done(client(it));
  });
}

client::client(std::shared_ptr<implementation> implementation)
    : implementation_(std::move(implementation)), timeout_(implementation_->options.timeout) {}
client::client(client&&) noexcept = default;
client& client::operator=(client&& other) noexcept {
  std::swap(implementation_, other.implementation_);
  std::swap(timeout_, other.timeout_);
  std::swap(is_borrowed_, other.is_borrowed_);
  return *this;
}
client::~client() {
  if (implementation_ == nullptr) return;
  if (implementation_->made_in.is_inherited())
    keep_for_good(std::move(implementation_));
  else if (!is_borrowed_)
    implementation_->shut_down();
}

void client::close() {
  if (!implementation_->made_in.is_inherited()) implementation_->close();
}

client client::borrow(std::chrono::milliseconds timeout) const {
  client borrowed(implementation_);
  borrowed.timeout_ = timeout.count() > 0 ? std::min(timeout, implementation::timeout_max) : timeout_;
  borrowed.is_borrowed_ = true;
  return borrowed;
}

routing::hash_slices client::slices() const { return implementation_->lanes.front().found.slices; }

result<kv::set_response> client::set(kv::set_request request) {
  return implementation_->call(timeout_, std::move(request));
}
result<kv::get_response> client::get(kv::get_request request) {
  return implementation_->call(timeout_, std::move(request));
}
result<kv::exists_response> client::exists(kv::exists_request request) {
  return implementation_->call(timeout_, std::move(request));
}
result<kv::delete_response> client::erase(kv::delete_request request) {
  return implementation_->call(timeout_, std::move(request));
}
result<kv::extend_response> client::extend(kv::extend_request request) {
  return implementation_->call(timeout_, std::move(request));
}
result<kv::add_response> client::add(kv::add_request request) {
  return implementation_->call(timeout_, std::move(request));
}

namespace {

// All under way at once; the answers in the order of the requests.
template <class Request>
std::vector<result<typename Request::response_type>> call_many(client& asked, std::vector<Request> requests, blocking_call waiting) {
  std::vector<std::future<kv::operation_response>> answers;
  answers.reserve(requests.size());
  for (auto& request : requests)
    answers.push_back(answer_of<kv::operation_response>([&](auto done) { asked.submit(std::move(request), std::move(done)); }));
  std::vector<result<typename Request::response_type>> results;
  results.reserve(answers.size());
  for (auto& answer : answers) results.push_back(answer_as<typename Request::response_type>(waiting.take(std::move(answer))));
  return results;
}

}  // namespace

std::vector<result<kv::set_response>> client::set_many(std::vector<kv::set_request> requests) {
  return call_many(*this, std::move(requests), implementation_->blocking(call_limit::per_step(timeout_, true)));
}

std::vector<result<kv::get_response>> client::get_many(std::vector<kv::get_request> requests) {
  for (const auto space : {kv::durability::persistent, kv::durability::etcd}) {
    auto present = requests | std::views::filter([&](const auto& one) { return one.space == space && !kv::is_of_history(one); });
    const auto keys = present | std::views::transform(&kv::get_request::key) | std::ranges::to<std::vector>();
    if (keys.size() < 2) continue;
    const auto moment = implementation_->wait_for_read<result<timestamp>>(timeout_, [&](auto done) { submit_clock_of(keys, space, std::move(done)); });
    if (!moment) return std::vector<result<kv::get_response>>(requests.size(), moment.error());
    for (auto& one : present) one.as_of = *moment;
  }
  return call_many(*this, std::move(requests), implementation_->blocking(call_limit::per_step(timeout_, false)));
}

std::optional<error> client::visit_bucket(const std::string& bucket, const std::function<bool(const kv::listed_key&)>& visit,
                                          kv::durability space) {
  const auto reading = implementation_->read(timeout_, {list_kind::bucket, bucket, {.space = space}});
  for (;;) {
    const auto page = implementation_->wait_for_read<result<std::vector<kv::listed_key>>>(timeout_, [&](auto done) { reading->next(std::move(done)); });
    if (!page) return page.error();
    if (page->empty()) return std::nullopt;
    for (const auto& item : *page)
      if (!visit(item)) return std::nullopt;
  }
}

result<key_list> client::get_by_bucket(const std::string& bucket, list_options options) {
  return implementation_->wait_for_read<result<key_list>>(timeout_, [&](auto done) { submit_list({list_kind::bucket, bucket, std::move(options)}, std::move(done)); });
}

result<key_list> client::scan_by_prefix(const std::string& prefix, list_options options) {
  return implementation_->wait_for_read<result<key_list>>(timeout_, [&](auto done) { submit_list({list_kind::scan, prefix, std::move(options)}, std::move(done)); });
}

std::shared_ptr<prefix_reading> client::read_prefix(std::string prefix, list_options options) {
  return implementation_->read(timeout_, {list_kind::scan, std::move(prefix), std::move(options)});
}

void client::submit(kv::operation op, std::function<void(kv::operation_response)> done) {
  implementation_->submit({std::move(op), timeout_, std::move(done)});
}

void client::submit(kv::operation op, const submit_options& how, std::function<void(kv::operation_response)> done) {
  const auto timeout = how.timeout.count() != 0 ? how.timeout : timeout_;
  implementation_->submit({std::move(op), timeout, std::move(done), false, how.origin});
}

void client::submit_list(list_query query, std::function<void(result<key_list>)> done) {
  implementation_->submit_list(timeout_, std::move(query), std::move(done));
}

}  // namespace kahuna::client
