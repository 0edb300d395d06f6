// Detects that an upgrade has replaced the file from which this process was started.
#pragma once

#include <filesystem>
#include <string>

namespace kahuna::node {

// Running nodes of older versions recognise a new program by this text, followed by its version.
#define KAHUNA_NODE_VERSION_MARK "@(#)kahuna-node "

// Returns the text after the mark in the program `path`; empty: there is no mark.
std::string version_in(const std::filesystem::path& path);

class program_file {
 public:
  // `link`: like /proc/self/exe.
  explicit program_file(std::filesystem::path link = "/proc/self/exe") : link_(std::move(link)) {}

  // Returns advice for operators; empty: the running program is the installed one, or the file is missing.
  std::string advice();

 private:
  std::filesystem::path link_;
  std::filesystem::file_time_type seen_{};  // of the file in the last advice
  std::string advice_;
};

}  // namespace kahuna::node
