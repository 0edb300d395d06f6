#include "actors/post.hpp"

namespace kahuna::actors {

template <class Message>
void enqueue_message(caf::local_actor* from, caf::abstract_actor& to, Message& message, std::optional<duration> delay) {
  auto element = caf::make_mailbox_element(from != nullptr ? from->ctrl() : nullptr, caf::make_message_id(), caf::no_stages,
                                           std::move(message));
  if (from == nullptr) return to.enqueue(std::move(element), nullptr);
  if (!delay) return to.enqueue(std::move(element), from->context());
  from->clock().schedule_message(from->clock().now() + *delay, caf::strong_actor_ptr(to.ctrl()), std::move(element));
}

// NOLINTBEGIN(bugprone-macro-parentheses): the names of classes can't have any.
#define KAHUNA_COMPILE_MESSAGE(name) \
  KAHUNA_COMPILE_VARIANT(name)       \
  template void enqueue_message(caf::local_actor*, caf::abstract_actor&, name&, std::optional<duration>);
// NOLINTEND(bugprone-macro-parentheses)

KAHUNA_COMPILE_MESSAGE(gateway_message)
KAHUNA_COMPILE_MESSAGE(partition_message)
KAHUNA_COMPILE_MESSAGE(raft_peer_message)
KAHUNA_COMPILE_MESSAGE(data_keeper_message)
KAHUNA_COMPILE_MESSAGE(compactor_message)
KAHUNA_COMPILE_MESSAGE(transaction_manager_message)
KAHUNA_COMPILE_MESSAGE(log_writer_message)
KAHUNA_COMPILE_MESSAGE(log_disk_message)
KAHUNA_COMPILE_MESSAGE(link_message)
KAHUNA_COMPILE_MESSAGE(confirmer_message)
KAHUNA_COMPILE_MESSAGE(cluster_message)
KAHUNA_COMPILE_MESSAGE(replica_host_message)

}  // namespace kahuna::actors
