#include "node/startup/formation_way.hpp"

#include <cstdlib>
#include <string_view>
#include <utility>

#include "core/replica/beginning.hpp"
#include "node/recovery/damaged_data.hpp"

namespace kahuna::node {

namespace {

// Variables that begin with KAHUNA_ are options.
constexpr const char* variable = "FORMATION_OF_KAHUNA";
constexpr const char* as_planned = "planned";
constexpr const char* as_cluster = ",final";

std::string_view followed_way() {
  const char* way = std::getenv(variable);
  return way != nullptr ? way : "";
}

}  // namespace

void restart_to_form_like(const routing::partition_map& other) {
  begin_anew(std::string(variable) + '=' + (other.is_formed_as_planned ? as_planned : "own") +
             (routing::is_formed(other) ? as_cluster : ""));
}

bool has_followed_a_cluster() { return followed_way().ends_with(as_cluster); }

std::optional<persistence::open_failure> form_as_restarted(const std::string& data_dir, persistence::identity& found,
                                                           persistence::fatal_handler fatal) {
  if (followed_way().empty() || !found.is_founder || routing::is_formed(found.newest)) return std::nullopt;
  auto first = followed_way().starts_with(as_planned) ? replica::formed_as_planned(found.map) : found.map;
  auto is_changed = persistence::data_directory::form_anew(data_dir, found, first, std::move(fatal));
  if (!is_changed) return is_changed.error();
  if (is_changed.value()) found.newest = std::move(first);
  return std::nullopt;
}

}  // namespace kahuna::node
