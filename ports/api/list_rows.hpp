// Selects a list's keys, and writes each as a row, or one row for a whole folder. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/api/operation.hpp"

namespace kahuna::ports::api {

struct list_form {
  std::string prefix{};
  std::string after{};     // a key, or a folder that was reported
  std::string contains{};  // only keys with this in their names
  bool with_folders = false;
  bool names_only = false;
  std::uint32_t limit = 0;   // 0: none
  bool with_colons = false;  // in the keys of the Redis port, ':' also ends a folder

  // Returns the characters that end a folder in this key or folder.
  std::string_view separators_in(std::string_view name) const;
};

class list_rows {
 public:
  explicit list_rows(list_form form) : form_(std::move(form)) {}

  // JSON without line ends. Keys must come in order.
  std::vector<std::string> take(const std::vector<kv::listed_key>& keys);

  std::uint64_t count() const { return count_; }
  // The limit was reached.
  bool has_more() const { return has_more_; }
  // The folder whose other keys need not be read; empty: there is none.
  const std::string& open_folder() const { return folder_; }

 private:
  std::string folder_of(const std::string& key) const;

  list_form form_;
  std::uint64_t count_ = 0;
  bool has_more_ = false;
  std::string folder_{};  // the last one reported, until its keys have passed
};

// Greater than all keys with this prefix.
std::string past_all_of(std::string prefix);

}  // namespace kahuna::ports::api
