// Sends and receives the messages of actors/interfaces.hpp.
//
// CAF compiles about 65 functions for each type of message that a file sends. So each actor takes one variant, and only
// post.cpp sends it.
#pragma once

#include <optional>
#include <type_traits>
#include <utility>
#include <variant>

#include "actors/interfaces.hpp"
#include "core/base/overloaded.hpp"
#include "core/base/time.hpp"

namespace kahuna::actors {

// `from` is nullptr for a sender that is no actor. A message with a delay needs a sender, whose clock measures the delay.
template <class Message>
void enqueue_message(caf::local_actor* from, caf::abstract_actor& to, Message& message, std::optional<duration> delay);

// An empty handle drops the message.
template <class Message, class... Requests>
void post(caf::local_actor* from, const caf::typed_actor<caf::reacts_to<Message>, Requests...>& to,
          std::type_identity_t<Message> message, std::optional<duration> delay = std::nullopt) {
  if (to) enqueue_message(from, *caf::actor_cast<caf::abstract_actor*>(to), message, delay);
}

template <class Message, class... Requests>
void post(const caf::typed_actor<caf::reacts_to<Message>, Requests...>& to, std::type_identity_t<Message> message) {
  post(nullptr, to, std::move(message));
}

template <class Message, class Self>
void post_to_self(Self* self, std::type_identity_t<Message> message, std::optional<duration> delay = std::nullopt) {
  // A broker has no signatures.
  if constexpr (!std::is_same_v<typename Self::signatures, caf::none_t>)
    static_assert(caf::detail::tl_contains<typename Self::signatures, caf::reacts_to<Message>>::value);
  enqueue_message(self, *self, message, delay);
}

// Calls `work` at once if the mailbox is empty. Otherwise the actor gets one `drain` after the messages that wait, so that
// their outputs go together. Its handler must reset `is_drain_sent`.
template <class Message, class Self>
void drain_after_mailbox(Self* self, void (*work)(Self*)) {
  if (self->state.is_drain_sent) return;
  if (self->mailbox().size() == 0) return work(self);
  self->state.is_drain_sent = true;
  post_to_self<Message>(self, drain{});
}

// Makes CAF's handler of a variant from the handlers of its alternatives. It does not compile if one is missing.
template <class Message, class... Handlers>
auto on_each(Handlers... handlers) {
  return [all = overloaded{std::move(handlers)...}](Message& message) { std::visit(all, message); };
}

}  // namespace kahuna::actors
