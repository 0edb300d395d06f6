// Splits a caller's bytes into commands, which are arrays of bulk strings in both versions of the protocol. Pure.
//
// Of the inline form it accepts only PING, so that no web page can make a browser send a command.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/shared_bytes.hpp"

namespace kahuna::ports::redis {

struct read_command {
  std::vector<shared_bytes> words{};
  std::string refusal{};  // not empty: the command was skipped for this error, and has at most its name
  bool is_fatal = false;  // nothing can be read after it
  // A command that is too long, but can be served in parts, is returned as several with the same name.
  bool is_continued = false;  // another part follows
  bool is_sequel = false;     // another part came before
};

class command_reader {
 public:
  void receive(std::string_view bytes);

  // nullopt: more bytes are needed. A command whose words exceed `bytes_max` is returned in parts or is skipped. It is fatal
  // unless `may_skip`.
  std::optional<read_command> next(std::size_t bytes_max, bool may_skip);
  // Skips the command that is arriving, if it is large. A small one may be MULTI or SELECT, on which later ones depend.
  void shed(std::string refusal);

  bool has_begun() const { return words_left_ != 0 || unread_bytes() != 0; }
  std::size_t unread_bytes() const { return buffer_.size() - at_; }
  std::size_t held_bytes() const { return unread_bytes() + kept_bytes_; }

 private:
  std::string_view unread() const { return std::string_view(buffer_).substr(at_); }
  // Each returns false if it needs more bytes.
  bool read_line(std::size_t bytes_max, bool may_divide);
  bool read_word();
  bool divide(std::size_t bytes_max);
  void skip(std::string refusal);
  void fail(std::string_view why);

  std::string buffer_;
  std::size_t at_ = 0;
  read_command command_;
  std::optional<read_command> part_;  // of `command_`; it is complete, and was not returned yet
  std::string word_;                  // the part that has arrived
  std::uint64_t words_left_ = 0;
  std::optional<std::uint64_t> bytes_left_;  // of the word whose length was read
  std::uint64_t announced_bytes_ = 0;
  std::size_t kept_bytes_ = 0;
};

}  // namespace kahuna::ports::redis
