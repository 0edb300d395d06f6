// The installed manual as browsers get it.
#define CAF_SUITE manual_door
#include "ports/manual_door.hpp"

#include <unistd.h>

#include <fstream>

#include "caf/test/unit_test.hpp"
#include "tests/support/callers/web_exchange.hpp"

using namespace kahuna;

namespace {

struct installed_site {
  installed_site() {
    std::filesystem::create_directories(top / "html/operate");
    for (const auto* name : {"html/index.html", "html/operate/zones.html", "html/.hidden", "html-secret"})
      std::ofstream(top / name) << name;
    std::filesystem::create_symlink("../html-secret", top / "html/leak.html");
  }
  ~installed_site() {
    std::error_code ignored;
    std::filesystem::remove_all(top, ignored);
  }
  installed_site(const installed_site&) = delete;
  installed_site& operator=(const installed_site&) = delete;

  std::shared_ptr<testing::web_answer> get(const std::string& path, const ports::fields& head = {}) {
    auto answer = testing::ask(door, {"GET", {path, {}}, head, "", {}});
    thread.run();
    return answer;
  }

  std::filesystem::path top = std::filesystem::temp_directory_path() / ("kahuna-manual-" + std::to_string(::getpid()));
  testing::manual_executor thread;
  ports::manual_door door{thread, top / "html"};
};

}  // namespace

CAF_TEST(the pages of the manual are served) {
  installed_site site;
  CAF_CHECK_EQUAL(site.get("/manual/")->body, "html/index.html");
  const auto page = site.get("/manual/operate/zones.html");
  CAF_CHECK_EQUAL(page->body, "html/operate/zones.html");
  CAF_CHECK(page->head.find("Content-Type") == "text/html; charset=utf-8");
  CAF_CHECK(page->head.find("Content-Security-Policy").value_or("").starts_with("default-src 'self'"));
  const std::string tag(page->head.find("ETag").value_or(""));
  CAF_CHECK_EQUAL(site.get("/manual/operate/zones.html", {{"If-None-Match", tag}})->status, 304);
  CAF_CHECK(site.get("/manual")->head.find("Location") == "manual/");
  CAF_CHECK(!site.door.takes({"PUT", {"/manual/", {}}, {}, "", {}}));
  CAF_CHECK(!site.door.takes({"GET", {"/manuals", {}}, {}, "", {}}));
}

CAF_TEST(nothing else is served) {
  installed_site site;
  for (const auto& name : std::vector<std::string>{"../html-secret",
                                                   "operate/../../html-secret",
                                                   site.top / "html-secret",
                                                   "leak.html",
                                                   ".hidden",
                                                   "operate",
                                                   "absent.html",
                                                   {"index.html\0x", 12}})
    CAF_CHECK_EQUAL(site.get("/manual/" + name)->status, 404);
  std::filesystem::remove_all(site.top / "html");
  CAF_CHECK_NOT_EQUAL(site.get("/manual/")->body.find("not installed"), std::string::npos);
}
