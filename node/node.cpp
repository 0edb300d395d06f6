#include "node/node.hpp"

#include <utility>

#include "actors/post.hpp"
#include "node/node_parts.hpp"
#include "persistence/disk_space.hpp"

namespace kahuna::node {

std::optional<actors::node_status> running_node::implementation::status() {
  std::optional<actors::node_status> known;
  caf::scoped_actor asking(system);
  asking->request(cluster, std::chrono::seconds(2), actors::get_status{})
      .receive([&](actors::node_status& answered) { known = std::move(answered); }, [](const caf::error&) {});
  return known;
}

std::string running_node::implementation::metrics_text() {
  const auto known = status();
  if (!known) return metrics.text(member.newest, pace.reading(), nullptr);
  const node_reading reading{*known, directory_bytes(options.data_dir + "/log"), directory_bytes(options.data_dir + "/data"),
                             ephemeral_budget->used(), memory.ephemeral_keys, clock.state_of_wall().ahead, disk->last(),
                             memory.total,
                             {{"partitions", partition_budget->used(), partition_budget->bytes_max()},
                              {"transactions", transaction_budget->used(), transaction_budget->bytes_max()},
                              {"http", http_budget->used(), http_budget->bytes_max()}},
                             {checker.bytes_read(), checker.finished_ms(), damages->found().has_value(), replaced_ms},
                             threads->longest_turn()};
  return metrics.text(known->map, pace.reading(), &reading);
}

std::string running_node::waits_for() {
  const auto status = implementation_->status();
  if (!status) return "the node is too busy to report its state";
  return status->readiness.is_ready ? "" : status->readiness.reason.empty() ? "starting" : status->readiness.reason;
}

void running_node::tell_trouble(std::string about, std::string text) {
  actors::post(implementation_->cluster, actors::trouble_told{std::move(about), std::move(text)});
}

void running_node::watch_security() {
  if (auto trouble = implementation_->secured.look()) tell_trouble("certificates", std::move(*trouble));
}

void running_node::watch_history() {
  auto& node = *implementation_;
  if (!node.options.redis || node.options.is_temporary) return;
  // A new cluster gets its rules with its first stored map, so this is read first.
  const bool is_formed = node.level.is_formed();
  const auto history = node.http_places->history();
  const bool has_rule = routing::longest_match(history.rules, "redis0:") != history.rules.end();
  const bool is_unlimited = is_formed && !has_rule && history.age_ms_max.value_or(node.options.history_max_age_ms) == 0;
  if (std::exchange(node.has_warned_of_history, is_unlimited) == is_unlimited) return;
  const std::string trouble = "the Redis port is open and history is kept forever, so sessions will fill the disk; "
                              "limit it for database 0 and each other one in use, as in: cluster set history redis0: 1h";
  if (is_unlimited) node.events->write(severity::warn, "history has no limit", {{"reason", trouble}});
  tell_trouble("unlimited history", is_unlimited ? trouble : "");
}

running_node::running_node(std::unique_ptr<implementation> implementation) : implementation_(std::move(implementation)) {}
running_node::~running_node() = default;

}  // namespace kahuna::node
