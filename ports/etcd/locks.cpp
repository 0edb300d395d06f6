// etcd's Lock service.
#include "ports/etcd/services.hpp"
#include "ports/etcd/wait_queue.hpp"

namespace kahuna::ports::etcd {

void serve_lock(const call_pointer& call, lock_request wanted) {
  enter(call, wanted.name, wanted.lease, {}, [call, name = wanted.name](const turn& own) {
    await_turn(call, name, own, {grpc_code::unavailable, "mutex: session is expired"},
               [call, own](const response_header& header) { call->answer(protobuf::encode(lock_response{header, own.key})); });
  });
}

void serve_unlock(const call_pointer& call, unlock_request wanted) {
  kahuna::etcd::delete_range_request order{wanted.key, {}, false};
  call->ask(kv::etcd_write_request{kv::etcd_method::delete_range, protobuf::encode(order)},
            [call](const kv::etcd_response& told) {
              call->answer(protobuf::encode(kahuna::etcd::empty_response{call->header_of(told)}));
            });
}

}  // namespace kahuna::ports::etcd
