#include "web/api/watch_lines.hpp"

#include <string_view>
#include <utility>

#include "core/base/text/json_escapes.hpp"

namespace kahuna::web::api {

namespace {

// What a line has besides its key and its values, about.
constexpr std::size_t line_bytes = 100;

std::size_t escaped_bytes_of(std::string_view text) { return text.size() + escape_bytes(text); }

std::string text_of(std::vector<watch_lines::line> lines, bool is_events) {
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

}  // namespace

watch_lines::watch_lines(call_pointer call)
    : call_(std::move(call)), is_events_(call_->accepts("text/event-stream")), held_(call_->memory()) {}

std::size_t watch_lines::text_bytes_of(const std::vector<kv::key_change>& changes) {
  std::size_t bytes = 0;
  for (const auto& change : changes) {
    bytes += line_bytes + change.key.size() + escaped_bytes_of(change.value.view());
    if (change.previous && change.previous->value) bytes += escaped_bytes_of(change.previous->value->view());
  }
  return bytes;
}

void watch_lines::write(std::vector<line> lines, std::size_t text_bytes, std::function<void()> taken) {
  if (!std::exchange(has_begun_, true))
    call_->with().begin(200, {{"Content-Type", is_events_ ? "text/event-stream" : "application/x-ndjson"},
                              {"Cache-Control", "no-store"},
                              {"X-Accel-Buffering", "no"}});
  waiting_.push_back({std::move(lines), text_bytes, std::move(taken)});
  write_waiting();
}

void watch_lines::write(line one, std::function<void()> taken) { write({std::move(one)}, line_bytes, std::move(taken)); }

void watch_lines::end() {
  is_ending_ = true;
  write_waiting();
}

void watch_lines::drop() {
  // An answer that lacks lines must not look complete.
  is_ending_ = false;
  std::exchange(waiting_, {}).clear();
}

void watch_lines::write_waiting() {
  while (!is_busy_ && !waiting_.empty()) {
    auto next = std::move(waiting_.front());
    waiting_.pop_front();
    if (next.text_bytes > common::bytes_handled_here) return write_long(std::move(next));
    call_->with().write(text_of(std::move(next.lines), is_events_), std::move(next.taken));
  }
  if (!is_busy_ && is_ending_) call_->with().end();
}

void watch_lines::write_long(batch next) {
  is_busy_ = true;
  // A watch cannot refuse a change. While the budget is exceeded, watches get no further large pages instead.
  held_.force(next.text_bytes);
  call_->thread().work([lines = std::make_shared<std::vector<line>>(std::move(next.lines)),
                        is_events = is_events_] { return text_of(std::move(*lines), is_events); },
                       [self = shared_from_this(), taken = std::move(next.taken)](std::string text) {
                         // The connection counts what is sent.
                         self->held_.force(0);
                         self->call_->with().write(std::move(text), [self, taken] {
                           self->is_busy_ = false;
                           self->write_waiting();
                           if (taken) taken();
                         });
                       });
}

}  // namespace kahuna::web::api
