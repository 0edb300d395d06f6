// etcd's Election service.
#include <memory>
#include <utility>

#include "core/etcd/key_state.hpp"
#include "ports/etcd/services.hpp"
#include "ports/etcd/wait_queue.hpp"

namespace kahuna::ports::etcd {

namespace {

const status not_leader{grpc_code::unavailable, "election: not leader"};
const status no_leader{grpc_code::unavailable, "election: no leader"};
const status no_key{grpc_code::invalid_argument, "\"leader\" field must be provided"};

void answer_campaign(const call_pointer& call, const campaign_request& wanted, const turn& own) {
  await_turn(call, wanted.name, own, not_leader, [=](const response_header&) {
    call->answer(protobuf::encode(campaign_response{own.header, leader_key{wanted.name, own.key, own.revision, own.lease}}));
  });
}

// Reports each value of each leader while the caller listens.
struct observation : std::enable_shared_from_this<observation> {
  observation(call_pointer by, std::string of) : call(std::move(by)), name(std::move(of)) {}

  void look() {
    if (has_left) return;
    find_first(call, name, [self = shared_from_this()](std::optional<key_value> leader, const response_header& header) {
      if (leader) return self->tell(std::move(*leader), header);
      const auto prefix = self->name + '/';
      self->next({.first = prefix,
                  .range_end = kahuna::etcd::end_of_prefix(prefix),
                  .from = header.revision + 1,
                  .without_deletes = true},
                 [self](const seen_event&) { self->look(); });
    });
  }

  void tell(key_value leader, const response_header& header) {
    auto key = leader.key;
    const auto from = header.revision + 1;
    call->send(protobuf::encode(leader_response{header, std::move(leader)}),
               [self = shared_from_this(), key = std::move(key), from] {
                 self->next({.first = key, .from = from}, [self](seen_event seen) {
                   if (seen.what.type == kahuna::etcd::event_type::deleted || !seen.what.kv) return self->look();
                   seen.header.revision = seen.what.kv->mod_revision;
                   self->tell(std::move(*seen.what.kv), seen.header);
                 });
               });
  }

  void next(kv::etcd_watch_request question, std::function<void(seen_event)> then) {
    if (has_left) return;
    await_event(call, std::move(question), [self = shared_from_this(), then = std::move(then)](seen_event seen) {
      if (!self->has_left) then(std::move(seen));
    });
  }

  const call_pointer call;
  const std::string name;
  bool has_left = false;
};

}  // namespace

void serve_campaign(const call_pointer& call, campaign_request wanted) {
  enter(call, wanted.name, wanted.lease, wanted.value, [call, wanted](const turn& own) {
    if (own.is_new || own.value == wanted.value) return answer_campaign(call, wanted, own);
    // The lease takes part already: only changes its value.
    change_own(call, {wanted.name, own.key, own.revision, own.lease}, &wanted.value, [=](bool is_done, const response_header&) {
      is_done ? answer_campaign(call, wanted, own) : call->end(not_leader);
    });
  });
}

void serve_proclaim(const call_pointer& call, proclaim_request wanted) {
  if (!wanted.leader) return call->end(no_key);
  change_own(call, *wanted.leader, &wanted.value, [call](bool is_done, const response_header& header) {
    is_done ? call->answer(protobuf::encode(kahuna::etcd::empty_response{header})) : call->end(not_leader);
  });
}

void serve_leader(const call_pointer& call, leader_request wanted) {
  find_first(call, wanted.name, [call](std::optional<key_value> leader, const response_header& header) {
    leader ? call->answer(protobuf::encode(leader_response{header, std::move(leader)})) : call->end(no_leader);
  });
}

void serve_observe(const call_pointer& call, std::string) {
  call->listen_once([call](const std::string& message) {
    const auto wanted = protobuf::decode<leader_request>(message);
    if (!wanted) return call->end(refused(kahuna::etcd::failure::malformed));
    const auto watching = std::make_shared<observation>(call, wanted->name);
    call->when_left([watching] { watching->has_left = true; });
    watching->look();
  });
}

void serve_resign(const call_pointer& call, resign_request wanted) {
  if (!wanted.leader) return call->end(no_key);
  change_own(call, *wanted.leader, nullptr, [call](bool, const response_header& header) {
    call->answer(protobuf::encode(kahuna::etcd::empty_response{header}));
  });
}

}  // namespace kahuna::ports::etcd
