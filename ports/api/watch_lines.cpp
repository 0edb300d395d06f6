#include "ports/api/watch_lines.hpp"

#include <utility>

#include "core/base/text/json_escapes.hpp"

namespace kahuna::ports::api {

namespace {

// What a change or a holder has besides its texts, about.
constexpr std::size_t line_bytes = 100;

}  // namespace

std::string text_of_lines(std::vector<watch_line> lines, bool is_events) {
  std::string text;
  for (auto& line : lines) {
    auto object = line.what ? json_of_outcome(std::move(*line.what), {}, std::move(line.lock)) : json::value::object();
    object.update(line.fields);
    if (is_events && line.fields.contains("position")) text += "id: " + line.fields["position"].get<std::string>() + '\n';
    if (is_events) text += "data: ";
    text += json::to_line(object) + (is_events ? "\n\n" : "\n");
  }
  return text;
}

std::size_t text_bytes_of(const std::vector<kv::key_change>& changes) {
  std::size_t bytes = 0;
  for (const auto& change : changes) {
    bytes += line_bytes + change.key.size() + escaped_bytes_of(change.value.view());
    if (change.previous && change.previous->value) bytes += escaped_bytes_of(change.previous->value->view());
    for (const auto& holder : change.holders) bytes += line_bytes + escaped_bytes_of(holder.note);
  }
  return bytes;
}

}  // namespace kahuna::ports::api
