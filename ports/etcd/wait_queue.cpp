#include "ports/etcd/wait_queue.hpp"

#include <chrono>
#include <memory>
#include <utility>

#include "client/internal/machine.hpp"
#include "core/base/text/formatted.hpp"

namespace kahuna::ports::etcd {

namespace {

using kv::etcd_method;
namespace messages = kahuna::etcd;

constexpr std::int64_t own_lease_ttl = 60;  // seconds, as etcd's
constexpr std::uint32_t wait_ms = 45'000;
constexpr std::chrono::milliseconds pause{200};

messages::range_request first_below(const std::string& prefix) {
  return {.key = prefix,
          .range_end = messages::end_of_prefix(prefix),
          .limit = 1,
          .sort_order = messages::sort_order::ascend,
          .sort_target = messages::sort_target::create};
}

messages::compare created_by(const std::string& key, std::int64_t revision) {
  return {.target = messages::compare_target::create, .key = key, .create_revision = revision};
}

void run(const call_pointer& call, const messages::txn_request& txn,
         std::function<void(messages::txn_response, response_header)> then) {
  call->ask(kv::etcd_write_request{etcd_method::txn, protobuf::encode(txn)},
            [call, then = std::move(then)](const kv::etcd_response& told) {
              auto answer = protobuf::decode<messages::txn_response>(told.message.view());
              if (!answer) return call->fail({errc::internal, "cannot decode the answer to a txn"});
              then(std::move(*answer), call->header_of(told));
            });
}

// `is_in_queue`: the call has made its key. If it failed now, that key would keep all others waiting, so the read is repeated.
void read(const call_pointer& call, const messages::range_request& range, bool is_in_queue,
          std::function<void(messages::range_response, response_header)> then) {
  call->submit(kv::etcd_read_request{etcd_method::range, protobuf::encode(range), 0, {}},
               [=, then = std::move(then)](const result<kv::etcd_response>& told) {
                 if (!told && is_in_queue && is_retryable(told.error().code))
                   return call->after(pause, [=] { read(call, range, true, then); });
                 if (!told) return call->fail(told.error());
                 auto answer = protobuf::decode<messages::range_response>(told->message.view());
                 if (!answer) return call->fail({errc::internal, "cannot decode the answer to a range"});
                 then(std::move(*answer), call->header_of(*told));
               });
}

void enter_with(const call_pointer& call, const std::string& name, std::int64_t lease, const std::string& value,
                std::function<void(turn)> then) {
  const auto key = formatted("{}/{:x}", name, static_cast<std::uint64_t>(lease));
  messages::txn_request txn;
  txn.compare.push_back(created_by(key, 0));
  txn.success.emplace_back().request_put = messages::put_request{.key = key, .value = value, .lease = lease};
  txn.failure.emplace_back().request_range = messages::range_request{.key = key};
  run(call, txn, [key, lease, then = std::move(then)](messages::txn_response answer, const response_header& header) {
    turn own{key, lease, header.revision, {}, answer.succeeded, header};
    if (!answer.succeeded && !answer.responses.empty() && answer.responses.front().response_range) {
      auto& kvs = answer.responses.front().response_range->kvs;
      if (!kvs.empty()) {
        own.revision = kvs.front().create_revision;
        own.value = std::move(kvs.front().value);
      }
    }
    then(std::move(own));
  });
}

void erase(const call_pointer& call, const std::string& key) {
  call->submit(
      kv::etcd_write_request{etcd_method::delete_range, protobuf::encode(messages::delete_range_request{key, {}, false})},
      [](const result<kv::etcd_response>&) {});
}

struct waiting_turn : std::enable_shared_from_this<waiting_turn> {
  // Waits for the youngest of the older keys: the holders of the others do the same.
  void look() {
    if (has_left) return;
    auto range = first_below(prefix);
    range.sort_order = messages::sort_order::descend;
    range.max_create_revision = own.revision - 1;
    read(call, range, true, [self = shared_from_this()](const messages::range_response& older, const response_header& header) {
      if (self->has_left) return;
      if (older.kvs.empty()) return self->check(header);
      kv::etcd_watch_request question{.first = older.kvs.front().key, .from = header.revision + 1, .without_puts = true};
      await_event(self->call, std::move(question), [self](const seen_event&) { self->look(); });
    });
  }

  // The lease may have ended while this caller waited.
  void check(const response_header& reached) {
    read(call, {.key = own.key}, true,
         [self = shared_from_this(), reached](const messages::range_response& found, const response_header&) {
           if (self->has_left) return;
           found.kvs.empty() ? self->call->end(self->if_expired) : self->finish(reached);
         });
  }

  void finish(const response_header& header) {
    is_done = true;
    then(header);
  }

  call_pointer call;
  std::string prefix;
  turn own;
  std::function<void(response_header)> then;
  status if_expired;
  bool has_left = false;
  bool is_done = false;
};

}  // namespace

void enter(const call_pointer& call, const std::string& name, std::int64_t lease, const std::string& value,
           std::function<void(turn)> then) {
  if (lease != 0) return enter_with(call, name, lease, value, std::move(then));
  const auto drawn = static_cast<std::int64_t>(client::random_number() >> 1 | 1);
  call->ask(
      kv::etcd_write_request{etcd_method::lease_grant, protobuf::encode(messages::lease_grant_request{own_lease_ttl, drawn})},
      [=, then = std::move(then)](const kv::etcd_response&) { enter_with(call, name, drawn, value, then); });
}

void await_turn(const call_pointer& call, const std::string& name, const turn& own, status if_expired,
                std::function<void(response_header)> then) {
  auto waiting = std::make_shared<waiting_turn>();
  waiting->call = call;
  waiting->prefix = name + '/';
  waiting->own = own;
  waiting->if_expired = std::move(if_expired);
  waiting->then = std::move(then);
  call->when_left([waiting] {
    waiting->has_left = true;
    if (!waiting->is_done) erase(waiting->call, waiting->own.key);
  });
  waiting->look();
}

void change_own(const call_pointer& call, const leader_key& own, const std::string* value,
                std::function<void(bool, response_header)> then) {
  messages::txn_request txn;
  txn.compare.push_back(created_by(own.key, own.revision));
  auto& change = txn.success.emplace_back();
  if (value != nullptr)
    change.request_put = messages::put_request{.key = own.key, .value = *value, .lease = own.lease};
  else
    change.request_delete_range = messages::delete_range_request{own.key, {}, false};
  run(call, txn, [then = std::move(then)](const messages::txn_response& answer, const response_header& header) {
    then(answer.succeeded, header);
  });
}

void find_first(const call_pointer& call, const std::string& name,
                std::function<void(std::optional<key_value>, response_header)> then) {
  read(call, first_below(name + '/'), false,
       [then = std::move(then)](messages::range_response found, const response_header& header) {
         then(found.kvs.empty() ? std::nullopt : std::optional(std::move(found.kvs.front())), header);
       });
}

void await_event(const call_pointer& call, kv::etcd_watch_request question, std::function<void(seen_event)> then) {
  if (call->is_over()) return;
  question.wait_ms = wait_ms;
  if (question.watch == 0) question.watch = client::random_number();
  call->submit(question, [=, then = std::move(then)](const result<kv::etcd_response>& told) mutable {
    if (!told) {
      if (!is_retryable(told.error().code)) return call->fail(told.error());
      // No event is lost: the request is repeated from the same revision.
      return call->after(pause, [=] { await_event(call, question, then); });
    }
    if (told->compacted != 0) return call->end(refused(messages::failure::compacted));
    auto events = protobuf::decode<messages::watch_response>(told->message.view());
    if (events && !events->events.empty()) {
      call->forget_wait(question.watch);
      return then({std::move(events->events.front()), call->header_of(*told)});
    }
    question.from = std::max(question.from, told->revision + 1);
    await_event(call, std::move(question), std::move(then));
  });
}

}  // namespace kahuna::ports::etcd
