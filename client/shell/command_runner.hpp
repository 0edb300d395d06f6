// A command of the shell, asked of the cluster; in the transaction that is open, where one is.
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "client/shell/lock_command.hpp"
#include "client/shell/output/newcomer.hpp"
#include "client/shell/output/output.hpp"
#include "client/shell/language/shell_language.hpp"
#include "client/shell/watch_command.hpp"
#include "client/client.hpp"

namespace kahuna::shell {

// What commands have to know of the program that runs them.
struct runner_context {
  std::string self{};                    // the user who is connected, "" on an open cluster
  std::string certs{};                   // the folder of --certs; "": none
  std::function<bool()> is_connected{};  // whether any node is reached; empty: always
  std::shared_ptr<result_meter> meter{};  // counts the answer of a single command while it is built; nullptr: nothing does
  // Writes the invitation of a new node, and returns the command that installs it. Empty: this program has no authority.
  std::function<result<std::string>(const newcomer&)> invite{};
  std::function<void(const client::cluster_overview&)> members_changed{};  // by a command of this program; may be empty
};

// Owned by whoever runs a shell's commands, one at a time. At its end it rolls an open transaction back, and waits for that.
class command_runner {
 public:
  // The connection must outlive this. `notice` hears how far a command is that takes its time, on a thread of the client's; it must not
  // block, and may be empty.
  explicit command_runner(client::client& connection, std::function<void(const std::string&)> notice = nullptr, runner_context context = {})
      : connection_(connection), notice_(std::move(notice)), context_(std::move(context)), locks_(connection, context_.meter) {}
  ~command_runner();
  command_runner(const command_runner&) = delete;
  command_runner& operator=(const command_runner&) = delete;

  // Asks without waiting. `done` runs once, on another thread or before this returns, and must not block. Requires that it is no watch,
  // which has more than one answer.
  void start(const request& asked, std::function<void(outcome)> done);

  // Blocks until the answer or an error is there; the time of that is in the answer.
  answer run(const request& asked);

  // To be told of each answer that start() gave and somebody waited for; run() does so itself.
  void take(const request& asked, const answer& given) { locks_.take(asked, given); }

  // Requires that it is a watch (watch_command.hpp), or `top`, which is then shown again and again.
  answer watch(const request& asked, const watch_printer& show, const std::function<watch_wish()>& look);

  // Whether one was begun and neither committed nor rolled back, also one that was aborted.
  bool has_transaction() const;

  // As the program ends, from any thread: ends the session and rolls an open transaction back, and waits for that, but not for long. No
  // command begins after this: whoever asks one waits for the end of the program.
  void leave();

 private:
  void start_list(kv::list_command what, client::transaction* open, std::function<void(outcome)> done);
  void start_whole(const kv::script_command& command, std::function<void(outcome)> done);
  void start_whole(const kv::atomic_command& command, std::function<void(outcome)> done);
  void start_statement(const kv::statement& statement, std::function<void(outcome)> done);
  void start_access(const access_order& order, std::function<void(outcome)> done);
  answer refresh_top(const request& asked, const watch_printer& show, const std::function<watch_wish()>& look);
  void begin(const kv::begin_command& command, std::function<void(outcome)> done);
  void end(kv::transaction_step step, std::function<void(outcome)> done);

  client::client& connection_;
  std::function<void(const std::string&)> notice_;
  runner_context context_;
  lock_runner locks_;
  // Shared with answers on their way, which come on the client's threads.
  struct open_transaction {
    std::mutex mutex;
    std::shared_ptr<client::transaction> what;

    std::shared_ptr<client::transaction> get() {
      const std::lock_guard guard(mutex);
      return what;
    }
    void set(std::shared_ptr<client::transaction> next) {
      const std::lock_guard guard(mutex);
      what.swap(next);
    }
  };
  std::shared_ptr<open_transaction> open_ = std::make_shared<open_transaction>();
  std::atomic<bool> is_leaving_ = false;
  std::mutex leaving_;
};

// Whether it is a `top` that a terminal refreshes.
bool is_refreshed(const request& asked);

// Whether the cluster may be another after it.
bool is_write(const request& asked);

// An answer to what was asked, for `what` and its time.
answer to_answer(const request& asked, outcome what, std::chrono::steady_clock::time_point began);

}  // namespace kahuna::shell
