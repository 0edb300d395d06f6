// Reads JSON from outside, and reports its parts to a consumer. It bounds the depth, and says where and why a text is not JSON.
// It neither recurses nor keeps what it has read. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <variant>

namespace kahuna::json {

inline constexpr std::size_t depth_max = 1'000;  // nested objects and arrays

enum class flaw_kind : std::uint8_t {
  syntax,    // not JSON
  single,    // neither an object nor an array
  too_deep,  // more than depth_max levels
  too_many,  // more than elements_max elements
  refused,   // by the consumer, for a reason of its own
};

struct flaw {
  flaw_kind kind = flaw_kind::syntax;
  std::size_t at = 0;     // the byte where reading ended
  std::string message{};  // "NaN is no JSON; …"
};

struct scalar {
  enum class kind : std::uint8_t { null, truth, number, text };

  kind what = kind::null;
  std::string_view raw{};  // as it is written; a view into the text that is read
  std::string text{};      // a string without quotes and escapes, or else `raw`
};

// Each function returns false to end the reading. This class itself takes everything.
class consumer {
 public:
  virtual ~consumer() = default;
  // `at`: the byte of the bracket.
  virtual bool open(bool /*is_object*/, std::size_t /*at*/) { return true; }
  virtual bool close(std::size_t /*at*/) { return true; }
  virtual bool key(std::string&& /*name*/) { return true; }
  virtual bool value(scalar&& /*one*/) { return true; }
};

enum class extent : std::uint8_t {
  whole_text,
  first_value,  // an object or array, after which anything may follow
};

// Returns the number of bytes that were read.
std::variant<std::size_t, flaw> read(std::string_view text, consumer& to, extent how_much = extent::whole_text);

}  // namespace kahuna::json
