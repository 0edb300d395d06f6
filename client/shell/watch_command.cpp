#include "client/shell/watch_command.hpp"

#include <algorithm>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <variant>

#include "client/shell/command_runner.hpp"
#include "client/shell/leader_check.hpp"

namespace kahuna::shell {

namespace {

using std::chrono::milliseconds;

// Short enough to seem immediate.
constexpr milliseconds look_period{100};

// Asks the leaders of a watch's partitions whether they answer, without waiting.
class leader_questions {
 public:
  leader_questions(client::client& connection, const std::vector<partition_id>& partitions)
      : connection_(connection), check_(partitions) {}

  // Returns the news to print; "": none.
  std::string look(milliseconds now, bool is_connected) {
    for (const auto& [partition, is_led] : answers_->take()) check_.answered(partition, is_led, now);
    for (const auto partition : check_.take_due(now))
      connection_.submit(kv::read_clock_request{partition, std::nullopt},
                         [answers = answers_, partition](const kv::operation_response& response) {
                           answers->put(partition, std::holds_alternative<kv::clock_response>(response));
                         });
    return check_.take_news(now, is_connected);
  }
  bool has_told() const { return check_.is_told(); }

 private:
  // Shared with pending answers, which arrive on the client's threads.
  struct answers_that_came {
    std::mutex mutex;
    std::vector<std::pair<partition_id, bool>> all;

    void put(partition_id partition, bool is_led) {
      const std::lock_guard guard(mutex);
      all.emplace_back(partition, is_led);
    }
    std::vector<std::pair<partition_id, bool>> take() {
      const std::lock_guard guard(mutex);
      return std::exchange(all, {});
    }
  };

  client::client& connection_;
  leader_check check_;
  std::shared_ptr<answers_that_came> answers_ = std::make_shared<answers_that_came>();
};

}  // namespace

client::watch_query query_of(const kv::watch_command& wanted) {
  client::watch_query query;
  switch (wanted.kind) {
    case kv::watched_kind::key:
      query.key = wanted.name;
      break;
    case kv::watched_kind::bucket:
      query.bucket = wanted.name;
      break;
    case kv::watched_kind::prefix:
      query.prefix = wanted.name;
      break;
    case kv::watched_kind::lock:
      query.lock = wanted.name;
      break;
  }
  query.space = wanted.space;
  if (wanted.from != timestamp{}) query.after = client::watch_position(wanted.from);
  query.with_state = wanted.with_state;
  query.with_previous = wanted.with_previous;
  query.latest = wanted.latest;
  // With the default order, one moment is enough to continue.
  return query;
}

std::vector<outcome> watch_report::take(client::watch_batch batch, milliseconds now) {
  std::vector<outcome> lines;
  const bool is_lock = wanted_.kind == kv::watched_kind::lock;
  if (batch.is_reset) {
    lines.emplace_back(reset_answer{});
    is_state_told_ = false;
    current_ = {};  // the next state may come from another clock
  }
  bool has_holders = false;
  for (auto& change : batch.changes) {
    if (is_at_limit()) break;
    // A lock that is free at the beginning is reported as a deletion.
    const bool is_state = change.kind == kv::change_kind::present || (is_lock && !is_state_told_);
    if (!is_state) ++changes_;
    has_holders = has_holders || is_lock;
    lines.push_back(is_lock ? outcome(holders_answer{std::move(change.holders)}) : outcome(changed_answer{std::move(change)}));
  }
  if (!lines.empty()) current_due_ = now + quiet;
  // Without a position, the watch has not begun, or more of the state follows.
  const auto upto = batch.position.stamps.empty() ? timestamp{} : batch.position.moment();
  if (upto == timestamp{} || is_at_limit()) return lines;
  const bool is_end_of_state = wanted_.with_state && !std::exchange(is_state_told_, true);
  if (is_lock) {
    // A free lock may have no record.
    if (is_end_of_state && !has_holders) lines.emplace_back(holders_answer{});
  } else if (upto > current_ && (is_end_of_state || now >= current_due_)) {
    lines.emplace_back(current_answer{upto});
    current_ = upto;
    current_due_ = now + current_period;
  }
  return lines;
}

bool watch_report::is_over(milliseconds now) const {
  return is_at_limit() || (wanted_.for_ms != 0 && now.count() >= wanted_.for_ms);
}

milliseconds watch_report::timeout(milliseconds now) const {
  if (wanted_.for_ms == 0) return look_period;
  return std::clamp(milliseconds(wanted_.for_ms) - now, milliseconds(0), look_period);
}

answer run_watch(client::client& connection, const request& asked, const watch_printer& show,
                 const std::function<watch_wish()>& look, const std::function<void(const std::string&)>& tell,
                 const std::function<bool()>& is_connected) {
  const auto began = std::chrono::steady_clock::now();
  const auto now = [&] { return std::chrono::duration_cast<milliseconds>(std::chrono::steady_clock::now() - began); };
  const auto& wanted = std::get<kv::watch_command>(std::get<kv::statement>(asked).what);
  watch_report report(wanted);
  auto reading = connection.watch(query_of(wanted));
  leader_questions leaders(connection, reading.partitions());
  auto wish = watch_wish::go_on;
  bool has_begun = false;
  std::optional<error> held_up;
  milliseconds held_up_since{0};
  bool is_told = false;  // the reason for the delay
  while (!report.is_over(now()) || (!has_begun && !held_up)) {
    wish = look();
    if (wish != watch_wish::go_on) break;
    auto batch = reading.next(std::max(report.timeout(now()), milliseconds(1)));
    if (!batch) return to_answer(asked, batch.error(), began);
    has_begun = has_begun || batch->has_begun;
    if (const auto news = leaders.look(now(), !is_connected || is_connected()); tell && !news.empty()) tell(news);
    if (batch->held_up) {
      if (!held_up) held_up_since = now();
      held_up = batch->held_up;
    }
    // By this time a missing leader was reported, which is more useful.
    const bool is_unexplained = !has_begun && held_up && now() - held_up_since > leader_check::timeout && !leaders.has_told();
    if (is_unexplained && !std::exchange(is_told, true) && tell) tell("-- no changes can be reported yet: " + held_up->message);
    std::vector<answer> lines;
    for (auto& line : report.take(std::move(*batch), now())) lines.push_back(to_answer(asked, std::move(line), began));
    if (lines.empty() || show(lines)) continue;
    wish = watch_wish::unread;
    break;
  }
  if (!has_begun && held_up) return to_answer(asked, std::move(*held_up), began);
  return to_answer(asked, watched_answer{report.changes(), wish == watch_wish::unread}, began);
}

}  // namespace kahuna::shell
