// etcd's Lease service.
#include <algorithm>
#include <memory>
#include <utility>

#include "client/internal/machine.hpp"
#include "core/etcd/key_state.hpp"
#include "ports/etcd/services.hpp"

namespace kahuna::ports::etcd {

namespace {

using kv::etcd_method;
namespace messages = kahuna::etcd;

constexpr int revocations_max = 5;
constexpr std::uint64_t named_keys_max = 64;
// Of a stream. Further ones wait in its connection, where the server counts their memory.
constexpr std::size_t renewals_under_way_max = 256;

std::int64_t random_id() { return static_cast<std::int64_t>(client::random_number() >> 1 | 1); }

// Returns the range of the longest prefix that two keys share.
messages::delete_range_request range_around(const std::string& first, const std::string& last) {
  const std::string prefix(first.begin(), std::ranges::mismatch(first, last).in1);
  return {prefix.empty() ? std::string(1, '\0') : prefix, messages::end_of_prefix(prefix), false};
}

// Revoking a lease deletes its keys, which needs the right to write each of them. So the request names the keys, and is
// repeated if others were added meanwhile. Many keys are named by their shared prefix, unless the user lacks the right to it.
void revoke(const call_pointer& call, std::int64_t id, int tries, bool may_abridge) {
  const auto question = protobuf::encode(messages::lease_request{id, true, may_abridge ? named_keys_max : 0, true});
  call->submit(
      kv::etcd_read_request{etcd_method::lease_time_to_live, question, 0, {}}, [=](const result<kv::etcd_response>& told) {
        if (!told && may_abridge && told.error().code == errc::permission_denied) return revoke(call, id, tries, false);
        if (!told) return call->fail(told.error());
        auto known = protobuf::decode<messages::lease_time_to_live_response>(told->message.view());
        if (!known) return call->fail({errc::internal, "cannot decode the keys of a lease"});
        const bool is_abridged = known->is_abridged && known->keys.size() == 2;
        const auto order = is_abridged
                               ? messages::lease_revoke_request{id, {}, range_around(known->keys.front(), known->keys.back())}
                               : messages::lease_revoke_request{id, std::move(known->keys)};
        call->submit(kv::etcd_write_request{etcd_method::lease_revoke, protobuf::encode(order)},
                     [=](const result<kv::etcd_response>& done) {
                       if (done) return call->answer(call->with_header(*done));
                       if (is_abridged && done.error().code == errc::permission_denied) return revoke(call, id, tries, false);
                       const bool is_outdated = messages::failure_of(done.error()) == messages::failure::not_all_keys_named;
                       if (is_outdated && tries < revocations_max) return revoke(call, id, tries + 1, may_abridge);
                       call->fail(done.error());
                     });
      });
}

// Answers each message of the stream. Ends once the caller sends no more and all are answered.
struct renewals : std::enable_shared_from_this<renewals> {
  explicit renewals(call_pointer by) : call(std::move(by)) {}

  void listen() {
    call->listen([self = shared_from_this()](std::optional<std::string> message) { self->take(std::move(message)); });
  }

  void take(std::optional<std::string> message) {
    if (!message) {
      is_ending = true;
      return end_if_done();
    }
    if (++open == renewals_under_way_max) call->listen({});
    call->submit(kv::etcd_read_request{etcd_method::lease_keep_alive, std::move(*message), 0, {}},
                 [self = shared_from_this()](const result<kv::etcd_response>& told) {
                   const bool was_paused = self->open-- == renewals_under_way_max;
                   if (!told) return self->call->fail(told.error());
                   self->call->send(self->call->with_header(*told));
                   if (was_paused) self->listen();
                   self->end_if_done();
                 });
  }

  void end_if_done() {
    if (is_ending && open == 0) call->end();
  }

  const call_pointer call;
  std::size_t open = 0;
  bool is_ending = false;
};

}  // namespace

void serve_lease_grant(const call_pointer& call, messages::lease_grant_request asked) {
  if (asked.id == 0) asked.id = random_id();
  call->relay(kv::etcd_write_request{etcd_method::lease_grant, protobuf::encode(asked)});
}

void serve_lease_revoke(const call_pointer& call, messages::lease_request asked) { revoke(call, asked.id, 1, true); }

// Only etcd's own fields are passed on.
void serve_lease_time_to_live(const call_pointer& call, messages::lease_request asked) {
  const auto question = protobuf::encode(messages::lease_request{asked.id, asked.keys});
  call->relay(kv::etcd_read_request{etcd_method::lease_time_to_live, question, 0, {}});
}

void serve_lease_keep_alive(const call_pointer& call, std::string) { std::make_shared<renewals>(call)->listen(); }

}  // namespace kahuna::ports::etcd
