// The node's report for the overview of the cluster, and the exchange of activity with other nodes.
//
// A report to a node is not acknowledged. If it is lost, the connection has ended, and the next one begins with everything.
#include <chrono>
#include <utility>

#include "actors/gateway/gateway_parts.hpp"
#include "messages/node_report.hpp"

namespace kahuna::actors {

namespace {

// The cluster forgets at most this much of the activity of a node that dies.
constexpr std::chrono::milliseconds shares_sent_every{500};

// No relayed order has the token 0.
messages::cluster_reply unasked_reply(node_id self, const messages::node_report& report) {
  return {.node = self, .alive = {}, .leaders = {}, .replicas = {}, .report = report};
}

bool takes_reports(const gateway_connection& connection) {
  return connection.is_node() && !connection.hello.is_probe && connection.unread_bytes <= small_bytes_max;
}

}  // namespace

void tick_reports(gateway_pointer self) {
  auto& state = self->state;
  auto& load = *state.load;
  if (!state.settings.resources || !state.settings.clock->has_begun()) return;
  if (const auto& ports = state.settings.http_load) load.activity.count({.errors = ports->take_errors()}, std::nullopt);
  load.activity.advance(unix_ms(state.settings.clock->now()));
  const auto now = now_of(*self);
  if (now < load.shares_due && !state.is_stopping) return;
  load.shares_due = now + shares_sent_every;
  const messages::node_report news{.shares = load.activity.take_changed()};
  for (const auto& [number, connection] : state.connections->all()) {
    if (!takes_reports(*connection)) continue;
    const auto report = std::exchange(connection->has_got_activity, true)
                            ? news
                            : messages::node_report{.activity = load.activity.series(), .shares = load.activity.own_shares()};
    if (report.shares.empty() && report.activity.samples.empty()) continue;
    state.connections->send(*connection, messages::frame_kind::cluster_reply, unasked_reply(state.settings.self, report));
  }
}

void on_report(gateway_pointer self, const messages::node_report& report) {
  auto& activity = self->state.load->activity;
  activity.on_series(report.activity);
  for (const auto& share : report.shares) activity.on_share(share);
}

std::optional<messages::node_report> report_node(const gateway_state& state, bool with_activity) {
  if (!state.settings.resources) return std::nullopt;
  return messages::node_report{state.settings.resources(), with_activity ? state.load->activity.series() : activity_series{}};
}

}  // namespace kahuna::actors
