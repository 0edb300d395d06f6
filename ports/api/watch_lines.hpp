// The lines of a watch's answer, as JSON or as server-sent events. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "ports/api/answers.hpp"

namespace kahuna::ports::api {

struct watch_line {
  std::optional<shell::outcome> what{};
  std::optional<std::string> lock{};           // the subject of `what`
  json::value fields = json::value::object();  // follow those of `what`
};

std::string text_of_lines(std::vector<watch_line> lines, bool is_events);

// The approximate length of the lines that report these changes.
std::size_t text_bytes_of(const std::vector<kv::key_change>& changes);

}  // namespace kahuna::ports::api
