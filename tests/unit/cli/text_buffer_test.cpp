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
