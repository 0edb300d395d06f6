#define CAF_SUITE text_buffer
#include "cli/text_input.hpp"

#include <iterator>
#include <sstream>

#include "caf/test/unit_test.hpp"

using namespace kahuna::cli;
using namespace std::string_literals;

namespace {

std::string text_of(const std::string& bytes) {
  std::istringstream source(bytes);
  text_buffer buffer(*source.rdbuf());
  return {std::istreambuf_iterator<char>(&buffer), {}};
}

// Returns single bytes, as a pipe may, and fails if more is read than written.
class sparse_source : public std::streambuf {
 public:
  explicit sparse_source(std::string bytes) : bytes_(std::move(bytes)) {}
  std::size_t taken() const { return next_; }

 protected:
  int_type underflow() override {
    if (next_ == bytes_.size()) throw std::runtime_error("waits for more than is needed");
    byte_ = bytes_[next_++];
    setg(&byte_, &byte_, &byte_ + 1);
    return traits_type::to_int_type(byte_);
  }

 private:
  std::string bytes_;
  std::size_t next_ = 0;
  char byte_ = 0;
};

}  // namespace

CAF_TEST(byte order marks are not part of the text) {
  CAF_CHECK_EQUAL(text_of(""), "");
  CAF_CHECK_EQUAL(text_of("get a\n"), "get a\n");
  CAF_CHECK_EQUAL(text_of("\xef\xbb\xbfget a\n"), "get a\n");
  CAF_CHECK_EQUAL(text_of("\xff\xfeg\0\n\0"s), "g\n");
  CAF_CHECK_EQUAL(text_of("\xfe\xff\0g\0\n"s), "g\n");
}

CAF_TEST(UTF 16 is converted in both byte orders) {
  const std::string text = "a\n\u00e9\u20ac\U0001F418";
  CAF_CHECK_EQUAL(text_of("\xff\xfe"s + "a\0\n\0\xe9\0\xac\x20\x3d\xd8\x18\xdc"s), text);
  CAF_CHECK_EQUAL(text_of("\xfe\xff"s + "\0a\0\n\0\xe9\x20\xac\xd8\x3d\xdc\x18"s), text);
  CAF_CHECK_EQUAL(text_of("\xff\xfe"), "");
  // A pair lies across the end of a piece.
  std::string wide = "\xff\xfex\0"s, plain = "x";
  for (int i = 0; i < 70'000; ++i) {
    wide += "\x3d\xd8\x18\xdc";
    plain += "\U0001F418";
  }
  CAF_CHECK(text_of(wide) == plain);
}

CAF_TEST(broken UTF 16 ends the text before its line) {
  // An odd last byte, and lone surrogates at the end and within a line.
  for (const auto& broken : {"y"s, "\x3d\xd8"s, "\x3d\xd8y\0\n\0"s, "\x18\xdcy\0\n\0"s, "\x3d\xd8\x3d\xd8\x18\xdc"s}) {
    std::stringbuf source("\xff\xfeg\0\n\0x\0"s + broken);
    text_buffer buffer(source);
    CAF_CHECK_EQUAL(buffer.sgetc(), 'g');
    CAF_CHECK(!buffer.is_broken());
    CAF_CHECK_EQUAL(std::string(std::istreambuf_iterator<char>(&buffer), {}), "g\n");
    CAF_CHECK(buffer.is_broken());
  }
}

CAF_TEST(the first end of the input counts since a terminal reports it only once) {
  struct terminal : std::streambuf {
    int_type underflow() override {
      ++reads;
      return traits_type::eof();
    }
    int reads = 0;
  } source;
  CAF_CHECK_EQUAL(text_buffer(source).sgetc(), std::streambuf::traits_type::eof());
  CAF_CHECK_EQUAL(source.reads, 1);
}

CAF_TEST(bytes that only begin like a mark are text) {
  for (const std::string bytes : {"\xef", "\xef\xbb", "\xef\xbb\xbe", "\xff", "\xffg", "\xfe\xfe\n", "e\xef\xbb\xbf"})
    CAF_CHECK_EQUAL(text_of(bytes), bytes);
}

CAF_TEST(long text is read whole) {
  std::string plain;
  std::string wide = "\xff\xfe";
  for (int i = 0; i < 200'000; ++i) {
    plain += static_cast<char>('a' + i % 26);
    wide += {plain.back(), '\0'};
  }
  CAF_CHECK(text_of(plain) == plain);
  CAF_CHECK(text_of(wide) == plain);
}

CAF_TEST(a line can be read before the next one is written) {
  for (const auto& bytes : {"get a\n"s, "\xef\xbb\xbfget a\n"s, "\xff\xfeg\0e\0t\0 \0a\0\n\0"s}) {
    sparse_source source(bytes);
    text_buffer buffer(source);
    std::string line;
    while (line.empty() || line.back() != '\n') line += static_cast<char>(buffer.sbumpc());
    CAF_CHECK_EQUAL(line, "get a\n");
    CAF_CHECK_EQUAL(source.taken(), bytes.size());
  }
}
