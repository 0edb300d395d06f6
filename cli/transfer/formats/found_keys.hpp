// Collects the keys that the reader of a format finds in a whole file. Pure.
//
// Invariant: no key occurs twice.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "cli/transfer/key_lines.hpp"

namespace kahuna::cli::formats {

// Why a file is refused. The readers throw it, and read_whole_file() returns it.
struct file_mistake {
  std::uint64_t line = 0;  // from 1; 0: the whole file
  std::string message{};
  std::size_t column = 0;  // in characters, from 1; 0: the whole line
};

inline constexpr std::string_view unclosed_quote =
    "the quote is never closed, so the file may be cut off; get the whole file, or add the closing quote";

class found_keys {
 public:
  // Nested names repeat in each key, so the keys can be much larger than their file.
  static constexpr std::size_t bytes_max = 1 << 30;

  // `line`: for messages; 0: unknown. A key that is repeated with the same contents counts once. Throws if they differ.
  void add(key_line key, std::uint64_t line = 0);
  void add(std::string key, std::string value, std::uint64_t line = 0);

  // Notes something that the user may not expect. Only the first remark of each kind is kept.
  void remark(std::string_view kind, std::string text);
  // Adds a line to those that the remark of this kind names: "lines 1, 4: TEXT". Lines must come in ascending order.
  void remark(std::string_view kind, std::uint64_t line, std::string_view text);

  // Notes a line that was probably meant otherwise. The file is then imported only with consent.
  void doubt(std::uint64_t line, std::string text) {
    if (!first_doubt) first_doubt = {line, std::move(text) + ", and if not, add: anyway"};
  }

  std::vector<key_line> keys;
  std::vector<std::string> remarks;
  std::optional<file_mistake> first_doubt;

 private:
  struct origin {
    std::size_t index = 0;  // in `keys`
    std::uint64_t line = 0;
  };

  struct remark_kind {
    std::string name{};
    std::string lines{};  // the first ones, as text
    std::uint64_t line_count = 0;
    std::uint64_t last_line = 0;
  };

  std::unordered_map<std::string, origin> origins_;
  std::vector<remark_kind> kinds_;  // one for each of `remarks`
  std::size_t bytes_ = 0;
};

// Returns the beginning of a text from the file, escaped and in double quotes.
std::string cited(std::string_view text);
// Returns a name from the file as one word for the system's shell.
std::string as_argument(std::string_view name);

// Returns a mistake at a byte of the text.
file_mistake mistake_at(std::string_view text, std::size_t at, std::string message);

}  // namespace kahuna::cli::formats
