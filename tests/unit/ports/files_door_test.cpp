// Files of the program as browsers get them.
#define CAF_SUITE files_door
#include "ports/files_door.hpp"
#include "caf/test/unit_test.hpp"
#include "tests/support/callers/web_exchange.hpp"

using namespace kahuna;

CAF_TEST(files are served with their type and security headers) {
  ports::files_door door("console", {{"index.html", "<p>"}, {"lib/app.js", "1"}, {"lib/index.html", "<b>"}, {"data", "x"}});
  const auto get = [&](const std::string& path, const ports::fields& head = {}) {
    return testing::ask(door, {"GET", {path, {}}, head, "", {}});
  };
  const auto type = [&](const std::string& path) { return std::string(get(path)->head.find("Content-Type").value_or("")); };
  const auto page = get("/");
  CAF_CHECK_EQUAL(page->status, 200);
  CAF_CHECK_EQUAL(page->body, "<p>");
  CAF_CHECK_EQUAL(type("/"), "text/html; charset=utf-8");
  CAF_CHECK_NOT_EQUAL(page->head.find("Content-Security-Policy").value_or("").find("default-src 'none'"),
                      std::string_view::npos);
  CAF_CHECK(get("/index.html")->body == "<p>");
  CAF_CHECK(get("/lib/")->body == "<b>");
  CAF_CHECK_EQUAL(type("/lib/app.js"), "text/javascript; charset=utf-8");
  CAF_CHECK_EQUAL(type("/data"), "application/octet-stream");
  // The browser has it already.
  const std::string tag(page->head.find("ETag").value_or(""));
  CAF_CHECK(get("/", {{"If-None-Match", tag}})->status == 304);
  CAF_CHECK(get("/lib/", {{"If-None-Match", tag}})->status == 200);
  for (const std::string path : {"/lib", "/lib/../index.html", "//", "/nothing"})
    CAF_CHECK(!door.takes({"GET", {path, {}}, {}, "", {}}));
  CAF_CHECK(!door.takes({"POST", {"/", {}}, {}, "", {}}));
}
