// Accepted and refused requests, wherever bytes are cut.
#define CAF_SUITE request_reader
#include "caf/test/unit_test.hpp"
#include "tests/support/read_requests.hpp"

using namespace kahuna;
using testing::read_requests;

namespace {

struct trial {
  std::string bytes;
  std::string seen;
};

std::string repeated(std::string_view text, int times) {
  std::string all;
  for (int i = 0; i < times; ++i) all += text;
  return all;
}

std::string fields_of(int count) {
  std::string all;
  for (int i = 0; i < count; ++i) all += "X-" + std::to_string(i) + ": y\r\n";
  return all;
}

const std::string get = "GET / HTTP/1.1\r\n";
const std::string put = "PUT /k HTTP/1.1\r\n";
const std::string chunked = put + "Transfer-Encoding: chunked\r\n\r\n";

std::vector<trial> trials() {
  return {
      // Requests.
      {get + "\r\n", "GET /"},
      {get + "Host: a\r\n\r\n" + get + "\r\n", "GET /, GET /"},
      {"\r\n\r\n" + get + "\r\n", "GET /"},
      {"GET / HTTP/1.0\r\n\r\n", "GET / last"},
      {"GET / HTTP/1.0\r\nConnection: keep-alive\r\n\r\n", "GET /"},
      {get + "Connection: close\r\n\r\n", "GET / last"},
      {put + "Content-Length: 5\r\n\r\nhello" + get + "\r\n", "PUT /k +5, GET /"},
      {put + "Content-Length: 0\r\n\r\n", "PUT /k"},
      {chunked + "5\r\nhello\r\n0\r\n\r\n" + get + "\r\n", "PUT /k +5, GET /"},
      {chunked + "5;a=b\r\nhello\r\n1\r\n!\r\n0\r\nX-Trailer: y\r\n\r\n", "PUT /k +6"},
      {chunked + "A\r\n0123456789\r\n00\r\n\r\n", "PUT /k +10"},
      {"GET /a%2Fb//../%00?q=%20+x HTTP/1.1\r\n\r\n", std::string("GET /a/b//../\0", 14)},
      {"BREW /pot HTTP/1.1\r\n\r\n", "BREW /pot"},
      {get + fields_of(100) + "\r\n", "GET /"},

      // Not whole yet.
      {"GE", "…"},
      {get + "Host: a\r\n", "…"},
      {put + "Content-Length: 5\r\n\r\nhell", "…"},
      {chunked + "5\r\nhello\r\n0\r\n", "…"},

      // No HTTP.
      {"\x16\x03\x01\x02\r\n\r\n", "400"},
      {"GET /\r\n\r\n", "400"},
      {"GET  / HTTP/1.1\r\n\r\n", "400"},
      {"GET / HTTP/2.0\r\n\r\n", "505"},
      {"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", "505"},
      {"GET / HTTP/1.1\n\n", "400"},
      {"GET /%zz HTTP/1.1\r\n\r\n", "400"},
      {"GET /%4 HTTP/1.1\r\n\r\n", "400"},
      {"GET /a#b HTTP/1.1\r\n\r\n", "400"},
      {"GET http://other/ HTTP/1.1\r\n\r\n", "GET /"},
      {"GET ftp://other/ HTTP/1.1\r\n\r\n", "400"},
      {"OPTIONS * HTTP/1.1\r\n\r\n", "400"},

      // Heads that servers read differently.
      {get + "Host : a\r\n\r\n", "400"},
      {get + "Host: a\r\n b\r\n\r\n", "400"},
      {get + "Host: a\r\nHOST: b\r\n\r\n", "400"},
      {get + "X: a\rb\r\n\r\n", "400"},
      {get + std::string("X: a\0b\r\n\r\n", 10), "400"},
      {get + ": a\r\n\r\n", "400"},

      // Ambiguous lengths: a part of a body could become a request.
      {put + "Content-Length: 5\r\nContent-Length: 5\r\n\r\nhello", "400"},
      {put + "Content-Length: 5, 5\r\n\r\nhello", "400"},
      {put + "Content-Length: +5\r\n\r\nhello", "400"},
      {put + "Content-Length: 99999999999999999999\r\n\r\n", "400"},
      {put + "Content-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", "400"},
      {put + "Transfer-Encoding: chunked\r\nContent-Length: 5\r\n\r\n0\r\n\r\n", "400"},
      {put + "Transfer-Encoding: chunked\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", "400"},
      {put + "Transfer-Encoding: xchunked\r\n\r\n0\r\n\r\n", "501"},
      {put + "Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n", "501"},
      {"PUT /k HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", "400"},
      {chunked + "5\r\nhello0\r\n\r\n", "400"},
      {chunked + "x\r\nhello\r\n0\r\n\r\n", "400"},
      {chunked + "FFFFFFFFFFFFFFFFF\r\n", "400"},
      {chunked + "-1\r\n\r\n", "400"},

      // Without an end.
      {repeated("x", 20'000), "431"},
      {get + repeated("X-Long: " + repeated("y", 1000) + "\r\n", 20) + "\r\n", "431"},
      {get + fields_of(101) + "\r\n", "431"},
      {chunked + "5;" + repeated("e", 5000) + "\r\nhello\r\n0\r\n\r\n", "400"},
      {chunked + "0\r\n" + repeated("X: y\r\n", 1000) + "\r\n", "400"},
      {put + "Content-Length: 1048577\r\n\r\n", "413"},
      {chunked + "100001\r\n", "413"},
      {get + "Expect: a-miracle\r\n\r\n", "417"},
  };
}

}  // namespace

CAF_TEST(requests are read the same in pieces of any size) {
  for (const auto& [bytes, seen] : trials()) {
    const std::string_view all = bytes;
    CAF_CHECK_EQUAL(bytes.substr(0, 120) + " => " + read_requests(all), bytes.substr(0, 120) + " => " + seen);
    std::vector<std::string_view> each;
    for (std::size_t i = 0; i < all.size(); ++i) each.push_back(all.substr(i, 1));
    if (read_requests(each) != seen) CAF_ERROR("byte by byte: " << bytes.substr(0, 120) << " => " << read_requests(each));
    for (std::size_t i = 0; i < std::min<std::size_t>(all.size(), 300); ++i)
      if (const auto cut = read_requests({all.substr(0, i), all.substr(i)}); cut != seen)
        CAF_ERROR("cut at " << i << ": " << bytes.substr(0, 120) << " => " << cut);
  }
}

CAF_TEST(all chunks count towards the size of a body) {
  CAF_CHECK_EQUAL(read_requests({chunked + "5\r\nhello\r\n5\r\nworld\r\n0\r\n\r\n"}, 10), "PUT /k +10");
  CAF_CHECK_EQUAL(read_requests({chunked + "5\r\nhello\r\n6\r\nworld!\r\n0\r\n\r\n"}, 10), "413");
}

CAF_TEST(a caller may wait until it is told to continue) {
  ports::request_reader reader;
  reader.read(put + "Expect: 100-Continue\r\nContent-Length: 2\r\n\r\n");
  CAF_REQUIRE(reader.now() == ports::request_reader::state::decided);
  CAF_CHECK(reader.is_awaiting_continue());
  CAF_CHECK(reader.allow_body(2) == ports::request_reader::state::body);
  reader.read("hi");
  CAF_CHECK_EQUAL(reader.take().body, "hi");
  reader.read(put + "Expect: 100-continue\r\nContent-Length: 2\r\n\r\nhi");
  CAF_CHECK(!reader.is_awaiting_continue());
}

CAF_TEST(a request has its fields and its query) {
  ports::request_reader reader;
  reader.read(
      "GET /v1/keys/a%20b+c?ephemeral&cmp=1%3D1&cmp=&=x&&a+b=%2B HTTP/1.1\r\nHost: n1\r\nX-Empty:\r\nX-Two:  a b \r\n\r\n");
  reader.allow_body(0);
  const auto asked = reader.take();
  CAF_CHECK_EQUAL(asked.path(), "/v1/keys/a b+c");
  const std::vector<ports::field> query{{"ephemeral", ""}, {"cmp", "1=1"}, {"cmp", ""}, {"", "x"}, {"a b", "+"}};
  CAF_CHECK(asked.asks_for.query == query);
  const ports::fields head{{"Host", "n1"}, {"X-Empty", ""}, {"X-Two", "a b"}};
  CAF_CHECK(asked.head == head);
}
