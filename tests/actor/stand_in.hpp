// For actors of tests that stand in for those of a node.
#pragma once

#include <utility>

#include "actors/post.hpp"

namespace kahuna::actors {

// As on_each(), but it ignores the messages that have no handler.
template <class Message, class... Handlers>
auto on_some(Handlers... handlers) {
  return on_each<Message>(std::move(handlers)..., [](const auto&) {});
}

}  // namespace kahuna::actors
