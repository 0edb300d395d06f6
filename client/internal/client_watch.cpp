// Creates watches, which do not keep their client alive.
#include <utility>

#include "client/internal/client_implementation.hpp"
#include "client/internal/machine.hpp"
#include "client/internal/watch_state.hpp"

namespace kahuna::client {

namespace {

// One connection, on which later requests replace earlier ones.
template <class Implementation>
std::shared_ptr<watch::state> begin_watch(Implementation& client, watch_query query, watch::state::taker taken) {
  auto channel = client.channel(client.choose_lane(), client.options.timeout, true);
  watch_core core(std::move(query), channel.slices, random_number());
  auto state = std::make_shared<watch::state>(std::move(core), std::move(channel));
  if (client.made_in.is_inherited())
    state->refuse(inherited_error(), std::move(taken));
  else
    state->start(std::move(taken));
  return state;
}

}  // namespace

watch client::watch(watch_query query) {
  return kahuna::client::watch(begin_watch(*implementation_, std::move(query), nullptr));
}

watch_handle client::watch(watch_query query, std::function<void(result<watch_batch>)> changed) {
  auto state = begin_watch(*implementation_, std::move(query), std::move(changed));
  return watch_handle(std::make_shared<kahuna::client::watch>(std::move(state)));
}

}  // namespace kahuna::client
