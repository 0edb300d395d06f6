// The shell's commands for locks and for its session, which is that of its client (client/session.hpp).
#pragma once

#include <functional>
#include <string>
#include <thread>
#include <vector>

#include "client/client.hpp"
#include "client/shell/language/command_language.hpp"
#include "client/shell/language/shell_language.hpp"
#include "client/shell/output/output.hpp"

namespace kahuna::shell {

// Owned by a command_runner; one command at a time.
class lock_runner {
 public:
  using done_function = std::function<void(outcome)>;

  // The connection must outlive this.
  explicit lock_runner(client::client& connection, std::shared_ptr<result_meter> meter = nullptr)
      : connection_(connection), meter_(std::move(meter)) {}
  lock_runner(const lock_runner&) = delete;
  lock_runner& operator=(const lock_runner&) = delete;
  // Releases the locks taken here, except those for a time.
  ~lock_runner();

  // These do not wait: `done` runs once, on another thread or before this returns.
  void start(const kv::lock_command& what, done_function done);
  void start(const kv::unlock_command& what, done_function done);
  void start(const kv::relock_command& what, done_function done);
  void start(const kv::holders_command& what, done_function done);
  void start(const kv::locks_command& what, done_function done);
  void start(const kv::sessions_command& what, done_function done);
  void start(const kv::attach_request& what, done_function done);
  void start(const kv::session_command& what, done_function done);
  void start(const kv::end_session_command& what, done_function done);

  // Runs a blocking call on its own thread, one at a time.
  void run_aside(std::function<outcome()> call, done_function done);

  // Applies the effects of an answer. A lock is released if its answer is not taken.
  void take(const request& asked, const answer& given);

 private:
  struct taken_lock {
    std::string name;
    locked_answer what;
  };

  template <class Request>
  void ask(Request what, done_function done);

  std::vector<taken_lock>::iterator find(const std::string& name, timestamp token);
  client::client& connection_;
  std::shared_ptr<result_meter> meter_;  // counts the lists of locks and sessions
  std::vector<taken_lock> taken_;        // in the order of their locking
  std::thread aside_;
};

client::lock_options lock_options_of(const kv::lock_command& what);

// Whether the answer is about a lock or key that ends with this program.
bool ends_with_program(const answer& given);

}  // namespace kahuna::shell
