// The event log of a running node: spdlog to standard error, as text or as JSON, one event a line.
#pragma once

#include <memory>
#include <string>

#include "core/base/event_log.hpp"

namespace kahuna::node {

enum class log_format : unsigned char { text, json };

enum class log_writing : unsigned char {
  at_once,
  in_background,  // never blocks: a thread of its own writes, and the oldest lines are dropped if it falls behind
};

// `level`: trace, debug, info, warn, error or off. `node` is the node's name, in every line.
std::unique_ptr<event_log> make_event_log(const std::string& level, log_format format, const std::string& node, log_writing how = log_writing::at_once);

}  // namespace kahuna::node
