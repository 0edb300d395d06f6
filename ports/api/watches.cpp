// Reports changes as they happen: GET /v1/watch.
//
// A stream has one or more watches of the client library, each with a shell::watch_report. Asks for the next pages once the
// caller has taken the last ones. The position has a moment for each watch, from which any node can continue. It is sent
// at the beginning, with the last change of each batch, and with each heartbeat.
#include <algorithm>
#include <atomic>
#include <chrono>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "client/internal/watch_core.hpp"
#include "client/shell/watch_command.hpp"
#include "ports/api/answers.hpp"
#include "ports/api/services.hpp"
#include "ports/api/tickets.hpp"
#include "ports/api/watch_lines.hpp"
#include "ports/common/stream_writer.hpp"

namespace kahuna::ports::api {

namespace {

using std::chrono::milliseconds;
using optional_time = std::optional<std::chrono::steady_clock::time_point>;

constexpr std::size_t watches_max = 16;
constexpr milliseconds look_period_max{1000};
constexpr milliseconds heartbeat_min{500};
// After a longer silence, callers consider the connection dead.
constexpr milliseconds heartbeat_max{10'000};
// How late a leader's answer may be before the watch counts as waiting.
constexpr milliseconds answer_delay_max{1500};

std::optional<kv::watched_kind> kind_of(std::string_view parameter) {
  if (parameter == "key") return kv::watched_kind::key;
  if (parameter == "bucket") return kv::watched_kind::bucket;
  if (parameter == "prefix") return kv::watched_kind::prefix;
  if (parameter == "lock") return kv::watched_kind::lock;
  return std::nullopt;
}

// `after`: without stamps, from now on. `heartbeat`: 0 for the library's own.
client::watch_query stream_query_of(const kv::watch_command& wanted, const client::watch_position& after,
                                    milliseconds heartbeat, milliseconds begin_within) {
  auto query = shell::query_of(wanted);
  if (!after.stamps.empty()) query.after = after;
  query.with_beginning = true;
  query.heartbeat = heartbeat;
  query.begin_within = begin_within;
  return query;
}

// One moment is enough to continue from, except at the beginning of a watch of ephemeral keys: each partition keeps their
// changes from its own first stamp on.
client::watch_position shortest_of(const client::watch_position& position, kv::durability space) {
  const bool needs_all = space == kv::durability::ephemeral && position.stamps.size() > 1;
  return needs_all ? position : client::watch_position(position.moment());
}

struct watched {
  watched(kv::watch_command what, client::watch_position after, milliseconds heartbeat, client::client& cluster,
          milliseconds begin_within = {})
      : wanted(std::move(what)),
        report(wanted),
        reading(cluster.watch(stream_query_of(wanted, after, heartbeat, begin_within))),
        position(std::move(after)) {}

  kv::watch_command wanted;
  shell::watch_report report;
  client::watch reading;
  client::watch_position position;  // everything up to it was reported; without stamps: nothing yet
  optional_time complete_at;
  bool is_asked = false;  // for the next page
  bool has_begun = false;
  // The next page is on its way from the client's thread to the server's. The watch's own position is past it already.
  std::shared_ptr<std::atomic<bool>> is_page_coming = std::make_shared<std::atomic<bool>>(false);
};

struct watch_stream : std::enable_shared_from_this<watch_stream> {
  watch_stream(call_pointer by, std::uint64_t changes_max, milliseconds longest, milliseconds wanted_heartbeat)
      : call(std::move(by)),
        limit(changes_max),
        for_time(longest),
        heartbeat(wanted_heartbeat),
        is_events(call->accepts("text/event-stream")),
        output(std::make_shared<common::stream_writer>(std::shared_ptr<exchange>(call, &call->with()), call->thread(),
                                                       call->memory())),
        began(call->thread().now()) {}

  void add(kv::watch_command wanted, client::watch_position after) {
    // Without the parameter a watch waits for a leader, since a browser does not reconnect after an error's status.
    const auto begin_within = call->has("timeout") ? call->timeout() : milliseconds(0);
    all.push_back(std::make_unique<watched>(std::move(wanted), std::move(after), heartbeat, call->cluster(), begin_within));
  }

  milliseconds now() const { return std::chrono::duration_cast<milliseconds>(call->thread().now() - began); }

  void start() {
    call->with().when_left([self = shared_from_this()] {
      self->stop();
      self->output->drop();
    });
    call->with().record().is_lasting = true;
    call->when_ending([self = weak_from_this()] {
      if (const auto stream = self.lock()) stream->leave();
    });
    for (std::size_t i = 0; i < all.size(); ++i) read(i);
    look_later();
  }

  void read(std::size_t number) {
    if (is_over || std::exchange(all[number]->is_asked, true)) return;
    // Callbacks run while the watch is locked, so it can't be ended there.
    all[number]->reading.submit_next(
        [self = shared_from_this(), number, is_coming = all[number]->is_page_coming](result<client::watch_batch> batch) {
          *is_coming = true;
          self->call->thread().post([self, number, batch = std::move(batch)]() mutable {
            self->all[number]->is_asked = false;
            *self->all[number]->is_page_coming = false;
            if (self->is_over) return;
            if (batch) return self->tell(number, std::move(*batch), true);
            if (batch.error().code == errc::history_collected && self->is_state_wanted) return self->begin_anew(number);
            self->fail(batch.error());
          });
        });
  }

  // The changes since its position are no longer known: the state replaces them.
  void begin_anew(std::size_t number) {
    auto wanted = all[number]->wanted;
    wanted.with_state = true;
    all[number] = std::make_unique<watched>(std::move(wanted), client::watch_position(), heartbeat, call->cluster());
    write({line_of(number, shell::reset_answer{}, false)}, 0, [self = shared_from_this(), number] { self->read(number); });
  }

  // `is_page`: ask for the next page afterwards.
  void tell(std::size_t number, client::watch_batch batch, bool is_page) {
    auto& from = *all[number];
    const auto upto = batch.position.moment();
    auto reached = shortest_of(batch.position, from.wanted.space);
    if (batch.is_reset) from.position = {};
    from.complete_at = batch.complete_at;
    from.has_begun = from.has_begun || (is_page && upto != timestamp{});
    const auto changes_came = batch.changes.size() + (batch.is_reset ? 1 : 0);
    const auto text_bytes = text_bytes_of(batch.changes);
    auto outcomes = from.report.take(std::move(batch), now());
    // The report says `current` after each quiet second, also while the watch is cut off. After the state it is always true.
    if (!is_page && !is_recent(from.complete_at))
      std::erase_if(outcomes, [](const auto& line) { return std::holds_alternative<shell::current_answer>(line); });
    // The limit may have cut the batch.
    const bool is_whole = upto != timestamp{} && outcomes.size() >= changes_came;
    if (is_whole) from.position = std::move(reached);
    std::vector<watch_line> lines;
    for (std::size_t i = 0; i < outcomes.size(); ++i)
      lines.push_back(line_of(number, std::move(outcomes[i]), is_whole && i + 1 == outcomes.size()));
    const bool have_all_begun = std::ranges::all_of(all, [](const auto& one) { return one->has_begun; });
    if (!is_beginning_told && have_all_begun && !is_at_limit()) lines.push_back(sign_of_life());
    const auto go_on = [self = shared_from_this(), number, is_page] {
      if (is_page) self->read(number);
    };
    if (lines.empty())
      go_on();
    else
      write(std::move(lines), text_bytes, go_on);
    if (is_at_end()) finish();
  }

  // `is_last`: of a whole batch, so that the position holds after this line.
  watch_line line_of(std::size_t number, shell::outcome what, bool is_last) {
    const bool is_current = std::holds_alternative<shell::current_answer>(what);
    const auto& wanted = all[number]->wanted;
    const bool is_lock = wanted.kind == kv::watched_kind::lock;
    watch_line line{std::move(what), is_lock ? std::optional(wanted.name) : std::nullopt};
    if (is_last && has_position()) line.fields["position"] = position();
    if (is_current && has_position()) note_sign(line.fields);
    if (all.size() > 1) line.fields["of"] = number;
    return line;
  }

  // When everything that the leaders had was last reported; nullopt: never.
  optional_time complete_at() const {
    return (*std::ranges::min_element(all, {}, [](const auto& one) { return one->complete_at; }))->complete_at;
  }

  static milliseconds time_since(std::chrono::steady_clock::time_point then) {
    return std::chrono::duration_cast<milliseconds>(std::chrono::steady_clock::now() - then);
  }

  bool is_recent(optional_time then) const {
    const auto answer_period = heartbeat.count() != 0 ? heartbeat : client::watch_core::wait;
    return then && time_since(*then) <= answer_period + answer_delay_max;
  }

  void note_sign(json::value& object) {
    if (const auto then = complete_at()) object["age_ms"] = time_since(*then).count();
    is_beginning_told = is_beginning_told || has_position();
    signed_at = now();
  }

  bool has_position() const {
    return std::all_of(all.begin(), all.end(), [](const auto& one) { return one->position.moment() != timestamp{}; });
  }
  std::string position() const {
    std::vector<client::watch_position> positions;
    for (const auto& one : all) positions.emplace_back(one->position);
    return to_ticket(positions);
  }

  std::uint64_t changes() const {
    std::uint64_t sum = 0;
    for (const auto& one : all) sum += one->report.changes();
    return sum;
  }
  bool is_at_limit() const { return limit != 0 && changes() >= limit; }
  bool is_at_end() const { return is_at_limit() || (for_time.count() != 0 && now() >= for_time); }

  milliseconds sign_period() const { return heartbeat.count() != 0 ? heartbeat : heartbeat_max; }
  milliseconds look_period() const { return std::min(look_period_max, sign_period() / 4); }

  // Also reports that nothing has changed.
  void look_later() {
    const auto left = for_time.count() != 0 ? std::max(for_time - now(), milliseconds(0)) : look_period();
    timer = call->thread().after(std::min(left, look_period()), [self = shared_from_this()] { self->look(); });
  }

  void look() {
    for (std::size_t i = 0; i < all.size() && !is_over; ++i) {
      if (!all[i]->is_asked) continue;
      auto standing = all[i]->reading.standing();
      if (!*all[i]->is_page_coming) tell(i, std::move(standing), false);
    }
    if (is_over) return;
    if (is_at_end()) return finish();
    if (now() + look_period() - signed_at > sign_period()) write({sign_of_life()});
    // Without a position, because this line passes changes that wait for a worker.
    if (output->is_held_up_for(sign_period() - look_period()))
      output->write_ahead(text_of_lines({watch_line{.fields = {{"status", "waiting"}}}}, is_events));
    look_later();
  }

  // `waiting`: a partition has not answered in time, perhaps for lack of a leader, or the watch is still catching up.
  watch_line sign_of_life() {
    watch_line line;
    if (has_position() && is_recent(complete_at()))
      line.what = shell::current_answer{all.front()->position.moment()};
    else
      line.fields["status"] = "waiting";
    if (has_position()) line.fields["position"] = position();
    note_sign(line.fields);
    return line;
  }

  void write(std::vector<watch_line> lines, std::size_t text_bytes = 0, std::function<void()> taken = {}) {
    if (!std::exchange(has_begun, true))
      call->with().begin(200, {{"Content-Type", is_events ? "text/event-stream" : "application/x-ndjson"},
                               {"Cache-Control", "no-store"},
                               {"X-Accel-Buffering", "no"}});
    output->write(
        {[lines = std::move(lines), as_events = is_events]() mutable { return text_of_lines(std::move(lines), as_events); },
         text_bytes, std::move(taken)});
  }

  void finish() {
    if (!is_over) end_with({.what = shell::watched_answer{changes(), false}});
  }

  // The server ends. The caller continues at another node, from the position in this last line.
  void leave() {
    if (is_over) return;
    if (!has_begun) return fail({errc::unavailable, "this node is stopping; ask another one"});
    end_with(sign_of_life());
  }

  void fail(const error& why) {
    if (has_begun) {
      call->note_late_failure(why);
      return end_with({.fields = object_of(why)});
    }
    call->fail(why);
    stop();
  }

  void end_with(watch_line last) {
    write({std::move(last)});
    output->end();
    stop();
  }

  void stop() {
    if (std::exchange(is_over, true)) return;
    timer.reset();
    for (auto& one : all) one->reading.stop();
  }

  call_pointer call;
  const std::uint64_t limit;
  const milliseconds for_time;
  const milliseconds heartbeat;  // 0: not given
  const bool is_events;
  const std::shared_ptr<common::stream_writer> output;
  const executor::clock::time_point began;
  std::vector<std::unique_ptr<watched>> all;
  executor::timer timer;
  bool is_state_wanted = false;
  milliseconds signed_at{0};  // of the last `current` or `waiting`
  bool is_beginning_told = false;
  bool has_begun = false;
  bool is_over = false;
};

}  // namespace

void serve_watch(const call_pointer& call) {
  kv::watch_command common;
  common.space = call->space();
  common.with_state = call->flag("state");
  common.with_previous = call->flag("previous");
  common.latest = call->flag("latest");
  common.limit = static_cast<std::uint64_t>(call->number("limit", 1, 0));
  std::vector<kv::watch_command> wanted;
  for (const auto& parameter : call->asked().asks_for.query)
    if (const auto kind = kind_of(parameter.name)) {
      wanted.push_back(common);
      wanted.back().kind = *kind;
      wanted.back().name = parameter.value;
    }
  if (wanted.empty() || wanted.size() > watches_max)
    call->wrong({errc::invalid_argument, "nothing to watch; give key=, bucket=, prefix= or lock=, at most 16 in all"});
  // A reconnecting EventSource sends its position.
  const auto last = call->asked().head.find("Last-Event-ID");
  const auto from = last && !last->empty() ? std::string(*last) : call->text("from");
  std::vector<client::watch_position> after(wanted.size());
  if (!from.empty()) {
    if (auto positions = positions_in(from, wanted.size()); positions && !is_in_seconds(from)) {
      after = std::move(*positions);
      for (auto& one : wanted) one.with_state = false;
    } else if (const auto moment = call->when("from"); moment.stamp != timestamp{}) {
      after.assign(wanted.size(), client::watch_position(moment.stamp));
    }
  }
  const auto longest = call->time("for");
  const auto heartbeat = call->time("heartbeat");
  if (call->has("heartbeat") && (heartbeat < heartbeat_min || heartbeat > heartbeat_max))
    call->wrong({errc::invalid_argument, "heartbeat: expected 500ms to 10s"});
  if (call->is_refused()) return;
  const auto stream = std::make_shared<watch_stream>(call, common.limit, longest, heartbeat);
  stream->is_state_wanted = common.with_state;
  for (std::size_t i = 0; i < wanted.size(); ++i) stream->add(std::move(wanted[i]), std::move(after[i]));
  stream->start();
}

}  // namespace kahuna::ports::api
