// Heads of answers on the wire.
#define CAF_SUITE answer_head
#include "ports/answer_head.hpp"
#include "caf/test/unit_test.hpp"

using namespace kahuna::ports;

CAF_TEST(a head says how long the body is) {
  const auto date = http_date(1'766'391'300);
  CAF_CHECK_EQUAL(date, "Mon, 22 Dec 2025 08:15:00 GMT");
  CAF_CHECK_EQUAL(answer_head(404, {{"ETag", "\"3\""}}, {answer_framing::body::sized, 5, true}, date),
                  "HTTP/1.1 404 Not Found\r\nDate: " + date + "\r\nETag: \"3\"\r\nContent-Length: 5\r\n\r\n");
  CAF_CHECK_EQUAL(answer_head(200, {{"Connection", "close"}}, {answer_framing::body::chunked, 0, false}, date),
                  "HTTP/1.1 200 OK\r\nDate: " + date + "\r\nTransfer-Encoding: chunked\r\nConnection: close\r\n\r\n");
  CAF_CHECK_EQUAL(answer_head(204, {}, {answer_framing::body::none, 0, true}, date),
                  "HTTP/1.1 204 No Content\r\nDate: " + date + "\r\n\r\n");
}

CAF_TEST(constant lines come after the fields) {
  fields head{{"ETag", "\"3\""}};
  head.set_lines("Vary: Accept\r\n");
  const auto written = answer_head(200, head, {}, "", {{"X-More", "1"}});
  CAF_CHECK_NOT_EQUAL(written.find("\r\nETag: \"3\"\r\nVary: Accept\r\nX-More: 1\r\n"), std::string::npos);
}

CAF_TEST(a line end in a value begins no other field) {
  const auto head = answer_head(200, {{"X-Key", "a\r\nSet-Cookie: b"}}, {}, "");
  CAF_CHECK_NOT_EQUAL(head.find("X-Key: a  Set-Cookie: b\r\n"), std::string::npos);
}

CAF_TEST(dates keep their zeros and know leap days) {
  CAF_CHECK_EQUAL(http_date(0), "Thu, 01 Jan 1970 00:00:00 GMT");
  CAF_CHECK_EQUAL(http_date(951'868'799), "Tue, 29 Feb 2000 23:59:59 GMT");
}
