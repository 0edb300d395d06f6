#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <iostream>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <thread>
#include <utility>
#include <vector>

#include "cli/progress.hpp"
#include "cli/signals.hpp"
#include "cli/transfer/backup_commands.hpp"
#include "cli/transfer/exact_import.hpp"
#include "cli/transfer/import_tracker.hpp"
#include "cli/transfer/key_file.hpp"
#include "client/shell/output/output.hpp"
#include "core/api/validation.hpp"

namespace kahuna::cli {

namespace {

using steady = std::chrono::steady_clock;

constexpr std::chrono::milliseconds between_looks{100};
constexpr std::chrono::seconds last_answers{5};  // how long to wait for the last answers after a stop

// The cluster's clock decides expiries, since this machine's may be wrong.
class cluster_time {
 public:
  bool is_known() const { return read_at_ != steady::time_point{}; }

  std::optional<error> read(client::client& connection) {
    const auto clock = connection.read_clock_for(std::nullopt);
    if (!clock) return clock.error();
    unix_ms_ = unix_ms(*clock);
    read_at_ = steady::now();
    return std::nullopt;
  }

  // Requires is_known().
  std::uint64_t now_ms() const {
    return unix_ms_ +
           static_cast<std::uint64_t>(std::chrono::duration_cast<std::chrono::milliseconds>(steady::now() - read_at_).count());
  }

 private:
  std::uint64_t unix_ms_ = 0;
  steady::time_point read_at_{};
};

// Sends many lines at a time, and repeats those that may succeed later.
class importer {
 public:
  // `tell` shows the user a message about a line.
  importer(client::client& connection, std::function<void(std::uint64_t, const std::string&)> tell)
      : connection_(connection), tell_(std::move(tell)) {}

  // Sends the lines whose retry is due. False: the import is over.
  bool look() {
    for (;;) {
      std::unique_lock lock(shared_->mutex);
      auto& ledger = shared_->ledger;
      if (signals_.is_raised()) ledger.stop();
      auto again = ledger.take_due(steady::now());
      const auto delay = ledger.take_delay(steady::now());
      const bool is_over = ledger.has_stopped();
      lock.unlock();
      if (delay) tell_(delay->line, in_words(delay->why) + "; retrying for a minute");
      if (!again) return !is_over;
      submit(std::move(*again));
    }
  }

  // Waits for room, then sends the line. False: the import is over, and the line was not sent.
  bool set(line_set next) {
    while (look()) {
      std::unique_lock lock(shared_->mutex);
      if (shared_->ledger.has_room_for(next)) {
        shared_->ledger.add(next, steady::now());
        lock.unlock();
        submit(std::move(next));
        return true;
      }
      shared_->changed.wait_for(lock, between_looks);
    }
    return false;
  }

  // Reads the cluster's time, once. Returns an error if that fails, or if the import ends first.
  std::optional<error> learn_time() {
    for (const auto began = steady::now(); !time_.is_known();) {
      auto wrong = time_.read(connection_);
      if (!wrong) break;
      if (!may_pass(wrong->code) || steady::now() - began > import_tracker::timeout || !look()) return wrong;
      std::this_thread::sleep_for(import_tracker::pause);
    }
    return std::nullopt;
  }
  // Requires learn_time().
  std::uint64_t now_ms() const { return time_.now_ms(); }

  void stop() {
    const std::lock_guard guard(shared_->mutex);
    shared_->ledger.stop();
  }

  // Waits until all lines are done; after a stop, only for answers under way.
  import_tracker finish() {
    auto until = steady::time_point::max();
    for (;;) {
      if (!look()) until = std::min(until, steady::now() + last_answers);
      std::unique_lock lock(shared_->mutex);
      if (!shared_->ledger.is_at_work() || steady::now() > until) return shared_->ledger;
      shared_->changed.wait_for(lock, between_looks);
    }
  }

  std::uint64_t set_count() const {
    const std::lock_guard guard(shared_->mutex);
    return shared_->ledger.set_count();
  }

 private:
  // Shared with answers that may arrive after the importer is destroyed.
  struct shared_ledger {
    std::mutex mutex;
    std::condition_variable changed;
    import_tracker ledger;
  };

  // Requires learn_time() if the key expires.
  void submit(line_set next) {
    auto request = next.request;
    if (next.expires_at_ms != 0) {
      const auto now = time_.now_ms();
      if (next.expires_at_ms <= now) {
        const std::lock_guard guard(shared_->mutex);
        return shared_->ledger.note_expired(next);
      }
      request.expires = std::chrono::milliseconds(next.expires_at_ms - now);
    }
    connection_.submit(std::move(request),
                       [shared = shared_, next = std::move(next)](const kv::operation_response& answer) mutable {
                         const std::lock_guard guard(shared->mutex);
                         shared->ledger.take(std::move(next), answer, steady::now());
                         shared->changed.notify_all();
                       });
  }

  client::client& connection_;
  std::function<void(std::uint64_t, const std::string&)> tell_;
  stop_signals signals_;
  cluster_time time_;
  std::shared_ptr<shared_ledger> shared_ = std::make_shared<shared_ledger>();
};

// Imports a file's lines up to the first mistake.
class line_import {
 public:
  // `wanted`: the lines to take, in ascending order; nullptr: all.
  line_import(client::client& connection, const import_command& order, const key_file& file,
              const std::vector<std::uint64_t>* wanted)
      : order_(order),
        wanted_(wanted),
        shown_("imported", file.bytes()),
        sets_(connection, [this](std::uint64_t line, const std::string& text) { tell(lines_.place(line) + ": " + text); }),
        lines_(file, [this] { return sets_.look(); }, order) {}

  transfer_report run() {
    while (auto next = lines_.next()) {
      if (!*next) mistake_ = std::move(next->error());
      if (lines_.is_refused()) return {lines_.describe(*mistake_) + "\nnothing was changed", false};
      for (const auto& remark : lines_.take_remarks()) tell(remark);
      if (mistake_ || !take_line(std::move(**next))) break;
      shown_.update(sets_.set_count(), lines_.bytes_read());
    }
    for (const auto& remark : lines_.take_remarks()) tell(remark);
    if (mistake_) sets_.stop();
    const auto done = sets_.finish();
    shown_.clear();
    return report(done);
  }

 private:
  void tell(const std::string& text) {
    shown_.clear();
    say(text);
  }

  bool is_wanted(const key_line& line) {
    if (wanted_ == nullptr) return line.key.starts_with(order_.prefix);
    if (next_wanted_ == wanted_->size() || (*wanted_)[next_wanted_] != lines_.number()) return false;
    ++next_wanted_;
    return true;
  }

  // Returns false to end the import.
  bool take_line(key_line found) {
    if (!is_wanted(found)) {
      ++others_;
      return true;
    }
    for (const auto& name : found.unknown) remark_field(name);
    if (found.is_null && !std::exchange(is_null_told_, true))
      tell(lines_.place(lines_.number()) + ": " + std::string(null_remark));
    if (found.is_of_session) {
      ++of_sessions_;
      return true;
    }
    line_set next{.line = lines_.number(),
                  .request = {.key = order_.under + found.key,
                              .value = shared_bytes(std::move(found.value)),
                              .space = order_.space,
                              .if_absent = order_.is_only_absent},
                  .expires_at_ms = found.expires_at_ms};
    return (next.expires_at_ms == 0 || check_expiry(next.expires_at_ms)) && sets_.set(std::move(next));
  }

  bool check_expiry(std::uint64_t expires_at_ms) {
    if (order_.space == kv::durability::etcd)
      mistake_ = line_mistake{0, std::string(no_expiry_in_etcd)};
    else if (const auto wrong = sets_.learn_time())
      mistake_ = line_mistake{0, "the cluster's time is needed for \"expires\": " + in_words(*wrong)};
    else if (expires_at_ms > sets_.now_ms() + kv::expires_ms_max)
      mistake_ = line_mistake{
          0, "\"expires\" is more than 100 years ahead; it must be Unix time in milliseconds, not in smaller units"};
    return !mistake_;
  }

  void remark_field(const std::string& name) {
    constexpr std::size_t names_max = 8;
    if (fields_told_.size() < names_max && fields_told_.insert(name).second)
      tell(lines_.place(lines_.number()) + ": " + unknown_field_remark(name));
  }

  transfer_report report(const import_tracker& done) const {
    auto summary = number_of(done.set_count(), "key") + " imported";
    if (done.kept_count() != 0) summary += ", " + with_commas(done.kept_count()) + " were there";
    if (done.expired_count() != 0) summary += ", " + with_commas(done.expired_count()) + " had expired";
    if (of_sessions_ != 0)
      summary += ", " + with_commas(of_sessions_) +
                 (of_sessions_ == 1 ? " of a session left out: its program sets it again"
                                    : " of sessions left out: their programs set them again");
    if (others_ != 0 && wanted_ == nullptr)
      summary += ", " + with_commas(others_) + (others_ == 1 ? " does not start with " : " do not start with ") +
                 escape_text(order_.prefix);
    if (const auto& why = lines_.why_incomplete(); why && !done.has_stopped()) return {summary + ", but " + *why, false};
    if (!done.has_stopped()) return {summary, true};
    const auto go_on = done.go_on_line(lines_.number());
    auto why = lines_.place(go_on) + ": stopped";
    if (const auto& failure = done.failure()) {
      why = lines_.place(failure->line) + ": " + in_words(failure->why);
      if (failure->line == go_on && is_of_line(failure->why.code))
        why += std::string("; to skip the ") + (lines_.is_whole_file() ? "key" : "line") + ", continue from " +
               std::to_string(go_on + 1);
    } else if (mistake_) {
      why = lines_.describe(*mistake_);
    }
    return {why + "\n" + summary + "; to continue there: " + command_to_go_on(go_on), false};
  }

  std::string command_to_go_on(std::uint64_t line) const {
    auto command = order_.program + " import " + (order_.path.empty() ? "-" : shell_quoted(order_.path));
    // An exact import compares again, and skips what is done.
    if (wanted_ == nullptr) command += " from " + std::to_string(line);
    if (!order_.prefix.empty()) command += " prefix " + shell_quoted(order_.prefix);
    if (!order_.under.empty()) command += " under " + shell_quoted(order_.under);
    const auto& reading = order_.reading;
    // After `from`, the format is not recognized.
    if (lines_.format() != file_format::jsonl) command += " format " + std::string(word_for(lines_.format()));
    if (reading.separator != '\0') command += " separator " + std::string(word_for_separator(reading.separator));
    if (!reading.key_column.empty()) command += " key " + shell_quoted(reading.key_column);
    if (!reading.value_column.empty()) command += " value " + shell_quoted(reading.value_column);
    if (reading.has_key_per_field) command += " fields";
    if (reading.is_literal) command += " literal";
    for (const auto& field : reading.left_out) command += " without " + shell_quoted(field);
    return command + (order_.is_only_absent ? " nx" : "") + (order_.is_anyway ? " anyway" : "") +
           (wanted_ != nullptr ? " exact" : "");
  }

  // Whether the error concerns only this line, so that others may succeed.
  static bool is_of_line(errc code) {
    return code == errc::invalid_argument || code == errc::permission_denied || code == errc::data_corrupted;
  }

  const import_command& order_;
  const std::vector<std::uint64_t>* wanted_;
  std::size_t next_wanted_ = 0;
  progress shown_;
  importer sets_;
  key_line_reader lines_;
  std::set<std::string> fields_told_;
  bool is_null_told_ = false;
  std::uint64_t of_sessions_ = 0;
  std::uint64_t others_ = 0;
  std::optional<line_mistake> mistake_;  // of the last line read
};

}  // namespace

transfer_report import_lines(client::client& connection, const import_command& order, const key_file& file,
                             const std::vector<std::uint64_t>* wanted) {
  return line_import(connection, order, file, wanted).run();
}

transfer_report import_keys(client::client& connection, const import_command& order) {
  const key_file file(order.path);
  if (file.error_number() != 0) return {why_unreadable(order.path, file.error_number()), false};
  if (order.is_exact) return import_exactly(connection, order, file);
  if (::isatty(file.descriptor()) == 1)
    std::cerr << "kahuna-cli: reading keys from the terminal, one per line; Ctrl-D ends the input" << std::endl;
  return import_lines(connection, order, file);
}

}  // namespace kahuna::cli
