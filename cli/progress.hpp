// Shows the progress of long work on one line of the terminal.
//
// Silent if standard error is not a terminal, and during the first 0.7 s.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include "core/base/errc.hpp"

namespace kahuna::cli {

class progress {
 public:
  // `what` is done to keys: "exported". `total`: the final `done` of update(); 0: unknown, and no bar is shown.
  progress(std::string what, std::uint64_t total);
  progress(const progress&) = delete;
  progress& operator=(const progress&) = delete;
  ~progress() { clear(); }

  void update(std::uint64_t keys, std::uint64_t done);

  // Removes the line before other output.
  void clear();

 private:
  using clock = std::chrono::steady_clock;

  std::string what_;
  std::uint64_t total_;
  bool is_for_terminal_;
  bool is_shown_ = false;
  clock::time_point began_ = clock::now();
  clock::time_point shown_at_ = began_;
};

// Writes a line to standard error, after the name of the program.
void say(const std::string& text);

// "[=====> ] 52%", with this many columns between the brackets. Pure.
std::string bar(std::uint64_t done, std::uint64_t total, std::size_t columns);

// "1,234,567". Pure.
std::string with_commas(std::uint64_t number);

inline std::string in_words(const error& why) { return std::string(to_string(why.code)) + ": " + why.message; }

}  // namespace kahuna::cli
