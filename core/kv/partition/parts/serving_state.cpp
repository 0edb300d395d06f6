#include "core/kv/partition/parts/serving_state.hpp"

#include <utility>

namespace kahuna::kv {

void serving_state::on_role(const raft::role_change& role) {
  is_leader_ = role.role == raft::role_kind::leader;
  term_ = role.term;
  no_op_index_ = role.no_op_index;
  is_handing_over_ = false;
}

void serving_state::continue_later(const partition_request* request) {
  is_unfinished_ = true;
  if (request == nullptr) return;
  context_.memory.hold(bytes_while_waiting(*request));
  waiting_.push_front(*request);
}

void serving_state::drop_long_work() {
  is_unfinished_ = false;
  paused_for_ = 0;
}

void serving_state::wait(partition_request request) {
  context_.memory.hold(bytes_while_waiting(request));
  waiting_.push_back(std::move(request));
}

partition_request serving_state::take_first() {
  auto request = std::move(waiting_.front());
  waiting_.pop_front();
  context_.memory.let_go(bytes_while_waiting(request));
  return request;
}

}  // namespace kahuna::kv
