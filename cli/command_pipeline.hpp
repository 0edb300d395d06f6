// Runs many commands at a time, and returns their answers in the order of the commands.
//
// Takes only single operations on keys, outside of transactions. A command waits for earlier ones on its key if either of them
// writes, so each is answered as if they ran one by one. Other clients may see writes to different keys in another order.
//
// One thread adds commands; another returns each answer as soon as possible, even without further input.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <thread>

#include "cli/shell_names.hpp"
#include "client/shell/language/shell_language.hpp"
#include "client/shell/output/output.hpp"

namespace kahuna::cli {

class command_pipeline {
 public:
  struct bounds {
    std::size_t commands_max = 256;
    std::size_t bytes_max = 8 << 20;  // of keys and values; a larger command runs alone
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

  // Waits while too many commands run, or the key is in use.
  void run(request asked, json::value id = nullptr);

  // Waits until all answers are given out.
  void drain();

 private:
  struct slot {
    answered content;
    std::size_t bytes = 0;
    std::string key;  // after a letter for its key space
    bool is_writing = false;
    bool is_done = false;
    std::chrono::steady_clock::time_point began;
  };
  struct key_use {
    std::size_t commands = 0;
    bool is_written = false;
  };

  void finish(slot& which, outcome what);
  void give_out();

  starter start_;
  taker take_;
  bounds limits_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<slot> slots_;  // in command order; their addresses stay valid
  std::map<std::string, key_use, std::less<>> keys_;
  std::size_t bytes_ = 0;
  bool is_giving_out_ = false;
  bool is_ending_ = false;
  std::thread giver_;  // last: it uses all of the above
};

}  // namespace kahuna::cli
