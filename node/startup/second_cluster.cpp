#include "node/startup/second_cluster.hpp"

#include <chrono>
#include <filesystem>
#include <system_error>
#include <thread>

#include "actors/fatal.hpp"
#include "messages/connection/outbound_connection.hpp"
#include "persistence/data_directory.hpp"

namespace kahuna::node {

namespace {

std::string claim_file(const std::string& data_dir) { return data_dir + '/' + persistence::data_directory::claimed_name; }

std::string claim_text(const std::string& data_dir) {
  return "another cluster claims this node, which probably lost its data and formed a second cluster; move " + data_dir +
         " away, and start the node with --rejoin and --join; or, to keep this cluster, stop the other one and delete " +
         claim_file(data_dir);
}

}  // namespace

std::optional<std::string> why_not_to_form_alone(const actors::shared_acquaintances& known) {
  const auto until = std::chrono::steady_clock::now() + messages::outbound_settings().retry_pause_max * 3 / 2;
  while (!known.is_expected()) {
    if (std::chrono::steady_clock::now() >= until) return std::nullopt;
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  return "an existing cluster expects a member at this address, so this node does not form a new one; if it has lost its data, "
         "start it with --rejoin and --join; if it is a new member, give it --join or the founders' --initial-cluster; "
         "otherwise remove that member there with cluster remove";
}

void stop_as_claimed(const std::string& data_dir) {
  const auto text = claim_text(data_dir);
  const auto failure = persistence::data_directory::remember_claim(data_dir, text);
  actors::die(actors::fatal_status::refused, failure ? text + "; " + failure->message : text);
}

std::optional<std::string> why_claimed(const std::string& data_dir) {
  std::error_code failure;
  if (std::filesystem::exists(claim_file(data_dir), failure)) return claim_text(data_dir);
  if (failure) return claim_file(data_dir) + ": " + failure.message() + "; start the node again";
  return std::nullopt;
}

}  // namespace kahuna::node
