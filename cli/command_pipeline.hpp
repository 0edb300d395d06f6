// Runs many commands at a time, and keeps their order: they take effect in it, and their answers are given out in it.
//
// Takes only single operations on the present state of keys, outside of transactions. The commands that have gathered travel
// together as one transaction or read, and only one such batch is under way. Each command still gets the answer that it would
// get alone. A batch therefore has each key once, and one that is not committed is repeated in parts.
//
// One thread adds commands, one sends them, and one gives out each answer as soon as possible, even without further input.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <mutex>
#include <thread>
#include <vector>

#include "cli/shell_names.hpp"
#include "client/shell/language/shell_language.hpp"
#include "client/shell/output/output.hpp"

namespace kahuna::cli {

class command_pipeline {
 public:
  struct bounds {
    std::size_t commands_max = 256;     // of a batch
    std::size_t bytes_max = 512 << 10;  // of its keys and values; a larger command runs alone
  };

  // The same as command_runner::start().
  using starter = std::function<void(const request&, std::function<void(outcome)>)>;
  // Takes finished answers with their requests and ids (json_request.hpp), on the pipeline's thread.
  struct answered {
    request asked;
    answer what;
    json::value id = nullptr;
  };
  using taker = std::function<void(std::deque<answered>)>;

  command_pipeline(starter start, taker take, bounds limits);
  command_pipeline(const command_pipeline&) = delete;
  command_pipeline& operator=(const command_pipeline&) = delete;
  ~command_pipeline();  // waits for all answers

  // Whether the pipeline may run it.
  static bool is_single(const request& asked);

  // Waits while too many commands are held.
  void run(request asked, json::value id = nullptr);

  // Waits until all answers are given out.
  void drain();

 private:
  struct slot {
    answered content;
    kv::step_operation operation;
    std::size_t bytes = 0;
  };

  void send();
  std::vector<slot*> next_batch();
  static kv::statement statement_of(const std::vector<slot*>& batch);
  // Returns the outcomes of the first commands. The others have had no effect, and are sent again.
  std::vector<outcome> run_batch(const std::vector<slot*>& batch);
  outcome await(const request& asked) const;
  void give_out();

  starter start_;
  taker take_;
  bounds limits_;
  std::size_t batch_max_;  // of the next batch; only the sender uses it
  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<slot> waiting_;  // in command order, with the batch under way; their addresses stay valid
  std::size_t waiting_bytes_ = 0;
  std::deque<answered> ready_;
  bool is_giving_out_ = false;
  bool is_ending_ = false;
  std::jthread sender_;  // these two last: they use all of the above
  std::jthread giver_;
};

}  // namespace kahuna::cli
