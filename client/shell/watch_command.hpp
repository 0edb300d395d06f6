// `watch` and `observe`: print changes until a limit, a time, Ctrl-C or a closed output ends them.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "client/client.hpp"
#include "client/shell/language/command_language.hpp"
#include "client/shell/language/shell_language.hpp"
#include "client/shell/output/output.hpp"
#include "client/watch.hpp"

namespace kahuna::shell {

client::watch_query query_of(const kv::watch_command& wanted);

// Decides what a watch prints, and when it ends. Pure: times count from its beginning.
class watch_report {
 public:
  // After this long without changes, programs are told that everything until now was shown; then at most once per period.
  static constexpr std::chrono::milliseconds quiet{1000};
  static constexpr std::chrono::milliseconds current_period{10'000};

  explicit watch_report(const kv::watch_command& wanted) : wanted_(wanted) {}

  std::vector<outcome> take(client::watch_batch batch, std::chrono::milliseconds now);

  // The number of reported changes, without the initial state.
  std::uint64_t changes() const { return changes_; }
  bool is_over(std::chrono::milliseconds now) const;

  // How long to wait for the next batch before signals and the output are checked again.
  std::chrono::milliseconds timeout(std::chrono::milliseconds now) const;

 private:
  bool is_at_limit() const { return wanted_.limit != 0 && changes_ == wanted_.limit; }

  kv::watch_command wanted_;
  std::uint64_t changes_ = 0;
  bool is_state_told_ = false;
  timestamp current_{};  // last reported
  std::chrono::milliseconds current_due_ = quiet;
};

enum class watch_wish : std::uint8_t {
  go_on,
  stop,
  unread  // the output is closed
};

// Requires that `asked` is a watch. Returns its last line, or the error that ended it. If its time is over before anything
// could be reported, that error may take until a command's deadline. `tell` (may be empty) gets messages about delays and their
// end. `is_connected`: whether any node is connected; empty: always.
answer run_watch(client::client& connection, const request& asked, const watch_printer& show,
                 const std::function<watch_wish()>& look, const std::function<void(const std::string&)>& tell,
                 const std::function<bool()>& is_connected = nullptr);

}  // namespace kahuna::shell
